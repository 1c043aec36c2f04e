/// The first leader of a restored or imported cluster raises the revision, and no client is served a revision that it skips.
#include "bench.hpp"
#include "conclave/engine/first_revision.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;
using namespace conclave::engine::test;

namespace {

constexpr Revision imported{7};
constexpr Revision lower_bound = imported.plus(revision_margin);
constexpr milliseconds in_2027{1'800'000'000'000};

/// Every member gets a state with the key "old", whose lease is over already.
void import(Bench& bench, std::size_t members, milliseconds clock) {
  for (std::size_t member = 0; member < members; ++member) {
    Recovered recovered;
    recovered.raft.membership = bench[member].engine->core().membership();
    recovered.raft.membership.timeline = {.founding = true, .restored_from = imported};
    recovered.raft.membership.timeline.branch.first_revision = lower_bound;
    recovered.machine = std::make_unique<mvcc::Machine>();
    mvcc::MetaRow meta;
    meta.revision = imported;
    meta.compacted = Revision(3);
    meta.machine_version = mvcc::revision_gap_since;
    meta.gap.begin = imported.next();
    mvcc::LeaseRow lease;
    lease.id = LeaseId(7);
    lease.ttl = milliseconds(1);
    const mvcc::KeyRow key{mvcc::make_key_value("old", "v", {Revision(2), Revision(2), 1, lease.id})};
    for (const mvcc::Row& row : std::initializer_list<mvcc::Row>{meta, lease, key})
      REQUIRE(recovered.machine->restore(row).has_value());
    REQUIRE(recovered.machine->finish_restore().has_value());
    bench[member].clock_error = clock + seconds(member);
    bench.restart(member, std::move(recovered));
  }
  for (std::size_t member = 0; member < members; ++member) {
    for (std::size_t peer = 0; peer < members; ++peer)
      if (peer != member) bench[member].engine->deliver(PeerConnected{bench[peer].config.self, bench[peer].config.incarnation});
  }
}

RequestId watch_from(Bench& bench, Revision from) {
  WatchCreate create;
  create.id = WatchId(from.value());
  create.spec.begin = "k";
  create.from = from;
  return bench.ask(0, create);
}

/// The revision that the refusal names; zero: the watch was created.
Revision compacted_at(Bench& bench, RequestId request) {
  bench.settle();
  REQUIRE(bench.reply(0, request) != nullptr);
  if (std::holds_alternative<WatchCreated>(*bench.reply(0, request))) return {};
  CHECK(bench.refusal(0, request) == Errc::compacted);
  return std::get<mvcc::Refused>(*bench.reply(0, request)).compacted;
}

}  // namespace

TEST_CASE("members with different clocks begin at their first leader's, and no expiry comes before that") {
  Bench bench(3, {}, 0, true);
  import(bench, 3, in_2027);
  const std::size_t leader = bench.elect();
  bench.run(seconds(5));
  const Revision first = bench[leader].engine->timeline().branch.first_revision;
  CHECK(first > first_revision({}, in_2027.count()));
  for (std::size_t member = 0; member < 3; ++member) {
    const mvcc::Machine& machine = bench[member].engine->machine();
    CHECK(machine.meta().gap == mvcc::RevisionGap{imported.next(), first});
    CHECK(machine.get("old") == nullptr);
    CHECK(machine.revision() == first.next());
    CHECK(machine.state_hash() == bench[leader].engine->machine().state_hash());
  }
}

TEST_CASE("a leader whose clock is not set begins at the lower bound") {
  Bench bench(1, {}, 0, true);
  import(bench, 1, {});
  bench.run(seconds(5));
  CHECK(bench[0].engine->machine().meta().gap.end == lower_bound);
}

TEST_CASE("requests wait for the first revision, and fail if no leader comes") {
  Bench bench(3, {}, 0, true);
  import(bench, 3, in_2027);
  bench[1].paused = bench[2].paused = true;
  const RequestId members = bench.ask(0, MemberListRequest{});
  const RequestId too_early = bench.get(0, "k", Consistency::serializable);
  bench.run(bench[0].config.forward_patience + milliseconds(100));
  CHECK(std::holds_alternative<MemberListReply>(*bench.reply(0, members)));
  CHECK(bench.refusal(0, too_early) == Errc::no_leader);
  bench[1].paused = bench[2].paused = false;
  const RequestId write = bench.write(0, "put k v");
  const RequestId watch = watch_from(bench, imported.plus(2));
  bench.run(seconds(5));
  const Revision first = bench[0].engine->machine().meta().gap.end;
  REQUIRE(bench.response(0, write) != nullptr);
  CHECK(bench.response(0, write)->revision > first);
  CHECK(compacted_at(bench, watch) == first);
}

TEST_CASE("a watch may begin up to the gap's first revision and from its end on, and no read is inside it") {
  Bench bench(1, {}, 0, true);
  import(bench, 1, in_2027);
  bench.run(seconds(5));
  const Revision first = bench[0].engine->machine().meta().gap.end;
  for (const Revision from : {Revision(3), imported, imported.next(), first, first.next()})
    CHECK(compacted_at(bench, watch_from(bench, from)).is_zero());
  CHECK(compacted_at(bench, watch_from(bench, Revision(2))) == Revision(3));
  for (const Revision from : {imported.plus(2), lower_bound, first.prev()})
    CHECK(compacted_at(bench, watch_from(bench, from)) == first);
  const auto read_at = [&](Revision at) {
    mvcc::RangeOp range;
    range.keys.begin = "old";
    range.at = at;
    return bench[0].engine->machine().range(range);
  };
  for (const Revision at : {imported.next(), first.prev()}) CHECK(read_at(at).error().code == Errc::compacted);
  CHECK(read_at(first).value().kvs.size() == 1);
}
