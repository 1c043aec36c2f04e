#include <utility>

#include "bench.hpp"
#include "conclave/test/catch.hpp"

/// What renewals cost, and what the work of other clients does to leases.
namespace conclave::engine::test {
namespace {

/// Three members with ten keys, for which a scan is a long entry.
struct RenewalBench {
  RenewalBench() {
    for (int key = 0; key < 10; ++key) bench.write(leader, "put k" + std::to_string(key) + " x");
    bench.run(seconds(2));
  }
  LeaseId grant(int ttl_seconds) {
    const RequestId request = bench.write(leader, "grant " + std::to_string(1000 * ttl_seconds));
    bench.settle();
    return std::get<mvcc::LeaseGranted>(bench.response(leader, request)->body).id;
  }
  /// Each port stands for another caller.
  RequestId renew(std::size_t node, LeaseId lease, std::size_t port, bool accepts_ages = true) {
    WriteRequest write;
    write.is_renewal = true;
    write.accepts_ages = accepts_ages;
    write.lease_ids = {lease};
    last_request = last_request.next();
    ClientAsked asked{Bench::connection, last_request, std::move(write)};
    asked.port = static_cast<std::uint16_t>(port);
    bench[node].engine->deliver(std::move(asked));
    bench[node].engine->run_once(bench.now);
    bench.settle();
    return last_request;
  }
  /// Two hundred holders renew once, each at its own moment within two seconds.
  void idle_round(const std::function<void(std::size_t)>& each_tick = [](std::size_t) {}) {
    while (idle.size() < 200) idle.push_back(grant(10));
    for (std::size_t holder = 0; holder < idle.size(); ++holder) {
      renewals.emplace_back(holder % 3, renew(holder % 3, idle[holder], 1 + holder));
      each_tick(holder);
      bench.run(milliseconds(10));
    }
  }
  void finish_work() {
    for (std::size_t node = 0; node < 3; ++node) {
      if (!bench[node].worker.waiting) continue;
      std::exchange(bench[node].worker.waiting, nullptr)();
      bench[node].engine->deliver(WorkDone{});
    }
    bench.settle();
  }
  /// Nothing: there is no response with an age within a second.
  std::optional<milliseconds> age_of(std::size_t node, LeaseId lease) {
    const RequestId request = renew(node, lease, 0);
    bench.run(seconds(1));
    const auto* const ages = std::get_if<LeaseAges>(bench.reply(node, request));
    return ages == nullptr ? std::nullopt : std::optional(ages->rows.at(0).age);
  }
  bool exists(LeaseId lease) { return bench[leader].engine->machine().lease(lease, false).has_value(); }
  std::uint64_t entries() { return bench[leader].engine->status().index.value(); }

