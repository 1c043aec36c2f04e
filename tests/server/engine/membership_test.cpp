#include <algorithm>

#include "bench.hpp"
#include "conclave/raft/membership_change.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;
using namespace conclave::engine::test;

namespace {

std::string name_of(std::size_t node) { return "n" + std::to_string(node + 1); }

bool acknowledged(Bench& bench, std::size_t node, RequestId request) {
  const ReplyBody* reply = bench.reply(node, request);
  return reply != nullptr && std::holds_alternative<Acknowledged>(*reply);
}

const raft::Membership& membership(Bench& bench, std::size_t node) { return bench[node].engine->core().membership(); }

}  // namespace

TEST_CASE("a member is removed by name when that is committed, and its silence stops nobody") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  const std::size_t other = (leader + 1) % 3;
  const RequestId removed = bench.remove(leader, name_of(other));
  bench.run(milliseconds(100));
  CHECK(acknowledged(bench, leader, removed));
  CHECK(membership(bench, leader).voters.size() == 2);
  bench[other].cut_off = true;
  const RequestId put = bench.write(leader, "put a 1");
  bench.run(milliseconds(100));
  CHECK(bench.response(leader, put) != nullptr);
}

TEST_CASE("a member that is added learns before it votes, whoever leads") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  const RequestId added = bench.ask(leader, MemberAddRequest{"n4", "10.0.0.4:7401"});
  const RequestId again = bench.ask(leader, MemberAddRequest{"n4", "10.0.0.4:7401"});
  bench.run(milliseconds(100));
  CHECK(acknowledged(bench, leader, added));
  CHECK(acknowledged(bench, leader, again));
  CHECK(membership(bench, leader).voters.size() == 3);
  REQUIRE(membership(bench, leader).learners.size() == 1);
  bench.run(seconds(5));  // it never answers
  CHECK(membership(bench, leader).learners.size() == 1);
}

TEST_CASE("changes that cannot be are refused with a reason") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  const std::size_t follower = (leader + 1) % 3;
  const auto refused = [&](ClientBody body) {
    const RequestId request = bench.ask(leader, std::move(body));
    bench.settle();
    return bench.refusal(leader, request);
  };
  CHECK(refused(MemberAddRequest{"", "10.0.0.4:7401"}) == Errc::invalid_argument);
  CHECK(refused(MemberAddRequest{"n4", "10.0.0.4"}) == Errc::invalid_argument);
  CHECK(refused(MemberAddRequest{"n4", "10.0.0.4:70000"}) == Errc::invalid_argument);
  CHECK(refused(MemberAddRequest{name_of(follower), "10.0.0.4:7401"}) == Errc::already_exists);
  CHECK(refused(MemberRemoveRequest{"n9"}) == Errc::invalid_argument);
  CHECK(refused(MemberRemoveRequest{name_of(leader)}) == Errc::invalid_argument);
  const RequestId elsewhere = bench.remove(follower, name_of(leader));
  bench.settle();
  CHECK(bench.refusal(follower, elsewhere) == Errc::not_leader);
}

TEST_CASE("a member is not removed when those that answer would be no majority without it") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  bench[(leader + 1) % 3].cut_off = true;
  bench.run(milliseconds(1500));
  REQUIRE(bench[leader].engine->core().is_leader());
  const RequestId removed = bench.remove(leader, name_of((leader + 2) % 3));
  bench.run(milliseconds(1100));  // the silent member has an election timeout to answer
  CHECK(bench.refusal(leader, removed) == Errc::invalid_argument);
  const RequestId silent = bench.remove(leader, name_of((leader + 1) % 3));
  bench.run(milliseconds(100));
  CHECK(acknowledged(bench, leader, silent));
}

TEST_CASE("what a member tells of itself is recorded, also when it comes before its link is told of") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  bench.ask(leader, MemberAddRequest{"n4", "10.0.0.4:7401"});
  bench.run(milliseconds(100));
  REQUIRE(membership(bench, leader).learners.size() == 1);
  const MemberId added = membership(bench, leader).learners.front();
  Engine& engine = *bench[leader].engine;
  engine.deliver(PeerSaid{added, MemberNews{mvcc::machine_version_max, false, "10.0.0.4:7400", false, {}, "10.0.0.4:7402"}});
  engine.deliver(PeerConnected{added, Incarnation(400)});
  bench.run(milliseconds(100));
  const auto& members = membership(bench, leader).members;
  const auto record = std::ranges::find(members, added, &raft::Member::id);
  REQUIRE(record != members.end());
  CHECK(record->incarnation == Incarnation(400));
  CHECK(record->client_address == "10.0.0.4:7400");
  CHECK(record->http_address == "10.0.0.4:7402");
}

TEST_CASE("a member's address changes while the cluster runs, but never to one that another has") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  const std::size_t other = (leader + 1) % 3;
  const RequestId moved = bench.ask(leader, MemberUpdateRequest{name_of(other), "10.0.0.9:7401"});
  bench.run(milliseconds(100));
  CHECK(acknowledged(bench, leader, moved));
  for (std::size_t i = 0; i < 3; ++i) {
    const auto& members = membership(bench, i).members;
    CHECK(std::ranges::find(members, name_of(other), &raft::Member::name)->peer_address == "10.0.0.9:7401");
  }
  const auto refused = [&](ClientBody body) {
    const RequestId request = bench.ask(leader, std::move(body));
    bench.settle();
    return bench.refusal(leader, request);
  };
  CHECK(refused(MemberUpdateRequest{name_of(leader), "10.0.0.9:7401"}) == Errc::invalid_argument);
  CHECK(refused(MemberUpdateRequest{"n9", "10.0.0.8:7401"}) == Errc::invalid_argument);
  CHECK(refused(MemberUpdateRequest{name_of(other), "10.0.0.8"}) == Errc::invalid_argument);
}

