#pragma once

#include <pthread.h>

#include <functional>
#include <thread>
#include <utility>

#include "conclave/engine/event.hpp"
#include "conclave/engine/ports.hpp"

namespace conclave::app {

/// Runs each piece of work on a new thread, because it is rare. The destructor waits for the last one.
class ApplyWorker final : public engine::Worker {
 public:
  /// `post` is called on the worker's thread.
  explicit ApplyWorker(std::function<void(engine::Event)> post) : post_(std::move(post)) {}

  void run(std::function<void()> work) override {
    thread_ = std::jthread([this, work = std::move(work)]() mutable {
      ::pthread_setname_np(::pthread_self(), "apply");
      // The thread inherits a real-time priority of the loop, and would then keep the loop from its processor.
      const sched_param ordinary{};
      ::pthread_setschedparam(::pthread_self(), SCHED_OTHER, &ordinary);
      std::exchange(work, nullptr)();
      post_(engine::WorkDone{});
    });
  }

 private:
  std::function<void(engine::Event)> post_;
  std::jthread thread_;
};

}  // namespace conclave::app
