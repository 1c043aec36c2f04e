#include "conclave/locksmith_core/duration_text.hpp"

namespace conclave::locksmith {

Result<milliseconds> parse_duration(std::string_view text) {
  constexpr milliseconds year = std::chrono::days(366);
  auto span = conclave::parse_duration(text);
  if (span && *span > year) return fail(Errc::invalid_argument, "'" + std::string(text) + "' is longer than a year");
  return span;
}

}  // namespace conclave::locksmith
