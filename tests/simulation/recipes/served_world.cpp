#include "recipes/served_world.hpp"

#include <algorithm>

#include "conclave/locksmith_fleet/served_reboot.hpp"
#include "conclave/recipes_core/abandoned_waits.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/served.hpp"
#include "engine/engine_cluster.hpp"
#include "recipes/queue_program.hpp"
#include "recipes/recipe_program.hpp"

namespace conclave::sim {

using namespace recipes::core;
using locksmith::fleet::RebootHolding;
using locksmith::fleet::RebootLock;

namespace {

using served::Attempt;

/// A caller whose attempts are cut off, go on unheard, or arrive late. It keeps its lease, so a place that leaks blocks the others.
class ServedProgram final : public MortalProgram {
 public:
  /// One of the two worlds is null.
  ServedProgram(EngineWorld& shared, SimClient& client, RecipeWorld* holds, QueueWorld* queue)
      : MortalProgram(shared, client, 7700), holds_(holds), queue_(queue) {}
  ~ServedProgram() override { end_life(); }

  void judge(Revision) const override {
    std::set<std::string> places;
    for (const auto& batch : shared_.store.reference()) {
      // On a full disk a place ends without a receipt, so a later attempt may queue up anew.
      const bool may_return = had_no_room_for_receipt(batch.events);
      for (const auto& event : batch.events) {
        if (may_return && event.deleted && !event.key.starts_with(keys_.claims())) places.erase(event.key);
        if (!event.is_create() || event.key.find("-request") == std::string::npos) continue;
        require(event.key.starts_with(gone_key("")) || places.insert(event.key).second,
                [&] { return event.key + " is made twice"; });
      }
    }
  }

 private:
  [[nodiscard]] bool had_no_room_for_receipt(const std::vector<test::WatchedEvent>& events) const {
    const bool disks_fill = shared_.swarm.weights[static_cast<std::size_t>(Fault::fill_disk)] != 0;
    const auto is_receipt = [](const auto& event) { return !event.deleted && event.key.starts_with(gone_key("")); };
    return disks_fill && std::ranges::none_of(events, is_receipt);
  }

  /// The manual allows the repeat of such a release to report "fenced".
  [[nodiscard]] bool was_released_without_receipt(const Guard& guard) const {
    const auto is_release = [&](const auto& event) { return event.deleted && event.key == guard.key; };
    for (const auto& batch : shared_.store.reference())
      if (batch.revision > guard.create_revision && std::ranges::any_of(batch.events, is_release))
        return had_no_room_for_receipt(batch.events);
    return false;
  }

  void live(const LifePtr& life) override {
    for (int callers = 0; callers < 3; ++callers) work(life);
  }
  void prove(const LifePtr&) override { proven(); }  // the native programs must get the lock, and empty the queue
  void died() override { lease_.reset(); }

  /// Repeats a request until it has an outcome.
  template <class T>
  Task<Result<T>> repeat(LifePtr life, Attempt attempt, std::function<Task<Result<T>>(Attempt)> request) {
    const Duration timeout = prng_.between(milliseconds(1), prng_.chance(1, 2) ? milliseconds(50) : milliseconds(4000));
    const bool tries = prng_.chance(1, 5);
    const auto send = [=](const std::shared_ptr<Signal>& stop) mutable {
      attempt.call = {life->store.now() + timeout, stop, tries};
      // Only the calls that wait have a timeout.
      if (std::is_same_v<T, bool> || std::is_same_v<T, std::vector<Pushed>> || std::is_same_v<T, Applied>)
        attempt.call = attempt.without_deadline();
      return request(attempt);
    };
    while (is_current(life)) {
      if (prng_.chance(1, 3)) {
        life->store.call_at(life->store.now() + prng_.between(Duration(0), seconds(3)),
                            [late = send]() mutable { recipes::core::start(late(std::make_shared<Signal>()), [](auto) {}); });
      }
      const auto outcome = std::make_shared<Promise<Result<T>>>();
      const auto stop = std::make_shared<Signal>();
      const Duration patience = prng_.chance(1, 3) ? prng_.between(Duration(0), timeout) : timeout + seconds(5);
      const Timer cut(life->store, life->store.now() + patience, [outcome] { outcome->set(fail(Errc::connection_lost)); });
      auto first = send;
      recipes::core::start(first(stop), [outcome](Result<T> result) { outcome->set(std::move(result)); });
      Result<T> result = co_await outcome->wait();
      // This refusal is no final answer: the request keeps what it has, and an earlier attempt may still arrive.
      if (!result && result.error().code == Errc::no_space) {
        (void)co_await rest(life, 40);
        continue;
      }
      if (result || !(may_pass(result.error().code) || result.error().code == deadline_passed)) co_return result;
      if (prng_.chance(1, 2)) stop->raise();
    }
    co_return fail(Errc::shutting_down);
  }

