#include "conclave/command_line/quantity.hpp"

#include <array>
#include <charconv>
#include <limits>
#include <utility>

namespace conclave::command_line {
namespace {

struct Unit {
  std::string_view name;
  std::uint64_t factor;
};
constexpr std::array<Unit, 5> byte_units = {
    {{"TiB", 1ULL << 40}, {"GiB", 1ULL << 30}, {"MiB", 1ULL << 20}, {"KiB", 1ULL << 10}, {"", 1}}};

/// The number at the front and what follows it.
Result<std::pair<std::uint64_t, std::string_view>> split(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return fail(Errc::invalid_argument, "not a number");
  return std::pair(number, text.substr(static_cast<std::size_t>(end - text.data())));
}

}  // namespace

Result<std::uint64_t> parse_bytes(std::string_view text) {
  const auto parts = split(text);
  if (!parts.has_value()) return fail(parts.error());
  for (const Unit& unit : byte_units) {
    if (parts->second != unit.name) continue;
    if (parts->first > static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max()) / unit.factor) {
      return fail(Errc::too_large, "too large");
    }
    return parts->first * unit.factor;
  }
  return fail(Errc::invalid_argument, "unknown unit");
}

Result<std::uint64_t> parse_number(std::string_view text) {
  const auto parts = split(text);
  if (!parts.has_value()) return fail(parts.error());
  if (!parts->second.empty()) return fail(Errc::invalid_argument, "not a whole number");
  return parts->first;
}

std::string bytes_text(std::uint64_t bytes) {
  for (const Unit& unit : byte_units) {
    if (bytes % unit.factor == 0 && bytes != 0) return std::to_string(bytes / unit.factor) + std::string(unit.name);
  }
  return std::to_string(bytes);
}

}  // namespace conclave::command_line
