#pragma once

#include <string_view>

#include "conclave/base/result.hpp"

/// A member works only with peers that know mvcc::machine_version_min, which are those of release 0.6.0 or later.
namespace conclave::peering {

/// The same rule for a caller on the client port, where a member shows its release (as in "0.5.0") but not what it knows.
[[nodiscard]] bool is_release_too_old(std::string_view release);

/// Errc::version_mismatch. The text names the old member, because both sides log it.
[[nodiscard]] Error too_old(std::string_view member);

}  // namespace conclave::peering
