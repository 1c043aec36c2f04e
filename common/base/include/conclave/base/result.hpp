#pragma once

#include <expected>
#include <string>
#include <utility>

#include "conclave/base/error.hpp"

namespace conclave {

/// A value or an Error.
template <class T>
using Result = std::expected<T, Error>;
using Unexpected = std::unexpected<Error>;

/// `return fail(Errc::too_large, "a key of 70000 bytes; the limit is 4096");`
[[nodiscard]] inline Unexpected fail(Errc code, std::string context = {}) {
  return Unexpected(Error{code, std::move(context)});
}
[[nodiscard]] inline Unexpected fail(Error error) { return Unexpected(std::move(error)); }

}  // namespace conclave
