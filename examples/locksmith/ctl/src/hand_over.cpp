#include "hand_over.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

#include "conclave/command_line/text.hpp"
#include "conclave/locksmith_core/machine_status.hpp"
#include "conclave/recipes_core/names.hpp"
#include "interrupt.hpp"

namespace conclave::locksmith::ctl {
namespace {

constexpr milliseconds daemon_poll_interval{100};
/// The obstacle that a daemon reports at first may be from before it saw the request.
constexpr milliseconds daemon_reaction_time = seconds(3);
/// For a daemon that reports neither progress nor an obstacle, because its checks are slow.
constexpr milliseconds daemon_verdict_timeout = seconds(60);

struct Progress {
  bool has_begun = false;
  bool is_blocked = false;
  Revision token{};
  std::string detail{};
};

Progress progress_in(const GroupView& view, const std::string& id) {
  const MachineView* const machine = machine_of(view, id);
  const SlotView* const slot = slot_of(view, id);
  const Revision token = slot == nullptr ? Revision{} : slot->token;
  if (machine == nullptr || !machine->presence) return {slot != nullptr, true, token, "its daemon has stopped"};
  const Presence& presence = *machine->presence;
  for (const Stage stage : {Stage::draining, Stage::warning, Stage::confirming, Stage::rebooting})
    if (reported_stage(presence) == stage) return {true, false, token};
  if (reported_stage(presence) != Stage::queueing || slot != nullptr)
    return {false, !presence.blocked_by.empty(), token, presence.state + (presence.detail.empty() ? "" : ": " + presence.detail)};
  const auto now = std::chrono::duration_cast<milliseconds>(std::chrono::system_clock::now().time_since_epoch());
  return {false, state_of(view, now.count(), id) != GroupState::open, token, explain(view, now.count(), id)};
}

Result<Progress> await_daemon(Session& session, const std::string& id, const Wait& wait, const std::stop_token& stop) {
  const auto began = std::chrono::steady_clock::now();
  while (true) {
    const auto view = session.group().status(session.wait());
    if (!view) return fail(view.error());
    const Progress progress = progress_in(*view, id);
    const milliseconds least = progress.is_blocked ? daemon_reaction_time : daemon_verdict_timeout;
    const bool is_over = wait.timeout && std::chrono::steady_clock::now() - began >= std::max(*wait.timeout, least);
    if (progress.has_begun || is_over || stop.stop_requested()) return progress;
    std::this_thread::sleep_for(progress.is_blocked ? daemon_poll_interval * 10 : daemon_poll_interval);
  }
}

/// The daemon checks its need again right before the reboot, so it goes on only if it is already past that check.
Result<Progress> withdraw_request(Session& session, const std::string& id) {
  const std::string key = recipes::core::key_of(recipes::core::kind::reboot, session.group_name()) + "//wish/" + id;
  Txn txn;
  txn.then(DeleteOp{Keys::one(key), false});
  if (const auto removed = session.client().txn(std::move(txn)); !removed) return fail(removed.error());
  const auto view = session.group().status(session.wait());
  if (!view) return fail(view.error());
  const MachineView* const machine = machine_of(*view, id);
  Progress progress = progress_in(*view, id);
  progress.has_begun = machine != nullptr && machine->presence && reported_stage(*machine->presence) == Stage::rebooting;
  return progress;
}

}  // namespace

bool has_active_daemon(const GroupView& view, const Claim& machine) {
  const MachineView* const known = machine_of(view, machine.machine);
  return known != nullptr && known->presence && known->presence->boot == machine.boot && known->presence->state != "off";
}

int hand_over_reboot(Session& session, const GroupView& view, const Claim& machine, const Wait& wait) {
  const std::string& id = machine.machine;
  const bool was_requested = std::ranges::count(view.wishes, id, &WishView::machine) > 0;
  if (!was_requested)
    if (const auto made = session.group().need_reboot(id, machine.reason, machine.by, 0, session.wait()); !made)
      return report_error(made.error());
  std::jthread poller;
  auto progress = until_interrupted<Progress>([&](const std::stop_token& stop, auto done) {
    poller = std::jthread([&, stop, done] { done(await_daemon(session, id, wait, stop)); });
  });
  if (!was_requested && !(progress && progress->has_begun)) {
    const auto last = withdraw_request(session, id);
    if (!last) complain("the request could not be withdrawn, so locksmithd may still reboot this machine");
    if (!last || last->has_begun) progress = last;
  }
  if (!progress) return report_error(progress.error());
  if (!progress->has_begun)
    return refuse("locksmithd cannot reboot " + id + " now (" + progress->detail + "); " +
                  (was_requested ? "an earlier request stands" : "use --wait, or `locksmithctl need-reboot` to leave a request"));
  if (session.json())
    print_json({{"group", session.group_name()}, {"machine", id}, {"rebooting", true}, {"token", progress->token.value()}});
  else
    print(terminal::clean(id) + " is rebooting; locksmithd drains it first; fencing token " + to_string(progress->token) + "\n");
  return exit_ok;
}

}  // namespace conclave::locksmith::ctl
