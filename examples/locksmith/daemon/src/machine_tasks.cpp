#include "machine_tasks.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <system_error>
#include <utility>

#include "actions.hpp"
#include "commands.hpp"
#include "conclave/locksmith/member_checks.hpp"
#include "conclave/program/connection.hpp"
#include "logind.hpp"
#include "steps.hpp"

namespace conclave::locksmith::daemon {
namespace {

/// A machine with the strategy `reboot` may have no cluster at all, and must not wait for one at each check.
constexpr milliseconds optional_cluster_timeout{1'000};
/// From here on, the shell's exit codes mean that the command was not found, could not be run, or was killed.
constexpr int first_shell_failure = 126;
constexpr Duration gate_repeat_pause = seconds(2);
/// After a step or hook that took longer, the gates are asked before the next one begins.
constexpr Duration gates_fresh_for = seconds(1);

/// Runs one after the other until one fails, or `before_each` finds an obstacle.
fleet::Done run_all(const std::vector<std::string>& commands, const std::map<std::string, std::string>& variables,
                    milliseconds timeout, const std::stop_token& stop,
                    const std::function<std::optional<Obstacle>()>& before_each = {}) {
  const auto until = std::chrono::steady_clock::now() + timeout;
  for (const std::string& command : commands) {
    if (auto obstacle = before_each ? before_each() : std::nullopt) return {false, obstacle->detail, false, obstacle};
    if (stop.stop_requested()) return {false, "'" + command + "' was cancelled"};
    const auto left = std::chrono::ceil<milliseconds>(until - std::chrono::steady_clock::now());
    const Ran ran = run_command(command, variables, left, stop);
    if (!ran.ok()) return {false, "'" + command + "' " + ran.detail};
  }
  return {};
}

/// When the file was last modified; nothing if there is no such file.
Result<std::optional<WallMillis>> modified_at(const std::string& path) {
  struct stat status{};
  if (stat(path.c_str(), &status) == 0) return status.st_mtim.tv_sec * 1000 + status.st_mtim.tv_nsec / 1'000'000;
  if (errno == ENOENT || errno == ENOTDIR) return std::nullopt;
  return fail(Errc::io_error, "cannot check " + path + ": " + std::generic_category().message(errno));
}

bool contains(const std::vector<std::string>& list, const std::string& item) { return std::ranges::count(list, item) > 0; }

}  // namespace

MachineTasks::MachineTasks(const Options& options, Client& client)
    : options_(options), client_(client), notes_(std::filesystem::path(options.state_directory) / "notes") {}

Need MachineTasks::need(WallMillis now, const std::stop_token& stop) {
  Need need;
  need.priority = options_.priority;
  const auto sentinel = modified_at(options_.sentinel_file);
  if (!sentinel) need.problem = sentinel.error().context;
  if (sentinel && *sentinel) {
    const std::string& boot = options_.agent.machine.boot;
    const auto note_renewal = [&](Notes& notes) {
      if (notes.sentinel_at_drain != 0 && notes.sentinel_at_drain != **sentinel) notes.sentinel_renewed_in = boot;
    };
    need.needed = true;
    need.reason = options_.sentinel_file + " exists";
    need.renewed = notes_.update(note_renewal).sentinel_renewed_in == boot;
    need.changed_at = **sentinel <= now ? **sentinel : 0;  // a time in the future would be newer than every trial
    now = std::clamp<WallMillis>(**sentinel, 1, now);
  } else if (!options_.need_command.empty()) {
    const Ran ran = run_command(options_.need_command, {}, options_.health_timeout, stop);
    need.needed = ran.ok();
    // The journal compares this text across a reboot, which may upgrade the daemon: new wording would cause a second reboot.
    if (ran.ok()) need.reason = "'" + options_.need_command + "' says so";
    if (ran.code < 0 || ran.code >= first_shell_failure)
      need.problem = "cannot tell whether a reboot is needed: '" + options_.need_command + "' " + ran.detail;
  }
  if (!need.needed && !need.problem.empty()) return need;
  need.problem.clear();
  const auto note_start = [&](Notes& notes) {
    // A need from before a reboot is not the present one, and must not get its place in the queue or pass for tried.
    const bool is_new =
        std::exchange(notes.needed_in, need.needed ? options_.agent.machine.boot : "") != options_.agent.machine.boot;
    if (!need.needed || is_new) notes.needed_since = need.needed ? now : 0;
  };
  need.since = notes_.update(note_start).needed_since;
  return need;
}

MachineChecks MachineTasks::check_machine(const fleet::Purpose& purpose, bool is_draining, const Variables& variables,
                                          const std::stop_token& stop) const {
  return is_draining ? check_gates_twice(purpose, true, variables, stop) : check_gates(purpose, false, variables, stop);
}

MachineChecks MachineTasks::check_gates_twice(const fleet::Purpose& purpose, bool only_monitors, const Variables& variables,
                                              const std::stop_token& stop) const {
  MachineChecks first = check_gates(purpose, only_monitors, variables, stop);
  if (first.gate.empty() && first.inhibitor.empty() && first.cannot_reboot.empty()) return first;
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, std::min(gate_repeat_pause, options_.agent.life.retry_pause),
                                         [] { return false; });
  return check_gates(purpose, only_monitors, variables, stop);
}

MachineChecks MachineTasks::check_gates(const fleet::Purpose& purpose, bool only_monitors, const Variables& variables,
                                        const std::stop_token& stop) const {
  const StepCall call{.action = StepAction::gate,
                      .timeout = options_.health_timeout,
                      .only_monitors = only_monitors,
                      .for_service = !purpose.service.empty()};
  const fleet::Done steps = run_steps(options_.step_directories, call, variables, stop);
  std::string gate = steps.detail;
  bool is_broken = !find_steps(options_.step_directories);
  for (const std::string& command : options_.gate_commands) {
    if (!gate.empty()) break;
    const Ran ran = run_explained({"/bin/sh", "-c", command}, variables, options_.health_timeout, stop, true);
    if (!ran.ok()) gate = "the gate command '" + command + "' " + ran.detail;
    is_broken = ran.is_missing() || !ran.ended;
  }
  // An action shuts nothing down.
  MachineChecks checks =
      purpose.action.empty() ? check_logind(options_.reboot_command.empty(), options_.reboot_timeout, stop) : MachineChecks{};
  checks.service = steps.obstacle;
  if (!steps.obstacle) checks.gate = std::move(gate);
  checks.gate_is_broken = is_broken;
  return checks;
}

MemberChecks MachineTasks::last_members() const {
  const std::scoped_lock lock(mutex_);
  return last_members_;
}

MemberChecks MachineTasks::members(std::vector<std::string> claimed, const std::stop_token& stop) {
  const auto& named = options_.members;
  MemberQuery query{on_this_machine(options_.client.endpoints), std::move(claimed), options_.client.request_timeout, stop};
  if (named) query.locator = [&named](const Member& member) { return contains(*named, member.name); };
  if (!needs_slot(options_.agent.life.strategy, last_members()) && query.claimed.empty())
    query.connect_timeout = optional_cluster_timeout;
  MemberChecks checks = check_members(client_, options_.client, query);
  const std::scoped_lock lock(mutex_);
  if (checks.members.empty()) return {last_members_.members, last_members_.local, checks.error};
  for (const std::string& name : named.value_or(std::vector<std::string>())) {
    if (contains(checks.local, name)) continue;
    checks.error = "--member: the cluster has no member '" + name + "'";
    checks.has_unknown_member = true;
  }
  return last_members_ = checks;
}

std::vector<std::string> MachineTasks::passing(const std::vector<std::string>& commands, const Variables& variables,
                                               const std::stop_token& stop) const {
  std::vector<std::string> passed;
  for (const std::string& command : commands)
    if (run_command(command, variables, options_.health_timeout, stop).ok()) passed.push_back(command);
  return passed;
}

/// A health command that the drain itself makes fail, as Ceph's does while `noout` is set, would keep the machine drained for ever.
/// So the commands run on both sides of the drain, and health() leaves out those that it broke until it has been undone.
fleet::Done MachineTasks::drain(const fleet::Purpose& purpose, const Variables& variables, const std::stop_token& stop) {
  const std::vector<std::string> before = notes_.get().passed_before_drain.value_or(std::vector<std::string>());
  auto checked_at = std::chrono::steady_clock::now();
  const auto before_each = [&]() -> std::optional<Obstacle> {
    if (std::chrono::steady_clock::now() - checked_at < gates_fresh_for || stop.stop_requested()) return std::nullopt;
    const Conditions conditions{.machine = check_gates_twice(purpose, false, variables, stop)};
    checked_at = std::chrono::steady_clock::now();
    return may_go_down(conditions);
  };
  const StepCall call{.action = StepAction::drain,
                      .timeout = options_.hook_timeout,
                      .on_progress = std::bind_front(&MachineTasks::set_progress, this),
                      .for_service = !purpose.service.empty(),
                      .before_each = before_each};
  fleet::Done done = run_steps(options_.step_directories, call, variables, stop);
  set_progress({});
  if (done.ok && !call.for_service) done = run_all(options_.pre_hooks, variables, options_.hook_timeout, stop, before_each);
  if (!done.ok) return done;
  const std::vector<std::string> after = passing(before, variables, stop);
  if (stop.stop_requested()) return {false, "the drain was cancelled"};
  notes_.update([&](Notes& notes) {
    if (purpose.action.empty()) notes.sentinel_at_drain = modified_at(options_.sentinel_file).value_or(std::nullopt).value_or(0);
    // On a machine that has stayed drained through a reboot or an action, that may be what broke them.
    if (!notes.drained_in.empty() && notes.drained_in != options_.agent.machine.boot) return;
    notes.broken_by_drain = before;
    std::erase_if(notes.broken_by_drain, [&](const std::string& command) { return contains(after, command); });
  });
  if (purpose.action.empty()) transfer_leadership(stop);
  return done;
}

fleet::Done MachineTasks::act(const Action& action, const Variables& variables, const std::stop_token& stop) {
  notes_.update([](Notes& notes) { notes.drained_in = "before an action"; });
  fleet::Done done = run_action(options_, action, variables, stop, std::bind_front(&MachineTasks::set_progress, this));
  set_progress({});
  return done;
}

void MachineTasks::set_progress(std::string line) {
  const std::scoped_lock lock(mutex_);
  drain_progress_ = std::move(line);
}

/// A leader also transfers its leadership when it is stopped, so a failure here costs nothing.
void MachineTasks::transfer_leadership(const std::stop_token& stop) {
  const MemberChecks cluster = last_members();
  if (!runs_protected_voter(cluster)) return;
  const auto status = client_.status({.stop = stop});
  const auto list = client_.members({.stop = stop});
  if (!status || !list) return;
  const auto leader = std::ranges::find(list->members, status->leader, &Member::id);
  if (leader == list->members.end() || !contains(cluster.local, leader->name)) return;
  const auto moved = client_.move_leader({}, {.stop = stop});
  // The smallest role that works may not move the leadership, and that is no reason to widen it.
  if (!moved && moved.error().code == Errc::permission_denied)
    return program::print_error("locksmithd", "member " + leader->name + " will transfer its leadership when it stops");
  program::print_error("locksmithd", moved ? "member " + leader->name + " has transferred its leadership"
                                           : "member " + leader->name + " will transfer its leadership when it stops, not now: " +
                                                 moved.error().message());
}

fleet::Done MachineTasks::undrain(const fleet::Purpose& purpose, const Variables& variables, const std::stop_token& stop) {
  const StepCall call{.action = StepAction::undrain, .timeout = options_.hook_timeout, .for_service = !purpose.service.empty()};
  fleet::Done done = call.for_service ? fleet::Done{} : run_all(options_.post_hooks, variables, options_.hook_timeout, stop);
  if (done.ok) done = run_steps(options_.step_directories, call, variables, stop);
  if (!done.ok) return done;
  notes_.update([](Notes& notes) { notes.passed_before_drain.reset(); });
  return done;
}

Checks MachineTasks::health(fleet::HealthScope scope, const Variables& variables, const std::stop_token& stop) {
  const Notes known = notes_.get();
  const bool is_drained = known.passed_before_drain.has_value();
  // If a command that the drain broke is gone, any new one may be its new wording.
  const bool was_reworded = std::ranges::any_of(
      known.broken_by_drain, [&](const std::string& command) { return !contains(options_.health_commands, command); });
  Checks checks;
  std::vector<std::string> passed;
  for (const std::string& command : options_.health_commands) {
    Check& check = checks.emplace_back(Check{.name = "health command '" + command + "'", .is_command = true});
    check.broken_by_drain = was_reworded && !(is_drained && contains(*known.passed_before_drain, command));
    if (contains(known.broken_by_drain, command)) check.broken_by_drain = true;
    if (scope == fleet::HealthScope::commands && is_drained && check.broken_by_drain) {
      check.outcome = Check::Outcome::skipped;
    } else if (const Ran ran = run_command(command, variables, options_.health_timeout, stop); !ran.ok()) {
      check.outcome = Check::Outcome::failed;
      check.detail = "'" + command + "' " + ran.detail;
    } else {
      passed.push_back(command);
    }
  }
  // After a crash the machine may be half drained, so the earlier result stands.
  if (scope == fleet::HealthScope::baseline && !is_drained && !stop.stop_requested())
    notes_.update([&](Notes& notes) {
      notes.passed_before_drain = passed;
      notes.drained_in = options_.agent.machine.boot;
    });
  // A step that cannot be run closes the gate, but does not make an idle machine unhealthy.
  if (scope == fleet::HealthScope::commands && !is_drained && !find_steps(options_.step_directories)) return checks;
  const Checks steps = check_steps(options_.step_directories, scope, options_.health_timeout, variables, stop);
  checks.insert(checks.end(), steps.begin(), steps.end());
  return checks;
}

fleet::Done MachineTasks::services(fleet::ServiceCheck what, const fleet::Purpose& purpose, const Variables& variables,
                                   const std::stop_token& stop) const {
  StepCall call{.action = StepAction::gate,
                .timeout = options_.health_timeout,
                .only_monitors = true,
                .for_service = !purpose.service.empty()};
  if (what == fleet::ServiceCheck::check) call.action = StepAction::check;
  if (what == fleet::ServiceCheck::accept) call.action = StepAction::accept;
  if (what == fleet::ServiceCheck::undrain) call.action = StepAction::undrain;
  return run_steps(options_.step_directories, call, variables, stop);
}

std::string MachineTasks::drain_progress() const {
  const std::scoped_lock lock(mutex_);
  return drain_progress_;
}

}  // namespace conclave::locksmith::daemon
