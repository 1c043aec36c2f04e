/// Members that answer nothing but their status: while they join, and after they have lost acknowledged entries.
#include "membership/admission.hpp"

#include <array>

#include "bench.hpp"
#include "conclave/raft/log_loss.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::engine::test {
namespace {

/// Voters 1, 2, ... with these incarnations.
raft::Membership recorded_as(const std::vector<std::uint64_t>& incarnations, bool founding = false) {
  raft::Membership membership;
  membership.timeline.founding = founding;
  for (const std::uint64_t incarnation : incarnations) {
    const MemberId id = membership.voters.emplace_back(membership.voters.size() + 1);
    membership.members.push_back({id, Incarnation(incarnation), "n" + to_string(id), "", ""});
  }
  return membership;
}

struct AdmissionBench {
  void start(std::size_t node, raft::Membership bootstrap, std::vector<raft::EntryPtr> entries = {}) {
    Recovered recovered;
    recovered.raft.membership = std::move(bootstrap);
    recovered.raft.hard_state.term = Term(entries.empty() ? 0 : 1);
    recovered.raft.entries = std::move(entries);
    recovered.machine = empty_machine(bench[node].config.machine);
    bench.restart(node, std::move(recovered));
  }
  void connect(std::size_t one, std::size_t other) {
    bench[one].engine->deliver(PeerConnected{bench[other].config.self, bench[other].config.incarnation});
    bench[other].engine->deliver(PeerConnected{bench[one].config.self, bench[one].config.incarnation});
  }
  /// The first two found the cluster and write a key, while the third is cut off.
  void found_without_third() {
    for (std::size_t node = 0; node < 3; ++node) start(node, recorded_as({0, 0, 0}, true));
    connect(0, 1);
    bench[2].cut_off = true;
    const std::size_t leader = bench.elect();
    bench.run(seconds(2));
    const RequestId put = bench.write(leader, "put a secret");
    bench.run(milliseconds(100));
    REQUIRE(bench.response(leader, put) != nullptr);
  }
  void record_third() {
    connect(bench.leader(), 2);
    bench.run(milliseconds(200));
  }
  /// Returns the member, whose disk is now as it was before the first election.
  std::size_t roll_back_follower() {
    const std::size_t leader = bench.elect();
    bench.write(leader, "put a 1");
    bench.run(milliseconds(200));
    start((leader + 1) % 3, recorded_as({100, 101, 102}));
    return (leader + 1) % 3;
  }
  static WatchCreate watch_of_key() {
    WatchCreate create;
    create.id = WatchId(1);
    create.spec.begin = "a";
    return create;
  }
  bool serves(std::size_t node) { return bench.response(node, bench.get(node, "a", Consistency::serializable)) != nullptr; }
  void check_only_status(std::size_t node, const std::string& reason) {
    const std::array requests{
        bench.get(node, "a", Consistency::serializable), bench.write(node, "put b 1"),         bench.ask(node, watch_of_key()),
        bench.ask(node, LoginRequest{"root", "pw", {}}), bench.ask(node, MemberListRequest{}), bench.ask(node, CopyRequest{})};
    bench.run(bench[node].config.forward_patience + bench[node].config.tick);
    for (const RequestId request : requests) CHECK(bench.refusal(node, request) == Errc::no_leader);
    const ReplyBody* status = bench.reply(node, bench.ask(node, StatusRequest{}));
    REQUIRE(status != nullptr);
    CHECK(std::get<StatusReply>(*status).step.find(reason) != std::string::npos);
  }

  Bench bench{3};
};

}  // namespace

TEST_CASE("only the record of its own data directory admits a member that is no founder") {
  const auto of_third = [](const raft::Membership& applied) { return admission_in(applied, MemberId(3), Incarnation(102)); };
  CHECK(of_third(recorded_as({0, 0})) == Admission::joining);
  CHECK(of_third(recorded_as({100, 101, 0})) == Admission::joining);
  CHECK(of_third(recorded_as({100, 101, 55})) == Admission::joining);
  CHECK(of_third(recorded_as({100, 101, 55}, true)) == Admission::joining);
  CHECK(of_third(recorded_as({100, 101, 102})) == Admission::admitted);
  CHECK(of_third(recorded_as({100, 0, 0}, true)) == Admission::founding);
  CHECK(of_third(recorded_as({0, 0, 0})) == Admission::founding);
}

