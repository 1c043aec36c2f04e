#include <utility>

#include "states.hpp"

namespace conclave::lifecycle {
namespace {

/// Without a sound note, the list is all that a member knows until it has loaded its data.
void recall_peers(Context& member, const std::string& text) {
  member.peers_note = text;
  const std::optional<PeersNote> note = decode_peers(text);
  member.peers = note ? note->peers : member.config.members;
  if (!note) return;
  const Owner former{note->name, note->token, {}, {}};
  member.self = identity_of(member.config, &former);
}

void read_recovery_option(Context& member, bool is_used) {
  if (!member.is_forced() && member.config.recover_from.name != member.self.name) return;
  if (member.owner && !is_used) {
    member.order = Order{.reason = member.recovery_option()};
  } else if (member.is_forced()) {
    member.log.warning(
        "--force-new-cluster is not used",
        {{"why", member.owner
                     ? "it acts once; for another recovery run `conclavectl recover`, or first start this member without the option"
                     : "this member has no data"}});
  } else if (member.owner) {
    member.log.warning("--recover-from is not used: this member has seen that --recovery-id before; a new recovery needs another",
                       {{"id", member.config.recovery_id}});
  } else {
    member.log.warning("--recover-from is not used: this member has no data");
  }
}

}  // namespace

Step after_failure(const Context& member, const Error& why) {
  if (why.code == Errc::corruption) return Damaged(why, false);
  return member.cannot_start(why);
}

Step Inspecting::on(Context& member, const Begin&) {
  member.stop_waiting();
  member.self = identity_of(member.config);
  member.owner.reset();
  member.left_behind.clear();
  member.known_commit = {};
  return action::Inspect{};
}

Step Inspecting::on(Context& member, const Done<action::Inspect>& event) {
  const Config& config = member.config;
  if (!event.outcome) return after_failure(member, event.outcome.error());
  recall_peers(member, event.outcome->peers_note);
  if (event.outcome->damage) return Damaged(*event.outcome->damage, false);
  const auto& owner = member.owner = event.outcome->owner;
  member.set_aside = event.outcome->set_aside;
  if (owner) member.self = identity_of(config, &*owner);
  // Opening the directory of another member says what differs.
  if (owner && (owner->name != member.self.name || owner->token != member.self.token)) return Serving();
  const auto rival = evidence::decode_rival(event.outcome->rival_note);
  if (!rival) return after_failure(member, rival.error());
  if (!owner || !member.is_replaced()) member.rival = owner ? *rival : std::nullopt;

  if (!std::exchange(member.has_inspected, true)) read_recovery_option(member, event.outcome->is_recovery_id_used);
  if (member.has_order() && member.order->kind == Order::Kind::recover) return Recovering();
  if (owner) {
    if (!config.restore_from.empty()) member.log.info("--restore-from is not used: this member has data");
    return Checking();
  }
  // The data that this directory is about to get is not what the operator meant to recover from.
  if (!config.recovery_id.empty()) return action::UseRecoveryId{};
  return on(member, Done<action::UseRecoveryId>{});
}

/// A member that has given up its data must not do again what its options once meant, such as founding a cluster alone.
Step Inspecting::on(Context& member, const Done<action::UseRecoveryId>& event) {
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  return Empty(!member.config.start.waits_for_all && member.peers_note.empty());
}

}  // namespace conclave::lifecycle
