#include "lock.hpp"

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <utility>

#include "commands.hpp"
#include "conclave/command_line/text.hpp"
#include "machine_names.hpp"
#include "polling.hpp"

namespace conclave::locksmith::ctl {
namespace {

/// Nothing unless the machine's daemon is reporting.
std::optional<Presence> presence_in(const GroupView& view, const std::string& id) {
  const MachineView* const machine = machine_of(view, id);
  return machine == nullptr ? std::nullopt : machine->presence;
}

bool is_in_stage(const GroupView& view, const std::string& id, std::initializer_list<Stage> stages) {
  const std::optional<Stage> stage = presence_in(view, id).and_then(reported_stage);
  return stage && std::ranges::contains(stages, *stage);
}

bool has_reboot_command_request(const GroupView& view, const std::string& id) {
  const WishView* const wish = wish_of(view, id);
  return wish != nullptr && wish->wish.overrides_hold;
}

/// Why no slot can keep the machine up now; empty if one can. Unlike is_past_pausing(), it passes a machine that is back from its
/// reboot, which an operator may need to repair.
std::string why_past_stopping(const GroupView& view, const std::string& id) {
  const MachineView* const machine = machine_of(view, id);
  if (machine == nullptr) return {};
  if (is_in_stage(view, id, {Stage::rebooting})) return "it is already rebooting";
  if (is_in_stage(view, id, {Stage::acting})) return "it is running an action: " + machine->presence.value_or(Presence{}).action;
  const SlotView* const slot = slot_of(view, id);
  if (machine->presence || slot == nullptr) return {};
  if (!machine->has_daemon) return slot->claim.by_hand ? "" : "it has taken a slot through FleetLock, and may be rebooting";
  const bool is_used = slot->claim.is_daemons() || has_reboot_command_request(view, id);
  return is_used ? "it has a slot and is not reporting, so it may be rebooting" : "";
}

/// Which machine is meant: this one, or another whose host and boot the group may know.
Claim claim_by_hand(Session& session, const GroupView& view, const std::string& id, const LockRequest& request) {
  Claim claim = session.self().value_or(Claim{});
  if (claim.machine != id) {
    const MachineView* const known = machine_of(view, id);
    claim = {};
    claim.machine = id;
    claim.host = known == nullptr ? "" : known->host;
    claim.boot = presence_in(view, id).value_or(Presence{}).boot;
  }
  claim.reason = request.reason.empty() ? "requested by " + session.by() : request.reason;
  claim.by = session.by();
  claim.priority = request.priority;
  claim.by_hand = true;
  return claim;
}

struct LockOutcome {
  Attempt attempt{};
  bool took_over = false;  ///< from the machine's daemon
  bool undoes_drain = false;
  bool withdrew_request = false;
  std::string too_late{};  ///< why the machine goes down all the same
};

/// Makes the slot count, and finds out what the daemon does about it. `before` is from before the slot was taken.
Result<void> settle_lock(Session& session, const GroupView& before, const std::string& id, LockOutcome& outcome) {
  auto view = session.group().status(session.wait());
  if (!view) return fail(view.error());
  // That request would pass this slot, although the operator's later word is to stay up.
  if (has_reboot_command_request(*view, id)) {
    const auto withdrawn = session.group().cancel_reboot(id, session.by(), session.wait());
    if (!withdrawn) return fail(withdrawn.error());
    outcome.withdrew_request = *withdrawn;
  }
  const bool obeys = presence_in(*view, id).value_or(Presence{}).version >= actions_version;
  const auto is_preparing = [&](const GroupView& current) {
    return is_in_stage(current, id, {Stage::admitting, Stage::draining, Stage::warning, Stage::confirming});
  };
  const auto is_drained = [&](const GroupView& current) {
    return is_in_stage(current, id, {Stage::draining, Stage::warning, Stage::confirming, Stage::undoing});
  };
  const SlotView* const earlier = slot_of(before, id);
  outcome.took_over = obeys && outcome.attempt.had_it && (earlier == nullptr || earlier->claim.is_daemons());
  outcome.undoes_drain = obeys && (is_drained(before) || is_drained(*view));
  // The daemon's last check may have passed just before the slot changed hands.
  if (obeys && is_preparing(*view)) view = await_view(session, daemon_reaction_time, std::not_fn(is_preparing));
  if (!view) return fail(view.error());
  outcome.too_late = why_past_stopping(*view, id);
  if (is_in_stage(*view, id, {Stage::confirming})) outcome.too_late = "its last check before it goes down may have passed already";
  if (is_drained(before) && !presence_in(*view, id)) outcome.too_late = "it has just stopped reporting, so it may be rebooting";
  if (!outcome.too_late.empty()) outcome.undoes_drain = false;
  return {};
}

void print_lock_json(Session& session, const std::string& id, const LockOutcome& outcome) {
  const Attempt& attempt = outcome.attempt;
  const GroupView alone;  // what the slot's state is, only its daemon knows; status asks for that
  const std::string& why_not = outcome.too_late.empty() ? attempt.why_not : outcome.too_late;
  print_json(
      {{"group", session.group_name()},
       {"machine", id},
       {"locked", attempt.slot.has_value()},
       {"already", attempt.had_it},
       {"taken_over", outcome.took_over},
       {"too_late", !outcome.too_late.empty()},
       {"why_not", why_not.empty() ? report::Json(nullptr) : report::Json(why_not)},
       {"holder", attempt.slot ? report::json_of(*attempt.slot, alone, session.viewer(alone.policy)) : report::Json(nullptr)}});
}

void print_lock_text(const std::string& name, const SlotView& slot, const LockOutcome& outcome) {
  const std::string how = outcome.took_over        ? " now holds a slot, which was its daemon's"
                          : outcome.attempt.had_it ? " already holds a slot, since " + terminal::time_text(slot.claim.at)
                                                   : " now holds a slot";
  print(terminal::clean(name) + how + "; fencing token " + to_string(slot.token) + "\n");
  if (outcome.withdrew_request) print("the request of an earlier `locksmithctl reboot` is withdrawn\n");
  if (outcome.undoes_drain) print("its daemon is undoing the drain\n");
}

}  // namespace

int lock_by_hand(Session& session, const LockRequest& request) {
  const auto patience = patience_of(request.wait);
  if (!patience) return report_error(patience.error());
  const auto id = machine_id_of(session, request.name, IfUnknown::expect_to_join);
  if (!id) return report_error(id.error());
  const auto began = std::chrono::steady_clock::now();
  bool has_said_why = patience->timeout == milliseconds(0);
  const auto view = await_view(session, patience->timeout, [&](const GroupView& current) {
    const std::string why = why_past_stopping(current, *id);
    if (!why.empty() && !std::exchange(has_said_why, true)) complain("waiting: " + why);
    return why.empty();
  });
  if (!view) return report_error(view.error());
  const Claim claim = claim_by_hand(session, *view, *id, request);
  const std::string name = name_of_machine(claim);
  LockOutcome outcome{.too_late = why_past_stopping(*view, *id)};
  if (!outcome.too_late.empty()) {
    if (session.json()) print_lock_json(session, *id, outcome);
    return refuse("it is too late to keep " + name + " up: " + outcome.too_late + "; try again later, or use --wait");
  }

  Group group = session.group();
  Wait rest = *patience;
  if (rest.timeout) *rest.timeout -= std::chrono::duration_cast<milliseconds>(std::chrono::steady_clock::now() - began);
  auto attempt = take_slot(group, claim, rest);
  if (!attempt) return report_error(attempt.error());
  outcome.attempt = std::move(*attempt);
  const std::optional<SlotView>& slot = outcome.attempt.slot;
  if (const auto settled = slot ? settle_lock(session, *view, *id, outcome) : Result<void>(); !settled) {
    complain(name + " holds a slot, but it is not known whether it stays up; repeat the command");
    return report_error(settled.error());
  }
  if (session.json()) print_lock_json(session, *id, outcome);
  if (!slot) return refuse("no slot for " + name + ": " + outcome.attempt.why_not);
  if (!outcome.too_late.empty())
    return refuse("it is too late to keep " + name + " up: " + outcome.too_late +
                  "; the slot is yours now, so repeat the command later, or release it");
  if (!session.json()) print_lock_text(name, *slot, outcome);
  if (const auto presence = presence_in(*view, *id); presence && presence->version < actions_version)
    complain("warning: the daemon of " + name +
             " is older, and still reboots with this slot; stop locksmithd there, or upgrade it");
  return exit_ok;
}

}  // namespace conclave::locksmith::ctl
