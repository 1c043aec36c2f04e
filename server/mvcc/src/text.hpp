#pragma once

#include <string>

#include "conclave/base/bytes.hpp"
#include "conclave/base/limit.hpp"

/// Texts of refusals. They are remembered in session outcomes, so they are short whatever the request holds. Under machine version
/// 1 they are part of the state hash: what tests/server/mvcc/version_one_test.cpp has of them stays as it is while that version may be in
/// force.
namespace conclave::mvcc {

/// The key in quotes, cut after 64 bytes; what is not printable ASCII as \xNN.
[[nodiscard]] std::string in_quotes(ByteView key);

}  // namespace conclave::mvcc
