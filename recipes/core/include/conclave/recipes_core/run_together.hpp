#pragma once

#include <deque>
#include <utility>
#include <vector>

#include "conclave/recipes_core/task.hpp"

namespace conclave::recipes::core {

/// Runs tasks side by side, so that their writes share commits. Results keep the order of the tasks. After a Result that is an
/// error it starts no more, but it awaits those under way.
template <class T>
Task<std::vector<T>> run_together(std::vector<Task<T>> tasks) {
  constexpr std::size_t running_max = 128;
  std::deque<Promise<T>> outcomes;
  std::vector<T> results;
  for (bool has_failed = false;;) {
    while (!has_failed && outcomes.size() < tasks.size() && outcomes.size() - results.size() < running_max) {
      Task<T>& task = tasks[outcomes.size()];
      start(std::move(task), [&outcome = outcomes.emplace_back()](T value) { outcome.set(std::move(value)); });
    }
    if (results.size() == outcomes.size()) co_return results;
    T result = co_await outcomes[results.size()].wait();
    if constexpr (requires { result.error(); }) has_failed = has_failed || !result;
    results.push_back(std::move(result));
  }
}

}  // namespace conclave::recipes::core
