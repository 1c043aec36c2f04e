#pragma once

#include <algorithm>
#include <bitset>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "conclave/discovery_core/minimum.hpp"
#include "conclave/discovery_core/reboot_step.hpp"
#include "conclave/locksmith_fleet/agent.hpp"
#include "core/world.hpp"
#include "rollout/defect.hpp"

namespace conclave::sim::rollout {

/// Machines advance together in ticks, so they often ask the cluster at the same moment.
inline constexpr Duration tick_interval = milliseconds(200);
/// After a fault, the programs get this long to reconnect and register again before a time limit applies to them.
inline constexpr Duration settle_time = seconds(25);
/// Its checks have never passed.
inline constexpr const char* neglected_service = "legacy";
/// The ids of the jobs that keep one machine busy begin with this.
inline constexpr const char* pinned_job_prefix = "pinned-";

struct Service {
  std::string name;
  std::optional<discovery::Minimum> minimum{};  ///< as its files have it
  std::size_t required = 0;                     ///< the same in instances, worked out without the product
};

struct Instance {
  Service service;
  std::string role{};  ///< "primary" or "replica": its check passes only while the machine has this role
  Instant sick_until{};
  bool passes = false;  ///< its latest check
  std::string file{};   ///< tells instances without a role apart
  bool is_removed = false;
};

struct Update {
  std::uint64_t version = 0;
  std::optional<Defect> defect{};
  std::optional<Duration> breaks_after{};  ///< this much traffic; nothing: at the boot
};

/// What the action `deploy` does with one argument.
struct Deploy {
  Update update{};
  Duration takes = seconds(5);
  bool fails = false;
  bool revert_fails = false;
  bool needs_reboot = false;  ///< the update is installed, but runs only after a reboot
};

/// The facts about a machine that outlive its processes.
struct MachineState {
  std::string name;
  std::string group;
  std::vector<Instance> instances{};
  bool can_lead = false;    ///< the scheduler
  bool is_busy = false;     ///< it gets overlapping jobs that outlast its hook timeout
  bool may_retire = false;  ///< the services can do without it
  Update running{};
  std::optional<Update> pending{};          ///< the machine needs a reboot for it
  Instant pending_at{};                     ///< when that was installed
  std::map<std::string, Deploy> deploys{};  ///< by argument
  std::uint64_t boot = 1;
  bool is_acting = false;
  bool is_up = true;
  bool is_shutting_down = false;
  std::vector<std::string> running_jobs{};
  std::optional<Defect> broken{};  ///< the running update's defect, once it has struck
  std::string role{};
  bool is_in_maintenance = false;
  Instant services_stopped_until{};  ///< for the maintenance
  bool is_retired = false;
  bool has_steady_timing = false;  ///< no slow boots and no users to warn, so that two rollouts can be compared
  bool has_flaky_probe = false;    ///< its health command fails on 1 % of its runs
  std::string health_command = "probe";
  Duration failure_pause = std::chrono::minutes(10);

  // Its files.
  std::string journal{};
  locksmith::Safeguards safeguards{};
  locksmith::fleet::Shown status{};
  std::uint64_t needed_in_boot = 0;  ///< in which the daemon first saw the need; zero: it has seen none
  Instant needed_since{};
  discovery::RebootState discovery_file{};
  std::set<discovery::InstanceName> regressed_instances{};
  bool drains_jobs = false;
  bool postpones_reboot = false;
  bool scheduler_worked = false;
  bool scheduler_saw_drain = false;

