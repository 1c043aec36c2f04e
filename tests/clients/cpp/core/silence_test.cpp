#include <algorithm>

#include "conclave/test/catch.hpp"
#include "fake_server.hpp"

/// Members that stop answering without closing their connections, as when a zone is cut off.
namespace conclave::client::test {
namespace {

SessionOptions behind_one_name(bool use_session = true) {
  SessionOptions options;
  options.endpoints = {"service:1"};
  options.use_session = use_session;
  return options;
}

/// At the leader, member 1 of five, through a name with one address.
struct AtSilentLeader : Bench {
  explicit AtSilentLeader(SessionOptions options = behind_one_name()) : Bench(std::move(options)), first(link) {
    hello(1, 1);
    answer_members(last("members").id, {{1, "m1:1"}, {2, "m2:1"}, {3, "m3:1"}, {4, "m4:1"}, {5, "m5:1"}});
    put("warm");
    if (count("open") > 0) answer_opened(last("open").id);
    answer_put(last("put warm").id);
  }
  LinkId first;
};

}  // namespace

TEST_CASE("a write that waits at a silent member is sent to another one before an election can end") {
  AtSilentLeader bench;
  const OperationId put = bench.put("a");
  const Sent sent = bench.last("put a");
  bench.run(milliseconds(740));
  CHECK(bench.count("ping") == 1);
  CHECK(bench.connects.size() == 1);
  bench.run(milliseconds(20));
  REQUIRE(bench.connects.size() == 2);
  SECTION("the first other member answers") {}
  SECTION("two more are silent, and hold it up for 250 ms each") {
    bench.run(milliseconds(500));
    REQUIRE(bench.connects.size() == 4);
  }
  bench.hello(4, 1);
  CHECK(bench.links.size() == 1);
  CHECK(bench.last("put a").link == bench.link);
  CHECK(bench.last("put a").sequence == sent.sequence);
  bench.answer_put(bench.last("put a").id);
  REQUIRE(bench.outcome(put) != nullptr);
  CHECK(bench.outcome(put)->has_value());
}

TEST_CASE("a member that cannot serve is left as soon as another one answers at the only address") {
  SessionOptions options = behind_one_name(false);
  options.follow_leader = false;
  Bench bench(std::move(options));
  bench.answers_pings = true;
  bench.hello(2, 1);
  const LinkId first = bench.link;
  bench.put("a");
  bench.answer_refused(bench.last("put a").id, Errc::no_leader);
  bench.run(milliseconds(600));
  REQUIRE(bench.connects.size() == 2);
  CHECK_FALSE(bench.is_closed(first));
  SECTION("a balancer leads to another member") {
    bench.hello(3, 1);
    CHECK(bench.core.stats().member == MemberId(3));
  }
  SECTION("it is the member's own address, so the link stays and the search ends") {
    bench.hello(2, 1);
    bench.over(first, [&] { bench.answer_put(bench.last("put a").id); });
    bench.run(seconds(2));
    CHECK_FALSE(bench.is_closed(first));
    CHECK(bench.is_closed(bench.link));
    CHECK(bench.connects.size() == 2);
  }
}

TEST_CASE("a member that is slow but answers pings keeps its requests") {
  AtSilentLeader bench;
  bench.put("a");
  for (int round = 0; round < 10; ++round) {
    bench.run(milliseconds(300));
    bench.say_leader();
  }
  CHECK(bench.connects.size() == 1);
  CHECK(bench.count("put a") == 1);
}

TEST_CASE("a silent member that answers before another one does stays") {
  AtSilentLeader bench;
  bench.put("a");
  bench.run(milliseconds(800));
  REQUIRE(bench.link != bench.first);
  bench.over(bench.first, [&] { bench.answer_put(bench.last("put a").id); });
  CHECK(bench.is_closed(bench.link));
  CHECK(bench.core.stats().member == MemberId(1));
}

TEST_CASE("a write without a session stays with a silent member, while new ones go elsewhere") {
  AtSilentLeader bench(behind_one_name(false));
  const OperationId put = bench.put("a");
  bench.run(milliseconds(800));
  bench.hello(2, 1);
  bench.put("b");
  bench.run(milliseconds(110));
  CHECK(bench.last("put b").link == bench.link);
  CHECK(bench.count("put a") == 1);
  bench.over(bench.first, [&] { bench.answer_put(bench.last("put a").id); });
  REQUIRE(bench.outcome(put) != nullptr);
  CHECK(bench.outcome(put)->has_value());
}

TEST_CASE("a request that takes seconds to upload is not moved twice") {
  AtSilentLeader bench;
  bench.put("large");
  bench.run(milliseconds(800));
  bench.hello(2, 1);
  bench.run(milliseconds(2'900));
  CHECK(bench.connects.size() == 2);
  CHECK(bench.count("put large") == 2);
}

TEST_CASE("the client leaves a silent member before the election timeout ends, unless it is far away itself") {
  const auto [election_timeout, handshake, leaves_after] =
      GENERATE(table<std::uint32_t, int, int>({{200, 0, 150}, {200, 100, 300}, {1000, 0, 750}, {60'000, 0, 750}}));
  Bench bench(behind_one_name(false));
  bench.election_timeout_millis = election_timeout;
  bench.run(milliseconds(handshake));
  bench.hello(1, 1);
  bench.answer_members(bench.last("members").id, {{1, "m1:1"}, {2, "m2:1"}, {3, "m3:1"}});
  bench.put("a");
  bench.run(milliseconds(leaves_after - 10));
  CHECK(bench.connects.size() == 1);
  bench.run(milliseconds(20));
  CHECK(bench.connects.size() == 2);
}

TEST_CASE("once the members have replaced a silent leader, the next silent one is left as quickly") {
  AtSilentLeader bench;
  bench.put("a");
  bench.run(milliseconds(800));
  bench.hello(2, 1);
  bench.leader = 2;
  bench.answer_put(bench.last("put a").id);
  bench.put("b");
  bench.run(milliseconds(760));
  CHECK(bench.connects.size() == 3);
}

TEST_CASE("requests do not wait at a member without a leader if another one has a leader") {
  Bench bench;
  bench.hello(1, 0);
  const LinkId leaderless = bench.link;
  bench.core.submit(Read{RangeOp{Keys::one("a")}}, bench.now + seconds(5), bench.now);
  bench.pump();
  bench.run(milliseconds(260));
  REQUIRE(bench.link != leaderless);
  bench.hello(2, 0);
  CHECK(bench.core.stats().member == MemberId(1));
  bench.run(milliseconds(50));
  bench.hello(3, 3);
  CHECK(bench.last("get").link == bench.link);
  CHECK(bench.is_closed(leaderless));
}

TEST_CASE("a busy client gives its member 250 ms from the loss of the leader") {
  AtSilentLeader bench;
  bench.put("a");
  bench.run(milliseconds(400));
  bench.leader = 0;
  for (int response = 0; response < 2; ++response) {
    bench.say_leader();
    bench.run(milliseconds(120));
  }
  REQUIRE(bench.connects.size() == 1);
  SECTION("the write is not repeated if there is a leader by then") {
    bench.leader = 1;
    bench.say_leader();
    bench.run(milliseconds(400));
    CHECK(bench.connects.size() == 1);
    CHECK(bench.count("put a") == 1);
  }
  SECTION("otherwise the client tries another member") {
    bench.run(milliseconds(20));
    CHECK(bench.connects.size() == 2);
  }
}

TEST_CASE("a single address that is silent is tried again beside the first attempt, since it may be a load balancer") {
  Bench bench(behind_one_name());
  bench.run(milliseconds(1'010));
  REQUIRE(bench.connects.size() == 3);
  bench.hello();
  CHECK(bench.core.connected());
  CHECK(bench.links.size() == 1);
}

TEST_CASE("a name whose first three addresses are silent leads to the fourth within a second") {
  Bench bench(behind_one_name());
  bench.core.on_resolved("service:1", 4);
  bench.run(milliseconds(760));
  REQUIRE(bench.connects.size() == 4);
  bench.hello(4, 4);
  CHECK(bench.core.connected());
  CHECK(bench.links.size() == 1);
}

TEST_CASE("members that are slow to finish a TLS handshake get few further ones") {
  const bool balanced = GENERATE(false, true);
  Bench bench(balanced ? behind_one_name() : Bench::defaults());
  const auto run = [&](Duration time) {
    for (const Instant until = bench.now + time; bench.now < until; bench.run(milliseconds(10)))
      bench.core.on_handshake_started(bench.link);
  };
  run(milliseconds(3'900));
  CHECK(bench.connects.size() == (balanced ? 8 : 3));
  run(seconds(4));
  if (!balanced) CHECK(bench.connects.size() == 6);
  run(seconds(100));
  CHECK(bench.links.size() <= 27);
  bench.hello();
  CHECK(bench.links.size() == 1);
}

TEST_CASE("a member whose TLS handshake was slow is not left for one slow response") {
  const bool slow = GENERATE(false, true);
  Bench bench;
  const LinkId first = bench.link;
  bench.core.on_handshake_started(first);
  bench.run(milliseconds(slow ? 1'000 : 100));
  bench.over(first, [&] { bench.hello(); });
  const std::size_t before = bench.connects.size();
  bench.put("a");
  bench.run(seconds(2));
  CHECK((bench.connects.size() == before) == slow);
}

TEST_CASE("a TLS connection outlasts a stall of all members, which is still reported") {
  Bench bench;
  const LinkId first = bench.link;
  bench.core.on_handshake_started(first);
  bench.hello();
  bench.run(milliseconds(3'010));
  REQUIRE(bench.connects.size() == 2);
  bench.run(seconds(2));
  REQUIRE(bench.outages.size() == 1);
  CHECK(bench.outages.back().why.ends_with("stopped responding"));
  REQUIRE_FALSE(bench.is_closed(first));
  SECTION("its member responds first") {
    bench.over(first, [&] { bench.say_leader(); });
    CHECK(bench.links.size() == 1);
    CHECK_FALSE(bench.is_closed(first));
    CHECK(bench.outages.back().over);
  }
  SECTION("another member responds first") {
    bench.hello(2, 2);
    CHECK(bench.is_closed(first));
    CHECK(bench.outages.back().over);
  }
  SECTION("none responds") {
    bench.run(seconds(8));
    CHECK(bench.is_closed(first));
  }
}

TEST_CASE("a silent leader gets no further TLS handshake at once, and its client returns later") {
  Bench bench;
  const std::string leader = bench.connects.front();
  bench.core.on_handshake_started(bench.link);
  bench.hello();
  bench.answer_members(bench.last("members").id, {{1, leader}, {2, "m2:1"}});
  bench.put("a");
  bench.run(seconds(4));
  bench.hello(2, 1);
  CHECK(std::ranges::count(bench.connects, leader) == 1);
  bench.answers_pings = true;
  bench.run(seconds(31));
  CHECK(bench.connects.back() == leader);
}

}  // namespace conclave::client::test
