#include <utility>

#include "conclave/locksmith_fleet/agent.hpp"
#include "mutants.hpp"

/// How an agent gathers the facts that may_go_down() and member_not_back() judge.
namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {
constexpr Duration check_timeout = seconds(10);
constexpr const char* not_connected = "not yet connected to the cluster";
}  // namespace

Task<Result<bool>> Agent::store_checks(Self self, MachineChecks machine, MemberChecks cluster, Call call) {
  std::vector<SlotView> others;
  if (runs_protected_voter(cluster) && cluster.error.empty()) {
    Result<std::vector<SlotView>> slots = co_await other_member_slots(self->group_, self->options_.machine.machine, call);
    if (!slots) co_return fail(std::move(slots.error()));
    others = std::move(*slots);
  }
  self->conditions_.checked = true;
  self->conditions_.machine = std::move(machine);
  self->conditions_.cluster = std::move(cluster);
  self->conditions_.other_slots = std::move(others);
  co_return true;
}

void Agent::check_while_waiting() {
  const bool is_wanted = needs_.whole().needed && options_.life.strategy != Strategy::off;
  if (!is_wanted && life_.is_at_rest()) {
    conditions_.checked = false;
    conditions_.machine = {};
  }
  if (!is_wanted || !life_.is_at_rest()) return handle(happened::NeedKnown{needs_.whole()});
  if (std::exchange(running_.conditions, true)) return;
  host_.check_machine(if_running<MachineChecks>([](Agent& self, const MachineChecks& machine) {
    self.host_.check_members({}, self.if_running<MemberChecks>([machine](Agent& agent, MemberChecks cluster) {
      finish_check(agent.shared_from_this(), machine, std::move(cluster));
    }));
  }));
}

Detached Agent::finish_check(Self self, MachineChecks machine, MemberChecks cluster) {
  const Call call{self->group_.store().now() + check_timeout, self->stop_};
  Result<bool> stored = co_await store_checks(self, std::move(machine), cluster, call);
  if (!stored) {
    cluster.error = stored.error().message();
    self->conditions_.checked = true;
    self->conditions_.cluster = std::move(cluster);
  }
  self->running_.conditions = false;
  self->handle(happened::NeedKnown{self->needs_.whole()});
}

/// The slow checks come first, so that the quick ones are fresh when the machine acts on them.
void Agent::act(const todo::Look&) {
  // Before a second reboot. The first has not proved itself, and this attempt may end without any release.
  if (life_.is_recovering()) set_safeguards(probation_.begin(safeguards_));
  if (stop_->raised()) return;
  const bool has_cluster = uses_slot() || registrar_->is_connected();
  if (has_cluster && !life_.has_used_slot() && life_.stage() != Stage::rebooting && !mutants::trust_old_report) {
    gather_reports(shared_from_this());
    return;
  }
  reports_.missing.clear();
  check_conditions();
}

void Agent::check_conditions() {
  host_.check_need(if_running<Need>([](Agent& self, const Need& local) {
    self.needs_.local = local;
    self.host_.check_machine(self.if_running<MachineChecks>([](Agent& agent, const MachineChecks& machine) {
      agent.host_.check_members({}, agent.if_running<MemberChecks>([machine](Agent& same, const MemberChecks& cluster) {
        same.host_.check_shutdown(same.life_.stage() == Stage::rebooting,
                                  same.if_running<bool>([machine, cluster](Agent& last, bool goes_down) {
                                    look(last.shared_from_this(), goes_down, machine, cluster);
                                  }));
      }));
    }));
  }));
}

