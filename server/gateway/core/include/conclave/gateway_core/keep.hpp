#pragma once

#include <deque>
#include <memory>
#include <string>

#include "conclave/base/arena.hpp"
#include "conclave/base/bytes.hpp"

namespace conclave::gateway {

/// Owns the memory that the views of a request point into.
struct Keep {
  std::deque<std::string> strings;
  Arena arena;
  [[nodiscard]] ByteView text(std::string text) { return strings.emplace_back(std::move(text)); }
};

}  // namespace conclave::gateway
