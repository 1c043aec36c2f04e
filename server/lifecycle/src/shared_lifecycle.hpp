#pragma once

#include <functional>
#include <mutex>
#include <utility>
#include "conclave/lifecycle_core/lifecycle.hpp"

namespace conclave::lifecycle {

/// The Lifecycle, for the threads of the driver, the ports and the doctor.
class SharedLifecycle {
 public:
  SharedLifecycle(Config config, LogSink& log) : lifecycle_(std::move(config), log) {}

  /// Calls `function` with the Lifecycle, under the lock, and gives a copy of the result.
  template <class Function>
  auto with(Function&& function) {
    const std::scoped_lock lock(mutex_);
    return std::invoke(std::forward<Function>(function), lifecycle_);
  }
  void complete(PeerReport& report) {
    with([&](const Lifecycle& lifecycle) { lifecycle.complete(report); });
  }
  void complete(OwnView& view) {
    with([&](const Lifecycle& lifecycle) { lifecycle.complete(view); });
  }

 private:
  std::mutex mutex_;
  Lifecycle lifecycle_;
};

}  // namespace conclave::lifecycle