Detached Agent::look(Self self, bool goes_down, MachineChecks machine, MemberChecks cluster) {
  const Call call{self->group_.store().now() + check_timeout, self->stop_};
  const bool with_slot = needs_slot(self->options_.life.strategy, cluster);
  const std::string missing_report = self->reports_.missing;
  Result<bool> asked = true;
  if (with_slot) {
    asked = co_await await_registration(self, call);
  }
  if (asked && with_slot) {
    asked = co_await look_behind(self, call);
  }
  if (asked) {
    asked = co_await store_checks(self, machine, cluster, call);
  }
  if (!asked) co_return self->handle(happened::LookFailed{asked.error().message()});
  // Without a slot the machine does not depend on the cluster, but it obeys a pause that it can read.
  if (!with_slot && cluster.error.empty()) {
    Result<GroupView> group = co_await self->group_.look(call);
    if (group) self->use_policy(*group);
  }
  if (!with_slot)
    co_return self->handle(happened::Looked{self->needs_.whole(), self->life_.slot(), goes_down, false, {}, missing_report});
  // A check that began while the machine waited may end during the read, and its results are older than the slot.
  const Conditions fresh = self->conditions_;
  Result<GroupView> view = co_await self->group_.look(call);
  if (!view) co_return self->handle(happened::LookFailed{view.error().message()});
  self->conditions_ = fresh;
  self->use_policy(*view);
  self->needs_.read_wish(*view, self->options_.machine.machine);
  happened::Looked looked{self->needs_.whole(), {}, goes_down};
  if (const SlotView* const slot = self->slots_.own_slot(*view, self->life_.journal().token)) {
    // The registration may have expired during the read.
    if (self->slots_.may_be_auto_released(*slot, *view))
      co_return self->handle(happened::LookFailed{"the machine's registration has expired"});
    looked.token = slot->token;
    looked.moved = self->slots_.left_behind(slot->token) != nullptr;
    looked.members = slot->claim.members;
  }
  looked.missing_report = missing_report.empty() && !self->life_.has_used_slot() ? awaited_verdict(*view) : missing_report;
  if (!self->life_.has_used_slot()) looked.suspect = awaited_suspect(*view);
  self->handle(looked);
}

void Agent::act(const todo::CheckHealth& what) {
  if (std::exchange(running_.health, true)) return;
  host_.check_health(what.undrained ? HealthScope::all : HealthScope::commands,
                     if_running<Checks>([what, epoch = epoch_](Agent& self, const Checks& checks) {
                       self.running_.health = false;
                       if (epoch != self.epoch_ && self.life_.is_recovering()) return self.act(what);
                       self.judge_health(checks, what.undrained);
                     }));
}

void Agent::judge_health(const Checks& checks, bool undrained) {
  // Between reboots, `healthy` says whether the commands pass, whatever was recorded or accepted.
  const std::optional<Check> problem = first_problem(life_.is_recovering() ? safeguards_ : Safeguards{}, checks);
  if (problem) handle(happened::Health{false, problem->detail, Cause::health, problem->outcome == Check::Outcome::failed});
  const bool is_evicted = life_.is_recovering() && life_.slot().is_zero() && uses_slot();
  const Probation::Recovery recovery{life_.is_stuck() || is_evicted, undrained, registrar_->is_connected()};
  if (auto verdict = probation_.record(safeguards_, checks, recovery, group_.store().now()); verdict != safeguards_)
    record_verdict(std::move(verdict));
  if (problem || stop_->raised()) return;
  if (undrained) return check_members_are_back();
  handle(happened::Health{});
}

void Agent::check_members_are_back() {
  const bool has_slot = !life_.slot().is_zero();
  if (has_slot && !last_read_.is_known) return handle(happened::Health{false, not_connected, Cause::connection});
  host_.check_members(slots_.seen().claim.members, if_running<MemberChecks>([has_slot](Agent& self, const MemberChecks& cluster) {
                        // A slot that was taken by hand names no members, so only the list tells whether there are any.
                        std::string why = member_not_back(cluster, self.slots_.seen().claim.members);
                        if (why.empty() && has_slot) why = cluster.error;
                        self.handle(happened::Health{why.empty(), why, Cause::cluster});
                      }));
}

Now Agent::now() const {
  Now at{conditions_};
  at.time = group_.store().now();
  at.wall = host_.wall();
  // A second reboot with the same slot takes the update to no further machine, and may be what ends the freeze.
  if (at.group == GroupState::frozen && life_.has_used_slot()) at.group = GroupState::full;
  if (uses_slot() && options_.life.strategy != Strategy::off) {
    if (!registrar_->is_settled() || !last_read_.is_known) at.connection = not_connected;
    at.identity = registrar_->hindrance().empty() ? slots_.other_slot() : registrar_->hindrance();
  }
  calendar_.fill(at);
  if (uses_slot() && (!last_read_.is_known || !at.policy_error.empty())) at.window_open = false;
  return at;
}

std::vector<std::string> Agent::warnings() const {
  std::vector<std::string> all;
  if (std::string outage = outage_warning(conditions_.cluster); !outage.empty()) all.push_back(std::move(outage));
  if (last_read_.has_old_spacing)
    all.emplace_back(
        "the group's spacing was set by locksmith 0.2.0 and counts only from the grant of a slot; set it again with "
        "`locksmithctl group set spacing=...` to make it count from the release too");
  return all;
}

}  // namespace conclave::locksmith::fleet
