#include <algorithm>
#include <utility>

#include "agent/core.hpp"
#include "conclave/locksmith_core/trial.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

ConditionMonitor::ConditionMonitor(AgentCore& agent) : agent_(agent), calendar_{agent.options.windows} {}

Result<void> ConditionMonitor::load_zone() {
  return agent_.host.zone(agent_.options.zone).transform([this](OffsetAt zone) { calendar_.own_zone = std::move(zone); });
}

bool ConditionMonitor::uses_slot() const { return needs_slot(agent_.options.life.strategy, checked_.cluster); }

Purpose ConditionMonitor::purpose() const {
  const Need need = agent_.need();
  const Action action = need.action.value_or(Action{});
  return {action.name, action.service, need.overrides_hold, action.reverts};
}

Now ConditionMonitor::now() const {
  Now at{checked_};
  at.time = agent_.store().now();
  at.wall = agent_.host.wall();
  if (at.group == GroupState::frozen && agent_.life.passes_freeze()) at.group = GroupState::full;
  const Registrar& registrar = *agent_.registrar;
  if (uses_slot() && agent_.options.life.strategy != Strategy::off) {
    if (!registrar.is_settled() || !last_read_.is_known) at.connection = "not yet connected to the cluster";
    at.identity = registrar.hindrance().empty() ? agent_.slots.ownership().other_slot() : registrar.hindrance();
  }
  if (replacements_to_check_ != 0 && agent_.options.life.strategy != Strategy::off)
    at.connection = "the cluster has just been replaced or rolled back";
  const std::string own_slots = agent_.group.directory("slot");
  at.is_only_slot_taken =
      last_read_.policy.slots == Amount{Amount::Kind::absolute, 1} &&
      std::ranges::any_of(at.other_slots, [&](const SlotView& slot) { return slot.key.starts_with(own_slots); });
  if (!agent_.need().ignores_windows) calendar_.fill(at);
  if (uses_slot() && (!last_read_.is_known || !at.policy_error.empty())) at.window_open = false;
  return at;
}

void ConditionMonitor::use(const GroupView& view) {
  check_cluster_id(view);
  last_read_ = {true, view.cluster, view.policy, view.rests_after_release,
                view.broken ? "the group's policy cannot be read: " + *view.broken : ""};
  set_group(checked_, view, agent_.host.wall(), agent_.machine());
  checked_.hold = agent_.slots.ownership().hold_in(view);
  calendar_.group = view.policy.windows;
  if (auto zone = agent_.host.zone(view.policy.zone))
    calendar_.group_zone = std::move(*zone);
  else
    checked_.policy_error = last_read_.trouble = zone.error().message();
}

/// A cluster that has replaced the known one may lack a pause or a slot, so no machine goes down until an operator has looked.
void ConditionMonitor::check_cluster_id(const GroupView& view) {
  agent_.slots.on_revision(view.revision, !last_read_.cluster.is_zero() && last_read_.cluster != view.cluster);
  if (agent_.needs.fulfilled > view.revision) agent_.needs.fulfilled = {};
  if (agent_.safeguards.cluster.is_zero() || view.resumed_in == view.cluster) {
    Safeguards trusting = agent_.safeguards;
    trusting.cluster = view.cluster;
    agent_.set_safeguards(std::move(trusting));
  }
  checked_.restore.clear();
  if (agent_.safeguards.cluster != view.cluster && agent_.options.life.strategy != Strategy::off)
    checked_.restore =
        "the cluster was restored or replaced, and may have lost pauses and slots; check them with `locksmithctl groups`, then run "
        "`locksmithctl --group " +
        agent_.group.name() + " resume`";
}

/// A rollback keeps the cluster's id, and shows only to the daemons that were running. So the first of them stops all the others.
Detached ConditionMonitor::pause_if_rolled_back() {
  const auto kept = agent_.keep();
  const ClusterId known = last_read_.cluster;
  const std::string by = "locksmithd of " + agent_.options.machine.host;
  const std::string why = "the cluster was rolled back, and may have lost pauses and slots";
  const Group::Edit edit = [&](Policy policy) -> Result<Policy> {
    if (!std::exchange(policy.paused, true)) policy.paused_by = by + ": " + why;
    return policy;
  };
  ++replacements_to_check_;
  agent_.handle(happened::Woken{});
  while (!agent_.is_stopped() && !agent_.store().is_closed()) {
    const Call call = agent_.within(agent_request_timeout);
    const Result<GroupView> view = co_await agent_.group.look_own(agent_.machine(), call);
    if (agent_.is_stopped()) co_return;
    if (view) use(*view);
    if (view && (view->cluster != known || view->policy.paused || view->broken)) break;
    if (view) {
      const Entry entry{0, Deed::paused, {}, {}, why, by};
      const Result<Policy> paused = co_await agent_.group.change(edit, entry, call);
      if (paused) break;
    }
    (void)co_await pause(agent_.store(), agent_.options.life.retry_pause, agent_.until_stop());
  }
  --replacements_to_check_;
  agent_.handle(happened::Woken{});
}

