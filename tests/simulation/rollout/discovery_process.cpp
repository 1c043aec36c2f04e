#include "rollout/discovery_process.hpp"

#include "conclave/discovery_core/maintenance.hpp"
#include "rollout/unit.hpp"

namespace conclave::sim::rollout {

namespace {
// The agent's defaults.
constexpr milliseconds instance_ttl = seconds(10);
constexpr milliseconds drain_time = seconds(15);
constexpr Duration check_interval = seconds(5);
constexpr Duration guard_timeout = seconds(5);

constexpr std::uint16_t database_port = 5432;
constexpr const char* maintenance_reason = "new disk";
}  // namespace

DiscoveryProcess::DiscoveryProcess(recipes::core::HubPtr hub, World& world, MachineState& machine)
    : hub_(std::move(hub)),
      world_(world),
      machine_(machine),
      owner_(machine.name + ":" + std::to_string(world.steps()) + "/1"),
      guard_(std::make_shared<discovery::RebootGuard>(hub_->store(), machine.name)) {}

std::string DiscoveryProcess::endpoint_of(const Instance& instance) const {
  return instance.role.empty() ? "" : machine_.name + ":" + std::to_string(database_port);
}

void DiscoveryProcess::read_files() {
  for (Instance& instance : machine_.instances) {
    const auto served = std::ranges::find(served_, &instance, &Served::instance);
    if (instance.is_removed || machine_.suffers(instance, Defect::vanished_instance)) {
      instance.passes = false;
      if (served == served_.end()) continue;
      if (served->registration)
        spawn(recipes::core::Registration::end(served->registration, {hub_->store().now() + guard_timeout}), [](const auto&) {});
      served_.erase(served);
      refresh();
      continue;
    }
    if (served != served_.end()) continue;
    const auto view = std::make_shared<recipes::core::View>(hub_->store(), discovery::key_of(machine_.name_of(instance)));
    view->start();
    served_.push_back({&instance, view, discovery::InstanceHealth()});
    served_.back().health.set_checks({discovery::Thresholds{}});
  }
}

void DiscoveryProcess::tick() {
  read_files();
  if (world_.now() < next_check_) return;
  has_started_ =
      has_started_ || std::ranges::all_of(served_, [](const Served& served) { return served.view->confirmed_at().has_value(); });
  if (!has_started_) return;
  next_check_ = world_.now() + check_interval;
  for (Served& served : served_) {
    Instance& instance = *served.instance;
    instance.passes = machine_.should_serve(instance) && !machine_.suffers(instance, Defect::failing_instance) &&
                      world_.now() >= std::max(instance.sick_until, machine_.services_stopped_until);
    served.health.note(0, instance.passes ? "" : "status 500", hub_->store().now(), "now");
  }
  refresh();
}

void DiscoveryProcess::refresh() {
  if (!has_started_) return;
  discovery::LocalMachine local{.wants_claim = machine_.discovery_file.wants_claim()};
  for (Served& served : served_) {
    follow_drain(served);
    publish(served);
    const Instance& instance = *served.instance;
    const bool can_serve = served.health.report().is_healthy != false && !machine_.is_in_maintenance;
    local.instances.push_back({machine_.name_of(instance), instance.service.minimum, can_serve, endpoint_of(instance)});
    returned_.insert(machine_.name_of(instance));
  }
  if (local.wants_claim) returned_.clear();
  if (std::exchange(recorded_, machine_.discovery_file.passing) != machine_.discovery_file.passing) counted_.clear();
  counted_ = counted_instances(recorded_, status());
  local.missing = missing_instances(status());
  std::erase_if(local.missing, [this](const discovery::InstanceName& name) { return returned_.contains(name); });
  discovery::RebootGuard::update(guard_, std::move(local));
}

void DiscoveryProcess::follow_drain(Served& served) {
  const bool is_drained = machine_.discovery_file.drains(served.instance->service.name);
  if (!std::exchange(served.is_drained, is_drained) || is_drained) return;
  served.health.forget_results();
  next_check_ = world_.now();
}

void DiscoveryProcess::publish(Served& served) {
  using namespace recipes::core;
  const std::optional<bool> is_healthy = served.health.report().is_healthy;
  if (!is_healthy.has_value()) return;
  discovery::Maintenance maintenance;
  if (served.is_drained) maintenance.for_reboot = machine_.discovery_file.reason;
  if (machine_.is_in_maintenance) maintenance.by_operator = maintenance_reason;
  const bool drain = maintenance.is_active();
  ServiceRecord record;
  if (!served.instance->role.empty()) record.port = database_port;
  record.address = machine_.name;
  record.owner = owner_;
  record.state = drain ? ServiceState::draining : *is_healthy ? ServiceState::up : ServiceState::unhealthy;
  discovery::store_maintenance(maintenance, record.meta);
  // A delayed write of the previous process can replace the registration.
  const bool is_new = !served.registration || served.registration->state() == Registered::replaced;
  if (std::exchange(served.wanted, record) == record && !is_new) return;
  if (is_new) {
    const std::string key = discovery::key_of(machine_.name_of(*served.instance));
    const RegistrationRequest request{.key = key, .keeper = {instance_ttl, owner_}, .record = record, .healthy = false};
    served.registration = std::make_shared<Registration>(hub_, request);
    served.registration->report(true);  // it writes nothing before one good report
  }
  // Each call may cause a write, and none of these may show as up an instance that is not.
  if (maintenance.by_operator) served.registration->set_record(record);
  if (drain) served.registration->set_draining(true);
  served.registration->report(*is_healthy);
  served.registration->set_record(record);
  if (!drain) served.registration->set_draining(false);
  if (is_new) served.registration->start();
}

DiscoveryProcess::Answer DiscoveryProcess::ask(Question question, const std::string& service) {
  if (!has_started_) return nullptr;
  auto answer = std::make_shared<Answer::element_type>();
  spawn(question(guard_, service, {hub_->store().now() + guard_timeout}),
        [answer](const auto& result) { answer->emplace(result); });
  return answer;
}

discovery::AgentStatus DiscoveryProcess::status() const {
  discovery::AgentStatus status{has_started_, machine_.discovery_file.reason.has_value(), drain_time};
  if (!has_started_) return status;
  for (const Served& served : served_) {
    const discovery::InstanceName name = machine_.name_of(*served.instance);
    const auto row = served.view->mirror().get(discovery::key_of(name));
    const auto stored = row ? recipes::core::service_from_json(row->value) : std::nullopt;
    const bool is_published = stored && stored->owner == owner_ && stored->state == served.wanted.state;
    const discovery::HealthReport& report = served.health.report();
    status.instances.push_back({name.service + served.instance->role, name, report.is_healthy, served.health.has_passed(),
                                is_published, report.failing, machine_.is_in_maintenance, endpoint_of(*served.instance)});
  }
  status.counted = counted_;
  status.is_in_maintenance = machine_.is_in_maintenance;
  status.drained_service = machine_.discovery_file.service;
  if (!machine_.is_in_maintenance) return status;
  status.maintenance_reason = maintenance_reason;
  status.drained = counted_;
  return status;
}

}  // namespace conclave::sim::rollout
