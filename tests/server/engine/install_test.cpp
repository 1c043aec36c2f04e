/// A snapshot that takes the place of the state while watches read what they missed.
#include "bench.hpp"
#include "conclave/raft/membership_change.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;
using namespace conclave::engine::test;

namespace {

mvcc::MachineConfig little_window() {
  mvcc::MachineConfig config;
  config.history_window_bytes = 400;
  return config;
}

std::unique_ptr<mvcc::Machine> machine_after(const std::vector<std::string>& writes) {
  WordCodec codec;
  Arena arena;
  auto machine = std::make_unique<mvcc::Machine>(little_window());
  for (Index index(1); const std::string& words : writes) {
    const PendingCommand command{MemberId(1), Incarnation(1), 0, {}, 0, Bytes(words)};
    const Bytes payload = codec.encode({machine->meta().machine_version, machine->stamp()}, std::span(&command, 1));
    const auto batch = codec.decode(payload, arena);
    REQUIRE(batch.has_value());
    (void)machine->apply(index, Term(1), *batch);
    index = index.next();
  }
  return machine;
}

/// A follower with a watch that waits for history from revision 5 on, and is then alone with its store.
class Behind {
 public:
  explicit Behind(std::uint64_t replaced_state_bytes_max = Config().replaced_state_bytes_max,
                  ClientRepeats repeats = ClientRepeats::everything)
      : bench_(3, [=](Config& config) {
          config.machine = little_window();
          config.replaced_state_bytes_max = replaced_state_bytes_max;
        }) {
    const std::size_t leader = bench_.elect();
    const std::size_t node = node_ = (leader + 1) % 3;
    leader_ = MemberId(leader + 1);
    bench_[node].engine->deliver(ClientClosed{Bench::connection});
    bench_[node].engine->deliver(ClientConnected{.connection = Bench::connection, .identity = {}, .repeats = repeats});
    for (int i = 1; i <= 40; ++i) bench_.write(leader, "put a x");
    bench_.run(milliseconds(200));
    WatchCreate create;
    create.id = WatchId(1);
    create.spec.kind = mvcc::KeySelector::Kind::prefix;
    create.spec.begin = "a";
    create.from = Revision(5);
    bench_.ask(node, create);
    bench_.settle();
    self_ = &bench_[node];
    self_->cut_off = true;
    REQUIRE(self_->state.history_reads.size() == 1);
  }

  /// Up to the point where the log begins with the snapshot, and its machine is being loaded.
  raft::SnapshotMeta begin_install(Index last) {
    const auto& core = self_->engine->core();
    const raft::SnapshotMeta meta{{core.term(), last}, core.membership(), 1};
    deliver(PeerSaid{leader_, raft::SnapshotChunk{core.term(), meta, 0, Bytes("x"), true}});
    deliver(SnapshotStored{meta.last, 1, true, true});
    return meta;
  }
  /// Chunks arrive, but never the last one.
  void receive_for(Duration time) {
    const auto& core = self_->engine->core();
    const raft::SnapshotMeta meta{{core.term(), Index(1000)}, core.membership(), 1000};
    for (const Instant end = bench_.now + time; bench_.now < end; run(milliseconds(100))) {
      deliver(PeerSaid{leader_, raft::SnapshotChunk{core.term(), meta, received_, Bytes("x"), false}});
      deliver(SnapshotStored{meta.last, ++received_, false, true});
    }
  }
  void deliver(Event event) {
    self_->engine->deliver(std::move(event));
    self_->engine->run_once(bench_.now);
    bench_.settle();
  }
  /// Whether the log takes the entry that follows `last`.
  [[nodiscard]] bool appends_after(raft::EntryId last) {
    const auto& core = self_->engine->core();
    raft::AppendRequest append;
    append.term = core.term();
    append.previous = last;
    raft::Entry entry;
    entry.id = {core.term(), last.index.next()};
    append.entries.push_back(std::make_shared<const raft::Entry>(std::move(entry)));
    deliver(PeerSaid{leader_, std::move(append)});
    return core.status().last > last.index;
  }
  /// Without time passing.
  [[nodiscard]] std::optional<Errc> refusal_of_read() {
    const RequestId request = bench_.get(node_, "a", Consistency::serializable);
    bench_.settle();
    REQUIRE(bench_.reply(node_, request) != nullptr);
    return bench_.refusal(node_, request);
  }
  RequestId read() { return bench_.get(node_, "a", Consistency::serializable); }
  [[nodiscard]] bool has_succeeded(RequestId request) const { return bench_.response(node_, request) != nullptr; }
  [[nodiscard]] std::optional<Errc> refusal(RequestId request) const { return bench_.refusal(node_, request); }
  void run(Duration time) { bench_.run(time); }
  [[nodiscard]] const Engine& engine() const { return *self_->engine; }
  void answer_history(bool compacted) { deliver(HistoryRead{asked().front().token, Revision(5), {}, compacted}); }
  [[nodiscard]] const std::vector<FakeState::HistoryAsk>& asked() const { return self_->state.history_reads; }
  [[nodiscard]] const std::vector<std::pair<WatchId, WatchEnded>>& ended() const { return self_->clients.ended; }

