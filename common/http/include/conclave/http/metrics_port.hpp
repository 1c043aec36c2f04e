#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "conclave/base/result.hpp"
#include "conclave/http/metrics.hpp"

namespace conclave::http {

/// Serves GET /metrics for a program's --metrics, on a thread of its own.
class MetricsPort {
 public:
  /// Adds the program's metrics to those of the process. Runs on the port's thread, for one request at a time, and may block.
  using Fill = std::function<void(MetricsPage&)>;

  /// `address` is HOST:PORT; with port 0 the system chooses. Errors: invalid_argument for the address; those of binding the port.
  /// With a `server_prefix`, the page also has the port's own counters under that name.
  [[nodiscard]] static Result<std::unique_ptr<MetricsPort>> open(const std::string& address, Fill fill,
                                                                 std::string server_prefix = {});
  /// Waits for a running call of `fill`.
  ~MetricsPort();
  MetricsPort(const MetricsPort&) = delete;
  MetricsPort& operator=(const MetricsPort&) = delete;

  [[nodiscard]] std::uint16_t port() const;

 private:
  struct Parts;
  explicit MetricsPort(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::http
