#pragma once

#include <charconv>
#include <cstdint>
#include <string>

namespace conclave::gateway {

/// As etcd writes numbers of members and leases where they are text: without zeros in front.
[[nodiscard]] inline std::string hex(std::uint64_t number) {
  char digits[16];
  return {digits, std::to_chars(digits, digits + sizeof digits, number, 16).ptr};
}

}  // namespace conclave::gateway
