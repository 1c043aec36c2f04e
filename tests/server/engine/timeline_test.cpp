/// The timeline: when a cluster gets it, and that it then never changes.
#include <array>

#include "bench.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::engine::test {
namespace {

void give_login_secret(Config& config) { config.login_secret = "secret of " + config.name; }

Bench new_cluster(std::size_t members, std::size_t absent = 0) {
  return Bench(members, give_login_secret, absent, true, {.founding = true});
}

/// The timeline of a new cluster that has just elected its first leader.
raft::Timeline first_timeline(Bench& bench) {
  const std::size_t leader = bench.elect();
  bench.run(milliseconds(200));
  raft::Timeline timeline = bench[leader].engine->timeline();
  REQUIRE_FALSE(timeline.id.is_zero());
  return timeline;
}

}  // namespace

TEST_CASE("a new cluster has its timeline before it answers the first write, whoever is asked and however early") {
  const auto [members, absent] = GENERATE(table<std::size_t, std::size_t>({{1, 0}, {3, 0}, {2, 1}}));
  for (std::size_t asked = 0; asked < members; ++asked) {
    CAPTURE(members, asked);
    Bench bench = new_cluster(members, absent);
    if (members > 1) bench.run(milliseconds(900));  // nobody leads yet
    RequestId put = bench.write(asked, "put a 1");
    for (int steps = 0; bench.response(asked, put) == nullptr; ++steps) {
      REQUIRE(steps < 2000);
      if (bench.refusal(asked, put)) put = bench.write(asked, "put a 1");
      if (!bench.step()) bench.now += milliseconds(10);
    }
    const raft::Timeline timeline = bench[asked].engine->timeline();
    CHECK_FALSE(timeline.id.is_zero());
    CHECK(timeline == raft::Timeline{.id = timeline.id, .login_secret = "secret of n" + std::to_string(bench.leader() + 1)});
    CHECK(bench[asked].engine->status().timeline == timeline.id);
  }
}

TEST_CASE("a restored cluster draws a timeline and keeps the revision that it came from") {
  Bench bench(3, give_login_secret, 0, true, {.founding = true, .restored_from = Revision(70)});
  const raft::Timeline timeline = first_timeline(bench);
  CHECK(timeline.restored_from == Revision(70));
  CHECK_FALSE(timeline.adopted);
}

TEST_CASE("a stored cluster without a timeline adopts one, also while a member is missing") {
  Bench bench(2, give_login_secret, 1, true);
  const raft::Timeline timeline = first_timeline(bench);
  CHECK(timeline.adopted);
  CHECK(bench[1 - bench.leader()].engine->timeline() == timeline);
}

TEST_CASE("the timeline outlasts new leaders, new settings, and members that come and go") {
  Bench bench = new_cluster(3);
  const raft::Timeline timeline = first_timeline(bench);
  const std::size_t first_leader = bench.leader();
  std::array<ClientBody, 4> changes{MoveLeaderRequest{}, MemberAddRequest{"n4", "n4:7401"}, ClusterApplyRequest{{.spares = 1}},
                                    MemberRemoveRequest{"n4"}};
  for (ClientBody& change : changes) {
    const std::size_t asked = bench.leader();
    bench.reconnect(asked);
    const RequestId request = bench.ask(asked, std::move(change));
    bench.run(milliseconds(300));
    REQUIRE(bench.reply(asked, request) != nullptr);
    REQUIRE_FALSE(bench.refusal(asked, request).has_value());
    for (std::size_t i = 0; i < 3; ++i) {
      CHECK(bench[i].engine->timeline() == timeline);
      CHECK(bench[i].engine->core().membership().timeline == timeline);
    }
  }
  CHECK(bench.leader() != first_leader);
}

TEST_CASE("a member that starts knows its timeline at once, from the snapshot or from the applied part of its log") {
  raft::Membership first{{MemberId(1)}, {}, {}, {}, {{MemberId(1), Incarnation(100), "n1", "", ""}}};
  first.timeline.founding = true;
  raft::Membership drawn = first;
  drawn.timeline = {.id = TimelineId(42), .login_secret = "old"};
  const raft::EntryId id{Term(1), Index(1)};
  Recovered recovered{{}, std::make_unique<mvcc::Machine>()};
  recovered.raft.hard_state.term = id.term;
  recovered.raft.applied = id.index;
  (void)recovered.machine->apply(id.index, id.term, {});
  SECTION("snapshot") {
    recovered.raft.snapshot = raft::SnapshotMeta{id, drawn, 0};
    recovered.raft.membership = drawn;
  }
  SECTION("log") {
    recovered.raft.membership = first;
    recovered.raft.entries = {std::make_shared<const raft::Entry>(raft::Entry{id, drawn})};
  }
  Bench bench(1, give_login_secret, 0, true);
  bench.restart(0, std::move(recovered));
  CHECK(bench[0].engine->timeline() == drawn.timeline);
  CHECK(first_timeline(bench) == drawn.timeline);
}

TEST_CASE("a member that missed the founding learns the timeline from a snapshot") {
  Bench bench = new_cluster(3);
  Bench::Node& behind = bench[2];
  behind.cut_off = true;
  const raft::Timeline timeline = first_timeline(bench);
  const raft::Core& leader = bench[bench.leader()].engine->core();
  auto machine = std::make_unique<mvcc::Machine>();
  while (machine->applied() < leader.status().committed) (void)machine->apply(machine->applied().next(), leader.term(), {});
  const raft::SnapshotMeta meta{{leader.term(), machine->applied()}, leader.membership(), 1};
  behind.engine->deliver(PeerSaid{leader.status().self, raft::SnapshotChunk{leader.term(), meta, 0, Bytes("x"), true}});
  bench.settle();
  behind.engine->deliver(SnapshotStored{meta.last, 1, true, true});
  bench.run(milliseconds(20));
  CHECK(behind.engine->timeline().id.is_zero());
  behind.engine->deliver(MachineLoaded{meta, std::move(machine)});
  bench.settle();
  CHECK(behind.engine->timeline() == timeline);
}

TEST_CASE("the member list holds neither the timeline nor its login secret") {
  Bench bench = new_cluster(3);
  REQUIRE_FALSE(first_timeline(bench).login_secret.empty());
  for (std::size_t i = 0; i < 3; ++i) {
    const RequestId request = bench.ask(i, MemberListRequest{});
    bench.settle();
    REQUIRE(bench.reply(i, request) != nullptr);
    CHECK(std::get<MemberListReply>(*bench.reply(i, request)).membership.timeline == raft::Timeline{});
  }
}

}  // namespace conclave::engine::test
