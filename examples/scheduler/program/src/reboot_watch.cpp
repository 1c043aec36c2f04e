#include "reboot_watch.hpp"

#include <optional>
#include <utility>

#include "reboot_files.hpp"
#include "session.hpp"

namespace conclave::scheduler {
namespace {

constexpr Duration reboot_watch_interval = milliseconds(200);

struct RebootWatch {
  recipes::core::Store& store;
  std::filesystem::path state;
  std::weak_ptr<Agent> agent;
  const Executor& executor;
  std::optional<RebootStatus> written{};
  bool cannot_write = false;
};

void poll_reboot_request(const std::shared_ptr<RebootWatch>& watch) {
  const auto agent = watch->agent.lock();
  if (agent == nullptr || watch->store.is_closed()) return;
  RebootStatus status{read_reboot_request(watch->state), agent->is_registered(), {}};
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
  const auto watch = std::make_shared<RebootWatch>(RebootWatch{base.hub->store(), std::move(state), std::move(agent), executor});
  base.loop->post([watch] { poll_reboot_request(watch); });
}

}  // namespace conclave::scheduler
