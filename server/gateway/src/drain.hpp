#pragma once

#include <asio/steady_timer.hpp>
#include <functional>
#include <utility>

#include "conclave/grpc/services.hpp"
#include "conclave/http/server.hpp"
#include "link/engine_link.hpp"

namespace conclave::gateway {

/// Graceful shutdown: HTTP/2 clients get GOAWAY, and the member stays up until the unary calls in progress have their responses.
/// Streams never end by themselves, so their clients resume them on another member.
class Drain {
 public:
  /// The arguments must outlive it.
  Drain(asio::io_context& io, const grpc::Services& services, const EngineLink& link)
      : services_(services), link_(link), timer_(io) {}

  /// Calls `then` once on the server's thread, after about a second at the latest.
  void start(http::Server& server, std::function<void()> then) {
    then_ = std::move(then);
    server.stop(close_timeout, [] {});
    poll_after(server.counters().connections == 0 ? Duration::zero() : goaway_delay, polls_max);
  }

 private:
  static constexpr Duration goaway_delay = milliseconds(200);  // for GOAWAY to reach the clients, and their last requests to arrive
  static constexpr Duration poll_interval = milliseconds(20);
  static constexpr int polls_max = 50;
  static constexpr Duration close_timeout = seconds(5);  // for clients that stay connected; longer than a member takes to stop

  void poll_after(Duration delay, int polls_left) {
    timer_.expires_after(delay);
    timer_.async_wait([this, polls_left](std::error_code cancelled) {
      if (cancelled) return;
      const bool idle = services_.unary_calls_open() == 0 && link_.waiting() == 0;
      if (idle || polls_left == 1) return std::exchange(then_, nullptr)();
      poll_after(poll_interval, polls_left - 1);
    });
  }

  const grpc::Services& services_;
  const EngineLink& link_;
  asio::steady_timer timer_;
  std::function<void()> then_;
};

}  // namespace conclave::gateway
