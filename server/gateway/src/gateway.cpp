#include "conclave/gateway/gateway.hpp"

#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <atomic>
#include <deque>
#include <optional>
#include <utility>

#include "conclave/engine/ancestry.hpp"
#include "conclave/engine/forwarding_links.hpp"
#include "conclave/http/hand_over.hpp"
#include "http_thread.hpp"
#include "link/loop_links.hpp"
#include "v2/v2_expiry.hpp"

namespace conclave::gateway {
namespace {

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

/// The counters of the HTTP threads, added up.
struct AllCounters {
  http::Counters http;
  grpc::Counters grpc;
};

}  // namespace

/// Sends the engine's replies to the gateway for its own connections, and to `others` for all the rest.
class JoinedLinks final : public engine::ForwardingLinks {
 public:
  JoinedLinks(LoopLinks& http, engine::ClientLinks& others) : ForwardingLinks(others), http_(http) {}

  void flush() override {
    http_.flush();
    ForwardingLinks::flush();
  }

 private:
  engine::ClientLinks& route(engine::ConnectionId connection) override {
    if (EngineLink::owns(connection)) return http_;
    return ForwardingLinks::route(connection);
  }

  LoopLinks& http_;
};

struct Gateway::Parts {
  Parts(asio::io_context& loop_in, const Config& config, Deliver deliver, LogSink& log)
      : loop(loop_in), common{config, std::move(deliver), log}, from_loop(common.last_header) {
    for (std::size_t number = 0; number < config.threads; ++number) from_loop.add_thread(threads.emplace_back(common, number).inbox);
    v2_expiry.emplace(threads.front().io, threads.front().context, common.v2_statistics);
  }

  [[nodiscard]] http::Handler on_loop(HttpThread& thread, http::Handler handler);
  void count_from(std::size_t number, AllCounters sum, std::function<void()> then_on_loop);

  asio::io_context& loop;
  Common common;
  std::deque<HttpThread> threads;  // the first one accepts the connections
  std::optional<V2Expiry> v2_expiry;
  LoopLinks from_loop;
  std::optional<JoinedLinks> joined;
  http::Router pages;
  engine::RequestLimits requests = common.config.requests;  // as the threads were last told
  Lineage lineage;                                          // likewise
  AllCounters counters;  // as the loop thread last saw them
};

/// Pages of others look at the engine, so they run where it does. What the threads have counted goes with them.
http::Handler Gateway::Parts::on_loop(HttpThread& thread, http::Handler handler) {
  return [this, &thread, handler = std::move(handler)](const http::ExchangePtr& exchange) {
    http::hand_over(exchange, thread.thread.io(), threads.front().io, [this, handler](const http::ExchangePtr& twin) {
      count_from(0, {}, [handler, twin] { handler(twin); });
    });
  };
}

/// Runs on the thread with this number, and visits the later ones in turn.
void Gateway::Parts::count_from(std::size_t number, AllCounters sum, std::function<void()> then_on_loop) {
  const HttpThread& thread = threads[number];
  if (thread.server != nullptr) http::add(sum.http, thread.server->counters());
  grpc::add(sum.grpc, thread.services.counters());
  const bool is_last = number + 1 == threads.size();
  asio::post(is_last ? loop : threads[number + 1].io,
             [this, number, is_last, sum = std::move(sum), then = std::move(then_on_loop)]() mutable {
               if (!is_last) return count_from(number + 1, std::move(sum), std::move(then));
               counters = std::move(sum);
               then();
             });
}

Gateway::Gateway(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Gateway::~Gateway() {
  for (HttpThread& thread : parts_->threads) thread.stop();
}

Result<std::unique_ptr<Gateway>> Gateway::open(asio::io_context& loop, const Config& config, Deliver deliver, LogSink& log) {
  auto parts = std::make_unique<Parts>(loop, config, std::move(deliver), log);
  http::Options options = config.http;
  options.error_body = refusal_body;
  options.http2 = true;
  options.limits.handshake_deadline = seconds(15);  // an idle channel of gRPC's C core takes each step only at a poll, every 5 s
  const auto handler_of = [](HttpThread& thread) { return [&thread](const http::ExchangePtr& exchange) { thread.handle(exchange); }; };
  HttpThread& first = parts->threads.front();
  auto server = http::Server::open(first.io, std::move(options), handler_of(first), log);
  if (!server.has_value()) return fail(server.error());
  first.server = std::move(*server);
  for (HttpThread& thread : parts->threads) {
    if (&thread != &first) thread.server = first.server->add_thread(thread.io, handler_of(thread));
    thread.set_limits(config.requests);
  }
  return std::unique_ptr<Gateway>(new Gateway(std::move(parts)));
}

void Gateway::start() {
  for (HttpThread& thread : parts_->threads) {
    thread.router.wrap_further(
        [parts = parts_.get(), &thread](http::Handler handler) { return parts->on_loop(thread, std::move(handler)); });
    thread.router.add_all(parts_->pages);
  }
  for (HttpThread& thread : parts_->threads) thread.thread.start();
}

engine::ClientLinks& Gateway::clients(engine::ClientLinks& others) { return parts_->joined.emplace(parts_->from_loop, others); }

void Gateway::follow(const raft::ClusterSettings& settings, const engine::ReplyHeader& now) {
  LastHeader& last = parts_->common.last_header;
  last.applied_revision.store(now.revision.value(), std::memory_order_relaxed);
  if (!last.leaderless.exchange(now.leaderless) && now.leaderless) {
    for (HttpThread& thread : parts_->threads) asio::post(thread.io, [&thread] { thread.streams.on_leader_lost(); });
  }
  const auto limits = parts_->common.config.requests.overridden_by(engine::RequestLimits::set_in(settings));
  if (std::exchange(parts_->requests, limits) == limits) return;
  for (HttpThread& thread : parts_->threads) asio::post(thread.io, [&thread, limits] { thread.set_limits(limits); });
}

void Gateway::set_timeline(const raft::Timeline& timeline) {
  const Lineage lineage{parts_->common.config.cluster, timeline.id, engine::ancestry_of(timeline)};
  if (std::exchange(parts_->lineage, lineage) == lineage) return;
  for (HttpThread& thread : parts_->threads) asio::post(thread.io, [&thread, lineage] { thread.lineage = lineage; });
}

void Gateway::flush() { parts_->from_loop.flush(); }
http::Router& Gateway::router() { return parts_->pages; }
std::uint16_t Gateway::port() const { return parts_->threads.front().server->port(); }
bool Gateway::is_at_limit() const { return parts_->threads.front().server->is_at_limit(); }
const http::Counters& Gateway::counters() const { return parts_->counters.http; }
const grpc::Counters& Gateway::grpc_counters() const { return parts_->counters.grpc; }

void Gateway::refresh_counters(std::function<void()> then) {
  run_aside([parts = parts_.get(), then = std::move(then)]() mutable { parts->count_from(0, {}, std::move(then)); });
}

void Gateway::retire(std::function<void()> then) {
  const auto busy = std::make_shared<std::atomic<std::size_t>>(parts_->threads.size());
  const auto on_drained = [busy, then = std::move(then)] {
    if (--*busy == 0) then();
  };
  for (HttpThread& thread : parts_->threads)
    asio::post(thread.io, [&thread, on_drained] { thread.drain.start(*thread.server, on_drained); });
}

void Gateway::run_aside(std::function<void()> work) { asio::post(parts_->threads.front().io, std::move(work)); }

}  // namespace conclave::gateway
