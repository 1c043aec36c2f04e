#include "build.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::mvcc;
using namespace conclave::mvcc::test;

namespace {

/// A machine with the same rows but for the texts of refusals, as a member with a newer program would have it.
Machine reworded(const Machine& from) {
  Machine machine;
  from.for_each_row([&](Row row) {
    if (auto* outcome = std::get_if<OutcomeRow>(&row)) {
      Response response = *outcome->response;
      if (auto* refused = std::get_if<Refused>(&response.body)) refused->context = "in other words";
      outcome->response = std::make_shared<const Response>(std::move(response));
    }
    const auto restored = machine.restore(std::move(row));
    REQUIRE(restored.has_value());
  });
  REQUIRE(machine.finish_restore().has_value());
  return machine;
}

void raise_to_two(World& world) { REQUIRE_FALSE(world.run(SetMachineVersion{MachineVersion(2)}).refused()); }

World of_version_two() {
  World world;
  raise_to_two(world);
  return world;
}

/// Asks with the next sequence of a session, and asks the same again.
struct Asked {
  Response first;
  Response again;
};
Asked twice(World& world, LeaseId session, std::uint64_t sequence, const Op& op, std::uint64_t outstanding = 1) {
  Asked asked;
  asked.first = world.in_session(session, sequence, outstanding, op);
  asked.again = world.in_session(session, sequence, outstanding, op);
  return asked;
}

bool is_whole(const Asked& asked) {
  return asked.first.body.index() == asked.again.body.index() && size_of(asked.first) == size_of(asked.again) &&
         asked.first.revision == asked.again.revision;
}

}  // namespace

TEST_CASE("a reworded refusal is another state under machine version 1, and the same from version 2 on") {
  World world;
  const LeaseId session = world.open();
  world.in_session(session, 1, 1, put("", "1"));
  CHECK(reworded(world.machine()).state_hash() != world.machine().state_hash());
  raise_to_two(world);
  CHECK(reworded(world.machine()).state_hash() == world.machine().state_hash());
  world.in_session(session, 2, 1, put("", "1"));
  CHECK(reworded(world.machine()).state_hash() == world.machine().state_hash());
  CHECK(world.replays());
}

TEST_CASE("the code of a refusal stays part of the state hash") {
  const auto hash_after = [](const Op& op) {
    World world = of_version_two();
    const LeaseId session = world.open();
    world.in_session(session, 1, 1, op);
    return world.machine().state_hash();
  };
  CHECK(hash_after(put("", "1")) != hash_after(put("a", "1", LeaseId(4711))));
}

TEST_CASE("a transaction that only writes is remembered whole, however large") {
  World world = of_version_two();
  const LeaseId session = world.open();
  std::vector<std::string> keys;
  for (int i = 0; i < 126; ++i) keys.push_back("key/" + std::to_string(i));
  std::vector<Op> puts;
  for (const std::string& key : keys) puts.push_back(put(key, "v"));
  CHECK(is_whole(twice(world, session, 1, world.keep().txn({}, puts))));
  PutOp sequence = put_of(std::string_view(keys[0]), "v");
  sequence.sequence = true;
  const Asked named = twice(world, session, 2, world.keep().txn({}, std::vector<Op>(120, Op{sequence})));
  REQUIRE(is_whole(named));
  CHECK(std::get<PutResult>(as<TxnResult>(named.again).results[7].body).key ==
        std::get<PutResult>(as<TxnResult>(named.first).results[7].body).key);
  CHECK(is_whole(twice(world, session, 3, world.keep().txn({missing("key/1")}, {}, {erase(prefix("key/"))}))));
  CHECK(world.replays());
}