  // Its history, for the oracle.
  std::vector<locksmith::todo::Notify> notices{};
  std::set<std::string> failing_checks{};
  std::bitset<120> new_failures{};                ///< for each recent run of all checks: one of them began to fail
  Instant seen_pending_at{};                      ///< of the update that the daemon saw last
  std::optional<locksmith::Action> drains_for{};  ///< until that action is called, or the drain is undone
  std::optional<std::string> drained_service{};   ///< all that the drains since the last undrain were for; empty: the whole machine
  bool has_ever_acted = false;
  bool has_acted = false;             ///< since it was last at rest
  bool has_acted_now = false;         ///< in a run with `--now`
  std::uint64_t accept_commands = 0;  ///< whether they have succeeded or not
  Instant overruled_at{};             ///< by `evict` or `accept`
  std::uint64_t drained_in_boot = 0;  ///< zero once an action has used the drain
  Instant drain_began{};
  Instant drain_ended{};
  Instant claim_began{};
  Instant serving_since{};
  Instant changes_role_until{};
  std::set<Defect> worked_before{};       ///< the defects that would break something that worked before the drain
  bool has_passed_under_traffic = false;  ///< all checks, as the running locksmithd has seen since the undrain
  std::uint64_t crashes = 0;              ///< of the whole machine; its daemon cannot tell a power cut from a bad kernel
  bool died_at_rest = false;
  bool update_missed_in_drain = false;
  bool is_accepted = false;  ///< `accept` has succeeded since the defect struck
  bool is_gate_closed = false;
  Instant settled_at{};  ///< see settle_time

  [[nodiscard]] bool is_drained() const { return drains_jobs || discovery_file.wants_claim(); }
  /// The latest drain has not led to a reboot or an action, so it can still be undone.
  [[nodiscard]] bool is_before_reboot() const { return is_up && !is_shutting_down && drained_in_boot == boot; }
  [[nodiscard]] bool is_at_rest() const {
    using locksmith::Stage;
    return is_up && (status.stage == Stage::idle || status.stage == Stage::waiting || status.stage == Stage::queueing);
  }
  [[nodiscard]] std::string boot_id() const { return name + "-boot-" + std::to_string(boot); }
  [[nodiscard]] bool shows_need_of_reboot() const { return status.need.needed && !status.need.action; }
  [[nodiscard]] bool is_to_drain(const Instance& instance) const {
    return drained_service.value_or("").empty() || drained_service == instance.service.name;
  }
  /// Only an operator ends this regression.
  [[nodiscard]] bool is_blamed_for_crashes() const {
    return crashes > 1 && status.failing.find("more than once") != std::string::npos;
  }
  [[nodiscard]] bool is_settled(Instant now) const { return now >= settled_at && !(broken && kills_a_program(*broken)); }
  [[nodiscard]] discovery::InstanceName name_of(const Instance& instance) const {
    const std::string suffix = instance.role + instance.file;
    return {instance.service.name, suffix.empty() ? name : name + ":" + suffix};
  }
  [[nodiscard]] bool should_serve(const Instance& instance) const {
    return !instance.is_removed && instance.service.name != neglected_service && (instance.role.empty() || instance.role == role);
  }
  [[nodiscard]] bool suffers(const Instance& instance, Defect defect) const {
    return broken == defect && &instance == &instances.front();
  }
  void disturb_until(Instant end) { settled_at = std::max(settled_at, end + settle_time); }
  void install(const Update& update, Instant now) {
    pending = update;
    pending_at = now;
  }
  /// A program that the defect has killed starts again at `restart`.
  void end_defect(Instant restart) {
    if (broken && kills_a_program(*broken)) disturb_until(restart);
    broken.reset();
    died_at_rest = is_accepted = false;
  }
};

[[nodiscard]] inline std::string host_of(const discovery::InstanceName& name) { return name.id.substr(0, name.id.find(':')); }

[[nodiscard]] inline locksmith::WallMillis wall_of(Instant time) { return time.time_since_epoch() / milliseconds(1); }

/// Adds a line to the trace. Its label lets `grep` pick the story of a rollout from the output of `--tail`.
inline void note(World& world, const std::string& subject, const std::string& text) {
  world.trace().note("fleet", std::to_string(world.now().time_since_epoch() / milliseconds(1)) + " ms " + subject + ": " + text);
}

}  // namespace conclave::sim::rollout
