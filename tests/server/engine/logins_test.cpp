/// Login tokens in a cluster: what they are bound to, and how long they last.
#include "access/tokens.hpp"
#include "bench.hpp"
#include "conclave/base/hex.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;
using namespace conclave::engine::test;

namespace {

using std::chrono::minutes;

/// Members with access control on, and the user root, whose password and verifier are "pw".
class Secured {
 public:
  /// With `follower_lags`, the follower is cut off from the start.
  explicit Secured(const std::string& secret = "secret", bool follower_lags = false)
      : bench(
            members,
            [&](Config& config) {
              config.login_secret = secret;
              config.long_apply_keys = 5;
            },
            0, true) {
    bench[2].cut_off = follower_lags;
    leader = bench.elect();
    follower = follower_lags ? 2 : (leader + 1) % 3;
    bench.run(milliseconds(200));
    for (const auto verb : {mvcc::AccessVerb::user_add, mvcc::AccessVerb::user_grant, mvcc::AccessVerb::enable}) {
      AccessRequest change;
      change.verb = verb;
      change.user = change.role = "root";
      change.password = "pw";
      bench.ask(leader, change);
      finish();
    }
    REQUIRE(bench[follower].engine->machine().access().enabled != follower_lags);
  }

  /// Lets what was asked finish, passwords included.
  void finish() {
    bench.run(milliseconds(20));
    for (std::size_t i = 0; i < members; ++i) {
      for (PasswordDone& done : std::exchange(bench[i].passwords.done, {})) bench[i].engine->deliver(std::move(done));
    }
    bench.run(milliseconds(20));
  }
  void pass(Duration time) {
    for (const Instant until = bench.now + time; bench.now < until;) {
      bench.now += milliseconds(200);
      bench.settle();
    }
  }
  [[nodiscard]] const LoggedIn* logged_in(std::size_t node, RequestId request) const {
    const ReplyBody* body = bench.reply(node, request);
    return body == nullptr ? nullptr : std::get_if<LoggedIn>(body);
  }
  std::string log_in(std::size_t node) {
    const RequestId request = bench.ask(node, LoginRequest{"root", "pw", {}});
    finish();
    REQUIRE(logged_in(node, request) != nullptr);
    return logged_in(node, request)->token;
  }
  bool accepts(std::size_t node, const std::string& token) {
    const RequestId request = bench.ask(node, LoginRequest{{}, {}, token});
    finish();
    if (logged_in(node, request) != nullptr) return true;
    REQUIRE(bench.refusal(node, request) == Errc::unauthenticated);
    return false;
  }
  /// On the connection as it is.
  bool may_read(std::size_t node) {
    const RequestId request = bench.get(node, "a");
    finish();
    return bench.response(node, request) != nullptr;
  }
  void watch(std::size_t node) {
    WatchCreate create;
    create.id = WatchId(1);
    create.spec.begin = "a";
    bench.ask(node, create);
    finish();
  }
  void connect_with_certificate(std::size_t node, const std::string& name) {
    bench[node].engine->deliver(ClientClosed{Bench::connection});
    bench[node].engine->deliver(ClientConnected{Bench::connection, name});
  }
  /// Requires a login at the leader. Ann is added without a password.
  void change_ann(mvcc::AccessVerb verb) {
    AccessRequest change;
    change.verb = verb;
    change.user = "ann";
    change.role = "root";
    change.no_password = verb == mvcc::AccessVerb::user_add;
    change.password = "pw";
    bench.ask(leader, change);
    finish();
  }
  /// What a reader of a backup can make.
  std::string forge(TimelineId timeline) {
    const mvcc::UserRow& root = *bench[leader].engine->machine().user("root");
    return write_token({"root", root.credential, ClusterTime::max(), timeline}, root.verifier, bench[leader].passwords);
  }

  static constexpr std::size_t members = 3;
  Bench bench;
  std::size_t leader = 0;
  std::size_t follower = 0;
};

}  // namespace

