#include "conclave/locksmith_fleet/served_reboot.hpp"

#include "conclave/recipes_core/end_request.hpp"
#include "queueing.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

/// The write that takes a slot is guarded by the place. So once the place is gone, the machine has its slot or never gets one.
Task<Result<RebootHolding>> take_slot(served::Attempt attempt, RebootLock lock, std::string place, std::string reason) {
  Result<RebootHolding> held = co_await lock.acquire(reason, 0, attempt.call);
  if (!held && !served::ends_wait(held.error().code)) co_return held;
  const Result<Reply> removed = co_await served::end_request(attempt, Txn(), place);
  const auto in_doubt = [](const Error& why) {
    return fail(Errc::unknown_outcome, "the machine may have its slot: " + why.message());
  };
  if (!removed && removed.error().code != Errc::no_space) co_return held ? in_doubt(removed.error()) : fail(removed.error());
  if (held) co_return held;
  const Result<std::optional<RebootHolding>> mine = co_await lock.mine(attempt.without_deadline());
  if (!mine) co_return in_doubt(mine.error());
  if (*mine) co_return **mine;
  if (!removed) co_return fail(removed.error());
  if (held.error().code == deadline_passed) co_return fail(request_ended, "not acquired: " + held.error().context);
  co_return served::not_acquired(held.error());
}

}  // namespace

Task<Result<RebootHolding>> acquire_reboot_slot(served::Attempt attempt, RebootRequest request) {
  const Result<HubPtr> hub = attempt.hub_for(queue_prefix(Group(nullptr, {}, request.group), 0));
  if (!hub) co_return fail(hub.error());
  const RebootLock lock(*hub, attempt.keeper(), request.group, request.machine, request.slots);
  const served::Wait wait{(*hub)->served()->place};
  Result<RebootHolding> held = co_await take_slot(attempt, lock, wait.place, request.reason);
  if (!held) attempt.note_failure(held.error(), wait);
  co_return held;
}

}  // namespace conclave::locksmith::fleet
