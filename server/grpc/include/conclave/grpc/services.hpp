#pragma once

#include <asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/log_sink.hpp"
#include "conclave/grpc/call.hpp"
#include "conclave/grpc/counters.hpp"

namespace conclave::grpc {

/// Bounds of calls. Those of connections, and of answers that wait for a client, are the http::Server's.
struct Limits {
  std::size_t message_bytes_max = (1536 + 512) * 1024;  ///< of a request message, as etcd has it; more is RESOURCE_EXHAUSTED
};

/// For methods whose clients send one message: it comes with the call. One answer or many: call->reply(), or write() and finish().
using UnaryHandler = std::function<void(const CallPtr& call, std::string request)>;
/// For methods whose clients send many: call->read().
using StreamHandler = std::function<void(const CallPtr& call)>;

/// The methods of a server by their full names, "/etcdserverpb.KV/Range". Takes the gRPC requests of an http::Server, answers for
/// what there is no method for, ends calls at their deadlines, and counts. On the thread of that server; outlives it.
class Services {
 public:
  Services(asio::io_context& io, Limits limits, LogSink& log);
  ~Services();
  Services(const Services&) = delete;
  Services& operator=(const Services&) = delete;

  // Before the server runs. What a handler throws is logged, and its caller gets INTERNAL.
  void unary(std::string_view method, UnaryHandler handler);
  void server_stream(std::string_view method, UnaryHandler handler);
  void client_stream(std::string_view method, StreamHandler handler);
  void both_stream(std::string_view method, StreamHandler handler);

  /// Full names of the services that have methods, sorted.
  [[nodiscard]] std::vector<std::string> names() const;

  /// Whether a request is one of gRPC. If not, it is for others.
  [[nodiscard]] static bool takes(const http::Request& request);
  void operator()(const http::ExchangePtr& exchange);

  /// Calls with one answer that do not have it yet.
  [[nodiscard]] std::uint64_t unary_calls_open() const;
  /// Copy it to read it on another thread.
  [[nodiscard]] const Counters& counters() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::grpc
