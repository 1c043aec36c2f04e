#include <algorithm>
#include <deque>
#include <tuple>

#include "bench.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::engine::test {
namespace {

struct HeldLease {
  HeldLease() {
    const RequestId granted = bench.write(leader, "grant 5000");
    bench.settle();
    id = std::get<mvcc::LeaseGranted>(bench.response(leader, granted)->body).id;
  }

  /// Renews for a second. Nothing: there is no answer with an age.
  std::optional<milliseconds> age_at(std::size_t node) {
    WriteRequest write;
    write.is_renewal = write.accepts_ages = true;
    write.lease_ids = {id};
    const RequestId request = bench.ask(node, std::move(write));
    bench.run(seconds(1));
    const auto* const ages = std::get_if<LeaseAges>(bench.reply(node, request));
    return ages == nullptr || ages->rows.at(0).ttl != seconds(5) ? std::nullopt : std::optional(ages->rows.at(0).age);
  }
  bool is_alarmed(std::size_t node) { return std::ranges::count(bench[node].engine->status().alarms, "commit-stalled") == 1; }

  Bench bench{3};
  std::size_t leader = bench.elect();
  std::size_t follower = (leader + 1) % 3;
  LeaseId id;
};

/// A follower whose disk has hung for a second. Its client has a watch, a turn watch and a forwarded write from before.
struct HungFollower : HeldLease {
  explicit HungFollower(ClientRepeats repeats) {
    bench[follower].engine->deliver(ClientClosed{Bench::connection});
    bench[follower].engine->deliver(ClientConnected{.connection = Bench::connection, .identity = {}, .repeats = repeats});
    for (const char* const words : {"put q/1 x", "put q/2 x"}) bench.write(leader, words);
    bench.run(milliseconds(200));
    WatchCreate watch;
    watch.id = WatchId(1);
    watch.spec.begin = "quiet";
    bench.ask(follower, watch);
    bench.ask(follower, TurnWatch{WatchId(2), {"q/", "q/2", 1}});
    bench[follower].disk_stopped = true;
    for (int i = 0; i < 100; ++i) {
      bench.write(leader, "put a 1");
      bench.settle();
    }
    renewal = bench.renew(follower, id);
    forwarded = bench.write(follower, "put b 1");
    bench.run(seconds(1));
  }

  void repair_after(Duration time) {
    bench.run(time);
    bench[follower].disk_stopped = false;
    bench.run(seconds(10));
  }
  std::size_t ended_watches() { return bench[follower].clients.ended.size(); }

  RequestId renewal;
  RequestId forwarded;
};

}  // namespace

TEST_CASE("a follower whose disk hangs also sends on a client that only waits for a lock") {
  CHECK(HungFollower(ClientRepeats::everything).ended_watches() == 2);
}

TEST_CASE("a renewal that was under way when the disk began to hang does not wait for its commit") {
  const HungFollower hung(ClientRepeats::everything);
  CHECK(hung.bench.refusal(hung.follower, hung.renewal) == Errc::unknown_outcome);
}

TEST_CASE("the grace period runs on if the flush ends but the follower does not catch up") {
  HungFollower hung(ClientRepeats::nothing);
  Bench& bench = hung.bench;
  bench[hung.follower].disk_stopped = false;
  for (const Instant end = bench.now + seconds(7); bench.now < end; bench.now += milliseconds(5)) {
    std::erase_if(bench[hung.leader].peers.sent, [&](const auto& sent) {
      return sent.first == bench[hung.follower].config.self &&
             std::get_if<raft::AppendRequest>(std::get_if<raft::Message>(&sent.second)) != nullptr;
    });
    bench.step();
  }
  CHECK(hung.ended_watches() == 2);
}

TEST_CASE("a client that repeats nothing waits out a slow flush") {
  HungFollower hung(ClientRepeats::nothing);
  const RequestId write = hung.bench.write(hung.follower, "put c 1");
  const RequestId read = hung.bench.get(hung.follower, "a");
  hung.repair_after(seconds(6));
  for (const RequestId request : {hung.forwarded, write, read}) CHECK(hung.bench.response(hung.follower, request) != nullptr);
  CHECK(hung.ended_watches() == 0);
}

TEST_CASE("a client that repeats refusals is refused at once, but gets the outcome of a forwarded write") {
  HungFollower hung(ClientRepeats::refusals);
  CHECK(hung.bench.refusal(hung.follower, hung.bench.write(hung.follower, "put c 1")) == Errc::no_leader);
  hung.repair_after(seconds(6));
  CHECK(hung.bench.response(hung.follower, hung.forwarded) != nullptr);
}

