#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <functional>

#include "conclave/grpc/services.hpp"
#include "conclave/http/server.hpp"
#include "link/engine_link.hpp"

namespace conclave::gateway {

/// The gateway's part in the end of its member: clients of HTTP/2 are told to make further calls elsewhere, and the member goes on
/// until the calls that were under way are answered. Streams have no end of their own, and their clients take them up elsewhere.
class Farewell {
 public:
  /// All outlive this.
  Farewell(asio::io_context& io, const grpc::Services& services, const EngineLink& link)
      : services_(services), link_(link), timer_(io) {}

  /// `then` is called once, on the gateway's thread: at the latest after a second or so.
  void say(http::Server& server, std::function<void()> then);

 private:
  void look();

  const grpc::Services& services_;
  const EngineLink& link_;
  asio::steady_timer timer_;
  std::function<void()> then_;
  int looks_left_ = 0;
};

}  // namespace conclave::gateway
