#pragma once

#include <cstddef>
#include <memory>

namespace conclave::engine {

struct Refund {
  std::size_t amount = 0;
  void operator()(std::size_t* total) const { *total -= amount; }
};
/// Counts an amount in a total, which outlives it, for as long as it is held.
using Charge = std::unique_ptr<std::size_t, Refund>;
[[nodiscard]] inline Charge charge(std::size_t& total, std::size_t amount) { return {&(total += amount), Refund{amount}}; }

}  // namespace conclave::engine
