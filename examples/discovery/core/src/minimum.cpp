#include "conclave/discovery_core/minimum.hpp"

#include "conclave/base/parse_number.hpp"

namespace conclave::discovery {

std::uint64_t Minimum::of(std::uint64_t total) const { return is_percent ? (total * number + 99) / 100 : number; }

std::optional<Minimum> parse_minimum(std::string_view text) {
  const bool is_percent = text.ends_with('%');
  if (is_percent) text.remove_suffix(1);
  const auto number = parse_whole_number<std::uint64_t>(text);
  if (!number || (is_percent && *number > 100)) return std::nullopt;
  return Minimum{.number = *number, .is_percent = is_percent};
}

std::string describe(const Minimum& minimum) { return std::to_string(minimum.number) + (minimum.is_percent ? "%" : ""); }

}  // namespace conclave::discovery
