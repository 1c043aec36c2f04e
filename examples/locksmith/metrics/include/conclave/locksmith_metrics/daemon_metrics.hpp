#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "conclave/client.hpp"
#include "conclave/http/metrics_port.hpp"
#include "conclave/locksmith/groups.hpp"

namespace conclave::locksmith::metrics {

/// The port of `locksmithd --metrics`: the group's totals, the daemon's machine, and a few other machines that need attention
/// (select_neighbours()). Every scrape reads the cluster, on a thread of its own. Destroy it before the client.
///
///     auto metrics = metrics::DaemonMetrics::open("0.0.0.0:7431", client, "web", machine_id);
class DaemonMetrics {
 public:
  /// Errors: those of http::MetricsPort::open().
  [[nodiscard]] static Result<std::unique_ptr<DaemonMetrics>> open(const std::string& address, Client& client, std::string group,
                                                                   std::string machine);
  [[nodiscard]] std::uint16_t port() const { return port_->port(); }

 private:
  DaemonMetrics(Client& client, std::string group, std::string machine);
  void fill(http::MetricsPage& page);
  [[nodiscard]] Result<GroupView> read_group();

  Client& client_;
  Group group_;
  std::string machine_;
  std::optional<GroupView> cached_;  ///< only of a large group
  std::chrono::steady_clock::time_point cached_until_;
  std::unique_ptr<http::MetricsPort> port_;  ///< last, because its thread uses the other members
};

}  // namespace conclave::locksmith::metrics
