#include <algorithm>
#include "conclave/base/rare_branch.hpp"
#include "states.hpp"

namespace conclave::lifecycle {

Step Excluded::on(Context& member, const Begin&) {
  member.wait_as(member.closed_view(view_), "contacting the other members");
  view_.report.copies = member.waiting->report.copies;
  if (!view_.membership.members.empty()) member.follow(view_.membership);
  return probe(member);
}

Step Excluded::probe(Context& member) const {
  if (member.has_order()) {
    member.peers = member.contacts(answers_);
    return obey(member, view_.report.copies.front());
  }
  std::vector<ListedMember> known = member.contacts();
  known.insert(known.end(), member.left_behind.begin(), member.left_behind.end());
  for (ListedMember& caller : member.caller_addresses()) known.push_back(std::move(caller));
  return member.probe(peers_to_ask(directory_in(view_), known, answers_));
}

Step Excluded::on(Context& member, const Done<action::Probe>& event) {
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  answers_ = *event.outcome;
  const StateCopy& own = view_.report.copies.front();
  if (member.learn(view_, {answers_})) return member.remember();
  const auto leader = std::ranges::find_if(answers_, [&](const PeerAnswer& answer) {
    return answer.report && answer.report->leads && is_same_history({.cluster = answer.cluster, .timeline = answer.timeline}, own);
  });
  if (!member.rival || !member.rival->is_unconfirmed || leader == answers_.end()) return judge(member);
  member.log.warning("serving again, because the timeline still has a leader",
                     {{"leader", leader->name}, {"despite", member.rival->witness}});
  CONCLAVE_RARE_BRANCH("lifecycle: a member serves again after an unconfirmed successor");
  member.rival.reset();
  resumes_ = true;
  return member.remember();
}

Step Excluded::on(Context& member, const Done<action::Remember>& event) {
  member.remembered(event.outcome);
  if (resumes_) return action::Pause{member.config.election_timeout};
  return judge(member);
}

Step Excluded::judge(Context& member) {
  OwnDirectory own = directory_in(view_);
  if (is_rolled_back_ && !member.is_replaced()) {
    for (const PeerAnswer& answer : answers_)
      if (shows_rollback(view_, answer)) later_leader_ = answer.name;
    resumes_ = later_leader_.empty() && !is_quorum_behind(view_, answers_, member.backup_end);
    if (!later_leader_.empty())
      member.announce(later_leader_ +
                      " leads this cluster with voters that this data does not know, as after a rollback of the disk; stop " +
                      own.name + ", move its data directory away, run `conclavectl member replace " + own.name + "` against " +
                      later_leader_ + ", and start " + own.name + " with the present members in its options");
    else if (!resumes_)
      member.announce("the backup reaches log entry " + to_string(member.backup_end) + ", but this member only " +
                      to_string(own.copy.index) +
                      ", and no voter that responds has it, as after a rollback of the disks; start all members, and run "
                      "`conclavectl recover` to go on from the newest copy");
    return action::Pause{member.config.election_timeout};
  }
  if (member.rival) {
    own.copy.successor_revision = member.rival->successor_revision;
    own.copy.successor_is_unconfirmed = member.rival->is_unconfirmed;
  }
  const rejoin::Step step = judge_directory(own, answers_);
  if (gives_up(step)) {
    member.peers = member.contacts(answers_);
    return GivingUp{step, own.copy};
  }
  if (std::holds_alternative<rejoin::Exit>(step)) return member.cannot_go_on(why_);
  if (const auto* wait = std::get_if<rejoin::Wait>(&step)) member.announce(wait->reason);
  resumes_ = std::holds_alternative<rejoin::Resume>(step);
  // Also before a restart, since a peer that lags may reject the member again.
  return action::Pause{member.config.election_timeout};
}

Step Excluded::on(Context& member, const Done<action::Pause>&) {
  if (resumes_) return Inspecting();
  return timer_.wants_survey(member) ? member.survey(*member.waiting) : probe(member);
}

Step Excluded::on(Context& member, const Done<action::TakeSurvey>& event) {
  timer_.judge(member, event.outcome);
  return probe(member);
}

}  // namespace conclave::lifecycle
