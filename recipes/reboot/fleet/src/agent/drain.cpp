#include <utility>

#include "agent/core.hpp"

namespace conclave::locksmith::fleet {

void Drainer::drain() {
  agent_.activity.progress.clear();
  is_stopped_ = false;
  ++agent_.epoch;
  agent_.host.check_health(
      HealthScope::baseline,
      agent_.if_running([this, purpose = agent_.conditions.purpose()](const Checks& before) { run_steps(before, purpose); }));
}

void Drainer::run_steps(const Checks& before, Purpose purpose) {
  if (is_stopped_) return agent_.handle(happened::HooksDone{false, "the drain was cancelled"});
  const Safeguards& stored = agent_.safeguards;
  // One undrain must undo all drains before it.
  if (stored.drained_service && stored.drained_service != purpose.service) purpose.service.clear();
  const HookCall call{.on_probation = stored.on_probation, .purpose = std::move(purpose)};
  // A baseline also exists if a crash has interrupted this drain, which may have stopped the services.
  Safeguards drained = record_baseline(stored, before, call.on_probation || stored.baseline.has_value());
  drained.drained_service = call.purpose.service;
  const RunId rollout = agent_.life.current_action().value_or(Action{}).run;
  if (!drained.goes_first && agent_.slots.first_in() == rollout) drained.goes_first = rollout;
  agent_.set_safeguards(std::move(drained));
  if (agent_.is_stopped()) return;
  agent_.host.run_hooks(call, agent_.if_running([this, call](const Done& done) {
    if (done.obstacle) agent_.conditions.note_objection(*done.obstacle);
    // The drain of one service does not reach the steps that wait for a retry.
    if (call.purpose.service.empty()) set_retries(done.timed_out && !is_stopped_);
    agent_.activity.progress.clear();
    agent_.handle(happened::HooksDone{done.ok, done.detail, done.obstacle});
  }));
}

void Drainer::stop_drain() {
  is_stopped_ = true;
  agent_.host.stop_drain();
}

void Drainer::undrain() {
  const Safeguards& stored = agent_.safeguards;
  Purpose purpose = agent_.conditions.purpose();
  if (agent_.life.has_acted()) purpose.action = stored.change.action.name;
  // A drain that was stopped before its first step has no record.
  purpose.service = stored.drained_service.value_or(agent_.life.stage() == Stage::undoing ? purpose.service : "");
  const HookCall call{.before = false,
                      .will_retry = stored.retries_drain && agent_.life.journal().boot == agent_.boot(),
                      .purpose = std::move(purpose)};
  agent_.host.run_hooks(call, agent_.if_running([this, call](const Done& done) {
    if (done.ok) {
      Safeguards undrained = agent_.safeguards;
      if (call.purpose.service.empty()) undrained.retries_drain = call.will_retry;
      undrained.drained_service.reset();
      agent_.set_safeguards(std::move(undrained));
    }
    agent_.handle(happened::HooksDone{done.ok, done.detail});
  }));
}

void Drainer::review_retry() {
  const ConditionMonitor& conditions = agent_.conditions;
  if (!agent_.safeguards.retries_drain || !agent_.needs.local || (conditions.uses_slot() && !conditions.last_read().is_known))
    return;
  if (!agent_.need().needed || agent_.activity.queue_is_frozen || !agent_.life.can_reboot_soon(conditions.now())) end_retry();
}

Detached Drainer::review_turn() {
  if (!agent_.safeguards.retries_drain || !agent_.conditions.uses_slot()) co_return;
  const auto kept = agent_.keep();
  const std::uint64_t epoch = agent_.epoch;
  const Result<GroupView> view = co_await agent_.group.look(agent_.within(agent_.options.check_pause));
  if (!view || agent_.is_stopped() || epoch != agent_.epoch || !agent_.life.is_at_rest()) co_return;
  if (!gets_slot_in_turn(*view, agent_.host.wall(), agent_.machine())) end_retry();
}

void Drainer::end_retry() {
  if (std::exchange(is_ending_retry_, true)) return;
  agent_.host.check_services(ServiceCheck::undrain, {}, agent_.if_running([this, epoch = agent_.epoch](const Done& done) {
    is_ending_retry_ = false;
    if (done.ok && epoch == agent_.epoch) set_retries(false);
  }));
}

void Drainer::set_retries(bool retries) {
  Safeguards changed = agent_.safeguards;
  changed.retries_drain = retries;
  agent_.set_safeguards(std::move(changed));
}

}  // namespace conclave::locksmith::fleet
