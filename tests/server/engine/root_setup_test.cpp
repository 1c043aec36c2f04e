/// Config::root_password: a new timeline without users gets root and access control before it serves anybody, and no other is
/// changed.
#include "bench.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;
using namespace conclave::engine::test;

namespace {

/// Each member has another password, so that the state shows whose command has won.
void give_root_password(Config& config) { config.root_password = "pw" + to_string(config.self); }

void finish_hashes(Bench& bench, std::size_t member) {
  for (PasswordDone& done : std::exchange(bench[member].passwords.done, {})) bench[member].engine->deliver(std::move(done));
}

void check_only_root(Bench& bench, std::size_t member, const std::string& verifier) {
  const mvcc::Machine& machine = bench[member].engine->machine();
  CHECK(machine.access() == mvcc::AccessSettings{true, 3});
  REQUIRE(machine.user("root") != nullptr);
  CHECK(machine.user("root")->verifier == verifier);
  CHECK(machine.user("root")->roles == std::vector<std::string>{"root"});
}

void check_serves_only_status(Bench& bench, std::size_t member) {
  const std::vector<RequestId> refused = {bench.write(member, "put k v"),
                                          bench.get(member, "k"),
                                          bench.get(member, "k", Consistency::serializable),
                                          bench.ask(member, WatchCreate{}),
                                          bench.ask(member, MemberListRequest{}),
                                          bench.ask(member, MemberAddRequest{"x", "h:1"}),
                                          bench.ask(member, AccessRequest{}),
                                          bench.ask(member, LoginRequest{"root", "guess", {}})};
  const RequestId status = bench.ask(member, StatusRequest{});
  bench.settle();
  for (const RequestId request : refused) CHECK(bench.refusal(member, request) == Errc::no_leader);
  REQUIRE(bench.reply(member, status) != nullptr);
  CHECK(std::holds_alternative<StatusReply>(*bench.reply(member, status)));
}

constexpr Revision restored_revision{1'000'000'001};

/// Gives a member the first state of a restored cluster. `change` may add to that state.
void restore(Bench& bench, std::size_t member, const std::function<void(mvcc::Machine&, mvcc::MetaRow&)>& change = {}) {
  Recovered recovered;
  recovered.raft.membership = bench[member].engine->core().membership();
  recovered.raft.membership.timeline = {.founding = true, .restored_from = Revision(2)};
  recovered.raft.membership.timeline.branch.first_revision = restored_revision;
  recovered.machine = std::make_unique<mvcc::Machine>();
  mvcc::MetaRow meta;
  meta.revision = meta.compacted = restored_revision;
  meta.machine_version = mvcc::machine_version_max;
  if (change) change(*recovered.machine, meta);
  REQUIRE(recovered.machine->restore(meta).has_value());
  REQUIRE(recovered.machine->finish_restore().has_value());
  bench.restart(member, std::move(recovered));
}

/// The key "old", on a lease that expires in the first second.
void add_leased_key(mvcc::Machine& machine, mvcc::MetaRow&) {
  mvcc::LeaseRow lease;
  lease.id = LeaseId(7);
  lease.ttl = milliseconds(500);
  lease.deadline = cluster_time_from_millis(500);
  REQUIRE(machine.restore(lease).has_value());
  REQUIRE(machine.restore(mvcc::KeyRow{mvcc::make_key_value("old", "v", {Revision(2), Revision(2), 1, lease.id})}).has_value());
}

/// Restarts a sole member from a checkpoint of its state.
void crash(Bench& bench) {
  const Engine& engine = *bench[0].engine;
  Recovered recovered;
  recovered.raft.membership = engine.core().membership();
  recovered.raft.hard_state.term = engine.core().term();
  recovered.raft.applied = engine.machine().applied();
  recovered.raft.snapshot = {{engine.machine().meta().applied_term, recovered.raft.applied}, recovered.raft.membership, 0};
  recovered.machine = std::make_unique<mvcc::Machine>();
  engine.machine().for_each_row([&](const mvcc::Row& row) { REQUIRE(recovered.machine->restore(row).has_value()); });
  REQUIRE(recovered.machine->finish_restore().has_value());
  bench[0].passwords.done.clear();
  bench.restart(0, std::move(recovered));
}

void run_with_hashes(Bench& bench) {
  bench.run(seconds(1));
  finish_hashes(bench, 0);
  bench.run(seconds(1));
}

}  // namespace

TEST_CASE("a new cluster serves only its status until root exists, and all members may create it at once") {
  Bench bench(3, give_root_password, 0, true);
  check_serves_only_status(bench, 0);
  const std::size_t leader = bench.elect();
  bench.run(milliseconds(500));
  for (std::size_t member = 0; member < 3; ++member) {
    check_serves_only_status(bench, member);
    REQUIRE(bench[member].passwords.done.size() == 1);
  }
  for (std::size_t member = 0; member < 3; ++member) finish_hashes(bench, member);
  bench.run(milliseconds(500));
  REQUIRE(bench[leader].engine->machine().user("root") != nullptr);
  const std::string winner = bench[leader].engine->machine().user("root")->verifier;
  CHECK(winner.starts_with("pw"));
  for (std::size_t member = 0; member < 3; ++member) {
    check_only_root(bench, member, winner);
    const RequestId write = bench.write(member, "put k v");
    bench.settle();
    CHECK(bench.refusal(member, write) == Errc::unauthenticated);
  }
  const Index last = bench[leader].engine->status().index;
  bench.run(seconds(1));
  CHECK(bench[leader].engine->status().index == last);
}

TEST_CASE("root is created by the next leader if the first is lost with the command") {
  Bench bench(3, give_root_password, 0, true);
  const std::size_t first = bench.elect();
  const std::size_t other = (first + 1) % 3;
  bench.run(milliseconds(500));
  bench[first].cut_off = true;
  finish_hashes(bench, first);
  finish_hashes(bench, other);
  bench.run(seconds(10));
  check_only_root(bench, other, bench[other].config.root_password);
  check_serves_only_status(bench, first);
  bench[first].cut_off = false;
  bench.run(seconds(5));
  for (std::size_t member = 0; member < 3; ++member) check_only_root(bench, member, bench[other].config.root_password);
}

TEST_CASE("a late command to create root changes neither a cluster with a key nor one with a rule") {
  const bool has_key = GENERATE(true, false);
  const auto only_first = [](Config& config) { config.root_password = config.self == MemberId(1) ? "pw" : ""; };
  Bench bench(3, only_first, 0, true);
  bench.elect();
  bench.run(milliseconds(500));
  REQUIRE(bench[0].passwords.done.size() == 1);
  AccessRequest add;
  add.verb = mvcc::AccessVerb::role_add;
  add.role = "readers";
  has_key ? bench.write(1, "put k v") : bench.ask(1, add);
  bench.run(milliseconds(500));
  mvcc::AccessChange late;
  late.verb = mvcc::AccessVerb::create_root;
  late.verifier = "pw";
  const RequestId sent = bench.write(1, std::string(WordCodec().access_change(late).view()));
  finish_hashes(bench, 0);
  bench.run(milliseconds(500));
  REQUIRE(bench.response(1, sent) != nullptr);
  CHECK_FALSE(bench.response(1, sent)->refused());
  CHECK_FALSE(bench[0].engine->machine().access().enabled);
  CHECK(bench[0].engine->machine().user("root") == nullptr);
  const RequestId read = bench.get(0, "k");
  bench.settle();
  CHECK(bench.response(0, read) != nullptr);
}

TEST_CASE("a founder that was never heard from does not keep root from being created") {
  Bench bench(2, give_root_password, 1, true);
  const std::size_t leader = bench.elect();
  bench.run(seconds(3));
  finish_hashes(bench, leader);
  bench.run(seconds(1));
  check_only_root(bench, leader, bench[leader].config.root_password);
}

TEST_CASE("a restored cluster without users gets root in one entry, and serves nothing before") {
  const bool has_key = GENERATE(true, false);
  Bench bench(3, give_root_password, 0, true);
  for (std::size_t member = 0; member < 3; ++member) {
    has_key ? restore(bench, member, add_leased_key) : restore(bench, member);
    for (std::size_t peer = 0; peer < 3; ++peer)
      if (peer != member) bench[member].engine->deliver(PeerConnected{MemberId(peer + 1), Incarnation(100 + peer)});
  }
  const std::size_t first = bench.elect();
  bench.run(milliseconds(200));
  for (std::size_t member = 0; member < 3; ++member) check_serves_only_status(bench, member);
  bench[first].cut_off = true;
  const Index before = bench[first].engine->status().index;
  finish_hashes(bench, first);
  bench.run(milliseconds(250));
  CHECK(bench[first].engine->status().index == before.next());
  for (std::size_t member = 0; member < 3; ++member) finish_hashes(bench, member);
  bench.run(seconds(10));
  bench[first].cut_off = false;
  bench.run(seconds(5));
  const std::string& winner = bench[bench.leader()].config.root_password;
  for (std::size_t member = 0; member < 3; ++member) check_only_root(bench, member, winner);
}

TEST_CASE("neither an expired lease nor a crash keeps a restored cluster from getting root, and `auth disable` lasts") {
  Bench bench(1, give_root_password, 0, true);
  restore(bench, 0, add_leased_key);
  bench.run(seconds(3));
  REQUIRE(bench[0].engine->machine().revision() == restored_revision.next());
  REQUIRE_FALSE(bench[0].engine->timeline().id.is_zero());
  crash(bench);
  bench.run(seconds(1));
  check_serves_only_status(bench, 0);
  run_with_hashes(bench);
  check_only_root(bench, 0, "pw1");

  bench.ask(0, LoginRequest{"root", "pw1", {}});
  run_with_hashes(bench);
  AccessRequest disable;
  disable.verb = mvcc::AccessVerb::disable;
  bench.ask(0, disable);
  run_with_hashes(bench);
  crash(bench);
  run_with_hashes(bench);
  CHECK(bench[0].engine->machine().access() == mvcc::AccessSettings{false, 4});
}

TEST_CASE("in a cluster without the user root, the configured password gives a token until access control is on") {
  Bench bench(1, {}, 0, true);
  bench.run(seconds(1));
  bench.write(0, "put k v");
  bench.run(seconds(1));
  give_root_password(bench[0].config);
  crash(bench);
  const auto token_for = [&](const LoginRequest& login) {
    bench.reconnect(0);
    const RequestId request = bench.ask(0, login);
    run_with_hashes(bench);
    REQUIRE(bench.reply(0, request) != nullptr);
    const auto* in = std::get_if<LoggedIn>(bench.reply(0, request));
    return in == nullptr ? std::string() : in->token;
  };
  CHECK(token_for({"root", "guess", {}}).empty());
  CHECK(token_for({"ann", "pw1", {}}).empty());
  const std::string token = token_for({"root", "pw1", {}});
  REQUIRE_FALSE(token.empty());
  CHECK(token_for({{}, {}, token}) == token);
  for (const auto verb : {mvcc::AccessVerb::user_add, mvcc::AccessVerb::user_grant, mvcc::AccessVerb::enable}) {
    AccessRequest change;
    change.verb = verb;
    change.user = change.role = "root";
    change.password = "other";
    bench.ask(0, change);
    run_with_hashes(bench);
  }
  const RequestId read = bench.get(0, "k");
  bench.run(milliseconds(100));
  CHECK(bench.refusal(0, read) == Errc::unauthenticated);
  CHECK(token_for({{}, {}, token}).empty());
  CHECK(token_for({"root", "pw1", {}}).empty());
}

TEST_CASE("a restored cluster that has a user, or that a client has written to, is not changed") {
  const bool has_user = GENERATE(true, false);
  Bench bench(1, {}, 0, true);
  restore(bench, 0);
  bench.run(seconds(1));
  AccessRequest add;
  add.verb = mvcc::AccessVerb::user_add;
  add.user = "ann";
  add.no_password = true;
  has_user ? bench.ask(0, add) : bench.write(0, "put k v");
  bench.run(seconds(1));
  give_root_password(bench[0].config);
  crash(bench);
  run_with_hashes(bench);
  CHECK(bench[0].engine->machine().user("root") == nullptr);
  const RequestId read = bench.get(0, "k");
  bench.run(milliseconds(100));
  CHECK(bench.response(0, read) != nullptr);
}
