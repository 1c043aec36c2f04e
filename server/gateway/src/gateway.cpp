#include "conclave/gateway/gateway.hpp"

#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <optional>
#include <utility>

#include "calls.hpp"
#include "conclave/engine/forwarding_links.hpp"
#include "conclave/gateway_core/json_writer.hpp"
#include "conclave/gateway_core/message_json.hpp"
#include "conclave/http/hand_over.hpp"
#include "conclave/http/server.hpp"
#include "conclave/http_core/grpc_wire.hpp"
#include "conclave/http_core/origin.hpp"
#include "link/loop_links.hpp"
#include "link/own_thread.hpp"
#include "password_logins.hpp"
#include "v2/v2_api.hpp"
#include "v3/json_caller.hpp"
#include "v3/json_stream.hpp"
#include "v3/methods.hpp"

namespace conclave::gateway {
namespace {

constexpr std::size_t body_room_bytes = 64 * 1024;  // JSON around a message of the largest size

http::Fields cors_fields(const std::string& origin) {
  return {{"Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"},
          {"Access-Control-Allow-Origin", origin},
          {"Access-Control-Allow-Headers", "accept, content-type, authorization"},
          {"Access-Control-Expose-Headers", "X-Etcd-Cluster-Id, X-Etcd-Index, X-Raft-Index, X-Raft-Term"},
          {"Vary", "Origin"}};
}

/// The server's own refusals, in the form that v3 clients read.
std::string refusal_body(const http::Refusal& refused) {
  const auto code = [&] {
    if (refused.status == 403) return Code::permission_denied;
    if (refused.status == 404) return Code::not_found;
    if (refused.status == 405) return Code::unimplemented;
    if (refused.status == 503) return Code::unavailable;
    return refused.status < 500 ? Code::invalid_argument : Code::internal;
  };
  return error_body({code(), refused.text});
}

/// `/version`: for clients of etcd, and what this is.
std::string version_answer(std::string_view conclave_version) {
  return dump({{"etcdserver", etcd_version}, {"etcdcluster", "3.4.0"}, {"conclave", conclave_version}});
}

void refuse(const http::ExchangePtr& exchange, const ApiError& why) {
  exchange->reply({static_cast<int>(http_status(why.code)), error_body(why), "application/json", {}});
}

}  // namespace

/// Sends the engine's replies to the gateway for its own connections, and to `others` for all the rest.
class JoinedLinks final : public engine::ForwardingLinks {
 public:
  JoinedLinks(LoopLinks& http, engine::ClientLinks& others) : ForwardingLinks(others), http_(http) {}

 private:
  engine::ClientLinks& route(engine::ConnectionId connection) override {
    if (EngineLink::owns(connection)) return http_;
    return ForwardingLinks::route(connection);
  }

  LoopLinks& http_;
};

/// Graceful shutdown: HTTP/2 clients get GOAWAY, and the member stays up until the unary calls in progress have their responses.
/// Streams never end by themselves, so their clients resume them on another member.
class Drain {
 public:
  /// The arguments must outlive it.
  Drain(asio::io_context& io, const grpc::Services& services, const EngineLink& link)
      : services_(services), link_(link), timer_(io) {}

  /// Calls `then` once on the gateway's thread, after about a second at the latest.
  void start(http::Server& server, std::function<void()> then) {
    then_ = std::move(then);
    server.stop(close_timeout, [] {});
    poll_after(server.counters().connections == 0 ? Duration::zero() : goaway_delay, polls_max);
  }

 private:
  static constexpr Duration goaway_delay = milliseconds(200);  // for GOAWAY to reach the clients, and their last requests to arrive
  static constexpr Duration poll_interval = milliseconds(20);
  static constexpr int polls_max = 50;
  static constexpr Duration close_timeout = seconds(5);  // for clients that stay connected; longer than a member takes to stop

  void poll_after(Duration delay, int polls_left) {
    timer_.expires_after(delay);
    timer_.async_wait([this, polls_left](std::error_code cancelled) {
      if (cancelled) return;
      const bool idle = services_.unary_calls_open() == 0 && link_.waiting() == 0;
      if (idle || polls_left == 1) return std::exchange(then_, nullptr)();
      poll_after(poll_interval, polls_left - 1);
    });
  }