  /// The process also plays the members, each of which knows only of the attempts that it has served.
  void serve_at(served::AbandonedWaits& member, const LifePtr& life, const Attempt& attempt, const served::Wait& wait) const {
    const auto open = [life] { return std::shared_ptr<Store>(life, &life->store); };
    if (is_current(life)) member.add("", open, attempt, wait);
  }

  /// Now and then hangs up on a first attempt, and stays away until the member is done with it. True: its place is still there.
  template <class T>
  Task<bool> place_survives_hangup(LifePtr life, Attempt attempt, std::function<Task<Result<T>>(Attempt)> request) {
    if (!prng_.chance(1, 4)) co_return false;
    served::AbandonedWaits member([] {});
    std::optional<std::string> place;
    const Duration timeout = prng_.between(milliseconds(1), milliseconds(1000));
    attempt.call = Call{life->store.now() + timeout};
    attempt.on_abandoned = [&](const Attempt& each, const served::Wait& wait) {
      if (is_current(life) && exists(wait.place)) place = wait.place;
      serve_at(member, life, each, wait);
    };
    life->store.call_at(life->store.now() + prng_.between(Duration(0), timeout), [stop = attempt.call.stop] { stop->raise(); });
    (void)co_await request(attempt);
    while (place && member.size() > 0 && is_current(life)) {
      (void)co_await pause(life->store, milliseconds(50), Call{});
    }
    co_return place.has_value() && is_current(life) && exists(*place);
  }

  /// The attempt arrives before, during or after its withdrawal.
  Task<bool> withdraw(LifePtr life, Attempt attempt, served::HoldRequest wanted) {
    const std::string directory = directory_of(wanted.kind, wanted.name);
    life->store.call_at(life->store.now() + prng_.between(Duration(0), shared_.swarm.work_interval * 10),
                        [attempt, wanted] { recipes::core::start(served::acquire(attempt, wanted), [](const auto&) {}); });
    (void)co_await rest(life, 10);
    const Result<bool> cancelled =
        co_await repeat<bool>(life, attempt, [directory](Attempt each) { return served::cancel(std::move(each), directory); });
    (void)co_await rest(life, 40);
    const std::string place = (*attempt.hub_for(directory))->served()->place;
    require(!cancelled || !is_current(life) || !exists(place), [&] { return place + " exists after its withdrawal"; });
    co_return true;
  }

  /// The directory in which a full disk has let the request's place end without a receipt.
  [[nodiscard]] std::optional<std::string> directory_without_receipt(const Attempt& attempt) const {
    const std::string name = (*attempt.hub_for(""))->served()->name;
    for (const auto& batch : shared_.store.reference()) {
      if (!had_no_room_for_receipt(batch.events)) continue;
      for (const auto& event : batch.events)
        if (event.deleted && event.key.ends_with(name) && !event.key.starts_with(keys_.claims()) &&
            !event.key.starts_with(gone_key("")))
          return event.key.substr(0, event.key.size() - name.size());
    }
    return std::nullopt;
  }

  /// The manual asks for this after any attempt without a response. Here it is done only after a full disk, so that it cannot hide
  /// a late attempt that gets past a receipt.
  Task<bool> withdraw_late_attempts(LifePtr life, Attempt attempt) {
    if (!is_current(life)) co_return false;
    const std::optional<std::string> directory = directory_without_receipt(attempt);
    const std::function<Task<Result<bool>>(Attempt)> request = [keys = keys_, directory](Attempt each) {
      return directory == keys.line() ? withdraw_take(std::move(each), keys) : served::cancel(std::move(each), *directory);
    };
    for (bool goes_on = directory.has_value(); goes_on;) {
      const Result<bool> found = co_await repeat(life, attempt, request);
      goes_on = found.value_or(false);
    }
    co_return true;
  }

