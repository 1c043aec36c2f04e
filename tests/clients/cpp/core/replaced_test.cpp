#include <algorithm>

#include "conclave/test/catch.hpp"
#include "fake_server.hpp"

namespace conclave::client::test {
namespace {

/// For two seconds each connection meets another cluster if its endpoint is among `foreign`, and is refused otherwise.
void meet_another_cluster(Bench& bench, const std::vector<std::string>& foreign) {
  bench.lineage.cluster = ClusterId(78);
  bench.lose_link();
  for (int step = 0; step < 200 && !bench.core.connected(); ++step) {
    bench.run(milliseconds(10));
    if (!bench.links.contains(bench.link)) continue;
    std::ranges::count(foreign, bench.links.at(bench.link)) > 0 ? bench.hello() : bench.lose_link("refused");
  }
}

/// Ends the link, and refuses at least one attempt and all at other endpoints, until the client is connected to `endpoint`.
void answer_only_at(Bench& bench, const std::string& endpoint) {
  bench.lose_link("reset");
  bool has_failed = false;
  for (int step = 0; step < 3000; ++step) {
    bench.run(milliseconds(10));
    if (!bench.links.contains(bench.link)) continue;
    if (std::exchange(has_failed, true) && bench.links.at(bench.link) == endpoint) return bench.hello();
    bench.lose_link("refused");
  }
  FAIL("the client never tried " << endpoint);
}

std::ptrdiff_t replacements(const Bench& bench) {
  return std::ranges::count(bench.outages, Errc::wrong_cluster, &OutageTold::lasting);
}

OperationId read_without_limit(Bench& bench) { return bench.core.submit(Read{RangeOp{Keys::one("a")}}, Instant::max(), bench.now); }

}  // namespace

TEST_CASE("reads and watches end with wrong_cluster when most endpoints belong to another cluster, and leases are lost") {
  Bench bench;
  bench.hello();
  const OperationId read = read_without_limit(bench);
  bench.core.watch({Keys::one("a"), Revision(5)}, bench.now);
  bench.core.keep_alive(LeaseId(7), std::chrono::hours(1), bench.now);
  const OperationId write = bench.put("a", std::chrono::hours(1));
  bench.answer_opened(bench.last("open").id);
  meet_another_cluster(bench, {"a:1", "c:3"});
  REQUIRE(bench.outcome(read) != nullptr);
  CHECK(bench.outcome(read)->error().code == Errc::wrong_cluster);
  CHECK(bench.outcome(write)->error().code == Errc::unknown_outcome);
  CHECK(bench.notices == std::vector<std::string>{"ended wrong cluster"});
  CHECK(bench.core.lease_health(LeaseId(7), bench.now) == LeaseHealth::lost);
  CHECK(replacements(bench) == 1);
}

TEST_CASE("a replacement is noticed after the last member has shut down in order") {
  Bench bench;
  bench.hello();
  const LinkId first = bench.link;
  const OperationId read = read_without_limit(bench);
  bench.pump();
  bench.answer_refused(bench.last("get").id, Errc::shutting_down);
  bench.run(milliseconds(500));
  REQUIRE(bench.link != first);
  meet_another_cluster(bench, Bench::defaults().endpoints);
  REQUIRE(bench.outcome(read) != nullptr);
  CHECK(bench.outcome(read)->error().code == Errc::wrong_cluster);
  CHECK(replacements(bench) == 1);
}

TEST_CASE("one foreign endpoint among three ends nothing during an outage") {
  Bench bench;
  bench.hello();
  const OperationId read = read_without_limit(bench);
  meet_another_cluster(bench, {"b:2"});
  CHECK(bench.outcome(read) == nullptr);
  CHECK(replacements(bench) == 0);
}

TEST_CASE("a changed connection file leads to another cluster only if that also answers at an address of the client's own") {
  const bool names_own = GENERATE(false, true), answers_at_own = GENERATE(false, true);
  std::vector<std::string> in_file = Bench::defaults().endpoints;
  SessionOptions options = Bench::defaults();
  options.current_endpoints = [&] { return in_file; };
  Bench bench(options);
  bench.hello();
  in_file = {names_own ? "a:1" : "d:4", "e:5", "f:6"};
  answer_only_at(bench, "a:1");
  meet_another_cluster(bench, {answers_at_own ? "a:1" : "d:4", "e:5", "f:6"});
  CAPTURE(names_own, answers_at_own);
  CHECK(replacements(bench) == (names_own && answers_at_own ? 1 : 0));
}

TEST_CASE("an address of a changed connection file becomes the client's own when its cluster answers there") {
  std::vector<std::string> in_file{"d:4"};
  SessionOptions options = Bench::defaults();
  options.current_endpoints = [&] { return in_file; };
  Bench bench(options);
  bench.hello();
  answer_only_at(bench, "d:4");
  meet_another_cluster(bench, {"d:4"});
  CHECK(replacements(bench) == 1);
}

TEST_CASE("a client moves with its connection file, and returns to the endpoint that served if the file then becomes wrong") {
  std::vector<std::string> in_file{"d:4"};
  SessionOptions options = Bench::defaults();
  options.current_endpoints = [&] { return in_file; };
  Bench bench(options);
  bench.hello();
  answer_only_at(bench, "d:4");
  in_file = {"typo:4"};
  answer_only_at(bench, "d:4");
  CHECK(replacements(bench) == 0);
}

TEST_CASE("a client that follows a restore repeats its reads there, but no write, and tells watches to read again") {
  SessionOptions options = Bench::defaults();
  options.follow_restore = true;
  Bench bench(options);
  bench.hello();
  const OperationId read = read_without_limit(bench);
  bench.core.watch({Keys::one("a"), Revision(5)}, bench.now);
  const OperationId write = bench.put("a", std::chrono::hours(1));
  bench.answer_opened(bench.last("open").id);
  meet_another_cluster(bench, options.endpoints);
  CHECK(bench.core.cluster() == ClusterId(78));
  CHECK(bench.outcome(read) == nullptr);
  CHECK(bench.count("get") == 2);
  CHECK(bench.count("put") == 1);
  CHECK(bench.outcome(write)->error().code == Errc::unknown_outcome);
  CHECK(bench.notices == std::vector<std::string>{"ended compacted"});
  CHECK(replacements(bench) == 1);
}

TEST_CASE("a host with several addresses gets a second connection while the first is silent") {
  SessionOptions options;
  options.endpoints = {"service:7400"};
  Bench bench(options);
  const std::size_t addresses = GENERATE(1U, 3U);
  bench.core.on_resolved("service:7400", addresses);
  bench.run(milliseconds(300));
  CHECK(bench.connects.size() == (addresses == 1 ? 1 : 2));
}

TEST_CASE("an idle client learns within seconds that its member has found a leader") {
  Bench bench;
  bench.run(milliseconds(200));
  bench.hello(1, 0);
  bench.answer_members(bench.last("members").id, {{1, "a:1"}});
  bench.run(milliseconds(1500));
  REQUIRE(bench.count("members") == 2);
  bench.leader = 1;
  bench.answer_members(bench.last("members").id, {{1, "a:1"}});
  REQUIRE(bench.outages.size() == 2);
  CHECK(bench.outages.back().over);
}

TEST_CASE("a cancelled change of the cluster that was already sent has an unknown outcome") {
  Bench bench;
  bench.hello();
  const OperationId removal = bench.core.submit(Ask{Ask::MemberRemove{"n2"}}, Instant::max(), bench.now);
  bench.pump();
  bench.core.cancel(removal);
  bench.pump();
  CHECK(bench.outcome(removal)->error().code == Errc::unknown_outcome);
}

TEST_CASE("the refusal of a change of the cluster is definite only if no earlier attempt may have succeeded") {
  const bool is_repeated = GENERATE(false, true);
  Bench bench;
  bench.hello();
  const OperationId removal = bench.core.submit(Ask{Ask::MemberRemove{"n2"}}, Instant::max(), bench.now);
  bench.pump();
  if (is_repeated) {
    bench.answer_refused(bench.last("remove").id, Errc::timeout);
    bench.run(milliseconds(100));
    REQUIRE(bench.count("remove") == 2);
  }
  bench.answer_refused(bench.last("remove").id, Errc::invalid_argument);
  CHECK(bench.outcome(removal)->error().code == (is_repeated ? Errc::unknown_outcome : Errc::invalid_argument));
}

TEST_CASE("the counters have requests, retries, reconnects, latency and the member") {
  Bench bench;
  bench.hello();
  bench.put("a");
  bench.answer_opened(bench.last("open").id);
  bench.lose_link();
  bench.run(milliseconds(100));
  bench.hello(2, 2);
  CHECK(bench.core.stats().pending == 1);
  bench.answer_put(bench.last("put").id);
  const ClientStats stats = bench.core.stats();
  CHECK(std::tuple(stats.requests, stats.failures, stats.pending, stats.retries, stats.reconnects) ==
        std::tuple(1UL, 0UL, 0UL, 1UL, 1UL));
  CHECK(stats.latency_sum == milliseconds(100));
  CHECK(stats.member == MemberId(2));
  CHECK(stats.endpoint == bench.connects.back());
}

}  // namespace conclave::client::test
