#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <map>
#include <optional>

#include "conclave/base/time.hpp"

namespace conclave::grpc {

/// The deadlines of many calls, with one timer between them: nearly all calls end before theirs, so noting and forgetting one costs
/// next to nothing. On the thread of `io`.
class Deadlines {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    /// Called once; the place is gone already.
    virtual void deadline_passed() = 0;
  };
  using Clock = std::chrono::steady_clock;
  using Place = std::multimap<Clock::time_point, Owner*>::iterator;

  explicit Deadlines(asio::io_context& io) : timer_(io) {}

  /// `owner` gives the place back when it ends before its deadline.
  [[nodiscard]] Place add(Duration after, Owner& owner);
  void remove(Place place) { owners_.erase(place); }

 private:
  void wait();
  void look();

  std::multimap<Clock::time_point, Owner*> owners_;
  asio::steady_timer timer_;
  std::optional<Clock::time_point> awaited_;  // when the timer goes off, which may be for nobody
};

}  // namespace conclave::grpc
