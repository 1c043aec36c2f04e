#include "conclave/recipes_core/served.hpp"
#include "conclave/locksmith_fleet/served_reboot.hpp"

#include <algorithm>

#include "conclave/recipes_core/abandoned_waits.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/test/catch.hpp"
#include "forwarding_store.hpp"
#include "recipe_bench.hpp"

/// The served recipes in a cluster without faults: what a take reads, and what becomes of a request whose caller has left.
namespace conclave::sim {
namespace {

using namespace recipes::core;

/// Counts the rows in all responses.
class RowCountingStore : public ForwardingStore {
 public:
  using ForwardingStore::ForwardingStore;

  client::OperationId submit(Request request, Instant deadline, Callback done) override {
    return ForwardingStore::submit(std::move(request), deadline, [rows = rows_, done = std::move(done)](Result<Reply> reply) {
      if (reply) *rows += rows_in(reply->body);
      done(std::move(reply));
    });
  }
  [[nodiscard]] std::size_t take_count() { return std::exchange(*rows_, 0); }

 private:
  template <class Body>
  static std::size_t rows_in(const Body& body) {
    if (const auto* range = std::get_if<RangeResult>(&body)) return range->kvs.size();
    std::size_t rows = 0;
    if (const auto* txn = std::get_if<TxnResult>(&body))
      for (const OpResult& result : txn->results) rows += rows_in(result.body);
    return rows;
  }

  std::shared_ptr<std::size_t> rows_ = std::make_shared<std::size_t>(0);
};

/// Deletes the holder and all waiters of the lock just before a chosen request.
class InterruptedStore final : public RowCountingStore {
 public:
  using RowCountingStore::RowCountingStore;

  client::OperationId submit(Request request, Instant deadline, Callback done) override {
    if (requests_before-- != 0) return RowCountingStore::submit(std::move(request), deadline, std::move(done));
    const auto go_on = [this, request, deadline, done](const Result<Reply>&) { RowCountingStore::submit(request, deadline, done); };
    return RowCountingStore::submit(Write{DeleteOp{Keys::prefix(directory_of(kind::lock, "a")), false}, {}}, deadline, go_on);
  }

  int requests_before = -1;
};

/// Refuses all requests from a chosen one on, as after the loss of a permission.
class RefusingStore final : public ForwardingStore {
 public:
  RefusingStore(Store& store, int requests_before) : ForwardingStore(store), requests_before_(requests_before) {}

  client::OperationId submit(Request request, Instant deadline, Callback done) override {
    if (requests_before_-- > 0) return ForwardingStore::submit(std::move(request), deadline, std::move(done));
    return ForwardingStore::submit(Ask{Ask::Status{}}, deadline,
                                   [done = std::move(done)](const Result<Reply>&) { done(fail(Errc::permission_denied)); });
  }
  void warn(const std::string&) override { has_warned = true; }

  bool has_warned = false;

 private:
  int requests_before_;
};

template <class T>
Task<Result<bool>> without_value(Task<Result<T>> task) {
  const Result<T> result = co_await std::move(task);
  co_return result.transform([](const T&) { return true; });
}

/// One caller, and two members at which it may hang up. All objects are named "a".
class ServedBench : public Bench {
 public:
  static constexpr Duration no_limit = Duration::max();

