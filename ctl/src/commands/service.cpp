#include <absl/strings/str_join.h>

#include <cstdio>
#include <deque>
#include <memory>
#include <mutex>

#include "commands.hpp"
#include "conclave/base/address.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/recipes/discovery.hpp"
#include "conclave/recipes/registration.hpp"
#include "held.hpp"
#include "txn_input.hpp"

namespace conclave::ctl {
namespace {

using recipes::Discovery;
using recipes::InstanceState;
using recipes::Registration;
using recipes::RegistrationState;
using recipes::ServiceInstance;
using std::chrono::milliseconds;
using Clock = std::chrono::steady_clock;

/// Values on their way from the client's thread to the one that prints.
template <class T>
class Inbox {
 public:
  explicit Inbox(EventsPtr events) : events_(std::move(events)) {}
  void put(T value) {
    const std::lock_guard lock(mutex_);
    values_.push_back(std::move(value));
    events_->wake();
  }
  [[nodiscard]] std::deque<T> take() {
    const std::lock_guard lock(mutex_);
    return std::exchange(values_, {});
  }

 private:
  EventsPtr events_;
  std::mutex mutex_;
  std::deque<T> values_;
};

// --- register ---

struct RegisterFlags {
  std::string service, address;
  milliseconds ttl{10'000}, every{5'000}, drain{0};
  std::vector<std::string> meta;
  ServiceInstance instance;
  std::string owner;
  std::vector<std::string> health;
};

Result<ServiceInstance> instance_of(const RegisterFlags& flags) {
  ServiceInstance instance = flags.instance;
  const auto address = parse_address(flags.address);
  if (!address)
    return fail(Errc::invalid_argument, "--address '" + flags.address + "' is not HOST:PORT: " + address.error().context);
  instance.address = flags.address.substr(0, flags.address.rfind(':'));  // with its brackets, if it has any
  instance.port = address->port;
  for (const std::string& pair : flags.meta) {
    const std::size_t equal = pair.find('=');
    if (equal == 0 || equal == std::string::npos) return fail(Errc::invalid_argument, "--meta '" + pair + "' is not NAME=VALUE");
    instance.meta[pair.substr(0, equal)] = pair.substr(equal + 1);
  }
  return instance;
}

const char* name_of(RegistrationState state) {
  switch (state) {
    case RegistrationState::waiting: return "waiting";
    case RegistrationState::registered: return "registered";
    case RegistrationState::replaced: return "replaced";
    case RegistrationState::ended: return "ended";
  }
  return "";
}

/// Runs the health command time and again and reports what it says.
class HealthCheck {
 public:
  HealthCheck(const std::vector<std::string>& command, milliseconds every) : command_(command), every_(every) {}

  /// Gives how long nothing is to be done, unless the command ends.
  [[nodiscard]] milliseconds step(Registration& registration) {
    if (command_.empty()) return for_long;
    if (running_) {
      const auto code = running_->ended();
      if (!code) return for_long;
      running_.reset();
      registration.report_health(*code == 0);
    }
    if (Clock::now() < next_) return std::chrono::ceil<milliseconds>(next_ - Clock::now());
    next_ = Clock::now() + every_;
    auto child = Child::start({command_, {}, std::string()});
    if (!child) {
      registration.report_health(false);
      return every_;
    }
    running_.emplace(std::move(*child));
    return for_long;
  }

