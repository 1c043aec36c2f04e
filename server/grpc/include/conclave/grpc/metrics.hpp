#pragma once

#include "conclave/grpc/counters.hpp"
#include "conclave/http/metrics.hpp"

namespace conclave::grpc {

/// grpc_server_started_total, grpc_server_handled_total, grpc_server_msg_received_total and grpc_server_msg_sent_total of each
/// method, with the labels that dashboards of etcd ask for.
void add_metrics(http::MetricsPage& page, const Counters& counters);

}  // namespace conclave::grpc