  Bench bench{3, [](Config& config) {
                config.long_apply_keys = 5;
                config.window_keys = 20;
              }};
  std::size_t leader = bench.elect();
  std::size_t follower = (leader + 1) % 3;
  RequestId last_request{1'000'000};
  std::vector<LeaseId> idle;
  std::vector<std::pair<std::size_t, RequestId>> renewals;
};

}  // namespace

TEST_CASE_METHOD(RenewalBench, "idle holders at all members share three entries a second, and their leases end on time") {
  idle_round();
  const std::uint64_t before = entries();
  for (int round = 0; round < 5; ++round) idle_round();
  CHECK(entries() - before <= 30);
  bench.run(milliseconds(450));
  CHECK(std::ranges::all_of(renewals, [&](const auto& one) { return bench.response(one.first, one.second) != nullptr; }));
  bench.run(milliseconds(9500));
  CHECK(exists(idle.back()));
  bench.run(milliseconds(550));
  CHECK(bench[leader].engine->machine().lease_count() == 0);
}

TEST_CASE_METHOD(RenewalBench,
                 "a caller that renews its leases one after another, or has little time, does not wait beside idle holders") {
  const std::size_t node = GENERATE(true, false) ? leader : follower;
  std::vector<LeaseId> own;
  std::size_t every_ticks = 200;
  SECTION("two leases") { own = {grant(30), grant(30)}; }
  SECTION("many leases") { own = {grant(30), grant(30), grant(30), grant(30)}; }
  SECTION("a short TTL") { own = {grant(5)}; }
  SECTION("a pace that shows a lock delay") {
    own = {grant(30)};
    every_ticks = 40;
  }
  SECTION("a lease near its end") {
    own = {grant(10)};
    every_ticks = 600;
  }
  std::size_t ticks = 0;
  for (int round = 0; round < 7; ++round) {
    idle_round([&](std::size_t) {
      if (++ticks % every_ticks != 0) return;
      for (const LeaseId lease : own) REQUIRE(bench.response(node, renew(node, lease, 0)) != nullptr);
    });
  }
}

TEST_CASE_METHOD(RenewalBench, "callers that renew on a timer share entries, however many leases they have") {
  constexpr std::size_t callers = 50;  // one in each tick, so each has its turn twice a second
  const std::size_t leases_each = GENERATE(5U, 14U);
  while (idle.size() < callers * leases_each) idle.push_back(grant(20));
  const auto renew_all = [&] {
    for (std::size_t tick = 0; tick < 14 * callers; ++tick) {
      const std::size_t caller = tick % callers;
      const std::size_t own = (tick / callers + caller) % 14;
      if (own < leases_each) renew(caller % 3, idle[caller * leases_each + own], 1 + caller);
      bench.run(milliseconds(10));
    }
  };
  bench.run(seconds(2));
  renew_all();
  const std::uint64_t before = entries();
  renew_all();
  CHECK(entries() - before <= 21);
}

TEST_CASE_METHOD(RenewalBench, "a caller that works between its renewals does not wait") {
  const bool single_calls = GENERATE(true, false);
  const std::size_t every_ticks = single_calls ? 70 : 30;
  const std::vector own{grant(30), grant(30), grant(30), grant(30), grant(30)};
  std::size_t ticks = 0;
  for (int round = 0; round < 5; ++round) {
    idle_round([&](std::size_t) {
      if (++ticks % every_ticks != 0) return;
      REQUIRE(bench.response(follower, renew(follower, own[ticks / every_ticks % own.size()], 0, !single_calls)) != nullptr);
    });
  }
}

TEST_CASE_METHOD(RenewalBench, "a caller on a timer that begins to go through its leases waits only once") {
  const std::vector own{grant(30), grant(30), grant(30), grant(30), grant(30)};
  for (const LeaseId lease : own) {
    renew(follower, lease, 0);
    idle_round();
  }
  const RequestId first = renew(follower, own.front(), 0);
  REQUIRE(bench.response(follower, first) == nullptr);
  for (int tick = 0; tick < 70 && bench.response(follower, first) == nullptr; ++tick) bench.run(milliseconds(10));
  for (std::size_t next = 1; next < own.size(); ++next) CHECK(bench.response(follower, renew(follower, own[next], 0)) != nullptr);
}

TEST_CASE_METHOD(RenewalBench, "a series of long entries keeps no dead lease, and holds up no small write") {
  const LeaseId dead = grant(5);
  for (int scan = 0; scan < 400; ++scan) bench.write(follower, "scan");
  for (int round = 0; round < 54; ++round) {
    bench.run(milliseconds(100));
    REQUIRE(bench[leader].engine->is_applying_long());
    finish_work();
  }
  CHECK_FALSE(exists(dead));
  const RequestId put = bench.write(leader, "put a 1");
  for (int round = 0; round < 3; ++round) finish_work();
  CHECK(bench.response(leader, put) != nullptr);
}

TEST_CASE_METHOD(RenewalBench, "holders learn the age of their leases for as long as applying is blocked") {
  const LeaseId lease = grant(3);
  SECTION("by a long entry") { bench.write(leader, "scan"); }
  SECTION("by the disk") {
    for (std::size_t node = 0; node < 3; ++node) bench[node].state.backlog = SIZE_MAX;
    bench.write(leader, "put a 1");
  }
  bench.settle();
  for (int round = 0; round < 5; ++round) {
    for (const std::size_t node : {leader, follower}) CHECK(age_of(node, lease).value_or(seconds(3)) <= milliseconds(510));
  }
  for (std::size_t node = 0; node < 3; ++node) bench[node].state.backlog = 0;
  finish_work();
  bench.run(milliseconds(2800));
  CHECK(exists(lease));
}

TEST_CASE_METHOD(RenewalBench,
                 "during a long entry the leader promises nothing of a lease that its log ends, and calls none ended") {
  const LeaseId revoked = grant(30);
  bench.write(leader, "scan");
  bench.write(leader, "revoke " + to_string(revoked));
  bench.settle();
  REQUIRE(bench[leader].engine->is_applying_long());
  CHECK(age_of(follower, revoked) == seconds(30));
  CHECK(age_of(follower, LeaseId(12345)) == std::nullopt);
}

TEST_CASE_METHOD(RenewalBench, "a renewal is no change that a backup must have at once, and a write is") {
  const LeaseId lease = grant(10);
  bench.run(milliseconds(20));
  const Engine& engine = *bench[leader].engine;
  const Index before = engine.machine().applied();
  renew(leader, lease, 1);
  REQUIRE(engine.machine().applied() > before);
  CHECK(engine.last_change() == before);
  bench.write(leader, "put a 1");
  bench.settle();
  CHECK(engine.last_change() == engine.machine().applied());
}

TEST_CASE_METHOD(RenewalBench, "a leader that is elected during a long entry gives the ages of leases") {
  const LeaseId lease = grant(10);
  const LeaseId revoked = grant(30);
  bench.run(seconds(2));
  bench.write(leader, "scan");
  bench.write(leader, "revoke " + to_string(revoked));
  bench.run(milliseconds(200));
  bench[leader].cut_off = true;
  bench.run(seconds(4));
  for (const std::size_t node : {follower, (leader + 2) % 3}) {
    REQUIRE(bench[node].engine->is_applying_long());
    const auto age = age_of(node, lease);
    REQUIRE(age.has_value());
    CHECK((*age >= seconds(2) && *age <= seconds(3)));
    CHECK(age_of(node, revoked) == seconds(30));
  }
}

}  // namespace conclave::engine::test
