#include <utility>

#include "states.hpp"

namespace conclave::lifecycle {

Step after_failure(const Context& member, const Error& why) {
  if (why.code == Errc::corruption) return Damaged(why, false);
  return member.cannot_start(why);
}

Step Inspecting::on(Context& member, const Begin&) {
  member.stop_waiting();
  member.self = identity_of(member.config);
  member.owner.reset();
  return action::Inspect{};
}

Step Inspecting::on(Context& member, const Done<action::Inspect>& event) {
  const Config& config = member.config;
  if (!event.outcome) return after_failure(member, event.outcome.error());
  const auto& owner = member.owner = event.outcome->owner;
  member.set_aside = event.outcome->set_aside;
  member.self = identity_of(config, owner ? &*owner : nullptr);
  // Opening the directory of another member says what differs.
  if (owner && (owner->name != member.self.name || owner->token != member.self.token)) return Serving();
  const auto rival = decode_rival(event.outcome->rival_note);
  if (!rival) return after_failure(member, rival.error());
  if (!owner || !member.is_replaced()) member.rival = owner ? *rival : std::nullopt;

  if (!std::exchange(member.has_inspected, true) && owner && config.recover_from.name == member.self.name) {
    if (event.outcome->is_recovery_id_used) {
      member.log.warning("--recover-from is not used: this member has seen that --recovery-id before; a new recovery needs another",
                         {{"id", config.recovery_id}});
    } else {
      member.order = Order{.reason = "--recover-from"};
    }
  }
  if (member.has_order() && member.order->kind == Order::Kind::recover) return Recovering();
  if (!owner) return config.mode == StartMode::members ? State(Empty()) : State(Joining());
  if (!config.restore_from.empty()) member.log.info("--restore-from is not used: this member has data");
  if (config.mode == StartMode::members) return Checking();
  if (!member.is_replaced()) return Serving();
  return member.cannot_start(
      {Errc::wrong_cluster,
       "a recovery has replaced this member's timeline; start it with --members, and run `conclavectl doctor`"});
}

}  // namespace conclave::lifecycle
