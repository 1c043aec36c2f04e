#include "bench.hpp"
#include "conclave/raft/membership_change.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::engine::test {
namespace {

using ChangeVerb = MemberChange::Verb;

struct ChangeBench {
  ChangeBench() { bench->run(milliseconds(500)); }

  RequestId change(std::size_t node, MemberChange wanted, Duration wait = milliseconds(500)) const {
    const RequestId request = bench->ask(node, std::move(wanted));
    bench->run(wait);
    return request;
  }
  [[nodiscard]] const raft::Membership& result(std::size_t node, RequestId request) const {
    const ReplyBody* reply = bench->reply(node, request);
    REQUIRE(reply != nullptr);
    REQUIRE(std::holds_alternative<MemberListReply>(*reply));
    return std::get<MemberListReply>(*reply).membership;
  }
  [[nodiscard]] MemberId id_of(std::size_t node) const { return (*bench)[node].config.self; }

  std::unique_ptr<Bench> bench = Bench::of_newest_version(3);
  std::size_t leader = bench->elect();
  std::size_t follower = (leader + 1) % 3;
  std::size_t third = (leader + 2) % 3;
};

}  // namespace

TEST_CASE_METHOD(ChangeBench, "a follower passes changes of the membership to the leader, also two at once") {
  const RequestId first = bench->ask(follower, MemberChange{ChangeVerb::add_learner, {}, "10.0.0.4:7401"});
  const RequestId second = change(third, {ChangeVerb::add, {}, "10.0.0.5:7401"});
  CHECK_FALSE(result(follower, first).learners.empty());
  CHECK(result(third, second).timeline == raft::Timeline{});
  CHECK((*bench)[leader].engine->core().membership().learners.size() == 2);
  CHECK(bench->refusal(follower, change(follower, {ChangeVerb::add, {}, "10.0.0.5:7401"})) == Errc::already_exists);
  CHECK(bench->refusal(follower, change(follower, {ChangeVerb::remove, MemberId(77)})) == Errc::key_not_found);
}

TEST_CASE_METHOD(ChangeBench, "a member that was added by its address keeps its id and stays a learner when it gets a name") {
  const MemberId id = result(follower, change(follower, {ChangeVerb::add_learner, {}, "10.0.0.4:7401"})).learners.at(0);
  static_cast<void>(change(follower, {ChangeVerb::update, id, "10.0.0.5:7401"}));
  static_cast<void>(bench->ask(leader, MemberAddRequest{"n4", "10.0.0.5:7401"}));
  bench->run(milliseconds(200));
  const auto& members = (*bench)[leader].engine->core().membership().members;
  const auto added = std::ranges::find(members, id, &raft::Member::id);
  REQUIRE(members.size() == 4);
  REQUIRE(added != members.end());
  CHECK(added->name == "n4");
  CHECK(added->standby);
  CHECK(added->replica);  // so it never takes a voter's place
  CHECK(bench->refusal(follower, change(follower, {ChangeVerb::promote, id})) == Errc::invalid_argument);  // it never ran
}

TEST_CASE_METHOD(ChangeBench, "a learner that loses its disk before that is recorded starts again from nothing") {
  (*bench)[follower].disk_stopped = (*bench)[third].disk_stopped = true;
  static_cast<void>(change(leader, {ChangeVerb::add_learner, {}, "10.0.0.4:7401"}, milliseconds(150)));
  Engine& engine = *(*bench)[leader].engine;
  const MemberId id = engine.core().membership().learners.at(0);
  const Index committed = engine.core().status().committed;
  engine.deliver(PeerConnected{id, Incarnation(1)});
  engine.deliver(PeerSaid{id, raft::Message(raft::AppendReply{engine.core().term(), true, committed, {}})});
  bench->settle();
  const bool is_lost = GENERATE(true, false);
  engine.deliver(PeerClosed{id, true});
  engine.deliver(PeerConnected{id, Incarnation(is_lost ? 2 : 1)});
  for (int tick = 0; tick < 15; ++tick) engine.run_once(bench->now += milliseconds(10));
  std::optional<Index> expected_there;
  for (const auto& [to, message] : (*bench)[leader].peers.sent) {
    const auto* heartbeat = std::get_if<raft::Heartbeat>(std::get_if<raft::Message>(&message));
    if (to == id && heartbeat != nullptr) expected_there = heartbeat->commit;
  }
  CHECK(expected_there == (is_lost ? Index() : committed));
}

