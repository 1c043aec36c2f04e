#include "recipes/cancel_program.hpp"

#include "conclave/locksmith_fleet/reboot_lock.hpp"
#include "conclave/recipes_core/barrier.hpp"
#include "conclave/recipes_core/election.hpp"
#include "conclave/recipes_core/multi_lock.hpp"
#include "conclave/recipes_core/mutex.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/partitions.hpp"
#include "conclave/recipes_core/registration.hpp"
#include "conclave/recipes_core/rw_lock.hpp"
#include "conclave/recipes_core/semaphore.hpp"
#include "conclave/recipes_core/update.hpp"
#include "engine/engine_cluster.hpp"

namespace conclave::sim {

using namespace recipes::core;
using locksmith::fleet::RebootHolding;
using locksmith::fleet::RebootLock;

namespace {

const QueueKeys hasty_queue{directory_of("queue", "hasty")};

/// Whether a key may outlive all calls: a record, an item that no consumer holds, or the marker of a write that was taken back.
bool may_stay(const std::string& key) {
  if (key.starts_with("/conclave/gone/") || key.find("//") == std::string::npos) return true;
  if (key.starts_with(key_of(kind::reboot, "a") + "//history/")) return true;
  return key.starts_with(hasty_queue.directory) && !key.starts_with(hasty_queue.claims()) && !key.starts_with(hasty_queue.line()) &&
         !key.starts_with(hasty_queue.sweepers());
}

Task<Result<std::vector<Op>>> write_something(Update::Values) { co_return std::vector<Op>(1, PutOp{"updated", "1"}); }
Task<Result<bool>> do_nothing(PlacePtr, std::shared_ptr<Signal>) { co_return true; }

}  // namespace

CancelProgram::CancelProgram(EngineWorld& shared, SimClient& client, std::shared_ptr<CancelWorld> common)
    : shared_(shared),
      common_(std::move(common)),
      prng_(shared.world.stream(12000 + client.endpoint())),
      life_(shared, client, milliseconds(2000 + prng_.below(6000))),
      queue_(life_.hub, life_.keeper, hasty_queue.directory) {}

void CancelProgram::start() {
  for (const auto step :
       {&CancelProgram::use_locks, &CancelProgram::use_locks, &CancelProgram::use_gates, &CancelProgram::use_reboot_lock,
        &CancelProgram::use_members, &CancelProgram::manage_queue, &CancelProgram::consume})
    act(step);
}

/// Ends after 0.1 ms to 2 s, each order of magnitude about as often.
Call CancelProgram::hasty_call() {
  const Duration bound = microseconds(std::int64_t{200} << prng_.below(14));
  const Instant end = life_.store.now() + prng_.between(bound / 2, bound);
  Call call;
  if (prng_.chance(1, 2)) {
    call.deadline = end;
    call.no_wait = prng_.chance(1, 10);
  } else {
    life_.store.call_at(end, [stop = call.stop] { stop->raise(); });
  }
  return call;
}

Detached CancelProgram::act(Done (CancelProgram::*step)()) {
  ++actors_;
  while (goes_on()) {
    const Result<KeptLeasePtr> lease = co_await life_.hub->keeper(life_.keeper)->lease(Call{life_.store.now() + seconds(1)});
    if (lease) {
      leases_.insert(*lease);
      const Result<bool> done = co_await (this->*step)();
      if (!done) ++common_->cut_short;
    }
    (void)co_await pause(life_.store, prng_.between(milliseconds(1), milliseconds(300)), Call{});
  }
  --actors_;
}

template <class T>
CancelProgram::Done CancelProgram::drop(Task<Result<T>> task) {
  const Result<T> result = co_await std::move(task);
  if (!result) co_return fail(result.error());
  co_return true;
}

CancelProgram::Done CancelProgram::hold(Task<Result<PlacePtr>> taking) {
  const Result<PlacePtr> place = co_await std::move(taking);
  if (life_.store.is_closed()) co_return true;
  require(place || place.error().certainty() == Certainty::definite,
          [&] { return "a wait ends with an unknown outcome: " + place.error().message(); });
  if (!place) co_return fail(place.error());
  if (!*place) co_return true;
  (*place)->watch_key();
  auto holding = prng_.chance(1, 4) ? Election::proclaim(*place, "x", hasty_call()) : Place::await_loss(*place, hasty_call());
  (void)co_await std::move(holding);
  Result<bool> left = co_await Place::leave(*place, hasty_call());
  co_return left;
}

CancelProgram::Done CancelProgram::use_locks() {
  const HubPtr& hub = life_.hub;
  const Mutex mutex(hub, life_.keeper, directory_of(kind::lock, "a"), "");
  const RwLock rw_lock(hub, life_.keeper, directory_of(kind::rw_lock, "a"), "");
  const Semaphore semaphore(hub, life_.keeper, key_of(kind::semaphore, "a"), "", 3);
  const Election election(hub, life_.keeper, directory_of(kind::election, "a"), "");
  const Call call = hasty_call();
  switch (prng_.below(17)) {
    case 0: return hold(mutex.lock(call));
    case 1: return hold(mutex.try_lock(call));
    case 2: return drop(mutex.seats(call));
    case 3: return hold(rw_lock.lock(call));
    case 4: return hold(rw_lock.lock_shared(call));
    case 5: return hold(rw_lock.try_lock(call));
    case 6: return hold(rw_lock.try_lock_shared(call));
    case 7: return drop(semaphore.acquire(prng_.between(1, 3), call));
    case 8: return drop(semaphore.try_acquire(prng_.between(1, 3), call));
    case 9: return drop(semaphore.resize(prng_.between(1, 4), call));
    case 10: return drop(semaphore.view(call));
    case 11: return drop(semaphore.remove(call));
    case 12: return hold(election.campaign("x", call));
    case 13: return drop(election.leader(call));
    case 14: return drop(lead(election, {"x", do_nothing}, call));
    case 15: return drop(update(life_.store, {{"updated"}, write_something}, call));
    default: return drop(lock_all(hub, life_.keeper, {directory_of(kind::lock, "b"), directory_of(kind::lock, "a")}, "", call));
  }
}

CancelProgram::Done CancelProgram::use_gates() {
  const Barrier barrier(life_.hub, key_of(kind::barrier, "a"));
  const Number number(life_.hub, key_of(kind::latch, "a"), 3);
  const DoubleBarrier both(life_.hub, life_.keeper, directory_of(kind::double_barrier, "a"), 2);
  const std::uint64_t choice = prng_.below(10);
  const Call call = hasty_call();
  if (choice >= 7) {
    const Result<PlacePtr> inside = co_await both.enter(call);
    if (!inside) co_return fail(inside.error());
    Result<bool> left = co_await both.leave(*inside, hasty_call());
    co_return left;
  }
  auto calling = choice == 0   ? barrier.close(call)
                 : choice == 1 ? barrier.open(call)
                 : choice == 2 ? barrier.wait(call)
                 : choice == 3 ? drop(number.get(call))
                 : choice == 4 ? drop(number.add(-1, 0, call))
                 : choice == 5 ? number.set(2, call)
                               : number.await_at_most(0, call);
  Result<bool> done = co_await std::move(calling);
  co_return done;
}

/// A slot is on no lease, so only the undo of a failed acquire() removes one that the program does not know of.
CancelProgram::Done CancelProgram::use_reboot_lock() {
  const std::string machine = std::to_string(life_.store.endpoint());
  const RebootLock lock(life_.hub, life_.keeper, "a", {machine, "boot", "host"}, 2);
  const std::uint64_t choice = prng_.below(4);
  auto other = choice == 0   ? drop(lock.view(hasty_call()))
               : choice == 1 ? drop(lock.mine(hasty_call()))
               : choice == 2 ? lock.release(hasty_call())
                             : lock.change(RebootLock::Change{prng_.between(1, 3), false}, hasty_call());
  (void)co_await std::move(other);
  const Result<RebootHolding> slot = co_await lock.acquire("why", 0, hasty_call());
  if (!slot) co_return fail(slot.error());
  for (Call call = hasty_call(); !life_.store.is_closed(); call = Call{life_.store.now() + seconds(5)}) {
    const Result<bool> evicted = co_await lock.evict(machine, call);
    if (evicted) break;
    (void)co_await pause(life_.store, milliseconds(100), Call{});
  }
  co_return true;
}

CancelProgram::Done CancelProgram::use_members() {
  const PartitionRequest group{{directory_of(kind::partition, "a")}, {"p1", "p2", "p3"}, life_.keeper, "", seconds(1)};
  const auto member = std::make_shared<PartitionMember>(life_.hub, group);
  RegistrationRequest request;
  request.key = directory_of("service", "a") + std::to_string(life_.store.endpoint());
  request.keeper = {life_.keeper.ttl, request.key};
  const auto registration = std::make_shared<Registration>(life_.hub, std::move(request));
  registration->start();
  const auto view = std::make_shared<View>(life_.store, directory_of("service", "a"));
  view->start();
  std::vector<Done> calls;
  calls.push_back(drop(PartitionMember::next(member, hasty_call())));
  calls.push_back(Registration::settled(registration, hasty_call()));
  calls.push_back(drop(View::sync(view, hasty_call())));
  calls.push_back(drop(PartitionMember::next(member, hasty_call())));
  for (Done& call : calls) {
    (void)co_await std::move(call);
  }
  view->stop();
  (void)co_await Registration::end(registration, hasty_call());
  Result<bool> left = co_await PartitionMember::leave(member, hasty_call());
  co_return left;
}

CancelProgram::Done CancelProgram::manage_queue() {
  std::vector<PushRequest> pushes(prng_.between(1, 5));
  for (PushRequest& push : pushes) {
    push.id = std::to_string(life_.store.endpoint()) + "-" + std::to_string(++items_);
    push.body = "body of " + push.id;
    push.attempts_max = prng_.between(1, 2);
    if (prng_.chance(1, 10)) push.delay = seconds(2);
  }
  const Call call = hasty_call();
  const std::string some_id = std::to_string(life_.store.endpoint()) + "-" + std::to_string(prng_.between(1, items_));
  switch (prng_.below(14)) {
    case 0: return drop(queue_.counts(call));
    case 1: return drop(list_items(life_.hub, hasty_queue, Shelf::held, "", 10, call));
    case 2: return revive_item(life_.hub, hasty_queue, some_id, call);
    case 3: return discard_item(life_.hub, hasty_queue, some_id, call);
    case 4: return drop(purge_items(life_.hub, hasty_queue, prng_.chance(1, 2), call));
    case 5:
    case 6: return drop(queue_.push(pushes.front(), call));
    default: return drop(queue_.push_batch(std::move(pushes), call));
  }
}

CancelProgram::Done CancelProgram::consume() {
  std::vector<TakenItemPtr> items;
  if (prng_.chance(1, 2)) {
    Result<std::vector<TakenItemPtr>> batch = co_await queue_.take_batch(prng_.between(1, 6), Duration::max(), hasty_call());
    if (!batch) co_return fail(batch.error());
    items = std::move(*batch);
  } else {
    const Result<TakenItemPtr> item = co_await queue_.take(prng_.chance(2, 3), Duration::max(), hasty_call());
    if (!item) co_return fail(item.error());
    if (*item) items.push_back(*item);
  }
  for (const TakenItemPtr& item : items) {
    require(item->body() == "body of " + item->record().item, [] { return "an item comes with another's body"; });
    common_->seen_claims.insert(item->claim()->key());
    common_->seen_items.insert(item->record().item);
  }
  for (const TakenItemPtr& item : items) {
    (void)co_await settle(item);
  }
  if (prng_.chance(1, 8)) co_return true;
  Result<bool> acknowledged = co_await drop(WorkQueue::acknowledge_batch(std::move(items), hasty_call()));
  co_return acknowledged;
}

/// Or leaves the item to the batch.
CancelProgram::Done CancelProgram::settle(TakenItemPtr item) {
  switch (prng_.below(10)) {
    case 0: return WorkQueue::acknowledge(std::move(item), {}, hasty_call());
    case 1: return WorkQueue::reject(std::move(item), seconds(prng_.below(2)), "no", hasty_call());
    case 2: return WorkQueue::release(std::move(item), hasty_call());
    case 3: return drop(WorkQueue::detach(std::move(item), seconds(2), hasty_call()));
    default: return do_nothing(nullptr, nullptr);
  }
}

/// What is removed in the background has 30 s for that in a healed cluster.
bool CancelProgram::alive() const {
  if (actors_ > 0) return false;
  if (!idle_since_) idle_since_ = shared_.world.now();
  for (const auto& [key, created] : shared_.store.keys_at("/conclave/", newest())) {
    if (may_stay(key)) continue;
    require(shared_.world.now() - *idle_since_ < seconds(30), [&, left = key] { return "a call has left " + left + " behind"; });
    return false;
  }
  return true;
}

/// A claim that no program saw ends with its attempt taken back, unless its lease expired first. Even then no item stays dead of
/// it.
void CancelProgram::judge_attempts() const {
  std::map<std::string, std::uint64_t> attempts;  // of the latest claim on each item
  std::map<std::string, int> claims;
  for (const auto& batch : shared_.store.reference()) {
    std::map<std::string, std::uint64_t> made_ready;
    for (const auto& event : batch.events) {
      const auto record = event.deleted ? std::nullopt : item_from_json(event.row.value);
      if (record && event.key.starts_with(hasty_queue.held_items())) attempts[record->item] = record->attempts;
      if (record && event.key.starts_with(hasty_queue.ready())) made_ready[record->item] = record->attempts;
    }
    for (const auto& event : batch.events) {
      if (!event.key.starts_with(hasty_queue.claims())) continue;
      const std::size_t slash = event.key.rfind('/');
      const std::string id = event.key.substr(hasty_queue.claims().size(), slash - hasty_queue.claims().size());
      if (event.is_create()) require(++claims[id] == 1, [&] { return "item " + id + " has two takers"; });
      if (event.deleted) --claims[id];
      if (!event.deleted || common_->seen_claims.contains(event.key)) continue;
      const LeaseId lease(std::stoull(event.key.substr(slash + 1, 16), nullptr, 16));
      const bool has_expired = shared_.store.lease_ended_at(lease, batch.revision);
      require(has_expired || (made_ready.contains(id) && made_ready[id] + 1 == attempts[id]),
              [&] { return "the claim " + event.key + ", which no program saw, counts as an attempt"; });
    }
  }
  for (const auto& [key, created] : shared_.store.keys_at(hasty_queue.dead(), newest())) {
    const std::string id = key.substr(hasty_queue.dead().size());
    require(common_->seen_items.contains(id) || attempts[id] > 1, [&] { return "item " + id + " is dead, and no program saw it"; });
  }
}

void CancelProgram::judge(Revision) const {
  judge_attempts();
  require(common_->cut_short > 0, [] { return "no call was cut short"; });
  // Each item is in exactly one state, and each state has its item.
  const auto count = [this](const std::string& prefix) { return shared_.store.keys_at(prefix, newest()).size(); };
  require(count(hasty_queue.item("")) == count(hasty_queue.ready()) + count(hasty_queue.held_items()) + count(hasty_queue.dead()),
          [] { return "the queue has other numbers of items and of their records"; });
}

void run_cancel_world(World& world, const RunOptions& options) {
  const auto common = std::make_shared<CancelWorld>();
  const auto make = [&](EngineWorld& shared, SimClient& client, test::History&) {
    return std::make_unique<CancelProgram>(shared, client, common);
  };
  run_cluster(world, options, make, false);
  world.trace().note("cut short", {common->cut_short});
}

}  // namespace conclave::sim