  served::Attempt attempt(const std::string& id, Duration timeout = no_limit) {
    const bool only_tries = timeout == Duration::zero();
    const Instant deadline = only_tries || timeout == no_limit ? Instant::max() : one->store.now() + timeout;
    return {&one->store, receipts_, {.deadline = deadline, .no_wait = only_tries}, lease_, id};
  }
  [[nodiscard]] Task<Result<bool>> request(std::string_view of_kind, const served::Attempt& by) const {
    if (of_kind == "queue") return without_value(served::take(by, queue, 1, {}));
    if (of_kind == kind::reboot)
      return without_value(locksmith::fleet::acquire_reboot_slot(by, {"a", {by.request_id, "boot", "host"}}));
    return without_value(served::acquire(by, {.kind = of_kind, .name = "a", .slots = 1}));
  }
  /// Makes further requests wait.
  void occupy(std::string_view of_kind) {
    if (of_kind != "queue") run(request(of_kind, attempt("holder")));
  }
  /// Hangs up after a second, and returns the place.
  std::string hang_up(served::AbandonedWaits& member, std::string_view of_kind, served::Attempt by) {
    std::string place;
    by.on_abandoned = [&](const served::Attempt& each, const served::Wait& wait) {
      const auto open = [life = one] { return std::shared_ptr<Store>(life, &life->store); };
      member.add("", open, each, wait);
      place = wait.place;
    };
    const auto outcome = begin(request(of_kind, by));
    pass(seconds(1));
    by.call.stop->raise();
    REQUIRE(error_of(outcome) == Errc::cancelled);
    REQUIRE_FALSE(place.empty());
    return place;
  }
  Errc error_of(const Later<bool>& outcome) {
    pass(milliseconds(100));
    REQUIRE(outcome->has_value());
    REQUIRE_FALSE((*outcome)->has_value());
    return (*outcome)->error().code;
  }
  std::uint64_t count(const std::string& prefix) {
    return run(execute<RangeResult>(one->store, newest(count_of(prefix)), Call{})).count;
  }
  std::uint64_t keys_on_lease() {
    Read read;
    read.query = Read::LeaseTimeToLive{lease_, false};
    return run(execute<LeaseInfo>(one->store, read, Call{})).key_count;
  }
  void push(std::vector<PushRequest> items) {
    run(WorkQueue(one->hub, one->keeper, queue.directory).push_batch(std::move(items), Call{}));
  }
  void push_delayed(const std::vector<std::string>& ids) {
    std::vector<PushRequest> items;
    items.reserve(ids.size());
    for (const std::string& id : ids) items.push_back({.body = "", .id = id, .delay = std::chrono::hours(1)});
    push(std::move(items));
  }
  void end_delays(Keys delays) { run(execute(one->store, Write{DeleteOp{std::move(delays), false}, {}}, Call{})); }
  /// The id of the item that a new take gets at once.
  std::string take_one(Store& store) {
    served::Attempt by = attempt(std::to_string(store.random()), Duration::zero());
    by.store = &store;
    const std::vector<served::Item> items = run(served::take(by, queue, 1, {}));
    REQUIRE(items.size() == 1);
    return items[0].record.item;
  }

  QueueKeys queue{directory_of("queue", "a")};
  served::AbandonedWaits first_member{[] {}};
  served::AbandonedWaits second_member{[] {}};

