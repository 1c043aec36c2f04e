#include "conclave/grpc/counters.hpp"

#include <string>

namespace conclave::grpc {
namespace {

std::string type_of(MethodKind kind) {
  switch (kind) {
    case MethodKind::unary: return "unary";
    case MethodKind::server_stream: return "server_stream";
    case MethodKind::bidi_stream: return "bidi_stream";
  }
  return "unary";
}

/// The codes that etcd's alerts and dashboard count as failures of the server.
bool is_server_failure(Code code) {
  return code == Code::unknown || code == Code::failed_precondition || code == Code::resource_exhausted || code == Code::internal ||
         code == Code::unavailable || code == Code::data_loss || code == Code::deadline_exceeded;
}

/// Most methods are never called, and get few series. One in use shows its failures from zero on, because rate() misses the
/// increase with which a series begins.
void add_method(http::MetricsPage& page, const MethodCounters& method) {
  if (method.started == 0 && method.service.starts_with("conclave.")) return;  // no dashboard of etcd's expects these
  const http::Labels labels = {
      {"grpc_service", method.service}, {"grpc_method", method.method}, {"grpc_type", type_of(method.kind)}};
  const auto add = [&page](std::string_view name, std::string_view help, std::uint64_t value, http::Labels of) {
    page.counter(name, help, static_cast<double>(value), std::move(of));
  };
  add("grpc_server_started_total", "Total number of gRPC calls started", method.started, labels);
  add("grpc_server_msg_received_total", "Total number of gRPC messages received", method.messages_in, labels);
  add("grpc_server_msg_sent_total", "Total number of gRPC messages sent", method.messages_out, labels);
  for (std::size_t code = 0; code < codes; ++code) {
    const bool from_zero = code == 0 || (method.started > 0 && is_server_failure(static_cast<Code>(code)));
    if (!from_zero && method.handled[code] == 0) continue;
    http::Labels with_code = labels;
    with_code.emplace_back("grpc_code", name_of(static_cast<Code>(code)));
    add("grpc_server_handled_total", "Total number of gRPC calls completed, by status code", method.handled[code],
        std::move(with_code));
  }
  if (method.started == 0) return;
  page.histogram("grpc_server_handling_seconds", "Duration of gRPC calls from their start to their status", method.handling.view(),
                 labels);
}

}  // namespace

void add(Counters& sum, const Counters& more) {
  const std::size_t known = sum.size();
  for (std::size_t method = 0; method < more.size(); ++method) {
    if (method >= known) {
      sum.push_back(more[method]);
      continue;
    }
    sum[method].started += more[method].started;
    sum[method].messages_in += more[method].messages_in;
    sum[method].messages_out += more[method].messages_out;
    sum[method].bytes_in += more[method].bytes_in;
    sum[method].bytes_out += more[method].bytes_out;
    sum[method].handling.add(more[method].handling);
    for (std::size_t code = 0; code < codes; ++code) sum[method].handled[code] += more[method].handled[code];
  }
}

void add_metrics(http::MetricsPage& page, const Counters& counters) {
  for (const MethodCounters& method : counters) add_method(page, method);
}

}  // namespace conclave::grpc
