#include "states.hpp"

namespace conclave::lifecycle {

Step Damaged::exit(const Context& member) const { return has_served_ ? member.cannot_go_on(why_) : member.cannot_start(why_); }

Step Damaged::on(Context& member, const Begin&) {
  member.order.reset();
  const bool is_own = !member.owner || member.owner->name == member.self.name;
  if (!is_own || member.contacts().empty()) return exit(member);
  return action::InspectDamage{};
}

Step Damaged::on(Context& member, const Done<action::InspectDamage>& event) {
  if (!event.outcome) return exit(member);
  if (!directory_) {
    member.log.warning("damage found", {{"what", why_.context}});
    member.self.incarnation = unknown_incarnation;
    member.wait_as({.report = {.state = MemberState::damaged, .obstacle = "its data is damaged; run `conclavectl doctor`"}},
                   "its data is damaged (" + why_.context + ")");
  }
  directory_ = {member.self.name, member.self.cluster, event.outcome->recent_rejoins, event.outcome->has_room};
  return member.probe(member.contacts(answers_), directory_->recent_rejoins < engine::damage_per_day_max);
}

Step Damaged::on(Context& member, const Done<action::Probe>& event) {
  constexpr int hopeless_rounds_max = 20;  // after a power cut the others are starting too
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  answers_ = *event.outcome;
  const Verdict step = plan_.next(*directory_, answers_);
  if (gives_up(step)) return GivingUp{.how = step, .damage = why_.context};
  const std::string damage = "its data is damaged (" + why_.context + ")";
  if (const auto* wait = std::get_if<verdict::Wait>(&step)) {
    hopeless_rounds_ = 0;
    member.announce(damage + "; " + wait->reason);
  } else if (++hopeless_rounds_ <= hopeless_rounds_max) {
    member.waiting->report.waits_for = damage + ", and no sound majority responds";
  } else {
    member.log.error("damage could not be mended",
                     {{"what", "no majority of the other voters responds with sound data; the files are kept"}});
    return exit(member);
  }
  return action::Pause{member.config.election_timeout / 2};
}

Step Damaged::on(Context&, const Done<action::Pause>&) { return action::InspectDamage{}; }

}  // namespace conclave::lifecycle
