#include <utility>

#include "agent/core.hpp"
#include "reading.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

HealthMonitor::HealthMonitor(AgentCore& agent) : agent_(agent), probation_(agent.options.life.health_hold) {}

void HealthMonitor::begin_probation() { agent_.set_safeguards(probation_.begin(agent_.safeguards)); }

void HealthMonitor::begin_probation_and_trial() {
  agent_.set_safeguards(probation_.release(agent_.safeguards, agent_.host.wall()));
}

void HealthMonitor::notify_regression() {
  const Change& change = agent_.safeguards.change;
  const std::string cause = change.is_watched || due_revert(change) ? title_of(change.action) : "the reboot";
  agent_.host.notify({"failure", "since " + cause + ": " + agent_.safeguards.regression});
}

void HealthMonitor::check(const todo::CheckHealth& what) {
  if (std::exchange(is_checking_, true)) return;
  agent_.host.check_health(what.undrained ? HealthScope::all : HealthScope::commands,
                           agent_.if_running([this, what, epoch = agent_.epoch](const Checks& checks) {
                             is_checking_ = false;
                             if (epoch != agent_.epoch && agent_.life.is_recovering()) return check(what);
                             judge(checks, what.undrained);
                           }));
}

void HealthMonitor::judge(const Checks& checks, bool undrained) {
  const Life& life = agent_.life;
  // Between reboots, `healthy` says whether the commands pass, whatever was recorded or accepted.
  const std::optional<Check> problem = first_problem(life.is_recovering() ? agent_.safeguards : Safeguards{}, checks);
  if (problem) agent_.handle(happened::Health{false, problem->detail, Cause::health, problem->outcome == Check::Outcome::failed});
  const bool is_evicted = life.is_recovering() && life.slot().is_zero() && agent_.conditions.uses_slot();
  const Probation::Recovery recovery{life.is_stuck() || is_evicted, undrained, agent_.registrar->is_connected()};
  if (auto verdict = probation_.record(agent_.safeguards, checks, recovery, agent_.store().now()); verdict != agent_.safeguards)
    record_verdict(std::move(verdict));
  if (problem || agent_.is_stopped()) return;
  if (undrained) return check_members_are_back();
  agent_.handle(happened::Health{});
}

void HealthMonitor::check_members_are_back() {
  const bool has_slot = !agent_.life.slot().is_zero();
  if (has_slot && !agent_.conditions.last_read().is_known)
    return agent_.handle(happened::Health{false, "not yet connected to the cluster", Cause::connection});
  const SlotOwnership& ownership = agent_.slots.ownership();
  agent_.host.check_members(ownership.seen().claim.members,
                            agent_.if_running([this, &ownership, has_slot](const MemberChecks& cluster) {
                              // A slot that was taken by hand names no members, so only the list tells whether there are any.
                              std::string why = member_not_back(cluster, ownership.seen().claim.members);
                              if (why.empty() && has_slot) why = cluster.error;
                              agent_.handle(happened::Health{why.empty(), why, Cause::cluster});
                            }));
}

void HealthMonitor::poll_instances() {
  if (std::exchange(is_polling_instances_, true)) return;
  agent_.host.check_services(ServiceCheck::check, {}, agent_.if_running([this](const Done& done) {
    is_polling_instances_ = false;
    if (!agent_.life.is_at_rest()) return;  // the drain may have stopped the services
    agent_.activity.failing = done.ok ? "" : done.detail;
    agent_.status.tell();
  }));
}

Task<std::optional<Checks>> HealthMonitor::without_excused(Checks checks) {
  const bool has_regressed = !agent_.safeguards.regression.empty();
  if (may_fail_for_drains(agent_.safeguards, checks)) {
    const Result<GroupView> view = co_await agent_.group.look(agent_.within(agent_request_timeout));
    if (!view) co_return std::nullopt;
    checks = excuse_drains(std::move(checks), *view, agent_.machine());
  }
  if (has_regressed || !first_regression(agent_.safeguards, checks)) co_return checks;
  // A shutdown may stop the services before it stops the daemon.
  const Result<bool> goes_down =
      co_await agent_.ask_host<bool>([this](auto done) { agent_.host.check_shutdown(false, std::move(done)); });
  if (goes_down.value_or(true)) co_return std::nullopt;
  co_return checks;
}