TEST_CASE_METHOD(AdmissionBench, "a joining member answers only its status until its directory is recorded") {
  found_without_third();
  start(2, recorded_as({0, 0}));
  check_only_status(2, "is joining");
  bench[2].cut_off = false;
  bench.run(milliseconds(500));
  REQUIRE(bench[2].engine->machine().key_count() == 1);
  check_only_status(2, "is joining");
  record_third();
  CHECK(serves(2));
  bench[2].cut_off = true;
  bench.run(seconds(5));
  CHECK(serves(2));
}

TEST_CASE_METHOD(AdmissionBench, "requests that come just before the admission are served after it") {
  found_without_third();
  start(2, recorded_as({0, 0}));
  const RequestId get = bench.get(2, "a", Consistency::serializable);
  const RequestId put = bench.write(2, "put b 1");
  bench.ask(2, watch_of_key());
  bench[2].cut_off = false;
  bench.run(milliseconds(500));
  CHECK(bench.reply(2, get) == nullptr);
  record_third();
  CHECK(bench.response(2, get) != nullptr);
  CHECK(bench.response(2, put) != nullptr);
  CHECK(bench[2].clients.pushed.empty());
}

TEST_CASE_METHOD(AdmissionBench, "a member that restarts before it has applied its admission is still joining") {
  const raft::Entry admitted{{Term(1), Index(1)}, recorded_as({100, 101, 102})};
  start(2, recorded_as({0, 0}), {std::make_shared<const raft::Entry>(admitted)});
  bench[2].cut_off = true;
  check_only_status(2, "is joining");
}

TEST_CASE_METHOD(AdmissionBench, "an initial member of a restored cluster serves once the snapshot is its state") {
  start(2, recorded_as({0, 0}));
  bench[2].cut_off = true;
  const raft::SnapshotMeta meta{{Term(1), Index(1)}, recorded_as({100, 101, 102}, true), 1};
  bench[2].engine->deliver(PeerSaid{MemberId(1), raft::SnapshotChunk{Term(1), meta, 0, Bytes("x"), true}});
  bench.settle();
  bench[2].engine->deliver(SnapshotStored{meta.last, 1, true, true});
  bench.run(milliseconds(50));
  REQUIRE(bench[2].engine->core().membership() == meta.membership);
  check_only_status(2, "is joining");
  auto machine = empty_machine(bench[2].config.machine);
  const WordCodec codec;
  Arena arena;
  const Bytes payload = codec.encode({machine->meta().machine_version, machine->stamp()}, {});
  static_cast<void>(machine->apply(Index(1), Term(1), codec.decode(payload, arena).value()));
  bench[2].engine->deliver(MachineLoaded{meta, std::move(machine)});
  CHECK(serves(2));
}

TEST_CASE_METHOD(AdmissionBench, "an initial member serves without a leader, but does not replay old writes to a watch") {
  found_without_third();
  CHECK(serves(2));
  bench.ask(2, watch_of_key());
  bench[2].cut_off = false;
  bench.run(milliseconds(500));
  REQUIRE(bench[2].engine->machine().key_count() == 1);
  CHECK(bench[2].clients.pushed.empty());
  CHECK(bench[2].clients.ended.size() == 1);
  record_third();
  CHECK(serves(2));
}

TEST_CASE_METHOD(AdmissionBench, "a member whose disk was rolled back raises log-lost, and its leader finds it down") {
  const std::size_t lost = roll_back_follower();
  bench.run(seconds(13));
  CHECK(bench[lost].engine->status().alarms == std::vector<std::string>{"log-lost"});
  check_only_status(lost, "It rejoins by itself");
  CHECK(raft::log_loss(bench[lost].engine->core()).value().replaceable);
  CHECK(bench[bench.leader()].engine->status().alarms == std::vector<std::string>{"member-down"});
}

TEST_CASE_METHOD(AdmissionBench, "a rolled-back member gives no quorum, and is not replaceable without one") {
  const std::size_t lost = roll_back_follower();
  bench[(lost + 1) % 3].cut_off = true;
  bench.run(seconds(10));
  CHECK_THROWS(bench.leader());
  CHECK_FALSE(raft::log_loss(bench[lost].engine->core()).value().replaceable);
}

TEST_CASE_METHOD(AdmissionBench, "a rolled-back member catches up with a leader that has none of its acknowledgements") {
  const std::size_t lost = roll_back_follower();
  bench[lost].cut_off = true;
  bench.ask(bench.leader(), MoveLeaderRequest{bench[(lost + 1) % 3].config.self});
  bench.run(milliseconds(500));
  bench[lost].cut_off = false;
  bench.run(seconds(1));
  CHECK(bench[lost].engine->status().alarms.empty());
  CHECK(bench[lost].engine->machine().key_count() == 1);
}

}  // namespace conclave::engine::test