TEST_CASE("settings of the cluster need the version that they were made from") {
  Bench bench(3, {}, 0, true);
  const std::size_t leader = bench.elect();
  bench.run(seconds(1));
  raft::ClusterSettings wanted;
  wanted.quota_bytes = 5 << 20;
  const RequestId applied = bench.ask(leader, ClusterApplyRequest{wanted});
  bench.run(milliseconds(100));
  CHECK(acknowledged(bench, leader, applied));
  for (std::size_t i = 0; i < 3; ++i) CHECK(membership(bench, i).settings.quota_bytes == 5 << 20);
  wanted.quota_bytes = 6 << 20;
  const RequestId late = bench.ask(leader, ClusterApplyRequest{wanted});
  bench.settle();
  CHECK(bench.refusal(leader, late) == Errc::invalid_argument);
}

TEST_CASE("a voter too many becomes a spare, and takes the place of one that is silent for the time set") {
  Bench bench(4, {}, 0, true);
  const std::size_t leader = bench.elect();
  bench.run(seconds(1));
  raft::ClusterSettings wanted;
  wanted.voters = 3;
  wanted.replace_after_millis = 15'000;
  const RequestId applied = bench.ask(leader, ClusterApplyRequest{wanted});
  bench.run(seconds(1));
  REQUIRE(acknowledged(bench, leader, applied));
  REQUIRE(membership(bench, leader).voters.size() == 3);
  REQUIRE(membership(bench, leader).learners.size() == 1);
  const MemberId spare = membership(bench, leader).learners.front();
  std::size_t lost = leader;
  while (lost == leader || MemberId(lost + 1) == spare) lost = (lost + 1) % 4;
  bench[lost].cut_off = true;
  bench.run(seconds(14));
  CHECK(membership(bench, leader).voters.size() == 3);
  CHECK(raft::is_voter(membership(bench, leader), MemberId(lost + 1)));
  CHECK(bench[leader].engine->status().alarms == std::vector<std::string>{"member-down"});
  CHECK(bench[leader].engine->status().step.starts_with(name_of(lost) + " has been unreachable for"));
  bench.run(seconds(3));
  CHECK_FALSE(raft::is_member(membership(bench, leader), MemberId(lost + 1)));
  CHECK(raft::is_voter(membership(bench, leader), spare));
  CHECK(membership(bench, leader).voters.size() == 3);
  CHECK(bench[leader].engine->status().alarms.empty());
  CHECK(bench[leader].engine->status().step.empty());
}

TEST_CASE("a declaration decides who is added, in which role, and who is removed") {
  Bench bench(3, {}, 0, true);
  const std::size_t leader = bench.elect();
  const std::size_t kept = (leader + 1) % 3;
  bench.run(seconds(1));
  raft::ClusterSettings settings;
  settings.members = {name_of(kept)};
  settings.replica_members = {"r1"};
  const RequestId applied = bench.ask(leader, ClusterApplyRequest{settings});
  bench.run(seconds(2));
  REQUIRE(acknowledged(bench, leader, applied));
  REQUIRE(bench[kept].engine->core().is_leader());
  REQUIRE(membership(bench, kept).members.size() == 1);

  const RequestId stranger = bench.ask(kept, MemberAddRequest{"n4", "10.0.0.4:7401"});
  const RequestId declared = bench.ask(kept, MemberAddRequest{"r1", "10.0.0.5:7401"});
  bench.run(milliseconds(100));
  CHECK(bench.refusal(kept, stranger) == Errc::invalid_argument);
  CHECK(acknowledged(bench, kept, declared));
  CHECK(std::ranges::count(membership(bench, kept).members, true, &raft::Member::replica) == 1);
}

TEST_CASE("a removal does not rely on the reserve of a full disk") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  bench[(leader + 1) % 3].engine->deliver(DiskSpace{true, true, false});
  bench.run(seconds(1));
  const RequestId removal = bench.remove(leader, name_of((leader + 2) % 3));
  bench.run(3 * bench[leader].config.election_timeout);
  CHECK(bench.refusal(leader, removal) == Errc::invalid_argument);
}

TEST_CASE("a removal does not rely on a member that answers heartbeats but cannot store") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  const std::size_t broken = (leader + 1) % 3;
  bench.run(seconds(1));
  SECTION("its disk hangs") { bench[broken].disk_stopped = true; }
  SECTION("its disk is full") { bench[broken].engine->deliver(DiskSpace{true, true, true}); }
  const RequestId wrong = bench.remove(leader, name_of((leader + 2) % 3));
  bench.run(3 * bench[leader].config.election_timeout);
  CHECK(bench.refusal(leader, wrong) == Errc::invalid_argument);
  REQUIRE(membership(bench, leader).voters.size() == 3);

  CHECK(bench[leader].engine->status().step.empty());
  bench.run(10 * bench[leader].config.election_timeout);
  CHECK(bench[leader].engine->status().step.starts_with(name_of(broken) + " responds, but its disk has been stalled or full"));
  const RequestId right = bench.remove(leader, name_of(broken));
  bench.run(milliseconds(100));
  CHECK(acknowledged(bench, leader, right));
}
