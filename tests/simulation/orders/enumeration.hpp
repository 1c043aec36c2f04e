#pragma once

#include <cstdio>
#include <functional>
#include <memory>

#include "orders/order_run.hpp"

namespace conclave::sim::orders {

struct Bounds {
  std::size_t depth = 0;     ///< events in an order
  std::size_t variants = 1;  ///< of those, how many may be variants
};

/// Runs orders and collects their outcomes. Each event runs in a child process, one at a time, so that orders share the work of
/// their common prefix, and a failed assertion ends only one order.
class Enumeration {
 public:
  explicit Enumeration(const RunSettings& settings);

  /// Runs `order`, and every order within `bounds` that begins with it. An order that fails is not extended.
  void run(const Order& order, const Bounds& bounds);
  /// Prints the counts, and for each broken rule its shortest orders. True: all orders have passed.
  [[nodiscard]] bool print_summary(std::size_t examples_max) const;

 private:
  void extend(OrderRun& run, const Order& order, const Bounds& bounds);
  /// False: `work` has failed, which is recorded for `order`.
  bool in_child(const Order& order, const std::function<void()>& work);
  void record(const Order& order, std::string failure);

  RunSettings settings_;
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> outcomes_;  // a line for each order, written by all processes
};

}  // namespace conclave::sim::orders
