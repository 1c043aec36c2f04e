#include "conclave/locksmith_fleet/served_reboot.hpp"
#include "conclave/recipes_core/election.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/rw_lock.hpp"
#include "conclave/recipes_core/semaphore.hpp"
#include "handlers.hpp"

namespace conclave::gateway::served {

namespace fleet = locksmith::fleet;

namespace {

api::Participant participant_of(const core::Seat& seat, bool shared = false) {
  api::Participant made;
  made.set_owner(seat.record.owner);
  made.set_note(seat.record.note);
  made.set_lease(signed_of(seat.lease));
  made.set_token(signed_of(seat.token));
  made.set_shared(shared);
  made.set_weight(count32(seat.record.weight));
  made.set_value(seat.record.value.value_or(""));
  return made;
}

api::RebootSlot slot_of(const fleet::RebootHolding& holding) {
  api::RebootSlot slot;
  slot.set_guard(guard_text(holding.guard));
  slot.set_token(signed_of(holding.token()));
  slot.set_machine(holding.record.machine);
  slot.set_boot(holding.record.boot);
  slot.set_owner(holding.record.host);
  slot.set_reason(holding.record.reason);
  return slot;
}

Result<void> check_fields(std::string_view kind, const api::AcquireRequest& request) {
  const bool is_semaphore = kind == core::kind::semaphore;
  if (is_semaphore && request.slots() == 0) return fail(Errc::invalid_argument, "slots must be at least 1");
  if (!is_semaphore && (request.slots() != 0 || request.weight() != 0))
    return fail(Errc::invalid_argument, "only a semaphore has slots and weight");
  if (request.weight() > request.slots())
    return fail(Errc::invalid_argument, "weight is greater than slots, so the wait would never end");
  if (request.shared() && kind != core::kind::rw_lock) return fail(Errc::invalid_argument, "only a read-write lock can be shared");
  if (!request.value().empty() && kind != core::kind::election) return fail(Errc::invalid_argument, "only an election has a value");
  return {};
}

core::Election election_of(const RecipeCall& call, const std::string& name) {
  return {call.hub(), {}, core::directory_of(core::kind::election, name), {}};
}

fleet::RebootLock reboot_lock_of(const RecipeCall& call, const std::string& name, const fleet::Machine& machine = {}) {
  return {std::make_shared<core::Hub>(*call.store, core::ServedRequest()), call.attempt.keeper(), name, machine, 1};
}

}  // namespace

Served<api::Hold> acquire(std::string_view kind, RecipeCall& call, const api::AcquireRequest& request) {
  if (auto valid = check_fields(kind, request); !valid) co_return fail(valid.error());
  const core::served::HoldRequest wanted{
      kind, request.name(), request.note(), request.shared(), request.slots(), std::max(request.weight(), 1U), request.value()};
  const Result<Guard> guard = co_await core::served::acquire(call.attempt, wanted);
  if (!guard) co_return fail(guard.error());
  api::Hold hold;
  hold.set_guard(guard_text(*guard));
  hold.set_token(signed_of(guard->create_revision));
  hold.set_warning(call.store->warning());
  co_return hold;
}

Served<api::ReleaseResponse> release(std::string_view kind, RecipeCall& call, const api::ReleaseRequest& request) {
  const std::string directory = core::directory_of(kind, request.name());
  api::ReleaseResponse response;
  if (!request.guard().empty() || request.request_id().empty() || kind == core::kind::partition) {
    const Result<Guard> guard = guard_of(request.guard());
    if (!guard) co_return fail(guard.error());
    const Result<bool> released = co_await core::served::release(call.attempt, directory, *guard);
    response.set_found(true);
    co_return released.transform([&](bool) { return response; });
  }
  const core::RwLock lock(nullptr, {}, directory, {});
  std::vector<std::string> directories(1, kind == core::kind::rw_lock ? lock.writers().enter : directory);
  if (kind == core::kind::rw_lock) directories.push_back(lock.readers().enter);
  std::optional<Error> no_room;  // which does not matter if the place is in the other directory
  for (const std::string& each : directories) {
    const Result<bool> found = co_await core::served::cancel(call.attempt, each);
    if (!found && found.error().code != Errc::no_space) co_return fail(found.error());
    if (!found) no_room = found.error();
    if (found.value_or(false)) response.set_found(true);
  }
  if (no_room && !response.found()) co_return fail(*no_room);
  co_return response;
}

Served<api::ShowResponse> show(std::string_view kind, RecipeCall& call, const api::NameRequest& request) {
  api::ShowResponse response;
  if (kind == core::kind::semaphore) {
    const core::Semaphore semaphore(call.hub(), {}, core::key_of(kind, request.name()), {}, 0);
    const Result<core::SemaphoreView> view = co_await semaphore.view(call.attempt.call);
    if (!view) co_return fail(view.error());
    for (const core::Seat& seat : view->holders) *response.add_holders() = participant_of(seat);
    for (const core::Seat& seat : view->waiters) *response.add_waiters() = participant_of(seat);
    response.set_slots(count32(view->slots));
    co_return response;
  }
  const core::RwLock lock(call.hub(), {}, core::directory_of(kind, request.name()), {});  // the others are one with only writers
  const Result<std::vector<core::Seat>> seats = co_await lock.seats(call.attempt.call);
  if (!seats) co_return fail(seats.error());
  bool only_readers = true;
  for (const core::Seat& seat : *seats) {
    const bool shared = kind == core::kind::rw_lock && seat.key.starts_with(lock.readers().enter);
    only_readers = only_readers && shared;
    *(only_readers || response.holders().empty() ? response.add_holders() : response.add_waiters()) = participant_of(seat, shared);
  }
  co_return response;
}

Served<api::Empty> proclaim(RecipeCall& call, const api::ProclaimRequest& request) {
  const Result<Guard> guard = guard_of(request.guard());
  if (!guard) co_return fail(guard.error());
  if (request.has_write_id())
    if (auto valid = identify_write(call, request.write_id()); !valid) co_return fail(valid.error());
  const Result<bool> done = co_await election_of(call, request.name()).proclaim_as(*guard, request.value(), call.attempt.call);
  co_return emptied(done);
}

ServedStream observe(RecipeCall& call, const api::NameRequest& request) {
  core::Waiting waiting(*call.store, call.attempt.call);
  const auto on_leader = [publish = call.publish, end = waiting.promise()](const Result<std::optional<core::Seat>>& leader) {
    if (!leader) return end->set(fail(leader.error()));
    publish([seat = *leader] {
      auto response = std::make_unique<api::ObserveResponse>();
      if (seat) *response->mutable_leader() = participant_of(*seat);
      return response;
    });
  };
  election_of(call, request.name()).observe(on_leader, call.attempt.call.stop);
  co_return co_await waiting.wait();
}

Served<api::RebootSlot> acquire_reboot_slot(RecipeCall& call, const api::AcquireRebootSlotRequest& request) {
  const fleet::RebootRequest wanted{
      request.name(), {request.machine(), request.boot(), call.attempt.owner}, std::max(request.slots(), 1U), request.reason()};
  if (auto valid = fleet::check_machine_id(request.machine()); !valid) co_return fail(valid.error());
  if (auto valid = fleet::check_reboot_slots(wanted.slots); !valid) co_return fail(valid.error());
  if (request.boot().empty()) co_return fail(Errc::invalid_argument, "boot is missing");
  const Result<fleet::RebootHolding> holding = co_await fleet::acquire_reboot_slot(call.attempt, wanted);
  co_return holding.transform(slot_of);
}

Served<api::Empty> release_reboot_slot(RecipeCall& call, const api::ReleaseRebootSlotRequest& request) {
  if (auto valid = fleet::check_machine_id(request.machine()); !valid) co_return fail(valid.error());
  if (request.boot().empty() && !request.evict()) co_return fail(Errc::invalid_argument, "boot is missing");
  const fleet::RebootLock lock = reboot_lock_of(call, request.name(), {request.machine(), request.boot(), {}});
  auto releasing = request.evict() ? lock.evict(request.machine(), call.attempt.call) : lock.release(call.attempt.call);
  const Result<bool> done = co_await std::move(releasing);
  co_return emptied(done);
}

Served<api::RebootGroup> show_reboot_group(RecipeCall& call, const api::NameRequest& request) {
  const Result<fleet::RebootView> view = co_await reboot_lock_of(call, request.name()).view(call.attempt.call);
  if (!view) co_return fail(view.error());
  api::RebootGroup group;
  for (const fleet::RebootHolding& holding : view->holders) *group.add_holders() = slot_of(holding);
  for (const core::Seat& seat : view->waiters) *group.add_waiters() = participant_of(seat);
  group.set_slots(count32(view->budget.slots));
  group.set_paused(view->budget.paused);
  co_return group;
}

}  // namespace conclave::gateway::served
