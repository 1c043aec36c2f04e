#include "bench.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;
using namespace conclave::engine::test;

namespace {

constexpr MemberId absent{3};

/// Stages the upgrade to a future version: the members accept peers that know only the version before theirs.
constexpr MachineVersion previous{mvcc::machine_version_max.value() - 1};
void accept_previous(Config& config) { config.machine_version_min = previous; }

MachineVersion version_at(Bench& bench, std::size_t node) { return bench[node].engine->machine().meta().machine_version; }

void arrives(Bench& bench, MachineVersion knows) {
  for (std::size_t i = 0; i < 2; ++i) {
    bench[i].engine->deliver(PeerConnected{absent, Incarnation(102)});
    bench[i].engine->deliver(PeerSaid{absent, MemberNews{knows, false, "", false, {}, "", true, false}});
  }
}

std::optional<Revision> revision_of(const Bench& bench, std::size_t node, RequestId request) {
  const mvcc::Response* response = bench.response(node, request);
  return response == nullptr ? std::nullopt : std::optional(response->revision);
}

WriteRequest growth() {
  WriteRequest write;
  write.request = Bytes(std::string("put a 1"));
  write.adds_data = true;
  return write;
}

}  // namespace

TEST_CASE("the first write of a new cluster makes revision 2, whoever is asked and however early") {
  for (const std::size_t members : {1U, 3U}) {
    for (std::size_t asked = 0; asked < members; ++asked) {
      CAPTURE(members, asked);
      const auto bench = Bench::of_newest_version(members);
      if (members > 1) bench->run(milliseconds(900));  // nobody leads yet
      const RequestId put = bench->write(asked, "put a 1");
      bench->elect();
      bench->settle();
      CHECK(revision_of(*bench, asked, put) == Revision(2));
      CHECK((*bench)[asked].engine->machine().meta().machine_version == mvcc::machine_version_max);
    }
  }
}

TEST_CASE("the first linearizable read of a new cluster has revision 1, also while a founder is missing") {
  Bench bench(2, {}, 1, true, {.founding = true});
  bench.run(milliseconds(900));  // nobody leads yet
  const RequestId first = bench.get(0, "a");
  const RequestId second = bench.get(1, "a");
  bench.elect();
  bench.settle();
  CHECK(revision_of(bench, 0, first) == Revision(1));
  CHECK(revision_of(bench, 1, second) == Revision(1));
}

TEST_CASE("a leader raises the version to the minimum with one entry, and waits for nobody") {
  Bench bench(2, {}, 1, true, {.id = TimelineId(1), .former_voters = GENERATE(0U, 5U)});
  const std::size_t leader = bench.elect();
  CHECK(version_at(bench, leader) == mvcc::machine_version_min);
  CHECK(bench[leader].engine->counters().proposals == 1);
  const RequestId put = bench.write(leader, "put a 1");
  bench.settle();
  CHECK(revision_of(bench, leader, put) == Revision(2));
  CHECK(version_at(bench, 1 - leader) == mvcc::machine_version_min);
}

TEST_CASE("the version does not rise at once when the last older member is removed, because it may join again") {
  const auto bench = std::make_unique<Bench>(2, accept_previous, 1, true);
  arrives(*bench, previous);
  const std::size_t leader = bench->elect();
  bench->run(seconds(2));
  bench->remove(leader, "n3");
  bench->run(seconds(10));
  CHECK(version_at(*bench, leader) == previous);
  bench->run(seconds(30));
  CHECK((*bench)[leader].engine->machine().meta().machine_version == mvcc::machine_version_max);
}

TEST_CASE("a learner whose program is too old gets no vote until it is upgraded") {
  const auto bench = Bench::of_newest_version(1);
  Engine& leader = *(*bench)[bench->elect()].engine;
  bench->run(seconds(2));
  bench->ask(0, MemberAddRequest{"late", "10.0.0.9:7401"});
  bench->run(milliseconds(100));
  REQUIRE(leader.core().membership().learners.size() == 1);
  const MemberId late = leader.core().membership().learners.front();
  const auto stores_all_with = [&](MachineVersion knows) {
    leader.deliver(PeerConnected{late, Incarnation(109)});
    leader.deliver(PeerSaid{late, MemberNews{knows, false, "", false, {}, "", true, false}});
    for (int round = 0; round < 20; ++round) {
      raft::AppendReply stored;
      stored.term = leader.core().term();
      stored.accepted = true;
      stored.last = leader.core().status().last;
      leader.deliver(PeerSaid{late, raft::Message(stored)});
      bench->run(milliseconds(50));
    }
  };
  stores_all_with(previous);
  CHECK(leader.core().membership().voters.size() == 1);
  const RequestId status = bench->ask(0, StatusRequest{});
  bench->settle();
  CHECK(std::get<StatusReply>(*bench->reply(0, status)).step ==
        "late runs a conclaved that is too old for the cluster's machine version; upgrade it");
  stores_all_with(mvcc::machine_version_max);
  CHECK(leader.core().membership().voters.size() == 2);
}

