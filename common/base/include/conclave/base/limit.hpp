#pragma once

#include <cstdint>
#include <string_view>

#include "conclave/base/result.hpp"

/// Refusals of what is beyond a limit. They name both numbers: "a key of 40000 bytes; the limit is 32768".
namespace conclave {

[[nodiscard]] Unexpected too_large(std::string_view what, std::uint64_t number, std::string_view unit, std::uint64_t limit);
/// Errors: too_large.
[[nodiscard]] Result<void> check_bytes(std::string_view what, std::uint64_t bytes, std::uint64_t limit);

}  // namespace conclave
