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

namespace conclave::net {
class ClientMemory;
}

namespace conclave::grpc {

/// Limits of calls. The http::Server limits connections and queued responses.
struct Limits {
  std::size_t message_bytes_max = (1536 + 512) * 1024;  ///< as in etcd; a larger request gets RESOURCE_EXHAUSTED
  net::ClientMemory* memory = nullptr;                  ///< as in http::Options
};

/// Handles a method with one request message. It responds with call->reply(), or with write() and finish().
using UnaryHandler = std::function<void(const CallPtr& call, std::string request)>;
/// Handles a client-streaming method. It gets the requests with call->read().
using StreamHandler = std::function<void(const CallPtr& call)>;

/// Dispatches the gRPC requests of an http::Server by their full method name, such as "/etcdserverpb.KV/Range". It also rejects
/// unknown methods, enforces deadlines and counts calls. It runs on the server's thread and must outlive the server.
class Services {
 public:
  Services(asio::io_context& io, Limits limits, LogSink& log);
  ~Services();
  Services(const Services&) = delete;
  Services& operator=(const Services&) = delete;

  // Register all methods before the server runs. An exception from a handler is logged, and the client gets INTERNAL.
  void unary(std::string_view method, UnaryHandler handler);
  void server_stream(std::string_view method, UnaryHandler handler);
  void bidi_stream(std::string_view method, StreamHandler handler);

  /// For the calls that begin from now on.
  void set_limits(Limits limits);

  /// Full names of the services that have methods, sorted.
  [[nodiscard]] std::vector<std::string> names() const;

  /// True if the request is a gRPC call.
  [[nodiscard]] static bool accepts(const http::Request& request);
  void operator()(const http::ExchangePtr& exchange);

  /// The number of unary calls in progress.
  [[nodiscard]] std::uint64_t unary_calls_open() const;
  /// Another thread must read a copy.
  [[nodiscard]] const Counters& counters() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

/// Adds grpc.health.v1.Health, which always reports SERVING. As in etcd, the only known service name is the empty one.
void add_health(Services& services);

/// Adds server reflection (v1 and v1alpha) for all registered services and all messages compiled into the program. Both arguments
/// must outlive the calls.
void add_reflection(Services& services, asio::io_context& io);

}  // namespace conclave::grpc
