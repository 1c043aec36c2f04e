#pragma once

#include <cstdint>
#include <string>

#include "conclave/http/metrics.hpp"
#include "conclave/scheduler_core/schedule_summary.hpp"

namespace conclave::scheduler::api {

/// Adds the number of running schedulers and the metrics of each schedule, labelled with `name`, the scheduler's --name.
/// `picture` must be current: an old one would report a scheduler that is gone, and so silence the alerts.
void add_schedule_metrics(http::MetricsPage& page, const std::string& name, const Picture& picture, const ZoneOf& zones,
                          std::int64_t now_ms);

}  // namespace conclave::scheduler::api