 private:
  std::vector<std::string> command_;
  milliseconds every_;
  Clock::time_point next_ = Clock::now();
  std::optional<Child> running_;
};

int replaced(const Registration& registration) {
  std::fprintf(stderr,
               "conclavectl: another process registered instance '%s' and replaced this registration\n", registration.id().c_str());
  return exit_condition;
}

int run_register(Session& session, const RegisterFlags& flags) {
  if (flags.every <= milliseconds::zero()) return usage_error("--every must be greater than zero");
  auto instance = instance_of(flags);
  if (!instance) return report(instance.error());
  const auto events = begin_waiting(session);
  session.follow_replacement();
  // It tries for ever: that no member answers is to be told at once.
  if (const auto answer = session.client().get("/conclave/service", {}, session.call()); !answer) return report(answer.error());
  const auto inbox = std::make_shared<Inbox<RegistrationState>>(events);
  recipes::RegistrationOptions options;
  options.ttl = flags.ttl;
  options.owner = flags.owner;
  options.healthy = flags.health.empty();
  if (!flags.health.empty()) options.health_within = 3 * flags.every;  // a command that hangs is not healthy
  options.on_state = [inbox](RegistrationState state) { inbox->put(state); };
  const auto refusals = std::make_shared<Inbox<Error>>(events);
  Registration registration(session.client(), flags.service, std::move(*instance), std::move(options));
  registration.ready([refusals](const Result<void>& ready) {
    if (!ready && ready.error().code != Errc::already_exists) refusals->put(ready.error());  // that is a state
  });
  HealthCheck check(flags.health, flags.every);
  std::optional<Clock::time_point> end;
  while (!end || Clock::now() < *end) {
    for (const RegistrationState state : inbox->take()) {
      if (state == RegistrationState::replaced) return replaced(registration);
      if (session.json())
        print_json({{"id", registration.id()}, {"state", name_of(state)}});
      else
        std::printf("%s %s\n", registration.id().c_str(), name_of(state));
      if (!command_line::flush_output()) end = Clock::now();
    }
    for (const Error& refusal : refusals->take())
      if (!end) return report(refusal);
    milliseconds pause = check.step(registration);
    if (end) pause = std::min(pause, std::chrono::ceil<milliseconds>(*end - Clock::now()));
    if (!asks_to_end(events->wait(pause))) continue;
    if (end || flags.drain == milliseconds::zero()) break;
    end = Clock::now() + flags.drain;
    if (const auto draining = registration.drain({session.timeout(), {}}); !draining) (void)report(draining.error());
  }
  const auto gone = registration.deregister({session.timeout(), {}});
  return gone ? exit_ok : report(gone.error());
}

// --- discover ---

struct DiscoverFlags {
  std::string service, tag;
  bool watch = false;
};

const char* name_of(InstanceState state) {
  switch (state) {
    case InstanceState::up: return "up";
    case InstanceState::draining: return "draining";
    case InstanceState::unhealthy: return "unhealthy";
  }
  return "";
}

Json instance_json(const ServiceInstance& instance) {
  Json json{{"id", instance.id},
            {"address", instance.address},
            {"port", instance.port},
            {"weight", instance.weight},
            {"state", name_of(instance.state)}};
  if (!instance.version.empty()) json["version"] = instance.version;
  if (!instance.tags.empty()) json["tags"] = instance.tags;
  if (!instance.meta.empty()) json["meta"] = instance.meta;
  return json;
}

void print_instances(const Session& session, const std::string& service, const std::vector<ServiceInstance>& instances) {
  if (session.json()) {
    Json list = Json::array();
    for (const ServiceInstance& instance : instances) list.push_back(instance_json(instance));
    return print_json({{"service", service}, {"instances", std::move(list)}});
  }
  std::vector<std::vector<std::string>> rows = {{"ID", "ADDRESS", "STATE", "WEIGHT", "VERSION", "TAGS"}};
  for (const ServiceInstance& instance : instances)
    rows.push_back({instance.id, instance.address + ":" + std::to_string(instance.port), name_of(instance.state),
                    std::to_string(instance.weight), instance.version, absl::StrJoin(instance.tags, ",")});
  print_table(rows);
  (void)command_line::flush_output();
}

int run_discover(Session& session, const DiscoverFlags& flags) {
  const auto events = begin_waiting(session);
  session.follow_replacement();
  const auto inbox = std::make_shared<Inbox<std::vector<ServiceInstance>>>(events);
  recipes::DiscoveryOptions options;
  options.tag = flags.tag;
  options.on_change = [inbox](const std::vector<ServiceInstance>& instances) { inbox->put(instances); };
  Discovery discovery(session.client(), flags.service, std::move(options));
  if (const auto ready = discovery.ready({session.timeout(), {}}); !ready) return report(ready.error());
  if (!flags.watch) {
    print_instances(session, flags.service, discovery.instances());
    return exit_ok;
  }
  while (true) {
    for (const auto& instances : inbox->take()) print_instances(session, flags.service, instances);
    if (!command_line::flush_output()) return exit_error;
    if (asks_to_end(events->wait(for_long))) return exit_ok;
  }
}

}  // namespace

void add_service(CLI::App& app, Run& run) {
  auto flags = std::make_shared<RegisterFlags>();
  CLI::App* verb = add_verb(app, run, "register", "Register a service instance until interrupted", flags, run_register);
  verb->add_option("NAME", flags->service, "Service name")->required();
  verb->add_option("INSTANCE", flags->instance.id, "Instance ID, unique within the service")->required();
  verb->add_option("--address", flags->address, "Address at which clients reach the instance")->required();
  verb->add_option("--weight", flags->instance.weight, "Relative weight of the instance for load balancing")->capture_default_str();
  verb->add_option("--instance-version", flags->instance.version, "Version of the instance, shown by 'discover'");
  verb->add_option("--tag", flags->instance.tags, "Tag to attach to the instance; may be repeated")
      ->expected(1)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  verb->add_option("--meta", flags->meta, "Metadata to attach to the instance, as NAME=VALUE; may be repeated")
      ->expected(1)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  add_duration(*verb, "--ttl", flags->ttl, "How long the instance stays registered if this process dies; at least 2s");
  verb->add_option("--owner", flags->owner, "Owner name shown to other clients (default: HOST:PID)");
  add_duration(*verb, "--drain", flags->drain,
               "When interrupted, mark the instance as draining for this long before deregistering it");
  add_duration(*verb, "--every", flags->every, "Interval between runs of the health check COMMAND");
  verb->add_option("COMMAND", flags->health, "Health check to run, after --; exit code 0 means healthy (default: always healthy)");

  auto found = std::make_shared<DiscoverFlags>();
  CLI::App* discover = add_verb(app, run, "discover", "List the instances of a service", found, run_discover);
  discover->add_option("NAME", found->service, "Service name")->required();
  discover->add_option("--tag", found->tag, "List only instances with this tag");
  discover->add_flag("--watch", found->watch, "Print the list again after each change, until interrupted");
}

}  // namespace conclave::ctl