 private:
  std::shared_ptr<Receipts> receipts_ = std::make_shared<Receipts>();
  LeaseId lease_ = run(grant_delay(one->store, std::chrono::hours(1), "the caller", Call{}));
};

auto kinds_that_wait() {
  return Catch::Generators::values<std::string_view>(
      {kind::lock, kind::rw_lock, kind::semaphore, kind::election, kind::reboot, "queue"});
}

}  // namespace

TEST_CASE("a served take reads few rows beside thousands of delayed items", "[served]") {
  ServedBench bench;
  RowCountingStore store(bench.one->store);
  std::vector<std::string> ids(3000);
  for (std::size_t i = 0; i < ids.size(); ++i) ids[i] = i % 2 == 0 ? "job-" + std::to_string(i) : std::to_string(store.random());
  bench.push_delayed(ids);
  for (const std::size_t due : {0U, 1U, 2U, 1500U, 1501U, 2998U}) {
    bench.end_delays(Keys::one(bench.queue.delay(ids[due])));
    bench.since();
    CHECK(bench.take_one(store) == ids[due]);
    CHECK(store.take_count() < 200);
    CHECK(bench.since().reads < 16);
  }

  // The most urgent of many due items comes first, although its id is the last.
  bench.push({{.body = "", .id = "urgent", .priority = 9, .delay = std::chrono::hours(1)}});
  bench.end_delays(Keys::prefix(bench.queue.delays()));
  CHECK(bench.take_one(store) == "urgent");
}

TEST_CASE("a take finds each due item among taken and delayed ones whose ids begin alike", "[served]") {
  ServedBench bench;
  std::vector<std::string> ids{"a"};
  for (std::size_t parent = 0; ids.size() < 250; ++parent)
    for (const char* const suffix : {" ", "-", ".", "0", "z", "\xc3\xbc"}) ids.push_back(ids[parent] + suffix);
  if (GENERATE(false, true)) std::ranges::reverse(ids);
  bench.push_delayed(ids);
  for (const std::string& id : ids) {
    bench.end_delays(Keys::one(bench.queue.delay(id)));
    REQUIRE(bench.take_one(bench.one->store) == id);
  }
}

TEST_CASE("an abandoned place ends at the timeout of the latest attempt", "[served]") {
  const std::string_view of_kind = GENERATE(kinds_that_wait());
  INFO(of_kind);
  ServedBench bench;
  bench.occupy(of_kind);
  const std::uint64_t keys_before = bench.keys_on_lease();
  const served::Attempt first = bench.attempt("r", seconds(3));
  const bool first_arrives = GENERATE(true, false);
  if (!first_arrives) first.call.stop->raise();
  const std::string place = bench.hang_up(bench.first_member, of_kind, first);
  const served::Attempt repeat = bench.attempt("r", seconds(3));
  Instant timeout = repeat.call.deadline;
  Duration lateness = milliseconds(100);

  if (first_arrives) {
    SECTION("without a repeat") { timeout = first.call.deadline; }
  }
  SECTION("the repeat stays connected") { bench.begin(bench.request(of_kind, repeat)); }
  SECTION("the repeat is abandoned at the same member") {
    bench.hang_up(bench.first_member, of_kind, repeat);
    CHECK(bench.first_member.size() == 1);
  }
  SECTION("the repeat is abandoned at another member") { bench.hang_up(bench.second_member, of_kind, repeat); }
  SECTION("the member of the repeat dies") {
    bench.hang_up(bench.second_member, of_kind, repeat);
    bench.second_member.close();
    lateness = seconds(4);
  }

  bench.pass(timeout - bench.one->store.now() - milliseconds(100));
  CHECK(bench.count(place) == 1);
  bench.pass(milliseconds(100) + lateness);
  CHECK(bench.count(place) == 0);
  CHECK(bench.error_of(bench.begin(bench.request(of_kind, bench.attempt("r")))) == request_ended);
  CHECK(bench.keys_on_lease() == keys_before);
  bench.pass(seconds(5));
  CHECK(bench.first_member.size() + bench.second_member.size() == 0);
}

TEST_CASE("an abandoned attempt does not end a repeat that has no timeout", "[served]") {
  ServedBench bench;
  bench.hang_up(bench.first_member, "queue", bench.attempt("r", seconds(2)));
  const auto repeat = bench.begin(served::take(bench.attempt("r"), bench.queue, 1, {}));
  bench.pass(seconds(10));
  CHECK(bench.first_member.size() == 0);
  bench.push({PushRequest()});
  CHECK(bench.end(repeat).size() == 1);
  CHECK(bench.keys_on_lease() == 1);
}

TEST_CASE("the timeout of an abandoned attempt neither ends a hold nor hides its loss", "[served]") {
  const std::string_view of_kind = GENERATE(kind::lock, kind::semaphore);
  const std::string directory = directory_of(of_kind, "a");
  ServedBench bench;
  bench.occupy(of_kind);
  const std::string place = bench.hang_up(bench.first_member, of_kind, bench.attempt("r", seconds(2)));
  bench.run(served::cancel(bench.attempt("holder"), directory));
  const Guard guard = bench.run(served::acquire(bench.attempt("r", seconds(2)), {.kind = of_kind, .name = "a", .slots = 1}));
  const bool is_evicted = GENERATE(false, true);
  if (is_evicted) bench.run(execute(bench.one->store, Write{DeleteOp{Keys::one(place), false}, {}}, Call{}));
  bench.pass(seconds(10));
  CHECK(bench.first_member.size() == 0);
  if (is_evicted) {
    CHECK(bench.error_of(bench.begin(served::release(bench.attempt(""), directory, guard))) == Errc::fenced);
  } else {
    CHECK(bench.count(place) == 1);
  }
}

TEST_CASE("a member keeps a bounded number of abandoned waits, and forgets those that have ended", "[served]") {
  ServedBench bench;
  int warnings = 0;
  served::AbandonedWaits member([&] { ++warnings; }, 2);
  bench.occupy(kind::lock);
  for (const char* const id : {"1", "2", "3", "4"}) bench.hang_up(member, kind::lock, bench.attempt(id, std::chrono::hours(24)));
  CHECK(member.size() == 2);
  CHECK(warnings == 1);
  bench.pass(seconds(10));
  bench.run(served::cancel(bench.attempt("1"), directory_of(kind::lock, "a")));
  bench.pass(seconds(60));
  CHECK(member.size() == 1);
}

TEST_CASE("an attempt that arrives after its withdrawal gets nothing", "[served]") {
  ServedBench bench;
  for (const std::string_view of_kind : {kind::lock, kind::semaphore, kind::election}) {
    CHECK_FALSE(bench.run(served::cancel(bench.attempt("r"), directory_of(of_kind, "a"))));
    CHECK(bench.error_of(bench.begin(bench.request(of_kind, bench.attempt("r")))) == request_ended);
  }
  CHECK(bench.run(served::take(bench.attempt("r", Duration::zero()), bench.queue, 1, {})).empty());
  bench.push({PushRequest()});
  CHECK(bench.error_of(bench.begin(bench.request("queue", bench.attempt("r")))) == request_ended);
  CHECK(bench.keys_on_lease() == 0);
}

TEST_CASE("an attempt that times out does not take a withdrawn place for a hold", "[served]") {
  ServedBench bench;
  InterruptedStore store(bench.one->store);
  bench.occupy(kind::lock);
  served::Attempt by = bench.attempt("r", seconds(2));
  by.store = &store;
  const auto outcome = bench.begin(bench.request(kind::lock, by));
  bench.pass(seconds(1));
  store.requests_before = GENERATE(0, 1, 2);
  bench.pass(seconds(2));
  CHECK(store.requests_before < 0);
  CHECK(bench.error_of(outcome) == request_ended);
}

TEST_CASE("items with different delays are pushed together, and many items are acknowledged together", "[served]") {
  ServedBench bench;
  bench.push(std::vector<PushRequest>(50));
  std::vector<Guard> claims;
  for (const served::Item& item : bench.run(served::take(bench.attempt("r"), bench.queue, 50, {}))) claims.push_back(item.guard);
  REQUIRE(claims.size() == 50);
  std::vector<PushRequest> delayed(50);
  for (std::size_t i = 0; i < delayed.size(); ++i) delayed[i].delay = std::chrono::minutes(1 + i);
  const auto time_of = [&](auto task) {
    const Instant began = bench.one->store.now();
    const auto outcome = bench.begin(std::move(task));
    while (!outcome->has_value() && bench.one->store.now() - began < seconds(10)) bench.pass(milliseconds(1));
    const Duration took = bench.one->store.now() - began;
    bench.end(outcome);
    return took;
  };
  const WorkQueue queue(bench.one->hub, bench.one->keeper, bench.queue.directory);
  const Duration one_push = time_of(queue.push_batch({PushRequest()}, Call{}));
  CHECK(time_of(queue.push_batch(delayed, Call{})) < 10 * one_push);
  CHECK(time_of(served::settle(bench.attempt(""), bench.queue, claims, {})) < 10 * one_push);
}

TEST_CASE("a withdrawn take returns its item untouched", "[served]") {
  ServedBench bench;
  bench.push({{.body = "", .id = "first", .attempts_max = 1}, {.body = "", .id = "second"}});
  const bool has_arrived = GENERATE(false, true);
  if (has_arrived) bench.run(bench.request("queue", bench.attempt("r")));
  const Guard claim = bench.run(served::take(bench.attempt("r", Duration::zero()), bench.queue, 1, {})).at(0).guard;
  bench.run(served::settle(bench.attempt(""), bench.queue, {claim}, {served::Settlement::Kind::release}));
  CHECK(bench.error_of(bench.begin(bench.request("queue", bench.attempt("r")))) == request_ended);
  CHECK(bench.take_one(bench.one->store) == "first");
}

TEST_CASE("a request without a place is not reported as ended while there is no room for its receipt", "[served]") {
  const std::string_view of_kind = GENERATE(kinds_that_wait());
  INFO(of_kind);
  ServedBench bench;
  bench.occupy(of_kind);
  const auto try_once = [&] { return bench.begin(bench.request(of_kind, bench.attempt("r", Duration::zero()))); };
  bench.fill_disk(seconds(2));
  bench.pass(seconds(1));
  CHECK(bench.error_of(try_once()) == Errc::no_space);
  bench.pass(seconds(2));
  try_once();
  bench.pass(seconds(1));
  bench.push({PushRequest()});
  CHECK(bench.error_of(bench.begin(bench.request(of_kind, bench.attempt("r")))) == request_ended);
}

TEST_CASE("a served call that fails midway does not deny a reboot slot, or a part of a batch", "[served]") {
  const bool is_batch = GENERATE(false, true);
  int partly_done = 0;
  for (int requests = 0; requests < 16; ++requests) {
    INFO(is_batch << " " << requests);
    std::optional<RefusingStore> store;
    ServedBench bench;
    bench.push({PushRequest(), PushRequest()});
    std::vector<Guard> claims;
    for (const served::Item& item : bench.run(served::take(bench.attempt("take"), bench.queue, 2, {})))
      claims.push_back(item.guard);
    served::Attempt by = bench.attempt("r", seconds(1));
    by.store = &store.emplace(bench.one->store, requests);
    const auto outcome =
        bench.begin(is_batch ? without_value(served::settle(by, bench.queue, claims, {})) : bench.request(kind::reboot, by));
    bench.pass(seconds(10));
    REQUIRE(outcome->has_value());
    const std::string slots = RebootSlots(nullptr, {}, key_of(kind::reboot, "a")).slots_directory();
    const bool has_effect = is_batch ? bench.count(bench.queue.claims()) < 2 : bench.count(slots) > 0;
    if (**outcome || !has_effect) continue;
    ++partly_done;
    CHECK((store->has_warned || (*outcome)->error().certainty() == Certainty::unknown));
  }
  CHECK(partly_done > 0);
}

TEST_CASE("a withdrawal frees a place or a hold even on a full disk", "[served]") {
  ServedBench bench;
  bench.occupy(kind::lock);
  const std::string place = bench.hang_up(bench.first_member, "queue", bench.attempt("r", seconds(60)));
  bench.fill_disk(seconds(60));
  bench.pass(seconds(1));
  CHECK(bench.run(served::take(bench.attempt("r", Duration::zero()), bench.queue, 1, {})).empty());
  CHECK(bench.count(place) == 0);
  CHECK(bench.run(served::cancel(bench.attempt("holder"), directory_of(kind::lock, "a"))));
}

}  // namespace conclave::sim
