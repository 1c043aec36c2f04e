#pragma once

#include <asio/io_context.hpp>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "conclave/grpc/services.hpp"
#include "conclave/http/server.hpp"

namespace conclave::test {

/// A server with the service test.Echo on a thread of its own: Say, Refuse, Throw, Forget, Wait (until the client is gone), All
/// (each message comes back) and Flood (without end).
class GrpcSite {
 public:
  explicit GrpcSite(http::Options options = {});
  ~GrpcSite();
  GrpcSite(const GrpcSite&) = delete;
  GrpcSite& operator=(const GrpcSite&) = delete;

  [[nodiscard]] std::uint16_t port() const { return port_; }
  [[nodiscard]] grpc::MethodCounters counters(const std::string& method);
  /// How many calls of Wait the clients have left.
  [[nodiscard]] int gone();

 private:
  void add_methods();
  void handle(const http::ExchangePtr& exchange);
  void run(const std::function<void()>& what);

  NullLogSink log_;
  asio::io_context io_{1};
  grpc::Services services_;
  grpc::CallPtr kept_;
  int gone_ = 0;
  std::unique_ptr<http::Server> server_;
  std::uint16_t port_ = 0;
  std::thread thread_;
};

}  // namespace conclave::test
