#include <algorithm>
#include <utility>

#include "agent/core.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

Detached ActionRunner::follow() {
  const auto kept = agent_.keep();
  const Group& group = agent_.group;
  while (!agent_.is_stopped() && !agent_.store().is_closed()) {
    Result<RunView> view = co_await group.look_at_run(false, agent_.within(agent_request_timeout));
    if (agent_.is_stopped()) co_return;
    const bool is_denied = !view && view.error().code == Errc::permission_denied;
    if (view || is_denied)
      agent_.activity.why_no_runs = is_denied ? "its daemon's login may not read " + group.run_key() + "; grant it that" : "";
    if (view) use(std::move(*view));
    const bool is_answered = co_await answer();
    if (agent_.is_stopped()) co_return;
    agent_.status.tell();
    review_need();
    if (view && is_answered) {
      Waiting waiting(agent_.store(), agent_.until_stop());
      for (const std::string& key : {group.run_key(), group.failed_run_key()})
        waiting.on_events({.keys = Keys::one(key), .from = runs_.revision.next(), .keys_only = true});
      if (co_await waiting.wait()) continue;
    }
    const AgentOptions& options = agent_.options;
    (void)co_await pause(agent_.store(), is_denied ? options.check_pause : options.life.retry_pause, agent_.until_stop());
  }
}

void ActionRunner::use(RunView view) {
  // Only the machine's own part matters, and the list of a large group would be searched at every event.
  if (view.run) std::erase_if(view.run->machines, [this](const std::string& id) { return id != agent_.machine(); });
  runs_ = std::move(view);
}

const Run* ActionRunner::pending() const {
  const bool is_new = runs_.run && runs_.is_open() && runs_.run->action.run != agent_.safeguards.change.action.run;
  return is_new && runs_.names(agent_.machine()) ? &*runs_.run : nullptr;
}

Task<bool> ActionRunner::answer() {
  const Run* const run = pending();
  if (run == nullptr || answer_.run == run->action.run) co_return true;
  const Action action = run->action;
  std::string refusal;
  if (const auto valid = check(*run); !valid)
    refusal = valid.error().context;
  else if (action.run < agent_.safeguards.change.action.run)  // a restore has brought the run back
    refusal = "it has already had a later run";
  else if (agent_.options.life.strategy != Strategy::lock)
    refusal = "actions need the strategy 'lock'";
  if (refusal.empty()) {
    const Result<Done> able = co_await agent_.ask_host<Done>([&](auto done) { agent_.host.check_action(action, std::move(done)); });
    if (!able || able->obstacle) co_return false;
    if (!able->ok) refusal = able->detail;
  }
  answer_ = {action.run, refusal.empty() ? Progress::waiting : Progress::refused, refusal};
  if (!refusal.empty()) agent_.host.notify({"failure", title_of(action) + ": " + refusal});
  co_return true;
}

Need ActionRunner::need() const {
  constexpr WallMillis before_all = 1;  // a revert goes to the front of the queue
  if (std::optional<Action> revert = due_revert(agent_.safeguards.change))
    return {.needed = true, .reason = title_of(*revert), .since = before_all, .action = std::move(revert), .ignores_windows = true};
  const Run* const run = pending();
  if (run == nullptr || answer_.run != run->action.run || answer_.progress != Progress::waiting) return {};
  return {.needed = true,
          .reason = title_of(run->action),
          .since = run->at,
          .action = run->action,
          .ignores_windows = run->ignores_windows};
}

void ActionRunner::review_need() {
  Need current = need();
  if (agent_.is_stopped() || current == agent_.needs.action) return;
  agent_.needs.action = std::move(current);
  if (!agent_.needs.local) return;
  if (agent_.life.is_at_rest()) agent_.conditions.forget_checks();
  agent_.handle(happened::NeedKnown{agent_.need()});
  if (!agent_.is_stopped()) agent_.conditions.check_while_waiting();
}