void ConditionMonitor::note_objection(const Obstacle& objection) {
  if (objection.cause == Cause::service || objection.cause == Cause::by_operator) checked_.machine.service = objection;
}

void ConditionMonitor::check_need() {
  agent_.host.check_need(agent_.if_running([this](const Need& local) {
    is_polling_need_ = false;
    agent_.needs.local = local;
    check_while_waiting();
  }));
}

void ConditionMonitor::check_while_waiting() {
  const bool is_wanted = agent_.need().needed && agent_.options.life.strategy != Strategy::off;
  if (!is_wanted && agent_.life.is_at_rest()) {
    checked_.checked = false;
    checked_.machine = {};
  }
  if (is_wanted && agent_.life.is_at_rest())
    refresh(false);
  else
    agent_.handle(happened::NeedKnown{agent_.need()});
}

void ConditionMonitor::poll_objection() {
  if (checked_.machine.service) poll_services();
}

void ConditionMonitor::poll_during_drain(bool all) {
  poll_services();
  if (!all) return;
  if (!std::exchange(is_polling_need_, true)) check_need();
  if (agent_.life.stage() == Stage::draining || agent_.life.stage() == Stage::warning) refresh(true);
}

void ConditionMonitor::poll_services() {
  if (std::exchange(is_polling_services_, true)) return;
  agent_.host.check_services(ServiceCheck::gate, purpose(), agent_.if_running([this](const Done& done) {
    is_polling_services_ = false;
    // The other gates have not been asked since this one closed.
    if (!done.obstacle && agent_.life.is_at_rest()) return check_while_waiting();
    if (!done.obstacle) return;
    note_objection(*done.obstacle);
    agent_.handle(happened::Woken{});
  }));
}

Task<Result<ConditionMonitor::Checked>> ConditionMonitor::check_host(bool is_draining) {
  Host& host = agent_.host;
  auto machine =
      co_await agent_.ask_host<MachineChecks>([&](auto done) { host.check_machine(purpose(), is_draining, std::move(done)); });
  if (!machine) co_return fail(std::move(machine.error()));
  auto cluster = co_await agent_.ask_host<MemberChecks>([&](auto done) { host.check_members({}, std::move(done)); });
  if (!cluster) co_return fail(std::move(cluster.error()));
  co_return Checked{std::move(*machine), std::move(*cluster)};
}

Task<Result<ConditionMonitor::Checked>> ConditionMonitor::with_other_slots(Checked checked, Call call) {
  if (!runs_protected_voter(checked.cluster) || !checked.cluster.error.empty()) co_return checked;
  Result<std::vector<SlotView>> slots = co_await other_member_slots(agent_.group, agent_.machine(), call);
  if (!slots) co_return fail(std::move(slots.error()));
  checked.other_slots = std::move(*slots);
  co_return checked;
}

void ConditionMonitor::store(Checked checked) {
  checked_.checked = true;
  checked_.machine = std::move(checked.machine);
  checked_.cluster = std::move(checked.cluster);
  checked_.other_slots = std::move(checked.other_slots);
}

Detached ConditionMonitor::refresh(bool is_draining) {
  const auto kept = agent_.keep();
  if (std::exchange(is_refreshing_, true)) co_return;
  const std::uint64_t looks = looks_;
  const Purpose checked_for = purpose();
  Result<Checked> checked = co_await check_host(is_draining);
  if (!checked) co_return;
  if (Result<Checked> whole = co_await with_other_slots(*checked, agent_.within(agent_request_timeout)))
    checked = std::move(whole);
  else
    checked->cluster.error = whole.error().message();
  is_refreshing_ = false;
  if (agent_.is_stopped()) co_return;
  // The checks of a drain leave some steps out, so they must not let a machine at rest queue.
  const bool is_current = looks == looks_ && checked_for == purpose() && (!is_draining || agent_.life.is_preparing());
  if (!is_current) co_return check_while_waiting();
  store(std::move(*checked));
  agent_.handle(happened::NeedKnown{agent_.need()});
}

