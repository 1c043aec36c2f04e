#include <algorithm>
#include "conclave/engine/ancestry.hpp"
#include "states.hpp"

namespace conclave::lifecycle {
namespace {

void wait_as_starting(Context& member, const std::string& reason) {
  OwnView view = member.unread_view();
  view.report.starting = true;
  member.wait_as(std::move(view), reason);
}

Step read_closed_data(Context& member) {
  wait_as_starting(member, "reading its data, which another history may have replaced");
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
  const raft::Membership& membership = event.outcome->membership;
  view_ = {
      member.self,
      {.copies = {{.history = engine::history_of(member.self.cluster, membership.timeline), .term = event.outcome->last_term}}},
      membership};
  view_.self.incarnation = event.outcome->incarnation;
  member.follow(view_.membership);
  return member.probe(member.contacts());
}

Step Checking::on(Context& member, const Done<action::Probe>& event) {
  if (event.outcome) answers_ = *event.outcome;  // else opening the ports reports the certificate error
  // An ordinary restart beside a leader does not wait for the backup.
  const auto leads = [&](const PeerAnswer& answer) {
    return data_in(answer) != nullptr && answer.report->leads && is_same_history(*data_in(answer), view_.data());
  };
  if (std::ranges::any_of(answers_, leads)) return decide(member);
  return action::FindSuccessors{view_.membership, true};
}

Step Checking::on(Context& member, const Done<action::FindSuccessors>& event) {
  if (event.outcome) {
    backup_ = *event.outcome;
  } else {
    member.log.warning("backup",
                       {{"warning", "starting without knowing whether it shows a successor: " + event.outcome.error().context}});
  }
  return decide(member);
}

/// Only applying the log shows what the data holds. That doubles the time of a start, so it is done only if the data stays closed.
Step Checking::decide(Context& member) const {
  const Sightings seen{.answers = answers_, .backup = backup_, .known = member.rival};
  member.known_commit = known_commit_in(view_, seen);
  const std::optional<Rival> rival = find_rival(view_, seen);
  if (rival && rival->replaces()) return read_closed_data(member);
  return Serving();
}

Step Checking::on(Context& member, const Done<action::ReadData>& event) {
  if (!event.outcome) return after_failure(member, event.outcome.error());
  if (*event.outcome) member.self.incarnation = (*event.outcome)->self.incarnation;
  view_ = member.closed_view(*event.outcome);
  if (member.learn(view_, {answers_, backup_})) return member.remember();
  return on(member, Done<action::Remember>{});
}

Step Checking::on(Context& member, const Done<action::Remember>& event) {
  member.remembered(event.outcome);
  if (!member.is_replaced()) return Serving();
  return Excluded(view_, {Errc::wrong_cluster, "another history has replaced this member's timeline"});
}

}  // namespace conclave::lifecycle
