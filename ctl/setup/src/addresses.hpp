#pragma once

#include "inventory.hpp"

namespace conclave::setup {

struct Placement {
  std::string listen;   ///< the host that programs must listen on, in brackets for IPv6; empty: the one in the bundle
  std::string warning;  ///< empty: the bundle is surely for this machine
};
/// Compares a bundle's host and aliases with this machine's addresses. `members` is the setting of that name, or empty.
[[nodiscard]] Result<Placement> place_on_this_machine(const Manifest& manifest, const std::string& members);

}  // namespace conclave::setup