  /// Fails with request_ended once nothing is left to do.
  static Task<Result<bool>> withdraw_take(Attempt attempt, QueueKeys keys) {
    attempt.call.no_wait = true;
    const auto taken = co_await served::take(attempt, keys, 1, milliseconds(0));
    if (!taken) co_return fail(taken.error());
    std::vector<Guard> claims;
    for (const served::Item& item : *taken) claims.push_back(item.guard);
    co_return (co_await served::settle(attempt, keys, claims, {served::Settlement::Kind::release})).transform([](auto) {
      return true;
    });
  }

  Detached work(LifePtr life) {
    while (goes_on(life)) {
      const Result<bool> rested = co_await rest(life, 40);
      if (!*rested) co_return;
      const Result<KeptLeasePtr> lease = co_await life->hub->keeper(life->keeper)->lease(Call{});
      if (!lease || !goes_on(life)) co_return;
      lease_ = *lease;
      Attempt attempt{&life->store, receipts_, {}, lease_->id(), "request" + std::to_string(prng_.next())};
      attempt.on_abandoned = [this, life](const Attempt& each, const served::Wait& wait) {
        serve_at(prng_.chance(1, 2) ? one_member_ : other_member_, life, each, wait);
      };
      const bool is_rarer = prng_.chance(1, holds_ != nullptr ? 6 : 3);
      if (holds_ != nullptr && is_rarer) (void)co_await reboot(life, attempt);
      if (holds_ != nullptr && !is_rarer) (void)co_await hold(life, attempt, *lease);
      if (queue_ != nullptr && is_rarer) (void)co_await push(life, attempt);
      if (queue_ != nullptr && !is_rarer) (void)co_await consume(life, attempt);
      (void)co_await withdraw_late_attempts(life, attempt);
    }
  }

  served::HoldRequest some_hold() {
    switch (prng_.below(4)) {
      case 0: return {kind::lock, "lock"};
      case 1: return {kind::election, "lead"};
      case 2: return {.kind = kind::rw_lock, .name = "rw", .shared = prng_.chance(2, 3)};
      default: return {.kind = kind::semaphore, .name = "slots", .slots = 3, .weight = prng_.between(1, 2)};
    }
  }

  [[nodiscard]] bool exists(const std::string& key) const {
    return shared_.store.keys_at(key, Revision(shared_.store.reference().size())).contains(key);
  }

  Task<bool> hold(LifePtr life, Attempt attempt, KeptLeasePtr lease) {
    const served::HoldRequest wanted = some_hold();
    if (wanted.kind != kind::rw_lock && prng_.chance(1, 8)) co_return co_await withdraw(life, attempt, wanted);
    const std::function request = [wanted](Attempt each) { return served::acquire(std::move(each), wanted); };
    const bool must_hold = co_await place_survives_hangup(life, attempt, request);
    const Result<Guard> guard = co_await repeat(life, attempt, request);
    if (!is_current(life) || !lease->is_alive()) co_return false;
    require(!must_hold || guard || guard.error().code != request_ended,
            [&] { return attempt.request_id + " waits beyond its timeout"; });
    if (!guard) co_return false;
    auto belief = std::make_shared<Place>(*attempt.hub_for(""), lease, guard->key, guard->create_revision, "");
    const bool is_rw = wanted.kind == kind::rw_lock;
    const std::uint64_t capacity = wanted.kind == kind::semaphore ? 4 : 1;  // the most that the native programs resize it to
    holds_->oracle.acquired(wanted.name, is_rw ? 100 : capacity, client_.endpoint(), belief,
                            is_rw && !wanted.shared ? 100 : wanted.weight);
    (void)co_await pause(life->store, prng_.between(Duration(0), seconds(1)), Call{});
    if (!is_current(life)) co_return false;
    require(!lease->is_alive() || exists(guard->key), [&] { return guard->key + " is deleted while its caller holds it"; });
    belief.reset();
    const Result<bool> released = co_await repeat<bool>(life, attempt, [wanted, guard](Attempt each) {
      return served::release(std::move(each), directory_of(wanted.kind, wanted.name), *guard);
    });
    if (released || !is_current(life) || !lease->is_alive()) co_return true;
    require(released.error().code == Errc::fenced && was_released_without_receipt(*guard),
            [&] { return "a release fails: " + released.error().message(); });
    co_return true;
  }

