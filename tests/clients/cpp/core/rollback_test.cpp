#include "conclave/test/catch.hpp"
#include "fake_server.hpp"

namespace conclave::client::test {
namespace {

SessionOptions rollback_options(bool follows) {
  SessionOptions options = Bench::defaults();
  options.follow_restore = follows;
  return options;
}

/// Has a lease, and a watch that has shown it revision 20. It has just connected again.
struct Reconnected : Bench {
  explicit Reconnected(bool follows = false) : Bench(rollback_options(follows)) {
    hello();
    core.keep_alive(LeaseId(7), std::chrono::hours(1), now);
    const LocalWatchId watch = core.watch({Keys::all(), Revision(5)}, now);
    pump();
    push_events(watch.value(), 20, "a");
    notices.clear();
    reconnect();
  }
  void reconnect() {
    lose_link();
    run(milliseconds(200));
    hello();
  }
  void answer_check(std::uint64_t revision) { answer_refused(last("check").id, Errc::lease_not_found, revision); }
  [[nodiscard]] bool has_lease() const { return core.lease_health(LeaseId(7), now) != LeaseHealth::lost; }
};

}  // namespace

TEST_CASE("a client that finds the leader behind a revision that it has seen ends its leases and watches") {
  const bool follows = GENERATE(false, true);
  Reconnected bench(follows);
  SECTION("at once") {}
  SECTION("after the connection has broken again") { bench.reconnect(); }
  SECTION("after an election") {
    bench.answer_refused(bench.last("check").id, Errc::no_leader);
    bench.run(milliseconds(200));
  }
  REQUIRE(bench.has_lease());
  bench.answer_check(19);
  CHECK_FALSE(bench.has_lease());
  CHECK(bench.notices == std::vector<std::string>{follows ? "ended compacted" : "ended wrong cluster"});
  bench.run(milliseconds(200));
  bench.hello();
  if (follows) bench.answer_check(19);
  CHECK(bench.core.connected() == follows);
}

TEST_CASE("a stale response, or one that overtakes the check, is no rollback") {
  Reconnected bench;
  bench.put("a");
  bench.answer_opened(bench.last("open").id);
  bench.answer_put(bench.last("put").id, GENERATE(3U, 30U));
  bench.answer_check(20);
  bench.run(milliseconds(200));
  CHECK(bench.has_lease());
  CHECK(bench.notices.empty());
  CHECK(bench.count("check") == 1);
}

TEST_CASE("a first connection and a move to the leader cost no check of the revision") {
  Bench bench;
  bench.hello();
  bench.move_to_leader([] {});
  CHECK(bench.count("check") == 0);
}

}  // namespace conclave::client::test