TEST_CASE_METHOD(ChangeBench, "both APIs refuse the same changes, each with its own error") {
  const auto native = [&](ClientBody body) {
    const RequestId request = bench->ask(leader, std::move(body));
    bench->run(milliseconds(100));
    return bench->refusal(leader, request);
  };
  const MemberId id = result(leader, change(leader, {ChangeVerb::add_learner, {}, "10.0.0.4:7401"})).learners.at(0);
  CHECK(native(MemberUpdateRequest{"n1", "10.0.0.4:7401"}) == Errc::invalid_argument);
  CHECK(bench->refusal(leader, change(leader, {ChangeVerb::update, id_of(0), "10.0.0.4:7401"})) == Errc::already_exists);
  CHECK(native(MemberUpdateRequest{"n1", "nowhere"}) == Errc::invalid_argument);
  CHECK(bench->refusal(leader, change(leader, {ChangeVerb::update, id_of(0), "nowhere"})) == Errc::invalid_argument);

  // A member that has only an address still gets its name when it starts, whichever API has moved it.
  CHECK(native(MemberUpdateRequest{"10.0.0.4:7401", "10.0.0.5:7401"}) == std::nullopt);
  CHECK(native(MemberAddRequest{"n4", "10.0.0.5:7401"}) == std::nullopt);
  CHECK((*bench)[leader].engine->core().membership().learners == std::vector{id});
}

TEST_CASE_METHOD(ChangeBench, "the leader hands over before it is removed") {
  const raft::Membership& rest = result(follower, change(follower, {ChangeVerb::remove, id_of(leader)}, seconds(1)));
  CHECK(rest.voters.size() == 2);
  CHECK_FALSE(raft::is_member(rest, id_of(leader)));
}

TEST_CASE_METHOD(ChangeBench, "no member is removed if the rest would lack a quorum") {
  (*bench)[third].cut_off = true;
  bench->run(seconds(3));
  for (const std::size_t node : {leader, follower})
    CHECK(bench->refusal(follower, change(follower, {ChangeVerb::remove, id_of(node)}, seconds(4))) == Errc::membership_busy);
  CHECK((*bench)[leader].engine->core().membership().voters.size() == 3);
}

TEST_CASE_METHOD(ChangeBench, "a member that has died just before a removal does not count for the quorum") {
  (*bench)[third].cut_off = true;
  const RequestId native = bench->remove(leader, "n" + std::to_string(follower + 1));
  CHECK(bench->refusal(leader, change(leader, {ChangeVerb::remove, id_of(follower)}, seconds(5))) == Errc::membership_busy);
  CHECK(bench->refusal(leader, native) == Errc::invalid_argument);
  CHECK(result(leader, change(leader, {ChangeVerb::remove, id_of(third)})).voters.size() == 2);
}

TEST_CASE("a member that installs a snapshot but cannot write its log does not count for the quorum of a removal") {
  const auto keep_no_entries = [](Config& config) { config.raft.memory_log_bytes_max = 1; };
  Bench bench(3, keep_no_entries, 0, true);
  const std::size_t leader = bench.elect();
  bench.run(milliseconds(500));
  Engine& engine = *bench[leader].engine;
  const MemberId sound = bench[(leader + 1) % 3].config.self;
  const MemberId broken = bench[(leader + 2) % 3].config.self;
  const Term term = engine.core().term();
  const Index stored = engine.core().status().last;
  const auto deliver = [&](Event event) {
    engine.deliver(std::move(event));
    bench.run(milliseconds(10));
  };
  bench[(leader + 2) % 3].cut_off = true;  // the test speaks for it
  const RequestId removal = bench.ask(leader, MemberChange{ChangeVerb::remove, sound});
  bench.run(milliseconds(50));

  deliver(PeerUnreachable{broken});
  deliver(PeerSaid{broken, raft::Message(raft::HeartbeatReply{term, 1})});
  deliver(LogEntries{broken, stored.next(), {}});
  REQUIRE(bench[leader].snapshots.reads.size() == 1);
  const raft::EntryId last{term, engine.core().status().committed};
  REQUIRE(last.index > stored);
  deliver(SnapshotChunkRead{broken, raft::SnapshotChunk{term, {last, engine.core().membership(), 1}, 0, Bytes(std::string("x"))}});
  deliver(PeerSaid{broken, raft::Message(raft::SnapshotReply{term, last, 1, true})});
  bench.run(seconds(5));
  CHECK(bench.refusal(leader, removal) == Errc::membership_busy);
  CHECK(engine.core().membership().voters.size() == 3);
}

TEST_CASE_METHOD(ChangeBench, "a removal that arrives late spares the member's successor, unless its client repeats it") {
  Engine& engine = *(*bench)[leader].engine;
  const ConnectionId slow(2);
  const std::string name = (*bench)[third].config.name;
  const auto members_after_slow_removal = [&](RequestId request) {
    engine.deliver(ClientAsked{slow, request, MemberRemoveRequest{name}});
    bench->run(milliseconds(500));
    return engine.core().membership().members.size();
  };
  engine.deliver(ClientConnected{slow, {}});
  (*bench)[third].cut_off = true;
  bench->remove(leader, name);
  bench->run(milliseconds(500));
  REQUIRE(engine.core().membership().members.size() == 2);
  bench->ask(leader, MemberAddRequest{name, "successor:7401"});
  bench->run(milliseconds(500));

  REQUIRE(members_after_slow_removal(RequestId(1)) == 3);
  CHECK(std::get<mvcc::Refused>((*bench)[leader].clients.replies.at({slow, RequestId(1)}).at(0)).code == Errc::membership_busy);
  CHECK(members_after_slow_removal(RequestId(2)) == 2);
}

}  // namespace conclave::engine::test
