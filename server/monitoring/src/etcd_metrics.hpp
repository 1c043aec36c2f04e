#pragma once

#include "conclave/http/metrics.hpp"
#include "conclave/monitoring/pages.hpp"

namespace conclave::monitoring {

/// Adds the metrics that etcd's alerts and dashboards read, with etcd's names, types, labels and buckets
/// (docs/reference/metrics.md). etcd_server_has_leader is not among them, because it is also served without an engine.
void add_etcd_metrics(http::MetricsPage& page, const Sources& sources, const engine::StatusReply& status);

}  // namespace conclave::monitoring
