#pragma once

#include <asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "conclave/http/router.hpp"
#include "conclave/http/server.hpp"

namespace conclave::app {

/// The port of --listen-metrics: plain HTTP with the health checks and the metrics. It has a thread of its own and lasts as long as
/// the process, so it also answers while the member starts or stops. Its methods are thread-safe.
class MetricsPort {
 public:
  /// Listens on each HOST:PORT and answers that the member is starting. `log` is thread-safe and outlives the result.
  [[nodiscard]] static Result<std::unique_ptr<MetricsPort>> open(const std::string& address, const std::vector<std::string>& more,
                                                                 LogSink& log);
  ~MetricsPort();
  MetricsPort(const MetricsPort&) = delete;
  MetricsPort& operator=(const MetricsPort&) = delete;

  /// From now on `pages` answer, on the thread of `loop`. Call not_running() before `loop` is destroyed.
  void running(asio::io_context& loop, http::Router pages);
  /// From now on the port answers by itself: the member is alive, but not ready because of `reason`.
  void not_running(const std::string& reason);
  /// Runs `work` on the port's thread.
  void run_aside(std::function<void()> work);
  [[nodiscard]] std::uint16_t port() const { return port_; }

 private:
  MetricsPort() = default;
  void serve(const http::ExchangePtr& exchange);

  std::shared_ptr<asio::io_context> io_ = std::make_shared<asio::io_context>(1);
  std::unique_ptr<http::Server> server_;
  std::uint16_t port_ = 0;
  std::thread thread_;

  std::mutex mutex_;  // for all below
  std::shared_ptr<const http::Router> pages_;
  asio::io_context* loop_ = nullptr;  // null: the pages run on the port's thread
};

}  // namespace conclave::app