TEST_CASE("a token names the timeline, works at every member, and cannot be made from the verifier") {
  Secured cluster;
  const std::string token = cluster.log_in(cluster.follower);
  const TimelineId timeline = cluster.bench[cluster.leader].engine->timeline().id;
  REQUIRE_FALSE(timeline.is_zero());
  CHECK(read_token(token)->timeline == timeline);
  for (std::size_t node = 0; node < 3; ++node) {
    CHECK(cluster.accepts(node, token));
    CHECK_FALSE(cluster.accepts(node, cluster.forge(timeline)));
    CHECK_FALSE(cluster.accepts(node, cluster.forge(TimelineId())));
  }
  Secured other("another secret");
  CHECK_FALSE(other.accepts(other.leader, token));
  CHECK_FALSE(cluster.accepts(cluster.leader, other.log_in(other.leader)));
}

TEST_CASE("the refusal of a token from another timeline names both") {
  Secured cluster;
  const TimelineId own = cluster.bench[cluster.leader].engine->timeline().id;
  const RequestId request = cluster.bench.ask(cluster.leader, LoginRequest{{}, {}, cluster.forge(own.next())});
  cluster.finish();
  REQUIRE(cluster.bench.refusal(cluster.leader, request) == Errc::unauthenticated);
  const std::string text = std::get<mvcc::Refused>(*cluster.bench.reply(cluster.leader, request)).context;
  CHECK(text.find(to_string(own)) != std::string::npos);
  CHECK(text.find(to_string(own.next())) != std::string::npos);
}

TEST_CASE("a token in use does not expire at any member, and an unused one does") {
  Secured cluster;
  const std::string unused = cluster.log_in(cluster.leader);
  const std::string used = cluster.log_in(cluster.leader);
  REQUIRE(used != unused);
  REQUIRE(cluster.accepts(cluster.leader, used));  // this connection then stays idle
  REQUIRE(cluster.accepts(cluster.follower, used));
  for (const int pause : {9, 59, 59}) {
    cluster.pass(minutes(pause));
    REQUIRE(cluster.may_read(cluster.follower));
  }
  CHECK(cluster.may_read(cluster.leader));
  CHECK(cluster.accepts((cluster.leader + 2) % 3, used));
  CHECK_FALSE(cluster.accepts((cluster.leader + 2) % 3, unused));
  cluster.pass(minutes(71));
  CHECK_FALSE(cluster.may_read(cluster.follower));
  CHECK_FALSE(cluster.accepts(cluster.leader, used));
}

TEST_CASE("a busy token costs one log entry in ten minutes, and changes no rule") {
  Secured cluster;
  REQUIRE(cluster.accepts(cluster.follower, cluster.log_in(cluster.leader)));
  const mvcc::Machine& machine = cluster.bench[cluster.leader].engine->machine();
  const auto rules = machine.access();
  const Revision revision = machine.revision();
  const Index before = machine.applied();
  for (int minute = 0; minute < 25; ++minute) {
    cluster.pass(minutes(1));
    for (int i = 0; i < 10; ++i) cluster.bench.get(cluster.follower, "a");
  }
  cluster.finish();
  CHECK(machine.applied().minus(before) == 2);
  CHECK(machine.access() == rules);
  CHECK(machine.revision() == revision);
}

TEST_CASE("an open watch keeps its token in use") {
  Secured cluster;
  const std::string token = cluster.log_in(cluster.leader);
  REQUIRE(cluster.accepts(cluster.follower, token));
  cluster.watch(cluster.follower);
  cluster.pass(minutes(75));
  CHECK(cluster.accepts(cluster.leader, token));
}

TEST_CASE("a renewal that finds no leader is sent again without another use") {
  Secured cluster;
  const std::string token = cluster.log_in(cluster.leader);
  REQUIRE(cluster.accepts(cluster.follower, token));
  cluster.pass(minutes(11));
  cluster.bench[cluster.follower].cut_off = true;
  cluster.bench.get(cluster.follower, "a", Consistency::serializable);
  cluster.bench.run(seconds(20));
  const ClusterTime signed_until = read_token(token)->until;
  const mvcc::Machine& machine = cluster.bench[cluster.leader].engine->machine();
  REQUIRE(machine.token_expiry("root", signed_until) == signed_until);
  cluster.bench[cluster.follower].cut_off = false;
  cluster.bench.run(seconds(10));
  CHECK(machine.token_expiry("root", signed_until) > signed_until);
}

