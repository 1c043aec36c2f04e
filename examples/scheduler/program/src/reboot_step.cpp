#include "reboot_step.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <thread>

#include "conclave/command_line/text.hpp"
#include "conclave/scheduler_core/reboot.hpp"
#include "reboot_files.hpp"
#include "run_files.hpp"
#include "session.hpp"

namespace conclave::scheduler {
namespace {

constexpr milliseconds step_poll_interval(100);

void print_step_line(const std::string& line) {
  std::printf("%s\n", terminal::clean(line).c_str());
  std::fflush(stdout);  // the step may be killed at any time
}

int fail_step(const std::string& why) {
  print_step_line(why);
  return exit_error;
}

/// An agent holds the lock of its state directory.
Result<bool> is_agent_running(const std::filesystem::path& state) {
  const int lock = ::open((state / "lock").c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (lock < 0 && errno == ENOENT) return false;
  if (lock < 0) return fail(Errc::io_error, (state / "lock").string() + ": " + std::strerror(errno));
  const bool is_held = ::flock(lock, LOCK_SH | LOCK_NB) != 0;
  ::close(lock);
  return is_held;
}

Result<LocalAgent> find_local_agent(const std::filesystem::path& state) {
  const Result<bool> runs = is_agent_running(state);
  if (!runs) return fail(runs.error());
  const RebootStatus status = read_reboot_status(state).value_or(RebootStatus());
  return LocalAgent{*runs, status.registered, !status.request.empty(), !read_reboot_file(state / reboot_file::stopped).empty()};
}

bool locksmith_says(const char* variable) {
  const char* const value = std::getenv(variable);
  return value != nullptr && std::string_view(value) == "1";
}

/// With `only_adds`, the record of an agent that worked stays.
Result<void> record_whether_agent_works(const std::filesystem::path& state, bool only_adds) {
  const auto agent = find_local_agent(state);
  if (!agent) return fail(agent.error());
  const std::string before = read_reboot_file(state / reboot_file::worked);
  const std::string now = agent->works() || (only_adds && before == "yes") ? "yes" : "no";
  return now == before ? Result<void>() : write_reboot_file(state / reboot_file::worked, now);
}

/// Why the machine may not go down yet; empty if it may.
std::string drain_obstacle(const std::filesystem::path& state, const std::string& request, bool agent_runs) {
  std::vector<std::string> jobs;
  if (agent_runs) {
    auto status = read_reboot_status(state);
    if (!status || status->request != request) return "waiting for the scheduler's agent to confirm the drain";
    jobs = std::move(status->jobs);
  } else {
    // Jobs go on while their agent restarts. The next agent process finds the request before it starts any.
    for (const RunId& run : live_runs(state)) jobs.push_back(run.job);
  }
  return drain_wait_text(std::move(jobs));
}

int drain_step(const std::filesystem::path& state) {
  // A second reboot must not turn the damage of the first into an old failure.
  if (const auto recorded = record_whether_agent_works(state, locksmith_says("LOCKSMITH_PROBATION")); !recorded)
    return fail_step("cannot drain the scheduler's agent: " + recorded.error().context);
  const std::string request =
      std::to_string(getpid()) + "-" + std::to_string(std::chrono::system_clock::now().time_since_epoch().count());
  if (const auto written = write_reboot_file(state / reboot_file::request, request); !written)
    return fail_step("cannot drain the scheduler's agent: " + written.error().context);
  std::string printed;
  while (true) {
    const Result<bool> agent_runs = is_agent_running(state);
    if (!agent_runs) return fail_step("cannot drain the scheduler's agent: " + agent_runs.error().context);
    const std::string current = read_reboot_file(state / reboot_file::request);  // a second drain replaces the request
    if (current.empty()) return fail_step("the drain of the scheduler's agent was undone");
    const std::string obstacle = drain_obstacle(state, current, *agent_runs);
    // The first look may have found an old status, or an agent that was restarting.
    if (const auto recorded = record_whether_agent_works(state, true); !recorded)
      return fail_step("cannot drain the scheduler's agent: " + recorded.error().context);
    if (obstacle.empty()) return exit_ok;
    if (obstacle != std::exchange(printed, obstacle)) print_step_line(obstacle);
    std::this_thread::sleep_for(step_poll_interval);
  }
}

int undrain_step(const std::filesystem::path& state) {
  Result<void> done;
  if (!locksmith_says("LOCKSMITH_RETRY"))
    done = remove_reboot_file(state / reboot_file::postponed);
  else if (!read_reboot_file(state / reboot_file::request).empty() && !live_runs(state).empty())
    done = write_reboot_file(state / reboot_file::postponed, "yes");
  if (done) done = remove_reboot_file(state / reboot_file::request);
  return done ? exit_ok : fail_step("cannot undrain the scheduler's agent: " + done.error().context);
}

int health_step(const std::filesystem::path& state) {
  const auto agent = find_local_agent(state);
  if (!agent) return fail_step("cannot check the scheduler's agent: " + agent.error().context);
  const std::string worked = read_reboot_file(state / reboot_file::worked);
  // A drain by 0.4.0 has left no record on the disk, but an agent that confirmed that drain was running.
  const StepHealth health = step_health(*agent, worked.empty() ? agent->runs || agent->is_drained : worked == "yes");
  if (!health.line.empty()) print_step_line(health.line);
  return health.code;
}

int accept_step(const std::filesystem::path& state) {
  const Result<void> recorded = record_whether_agent_works(state, false);
  return recorded ? exit_ok : fail_step("cannot accept the state of the scheduler's agent: " + recorded.error().context);
}

}  // namespace

int run_reboot_step(const std::string& action) {
  const char* const chosen = std::getenv(state_variable);
  const std::filesystem::path state = chosen != nullptr && *chosen != '\0' ? chosen : state_default;
  std::error_code failed;
  if (!std::filesystem::exists(state, failed) && !failed) return exit_ok;  // no agent has ever run here
  if (action == "drain") return drain_step(state);
  if (action == "undrain") return undrain_step(state);
  if (action == "health") return health_step(state);
  if (action == "accept") return accept_step(state);
  return exit_ok;
}

}  // namespace conclave::scheduler
