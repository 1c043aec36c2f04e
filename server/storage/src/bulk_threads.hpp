#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <deque>
#include <functional>
#include <thread>

#include "async_work.hpp"
#include "conclave/base/result.hpp"

namespace conclave::storage {

/// Calls `work` for each number below `count`, on all processors, and returns the first failure. Each thread has its own `State`.
template <class State>
Result<void> run_on_all_processors(std::size_t count, const std::function<Result<void>(std::size_t, State&)>& work) {
  constexpr unsigned threads_min = 4;  // also on few processors, so that some threads compute while others wait for the disk
  constexpr unsigned threads_max = 16;
  std::atomic<std::size_t> next = 0;
  const auto take_turns = [&]() -> Result<void> {
    State state{};
    for (std::size_t number = next++; number < count; number = next++) {
      if (auto done = work(number, state); !done) return done;
    }
    return {};
  };
  const std::size_t threads = std::clamp(std::thread::hardware_concurrency(), threads_min, threads_max);
  std::deque<AsyncWork<Result<void>>> others;
  while (others.size() + 1 < std::min(threads, count)) others.emplace_back(take_turns);
  Result<void> outcome = take_turns();
  for (auto& other : others) {
    if (auto theirs = other.get(); outcome) outcome = std::move(theirs);
  }
  return outcome;
}

}  // namespace conclave::storage