TEST_CASE("a token in the form of 0.1.0, which a reader of a backup could sign, is refused") {
  Secured cluster;
  const mvcc::UserRow& root = *cluster.bench[cluster.leader].engine->machine().user("root");
  const std::string said = "conclave1." + std::to_string(root.credential) + ".9999999999999." + to_hex("root");
  CHECK_FALSE(cluster.accepts(cluster.leader, said + "." + to_hex(cluster.bench[0].passwords.sign(root.verifier, said))));
}

TEST_CASE("a login to a stored cluster without a timeline waits, and gets a token of the timeline") {
  Bench bench(1, {}, 0, true);
  Bench::Node& leader = bench[0];
  // No time passes, so the leader draws no timeline.
  const auto ask_with_password = [&](ClientBody body) {
    const RequestId request = bench.ask(0, std::move(body));
    bench.settle();
    leader.engine->deliver(std::exchange(leader.passwords.done, {}).at(0));
    bench.step();
    bench.settle();
    return request;
  };
  AccessRequest change;
  change.verb = mvcc::AccessVerb::user_add;
  change.user = "root";
  change.password = "pw";
  ask_with_password(change);
  const RequestId login = ask_with_password(LoginRequest{"root", "pw", {}});
  REQUIRE(leader.engine->timeline().id.is_zero());
  CHECK(bench.reply(0, login) == nullptr);
  bench.run(milliseconds(200));
  REQUIRE(bench.reply(0, login) != nullptr);
  CHECK(read_token(std::get<LoggedIn>(*bench.reply(0, login)).token)->timeline == leader.engine->timeline().id);
}

TEST_CASE("a follower that has not applied the timeline catches up before it judges a token") {
  Secured cluster("secret", true);
  Bench::Node& lagging = cluster.bench[cluster.follower];
  const std::string token = cluster.log_in(cluster.leader);
  REQUIRE(lagging.engine->timeline().id.is_zero());
  lagging.cut_off = false;
  const RequestId request = cluster.bench.ask(cluster.follower, LoginRequest{{}, {}, token});
  cluster.bench.run(seconds(1));
  CHECK(cluster.logged_in(cluster.follower, request) != nullptr);
}

TEST_CASE("a password check names its user and the client's address") {
  Secured cluster;
  Bench::Node& node = cluster.bench[cluster.leader];
  node.engine->deliver(ClientConnected{ConnectionId(2), {}, "10.0.0.7:41234"});
  node.engine->deliver(ClientAsked{ConnectionId(2), RequestId(1), LoginRequest{"nobody", "pw", {}}});
  cluster.finish();
  CHECK(node.passwords.last_check.user == "nobody");
  CHECK(node.passwords.last_check.address == "10.0.0.7:41234");
  CHECK(node.passwords.last_check.verifier.empty());
}

TEST_CASE("without a leader a member's own state decides a login, which then allows serializable reads") {
  Secured cluster;
  const std::size_t alone = cluster.follower;
  const std::string token = cluster.log_in(cluster.leader);
  cluster.bench[alone].cut_off = true;
  cluster.bench.run(seconds(4));
  const auto read = [&] { return cluster.bench.get(alone, "a", Consistency::serializable); };
  for (const LoginRequest& wrong : {LoginRequest{"root", "wrong", {}}, LoginRequest{"nobody", "pw", {}}}) {
    const RequestId request = cluster.bench.ask(alone, wrong);
    cluster.finish();
    CHECK(cluster.bench.refusal(alone, request) == Errc::no_leader);  // the others may know better
  }
  CHECK(cluster.bench.refusal(alone, read()) == Errc::unauthenticated);
  CHECK(cluster.accepts(cluster.leader, cluster.log_in(alone)));
  CHECK(cluster.bench.response(alone, read()) != nullptr);
  CHECK(cluster.accepts(alone, token));
}

