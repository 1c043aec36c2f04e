#pragma once

#include "conclave/c/queue.h"
#include "conclave/recipes/work_queue.hpp"
#include "held.hpp"

struct conclave_queue : conclave::c::RecipeHandle<conclave::recipes::WorkQueue> {
  using RecipeHandle::RecipeHandle;
};

struct conclave_item : conclave::c::Held<conclave::recipes::WorkItem> {
  using Held::Held;
  bool is_lent = false;  ///< to the handler of a worker
  conclave::Guard detached_source;
  conclave_guard detached{};  ///< into detached_source, once it was detached
};

namespace conclave::c {

[[nodiscard]] inline recipes::PushOptions push_options(Arguments& in, const conclave_push_options* given) {
  const conclave_push_options from = in.options(given);
  in.require(from.delay_ms >= 0, "delay_ms is negative");
  recipes::PushOptions to;
  to.id = Arguments::text(from.id);
  to.priority = from.priority;
  if (from.attempts_max > 0) to.attempts_max = from.attempts_max;
  to.delay = std::chrono::milliseconds(from.delay_ms);
  return to;
}
[[nodiscard]] inline recipes::TakeOptions take_options(Arguments& in, std::int64_t hold_for_ms) {
  in.require(hold_for_ms >= 0, "hold_for_ms is negative");
  return {std::chrono::milliseconds(hold_for_ms)};
}

/// Makes handles of items.
struct ToItem {
  [[nodiscard]] Result<std::unique_ptr<conclave_item>> operator()(const Operations& operations, recipes::WorkItem item) const {
    return std::make_unique<conclave_item>(operations, std::move(item));
  }
};

}  // namespace conclave::c