  const grpc::Services& services_;
  const EngineLink& link_;
  asio::steady_timer timer_;
  std::function<void()> then_;
};

struct Gateway::Parts {
  Parts(asio::io_context& loop_in, Config config_in, Deliver deliver, LogSink& log)
      : loop(loop_in),
        config(std::move(config_in)),
        io(*thread.io()),
        link(io, std::move(deliver), config.limits),
        from_loop(io, link),
        settings{config.cluster, config.limits, {config.peer_tls, config.http.tls.enabled()}, {}, config.scratch_directory},
        context{link, settings, events, batches},
        logins(link),
        v2(io, context),
        streams([this](std::function<void()> work) { asio::post(io, std::move(work)); }),
        services(io, config.grpc, log),
        drain(io, services, link) {}

  void add_routes();
  [[nodiscard]] http::Handler on_loop(http::Handler handler);
  void handle(const http::ExchangePtr& exchange);
  void serve(const http::ExchangePtr& exchange);
  void call(const http::ExchangePtr& exchange, const std::string& path);
  void answer(const Method& method, const std::shared_ptr<JsonCaller>& caller, const std::string& body);

  asio::io_context& loop;
  Config config;
  OwnThread thread;
  asio::io_context& io;  // the thread's
  EngineLink link;
  LoopLinks from_loop;
  CallSettings settings;
  EventForms events;
  BatchBudget batches;
  CallContext context;
  PasswordLogins logins;
  V2Api v2;
  StreamSessions streams;
  grpc::Services services;
  Drain drain;
  http::Router router;
  std::optional<JoinedLinks> joined;
  std::unique_ptr<http::Server> server;
  http::Counters counters;       // as the loop thread last saw them
  grpc::Counters grpc_counters;  // likewise
};

void Gateway::Parts::add_routes() {
  v2.add_routes(router);
  for (const std::string version : {"/v3", "/v3beta", "/v3alpha"}) {
    router.add("POST", version + "/{call*}", [this](const http::ExchangePtr& exchange) {
      std::string path(exchange->request().parts.get("call"));
      call(exchange, path.insert(0, 1, '/'));
    });
  }
  router.add("GET", "/version", [this](const http::ExchangePtr& exchange) {
    exchange->reply({200, version_answer(config.version), "application/json", {}});
  });
}

/// Pages of others look at the engine, so they run where it does. What the server has counted goes with them.
http::Handler Gateway::Parts::on_loop(http::Handler handler) {
  return [this, handler = std::move(handler)](const http::ExchangePtr& exchange) {
    http::hand_over(
        exchange, thread.io(), loop,
        [this, handler, counted = server->counters(), calls = services.counters()](const http::ExchangePtr& twin) mutable {
          counters = std::move(counted);
          grpc_counters = std::move(calls);
          handler(twin);
        });
  };
}

void Gateway::Parts::handle(const http::ExchangePtr& exchange) {
  if (grpc::Services::accepts(exchange->request())) return services(exchange);
  const http::RequestHead& head = exchange->request().head;
  const std::string* const origin = head.fields.find("Origin");
  const bool listed = origin != nullptr && http::is_listed(config.cors, *origin);
  const bool of_dashboard = head.path.starts_with("/ui");  // which says itself who may read it
  if (listed && !of_dashboard) exchange->add_fields(cors_fields(*origin));
  if (listed && !of_dashboard && head.method == "OPTIONS") return exchange->reply({200, "", "", {}});
  // The browser asks nobody before it sends a simple request for a page of whoever: without this it could write.
  if (http::may_change(head.method) && !listed && http::page_of(head) == http::Page::other) {
    return exchange->refuse(
        {403, "foreign_page",
         "cross-origin request from " + (origin == nullptr ? "another site" : *origin) +
             " rejected; allow the origin with --cors"});
  }
  const bool asks_engine = head.path.starts_with("/v2/") || head.path.starts_with("/v3") || head.path == "/ui/state";
  if (!asks_engine || !PasswordLogins::accepts(exchange->request())) return serve(exchange);
  logins.resolve(exchange, [this, exchange](const mvcc::Refused* why) {
    if (why == nullptr) return serve(exchange);
    const bool v2_asked = exchange->request().head.path.starts_with("/v2/");
    v2_asked ? refuse_v2(context, exchange, *why) : refuse(exchange, api_error(*why));
  });
}

/// The dashboard's numbers are read without the engine being asked, so it is asked before whether they are for the client.
void Gateway::Parts::serve(const http::ExchangePtr& exchange) {
  const http::RequestHead& head = exchange->request().head;
  if (head.path != "/ui/state" || head.method == "OPTIONS") return router(exchange);
  link.ask(identity_of(exchange->request()), engine::LoginRequest{},
           [this, exchange](const engine::ReplyHeader&, const engine::ReplyBody& body) {
             const mvcc::Refused* const refused = refused_in(body);
             refused == nullptr ? router(exchange) : refuse(exchange, api_error(*refused));
           });
}

void Gateway::Parts::call(const http::ExchangePtr& exchange, const std::string& path) {
  const std::string* const given = exchange->request().head.fields.find("Grpc-Timeout");
  const std::optional<Duration> timeout = given == nullptr ? std::nullopt : grpc::parse_timeout(*given);
  if (given != nullptr && !timeout) return refuse(exchange, {Code::invalid_argument, "invalid grpc-timeout: " + *given});
  if (const StreamMethod* const method = stream_method_at(path))
    return std::make_shared<JsonStream>(context, *method, io, streams, exchange)->start(timeout);
  const Method* const method = method_at(path);
  if (method == nullptr) return refuse(exchange, {Code::not_found, "Not Found"});
  const auto caller = std::make_shared<JsonCaller>(exchange, io);
  if (timeout) caller->set_timeout(*timeout);
  exchange->read_body([this, method, caller](const Result<std::string>& body) {
    if (body.has_value()) answer(*method, caller, *body);
  });
}

void Gateway::Parts::answer(const Method& method, const std::shared_ptr<JsonCaller>& caller, const std::string& body) {
  Problem problem;
  const JsonDocument document = JsonDocument::parse(body, settings.json, problem);
  const auto ask = method.make();
  if (!problem) read_message(document.root(problem), *ask);
  if (problem) return caller->refuse(*problem);
  method.serve(context, ask, caller);
}

Gateway::Gateway(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Gateway::~Gateway() {
  parts_->thread.stop([this] {
    parts_->server.reset();
    parts_->streams.clear();
  });
}

Result<std::unique_ptr<Gateway>> Gateway::open(asio::io_context& loop, Config config, Deliver deliver, LogSink& log) {
  auto parts = std::make_unique<Parts>(loop, std::move(config), std::move(deliver), log);
  parts->add_routes();
  add_methods(parts->services, parts->context, parts->streams);
  grpc::add_health(parts->services);
  grpc::add_reflection(parts->services, parts->io);
  parts->router.wrap_further([raw = parts.get()](http::Handler handler) { return raw->on_loop(std::move(handler)); });
  http::Options options = parts->config.http;
  options.limits.body_bytes_max = parts->settings.json.message_bytes_max + body_room_bytes;
  options.error_body = refusal_body;
  options.http2 = true;
  auto server = http::Server::open(
      parts->io, std::move(options), [raw = parts.get()](const http::ExchangePtr& exchange) { raw->handle(exchange); }, log);
  if (!server.has_value()) return fail(server.error());
  parts->server = std::move(*server);
  return std::unique_ptr<Gateway>(new Gateway(std::move(parts)));
}

void Gateway::start() { parts_->thread.start(); }
engine::ClientLinks& Gateway::clients(engine::ClientLinks& others) { return parts_->joined.emplace(parts_->from_loop, others); }
http::Router& Gateway::router() { return parts_->router; }
std::uint16_t Gateway::port() const { return parts_->server->port(); }
const http::Counters& Gateway::counters() const { return parts_->counters; }
const grpc::Counters& Gateway::grpc_counters() const { return parts_->grpc_counters; }

void Gateway::retire(std::function<void()> then) {
  asio::post(parts_->io,
             [parts = parts_.get(), then = std::move(then)]() mutable { parts->drain.start(*parts->server, std::move(then)); });
}

void Gateway::run_aside(std::function<void()> work) { asio::post(parts_->io, std::move(work)); }

void Gateway::probe(std::function<void(Result<void>)> done) {
  asio::post(parts_->io, [parts = parts_.get(), done = std::move(done)]() mutable {
    engine::ReadRequest read;
    read.query = engine::LeaseList{LeaseId(), 1};
    parts->link.ask(identity_of_member(), std::move(read),
                    [parts, done = std::move(done)](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                      const mvcc::Refused* const refused = refused_in(body);
                      const Result<void> read_well = refused == nullptr ? Result<void>() : fail(refused->code, refused->context);
                      asio::post(parts->loop, [done, read_well] { done(read_well); });
                    });
  });
}

}  // namespace conclave::gateway
