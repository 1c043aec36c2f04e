#include "waiting_ports.hpp"

#include <nlohmann/json.hpp>
#include <utility>

#include "conclave/http_core/response.hpp"
#include "service_manager.hpp"
#include "settings.hpp"

namespace conclave::app {

PeerReport report_with_data(ClusterId cluster) {
  return {.empty = true, .obstacle = "it has data of cluster " + to_string(cluster) + "; run `conclavectl doctor`"};
}

Result<std::unique_ptr<WaitingPorts>> WaitingPorts::open(OwnView view, MetricsPort* metrics_port, Doctor& doctor, LogSink& log) {
  std::unique_ptr<WaitingPorts> ports(new WaitingPorts(metrics_port, doctor, log));
  WaitingPorts* const self = ports.get();
  self->view_ = std::move(view);
  const Options& options = self->view_.options;
  auto transport = transport::Transport::open(inquiry_settings(options, self->view_.incarnation), log);
  if (!transport) return fail(transport.error());
  self->transport_ = std::move(*transport);
  if (!options.listen_http.empty()) {
    auto server = http::Server::open(
        self->transport_->io(), http_settings(options, {}, divide(1024)).http,
        [self](const http::ExchangePtr& exchange) { self->serve_http(exchange); }, log);
    if (!server) return fail(server.error());
    self->http_ = std::move(*server);
  }
  self->waiting_ = {self->view_.report, "contacting the other members", std::bind_front(&WaitingPorts::note_caller, self)};
  self->transport_->set_examiner({[&doctor](PeerReport& report) { doctor.complete(report); },
                                  [self](transport::OperatorCall call) { self->doctor_.take(std::move(call), self->view()); }});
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
  doctor_.withdraw();
}

void WaitingPorts::update(PeerReport report, std::string reason) {
  if (metrics_port_ != nullptr) metrics_port_->not_running("waiting to start: " + reason);
  {
    const std::scoped_lock lock(mutex_);
    waiting_.report = std::move(report);
    waiting_.report.waits_for = reason;
    waiting_.reason = std::move(reason);
  }
  if (view_.options.recover_after != Duration(0)) doctor_.observe(view());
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

void WaitingPorts::note_caller(const std::string& name, const std::string& peer_address, ClusterId cluster) {
  const Instant now = transport::Transport::clock();
  const std::scoped_lock lock(mutex_);
  std::erase_if(callers_, [now](const auto& caller) { return now - caller.second.called >= callers_remembered; });
  if (callers_.size() < protocol::members_max || callers_.contains(name)) callers_[name] = {peer_address, cluster, now};
}

std::string WaitingPorts::recent_caller() const {
  const std::scoped_lock lock(mutex_);
  for (const auto& [name, caller] : callers_)
    if (transport::Transport::clock() - caller.called < callers_remembered)
      return name + " of cluster " + to_string(caller.cluster);
  return {};
}

std::vector<InitialMember> WaitingPorts::recent_callers() const {
  const std::scoped_lock lock(mutex_);
  std::vector<InitialMember> members;
  for (const auto& [name, caller] : callers_) {
    if (transport::Transport::clock() - caller.called < callers_remembered && !caller.peer_address.empty())
      members.push_back({name, caller.peer_address});
  }
  return members;
}

OwnView WaitingPorts::view() const {
  auto callers = recent_callers();
  const std::scoped_lock lock(mutex_);
  OwnView view = view_;
  view.report = waiting_.report;
  view.callers = std::move(callers);
  return view;
}

void WaitingPorts::set_view(OwnView view) {
  const std::scoped_lock lock(mutex_);
  view_ = std::move(view);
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
