#include <algorithm>
#include "states.hpp"

namespace conclave::lifecycle {

Step Checking::on(Context& member, const Begin&) {
  member.self.incarnation = unknown_incarnation;
  return member.probe(member.is_replaced() ? std::vector<ListedMember>() : known_members(member.config, member.self));
}

Step Checking::on(Context& member, const Done<action::Probe>& event) {
  if (event.outcome) others_ = copies_in(*event.outcome);  // else opening the ports reports the certificate error
  // An ordinary restart beside a leader does not wait for the backup.
  const auto serves = [&](const StateCopy& copy) { return copy.cluster == member.self.cluster && copy.serves; };
  if (member.is_replaced() || std::ranges::any_of(others_, serves)) return decide(member);
  return action::FindSuccessors{};
}

Step Checking::on(Context& member, const Done<action::FindSuccessors>& event) {
  if (event.outcome) {
    others_.insert(others_.end(), event.outcome->begin(), event.outcome->end());
  } else {
    member.log.warning("backup",
                       {{"warning", "starting without knowing whether it shows a successor: " + event.outcome.error().context}});
  }
  return decide(member);
}

/// Only the data says which timeline this is and where it came from, but reading it doubles the time of a start.
Step Checking::decide(Context& member) const {
  const StateCopy unread{.cluster = member.self.cluster, .recovered = true, .branch = {.first_revision = Revision(1)}};
  const auto may_replace = [&](const StateCopy& copy) { return shows_replaced(copy, unread); };
  if (!member.is_replaced() && std::ranges::none_of(others_, may_replace)) return Serving();
  member.wait_as(member.unread_view(), "reading its data, which a recovery may have replaced");
  return action::ReadData{};
}

Step Checking::on(Context& member, const Done<action::ReadData>& event) {
  if (!event.outcome) return after_failure(member, event.outcome.error());
  if (*event.outcome) member.self.incarnation = (*event.outcome)->self.incarnation;
  view_ = member.closed_view(*event.outcome);
  if (member.learn(view_.report.copies.front(), others_)) return member.remember();
  return on(member, Done<action::Remember>{});
}

Step Checking::on(Context& member, const Done<action::Remember>& event) {
  member.remembered(event.outcome);
  if (!member.is_replaced()) return Serving();
  return Excluded(view_, {Errc::wrong_cluster, "a recovery has replaced this member's timeline"});
}

}  // namespace conclave::lifecycle
