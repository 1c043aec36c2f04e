#include "membership_reconciler.hpp"

#include <algorithm>
#include <utility>

#include "conclave/engine/declaration.hpp"
#include "conclave/raft/membership_change.hpp"
#include "machine_version.hpp"
#include "mutants.hpp"

namespace conclave::engine {
namespace {

constexpr Duration check_interval = milliseconds(100);
/// The time between two checks counts for at most this: a process that was paused could not hear its peers meanwhile.
constexpr Duration passed_max = seconds(1);

raft::Member take(std::vector<raft::Member>& from, MemberId id) {
  const auto found = std::ranges::find(from, id, &raft::Member::id);
  raft::Member member = *found;
  from.erase(found);
  return member;
}

/// Applies a change to `roles`, which must contain the members that it names.
struct Changed {
  Roles roles;
  void operator()(std::monostate) {}
  void operator()(const Replace& change) {
    static_cast<void>(take(roles.voters, change.gone));
    (*this)(Promote{change.spare});
  }
  void operator()(const Promote& change) {
    roles.voters.push_back(take(roles.learners, change.learner));
    roles.voters.back().standby = false;
  }
  void operator()(const Demote& change) {
    roles.learners.push_back(take(roles.voters, change.voter));
    roles.learners.back().standby = true;
  }
  void operator()(const Swap& change) {
    (*this)(Demote{change.voter});
    (*this)(Promote{change.learner});
  }
  void operator()(const Remove& change) {
    for (auto* role : {&roles.voters, &roles.learners})
      std::erase_if(*role, [&](const raft::Member& member) { return member.id == change.member; });
  }
  void operator()(const HandOver&) {}
};

}  // namespace

void MembershipReconciler::tick() {
  const Duration passed = context_.now - checked_;
  if (passed < check_interval) return;
  checked_ = context_.now;
  context_.peers.update_liveness(std::min(passed, passed_max));
  if (!context_.core.is_leader()) {
    step_.clear();
    alarms_.clear();
    leading_ = short_of_voters_ = {};
    return;
  }
  const raft::Membership& membership = context_.core.membership();
  leading_ += std::min(passed, passed_max);
  const bool is_short = membership.voters.size() < voters_wanted(membership.settings);
  short_of_voters_ = is_short ? short_of_voters_ + std::min(passed, passed_max) : Duration{};
  members_.record_declared_roles();
  ClusterSeen cluster = context_.peers.seen_as_leader(leading_);
  cluster.short_of_voters = short_of_voters_;
  note_alarms(cluster);
  const NextStep step = next_step(cluster);
  step_ = !step.text.empty() ? step.text : !leadership_.note().empty() ? leadership_.note() : remark(cluster);
  if (std::string notice = too_old_notice(context_); !notice.empty()) step_ = std::move(notice);
  execute(step);
}

void MembershipReconciler::note_alarms(const ClusterSeen& cluster) {
  std::uint32_t spares = 0;
  bool is_one_down = false;
  for (const MemberSeen& member : cluster.members) {
    if (!member.votes && !member.replica && member.answers) ++spares;
    // A learner that was added and never started is not down.
    is_one_down = is_one_down || (member.silent >= down_after && (member.votes || member.was_heard));
  }
  alarms_.clear();
  if (is_one_down) alarms_.push_back(AlarmId::member_down);
  if (spares < cluster.wanted.spares) alarms_.push_back(AlarmId::spare_missing);
  if (!zone_at_risk(cluster).empty()) alarms_.push_back(AlarmId::zone_at_risk);
}

void MembershipReconciler::execute(const NextStep& step) {
  if (std::holds_alternative<std::monostate>(step.change)) return roll_call_.reset();
  if (std::holds_alternative<HandOver>(step.change)) return;  // Leadership carries it out
  Changed changed{roles_of(context_.core.membership())};
  std::visit(changed, step.change);
  const Index membership = context_.core.membership_index();
  const bool is_current = std::exchange(roll_call_membership_, membership) == membership && roll_call_;
  if ((!is_current || !roll_call_->has_quorum_of(changed.roles.voters)) && !mutants::remove_before_quorum) {
    if (!is_current || roll_call_->is_over()) roll_call_ = members_.call_roll();
    return;
  }
  roll_call_.reset();
  // A proposal that fails is made again at the next check.
  if (members_.propose(std::move(changed.roles))) context_.log.warning("members changed", {{"why", step.text}});
}

}  // namespace conclave::engine
