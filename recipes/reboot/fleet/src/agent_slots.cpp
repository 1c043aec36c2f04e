#include <algorithm>

#include "conclave/locksmith_fleet/agent.hpp"
#include "requests.hpp"

/// How an agent recognizes, finds and releases its own slots.
namespace conclave::locksmith::fleet {

using namespace recipes::core;

bool Agent::is_here(const Claim& claim) const { return claim.host == options_.machine.host || claim.host == options_.system_host; }

bool Agent::is_noted(const SlotView& slot) const { return !slot.token.is_zero() && slot.token == life_.journal().token; }

bool Agent::is_own(const SlotView& slot) const {
  return is_noted(slot) || slot.claim.host.empty() || is_here(slot.claim) || slot.claim.boot == options_.machine.boot;
}

const SlotView* Agent::own_slot(const GroupView& view) const {
  const SlotView* const slot = slot_of(view, options_.machine.machine);
  if (slot != nullptr && is_own(*slot)) return slot;
  return left_behind_ ? &left_behind_->slot : nullptr;
}

bool Agent::is_left_behind(const Group& group, const SlotView& slot) {
  const Claim& claim = slot.claim;
  const bool same_id = claim.machine == options_.machine.machine;
  if (same_id && group.name() == group_.name()) return false;  // the agent already watches its own group
  if (is_noted(slot) && (same_id || is_here(claim))) return true;
  const bool from_daemon = same_id && claim.by == "locksmithd";
  if (from_daemon && claim.boot == options_.machine.boot) return true;
  if (is_noted(slot) || (from_daemon && is_here(claim)))
    doubtful_slot_ = "group '" + group.name() + "' has a slot of machine " + claim.machine + " on host '" + claim.host +
                     "' that may belong to this machine; if so, release it with: locksmithctl -group " + group.name() + " evict " +
                     claim.machine + " --force";
  return false;
}

/// Searches all groups for a slot left behind. Runs before the first queueing, and again after each such slot is released.
Task<Result<bool>> Agent::look_behind(Self self, Call call) {
  if (self->looked_behind_) co_return true;
  self->doubtful_slot_.clear();
  auto reading = all_slots(self->group_, call);
  Result<std::vector<GroupSlot>> slots = co_await std::move(reading);
  if (!slots) co_return fail(std::move(slots.error()));
  const auto found = std::ranges::find_if(*slots, [&](const GroupSlot& one) { return self->is_left_behind(one.group, one.slot); });
  self->left_behind_ = found == slots->end() ? std::nullopt : std::optional(*found);
  self->looked_behind_ = true;
  co_return true;
}

Detached Agent::release(Self self, todo::Release what) {
  Result<bool> released = false;
  const bool is_behind = self->left_behind_ && self->left_behind_->slot.token == what.token;
  const Group group = is_behind ? self->left_behind_->group : self->group_;
  Call call{self->group_.store().now() + seconds(10), self->stop_};
  if (!what.token.is_zero() && self->safeguards_.on_probation) {
    // The next machine must find this one on probation, however soon after the release it dies.
    self->tell();
    auto flushing = Registrar::flush(self->registrar_, call);
    released = co_await std::move(flushing);
  }
  if (released && !what.token.is_zero()) {
    ReleaseRequest request;
    request.machine = is_behind ? self->left_behind_->slot.claim.machine : self->options_.machine.machine;
    request.boot = self->options_.machine.boot;
    request.deed = what.deed;
    request.by = "locksmithd";
    request.detail = what.detail;
    request.token = what.token;
    request.has_moved = is_behind;
    auto releasing = group.release(std::move(request), call);
    released = co_await std::move(releasing);
  }
  if (released && is_behind) {
    self->left_behind_.reset();
    self->looked_behind_ = false;
  }
  if (self->stop_->raised()) co_return;
  if (!released) {
    self->handle(happened::ReleaseFailed{released.error().message()});
    co_return;
  }
  self->released_ = std::max(self->released_, what.token);
  if (what.deed == Deed::released) self->conditions_.checked = false;
  self->handle(happened::Released{});
  self->look_now();
}

}  // namespace conclave::locksmith::fleet
