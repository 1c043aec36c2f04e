#pragma once

#include <cstdint>
#include <string>

#include "conclave/base/format.hpp"

namespace conclave::gateway {

/// As etcd writes numbers of members and leases where they are text: without zeros in front.
[[nodiscard]] inline std::string hex(std::uint64_t number) { return formatted("{:x}", number); }

}  // namespace conclave::gateway
