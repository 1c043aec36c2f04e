#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace conclave::discovery {

/// The `min_available` of a service file: how many instances must take traffic while a machine reboots.
struct Minimum {
  std::uint64_t number = 1;
  bool is_percent = false;

  /// The number of instances for a service that has `total`. A share is rounded up.
  [[nodiscard]] std::uint64_t of(std::uint64_t total) const;
  auto operator<=>(const Minimum&) const = default;
};

/// Reads "2" or "50%". Nothing for any other text, or for a share above 100%.
[[nodiscard]] std::optional<Minimum> parse_minimum(std::string_view text);
[[nodiscard]] std::string describe(const Minimum& minimum);

}  // namespace conclave::discovery
