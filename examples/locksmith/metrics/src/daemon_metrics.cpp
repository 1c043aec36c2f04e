#include "conclave/locksmith_metrics/daemon_metrics.hpp"

#include <algorithm>
#include <utility>

#include "conclave/locksmith_metrics/group_metrics.hpp"
#include "conclave/recipes_core/names.hpp"

namespace conclave::locksmith::metrics {
namespace {

/// Well below Prometheus's default scrape timeout, so that the scrape reports a cluster that does not respond.
constexpr milliseconds read_timeout = seconds(3);

/// If each of N daemons read N machines for every scrape, the load on the cluster would be quadratic. Daemons of a large group
/// therefore reuse what they read, for a time that grows with the group.
constexpr std::size_t uncached_machines_max = 100;
constexpr milliseconds cache_time_per_machine{100};
constexpr milliseconds cache_time_max = std::chrono::minutes(2);

}  // namespace

DaemonMetrics::DaemonMetrics(Client& client, std::string group, std::string machine)
    : client_(client), group_(client, std::move(group)), machine_(std::move(machine)) {}

Result<std::unique_ptr<DaemonMetrics>> DaemonMetrics::open(const std::string& address, Client& client, std::string group,
                                                           std::string machine) {
  std::unique_ptr<DaemonMetrics> metrics(new DaemonMetrics(client, std::move(group), std::move(machine)));
  auto port = http::MetricsPort::open(address, [self = metrics.get()](http::MetricsPage& page) { self->fill(page); });
  if (!port) return fail(port.error());
  metrics->port_ = std::move(*port);
  return metrics;
}

void DaemonMetrics::fill(http::MetricsPage& page) {
  const Result<GroupView> view = read_group();
  const auto now = std::chrono::duration_cast<milliseconds>(std::chrono::system_clock::now().time_since_epoch());
  add_up(page, view.has_value());
  add_group_for(page, group_.name(), view, machine_, now.count());
}

Result<GroupView> DaemonMetrics::read_group() {
  const auto now = std::chrono::steady_clock::now();
  if (cached_ && now < cached_until_) {
    // One small read, so that cached values never hide an outage.
    const auto policy = client_.get(recipes::core::key_of(recipes::core::kind::reboot, group_.name()), {}, {read_timeout, {}});
    if (policy) return *cached_;
    cached_.reset();
    return fail(policy.error());
  }
  cached_.reset();
  auto view = group_.status({read_timeout, {}});
  if (view && view->machines.size() > uncached_machines_max) {
    cached_ = *view;
    cached_until_ = now + std::min(cache_time_max, cache_time_per_machine * static_cast<std::int64_t>(view->machines.size()));
  }
  return view;
}

}  // namespace conclave::locksmith::metrics
