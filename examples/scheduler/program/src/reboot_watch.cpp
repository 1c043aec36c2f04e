#include "reboot_watch.hpp"

#include <cstdlib>
#include <optional>
#include <utility>

#include "conclave/scheduler_core/reboot.hpp"
#include "reboot_files.hpp"
#include "run_files.hpp"
#include "session.hpp"

namespace conclave::scheduler {
namespace {

constexpr Duration reboot_watch_interval = milliseconds(200);

std::filesystem::path locksmith_status_path() {
  const char* const chosen = std::getenv("LOCKSMITHD_SHOW_FILE");
  return chosen != nullptr && *chosen != '\0' ? chosen : "/run/locksmith/state.json";
}

struct RebootWatch {
  recipes::core::Store& store;
  std::filesystem::path state;
  std::weak_ptr<Agent> agent;
  const Executor& executor;
  std::filesystem::path locksmith_status = locksmith_status_path();
  std::optional<RebootStatus> written{};
  bool cannot_write = false;
  bool cannot_read = false;
};

/// A missing file is normal: locksmithd is not installed, or has not started yet.
std::string read_locksmith_status(RebootWatch& watch) {
  std::error_code failed;
  const auto type = std::filesystem::status(watch.locksmith_status, failed).type();
  if (type == std::filesystem::file_type::not_found) return {};
  // Anything but a regular file could block the thread that renews the lease.
  std::string text = type == std::filesystem::file_type::regular ? read_whole(watch.locksmith_status).value_or("") : "";
  if (!std::exchange(watch.cannot_read, text.empty()) && text.empty())
    print_notice("cannot tell whether this machine needs a reboot: " + watch.locksmith_status.string() +
                 " is empty, or is not a file that the agent's user can read");
  return text;
}

void poll_reboot_request(const std::shared_ptr<RebootWatch>& watch) {
  const auto agent = watch->agent.lock();
  if (agent == nullptr || watch->store.is_closed()) return;
  const std::string machine = read_locksmith_status(*watch);
  agent->set_unhealthy(reports_unhealthy(machine));
  agent->set_needs_reboot(announces_reboot(machine));
  RebootStatus status{read_reboot_file(watch->state / reboot_file::request), agent->is_registered(), {}};
  // The step writes this file before it removes the request, so in this order no job slips in between.
  agent->set_reboot_postponed(!read_reboot_file(watch->state / reboot_file::postponed).empty());
  // The drain comes before the list of jobs, so no job can start after an empty list was written.
  agent->drain_for_reboot(!status.request.empty());
  if (!status.request.empty())
    for (const RunId& run : watch->executor.runs()) status.jobs.push_back(run.job);
  if (status != watch->written) {
    const Result<void> written = write_reboot_status(watch->state, status);
    if (written) watch->written = std::move(status);
    if (!std::exchange(watch->cannot_write, !written) && !written)
      print_notice("cannot respond to the reboot step: " + written.error().message());
  }
  watch->store.call_at(watch->store.now() + reboot_watch_interval, [watch] { poll_reboot_request(watch); });
}

}  // namespace

void watch_for_reboots(const recipes::Base& base, std::filesystem::path state, std::weak_ptr<Agent> agent,
                       const Executor& executor) {
  if (const auto removed = remove_reboot_file(state / reboot_file::stopped); !removed) print_notice(removed.error().message());
  const auto watch = std::make_shared<RebootWatch>(RebootWatch{base.hub->store(), std::move(state), std::move(agent), executor});
  base.loop->post([watch] { poll_reboot_request(watch); });
}

void note_deliberate_stop(const std::filesystem::path& state) {
  if (!read_reboot_file(state / reboot_file::request).empty()) return;  // the reboot stops the agent with the same signal
  if (const auto written = write_reboot_file(state / reboot_file::stopped, "yes"); !written)
    print_notice("cannot tell the reboot step that the agent was stopped on purpose: " + written.error().message());
}

}  // namespace conclave::scheduler
