#pragma once

#include <asio/steady_timer.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <system_error>

namespace conclave::discovery {

/// Closes a socket after a timeout, which aborts its pending operations.
template <class Socket>
class SocketDeadline {
 public:
  SocketDeadline(const std::shared_ptr<Socket>& socket, std::chrono::milliseconds timeout)
      : timer_(socket->get_executor(), timeout) {
    timer_.async_wait([socket, over = over_](std::error_code cancelled) {
      if (cancelled) return;
      *over = true;
      std::error_code ignored;
      socket->close(ignored);
    });
  }
  [[nodiscard]] bool is_over() const { return *over_; }
  [[nodiscard]] std::string explain(const std::error_code& error) const { return *over_ ? "timed out" : error.message(); }

 private:
  std::shared_ptr<bool> over_ = std::make_shared<bool>(false);
  asio::steady_timer timer_;
};

}  // namespace conclave::discovery