 private:
  Bench bench_;
  MemberId leader_;
  std::uint64_t received_ = 0;
  std::size_t node_ = 0;
  Bench::Node* self_ = nullptr;
};

}  // namespace

TEST_CASE("a watch outlives the moment in which the store has a snapshot and the engine not yet") {
  Behind behind;
  std::vector<std::string> writes(100, "put a x");
  writes.emplace_back("compact 50");
  auto machine = machine_after(writes);
  const Revision compacted = machine->compacted();
  REQUIRE(compacted > Revision(5));
  const auto meta = behind.begin_install(machine->applied());
  behind.answer_history(true);
  CHECK(behind.ended().empty());
  CHECK(behind.asked().size() == 1);
  behind.deliver(MachineLoaded{meta, std::move(machine)});
  REQUIRE(behind.ended().size() == 1);
  CHECK(behind.ended().front().second.oldest == compacted);
}

TEST_CASE("what the store said of the state before a snapshot moves no watch over events of the snapshot") {
  Behind behind;
  auto machine = machine_after(std::vector<std::string>(100, "put a x"));
  const auto meta = behind.begin_install(machine->applied());
  behind.deliver(MachineLoaded{meta, std::move(machine)});
  behind.answer_history(false);
  REQUIRE(behind.asked().size() == 2);
  CHECK(behind.asked().back().from == Revision(5));
  CHECK(behind.ended().empty());
}

TEST_CASE("a member that loads a large snapshot sends its clients to another member at once") {
  Behind behind(10);
  auto machine = machine_after(std::vector<std::string>(100, "put a x"));
  const auto meta = behind.begin_install(machine->applied());
  REQUIRE(behind.ended().size() == 1);
  CHECK(behind.ended().front().second.reason == Errc::shutting_down);
  CHECK(behind.refusal_of_read() == Errc::no_leader);
  CHECK(behind.engine().status().step.find("is loading a snapshot") != std::string::npos);
  behind.deliver(MachineLoaded{meta, std::move(machine)});
  CHECK(!behind.refusal_of_read());
}

TEST_CASE("a client that repeats nothing waits while a snapshot loads, but only for the grace period") {
  Behind behind(10, ClientRepeats::nothing);
  auto machine = machine_after(std::vector<std::string>(100, "put a x"));
  const auto meta = behind.begin_install(machine->applied());
  const RequestId read = behind.read();
  behind.run(seconds(6));
  SECTION("the load ends in time") {
    behind.deliver(MachineLoaded{meta, std::move(machine)});
    behind.run(seconds(2));
    CHECK(behind.has_succeeded(read));
    CHECK(behind.ended().empty());
  }
  SECTION("the load goes on") {
    behind.run(seconds(2));
    CHECK(behind.refusal(read) == Errc::no_leader);
    CHECK(behind.refusal_of_read() == Errc::no_leader);
    CHECK(behind.ended().size() == 1);
  }
}