TEST_CASE("a recovered cluster takes no version that could lock out its missing members") {
  for (const std::uint32_t former_voters : {2U, 3U}) {
    CAPTURE(former_voters);
    raft::Timeline timeline;
    timeline.former_voters = former_voters;
    Bench bench(2, accept_previous, 0, true, timeline);
    const std::size_t leader = bench.elect();
    bench.run(seconds(40));
    CHECK(bench[leader].engine->machine().meta().machine_version == (former_voters == 2 ? mvcc::machine_version_max : previous));
    CHECK(bench.log.events.count("the machine version waits") == (former_voters == 2 ? 0U : 1U));
  }
}

TEST_CASE("beyond the minimum the version rises only when every member has reported a newer program") {
  Bench bench(2, accept_previous, 1, true);
  const std::size_t leader = bench.elect();
  bench.run(seconds(5));
  CHECK(version_at(bench, leader) == previous);
  arrives(bench, previous);
  const RequestId put = bench.write(leader, "put a 1");
  bench.run(seconds(5));
  CHECK(revision_of(bench, leader, put) == Revision(2));
  CHECK(version_at(bench, leader) == previous);
  arrives(bench, mvcc::machine_version_max);
  bench.run(milliseconds(20));
  CHECK(version_at(bench, leader) == mvcc::machine_version_max);
}

TEST_CASE("a request that holds something newer than the version in force is refused and does not reach the log") {
  const auto bench = Bench::of_newest_version(1);
  bench->elect();
  const std::uint64_t proposed = (*bench)[0].engine->counters().proposals;
  WriteRequest newer = growth();
  newer.needs = mvcc::machine_version_max.next();
  const RequestId put = bench->ask(0, std::move(newer));
  bench->settle();
  CHECK(bench->refusal(0, put) == Errc::unsupported);
  CHECK((*bench)[0].engine->counters().proposals == proposed);
  WriteRequest known = growth();
  known.needs = mvcc::machine_version_max;
  const RequestId again = bench->ask(0, std::move(known));
  bench->settle();
  CHECK(bench->response(0, again) != nullptr);
}

TEST_CASE("while any member is about to outgrow its memory nothing grows, and deletes go on") {
  const auto bench = Bench::of_newest_version(3);
  const std::size_t leader = bench->elect();
  const std::size_t asked = (leader + 1) % 3;
  const auto grows = [&] {
    const RequestId put = bench->ask(asked, growth());
    bench->settle();
    return bench->refusal(asked, put) != Errc::no_space;
  };
  for (const std::size_t low : {leader, (leader + 2) % 3}) {
    CAPTURE(low == leader);
    CHECK(grows());
    (*bench)[low].engine->deliver(MemorySpace{true});
    bench->run(milliseconds(20));
    CHECK_FALSE(grows());
    CHECK((*bench)[low].engine->status().alarms == std::vector<std::string>{"memory-low"});
    const RequestId del = bench->write(asked, "del a");
    bench->settle();
    CHECK(bench->response(asked, del) != nullptr);
    (*bench)[low].engine->deliver(MemorySpace{false});
    bench->run(milliseconds(20));
    CHECK(grows());
  }
}

TEST_CASE("a member that is gone does not keep the others from growing") {
  const auto bench = Bench::of_newest_version(3);
  const std::size_t leader = bench->elect();
  const std::size_t low = (leader + 1) % 3;
  (*bench)[low].engine->deliver(MemorySpace{true});
  bench->run(milliseconds(20));
  (*bench)[leader].engine->deliver(PeerClosed{MemberId(low + 1), true});
  const RequestId put = bench->ask(leader, growth());
  bench->settle();
  CHECK(bench->response(leader, put) != nullptr);
}

TEST_CASE("the write that would pass the quota is refused by the state machine, and the member says so") {
  const auto bench = std::make_unique<Bench>(3, [](Config& each) { each.quota_bytes = 300; }, 0, true);
  const std::size_t leader = bench->elect();
  const RequestId fits = bench->write(leader, "put a " + std::string(100, 'v'));
  const RequestId passes = bench->write(leader, "put b " + std::string(100, 'v'));
  bench->settle();
  CHECK(bench->response(leader, fits) != nullptr);
  REQUIRE(bench->response(leader, passes) != nullptr);
  CHECK(std::get<mvcc::Refused>(bench->response(leader, passes)->body).code == Errc::no_space);
  for (std::size_t i = 0; i < 3; ++i) CHECK((*bench)[i].engine->status().alarms == std::vector<std::string>{"quota"});
  bench->write(leader, "del a");
  bench->settle();
  for (std::size_t i = 0; i < 3; ++i) CHECK((*bench)[i].engine->status().alarms.empty());
}
