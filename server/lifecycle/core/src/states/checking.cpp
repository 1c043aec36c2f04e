#include <algorithm>
#include "states.hpp"

namespace conclave::lifecycle {
namespace {

void wait_as_starting(Context& member, const std::string& reason) {
  OwnView view = member.unread_view();
  view.report.starting = true;
  member.wait_as(std::move(view), reason);
}

Step read_closed_data(Context& member) {
  wait_as_starting(member, "reading its data, which a recovery may have replaced");
  return action::ReadData{};
}

}  // namespace

Step Checking::on(Context& member, const Begin&) {
  member.self.incarnation = unknown_incarnation;
  if (member.is_replaced()) return read_closed_data(member);
  wait_as_starting(member, "loading its data");
  return action::Load{};
}

Step Checking::on(Context& member, const Done<action::Load>& event) {
  if (!event.outcome) return after_failure(member, event.outcome.error());
  view_.membership = *event.outcome;
  member.follow(view_.membership);
  return member.probe(member.contacts());
}

Step Checking::on(Context& member, const Done<action::Probe>& event) {
  if (event.outcome) others_ = copies_in(*event.outcome);  // else opening the ports reports the certificate error
  // An ordinary restart beside a leader does not wait for the backup.
  const auto serves = [&](const StateCopy& copy) { return copy.cluster == member.self.cluster && copy.serves; };
  if (std::ranges::any_of(others_, serves)) return decide(member);
  return action::FindSuccessors{view_.membership};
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

/// Only applying the log shows which timeline this is, but that doubles the time of a start.
Step Checking::decide(Context& member) const {
  const raft::Timeline& timeline = view_.membership.timeline;
  const StateCopy loaded{.cluster = member.self.cluster, .recovered = timeline.recovered, .branch = timeline.branch};
  const std::optional<Rival> rival = find_rival(loaded, others_);
  if (rival && rival->replaces()) return read_closed_data(member);
  return Serving();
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
