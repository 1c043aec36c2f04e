#include <functional>
#include <vector>

#include "conclave/locksmith_fleet/reboot_lock.hpp"
#include "conclave/recipes_core/election.hpp"
#include "conclave/recipes_core/multi_lock.hpp"
#include "conclave/recipes_core/mutex.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/rw_lock.hpp"
#include "conclave/recipes_core/semaphore.hpp"
#include "recipe_bench.hpp"

/// Leases here last a minute, so what happens within seconds is not their expiry.
namespace conclave::sim {
namespace {

using namespace recipes::core;
using locksmith::fleet::RebootLock;

struct LongLeases : Bench {
  LongLeases() { one->keeper.ttl = other->keeper.ttl = seconds(60); }

  void release(PlacePtr& place) { run(Place::leave(std::exchange(place, nullptr), Call{})); }
  /// What `later` gives, which must come within `span`.
  template <class T>
  T within(Duration span, const Later<T>& later) {
    pass(span);
    CAPTURE(span);
    REQUIRE(later->has_value());
    return end(later);
  }
  void kill_other() {
    pass(seconds(1));
    other->store.close();
  }
};

Mutex lock_named(const std::string& name, const LifePtr& life) {
  return {life->hub, life->keeper, directory_of(kind::lock, name), ""};
}
RwLock rw_lock_of(const LifePtr& life) { return {life->hub, life->keeper, directory_of(kind::rw_lock, "a"), ""}; }
Semaphore three_slots(const LifePtr& life) { return {life->hub, life->keeper, key_of(kind::semaphore, "a"), "", 3}; }
Election election_of(const LifePtr& life) { return {life->hub, life->keeper, directory_of(kind::election, "a"), ""}; }
RebootLock reboots_of(const std::string& machine, const LifePtr& life) {
  return {life->hub, life->keeper, "a", {machine, "boot", machine}, 1};
}
Task<Result<std::vector<PlacePtr>>> lock_both(const LifePtr& life, Call call = {}) {
  return lock_all(life->hub, life->keeper, {directory_of(kind::lock, "a"), directory_of(kind::lock, "b")}, "", std::move(call));
}

constexpr Duration soon = milliseconds(2500);

}  // namespace

TEST_CASE_METHOD(LongLeases, "dead waiters for a lock are skipped, about one a second", "[dead_waiters]") {
  const int dead = GENERATE(1, 3, 20);
  PlacePtr held = run(lock_named("a", one).lock(Call{}));
  for (int i = 0; i < dead; ++i) begin(lock_named("a", other).lock(Call{}));
  kill_other();
  const auto living = begin(lock_named("a", one).lock(Call{}));
  pass(seconds(5));
  CHECK(run(lock_named("a", one).seats(Call{})).size() == static_cast<std::size_t>(dead) + 2);
  release(held);
  within(soon + milliseconds(1300) * (dead - 1), living);
}

TEST_CASE_METHOD(LongLeases, "a waiter that was far back notices a dead one once it is next", "[dead_waiters]") {
  PlacePtr held = run(lock_named("a", one).lock(Call{}));
  std::vector<Later<PlacePtr>> first(200);
  for (auto& waiter : first) waiter = begin(lock_named("a", one).lock(Call{}));
  pass(seconds(1));
  begin(lock_named("a", other).lock(Call{}));
  kill_other();
  const auto living = begin(lock_named("a", one).lock(Call{}));
  pass(seconds(1));
  release(held);
  for (const auto& waiter : first) run(Place::leave(end(waiter), Call{}));
  within(soon, living);
}

TEST_CASE_METHOD(LongLeases, "a holder that waited before is never skipped, alive or dead", "[dead_waiters]") {
  PlacePtr held = run(lock_named("a", one).lock(Call{}));
  const auto next = begin(lock_named("a", other).lock(Call{}));
  pass(GENERATE(milliseconds(100), milliseconds(245), milliseconds(250), milliseconds(255), milliseconds(260), milliseconds(3000)));
  const auto last = begin(lock_named("a", one).lock(Call{}));
  release(held);
  const PlacePtr theirs = end(next);
  kill_other();
  pass(seconds(30));
  CHECK_FALSE(run(lock_named("a", one).try_lock(Call{})));
  CHECK_FALSE(last->has_value());
}

TEST_CASE_METHOD(LongLeases, "a try gets what only dead waiters wait for", "[dead_waiters]") {
  PlacePtr lock = run(lock_named("a", one).lock(Call{}));
  PlacePtr writer = run(rw_lock_of(one).lock(Call{}));
  PlacePtr slots = run(three_slots(one).acquire(3, Call{})).place;
  begin(lock_named("a", other).lock(Call{}));
  begin(rw_lock_of(other).lock(Call{}));
  begin(three_slots(other).acquire(2, Call{}));
  kill_other();
  for (PlacePtr* const held : {&lock, &writer, &slots}) release(*held);
  CHECK(within(soon, begin(lock_named("a", one).try_lock(Call{}))));
  CHECK(within(soon, begin(rw_lock_of(one).try_lock_shared(Call{}))));
  CHECK(within(soon, begin(three_slots(one).try_acquire(3, Call{}))).place);
}

TEST_CASE_METHOD(LongLeases, "so does a try for several locks", "[dead_waiters]") {
  PlacePtr held = run(lock_named("b", one).lock(Call{}));
  begin(lock_named("b", other).lock(Call{}));
  kill_other();
  release(held);
  CHECK(within(soon, begin(lock_both(one, Call{.no_wait = true}))).size() == 2);
}

TEST_CASE_METHOD(LongLeases, "dead readers and writers are skipped", "[dead_waiters]") {
  const auto [dead_reads, living_reads] = GENERATE(table<bool, bool>({{false, false}, {false, true}, {true, false}}));
  PlacePtr held = run(rw_lock_of(one).lock(Call{}));
  begin(dead_reads ? rw_lock_of(other).lock_shared(Call{}) : rw_lock_of(other).lock(Call{}));
  kill_other();
  const auto living = begin(living_reads ? rw_lock_of(one).lock_shared(Call{}) : rw_lock_of(one).lock(Call{}));
  pass(seconds(3));
  release(held);
  within(soon, living);
}

TEST_CASE_METHOD(LongLeases, "a dead waiter for a semaphore is skipped while an older holder stays", "[dead_waiters]") {
  const PlacePtr stays = run(three_slots(one).acquire(1, Call{})).place;
  PlacePtr held = run(three_slots(one).acquire(2, Call{})).place;
  begin(three_slots(other).acquire(2, Call{}));
  kill_other();
  const auto living = begin(three_slots(one).acquire(2, Call{}));
  pass(seconds(3));
  release(held);
  const PlacePtr got = within(soon, living).place;
  CHECK(run(three_slots(one).view(Call{})).held == 3);
}

TEST_CASE_METHOD(LongLeases, "a dead candidate is skipped, and observers hear of each leader once", "[dead_waiters]") {
  std::vector<std::string> leaders;
  const auto stop = std::make_shared<Signal>();
  PlacePtr held = run(election_of(one).campaign("first", Call{}));
  election_of(one).observe([&](const auto& leader) { leaders.push_back(leader && *leader ? *(*leader)->record.value : "none"); },
                           stop);
  begin(election_of(other).campaign("dead", Call{}));
  kill_other();
  const auto living = begin(election_of(one).campaign("living", Call{}));
  pass(seconds(3));
  release(held);
  held = within(soon, living);
  run(Election::proclaim(held, "living", Call{}));
  pass(seconds(1));
  stop->raise();
  CHECK(leaders == std::vector<std::string>{"first", "dead", "living", "living"});
}

TEST_CASE_METHOD(LongLeases, "a dead waiter for several locks is skipped at each, and a living one keeps each turn",
                 "[dead_waiters]") {
  PlacePtr a = run(lock_named("a", one).lock(Call{}));
  PlacePtr b = run(lock_named("b", one).lock(Call{}));
  begin(lock_both(other));
  kill_other();
  const auto both = begin(lock_both(one));
  pass(seconds(1));
  const auto only_b = begin(lock_named("b", one).lock(Call{}));
  release(b);
  pass(seconds(10));
  CHECK_FALSE(only_b->has_value());
  release(a);
  CHECK(within(soon, both).size() == 2);
}

TEST_CASE_METHOD(LongLeases, "a dead waiter for a reboot slot goes with its lease, a living one keeps its position",
                 "[dead_waiters]") {
  run(reboots_of("m1", one).acquire("why", 0, Call{}));
  const auto second = begin(reboots_of("m2", one).acquire("why", 0, Call{}));
  pass(seconds(1));
  begin(reboots_of("dead", other).acquire("why", 0, Call{}));
  kill_other();
  const auto last = begin(reboots_of("m3", one).acquire("why", 0, Call{}));
  pass(seconds(10));
  run(reboots_of("m1", one).evict("m1", Call{}));
  within(milliseconds(100), second);
  run(reboots_of("m2", one).evict("m2", Call{}));
  const LeaseId dead = run(reboots_of("m1", one).view(Call{})).waiters.at(0).lease;
  run(execute(one->store, Write{Write::LeaseRevoke{dead}}, Call{}));  // the bench goes on renewing it
  within(soon, last);
}

TEST_CASE_METHOD(LongLeases, "a waiter that was paused at its turn is skipped and queues up again", "[dead_waiters]") {
  PlacePtr held = run(lock_named("a", one).lock(Call{}));
  const auto paused = begin(lock_named("a", other).lock(Call{}));
  pass(seconds(1));
  const auto behind = begin(lock_named("a", one).lock(Call{}));
  pass(seconds(1));
  pause_other(seconds(4));
  release(held);
  held = within(soon, behind);
  pass(seconds(10));
  CHECK_FALSE(paused->has_value());
  const Revision token = held->token();
  release(held);
  CHECK(within(milliseconds(100), paused)->token() > token);
}

TEST_CASE_METHOD(LongLeases, "a waiter whose key somebody deleted fails", "[dead_waiters]") {
  const PlacePtr held = run(lock_named("a", one).lock(Call{}));
  const auto waits = begin(lock_named("a", other).lock(Call{}));
  pass(seconds(1));
  run(execute(one->store, Write{DeleteOp{Keys::prefix(directory_of(kind::lock, "a")), false}, {}}, Call{}));
  pass(milliseconds(100));
  REQUIRE(waits->has_value());
  REQUIRE_FALSE((*waits)->has_value());
  CHECK((*waits)->error().code == lease_lost);
}

TEST_CASE_METHOD(LongLeases, "a long wait costs two writes more, and a long queue few reads", "[dead_waiters]") {
  PlacePtr held = run(lock_named("a", one).lock(Call{}));
  since();
  const auto next = begin(lock_named("a", one).lock(Call{}));
  CHECK(since() == Cost{1, 2, 0});
  pass(seconds(10));
  CHECK(since() == Cost{0, 0, 0});  // only the holder is before it
  release(held);
  CHECK(since() == Cost{0, 2, 1});
  std::vector<Later<PlacePtr>> waiters(500);
  for (auto& waiter : waiters) waiter = begin(lock_named("a", one).lock(Call{}));
  pass(seconds(1));
  since();
  pass(seconds(99));
  const Cost idle = since();
  CHECK(idle.reads < 100 * 25);
  CHECK(idle.notices == 0);
}

}  // namespace conclave::sim
