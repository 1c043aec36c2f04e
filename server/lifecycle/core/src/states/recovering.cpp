#include <algorithm>
#include <utility>
#include "conclave/base/duration_text.hpp"
#include "conclave/doctor/wording.hpp"
#include "conclave/engine/member_id.hpp"
#include "states.hpp"

namespace conclave::lifecycle {
namespace {

bool is_by_flag(const Context& member) { return member.order.value().recovery.origin == RecoveryOrder::Origin::flag; }

Step recovery_failed(const Context& member, const Error& why) {
  return after_failure(member, {why.code, (is_by_flag(member) ? member.recovery_option() : "recovery") + ": " + why.context});
}

Step refuse_recovery(Context& member, const std::string& why) {
  const bool by_flag = is_by_flag(member);
  // A copy of the directory on another machine would go on to speak for the original.
  for (const raft::Member& record : member.waiting->membership.members) {
    if (by_flag && member.is_forced() && record.name == member.self.name && record.peer_address != member.config.peer_address)
      return member.cannot_start(
          {Errc::wrong_member, "--force-new-cluster is refused: " + why + "; this data belongs to " + record.name + " at " +
                                   record.peer_address + ", not at " + member.config.peer_address +
                                   "; to make a separate cluster from it, restore a snapshot with conclave-restore"});
  }
  member.order.reset();
  member.refusal = why;
  member.log.error(
      "recovery refused; starting as usual",
      {{"why", why},
       {"advice", !by_flag             ? "run `conclavectl doctor`"
                  : member.is_forced() ? "run `conclavectl doctor`; --force-new-cluster acts again only after a start without it"
                                       : "a later recovery from this member needs another --recovery-id"}});
  // Otherwise an option that was set by mistake would take effect at some later outage.
  if (by_flag) return action::UseRecoveryId{};
  return Inspecting();
}

/// The members that respond, in the roles that they had.
std::vector<raft::Member> waiting_members(const Context& member, const Findings& findings) {
  const auto& records = member.waiting->membership.members;
  std::vector<raft::Member> members;
  for (std::size_t i = 0; i < findings.peers.size(); ++i) {
    const ListedMember& peer = findings.peers[i];
    const auto is_in = [&](const auto& list) { return std::ranges::count(list, peer.name, &ListedMember::name) != 0; };
    const auto known = std::ranges::find(records, peer.name, &raft::Member::name);
    const bool is_known = known != records.end();
    if (!findings.survey.answers.at(i).report || !(is_known || is_in(member.self.members) || is_in(member.config.standbys)))
      continue;
    members.push_back({engine::member_id(member.self.token, peer.name),
                       Incarnation(),
                       peer.name,
                       peer.peer_address,
                       {},
                       {},
                       is_known ? known->standby : !is_in(member.self.members),
                       is_known && known->replica});
  }
  return members;
}

/// A declaration of members survives unless --members contradicts it.
std::vector<ListedMember> expected_members(const Context& member) {
  if (member.config.start.waits_for_all) return member.self.members;
  std::vector<ListedMember> declared;
  for (const std::string& name : member.waiting->membership.settings.members) declared.push_back({name, {}});
  return declared;
}

}  // namespace

Step Recovering::on(Context& member, const Begin&) {
  member.refusal.clear();
  return action::ReserveIncarnation{!member.owner};
}

Step Recovering::on(Context& member, const Done<action::ReserveIncarnation>& event) {
  if (!event.outcome) return recovery_failed(member, event.outcome.error());
  member.self.incarnation = *event.outcome;
  certain_since_ = member.now;
  if (member.owner) {
    member.wait_as(member.unread_view(), "reading its data to recover the cluster");
    return action::ReadData{true};
  }
  member.wait_as({.report = {.state = MemberState::empty}, .administrators = member.unread_view().administrators},
                 "contacting the other members");
  return member.survey(*member.waiting);
}

Step Recovering::on(Context& member, const Done<action::ReadData>& event) {
  if (!event.outcome) return recovery_failed(member, event.outcome.error());
  // The operator has accepted a survey of the peers that the data names. The options may still name a removed member.
  if (*event.outcome && member.order.value().recovery.origin == RecoveryOrder::Origin::command)
    member.follow((*event.outcome)->membership);
  member.wait_as(member.closed_view(*event.outcome), "contacting the other members");
  certain_since_ = member.now;
  return member.survey(*member.waiting);
}

Step Recovering::on(Context& member, const Done<action::TakeSurvey>& event) {
  using Kind = RecoveryVerdict::Kind;
  if (!event.outcome) return recovery_failed(member, event.outcome.error());
  const std::vector<StateCopy> earlier = std::exchange(findings_, *event.outcome).survey.stored;
  const Diagnosis& diagnosis = findings_.diagnosis;
  const RecoveryVerdict found = judge_recovery(findings_.survey, diagnosis, member.self.name, member.order.value().recovery);
  if (found.kind == Kind::refuse) return refuse_recovery(member, text_of(found.reasons, diagnosis));
  if (const auto growth = doctor::growth_of_backup(found.source.history, earlier, findings_.survey.stored))
    return refuse_recovery(member, text_of(std::span(&*growth, 1), diagnosis));
  source_ = found.source;
  const Duration needed = member.config.election_timeout * diagnosis.election_timeouts;
  if (found.kind == Kind::wait) {
    if (!found.keeps_time) certain_since_ = member.now;
    member.announce("cannot recover the cluster yet: " + text_of(found.reasons, diagnosis));
  } else if (member.now - certain_since_ < needed) {
    member.announce("the cluster has no quorum; recovering it from " + describe(source_) + " unless one forms within " +
                    duration_text(needed));
  } else {
    return recover(member);
  }
  return action::Pause{member.config.election_timeout / 2};
}

Step Recovering::on(Context& member, const Done<action::Pause>&) { return member.survey(*member.waiting); }

Step Recovering::recover(Context& member) const {
  const Identity& self = member.self;
  member.waiting->report.waits_for = "recovering the cluster from " + describe(source_);
  const raft::Membership& membership = member.waiting->membership;
  if (source_.kind == StateCopy::Kind::member && std::ranges::count(membership.members, self.name, &raft::Member::name) == 0)
    member.log.warning("restore", {{"warning", "this member was removed from its cluster, and lacks all writes since then"}});
  action::Recover request{*member.waiting,
                          source_,
                          {self.token,
                           engine::drawn_cluster_id(self.token, self.incarnation),
                           {self.name, member.config.peer_address},
                           expected_members(member),
                           waiting_members(member, findings_),
                           membership.settings,
                           self.incarnation}};
  request.succession.former_voters = findings_.diagnosis.voters;
  request.succession.highest_seen = evidence::highest_seen_in(findings_.diagnosis.copies);
  if (member.order->recovery.origin == RecoveryOrder::Origin::deadline) request.succession.loss = loss_text(findings_.diagnosis);
  // The new cluster can continue only the last timeline of the backup. The diagnosis has named the loss of those after the
  // source's.
  const auto& stored = findings_.survey.stored;
  const auto own = std::find_if(stored.rbegin(), stored.rend(), [&](const StateCopy& copy) {
    return copy.kind == StateCopy::Kind::backup && is_same_history(copy, source_);
  });
  if (own != stored.rend()) request.revoked.assign(stored.rbegin(), own);
  return request;
}

Step Recovering::on(Context& member, const Done<action::Recover>& event) {
  if (!event.outcome) return recovery_failed(member, event.outcome.error());
  if (!event.outcome->empty()) return refuse_recovery(member, *event.outcome);
  member.log.warning("recovered the cluster from this member; writes after its last revision are lost",
                     {{"revision", source_.revision.value()},
                      {"from", describe(source_)},
                      {"loses", loss_text(findings_.diagnosis)},
                      {"why", member.order->reason},
                      {"old_cluster", to_string(source_.history.cluster)},
                      {"cluster", to_string(engine::drawn_cluster_id(member.self.token, member.self.incarnation))},
                      {"old_data", member.owner ? member.config.data_dir + "/set-aside" : "none"}});
  member.order.reset();
  member.rival.reset();
  return Inspecting();
}

Step Recovering::on(Context& member, const Done<action::UseRecoveryId>& event) {
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  return Inspecting();
}

}  // namespace conclave::lifecycle
