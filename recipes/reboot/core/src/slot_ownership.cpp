#include "conclave/locksmith_core/slot_ownership.hpp"

#include <algorithm>

#include "mutants.hpp"

namespace conclave::locksmith {

bool SlotOwnership::is_own(const SlotView& slot, Revision noted) const {
  return slot.token == noted || slot.claim.host.empty() || is_here(slot.claim) || slot.claim.boot == machine_.boot;
}

std::string SlotOwnership::hold_in(const GroupView& view) const {
  const SlotView* const slot = slot_of(view, machine_.machine);
  if (slot == nullptr || !slot->claim.is_hold(machine_.boot) || mutants::use_operators_slot) return {};
  const auto wish = std::ranges::find(view.wishes, machine_.machine, &WishView::machine);
  if (wish != view.wishes.end() && wish->wish.overrides_hold) return {};
  const Claim& claim = slot->claim;
  return "locked" + (claim.by.empty() ? "" : " by " + claim.by) + (claim.reason.empty() ? "" : ": " + claim.reason);
}

const SlotView* SlotOwnership::own_slot(const GroupView& view, Revision noted) const {
  const SlotView* const slot = slot_of(view, machine_.machine);
  if (slot != nullptr && is_own(*slot, noted) && hold_in(view).empty()) return slot;
  return left_behind_ ? &left_behind_->slot : nullptr;
}

bool SlotOwnership::may_be_auto_released(const SlotView& slot, const GroupView& view) const {
  const MachineView* const own = machine_of(view, slot.claim.machine);
  // A slot that was left behind has no registration that could be renewed.
  return slot.claim.auto_release && left_behind(slot.token) == nullptr && (own == nullptr || !own->presence);
}

std::optional<Event> SlotOwnership::read(const GroupView& view, const Life& life) {
  const SlotView* const own = own_slot(view, life.journal().token);
  const SlotView* const any = slot_of(view, machine_.machine);
  other_slot_.clear();
  if (any != nullptr && !is_own(*any, life.journal().token))
    other_slot_ = "a slot was taken under this machine's id by host '" + any->claim.host + "' (boot " + any->claim.boot +
                  "); if that is this machine's previous name, release the slot with `locksmithctl unlock`";
  seen_ = own == nullptr ? SlotView() : *own;
  if (own != nullptr && (own != any || !was_released(own->token)))
    return happened::SlotSeen{own->token, own->claim.is_hold(machine_.boot) ? machine_.boot : own->claim.boot,
                              own->claim.is_daemons(), own->claim.reason};
  if (own == nullptr && !life.slot().is_zero() && view.revision >= life.slot()) return happened::SlotGone{};
  return std::nullopt;
}

void SlotOwnership::search(const std::vector<SlotInGroup>& all, Revision noted) {
  needs_search_ = false;
  left_behind_.reset();
  doubtful_slot_.clear();
  for (const SlotInGroup& one : all) {
    const Claim& claim = one.slot.claim;
    const bool same_id = claim.machine == machine_.machine;
    if (same_id && one.group == group_) continue;  // read() covers that
    const bool is_noted = one.slot.token == noted;
    const bool from_daemon = same_id && claim.is_daemons();
    if ((is_noted && (same_id || is_here(claim))) || (from_daemon && claim.boot == machine_.boot)) {
      left_behind_ = one;
      return;
    }
    if (is_noted || (from_daemon && is_here(claim)))
      doubtful_slot_ = "group '" + one.group + "' has a slot of machine " + claim.machine + " on host '" + claim.host +
                       "' that may belong to this machine; if so, release it with: locksmithctl -group " + one.group + " evict " +
                       claim.machine + " --force";
  }
}

const SlotOwnership::SlotInGroup* SlotOwnership::left_behind(Revision token) const {
  return left_behind_ && left_behind_->slot.token == token ? &*left_behind_ : nullptr;
}

void SlotOwnership::on_released(Revision token) {
  released_ = std::max(released_, token);
  if (left_behind(token) == nullptr) return;
  left_behind_.reset();
  needs_search_ = true;
}

void SlotOwnership::on_revision(Revision revision, bool is_other_cluster) {
  if (is_other_cluster || released_ > revision) released_ = {};
}

}  // namespace conclave::locksmith
