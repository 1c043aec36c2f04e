#include "waiting_ports.hpp"

#include <nlohmann/json.hpp>
#include <utility>

#include "conclave/http_core/response.hpp"
#include "service_manager.hpp"
#include "settings.hpp"

namespace conclave::app {

PeerReport report_with_data(ClusterId cluster) {
  return {.empty = true,
          .obstacle = "it has data of cluster " + to_string(cluster) + "; recover from it (--recover-from), or delete that data"};
}

Result<std::unique_ptr<WaitingPorts>> WaitingPorts::open(const Options& options, Incarnation incarnation, PeerReport report,
                                                         MetricsPort* metrics_port, LogSink& log) {
  std::unique_ptr<WaitingPorts> ports(new WaitingPorts(metrics_port, log));
  WaitingPorts* const self = ports.get();
  auto transport = transport::Transport::open(inquiry_settings(options, incarnation), log);
  if (!transport) return fail(transport.error());
  self->transport_ = std::move(*transport);
  if (!options.listen_http.empty()) {
    auto server = http::Server::open(
        self->transport_->io(), http_settings(options, {}, divide(1024)).http,
        [self](const http::ExchangePtr& exchange) { self->serve_http(exchange); }, log);
    if (!server) return fail(server.error());
    self->http_ = std::move(*server);
  }
  self->waiting_ = {std::move(report), "contacting the other members", [self](const std::string& name, ClusterId cluster) {
                      const std::scoped_lock lock(self->mutex_);
                      self->caller_ = name + " of cluster " + to_string(cluster);
                      self->called_ = transport::Transport::clock();
                    }};
  self->transport_->set_waiting(self->waiting_);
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

void WaitingPorts::update(PeerReport report, std::string reason) {
  if (metrics_port_ != nullptr) metrics_port_->not_running("waiting to start: " + reason);
  {
    const std::scoped_lock lock(mutex_);
    waiting_.report = std::move(report);
    waiting_.reason = std::move(reason);
  }
  transport_->post(engine::ShutdownAsked{});
}

void WaitingPorts::announce(PeerReport report, const std::string& reason) {
  constexpr Duration reminder_interval = seconds(60);
  update(std::move(report), reason);
  const Instant now = transport::Transport::clock();
  if (reason == logged_reason_ && now - logged_ < reminder_interval) return;
  log_.warning("waiting to start", {{"why", reason}});
  // An operator who starts the members one after the other must get past the first.
  notify_ready("waiting to start: " + reason);
  logged_reason_ = reason;
  logged_ = now;
}

std::string WaitingPorts::recent_caller() const {
  constexpr Duration remembered = seconds(3);  // a member dials at least once a second
  const std::scoped_lock lock(mutex_);
  return transport::Transport::clock() - called_ < remembered ? caller_ : std::string();
}

void WaitingPorts::run_once(Instant) {
  const std::scoped_lock lock(mutex_);
  transport_->set_waiting(waiting_);
}

bool WaitingPorts::finished() const {
  const std::scoped_lock lock(mutex_);
  return closing_;
}

void WaitingPorts::serve_http(const http::ExchangePtr& exchange) const {
  constexpr int unavailable = 503;
  const std::string text = "text/plain; charset=utf-8";
  std::unique_lock lock(mutex_);
  const std::string reason = "waiting to start: " + waiting_.reason;
  lock.unlock();
  const std::string& path = exchange->request().head.path;
  if (path == "/livez" || path.starts_with("/livez/")) return exchange->reply({200, "ok\n", text});
  if (path == "/health") {
    const nlohmann::ordered_json health = {{"health", "false"}, {"reason", reason}};
    return exchange->reply({unavailable, health.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace)});
  }
  exchange->reply({unavailable, reason + "\n", text});
}

}  // namespace conclave::app
