#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <functional>
#include <map>
#include <string>

#include "conclave/client.hpp"
#include "conclave/discovery_core/dns_zone.hpp"
#include "conclave/http/metrics.hpp"
#include "host_resolver.hpp"
#include "live_view.hpp"

namespace conclave::discovery {

/// Answers from an in-memory zone that a cached view keeps current. Lives on the io_context's thread.
class DnsService {
 public:
  /// `upstream` may be null. `changed` is called whenever the answers may have changed.
  DnsService(asio::io_context& io, Client& client, const Replacements& replacements, GracePeriods grace, DnsZone zone,
             Upstream* upstream, std::function<void()> changed);

  /// Until the cluster has answered once, names in the zone fail. Other names never depend on the cluster.
  [[nodiscard]] DnsAnswer resolve(const Labels& name, std::uint16_t type);
  void fill(http::MetricsPage& page) const;

 private:
  void apply(const recipes::ViewStep& step);
  void maintain();
  void log_new_problems();

  DnsZone zone_;
  Prng random_;
  std::function<void()> changed_;
  HostResolver hosts_;
  asio::steady_timer maintenance_;
  std::map<std::string, std::string> problems_;  ///< as last logged
  bool is_known_ = false;
  bool has_changed_ = false;  ///< since `problems_` was computed
  LiveView view_;
};

}  // namespace conclave::discovery
