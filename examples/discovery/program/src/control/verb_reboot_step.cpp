#include <absl/strings/str_split.h>

#include <set>
#include <thread>

#include "command_line.hpp"
#include "conclave/program/process.hpp"
#include "control_socket.hpp"
#include "reboot_state.hpp"

namespace conclave::discovery {
namespace {

constexpr const char* agent_unit = "conclave-discovery-agent.service";
constexpr const char* agent_unit_directory = "/var/lib/conclave-discovery-agent";
constexpr const char* agent_is_down = "the discovery agent is not running; see `systemctl status conclave-discovery-agent`";
constexpr std::chrono::milliseconds step_call_timeout{20'000};
constexpr std::chrono::milliseconds step_poll_interval{100};
/// Outlasts a restart of the agent and an election, and is well within locksmithd's timeout for hooks.
constexpr std::chrono::minutes step_wait_timeout{2};

enum class AgentUnit : std::uint8_t { stopped, failed, in_use };

/// A unit that waits for its turn at boot is inactive, but has a job.
Result<AgentUnit> agent_unit_state() {
  std::error_code ignored;
  if (!std::filesystem::exists("/run/systemd/system", ignored)) return AgentUnit::stopped;
  const auto shown = program::run({.command = {"systemctl", "show", "--property=ActiveState,Job", agent_unit}},
                                  {.timeout = step_call_timeout, .capture_bytes_max = 4096});
  if (!shown) return fail(shown.error());
  if (shown->status != 0)
    return fail(Errc::io_error, "systemctl show " + program::describe_exit(shown->status) + ": " + shown->errors);
  const std::set<std::string> lines = absl::StrSplit(shown->output, '\n');
  for (const std::string& line : lines)
    if (line.starts_with("Job=") && line != "Job=") return AgentUnit::in_use;
  if (lines.contains("ActiveState=inactive")) return AgentUnit::stopped;
  return lines.contains("ActiveState=failed") ? AgentUnit::failed : AgentUnit::in_use;
}

/// Acts on the agent of the systemd unit, or on the one that CONCLAVE_DISCOVERY_STATE_DIR selects.
class RebootStep {
 public:
  RebootStep() : is_unit_(state_directory().empty()), directory_(is_unit_ ? agent_unit_directory : state_directory()) {}

  [[nodiscard]] Result<void> drain(const std::string& reason) const {
    const RebootState state = read_reboot_state(directory_).value_or(RebootState());
    const auto is_needed = is_in_use();
    if (!is_needed) return fail(is_needed.error());
    // `health` must not wait for the instances of an earlier reboot.
    if (!*is_needed) return state.reason ? Result<void>() : write_reboot_state(directory_, {});
    const auto before = await(awaited_before_drain);
    if (!before) return fail(before.error());
    if (auto written = write_reboot_state(directory_, begin_drain(state, *before, reason)); !written) return written;
    const auto drained = await(awaited_for_drain);
    if (!drained) return fail(drained.error());
    if (drained->instances.empty()) return {};
    log_line("this machine's instances are draining; waiting for --drain-time");
    std::this_thread::sleep_for(drained->drain_time);
    return {};
  }

  /// The file changes first, so an agent that is down finds the maintenance ended when it starts.
  [[nodiscard]] Result<void> undrain() const {
    const auto stored = read_reboot_state(directory_);
    if (!stored || stored->reason)
      if (auto written = write_reboot_state(directory_, {.passing = stored.value_or(RebootState()).passing}); !written)
        return written;
    const auto current = status();
    if (!current) return fail(current.error());
    if (*current && (*current)->drains_for_reboot) return fail(Errc::io_error, "the discovery agent still drains; see its log");
    return {};
  }

  [[nodiscard]] Result<void> health() const {
    const auto state = read_reboot_state(directory_);
    if (!state) return fail(state.error());
    if (state->passing.empty()) return {};
    const auto current = status();
    if (!current) return fail(current.error());
    if (*current) {
      const auto awaited = awaited_for_health(*state, **current);
      return awaited ? fail(Errc::io_error, *awaited) : Result<void>();
    }
    // Only systemd can tell an agent that was stopped on purpose from one that did not come back.
    const auto unit = is_unit_ ? agent_unit_state() : Result<AgentUnit>(AgentUnit::failed);
    if (!unit) return fail(unit.error());
    return *unit == AgentUnit::stopped ? Result<void>() : fail(Errc::io_error, agent_is_down);
  }

 private:
  /// Nothing if the agent does not run.
  [[nodiscard]] Result<std::optional<AgentStatus>> status() const {
    const auto response = control_call(control_socket_path(directory_, "agent"), status_request, step_call_timeout);
    if (!response) return fail(response.error());
    if (!*response) return std::optional<AgentStatus>();
    auto parsed = agent_status_from(**response);
    if (!parsed) return fail(parsed.error());
    return std::optional(std::move(*parsed));
  }

  /// The instances of an agent that is being restarted still get traffic.
  [[nodiscard]] Result<bool> is_in_use() const {
    const auto current = status();
    if (!current || *current) return true;
    if (!is_unit_) return false;
    const auto unit = agent_unit_state();
    if (!unit) return fail(unit.error());
    return *unit == AgentUnit::in_use;
  }

  /// Logs each cause of the wait, because locksmithd shows the last line if it kills the step.
  [[nodiscard]] Result<AgentStatus> await(std::optional<std::string> (*awaited_in)(const AgentStatus&)) const {
    const auto deadline = std::chrono::steady_clock::now() + step_wait_timeout;
    std::string cause;
    while (std::chrono::steady_clock::now() < deadline) {
      const auto current = status();
      std::optional<std::string> awaited = current ? std::string(agent_is_down) : current.error().context;
      if (current && *current) awaited = awaited_in(**current);
      if (!awaited) return **current;
      if (std::exchange(cause, *awaited) != *awaited) log_line("waiting: " + cause);
      std::this_thread::sleep_for(step_poll_interval);
    }
    return fail(Errc::deadline_exceeded, "cannot drain this machine's instances: " + cause);
  }

  bool is_unit_;
  std::filesystem::path directory_;
};

int run_reboot_step(const std::string& action) {
  const RebootStep step;
  Result<void> done;  // `gate`, and the actions of later versions, succeed
  if (action == "drain") done = step.drain(command_line::process_environment("LOCKSMITH_REASON").value_or(""));
  if (action == "undrain") done = step.undrain();
  if (action == "health") done = step.health();
  if (!done) log_line(done.error().context);
  return done ? exit_ok : exit_error;
}

}  // namespace

void add_reboot_step(CLI::App& app, Verb& verb) {
  auto* const command = app.add_subcommand("reboot-step", "Drain, undrain or check the local agent's instances for locksmithd");
  command->group("For systemd and locksmithd");
  const auto action = std::make_shared<std::string>();
  command->add_option("action", *action, "drain, undrain or health; any other action does nothing")->required();
  command->callback([action, &verb] { verb = [action](const GlobalFlags&) { return run_reboot_step(*action); }; });
}

}  // namespace conclave::discovery