  Task<bool> reboot(LifePtr life, Attempt attempt) {
    const locksmith::fleet::RebootRequest wanted{"group", {std::to_string(prng_.next()), "1", "host"}, 2};
    const std::function request = [wanted](Attempt each) { return locksmith::fleet::acquire_reboot_slot(std::move(each), wanted); };
    const bool still_waits = co_await place_survives_hangup(life, attempt, request);
    require(!still_waits, [&] { return attempt.request_id + " waits for a reboot slot beyond its timeout"; });
    const Result<RebootHolding> held = co_await repeat(life, attempt, request);
    (void)co_await rest(life, 40);
    if (!is_current(life) || (!held && held.error().code != request_ended)) co_return false;
    const std::string budget = key_of(kind::reboot, wanted.group);
    require(held.has_value() == exists(budget + "//machine/" + wanted.machine.id),
            [] { return std::string("a machine is wrong about its slot"); });
    (void)co_await RebootLock(life->hub, life->keeper, wanted.group, {}, 2).evict(wanted.machine.id, Call{});
    co_return true;
  }

  Task<bool> push(LifePtr life, Attempt attempt) {
    const std::vector<PushRequest> items(prng_.between(1, 3));
    const auto pushed = co_await repeat<std::vector<Pushed>>(life, attempt, [keys = keys_, items](Attempt each) {
      auto all = items;
      for (std::size_t i = 0; i < all.size(); ++i)
        all[i].body = "body of " + (all[i].id = each.request_id + "." + std::to_string(i));
      return served::push(std::move(each), keys, std::move(all));
    });
    for (const Pushed& item : pushed.value_or(std::vector<Pushed>())) queue_->queue.pushed(item.id);
    co_return true;
  }

  Task<bool> consume(LifePtr life, Attempt attempt) {
    const std::size_t count = prng_.between(1, 3);
    const std::function request = [keys = keys_, count](Attempt each) { return served::take(std::move(each), keys, count, {}); };
    const bool still_waits = co_await place_survives_hangup(life, attempt, request);
    require(!still_waits, [&] { return attempt.request_id + " waits for an item beyond its timeout"; });
    const auto taken = co_await repeat(life, attempt, request);
    if (!taken) co_return false;
    for (const served::Item& item : *taken) {
      served::Settlement how;
      if (prng_.chance(1, 4)) how.kind = prng_.chance(1, 2) ? served::Settlement::Kind::reject : served::Settlement::Kind::release;
      how.with.emplace_back(PutOp{"effect/" + item.record.item, {}});
      const Result<Applied> settled = co_await repeat<Applied>(life, attempt, [keys = keys_, item, how](Attempt each) {
        return served::settle(std::move(each), keys, {item.guard}, how);
      });
      if (settled && how.kind == served::Settlement::Kind::acknowledge) queue_->queue.acknowledged(item.record.item);
    }
    co_return true;
  }

  RecipeWorld* holds_;
  QueueWorld* queue_;
  QueueKeys keys_{directory_of("queue", "work")};
  KeptLeasePtr lease_;
  std::shared_ptr<Receipts> receipts_ = std::make_shared<Receipts>();
  served::AbandonedWaits one_member_{[] {}};
  served::AbandonedWaits other_member_{[] {}};
};

}  // namespace

void run_served_world(World& world, const RunOptions& options) {
  const auto holds = world.stream(9000).chance(1, 2) ? std::make_shared<RecipeWorld>() : nullptr;
  const auto queue = holds ? nullptr : std::make_shared<QueueWorld>();
  const auto make = [&](EngineWorld& shared, SimClient& client, test::History&) -> std::unique_ptr<Program> {
    if ((client.endpoint() - client_endpoint_first) % 2 == 1)
      return std::make_unique<ServedProgram>(shared, client, holds.get(), queue.get());
    if (holds) return std::make_unique<RecipeProgram>(shared, client, holds);
    return std::make_unique<QueueProgram>(shared, client, queue);
  };
  run_cluster(world, options, make, false);
}

}  // namespace conclave::sim
