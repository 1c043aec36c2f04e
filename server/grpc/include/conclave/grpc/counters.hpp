#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>

#include "conclave/http/metrics.hpp"
#include "conclave/http_core/grpc_status.hpp"

namespace conclave::grpc {

enum class MethodKind : std::uint8_t { unary, server_stream, bidi_stream };

/// The buckets that etcd has for grpc_server_handling_seconds.
inline constexpr std::array<Duration, 11> handling_bounds = {
    milliseconds(5),   milliseconds(10), milliseconds(25),   milliseconds(50), milliseconds(100), milliseconds(250),
    milliseconds(500), seconds(1),       milliseconds(2500), seconds(5),       seconds(10)};

/// Counters of one method since the start. They are not atomic, so only one thread may use them.
struct MethodCounters {
  std::string service;  ///< "etcdserverpb.KV"
  std::string method;   ///< "Range"
  MethodKind kind = MethodKind::unary;
  std::uint64_t started = 0;
  std::uint64_t messages_in = 0;
  std::uint64_t messages_out = 0;
  std::array<std::uint64_t, codes> handled{};  ///< by code
  std::uint64_t bytes_in = 0;                  ///< of messages, without framing
  std::uint64_t bytes_out = 0;
  http::Histogram<handling_bounds> handling{};  ///< from the start of a call to its status
};

/// One entry for each registered method. Calls of unknown methods are not counted, so clients cannot make the list grow.
using Counters = std::deque<MethodCounters>;

/// Adds the counters of another thread that has the same methods. `sum` may be empty.
void add(Counters& sum, const Counters& more);

/// Adds the grpc_server_* metrics of each method, with the labels that etcd's alerts and dashboards expect.
void add_metrics(http::MetricsPage& page, const Counters& counters);

}  // namespace conclave::grpc