TEST_CASE("an old password that a member without a leader accepts gives nothing once it has caught up") {
  Secured cluster;
  const std::size_t alone = cluster.follower;
  cluster.log_in(cluster.leader);
  cluster.bench[alone].cut_off = true;
  AccessRequest change;
  change.verb = mvcc::AccessVerb::user_password;
  change.user = "root";
  change.password = "new";
  cluster.bench.ask(cluster.leader, change);
  cluster.finish();
  cluster.bench.run(seconds(4));
  const std::string token = cluster.log_in(alone);
  CHECK_FALSE(cluster.accepts(cluster.leader, token));
  const RequestId put = cluster.bench.write(alone, "put a 1");
  const RequestId read = cluster.bench.get(alone, "a");
  cluster.bench[alone].cut_off = false;
  cluster.bench.run(seconds(1));
  CHECK(cluster.bench.refusal(alone, read) == Errc::unauthenticated);
  CHECK(cluster.bench.refusal(alone, put).has_value());
  CHECK(cluster.bench[cluster.leader].engine->machine().key_count() == 0);
}

TEST_CASE("during a long entry a token or a certificate logs in, but overtakes no request") {
  Secured cluster;
  const std::size_t node = cluster.follower;
  const std::string token = cluster.log_in(cluster.leader);
  cluster.change_ann(mvcc::AccessVerb::user_add);
  cluster.connect_with_certificate(node, "ann");
  for (int key = 0; key < 10; ++key) {
    cluster.bench.write(cluster.leader, "put k" + std::to_string(key) + " x");
    cluster.finish();
  }
  cluster.bench.write(cluster.leader, "scan");
  cluster.bench.run(milliseconds(200));
  REQUIRE(cluster.bench[node].engine->is_applying_long());
  const auto logs_in = [&](const LoginRequest& login) {
    const RequestId request = cluster.bench.ask(node, login);
    cluster.finish();
    return cluster.logged_in(node, request) != nullptr;
  };
  SECTION("a token") { CHECK(logs_in({{}, {}, token})); }
  SECTION("a certificate") { CHECK(logs_in({"ann", {}, {}})); }
  SECTION("another user's certificate") { CHECK_FALSE(logs_in({"root", {}, {}})); }
  SECTION("a wrong token") { CHECK_FALSE(logs_in({{}, {}, token + "0"})); }
  SECTION("after a write") {
    cluster.bench.write(node, "put a 1");
    CHECK_FALSE(logs_in({{}, {}, token}));
  }
}

TEST_CASE("a certificate does not replace a password") {
  Secured cluster;
  cluster.connect_with_certificate(cluster.follower, "root");
  CHECK_FALSE(cluster.may_read(cluster.follower));
  const RequestId login = cluster.bench.ask(cluster.follower, LoginRequest{"root", {}, {}});
  cluster.finish();
  CHECK(cluster.bench.refusal(cluster.follower, login) == Errc::unauthenticated);
  cluster.log_in(cluster.follower);
  cluster.log_in(cluster.leader);
  cluster.change_ann(mvcc::AccessVerb::user_add);
  CHECK(cluster.may_read(cluster.follower));
}

TEST_CASE("a certificate writes exactly while its user has no password, also through a member that lags") {
  Secured cluster;
  cluster.log_in(cluster.leader);
  cluster.connect_with_certificate(cluster.follower, "ann");
  const auto writes_after = [&](std::initializer_list<mvcc::AccessVerb> missed) {
    cluster.bench[cluster.follower].cut_off = true;
    for (const auto verb : missed) cluster.change_ann(verb);
    cluster.bench[cluster.follower].cut_off = false;
    const Revision before = cluster.bench[cluster.leader].engine->machine().revision();
    const RequestId write = cluster.bench.write(cluster.follower, "put a 1");
    cluster.bench.run(seconds(1));
    REQUIRE(cluster.bench.reply(cluster.follower, write) != nullptr);
    return cluster.bench[cluster.leader].engine->machine().revision() > before;
  };
  CHECK_FALSE(writes_after({}));
  CHECK(writes_after({mvcc::AccessVerb::user_add, mvcc::AccessVerb::user_grant}));
  CHECK(cluster.may_read(cluster.follower));
  CHECK_FALSE(writes_after({mvcc::AccessVerb::user_password}));
  CHECK_FALSE(cluster.may_read(cluster.follower));
}
