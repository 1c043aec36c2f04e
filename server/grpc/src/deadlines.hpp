#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <map>
#include <optional>

#include "conclave/base/time.hpp"

namespace conclave::grpc {

/// The deadlines of many calls on one shared timer. Most calls end before their deadline, so adding and removing one must be cheap.
/// Use it only on the thread of `io`.
class Deadlines {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    /// Called once, after the deadline has been removed.
    virtual void deadline_passed() = 0;
  };
  using Clock = std::chrono::steady_clock;
  using Handle = std::multimap<Clock::time_point, Owner*>::iterator;

  explicit Deadlines(asio::io_context& io) : timer_(io) {}

  /// The owner must call remove() if it ends before its deadline.
  [[nodiscard]] Handle add(Duration after, Owner& owner);
  void remove(Handle handle) { owners_.erase(handle); }

 private:
  void wait();
  void expire();

  std::multimap<Clock::time_point, Owner*> owners_;
  asio::steady_timer timer_;
  std::optional<Clock::time_point> timer_expiry_;  // its deadline may have been removed since
};

}  // namespace conclave::grpc
