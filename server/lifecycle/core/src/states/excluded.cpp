#include "states.hpp"

namespace conclave::lifecycle {

Step Excluded::on(Context& member, const Begin&) {
  member.wait_as(member.closed_view(view_), "contacting the other members");
  view_.report.copies = member.waiting->report.copies;
  return probe(member);
}

Step Excluded::probe(Context& member) const {
  if (member.has_order()) return obey(member, view_.report.copies.front());
  std::vector<ListedMember> known = known_members(member.config, member.self);
  for (ListedMember& caller : member.caller_addresses()) known.push_back(std::move(caller));
  return member.probe(peers_to_ask(directory_in(view_), known, answers_));
}

Step Excluded::on(Context& member, const Done<action::Probe>& event) {
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  answers_ = *event.outcome;
  return member.learn(view_.report.copies.front(), copies_in(answers_)) ? member.remember() : judge(member);
}

Step Excluded::on(Context& member, const Done<action::Remember>& event) {
  member.remembered(event.outcome);
  return judge(member);
}

Step Excluded::judge(Context& member) {
  OwnDirectory own = directory_in(view_);
  if (member.rival) own.copy.successor_revision = member.rival->successor_revision;
  const rejoin::Step step = judge_directory(own, answers_);
  if (gives_up(step)) return GivingUp{step, own.copy};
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
