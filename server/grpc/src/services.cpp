#include "conclave/grpc/services.hpp"

#include <exception>
#include <numeric>
#include <set>
#include <unordered_map>

#include "conclave/base/assert.hpp"
#include "wire_call.hpp"

namespace conclave::grpc {
namespace {

/// Rejects a request that reaches no handler. The callers use the texts of grpc-go.
http::Reply refuse_call(int http_status, Code code, const std::string& text) {
  return {http_status,
          {},
          "application/grpc",
          {{"grpc-status", std::to_string(static_cast<int>(code))}, {"grpc-message", encode_text(text)}}};
}

}  // namespace

struct Services::Parts {
  struct Method {
    MethodCounters& counters;
    StreamHandler handler;
  };

  Parts(asio::io_context& io, Limits bounds, LogSink& sink) : deadlines(io), limits(bounds), log(sink) {}

  void add(std::string_view name, MethodKind kind, StreamHandler handler);
  [[nodiscard]] http::Reply unknown(const std::string& path) const;
  /// Runs a handler, and ends the call if the handler throws.
  void guard(const CallPtr& call, const std::function<void()>& work) const;
  /// Wraps a handler so that it is called with the client's only message.
  [[nodiscard]] StreamHandler with_message(UnaryHandler handler);
  void run(const Method& method, const http::ExchangePtr& exchange, std::optional<Duration> timeout);

  Deadlines deadlines;
  Limits limits;
  LogSink& log;
  std::unordered_map<std::string, Method> methods;
  std::set<std::string, std::less<>> services;
  Counters counters;
};

void Services::Parts::add(std::string_view name, MethodKind kind, StreamHandler handler) {
  const std::optional<MethodName> parts = split_method(name);
  CONCLAVE_ASSERT(parts.has_value());
  services.emplace(parts->service);
  counters.push_back({std::string(parts->service), std::string(parts->method), kind, 0, 0, 0, {}});
  const bool added = methods.try_emplace(std::string(name), Method{counters.back(), std::move(handler)}).second;
  CONCLAVE_ASSERT(added);
}

http::Reply Services::Parts::unknown(const std::string& path) const {
  const std::optional<MethodName> name = split_method(path);
  if (!name) return refuse_call(200, Code::unimplemented, "malformed method name: \"" + path + "\"");
  const std::string service(name->service);
  if (!services.contains(service)) return refuse_call(200, Code::unimplemented, "unknown service " + service);
  return refuse_call(200, Code::unimplemented, "unknown method " + std::string(name->method) + " for service " + service);
}

void Services::Parts::run(const Method& method, const http::ExchangePtr& exchange, std::optional<Duration> timeout) {
  const auto call = std::make_shared<WireCall>(exchange, method.counters, deadlines, limits);
  call->start(timeout);
  guard(call, [&] { method.handler(call); });
}

void Services::Parts::guard(const CallPtr& call, const std::function<void()>& work) const {
  try {
    work();
  } catch (const std::exception& thrown) {
    log.error("a gRPC handler failed", {{"method", call->method()}, {"why", thrown.what()}});
    call->finish({Code::internal, "internal error: the request handler failed"});
  }
}

StreamHandler Services::Parts::with_message(UnaryHandler handler) {
  return [this, handler = std::make_shared<const UnaryHandler>(std::move(handler))](const CallPtr& call) {
    call->read([this, handler, call](Call::Incoming message) {
      if (!message.has_value()) return;
      if (!message->has_value()) return call->finish({Code::internal, "the request contains no message"});
      guard(call, [&] { (*handler)(call, std::move(**message)); });
    });
  };
}

Services::Services(asio::io_context& io, Limits limits, LogSink& log) : parts_(std::make_unique<Parts>(io, limits, log)) {}
Services::~Services() = default;

void Services::set_limits(Limits limits) { parts_->limits = limits; }

void Services::unary(std::string_view method, UnaryHandler handler) {
  parts_->add(method, MethodKind::unary, parts_->with_message(std::move(handler)));
}
void Services::server_stream(std::string_view method, UnaryHandler handler) {
  parts_->add(method, MethodKind::server_stream, parts_->with_message(std::move(handler)));
}
void Services::bidi_stream(std::string_view method, StreamHandler handler) {
  parts_->add(method, MethodKind::bidi_stream, std::move(handler));
}

std::vector<std::string> Services::names() const { return {parts_->services.begin(), parts_->services.end()}; }

bool Services::accepts(const http::Request& request) {
  return request.head.major_version == 2 && is_grpc(request.head.fields.get("content-type"));
}

void Services::operator()(const http::ExchangePtr& exchange) {
  const http::RequestHead& head = exchange->request().head;
  if (head.method != "POST") {
    return exchange->reply(refuse_call(405, Code::internal, "gRPC requests must use POST, not " + head.method));
  }
  const std::string* const given = head.fields.find("grpc-timeout");
  const std::optional<Duration> timeout = given == nullptr ? std::nullopt : parse_timeout(*given);
  if (given != nullptr && !timeout) return exchange->reply(refuse_call(400, Code::internal, "malformed grpc-timeout: " + *given));
  // etcd's Go client repeats even a write if DEADLINE_EXCEEDED arrives before its own timer has fired. The repeat has no time left.
  if (timeout == Duration::zero()) return exchange->reply(refuse_call(200, Code::deadline_exceeded, "context deadline exceeded"));
  const auto found = parts_->methods.find(head.path);
  if (found == parts_->methods.end()) return exchange->reply(parts_->unknown(head.path));
  parts_->run(found->second, exchange, timeout);
}

std::uint64_t Services::unary_calls_open() const {
  std::uint64_t open = 0;
  for (const MethodCounters& method : parts_->counters) {
    if (method.kind != MethodKind::unary) continue;
    open += method.started - std::accumulate(method.handled.begin(), method.handled.end(), std::uint64_t{0});
  }
  return open;
}

const Counters& Services::counters() const { return parts_->counters; }

}  // namespace conclave::grpc
