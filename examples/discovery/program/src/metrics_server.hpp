#pragma once

#include <asio/io_context.hpp>
#include <functional>
#include <memory>
#include <string>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/http/metrics.hpp"
#include "conclave/http/router.hpp"
#include "conclave/http/server.hpp"

namespace conclave::discovery {

/// Serves /metrics for a verb's --metrics, on the io_context's thread.
class MetricsServer {
 public:
  using Fill = std::function<void(http::MetricsPage&)>;

  /// Null if `address` is empty. For each request, `fill` adds its metrics to those of the process.
  [[nodiscard]] static Result<std::unique_ptr<MetricsServer>> open(asio::io_context& io, const std::string& address, Fill fill);

 private:
  NullLogSink log_;
  http::Router router_;
  std::unique_ptr<http::Server> server_;
};

}  // namespace conclave::discovery
