#include "conclave/base/limit.hpp"

#include <string>

namespace conclave {

Unexpected too_large(std::string_view what, std::uint64_t number, std::string_view unit, std::uint64_t limit) {
  std::string text(what);
  text.append(" of ").append(std::to_string(number)).append(" ").append(unit);
  return fail(Errc::too_large, text.append("; the limit is ").append(std::to_string(limit)));
}

Result<void> check_bytes(std::string_view what, std::uint64_t bytes, std::uint64_t limit) {
  if (bytes > limit) return too_large(what, bytes, "bytes", limit);
  return {};
}

}  // namespace conclave