TEST_CASE("no client waits at a follower whose disk has hung for longer than the grace period") {
  HungFollower hung(GENERATE(ClientRepeats::nothing, ClientRepeats::refusals));
  const RequestId read = hung.bench.get(hung.follower, "a");
  hung.bench.run(seconds(7));
  CHECK(hung.bench.refusal(hung.follower, hung.forwarded) == Errc::unknown_outcome);
  CHECK(hung.bench.refusal(hung.follower, read) == Errc::no_leader);
  CHECK(hung.bench.refusal(hung.follower, hung.bench.write(hung.follower, "put c 1")) == Errc::no_leader);
  CHECK(hung.ended_watches() == 2);
}

TEST_CASE_METHOD(HeldLease, "a lease does not age while the disks of a majority hang, and ends on time afterwards") {
  const std::size_t sound = GENERATE(0U, 1U, 2U, 3U);
  for (std::size_t node = 0; node < 3; ++node) bench[node].disk_stopped = node != sound;
  for (std::size_t second = 0; second < 17; ++second) {
    const auto age = age_at(second % 3);
    REQUIRE((age && *age >= milliseconds(450) && *age <= milliseconds(550)));
  }
  CHECK((is_alarmed(leader) && is_alarmed(follower)));
  for (std::size_t node = 0; node < 3; ++node) bench[node].disk_stopped = false;
  bench.run(milliseconds(4800));
  CHECK_FALSE((is_alarmed(leader) || is_alarmed(follower)));
  CHECK(bench[leader].engine->machine().lease_count() == 1);
  bench.run(milliseconds(500));
  CHECK(bench[leader].engine->machine().lease_count() == 0);
  for (std::size_t node = 0; node < 3; ++node) CHECK(bench[node].engine->clients().clients.at(0).leases == 0);
}

