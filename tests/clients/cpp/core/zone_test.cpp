#include <algorithm>

#include "conclave/test/catch.hpp"
#include "fake_server.hpp"

/// A client that prefers the members of a zone.
namespace conclave::client::test {
namespace {

SessionOptions preferring(const std::string& zone) {
  SessionOptions options;
  options.endpoints = {"service:1"};
  options.zone = zone;
  return options;
}

/// Member 1 leads, and member 2 is the only one in zone b. The client begins at member 1.
struct InZones : Bench {
  explicit InZones(const std::string& zone = "b") : Bench(preferring(zone)) { hello(1, 1); }

  void list_members() {
    answer_members(last("members").id, {{1, "m1:1"}, {2, "m2:1"}, {3, "m3:1"}}, {{1, "a"}, {2, "b"}, {3, "c"}});
  }
  void arrive(std::uint64_t member) {
    hello(member, 1);
    if (member == 2) answer_put(last("status").id, 6);  // only the revision in the header counts
    list_members();
  }
  void get() {
    core.submit(Read{RangeOp{Keys::one("x")}}, now + seconds(60), now);
    pump();
  }
  /// Time passes, and the member on `serving` stays alive.
  void idle(LinkId serving, Duration time) {
    for (const Instant until = now + time; now < until;) {
      run(milliseconds(100));
      over(serving, [&] { say_leader(); });
    }
  }
  [[nodiscard]] std::uint64_t serving_member() const { return core.stats().member.value(); }
};

}  // namespace

TEST_CASE("the first read goes to a member of the zone, and the client stays there although another one leads") {
  InZones bench;
  bench.get();
  bench.list_members();
  REQUIRE(bench.connects.back() == "m2:1");
  CHECK(bench.count("get") == 0);
  bench.arrive(2);
  CHECK(bench.last("get").link == bench.link);
  bench.idle(bench.link, seconds(20));
  CHECK(bench.connects.size() == 2);
  CHECK(bench.links.size() == 1);
}

TEST_CASE("a silent member of the zone delays the first read for a moment only") {
  InZones bench;
  const LinkId first = bench.link;
  bench.get();
  bench.list_members();
  bench.run(milliseconds(260));
  CHECK(bench.last("get").link == first);
}

TEST_CASE("a zone without members changes nothing") {
  InZones bench("nowhere");
  bench.get();
  bench.list_members();
  CHECK(bench.count("get") == 1);
  bench.leader = 3;
  bench.say_leader();
  CHECK(bench.connects.back() == "m3:1");
}

TEST_CASE("the client does not move to a member of the zone that has no leader, or to another one behind its name") {
  InZones bench;
  bench.list_members();
  SECTION("no leader") { bench.hello(2, 0); }
  SECTION("another member") { bench.hello(3, 1); }
  CHECK(bench.serving_member() == 1);
  CHECK(bench.is_closed(bench.link));
}

TEST_CASE("a member of the zone serves only once it has reached the revision that the client has seen") {
  InZones bench;
  const LinkId first = bench.link;
  bench.list_members();  // at revision 5
  bench.hello(2, 1);
  const LinkId behind = bench.link;
  bench.answer_put(bench.last("status").id, 4);
  bench.core.watch({Keys::all()}, bench.now);
  bench.run(milliseconds(300));
  CHECK(bench.last("watch").link == first);
  REQUIRE(bench.count("status") == 2);
  SECTION("it catches up") {
    bench.answer_put(bench.last("status").id, 5);
    CHECK(bench.serving_member() == 2);
  }
  SECTION("it stays behind") {
    bench.answer_put(bench.last("status").id, 4);
    bench.idle(first, seconds(2));
    CHECK(bench.is_closed(behind));
    CHECK(bench.serving_member() == 1);
  }
}

TEST_CASE("a watch leaves the zone when its member fails and comes back with it, without a gap") {
  InZones bench;
  bench.list_members();
  bench.arrive(2);
  const LocalWatchId watch = bench.core.watch({Keys::all(), Revision(5)}, bench.now);
  bench.pump();
  bench.answer_watch(bench.last("watch").id, 5);
  bench.push_events(watch.value(), 5, "a");
  bench.idle(bench.link, seconds(2));

  bench.lose_link();
  const LinkId outside = bench.link;
  bench.hello(1, 1);
  REQUIRE(bench.connects.back() == "m2:1");
  bench.lose_link("refused");
  CHECK(bench.last("watch").link == outside);
  bench.over(outside, [&] {
    bench.list_members();
    bench.answer_watch(bench.last("watch").id, 6);
    bench.push_events(watch.value(), 6, "b");
  });
  const std::size_t connects = bench.connects.size();
  bench.idle(outside, milliseconds(4'900));
  CHECK(bench.connects.size() == connects);

  bench.idle(outside, milliseconds(200));
  REQUIRE(bench.connects.size() == connects + 1);
  bench.arrive(2);
  CHECK(bench.serving_member() == 2);
  CHECK(bench.last("watch").what == "watch from 7");
  CHECK(bench.last("watch").link == bench.link);
  CHECK(bench.notices == std::vector<std::string>{"events 5 a", "events 6 b"});
}

TEST_CASE("a request that only the leader carries out takes the client out of its zone for a while") {
  InZones bench;
  bench.list_members();
  bench.arrive(2);
  bench.core.submit(Ask{Ask::MemberRemove{"m3"}}, bench.now + seconds(5), bench.now);
  bench.pump();
  bench.answer_refused(bench.last("remove").id, Errc::not_leader);
  REQUIRE(bench.connects.back() == "m1:1");
  bench.arrive(1);
  const LinkId at_leader = bench.link;
  bench.idle(at_leader, milliseconds(100));
  CHECK(bench.last("remove").link == at_leader);
  bench.idle(at_leader, seconds(5));
  CHECK(bench.connects.back() == "m2:1");
}

}  // namespace conclave::client::test
