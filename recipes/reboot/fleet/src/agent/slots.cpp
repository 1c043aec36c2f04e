#include <algorithm>
#include <utility>

#include "agent/core.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {
/// When a window opens, all its machines queue at once. The first to arrive waits this long for those with older needs.
constexpr Duration window_settle_time = seconds(2);
}  // namespace

SlotKeeper::SlotKeeper(AgentCore& agent)
    : agent_(agent), ownership_(agent.group.name(), agent.options.machine, agent.options.system_host) {}

void SlotKeeper::queue(const todo::Queue& what) {
  Claim claim = agent_.life.need().claim_of(agent_.options.machine);
  claim.members = protected_members(agent_.conditions.cluster());
  leave_queue();
  leave_queue_ = std::make_shared<Signal>();
  const Duration settle_time = std::min(window_settle_time, agent_.options.life.retry_pause);
  wait_in_queue(std::move(claim), what.has_window_opened ? agent_.store().now() + settle_time : Instant::min(),
                Call{Instant::max(), leave_queue_});
}

void SlotKeeper::leave_queue() {
  if (const auto signal = std::exchange(leave_queue_, nullptr)) signal->raise();
}

Detached SlotKeeper::wait_in_queue(Claim claim, Instant not_before, Call call) {
  const auto kept = agent_.keep();
  Activity& activity = agent_.activity;
  const auto on_wait = agent_.if_running([this, &activity, left = call.stop](const std::string& why, bool frozen) {
    if (left->raised()) return;
    if (frozen && why != activity.waits_for && why.contains(stopped_reporting)) report_silence(why);
    activity.waits_for = why;
    activity.queue_is_frozen = frozen;
    agent_.status.tell();
  });
  const Result<Taken> taken = co_await agent_.group.take(claim, true, on_wait, call, not_before);
  activity.waits_for.clear();
  activity.queue_is_frozen = false;
  const SlotView* const slot = taken && taken->slot ? &*taken->slot : nullptr;
  const bool is_hold = slot != nullptr && slot->claim.is_hold(agent_.boot());
  std::string why_not = taken ? taken->why_not : taken.error().message();
  if (slot != nullptr && !ownership_.is_own(*slot, agent_.life.journal().token)) {
    why_not = "another machine has a slot under this machine's id";
  } else if (is_hold && !claim.overrides_hold) {
    why_not = "an operator has just taken this machine's slot";
  } else if (slot != nullptr) {
    // Also when the queue was left meanwhile: what is held is used or given back.
    if (is_hold || !ownership_.was_released(slot->token))
      agent_.handle(happened::SlotSeen{slot->token, slot->claim.boot, true, slot->claim.reason});
    co_return;
  }
  if (!call.stop->raised()) agent_.handle(happened::QueueFailed{std::move(why_not)});
}

/// A dead machine sends no notice and ends no run, so its waiters do. The first that stores the text of the freeze notifies.
Detached SlotKeeper::report_silence(std::string freeze) {
  const auto kept = agent_.keep();
  const std::string key = agent_.group.notified_key();
  Txn txn;
  txn.when(Compare::value_is(key, freeze)).otherwise(put(key, freeze));
  const Result<Reply> reply = co_await execute(agent_.store(), write_of(std::move(txn)), agent_.within(agent_request_timeout));
  if (reply && !succeeded(*reply) && !agent_.is_stopped()) agent_.host.notify({"failure", freeze});
  (void)co_await agent_.actions.end_run_of_dead_machine();
}

const SlotView* SlotKeeper::own_slot(const GroupView& view) const { return ownership_.own_slot(view, agent_.life.journal().token); }

bool SlotKeeper::read(const GroupView& view) {
  const Revision before = ownership_.seen().token;
  if (const auto news = ownership_.read(view, agent_.life)) agent_.handle(*news);
  return before != ownership_.seen().token;
}

Task<Result<bool>> SlotKeeper::search(Call call) {
  if (!ownership_.needs_search()) co_return true;
  Result<std::vector<GroupSlot>> slots = co_await all_slots(agent_.group, call);
  if (!slots) co_return fail(std::move(slots.error()));
  std::vector<SlotOwnership::SlotInGroup> all;
  for (GroupSlot& one : *slots) all.push_back({one.group.name(), std::move(one.slot)});
  ownership_.search(all, agent_.life.journal().token);
  co_return true;
}

Detached SlotKeeper::release(todo::Release what) {
  const auto kept = agent_.keep();
  const auto* const behind = ownership_.left_behind(what.token);
  const Group group = behind != nullptr ? agent_.group.sibling(behind->group) : agent_.group;
  const ReleaseRequest request{.machine = behind != nullptr ? behind->slot.claim.machine : agent_.machine(),
                               .boot = agent_.boot(),
                               .deed = what.deed,
                               .by = std::string(daemon_name),
                               .detail = what.detail,
                               .token = what.token,
                               .has_moved = behind != nullptr,
                               .has_acted = agent_.life.has_acted()};
  const Call call = agent_.within(agent_request_timeout);
  Result<bool> released = false;
  if (!what.token.is_zero() && agent_.safeguards.on_probation) {
    // The next machine must find this one on probation, and know of its trial or its failed action, however soon it dies.
    agent_.status.tell();
    released = co_await Registrar::flush(agent_.registrar, call);
  }
  if (released && !what.token.is_zero()) released = co_await group.release(request, call);
  if (agent_.is_stopped()) co_return;
  if (!released) co_return agent_.handle(happened::ReleaseFailed{released.error().message()});
  ownership_.on_released(what.token);
  if (what.deed == Deed::released) agent_.conditions.forget_checks();
  agent_.handle(happened::Released{});
  agent_.poll_now.tell();
}

Detached SlotKeeper::fulfil(Revision wish) {
  const auto kept = agent_.keep();
  agent_.needs.fulfilled = wish;
  if (agent_.needs.wish.wish == wish) agent_.needs.wish = {};
  while (!agent_.is_stopped()) {
    const Result<bool> removed = co_await agent_.group.fulfil(agent_.machine(), wish, agent_.within(agent_request_timeout));
    if (removed || removed.error().code == Errc::shutting_down) co_return;
    (void)co_await pause(agent_.store(), agent_.options.life.retry_pause, agent_.until_stop());
  }
}

}  // namespace conclave::locksmith::fleet
