#pragma once

#include <string_view>

/// What `conclavectl setup` keeps in the cluster (docs/decisions/0313).
namespace conclave::setup_records {

/// The role revoked_role + HOLDER has a grant for revoked_prefix + ID for each revoked key or certificate, and no user has that
/// role. Unlike a key, a role is root's alone, and no delete, undo or partial restore touches it.
inline constexpr std::string_view revoked_role = "revoked:";
inline constexpr std::string_view revoked_prefix = "/conclave/revoked/";
/// The keys of the signed inventory.
inline constexpr std::string_view inventory_prefix = "/conclave/setup/";
/// As the plan of an operator's request for the clients, it asks how many ids the member refuses.
inline constexpr const char* revoked_query = "revoked";
/// Likewise for the serial numbers in the member's revocation file. The response is an object with a field of this name.
inline constexpr const char* listed_query = "listed_serials";

}  // namespace conclave::setup_records