Detached HealthMonitor::poll_probation() {
  const auto is_watching = [this] { return !agent_.is_stopped() && is_observed(agent_.safeguards, agent_.life); };
  if (!is_watching() || std::exchange(is_polling_probation_, true)) co_return;
  const auto kept = agent_.keep();
  const Revision asked = asked_;
  const std::uint64_t epoch = agent_.epoch;
  Result<Checks> all =
      co_await agent_.ask_host<Checks>([this](auto done) { agent_.host.check_health(HealthScope::monitored, std::move(done)); });
  if (!all) co_return;
  const std::optional<Checks> checks = co_await without_excused(std::move(*all));
  is_polling_probation_ = false;
  if (checks && epoch == agent_.epoch && is_watching() && !agent_.is_leaving) {
    const Instant now = agent_.store().now();
    Safeguards verdict = probation_.record(agent_.safeguards, *checks, agent_.registrar->is_connected(), now);
    if (const auto& group = agent_.conditions.last_read(); group.is_known && group.trouble.empty())
      verdict = probation_.follow_trial(std::move(verdict), group.policy.trial, now, agent_.host.wall());
    if (probation_.can_vouch()) answered_ = asked;
    record_verdict(std::move(verdict));
  }
  if (asked != asked_ && !asked_.is_zero()) poll_probation();
}

void HealthMonitor::record_verdict(Safeguards verdict) {
  const bool had_regressed = !agent_.safeguards.regression.empty();
  agent_.set_safeguards(std::move(verdict));
  agent_.update_safeguards();
  if (agent_.is_stopped()) return;
  // A machine that is stuck after its boot has sent its notice already.
  if (!had_regressed && !agent_.safeguards.regression.empty() && !agent_.life.is_stuck()) notify_regression();
  agent_.status.tell();
  agent_.actions.review_need();
}

Detached HealthMonitor::follow_requests() {
  const auto kept = agent_.keep();
  Store& store = agent_.store();
  const std::vector<RangeOp> query{row_of(agent_.group.key("ask", agent_.machine())),
                                   row_of(agent_.group.key("accept", agent_.machine()))};
  while (!agent_.is_stopped() && !store.is_closed()) {
    const Result<Ranges> read = co_await read_ranges(store, query, agent_.within(agent_request_timeout));
    Result<bool> served = read.has_value();
    if (read) {
      asked_ = read->parts[0].kvs.empty() ? Revision{} : read->parts[0].kvs.front().mod_revision;
      if (answered_ > asked_) answered_ = {};  // a restore may have set the revisions back
      if (asked_ != answered_) poll_probation();
    }
    if (read && first_value(read->parts[1]) == agent_.boot()) served = co_await accept(read->parts[1].kvs.front());
    if (agent_.is_stopped()) co_return;
    if (served.value_or(false)) {
      Waiting waiting(store, agent_.until_stop());
      for (const RangeOp& row : query)
        waiting.on_events({.keys = row.keys, .from = read->header.revision.next(), .keys_only = true});
      served = co_await waiting.wait();
    }
    if (!served.value_or(false)) (void)co_await pause(store, agent_.options.life.retry_pause, agent_.until_stop());
  }
}

/// False if it has to be tried again. What a drain has stopped must not be accepted.
Task<Result<bool>> HealthMonitor::accept(KeyValue request) {
  const Life& life = agent_.life;
  Host& host = agent_.host;
  if (!life.is_at_rest() && !life.is_recovering()) co_return false;
  const std::uint64_t epoch = agent_.epoch;
  // A step that cannot narrow what it expects still fails below, and is then accepted as a whole.
  (void)co_await agent_.ask_host<Done>([&](auto done) { host.check_services(ServiceCheck::accept, {}, std::move(done)); });
  HealthScope scope = life.is_recovering() ? HealthScope::commands : HealthScope::monitored;
  if (life.stage() == Stage::verifying) scope = HealthScope::all;
  const Result<Checks> checks = co_await agent_.ask_host<Checks>([&](auto done) { host.check_health(scope, std::move(done)); });
  if (!checks || epoch != agent_.epoch) co_return false;
  ++agent_.epoch;
  agent_.set_safeguards(probation_.accept(agent_.safeguards, *checks));
  agent_.handle(happened::Accepted{});
  // Only this part is repeated, so that nothing is accepted that begins to fail later.
  while (!agent_.is_stopped() && !agent_.store().is_closed()) {
    (void)co_await Registrar::flush(agent_.registrar, agent_.until_stop());
    Txn txn;
    txn.when(Compare::mod_revision_is(request.key, request.mod_revision)).then(erase(request.key));
    if (co_await execute(agent_.store(), write_of(std::move(txn)), agent_.within(agent_request_timeout))) break;
    (void)co_await pause(agent_.store(), agent_.options.life.retry_pause, agent_.until_stop());
  }
  co_return true;
}

}  // namespace conclave::locksmith::fleet
