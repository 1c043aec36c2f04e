#include "conclave/locksmith_fleet/agent.hpp"
#include "requests.hpp"

/// How an agent finds and releases its own slots.
namespace conclave::locksmith::fleet {

using namespace recipes::core;

Task<Result<bool>> Agent::look_behind(Self self, Call call) {
  if (!self->slots_.needs_search()) co_return true;
  Result<std::vector<GroupSlot>> slots = co_await all_slots(self->group_, call);
  if (!slots) co_return fail(std::move(slots.error()));
  std::vector<SlotOwnership::SlotInGroup> all;
  for (GroupSlot& one : *slots) all.push_back({one.group.name(), std::move(one.slot)});
  self->slots_.search(all, self->life_.journal().token);
  co_return true;
}

Detached Agent::release(Self self, todo::Release what) {
  Result<bool> released = false;
  const auto* const behind = self->slots_.left_behind(what.token);
  const bool is_behind = behind != nullptr;
  const Group group = is_behind ? self->group_.sibling(behind->group) : self->group_;
  const std::string machine = is_behind ? behind->slot.claim.machine : self->options_.machine.machine;
  Call call{self->group_.store().now() + seconds(10), self->stop_};
  if (!what.token.is_zero() && self->safeguards_.on_probation) {
    // The next machine must find this one on probation, however soon after the release it dies.
    self->tell();
    released = co_await Registrar::flush(self->registrar_, call);
  }
  if (released && !what.token.is_zero()) {
    ReleaseRequest request;
    request.machine = machine;
    request.boot = self->options_.machine.boot;
    request.deed = what.deed;
    request.by = "locksmithd";
    request.detail = what.detail;
    request.token = what.token;
    request.has_moved = is_behind;
    released = co_await group.release(std::move(request), call);
  }
  if (self->stop_->raised()) co_return;
  if (!released) {
    self->handle(happened::ReleaseFailed{released.error().message()});
    co_return;
  }
  self->slots_.on_released(what.token);
  if (what.deed == Deed::released) self->conditions_.checked = false;
  self->handle(happened::Released{});
  self->look_now();
}

}  // namespace conclave::locksmith::fleet
