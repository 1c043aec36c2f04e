/// Config::root_password: a new cluster gets root and access control before it serves anybody, and no other cluster is changed.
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

TEST_CASE("an empty, compacted store gets root only if it was restored from a new cluster") {
  const Revision restored_from(GENERATE(0U, 1U, 2U));
  Bench bench(1, give_root_password, 0, true);
  Recovered recovered;
  recovered.raft.membership = bench[0].engine->core().membership();
  recovered.raft.membership.timeline.restored_from = restored_from;
  recovered.machine = std::make_unique<mvcc::Machine>();
  mvcc::MetaRow meta;
  meta.revision = meta.compacted = Revision(1'000'000'001);
  REQUIRE(recovered.machine->restore(meta).has_value());
  REQUIRE(recovered.machine->finish_restore().has_value());
  bench.restart(0, std::move(recovered));
  bench.run(seconds(1));
  finish_hashes(bench, 0);
  bench.run(seconds(1));
  CHECK(bench[0].engine->machine().access().enabled == (restored_from == Revision(1)));
}
