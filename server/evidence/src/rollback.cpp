#include "rollback.hpp"

#include <algorithm>
#include <vector>

#include "conclave/evidence/judge.hpp"
#include "rejoin.hpp"

namespace conclave::evidence {

bool is_only_voter(const OwnView& own) { return directory_in(own).voters == std::vector{own.self.name}; }

bool shows_rollback(const OwnView& own, const PeerAnswer& answer) {
  // A member that rejoins may be replaying the time in which its former directory was the only voter.
  if (std::ranges::count(own.membership.members, own.self.incarnation, &raft::Member::incarnation) == 0) return false;
  const StateCopy* const data = data_in(answer);
  return data != nullptr && answer.report->leads && !data->history.timeline.is_zero() &&
         data->history.timeline == own.membership.timeline.id && is_only_voter(own) &&
         answer.report->membership_index > own.membership_index;
}

Index known_commit_in(const OwnView& own, const Sightings& seen) {
  const TimelineId timeline = own.data().history.timeline;
  Index committed;
  if (timeline.is_zero()) return committed;
  for (const StateCopy& copy : seen.backup)
    if (copy.history.timeline == timeline) committed = std::max(committed, copy.index);
  for (const PeerAnswer& answer : seen.answers) {
    // A peer with an earlier term is what an earlier rollback has left behind. It could never win, so nobody would lead.
    const StateCopy* const data = data_in(answer);
    if (data != nullptr && data->history.timeline == timeline && data->term >= own.data().term)
      committed = std::max(committed, std::min(answer.report->stored, data->index));
  }
  return committed;
}

bool is_quorum_behind(const OwnView& own, std::span<const PeerAnswer> answers, Index known_commit) {
  // A member that rejoins may be replaying the time in which its former directory was the only voter.
  const auto record = std::ranges::find(own.membership.members, own.self.id(), &raft::Member::id);
  if (record != own.membership.members.end() && !record->incarnation.is_zero() && record->incarnation != own.self.incarnation)
    return false;
  const OwnDirectory directory = directory_in(own);
  std::vector<StateCopy> copies = copies_in(answers);
  copies.push_back(directory.copy);
  std::erase_if(copies, [&](const StateCopy& copy) {
    return copy.kind != StateCopy::Kind::member || !is_same_history(copy, directory.copy);
  });
  // A peer with a longer log knows better whether it votes.
  const auto can_lead = [&](const StateCopy& copy) {
    const auto votes = [&](const PeerAnswer& peer) {
      return peer.name == copy.holder && peer.report &&
             std::ranges::count(peer.report->voters, peer.name, &PeerReport::Voter::name) != 0;
    };
    return copy.serves || (copy.index >= known_commit && std::ranges::any_of(answers, votes));
  };
  const auto is_there = [&](const std::string& voter) { return std::ranges::count(copies, voter, &StateCopy::holder) != 0; };
  return directory.copy.index < known_commit && std::ranges::none_of(copies, can_lead) &&
         std::ranges::count_if(directory.voters, is_there) > std::ssize(directory.voters) / 2;
}

}  // namespace conclave::evidence