Task<Result<bool>> ActionRunner::confirm(Call call) {
  const std::optional<Action> action = agent_.need().action;
  if (!action || action->reverts) co_return true;
  Result<RunView> view = co_await agent_.group.look_at_run(false, call);
  if (!view) co_return fail(std::move(view.error()));
  // follow() may have read a later state meanwhile, and it goes on from the revision that it has answered.
  if (!view->is_open() || view->run.value().action != action) runs_.failure.run = std::max(runs_.failure.run, action->run);
  agent_.needs.action = need();
  co_return true;
}

Task<Result<bool>> ActionRunner::call(Action action) {
  const auto record = [this](Change change) {
    Safeguards changed = agent_.safeguards;
    changed.change = std::move(change);
    agent_.set_safeguards(std::move(changed));
    if (!agent_.is_stopped()) agent_.status.tell();
  };
  agent_.activity.progress.clear();
  record(begin_change(agent_.safeguards.change, action, !agent_.safeguards.regression.empty()));
  const Result<Done> done = co_await agent_.ask_host<Done>([&](auto answer) { agent_.host.run_action(action, std::move(answer)); });
  if (!done) co_return fail(done.error());
  record(end_change(agent_.safeguards.change, done->ok ? "" : done->detail));
  if (!done->ok && !agent_.is_stopped()) agent_.host.notify({"failure", title_of(action) + " " + done->detail});
  co_return done->ok;
}

Detached ActionRunner::run(std::optional<Action> action) {
  const auto kept = agent_.keep();
  const std::optional<Need> before = agent_.needs.local;
  const bool ignores_windows = agent_.life.need().ignores_windows;
  if (!action && due_revert(agent_.safeguards.change))
    agent_.host.notify({"failure", title_of(agent_.safeguards.change.action) + ": " + agent_.safeguards.change.failure});
  const bool applies = action && !action->reverts;
  Result<bool> applied = false;
  if (applies) applied = co_await call(*action);
  // The machine is still drained, and holds its slot, so a failure is reverted at once.
  if (const auto revert = due_revert(agent_.safeguards.change); applied && revert) (void)co_await call(*revert);
  const Result<Need> after = co_await agent_.ask_host<Need>([this](auto done) { agent_.host.check_need(std::move(done)); });
  if (!after) co_return;
  agent_.needs.local = *after;
  agent_.needs.action = need();
  agent_.activity.progress.clear();
  // A reboot that was needed before belongs to another rollout, with its own window and trial.
  const bool is_new = after->needed && !(before && before->needed && before->changed_at == after->changed_at);
  const bool needs_reboot = applied.value_or(false) && is_new;
  if (needs_reboot) agent_.needs.follows_action = ignores_windows;
  agent_.handle(happened::NeedKnown{agent_.need()});
  agent_.handle(happened::Acted{needs_reboot});
}

Task<Result<bool>> ActionRunner::end_run_of_dead_machine() {
  if (pending() == nullptr) co_return false;
  const Call call = agent_.within(agent_request_timeout);
  const Result<RunView> runs = co_await agent_.group.look_at_run(true, call);
  const Result<GroupView> view = co_await agent_.group.look(call);
  const std::optional<RunFailure> failure = runs && view ? silent_failure(*runs, *view) : std::nullopt;
  if (!failure) co_return false;
  co_return (co_await execute(agent_.store(), write_of(agent_.group.failure_of_run(*failure)), call)).has_value();
}

void ActionRunner::report(LastingReport& report) const {
  const Change& change = agent_.safeguards.change;
  const RunResult own{change.action.run, change.progress, change.failure};
  // A refusal of a run that a restore has brought back must replace the result of the later one.
  const bool has_answer = answer_.run > own.run || (runs_.run && answer_.run == runs_.run->action.run && answer_.run != own.run);
  report.result = has_answer ? answer_ : own;
  const RunResult& failed = report.result.failure.empty() ? own : report.result;
  if (!failed.failure.empty()) report.failure = {failed.run, agent_.options.machine.host + ": " + failed.failure};
}

}  // namespace conclave::locksmith::fleet
