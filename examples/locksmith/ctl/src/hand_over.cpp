#include "hand_over.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

#include "conclave/command_line/text.hpp"
#include "conclave/locksmith_core/machine_status.hpp"
#include "conclave/recipes_core/names.hpp"
#include "interrupt.hpp"
#include "machine_names.hpp"
#include "polling.hpp"

namespace conclave::locksmith::ctl {
namespace {

constexpr milliseconds daemon_poll_interval{100};
/// For a daemon that reports neither progress nor an obstacle, because its checks are slow.
constexpr milliseconds daemon_verdict_timeout = seconds(60);

struct HandOver {
  bool has_begun = false;
  bool is_blocked = false;
  Revision token{};
  std::string detail{};
};

HandOver progress_in(const GroupView& view, const std::string& id) {
  const MachineView* const machine = machine_of(view, id);
  const SlotView* const slot = slot_of(view, id);
  const Revision token = slot == nullptr ? Revision{} : slot->token;
  if (machine == nullptr || !machine->presence) return {slot != nullptr, true, token, "its daemon has stopped"};
  const Presence& presence = *machine->presence;
  for (const Stage stage : {Stage::draining, Stage::warning, Stage::confirming, Stage::rebooting})
    if (reported_stage(presence) == stage && presence.action.empty()) return {true, false, token};
  if (reported_stage(presence) != Stage::queueing || slot != nullptr)
    return {false, !presence.blocked_by.empty(), token, presence.state + (presence.detail.empty() ? "" : ": " + presence.detail)};
  const WallMillis now = wall_now();
  return {false, state_of(view, now, id) != GroupState::open, token, explain(view, now, id)};
}

bool is_rebooting(const GroupView& view, const std::string& id) {
  const MachineView* const machine = machine_of(view, id);
  return machine != nullptr && machine->presence && reported_stage(*machine->presence) == Stage::rebooting;
}

/// The request that the machine has still to serve. One that its last reboot has served stays until the slot is released.
std::optional<Wish> open_request(const GroupView& view, const Claim& machine) {
  const WishView* const wish = wish_of(view, machine.machine);
  if (wish == nullptr) return std::nullopt;
  const SlotView* const slot = slot_of(view, machine.machine);
  const bool is_served =
      slot != nullptr && slot->claim.is_daemons() && slot->claim.boot != machine.boot && wish->revision < slot->token;
  return is_served ? std::nullopt : std::optional(wish->wish);
}

Result<HandOver> await_daemon(Session& session, const std::string& id, const Wait& wait, const std::stop_token& stop) {
  const auto began = std::chrono::steady_clock::now();
  while (true) {
    const auto view = session.group().status(session.wait());
    if (!view) return fail(view.error());
    const HandOver progress = progress_in(*view, id);
    if (wish_of(*view, id) == nullptr) return HandOver{is_rebooting(*view, id), true, progress.token, "the request was withdrawn"};
    const milliseconds least = progress.is_blocked ? daemon_reaction_time : daemon_verdict_timeout;
    const bool is_over = wait.timeout && std::chrono::steady_clock::now() - began >= std::max(*wait.timeout, least);
    if (progress.has_begun || is_over || stop.stop_requested()) return progress;
    std::this_thread::sleep_for(progress.is_blocked ? daemon_poll_interval * 10 : daemon_poll_interval);
  }
}

/// Puts `earlier` in the place of the request `own`, unless somebody has changed that. The daemon checks its need again right
/// before the reboot, so it goes on only if it is already past that check.
Result<HandOver> withdraw_request(Session& session, const std::string& id, const Wish& own, const std::optional<Wish>& earlier) {
  const std::string key = recipes::core::key_of(recipes::core::kind::reboot, session.group_name()) + "//wish/" + id;
  Txn txn;
  txn.when(Compare::value_is(key, to_json(own)));
  if (earlier)
    txn.then(PutOp{.key = key, .value = to_json(*earlier)});
  else
    txn.then(DeleteOp{Keys::one(key), false});
  if (const auto removed = session.client().txn(std::move(txn)); !removed) return fail(removed.error());
  const auto view = session.group().status(session.wait());
  if (!view) return fail(view.error());
  HandOver progress = progress_in(*view, id);
  progress.has_begun = is_rebooting(*view, id);
  return progress;
}

}  // namespace

bool has_active_daemon(const GroupView& view, const Claim& machine) {
  const MachineView* const known = machine_of(view, machine.machine);
  return known != nullptr && known->presence && known->presence->boot == machine.boot && known->presence->state != "off";
}

int hand_over_reboot(Session& session, const GroupView& view, const Claim& machine, const Wait& wait) {
  const std::string& id = machine.machine;
  const std::optional<Wish> earlier = open_request(view, machine);
  // It keeps the earlier request's place in the queue, and its --now.
  Wish own = earlier.value_or(Wish{.at = wall_now()});
  own.reason = machine.reason;
  own.by = machine.by;
  own.overrides_hold = true;
  // A reboot that is under way would not count for a new request, so the machine would reboot twice.
  if (!earlier || !is_rebooting(view, id))
    if (const auto made = session.group().need_reboot(id, own, session.wait()); !made) return report_error(made.error());
  std::jthread poller;
  auto progress = until_interrupted<HandOver>([&](const std::stop_token& stop, auto done) {
    poller = std::jthread([&, stop, done] { done(await_daemon(session, id, wait, stop)); });
  });
  if (!progress || !progress->has_begun) {
    const auto last = withdraw_request(session, id, own, earlier);
    if (!last) complain("the request could not be withdrawn, so locksmithd may still reboot this machine");
    if (!last || last->has_begun) progress = last;
  }
  if (!progress) return report_error(progress.error());
  if (!progress->has_begun)
    return refuse("locksmithd cannot reboot " + id + " now (" + progress->detail + "); " +
                  (earlier ? "an earlier request stands" : "use --wait, or `locksmithctl need-reboot` to leave a request"));
  if (session.json())
    print_json({{"group", session.group_name()}, {"machine", id}, {"rebooting", true}, {"token", progress->token.value()}});
  else
    print(terminal::clean(id) + " is rebooting; locksmithd drains it first; fencing token " + to_string(progress->token) + "\n");
  return exit_ok;
}

}  // namespace conclave::locksmith::ctl
