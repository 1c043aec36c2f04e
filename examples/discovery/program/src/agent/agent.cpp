#include "agent.hpp"

#include <unistd.h>

#include <algorithm>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/post.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>
#include <filesystem>

#include "command_line.hpp"
#include "conclave/command_line/text.hpp"
#include "conclave/discovery_core/instance_health.hpp"
#include "conclave/recipes/own/run.hpp"
#include "publisher.hpp"
#include "records.hpp"

namespace conclave::discovery {
namespace {

constexpr std::chrono::milliseconds hand_over_timeout{10'000};
/// As long as locksmithd gives its own checks, because a question that times out undoes a drain.
constexpr std::chrono::milliseconds guard_timeout{10'000};
/// Enough to share the cluster's disk syncs, and few enough that lease renewals do not wait behind them.
constexpr std::size_t concurrent_hand_overs = 128;
/// A service that has never been healthy is probably starting, so it is checked at least this often.
constexpr auto first_interval = std::chrono::milliseconds(1000);

std::string title_of(const ServiceFile& file) { return file.service + " " + file.instance.id; }

std::string time_text() {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  return terminal::rfc3339(now.time_since_epoch().count()).value_or("");
}

std::optional<std::string> published_drain_reason(const RebootState& state) {
  if (!state.reason) return std::nullopt;
  const std::string reason = published_reason(*state.reason);
  if (state.service.empty()) return reason;
  return reason + (reason.empty() ? "" : " ") + "(only " + published_reason(state.service) + ")";
}

/// Hands over publishers from `waiting` until there are none. An error replaces `result`.
asio::awaitable<void> hand_over_each(std::vector<Publisher::Ptr>* waiting, LeaseId lease,
                                     std::chrono::steady_clock::time_point deadline, Result<void>* result) {
  while (!waiting->empty()) {
    auto moving = Publisher::hand_over(std::move(waiting->back()), lease, deadline);
    waiting->pop_back();
    Result<void> moved = co_await std::move(moving);
    if (!moved) *result = std::move(moved);
  }
}

}  // namespace

/// The state of one service file. Its check coroutines run as long as `checks` points to the same object.
struct Agent::Served {
  ServiceFile file;
  Publisher::Ptr publisher;
  ChecksPtr checks;  ///< null until the stored record is known, and after the service ends
  InstanceHealth health;
  std::optional<bool> logged_health;
  bool is_draining = false;

  [[nodiscard]] InstanceName name() const { return {file.service, file.instance.id}; }
  [[nodiscard]] std::string endpoint() const {
    recipes::core::ServiceRecord record;
    record.address = file.instance.address;
    record.port = file.instance.port;
    return endpoint_of(record);
  }
  /// The record to publish.
  [[nodiscard]] recipes::ServiceInstance shown() const {
    recipes::ServiceInstance instance = file.instance;
    for (const Check& check : file.checks) {
      std::string& described = instance.meta[checks_field];
      described += (described.empty() ? "" : ", ") + describe(check);
    }
    store_report(health.report(), instance.meta);
    return instance;
  }
};

Agent::Agent(asio::io_context& io, Client& client, const Replacements& replacements, AgentOptions options)
    : io_(io),
      client_(client),
      replacements_(replacements),
      options_(std::move(options)),
      runner_(io),
      guard_(std::make_shared<RebootGuard>(*client.loop(), options_.host)),
      drain_view_(io, client, replacements,
                  {.prefix = std::string(drains_prefix),
                   .subject = "the drain requests",
                   .on_change = [this](const recipes::ViewStep& step) { drains_changed(step); }}) {
  // Read the drain requests first, so that a drained service is never published as up. The view logs a refusal.
  drain_view_.ready([this](const Result<void>&) {
    drains_known_ = true;
    apply(std::exchange(waiting_, {}));
  });
}

Agent::~Agent() = default;

void Agent::apply(const ServiceDirectory::Files& files) {
  if (left_) return;
  if (!drains_known_) {
    waiting_ = files;
    return;
  }
  for (auto it = served_.begin(); it != served_.end();) {
    const bool is_gone = !files.contains(it->first);
    if (is_gone) start_retiring(it->second);
    it = is_gone ? served_.erase(it) : std::next(it);
  }
  std::erase_if(invalid_, [&](const auto& file) { return !files.contains(file.first); });
  for (const auto& [name, text] : files) apply_file(name, text);
  update_guard();
}

Result<ServiceFile> Agent::parse(const std::string& name, const std::optional<std::string>& text) const {
  if (!text) return fail(Errc::io_error, "the file is unreadable or larger than 64 KiB");
  auto file = service_file_from(*text, {options_.host + ":" + std::filesystem::path(name).stem().string(), options_.address});
  if (!file) return file;
  for (const auto& [other, served] : served_)
    if (other != name && served->name() == InstanceName{file->service, file->instance.id})
      return fail(Errc::already_exists, "id: " + other + " has the same service and id");
  return file;
}

void Agent::apply_file(const std::string& name, const std::optional<std::string>& text) {
  auto file = parse(name, text);
  const auto old = served_.find(name);
  if (!file) {
    const std::string& wrong = file.error().context;
    if (std::exchange(invalid_[name], wrong) != wrong)
      log_line(name + ": " + wrong + (old != served_.end() ? "; keeping the previous definition" : ""));
    return;
  }
  invalid_.erase(name);
  if (old != served_.end() && old->second->file == *file) return;
  const std::string prefix = name + ": warning: ";
  for (const std::string& warning : file->warnings) log_line(prefix + warning);
  if (old != served_.end()) {
    if (old->second->name() == InstanceName{file->service, file->instance.id}) return change(old->second, std::move(*file));
    start_retiring(old->second);
  }
  serve(name, std::move(*file));
}

void Agent::serve(const std::string& name, ServiceFile file) {
  const auto served = std::make_shared<Served>();
  served->file = std::move(file);
  // Registrations of one owner and key share a lease, and one that leaves would take it from its successor.
  const std::string owner = options_.host + ":" + std::to_string(::getpid()) + "/" + std::to_string(++registrations_);
  served->publisher = std::make_shared<Publisher>(io_, client_, replacements_,
                                                  PublisherOptions{served->name(), options_.host, owner, options_.ttl});
  served_[name] = served;
  served->publisher->start([this, weak = std::weak_ptr(served), name] {
    const auto started = weak.lock();
    if (!served_.contains(name) || served_.at(name) != started) return;
    const auto record = started->publisher->inherited(started->file.instance);
    // The health in a record is outdated if its drain has ended since.
    if (record && (!maintenance_in(*record).for_reboot || step_.drains(started->file.service)))
      started->health = InstanceHealth(report_in(*record));
    start_checks(started);
  });
}

/// The instance keeps its id and its published health until the new checks have a result.
void Agent::change(const ServedPtr& served, ServiceFile file) {
  served->file = std::move(file);
  log_line(title_of(served->file) + ": definition changed");
  if (served->checks && *served->checks != served->file.checks)
    start_checks(served);
  else
    publish(*served);
}

void Agent::start_checks(const ServedPtr& served) {
  served->checks = std::make_shared<const std::vector<Check>>(served->file.checks);
  std::vector<Thresholds> thresholds;
  for (const Check& check : *served->checks) thresholds.push_back(check.thresholds);
  served->health.set_checks(thresholds);
  publish(*served);
  for (std::size_t number = 0; number < thresholds.size(); ++number)
    asio::co_spawn(io_, follow_check(served, served->checks, number), asio::detached);
}

asio::awaitable<void> Agent::follow_check(ServedPtr served, ChecksPtr checks, std::size_t number) {
  const Check check = (*checks)[number];
  asio::steady_timer timer(io_);
  while (served->checks == checks) {
    timer.expires_after(served->health.was_ever_healthy() ? check.interval : std::min(check.interval, first_interval));
    const std::string failure = co_await runner_.run(check);
    if (served->checks != checks) break;
    const HealthReport before = served->health.report();
    served->health.note(number, failure, time_now(), time_text());
    if (served->health.report() != before) publish(*served);
    std::error_code ignored;
    co_await timer.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  }
}

void Agent::publish(Served& served) {
  const Maintenance maintenance = maintenance_of(served);
  const bool drain = is_drained_by_operator(served) || maintenance.for_reboot;
  if (std::exchange(served.is_draining, drain) != drain)
    log_line(title_of(served.file) + (drain ? ": draining" : ": no longer draining"));
  const HealthReport& report = served.health.report();
  if (!report.is_healthy.has_value()) return;  // after a drain, the record stays draining until the checks have a result
  if (std::exchange(served.logged_health, report.is_healthy) != report.is_healthy)
    log_line(title_of(served.file) + (*report.is_healthy ? ": healthy" : ": unhealthy: " + report.failing));
  recipes::ServiceInstance instance = served.shown();
  store_maintenance(maintenance, instance.meta);
  served.publisher->publish({std::move(instance), *report.is_healthy, drain, maintenance.is_active()});
}

Maintenance Agent::maintenance_of(const Served& served) const {
  return {maintenance_.by_operator, step_.drains(served.file.service) ? maintenance_.for_reboot : std::nullopt};
}

void Agent::set_maintenance(Maintenance maintenance) {
  if (maintenance == maintenance_) return;
  maintenance_ = std::move(maintenance);
  log_line(maintenance_.is_active() ? "this machine is in maintenance: " + describe(maintenance_) : "the maintenance has ended");
}

bool Agent::is_drained_by_operator(const Served& served) const {
  return served.file.drain || drains_.contains(served.name()) || maintenance_.by_operator;
}

void Agent::set_reboot_state(const RebootState& state) {
  const RebootState before = std::exchange(step_, state);
  if (before.passing != state.passing) counted_.clear();
  set_maintenance({maintenance_.by_operator, published_drain_reason(state)});
  for (const auto& [file, served] : served_) {
    const bool is_undrained = before.drains(served->file.service) && !state.drains(served->file.service);
    if (served->checks && is_undrained) served->health.forget_results();
    // The other services keep their traffic, but the action may have broken them, so `health` needs new results of all.
    if (served->checks && (is_undrained || (before.reason && !state.reason)))
      start_checks(served);
    else
      publish(*served);
  }
  update_guard();
}

void Agent::update_guard() {
  // Before the start and after leave(), `served_` is empty although the machine has instances.
  if (!options_.keeps_roster || !drains_known_ || left_) return;
  LocalMachine local{{}, !invalid_.empty(), step_.wants_claim()};
  for (const auto& [file, served] : served_) {
    const bool can_serve =
        served->health.report().is_healthy != false && served->file.instance.weight > 0 && !is_drained_by_operator(*served);
    local.instances.push_back({served->name(), served->file.min_available, can_serve, served->endpoint()});
    returned_.insert(served->name());
  }
  if (step_.wants_claim() || step_.passing.empty()) returned_.clear();
  counted_ = counted_instances(step_.passing, status());
  local.missing = missing_instances(status());
  std::erase_if(local.missing, [this](const InstanceName& name) { return returned_.contains(name); });
  client_.loop()->post([guard = guard_, local = std::move(local)] { RebootGuard::update(guard, local); });
}

void Agent::ask_guard(decltype(&RebootGuard::check_service) question, const std::string& service,
                      std::function<void(const Result<Refusal>&)> done) {
  if (!drains_known_) return done(fail(Errc::not_sent, "the discovery agent has not reached the cluster yet"));
  // The guard may answer without the cluster, so its consent does not show that the agent knows of a new maintenance.
  drain_view_.sync(guard_timeout, [this, question, service, done = std::move(done)](const Result<Revision>& synced) {
    if (left_) return done(fail(Errc::shutting_down, "the discovery agent is stopping"));
    if (!synced)
      return done(fail(synced.error().code, "cannot read " + std::string(drains_prefix) + ": " + synced.error().context));
    update_guard();
    recipes::run<Refusal>(
        client_.loop(), {guard_timeout, {}},
        [guard = guard_, question, service](Call call) { return question(guard, service, std::move(call)); },
        [&io = io_, done](const Result<Refusal>& answer) { asio::post(io, [done, answer] { done(answer); }); });
  });
}

void Agent::forget(const std::string& machine, std::function<void(const Result<std::string>&)> done) {
  const auto loop = client_.loop();
  recipes::run<std::string>(
      loop, {guard_timeout, {}}, [loop, machine](Call call) { return forget_if_known(*loop, machine, std::move(call)); },
      [&io = io_, done = std::move(done)](const Result<std::string>& answer) mutable {
        asio::post(io, [done = std::move(done), answer] { done(answer); });
      });
}

void Agent::drains_changed(const recipes::ViewStep& step) {
  for (const recipes::ViewChange& change : step.changes) {
    if (change.key == maintenance_key(options_.host))
      set_maintenance(
          {change.after ? std::optional(reason_in_request(change.after->value)) : std::nullopt, maintenance_.for_reboot});
    const auto name = instance_name(change.key, drains_prefix);
    if (!name) continue;
    if (change.after)
      drains_.insert(*name);
    else
      drains_.erase(*name);
  }
  for (const auto& [file, served] : served_) publish(*served);
  update_guard();  // now, because a drained instance may stop before the step asks again
}

asio::awaitable<void> Agent::retire(ServedPtr served) {
  co_await Publisher::retire(served->publisher, options_.leave_after);
  --retiring_;
  if (left_ && retiring_ == 0) left_();
}

void Agent::start_retiring(ServedPtr served) {
  served->checks.reset();
  ++retiring_;
  asio::co_spawn(io_, retire(std::move(served)), asio::detached);
}

void Agent::leave(std::function<void()> then) {
  const auto all = std::exchange(served_, {});
  for (const auto& [name, served] : all) start_retiring(served);
  left_ = std::move(then);  // only now: a service that is not registered may retire at once
  if (retiring_ == 0) left_();
}

Result<void> Agent::hand_over(std::chrono::milliseconds within) {
  std::vector<Publisher::Ptr> waiting;
  for (const auto& [name, served] : served_)
    if (served->publisher->has_registration()) waiting.push_back(served->publisher);
  if (waiting.empty()) return {};
  const auto deadline = std::chrono::steady_clock::now() + hand_over_timeout;
  const auto lease = client_.lease_grant(within, {options_.host, "discovery agent restarts"}, {}, {.timeout = hand_over_timeout});
  if (!lease) return fail(lease.error());
  Result<void> result;
  asio::io_context moves(1);
  for (std::size_t i = 0; i < concurrent_hand_overs; ++i)
    asio::co_spawn(moves, hand_over_each(&waiting, lease->id, deadline, &result), asio::detached);
  // The last renewal follows the last move, so the next agent has all of `within`.
  while (!moves.stopped()) {
    moves.run_for(within / 4);
    const auto renewed = client_.lease_renew({lease->id}, {.timeout = within});
    if (!renewed)
      result = fail(renewed.error());
    else if (renewed->rows.empty() || renewed->rows.front().ttl.count() == 0)
      result = fail(Errc::lease_not_found, "the lease for the restart has expired");
  }
  return result;
}

AgentStatus Agent::status() const {
  AgentStatus status{drains_known_, maintenance_.for_reboot.has_value(), options_.drain_time, {}, invalid_};
  for (const auto& [name, text] : waiting_)
    if (const auto file = parse(name, text); !file) status.invalid_files[name] = file.error().context;
  for (const auto& [name, served] : served_) {
    const HealthReport& report = served->health.report();
    const bool has_passed = served->checks && served->health.has_passed();
    status.instances.push_back({name, served->name(), report.is_healthy, has_passed, served->publisher->is_published(),
                                report.failing, is_drained_by_operator(*served), served->endpoint()});
  }
  status.counted = counted_;
  status.is_in_maintenance = maintenance_.by_operator.has_value();
  status.maintenance_reason = maintenance_.by_operator.value_or("");
  status.drained_service = step_.service;
  for (const auto* const names : {&step_.passing, &counted_})
    for (const InstanceName& name : *names)
      if (status.is_in_maintenance || drains_.contains(name)) status.drained.insert(name);
  return status;
}

void Agent::fill(http::MetricsPage& page) const {
  page.gauge("conclave_discovery_agent_maintenance", "1 if the machine is in maintenance, by an operator or for a rollout",
             maintenance_.is_active() ? 1 : 0);
  page.gauge("conclave_discovery_agent_started", "1 once the cluster has answered and the agent has read its service files",
             drains_known_ ? 1 : 0);
  page.gauge("conclave_discovery_agent_invalid_files", "Service files that were rejected", static_cast<double>(invalid_.size()));
  const AgentStatus current = status();
  for (const InstanceStatus& instance : current.instances) {
    const ServedPtr& served = served_.at(instance.file);
    const http::Labels labels{{"service", served->file.service}, {"id", served->file.instance.id}};
    const auto flag = [&](const char* metric, const char* help, bool value) { page.gauge(metric, help, value ? 1 : 0, labels); };
    const HealthReport& report = served->health.report();
    flag("conclave_discovery_agent_healthy", "1 if the instance passes its checks", report.is_healthy == true);
    flag("conclave_discovery_agent_never_passed", "1 if the instance fails its checks and has never passed them",
         !report.never_passed.empty());
    flag("conclave_discovery_agent_idle_role", "1 if the instance does not pass its checks, but another role of its server does",
         report.is_healthy != true && server_is_healthy(instance, current));
    flag("conclave_discovery_agent_draining", "1 if the instance is asked to drain", served->is_draining);
    flag("conclave_discovery_agent_serving", "1 if the instance is to take traffic: healthy, not draining, and with weight",
         report.is_healthy == true && !served->is_draining && served->file.instance.weight > 0 && !served->publisher->has_clash());
    flag("conclave_discovery_agent_registered", "1 if the cluster has the instance's record", served->publisher->is_registered());
    flag("conclave_discovery_agent_id_clash", "1 if another process holds the instance's id", served->publisher->has_clash());
  }
}

}  // namespace conclave::discovery
