#pragma once

#include <map>
#include <string>

#include "certificates.hpp"
#include "inventory.hpp"

/// What the folders of machines and users should have, derived from the inventory alone. So all copies of a directory agree on it.
namespace conclave::setup {

/// One certificate with the files beside it.
struct Login {
  Subject subject;
  std::string prefix;    ///< of the names in its connection file
  std::string contents;  ///< a digest of all that the files say, but for keys, secrets and dates
  bool operator==(const Login& other) const { return contents == other.contents; }
};
/// By the certificate's path in the directory, without the extension.
using Logins = std::map<std::string, Login>;

/// By machine or user.
[[nodiscard]] std::map<std::string, Logins> logins_of(const Inventory& inventory);
/// The entries of the revocation list, with the time of each.
[[nodiscard]] std::map<std::string, std::int64_t> revoked_serials(const Inventory& inventory);
/// In its last 30 days, or the last third of a shorter life.
[[nodiscard]] bool is_near_end(const Inventory& inventory, const Issued& issued);

}  // namespace conclave::setup
