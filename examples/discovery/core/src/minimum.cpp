#include "conclave/discovery_core/minimum.hpp"

#include <charconv>

namespace conclave::discovery {

std::uint64_t Minimum::of(std::uint64_t total) const { return is_percent ? (total * number + 99) / 100 : number; }

std::optional<Minimum> parse_minimum(std::string_view text) {
  Minimum minimum{.is_percent = text.ends_with('%')};
  if (minimum.is_percent) text.remove_suffix(1);
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), minimum.number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  if (minimum.is_percent && minimum.number > 100) return std::nullopt;
  return minimum;
}

std::string describe(const Minimum& minimum) { return std::to_string(minimum.number) + (minimum.is_percent ? "%" : ""); }

}  // namespace conclave::discovery