TEST_CASE("what was read is remembered up to the limit of an outcome") {
  World world = of_version_two();
  const LeaseId session = world.open();
  const std::string fits(250'000, 'v');
  const std::string larger(270'000, 'v');
  world.run(put("fits", fits));
  world.run(put("larger", larger));
  CHECK(is_whole(twice(world, session, 1, world.keep().txn({}, {get("fits"), put("a", "1")}))));
  const Asked asked = twice(world, session, 2, world.keep().txn({}, {get("larger"), put("a", "2")}));
  CHECK(as<AppliedEarlier>(asked.again).succeeded);
  CHECK(asked.again.revision == asked.first.revision);
  PutOp with_previous = put_of("larger", "small");
  with_previous.want_previous = true;
  CHECK(std::holds_alternative<AppliedEarlier>(twice(world, session, 3, Op{with_previous}).again.body));
}

TEST_CASE("what a session remembers of what was read is bounded, and what is acknowledged makes room") {
  World world = of_version_two();
  const LeaseId session = world.open();
  const std::string value(200'000, 'v');
  world.run(put("a", value));
  const Op read = world.keep().txn({}, {get("a"), put("b", "1")});
  for (std::uint64_t sequence = 1; sequence <= 5; ++sequence) CHECK(is_whole(twice(world, session, sequence, read)));
  CHECK_FALSE(is_whole(twice(world, session, 6, read)));
  CHECK(is_whole(twice(world, session, 7, put("c", "1"))));
  CHECK(is_whole(twice(world, session, 8, read, 2)));
  CHECK_FALSE(is_whole(twice(world, session, 9, read, 2)));
  CHECK(world.replays());
}

TEST_CASE("a transaction has as many operations as the limit says; under version 1 it counts as one of them") {
  const std::size_t limit = default_txn_operations;
  World world;
  const auto reads = [&](std::size_t count) { return world.run(world.keep().txn({}, std::vector<Op>(count, get("a")))); };
  CHECK_FALSE(reads(limit - 1).refused());
  CHECK(errc_of(reads(limit)) == Errc::too_large);
  raise_to_two(world);
  CHECK_FALSE(reads(limit).refused());
  CHECK(errc_of(reads(limit + 1)) == Errc::too_large);
}

TEST_CASE("operations and compares count on each way through a transaction, with those of transactions on that way") {
  World world = of_version_two();
  Keep& keep = world.keep();
  const std::vector<Op> many(128, get("a"));
  CHECK_FALSE(world.run(keep.txn({}, many, many)).refused());
  const std::vector<Op> half(64, get("a"));
  std::vector<Op> outer(63, get("a"));
  outer.push_back(keep.txn({}, half, half));
  CHECK_FALSE(world.run(keep.txn({}, outer, many)).refused());
  outer.push_back(get("a"));
  CHECK(errc_of(world.run(keep.txn({}, {}, outer))) == Errc::too_large);
  const std::vector<Compare> compares(64, missing("a"));
  CHECK_FALSE(world.run(keep.txn(compares, {keep.txn(compares, {})}, {keep.txn(compares, {})})).refused());
  CHECK(errc_of(world.run(keep.txn(compares, {keep.txn(compares, {keep.txn({missing("a")}, {})})}))) == Errc::too_large);
}

TEST_CASE("a range that only counts is not counted, up to what there may be in all") {
  World world = of_version_two();
  RangeOp count = range_of(all());
  count.count_only = true;
  std::vector<Op> ops(128, get("a"));
  ops.resize(999, Op{count});
  CHECK_FALSE(world.run(world.keep().txn({}, ops)).refused());
  CHECK(errc_of(world.run(world.keep().txn({}, ops, {Op{count}}))) == Errc::too_large);
}

TEST_CASE("leases may live as long as etcd's, sessions a day") {
  World world;
  const milliseconds day = seconds(86'400);
  const milliseconds longest = seconds(9'000'000'000);
  const auto grant = [&](milliseconds ttl) { return world.run(LeaseGrant{{}, ttl, {}, {}}); };
  CHECK(errc_of(grant(day + milliseconds(1))) == Errc::invalid_argument);
  raise_to_two(world);
  const LeaseId lease = as<LeaseGranted>(grant(longest)).id;
  CHECK(errc_of(grant(longest + milliseconds(1))) == Errc::invalid_argument);
  CHECK(errc_of(world.run(SessionOpen{1, day + milliseconds(1), {}, {}})) == Errc::invalid_argument);
  world.advance(longest - milliseconds(1));
  CHECK_FALSE(world.run(put("a", "1", lease)).refused());
  world.advance(milliseconds(1));
  CHECK(errc_of(world.run(put("a", "1", lease))) == Errc::lease_not_found);
  CHECK(world.replays());
}

TEST_CASE("the first write of a store that begins under version 2 makes revision 2") {
  World world = of_version_two();
  CHECK(world.revision() == Revision(1));
  CHECK(world.run(put("a", "1")).revision == Revision(2));
  RangeOp before = range_of(all());
  before.at = Revision(1);
  CHECK(world.machine().range(before)->kvs.empty());
  CHECK(world.replays());
}

TEST_CASE("a write in the entry that raises the version makes revision 2 as well") {
  World world;
  const Command raise{{}, {}, SetMachineVersion{MachineVersion(2)}};
  const Command write{{}, {}, put("a", "1")};
  CHECK(world.apply({raise, write}).responses[1].revision == Revision(2));
  CHECK(world.replays());
}

TEST_CASE("a store that was written to goes on counting when the version rises") {
  World world;
  world.run(put("a", "1"));
  raise_to_two(world);
  CHECK(world.run(put("a", "2")).revision == Revision(2));
}

TEST_CASE("at the quota no lease is granted, and sessions up to a reserve") {
  MachineConfig config;
  config.limits.sessions_without_room = 2;
  World world(config);
  world.run(put("a", "123"));
  world.quota_bytes = 2 * KeyValue::overhead_bytes + 3;
  CHECK(errc_of(world.run(LeaseGrant{{}, milliseconds(5'000), {}, {}})) == Errc::no_space);
  CHECK(world.machine().short_of_room());
  const LeaseId first = world.open();
  world.open();
  CHECK(errc_of(world.run(SessionOpen{0, milliseconds(5'000), {}, {}})) == Errc::no_space);
  CHECK_FALSE(world.in_session(first, 1, 1, erase(one("a"))).refused());
  CHECK_FALSE(world.machine().short_of_room());
  CHECK_FALSE(world.run(LeaseGrant{{}, milliseconds(5'000), {}, {}}).refused());
  CHECK_FALSE(world.run(SessionOpen{0, milliseconds(5'000), {}, {}}).refused());
}

TEST_CASE("a larger quota ends the shortage although nothing was deleted") {
  World world;
  world.run(put("a", "123"));
  world.quota_bytes = 2 * KeyValue::overhead_bytes;
  CHECK(errc_of(world.run(put("b", "123"))) == Errc::no_space);
  world.run(get("a"));
  CHECK(world.machine().short_of_room());
  world.quota_bytes = 3 * KeyValue::overhead_bytes;
  world.run(get("a"));
  CHECK_FALSE(world.machine().short_of_room());
}

TEST_CASE("while the leader has no room nothing grows, and what shrinks or stays goes on") {
  World world;
  const LeaseId lease = world.grant();
  world.run(put("a", "123", lease));
  world.run(put("b", "123"));
  world.quota_bytes = 0;
  CHECK(context_of(world.run(put("c", ""))) == "the leader has no room for more");
  CHECK(errc_of(world.run(put("a", "1234"))) == Errc::no_space);
  CHECK_FALSE(world.run(put("b", "12")).refused());
  CHECK_FALSE(world.run(LeaseRevoke{lease}).refused());
  CHECK_FALSE(world.run(Compact{Revision(2)}).refused());
  CHECK_FALSE(world.run(erase(all())).refused());
  CHECK(world.machine().key_count() == 0);
}
