#include <utility>

#include "conclave/locksmith_fleet/agent.hpp"
#include "mutants.hpp"

/// How an agent gathers the facts that may_go_down() and member_not_back() judge.
namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {
constexpr Duration check_timeout = seconds(10);
constexpr const char* not_connected = "not yet connected to the cluster";

/// An evicted machine has no slot to hold the others back while it finds out whether its reboot did harm.
std::string awaited_verdict(const GroupView& view) {
  for (const MachineView& machine : view.machines) {
    const auto& report = machine.presence;
    if (!report || !report->accepts || report->regressed || report->needs_person) continue;
    const bool is_back = report->state == "checking" || report->state == "restoring" || report->state == "verifying";
    const bool is_checking = is_back && (report->blocked_by.empty() || report->blocked_by == name_of(Cause::health));
    if (is_checking && slot_of(view, machine.id) == nullptr)
      return "waiting for the health checks of " + report->host + ", which has rebooted";
  }
  return {};
}
}  // namespace

bool Agent::is_at_rest() const {
  return life_.stage() == Stage::idle || life_.stage() == Stage::waiting || life_.stage() == Stage::queueing;
}

Task<Result<bool>> Agent::store_checks(Self self, MachineChecks machine, MemberChecks cluster, Call call) {
  std::vector<SlotView> others;
  if (runs_protected_voter(cluster) && cluster.error.empty()) {
    auto reading = other_member_slots(self->group_, self->options_.machine.machine, call);
    Result<std::vector<SlotView>> slots = co_await std::move(reading);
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
  const bool is_wanted = whole_need().needed && options_.life.strategy != Strategy::off;
  if (!is_wanted && is_at_rest()) {
    conditions_.checked = false;
    conditions_.machine = {};
  }
  if (!is_wanted || !is_at_rest()) return handle(happened::NeedKnown{whole_need()});
  if (std::exchange(is_checking_, true)) return;
  host_.check_machine(if_running<MachineChecks>([](Agent& self, const MachineChecks& machine) {
    self.host_.check_members({}, self.if_running<MemberChecks>([machine](Agent& agent, MemberChecks cluster) {
      finish_check(agent.shared_from_this(), machine, std::move(cluster));
    }));
  }));
}

Detached Agent::finish_check(Self self, MachineChecks machine, MemberChecks cluster) {
  const Call call{self->group_.store().now() + check_timeout, self->stop_};
  auto storing = store_checks(self, std::move(machine), cluster, call);
  Result<bool> stored = co_await std::move(storing);
  if (!stored) {
    cluster.error = stored.error().message();
    self->conditions_.checked = true;
    self->conditions_.cluster = std::move(cluster);
  }
  self->is_checking_ = false;
  self->handle(happened::NeedKnown{self->whole_need()});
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
  missing_report_.clear();
  check_conditions();
}

void Agent::check_conditions() {
  host_.check_need(if_running<Need>([](Agent& self, const Need& local) {
    self.local_need_ = local;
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
  const std::string missing_report = self->missing_report_;
  Result<bool> asked = true;
  if (with_slot) {
    auto asking = await_registration(self, call);
    asked = co_await std::move(asking);
  }
  if (asked && with_slot) {
    auto looking_behind = look_behind(self, call);
    asked = co_await std::move(looking_behind);
  }
  if (asked) {
    auto storing = store_checks(self, machine, cluster, call);
    asked = co_await std::move(storing);
  }
  if (!asked) co_return self->handle(happened::LookFailed{asked.error().message()});
  // Without a slot the machine does not depend on the cluster, but it obeys a pause that it can read.
  if (!with_slot && cluster.error.empty()) {
    auto reading = self->group_.look(call);
    Result<GroupView> group = co_await std::move(reading);
    if (group) self->use_policy(*group);
  }
  if (!with_slot)
    co_return self->handle(happened::Looked{self->whole_need(), self->life_.slot(), goes_down, false, {}, missing_report});
  // A check that began while the machine waited may end during the read, and its results are older than the slot.
  const Conditions fresh = self->conditions_;
  auto looking = self->group_.look(call);
  Result<GroupView> view = co_await std::move(looking);
  if (!view) co_return self->handle(happened::LookFailed{view.error().message()});
  self->conditions_ = fresh;
  self->use_policy(*view);
  self->wish_ = self->need_of(*view, {});
  happened::Looked looked{self->need_of(*view, *self->local_need_), {}, goes_down};
  if (const SlotView* const slot = self->own_slot(*view)) {
    looked.token = slot->token;
    looked.moved = self->left_behind_ && slot == &self->left_behind_->slot;
    looked.members = slot->claim.members;
  }
  looked.missing_report = missing_report.empty() && !self->life_.has_used_slot() ? awaited_verdict(*view) : missing_report;
  self->handle(looked);
}

void Agent::act(const todo::CheckHealth& what) {
  if (std::exchange(checking_health_, true)) return;
  host_.check_health(what.undrained ? HealthScope::all : HealthScope::commands,
                     if_running<Checks>([what, epoch = epoch_](Agent& self, const Checks& checks) {
                       self.checking_health_ = false;
                       if (epoch != self.epoch_ && self.life_.is_recovering()) return self.act(what);
                       self.judge_health(checks, what.undrained);
                     }));
}

void Agent::judge_health(const Checks& checks, bool undrained) {
  // Between reboots, `healthy` says whether the commands pass, whatever was recorded or accepted.
  const std::optional<Check> problem = first_problem(life_.is_recovering() ? safeguards_ : Safeguards{}, checks);
  const bool has_regressed = !safeguards_.regression.empty();
  if (problem) handle(happened::Health{false, problem->detail, Cause::health, problem->outcome == Check::Outcome::failed});
  // Until the machine is stuck its services may be starting, and while it is drained its steps cannot show a repair.
  const bool is_evicted = life_.is_recovering() && life_.slot().is_zero() && uses_slot();
  const bool counts = life_.is_stuck() || is_evicted;
  if (counts && !has_regressed) set_safeguards(probation_.begin(safeguards_));
  if (has_regressed ? undrained : counts) record_checks(checks);
  if (problem || stop_->raised()) return;
  if (undrained) return check_members_are_back();
  handle(happened::Health{});
}

void Agent::check_members_are_back() {
  const bool has_slot = !life_.slot().is_zero();
  if (has_slot && !policy_is_known_) return handle(happened::Health{false, not_connected, Cause::connection});
  host_.check_members(slot_members_, if_running<MemberChecks>([has_slot](Agent& self, const MemberChecks& cluster) {
                        // A slot of 0.2.0, or one taken by hand, names no members, so only the list tells whether there are any.
                        std::string why = member_not_back(cluster, self.slot_members_);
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
    if (!registrar_->is_settled() || !policy_is_known_) at.connection = not_connected;
    at.identity = registrar_->hindrance().empty() ? other_slot_ : registrar_->hindrance();
  }
  const bool own = is_open(options_.windows, own_zone_, at.wall);
  const bool group = is_open(group_windows_, group_zone_, at.wall);
  at.window_open = own && group && (!uses_slot() || (policy_is_known_ && at.policy_error.empty()));
  at.windows_meet = (own && group) || windows_meet(options_.windows, own_zone_, group_windows_, group_zone_, at.wall);
  const auto change = [&](const std::vector<Window>& windows, const OffsetAt& zone, bool open) -> WallMillis {
    if (!open) return next_opening(windows, zone, at.wall);
    return closing(windows, zone, at.wall).value_or(0);
  };
  for (const WallMillis next : {change(options_.windows, own_zone_, own), change(group_windows_, group_zone_, group)})
    if (next > at.wall && (at.window_changes == 0 || next < at.window_changes)) at.window_changes = next;
  return at;
}

std::vector<std::string> Agent::warnings() const {
  std::vector<std::string> all;
  if (std::string outage = outage_warning(conditions_.cluster); !outage.empty()) all.push_back(std::move(outage));
  if (has_old_spacing_)
    all.emplace_back(
        "the group's spacing was set by locksmith 0.2.0 and counts only from the grant of a slot; set it again with "
        "`locksmithctl group set spacing=...` to make it count from the release too");
  return all;
}

}  // namespace conclave::locksmith::fleet
