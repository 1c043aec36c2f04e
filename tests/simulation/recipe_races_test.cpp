#include "conclave/locksmith_fleet/reboot_lock.hpp"
#include "conclave/recipes_core/barrier.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/registration.hpp"
#include "conclave/recipes_core/work_queue.hpp"
#include "forwarding_store.hpp"
#include "recipe_bench.hpp"

namespace conclave::sim {

using namespace recipes::core;
using locksmith::fleet::RebootHolding;
using locksmith::fleet::RebootLock;

namespace {

struct Race {
  std::size_t found = 0;  ///< the other process got the slot that the first one gave up
  std::size_t lost = 0;   ///< and it was taken away afterwards
};

/// One process of a machine calls its acquire off at `stop`, while another asks at `ask` for the slot of the same machine.
void run_race(Bench& bench, const std::string& machine, Duration stop, Duration ask, Race& race) {
  const auto lock_of = [&](const LifePtr& life) {
    return RebootLock(life->hub, life->keeper, "group", {machine, "boot", "host"}, 1);
  };
  const Call call;
  const auto first = bench.begin(lock_of(bench.one).acquire("why", 0, call));
  bench.pass(std::min(stop, ask));
  if (stop < ask) call.stop->raise();
  bench.pass(std::max(stop, ask) - std::min(stop, ask));
  if (stop >= ask) call.stop->raise();
  const auto second = bench.begin(lock_of(bench.other).acquire("why", 0, Call{}));
  bench.pass(seconds(2));
  if (!first->value() && second->has_value()) {
    const RebootHolding holding = bench.end(second);
    const auto mine = bench.run(lock_of(bench.other).mine(Call{}));
    ++race.found;
    if (!mine || mine->token() != holding.token()) ++race.lost;
  }
  bench.run(lock_of(bench.other).evict(machine, Call{}));
}

}  // namespace

TEST_CASE("a slot that a process was told its machine has is not taken away by another that gave up") {
  Bench bench;
  Race race;
  for (int stop = 0; stop < 40; ++stop)
    for (int ask = 0; ask < 12; ++ask)
      run_race(bench, "m" + std::to_string(stop) + "-" + std::to_string(ask), microseconds(500 * stop),
               microseconds(500 * stop + 250 * ask), race);
  CHECK(race.found > 0);
  CHECK(race.lost == 0);
}

TEST_CASE("a wait at a barrier or a latch times out, also if the process stalls before it has sent anything") {
  Bench bench;
  const Barrier barrier(bench.other->hub, key_of(kind::barrier, "a"));
  const Number latch(bench.other->hub, key_of(kind::latch, "a"), 1);
  bench.run(barrier.close(Call{}));
  bench.pause_other(seconds(1));
  const Call call{.deadline = bench.other->store.now() + milliseconds(50)};
  const std::array waits{bench.begin(barrier.wait(call)), bench.begin(latch.await_at_most(0, call))};
  bench.pass(seconds(2));
  for (const auto& wait : waits) {
    REQUIRE(wait->has_value());
    REQUIRE_FALSE(wait->value().has_value());
    CHECK(wait->value().error().code == deadline_passed);
  }
}

TEST_CASE("a consumer no longer holds an item while its rejection is on the way") {
  Bench bench;
  const WorkQueue queue(bench.one->hub, bench.one->keeper, directory_of("queue", "a"));
  bench.run(queue.push(PushRequest(), Call{}));
  const TakenItemPtr item = bench.run(queue.take(true, Duration::max(), Call{}));
  const auto rejected = bench.begin(WorkQueue::reject(item, milliseconds(0), "not now", Call{}));
  CHECK_FALSE(item->is_held());
  bench.end(rejected);
}

TEST_CASE("a late write under an earlier lease does not bring back an instance that was deregistered") {
  /// Lets the client give up a lease that the cluster still has.
  struct LeaseLosingStore final : ForwardingStore {
    using ForwardingStore::ForwardingStore;
    void keep_alive(LeaseId, milliseconds, Instant, std::shared_ptr<client::LeaseObserver> kept) override {
      observer = std::move(kept);
      observer->on_deadline(now() + seconds(60));
    }
    client::OperationId submit(Request request, Instant deadline, Callback done) override {
      const auto* const write = std::get_if<Write>(&request);
      if (!drops_revocations || write == nullptr || !std::holds_alternative<Write::LeaseRevoke>(write->body))
        return ForwardingStore::submit(std::move(request), deadline, std::move(done));
      dropped.push_back(std::move(done));
      return {};
    }
    std::shared_ptr<client::LeaseObserver> observer;
    bool drops_revocations = true;
    std::vector<Callback> dropped;
  };
  Bench bench;
  LeaseLosingStore leases(bench.one->store);
  DelayingStore store(leases);
  RegistrationRequest request;
  request.key = directory_of("service", "a") + "1";
  request.keeper = {seconds(60), "instance"};
  store.delay_next_put(request.key);
  const auto registration = std::make_shared<Registration>(std::make_shared<Hub>(store), request);
  registration->start();
  bench.pass(seconds(2));
  std::exchange(leases.observer, nullptr)->on_health(client::LeaseHealth::lost);
  bench.pass(seconds(2));
  CHECK(leases.observer != nullptr);
  leases.drops_revocations = false;
  bench.run(Registration::end(registration, Call{}));
  bench.begin(execute(bench.other->store, store.delayed.value(), Call{}));
  bench.pass(seconds(1));
  CHECK(bench.run(execute<RangeResult>(bench.other->store, newest(count_of(request.key)), Call{})).count == 0);
  bench.one->store.close();
  for (const auto& done : leases.dropped) done(fail(Errc::shutting_down));
}

}  // namespace conclave::sim