TEST_CASE_METHOD(HeldLease, "a lease does not age while the backlog of a stall drains") {
  for (std::size_t node = 0; node < 3; ++node) bench[node].disk_stopped = true;
  for (int i = 0; i < 40; ++i) bench.write(leader, "put a " + std::string(300'000, 'x'));
  bench.run(seconds(5));
  const StatusReply before = bench[leader].engine->status();
  for (std::size_t node = 0; node < 3; ++node) bench[node].disk_stopped = false;
  for (int step = 0; step < 10; ++step) {
    bench.now += milliseconds(100);
    bench.step();
  }
  CHECK(bench[leader].engine->status().committed > before.committed);
  CHECK(bench[leader].engine->status().cluster_time_millis == before.cluster_time_millis);
}

TEST_CASE_METHOD(HeldLease, "a leader that no quorum confirms tells no age") {
  bench[leader].cut_off = true;
  CHECK_FALSE(age_at(leader));
}

TEST_CASE_METHOD(HeldLease, "a follower whose disk hangs sends clients on, and still keeps their leases") {
  bench[follower].disk_stopped = true;
  for (int i = 0; i < 100; ++i) {
    bench.write(leader, "put a 1");
    bench.settle();
  }
  const RequestId under_way = bench.write(follower, "put b 1");
  bench.run(seconds(1));
  CHECK(bench.refusal(follower, under_way) == Errc::unknown_outcome);
  CHECK(bench.refusal(follower, bench.write(follower, "put c 1")) == Errc::no_leader);
  CHECK(bench.refusal(follower, bench.renew(follower, id)) == Errc::no_leader);
  for (int second = 0; second < 20; ++second) REQUIRE(age_at(follower).value_or(seconds(5)) < seconds(2));
  bench[follower].disk_stopped = false;
  bench.run(milliseconds(300));
  const RequestId later = bench.write(follower, "put c 1");
  bench.settle();
  CHECK(bench.response(follower, later) != nullptr);
}

TEST_CASE_METHOD(HeldLease, "a follower does not count its own pause as time without a leader") {
  bench.run(milliseconds(100));
  bench[follower].paused = bench[follower].cut_off = true;
  bench.run(seconds(5));
  bench[follower].clients.leader_news.clear();
  bench[follower].engine->deliver(PeerClosed{.peer = bench[leader].config.self, .by_other_side = true});
  bench[follower].paused = false;
  bench.run(milliseconds(500));
  REQUIRE_FALSE(bench[follower].engine->core().leader());
  CHECK(bench[follower].clients.leader_news.empty());
  bench.run(milliseconds(500));
  CHECK(bench[follower].clients.leader_news == std::vector<bool>{false});
}

TEST_CASE_METHOD(HeldLease, "a member that is cut off says that it has no leader, but one that was removed does not") {
  const bool is_removed = GENERATE(false, true);
  bench.run(milliseconds(100));
  bench[follower].cut_off = true;
  bench[follower].clients.leader_news.clear();
  if (is_removed) bench[follower].engine->deliver(MemberRemoved{});
  bench.run(seconds(5));
  CHECK(bench[follower].clients.leader_news.empty() == is_removed);
}

TEST_CASE_METHOD(HeldLease, "a leader that alone is slow hands over, but not again and again") {
  const auto throttle = [&](std::size_t node) {
    const Term before = bench[node].engine->core().term();
    for (int cycle = 0; cycle < 60; ++cycle) {
      bench[node].paused = true;
      bench.run(milliseconds(450));
      bench[node].paused = false;
      bench.run(milliseconds(50));
    }
    return bench[node].engine->core().term().minus(before);
  };
  CHECK(throttle(follower) == 0);
  CHECK(throttle(leader) == 1);
  REQUIRE(bench.leader() != leader);
  CHECK(throttle(bench.leader()) == 0);
}

TEST_CASE("a voter that never leads does not hand the leadership back to a member that shuts down") {
  Bench bench(3, [](Config& config) {
    config.never_lead = config.name == "n3";
    config.client_address = config.name + ":7400";  // the leader records a member's options only with its address
  });
  const std::size_t leader = bench.elect();
  REQUIRE(leader != 2);
  bench[1 - leader].engine->deliver(DiskSpace{.low = true});
  bench.run(seconds(3));
  const RequestId move = bench.ask(leader, MoveLeaderRequest{});
  CHECK(bench.refusal(leader, move) == Errc::invalid_argument);
  const Term term = bench[leader].engine->core().term();
  bench[leader].engine->deliver(ShutdownAsked{});
  bench.run(seconds(1));
  CHECK(bench.leader() == 2);
  CHECK(bench[2].engine->core().term() == term.next());
}

TEST_CASE("a request to move the leadership to a stopped member holds up no write") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  Bench::Node& stopped = bench[(leader + 1) % 3];
  stopped.cut_off = true;
  bench[leader].engine->deliver(PeerClosed{stopped.config.self, true});
  const RequestId move = bench.ask(leader, MoveLeaderRequest{stopped.config.self});
  const RequestId put = bench.write(leader, "put a 1");
  bench.settle();
  CHECK(bench.refusal(leader, move) == Errc::timeout);
  CHECK(bench.response(leader, put) != nullptr);
}

TEST_CASE("a quorum replaces a leader whose disk hangs and that cannot reach all of it") {
  const std::size_t size = GENERATE(3U, 5U);
  Bench bench(size);
  const std::size_t leader = bench.elect();
  bench.run(milliseconds(500));
  const Term term = bench[leader].engine->core().term();
  bench[leader].cut_from = {(leader + 1) % size};
  if (size == 5) bench[(leader + 3) % size].cut_off = true;
  bench[leader].disk_stopped = true;
  bench.write(leader, "put a 1");
  bench.run(seconds(6));
  REQUIRE(bench.leader() != leader);
  CHECK(bench[bench.leader()].engine->core().term() == term.next());
  const RequestId put = bench.write(bench.leader(), "put b 1");
  bench.run(milliseconds(100));
  CHECK(bench.response(bench.leader(), put) != nullptr);
}

TEST_CASE_METHOD(HeldLease, "a leader stays and keeps the leases if no quorum would work better without it") {
  const std::size_t third = (leader + 2) % 3;
  SECTION("its disk hangs, and a member is dead") { bench[leader].disk_stopped = bench[third].cut_off = true; }
  SECTION("a link is cut, and both other disks hang") { bench[leader].disk_stopped = bench[follower].disk_stopped = true; }
  SECTION("a link is cut, and the follower's disk hangs") { bench[follower].disk_stopped = true; }
  bench[leader].cut_from = {third};
  for (int second = 0; second < 20; ++second) REQUIRE(age_at(follower));
  CHECK(bench.leader() == leader);
}

TEST_CASE_METHOD(HeldLease, "followers replace a leader whose messages arrive later and later, and only a leader") {
  const std::size_t late = GENERATE(0U, 1U) == 0 ? leader : follower;
  const Term before = bench[leader].engine->core().term();
  // The link passes a fifth of what is sent, in order and without a gap as long as an election timeout.
  std::deque<std::tuple<Instant, MemberId, PeerMessage>> link;
  const Instant began = bench.now;
  while (bench.now < began + seconds(3)) {
    for (auto& [to, message] : std::exchange(bench[late].peers.sent, {}))
      link.emplace_back(began + 5 * (bench.now - began), to, std::move(message));
    for (; !link.empty() && std::get<Instant>(link.front()) <= bench.now; link.pop_front())
      bench[late].peers.sent.emplace_back(std::get<MemberId>(link.front()), std::move(std::get<PeerMessage>(link.front())));
    bench.now += milliseconds(1);
    bench.step();
  }
  CHECK(bench.leader() != late);
  CHECK(bench[bench.leader()].engine->core().term().minus(before) == (late == leader ? 1 : 0));
}

}  // namespace conclave::engine::test
