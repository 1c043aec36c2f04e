#include <algorithm>
#include "conclave/base/rare_branch.hpp"
#include "states.hpp"

namespace conclave::lifecycle {
namespace {

std::string advice_after_rollback(const Context& member, const verdict::RolledBack& rollback, const StateCopy& own) {
  const std::string& name = member.self.name;
  const std::string& leader = rollback.later_leader;
  if (!leader.empty())
    return leader + " leads this cluster with voters that this data does not know, as after a rollback of the disk; stop " + name +
           ", move its data directory away, run `conclavectl member replace " + name + "` against " + leader + ", and start " +
           name + " with the present members in its options";
  return "the backup or a peer reaches log entry " + to_string(member.known_commit) + ", but this member only " +
         to_string(own.index) +
         ", and no voter that responds has it, as after a rollback of the disks; start all members, and run "
         "`conclavectl recover` to go on from the newest copy";
}

}  // namespace

Step Excluded::on(Context& member, const Begin&) {
  member.wait_as(member.closed_view(view_), "contacting the other members");
  view_.report.copies = member.waiting->report.copies;
  if (!view_.membership.members.empty()) member.follow(view_.membership);
  return probe(member);
}

Step Excluded::probe(Context& member) const {
  if (member.has_order()) {
    member.peers = member.contacts(answers_);
    return obey(member, view_.data());
  }
  std::vector<ListedMember> known = member.contacts();
  known.insert(known.end(), member.left_behind.begin(), member.left_behind.end());
  for (ListedMember& caller : member.caller_addresses()) known.push_back(std::move(caller));
  known.append_range(evidence::addresses_in(view_.membership));
  return member.probe(peers_to_ask(member.self.name, known, answers_));
}

Step Excluded::on(Context& member, const Done<action::Probe>& event) {
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  answers_ = *event.outcome;
  const StateCopy& own = view_.data();
  if (member.learn(view_, {answers_})) return member.remember();
  const auto leader = std::ranges::find_if(
      answers_, [&](const PeerAnswer& answer) { return answer.leads() && is_same_history(answer.report->history, own.history); });
  if (!member.rival || !member.rival->is_unconfirmed || leader == answers_.end()) return decide(member);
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
  return decide(member);
}

Step Excluded::decide(Context& member) {
  const Verdict found =
      judge(view_, {.answers = answers_, .known = member.rival, .known_commit = member.known_commit, .rollback = rollback_});
  if (gives_up(found)) {
    member.peers = member.contacts(answers_);
    return GivingUp{found, view_.data()};
  }
  if (std::holds_alternative<verdict::Exit>(found)) return member.cannot_go_on(why_);
  if (const auto* wait = std::get_if<verdict::Wait>(&found)) member.announce(wait->reason);
  if (const auto* rollback = std::get_if<verdict::RolledBack>(&found)) {
    rollback_ = *rollback;
    member.announce(advice_after_rollback(member, *rollback, view_.data()));
  }
  resumes_ = std::holds_alternative<verdict::Serve>(found);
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