TEST_CASE("a member that loads a snapshot appends entries only while its disk has room") {
  const bool is_exhausted = GENERATE(true, false);
  Behind behind(10);
  const auto meta = behind.begin_install(Index(100));
  behind.deliver(DiskSpace{true, true, is_exhausted});
  CHECK(behind.appends_after(meta.last) == !is_exhausted);
}

TEST_CASE("a member whose snapshot takes long to arrive sends its clients on") {
  const bool repeats = GENERATE(true, false);
  Behind behind(1000, repeats ? ClientRepeats::everything : ClientRepeats::nothing);
  behind.receive_for(milliseconds(repeats ? 800 : 7800));
  CHECK(behind.ended().empty());
  behind.receive_for(milliseconds(400));
  CHECK(behind.ended().size() == 1);
}

TEST_CASE("a large state is dropped before a snapshot is loaded, and the member claims no revision meanwhile") {
  const bool is_large = GENERATE(true, false);
  Behind behind(is_large ? 10 : 1000);
  auto machine = machine_after(std::vector<std::string>(100, "put a x"));
  const Revision revision = machine->revision();
  const auto meta = behind.begin_install(machine->applied());
  CHECK(behind.engine().machine().key_count() == (is_large ? 0 : 1));
  CHECK(behind.engine().status().key_count == 1);
  behind.run(seconds(3));
  CHECK(behind.engine().revision_with_log().is_zero());
  behind.deliver(MachineLoaded{meta, std::move(machine)});
  CHECK(behind.engine().machine().key_count() == 1);
  CHECK(behind.engine().revision_with_log() == revision);
}

TEST_CASE("a learner votes only when it has stored an entry after its snapshot, and an idle leader sends it one") {
  Bench bench(3);
  const MemberId learner(4);  // the test responds in its place
  raft::Membership membership = bench[0].engine->core().membership();
  membership.learners = {learner};
  membership.members.push_back({learner, Incarnation(103), "n4", "", ""});
  membership.settings.voters = GENERATE(0U, 5U);  // Raft promotes by itself, or the reconciler does
  CAPTURE(membership.settings.voters);
  for (std::size_t node = 0; node < 3; ++node) {
    Recovered recovered;
    recovered.machine = machine_after({"put a 1"});
    recovered.checkpoint = {Term(1), Index(1)};
    recovered.raft.hard_state.term = Term(1);
    recovered.raft.snapshot = raft::SnapshotMeta{*recovered.checkpoint, membership, 0};
    recovered.raft.membership = membership;
    recovered.raft.applied = Index(1);
    bench.restart(node, std::move(recovered));
    for (const raft::Member& peer : membership.members)
      if (peer.id != MemberId(node + 1)) bench[node].engine->deliver(PeerConnected{peer.id, peer.incarnation});
  }
  Engine& leader = *bench[bench.elect()].engine;
  const raft::Core& core = leader.core();
  const auto respond = [&](const raft::Message& message, int times) {
    for (int time = 0; time < times; ++time) {
      leader.deliver(PeerSaid{learner, message});
      bench.run(milliseconds(100));
    }
  };
  raft::AppendReply reply{};
  reply.term = core.term();
  reply.last = Index(1);
  respond(reply, 5);
  REQUIRE(core.status().peers.back().snapshotting);

  const raft::SnapshotMeta meta{{core.term(), core.status().last}, core.membership(), 1};
  leader.deliver(SnapshotChunkRead{learner, raft::SnapshotChunk{.term = core.term(), .meta = meta, .bytes = Bytes(std::string("x"))}});
  respond(raft::SnapshotReply{.term = core.term(), .last = meta.last, .next_offset = 1, .installed = true}, 50);
  REQUIRE(core.status().peers.back().match == meta.last.index);
  REQUIRE_FALSE(raft::is_voter(core.membership(), learner));
  CHECK(core.status().last == meta.last.index.next());

  reply.accepted = true;
  reply.last = core.status().last;
  respond(reply, 5);
  CHECK(raft::is_voter(core.membership(), learner));
}