/// Until it is known whether another machine has this one's id.
Task<Result<bool>> ConditionMonitor::await_registration(Call call) {
  while (!agent_.registrar->is_settled()) {
    Waiting waiting(agent_.store(), call);
    const Subscription on_change = agent_.registrar->on_change([promise = waiting.promise()] { promise->set(true); });
    if (Result<bool> changed = co_await waiting.wait(); !changed) co_return changed;
  }
  co_return true;
}

Detached ConditionMonitor::look(std::string missing_report) {
  const auto kept = agent_.keep();
  Host& host = agent_.host;
  const Result<Need> local = co_await agent_.ask_host<Need>([&](auto done) { host.check_need(std::move(done)); });
  if (!local) co_return;
  agent_.needs.local = *local;
  const Purpose checked_for = purpose();
  Result<Checked> checked = co_await check_host(false);
  const bool or_scheduled = agent_.life.stage() == Stage::rebooting;
  const Result<bool> goes_down =
      co_await agent_.ask_host<bool>([&](auto done) { host.check_shutdown(or_scheduled, std::move(done)); });
  if (!checked || !goes_down) co_return;
  Result<happened::Looked> looked = co_await look_at_group(std::move(*checked), std::move(missing_report));
  if (!looked) co_return agent_.handle(happened::LookFailed{looked.error().message()});
  if (looked->need.needed && checked_for != purpose())
    co_return agent_.handle(happened::LookFailed{"the request has changed during the checks"});
  looked->goes_down = *goes_down;
  agent_.handle(*looked);
}

Task<Result<happened::Looked>> ConditionMonitor::look_at_group(Checked checked, std::string missing_report) {
  const Call call = agent_.within(agent_request_timeout);
  const bool with_slot = needs_slot(agent_.options.life.strategy, checked.cluster);
  Result<bool> prepared = true;
  if (with_slot) prepared = co_await await_registration(call);
  if (prepared && with_slot) prepared = co_await agent_.slots.search(call);
  if (prepared && with_slot) prepared = co_await agent_.actions.confirm(call);
  if (!prepared) co_return fail(std::move(prepared.error()));
  Result<Checked> whole = co_await with_other_slots(std::move(checked), call);
  if (!whole) co_return fail(std::move(whole.error()));
  // Without a slot the machine does not depend on the cluster, but it obeys a pause that it can read.
  Result<GroupView> view = fail(unanswered, whole->cluster.error);
  if (with_slot || whole->cluster.error.empty()) view = co_await agent_.group.look(call);
  if (agent_.is_stopped()) co_return fail(Errc::cancelled, "the daemon has stopped");
  ++looks_;
  store(std::move(*whole));
  if (view) use(*view);
  if (!with_slot) co_return happened::Looked{.need = agent_.need(), .token = agent_.life.slot(), .missing_report = missing_report};
  if (!view) co_return fail(std::move(view.error()));

  agent_.needs.read_wish(*view, agent_.machine());
  happened::Looked looked{.need = agent_.need(), .token = {}, .missing_report = std::move(missing_report)};
  if (const SlotView* const slot = agent_.slots.own_slot(*view)) {
    const SlotOwnership& ownership = agent_.slots.ownership();
    // The registration may have expired during the read.
    if (ownership.may_be_auto_released(*slot, *view)) co_return fail(lease_lost, "the machine's registration has expired");
    looked.token = slot->token;
    looked.moved = ownership.left_behind(slot->token) != nullptr;
    looked.members = slot->claim.members;
    looked.is_borrowed = !slot->claim.is_daemons();
    const Claim wanted = looked.need.claim_of(agent_.options.machine);
    const bool is_first = slot->claim.is_first && slot->claim.run == wanted.run;
    looked.is_untried = !is_first && !wanted.overrides_hold && !Trials(*view, agent_.host.wall()).covers(wanted);
    agent_.slots.note_look(*slot);
  }
  if (agent_.life.has_used_slot()) co_return looked;
  if (looked.missing_report.empty()) looked.missing_report = awaited_verdict(*view);
  looked.suspect = awaited_suspect(*view);
  co_return looked;
}

}  // namespace conclave::locksmith::fleet
