#include <utility>
#include "conclave/base/assert.hpp"
#include "states.hpp"

namespace conclave::lifecycle {

Step obey(Context& member, const StateCopy& own) {
  if (member.order.value().kind == Order::Kind::recover) return Inspecting();
  CONCLAVE_ASSERT(member.order->given_up == own.history.cluster);
  return GivingUp{.how = verdict::SetAside{std::exchange(member.order, std::nullopt)->reason}, .copy = own, .is_ordered = true};
}

/// A member that has accepted an order carries it out even if it knows no peer. It then names itself, and waits to be called.
action::RecordPeers GivingUp::note(const Context& member) const {
  action::RecordPeers request = member.record_peers();
  if (is_ordered && request.peers_note.empty())
    request.peers_note = encode_peers({member.self.name, member.self.token, {{member.self.name, member.config.peer_address}}});
  return request;
}

Step GivingUp::on(Context& member, const Begin&) const {
  CONCLAVE_ASSERT(gives_up(how) && (copy.has_value() || !damage.empty()));
  action::RecordPeers request = note(member);
  if (request.peers_note != member.peers_note) return request;
  return on(member, Done<action::RecordPeers>{});
}

Step GivingUp::on(Context& member, const Done<action::RecordPeers>& event) const {
  // With no note at all, the emptied directory would look like that of a first start, which only --members makes safe.
  const bool has_note = !(event.outcome ? note(member).peers_note : member.peers_note).empty();
  if (!has_note && !member.config.start.waits_for_all)
    return member.cannot_start(event.outcome
                                   ? Error{Errc::wrong_member, "this member keeps its data, because it knows no peer to join"}
                                   : event.outcome.error());
  member.stop_waiting();
  const auto* aside = std::get_if<verdict::SetAside>(&how);
  const std::string reason =
      (copy ? "" : "it is damaged, and ") + (aside != nullptr ? aside->reason : std::get<verdict::Discard>(how).reason);
  if (aside != nullptr) {
    member.log.warning("setting the data aside to join again", {{"why", reason}, {"to", member.config.data_dir + "/set-aside"}});
  } else {
    member.log.warning("discarding the data to join again", {{"why", reason}, {"data", member.config.data_dir}});
  }
  action::GiveUp request{aside != nullptr, copy, damage};
  if (request.copy && member.rival && !member.rival->is_unconfirmed)
    request.copy->successor_revision = member.rival->successor_revision;
  return request;
}

Step GivingUp::on(Context& member, const Done<action::GiveUp>& event) const {
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  if (!copy) return action::Exit{action::Exit::Kind::restart};
  return Inspecting();
}

}  // namespace conclave::lifecycle
