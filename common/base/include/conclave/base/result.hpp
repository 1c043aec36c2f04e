#pragma once

#include <string>
#include <utility>

#include <tl/expected.hpp>

#include "conclave/base/error.hpp"

namespace conclave {

/// A value or an Error. It is not std::expected, so that programs in C++20 can use the same library as those in C++23.
template <class T>
using Result = tl::expected<T, Error>;
using Unexpected = tl::unexpected<Error>;

/// `return fail(Errc::too_large, "a key of 70000 bytes; the limit is 4096");`
[[nodiscard]] inline Unexpected fail(Errc code, std::string context = {}) {
  return Unexpected(Error{code, std::move(context)});
}
[[nodiscard]] inline Unexpected fail(Error error) { return Unexpected(std::move(error)); }

}  // namespace conclave
