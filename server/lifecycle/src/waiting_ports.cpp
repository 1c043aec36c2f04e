#include "waiting_ports.hpp"

#include <functional>
#include <nlohmann/json.hpp>
#include <utility>

#include "conclave/http_core/response.hpp"

namespace conclave::lifecycle {

Result<std::unique_ptr<WaitingPorts>> WaitingPorts::open(const transport::Config& links, const std::optional<http::Options>& http,
                                                         OwnView view, SharedLifecycle& lifecycle, Doctor& doctor, LogSink& log) {
  std::unique_ptr<WaitingPorts> ports(new WaitingPorts(std::move(view), lifecycle));
  WaitingPorts* const self = ports.get();
  auto transport = transport::Transport::open(links, log);
  if (!transport) return fail(transport.error());
  self->transport_ = std::move(*transport);
  if (http) {
    http::Options options = *http;
    options.limits.pipelined_requests_max = 1;  // a request on a kept connection could be cut off when the wait ends
    options.take_native = std::bind_front(&transport::Transport::adopt_client, self->transport_.get());
    auto server = http::Server::open(
        self->transport_->io(), std::move(options), [self](const http::ExchangePtr& exchange) { self->serve_http(exchange); }, log);
    if (!server) return fail(server.error());
    self->http_ = std::move(*server);
  }
  const auto on_visit = [self, &lifecycle](const ListedMember& visitor) {
    if (self->view().report.starting) return;  // it must be new to the engine that is about to run
    lifecycle.with([&](Lifecycle& machine) { machine.note_visitor(visitor, transport::Transport::clock()); });
  };
  self->transport_->set_examiner({[&lifecycle](PeerReport& report) { lifecycle.complete(report); },
                                  [self, &lifecycle, &doctor](transport::OperatorCall call) {
                                    doctor.take(std::move(call), lifecycle.with(&Lifecycle::waiting).value_or(self->view()));
                                  },
                                  on_visit});
  self->run_once({});
  self->thread_ = std::thread([self] { static_cast<void>(self->transport_->run(*self)); });
  return ports;
}

WaitingPorts::~WaitingPorts() {
  if (!thread_.joinable()) return;
  {
    const std::scoped_lock lock(mutex_);
    closing_ = true;
  }
  transport_->post(engine::ShutdownAsked{});  // any event wakes the loop
  thread_.join();
}

void WaitingPorts::update(OwnView view) {
  const std::scoped_lock lock(mutex_);
  view_ = std::move(view);
  transport_->post(engine::ShutdownAsked{});
}

OwnView WaitingPorts::view() const {
  const std::scoped_lock lock(mutex_);
  return view_;
}

void WaitingPorts::run_once(Instant) {
  const auto on_called = [this](const std::string& name, const std::string& peer_address, ClusterId cluster) {
    lifecycle_.with(
        [&](Lifecycle& lifecycle) { lifecycle.note_caller({name, peer_address}, cluster, transport::Transport::clock()); });
  };
  const std::scoped_lock lock(mutex_);
  transport_->set_waiting({view_.report, view_.report.waits_for, on_called});
}

bool WaitingPorts::finished() const {
  const std::scoped_lock lock(mutex_);
  return closing_;
}

void WaitingPorts::serve_http(const http::ExchangePtr& exchange) const {
  constexpr int unavailable = 503;
  const std::string text = "text/plain; charset=utf-8";
  std::unique_lock lock(mutex_);
  const std::string reason = "waiting to start: " + view_.report.waits_for;
  lock.unlock();
  const std::string& path = exchange->request().head.path;
  if (path == "/livez" || path.starts_with("/livez/")) return exchange->reply({200, "ok\n", text});
  const auto reply_json = [&](const nlohmann::ordered_json& body) {
    exchange->reply({unavailable, body.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace)});
  };
  if (path == "/health") return reply_json({{"health", "false"}, {"reason", reason}});
  if (path.starts_with("/v3") || path.starts_with("/recipes/")) {
    // This text tells the Go and JavaScript clients that a write has had no effect, so they repeat it at another member.
    constexpr const char* stopped = "etcdserver: server stopped";
    constexpr int grpc_unavailable = 14;
    return reply_json({{"error", stopped}, {"message", stopped}, {"code", grpc_unavailable}, {"reason", reason}});
  }
  exchange->reply({unavailable, reason + "\n", text});
}

}  // namespace conclave::lifecycle
