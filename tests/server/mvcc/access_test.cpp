#include "build.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::mvcc;
using namespace conclave::mvcc::test;

namespace {

AccessChange user_change(AccessVerb verb, ByteView user, ByteView role = {}) {
  AccessChange change;
  change.verb = verb;
  change.user = user;
  change.role = role;
  change.verifier = "verifier";
  return change;
}

AccessChange role_change(AccessVerb verb, ByteView role, const KeySelector& keys = {}, Permission permission = Permission::read) {
  AccessChange change;
  change.verb = verb;
  change.role = role;
  change.keys = keys;
  change.permission = permission;
  return change;
}

AccessChange just(AccessVerb verb) {
  AccessChange change;
  change.verb = verb;
  return change;
}

/// Access control is on. `ann` may read and write what begins with "a/", and only read "shared". `bob` has no role.
class Shop : public World {
 public:
  Shop() {
    run(SetMachineVersion{machine_version_max});
    for (const Op& op : {put("a/1", "mine"), put("b/1", "other"), put("shared", "seen")}) run(op);
    for (const ByteView user : {"root", "ann", "bob"}) REQUIRE_FALSE(run(user_change(AccessVerb::user_add, user)).refused());
    REQUIRE_FALSE(run(user_change(AccessVerb::user_grant, "root", "root")).refused());
    REQUIRE_FALSE(run(role_change(AccessVerb::role_add, "team")).refused());
    REQUIRE_FALSE(run(role_change(AccessVerb::role_grant, "team", prefix("a/"), Permission::read_write)).refused());
    REQUIRE_FALSE(run(role_change(AccessVerb::role_grant, "team", one("shared"))).refused());
    REQUIRE_FALSE(run(user_change(AccessVerb::user_grant, "ann", "team")).refused());
    REQUIRE_FALSE(run(just(AccessVerb::enable)).refused());
  }
  std::optional<Errc> ann(CommandBody body) { return errc_of(as_user("ann", std::move(body))); }
  [[nodiscard]] Caller caller(ByteView user) const { return {user, machine().user(user)->credential}; }
};

constexpr auto denied = Errc::permission_denied;

}  // namespace

TEST_CASE("CVE-2026-33343: a nested transaction does not pass by what its user may do") {
  Shop shop;
  Keep& keep = shop.keep();
  const Op foreign_get = keep.txn({}, {keep.txn({}, {get("b/1")})});
  const Op foreign_put = keep.txn({}, {keep.txn({}, {keep.txn({}, {put("b/1", "x")})})});
  CHECK(shop.ann(foreign_get) == denied);
  CHECK(shop.ann(foreign_put) == denied);
  CHECK(shop.ann(keep.txn({exists("a/1")}, {put("a/2", "x")}, {put("b/2", "x")})) ==
        denied);  // the way that is not gone counts too
  CHECK(shop.ann(keep.txn({exists("b/1")}, {put("a/2", "x")})) == denied);
  CHECK_FALSE(shop.ann(keep.txn({exists("a/1")}, {keep.txn({exists("shared")}, {put("a/2", "x"), get("shared")})})));
  CHECK(shop.value("b/1") == "other");
}

TEST_CASE("CVE-2026-44283: previous values and leases of a put need their own rights") {
  Shop shop;
  shop.as_user("root", role_change(AccessVerb::role_grant, "team", one("blind"), Permission::write));
  PutOp blind = put_of("blind", "x");
  CHECK_FALSE(shop.ann(Op{blind}));
  blind.want_previous = true;
  CHECK(shop.ann(Op{blind}) == denied);
  CHECK(shop.ann(shop.keep().txn({}, {Op{blind}})) == denied);
  CHECK(shop.ann(erase(one("blind"), true)) == denied);
  CHECK_FALSE(shop.ann(erase(one("blind"))));

  const LeaseId foreign = as<LeaseGranted>(shop.as_user("root", LeaseGrant{{}, seconds(10), {}, {}})).id;
  CHECK(shop.ann(put("a/3", "x", foreign)) == denied);
  shop.as_user("root", put("b/3", "x", foreign));
  CHECK(shop.ann(put("a/3", "x", foreign)) == denied);
}

TEST_CASE("GHSA-xg4h-6gfc-h4m8: a watch or range with an open end does not reach beyond what is granted") {
  const Shop shop;
  const auto may = [&](const KeySelector& keys) {
    return shop.machine().permits(shop.caller("ann"), keys, Permission::read).has_value();
  };
  CHECK(may(prefix("a/")));
  CHECK(may(prefix("a/x")));
  CHECK(may(span_of("a/1", "a/2")));
  CHECK(may(one("shared")));
  CHECK_FALSE(may(from("a/")));
  CHECK_FALSE(may(from("shared")));
  CHECK_FALSE(may(span_of("a/1", "b")));
  CHECK_FALSE(may(prefix("a")));
  CHECK_FALSE(may(all()));
}

TEST_CASE("CVE-2023-32082: the keys of a lease are for those who may read them, and revoking it for those who may delete them") {
  Shop shop;
  const LeaseId lease = as<LeaseGranted>(shop.as_user("root", LeaseGrant{{}, seconds(10), {}, {}})).id;
  shop.as_user("root", put("a/4", "x", lease));
  CHECK(shop.machine().permits(shop.caller("ann"), lease, Permission::read).has_value());
  shop.as_user("root", put("b/4", "x", lease));
  CHECK_FALSE(shop.machine().permits(shop.caller("ann"), lease, Permission::read).has_value());
  CHECK(shop.ann(LeaseRevoke{lease}) == denied);
  const LeaseId ids[] = {lease};
  CHECK(as<LeaseRenewed>(shop.as_user("ann", LeaseRenew{ids})).rows[0].ttl == milliseconds{});
  CHECK(as<LeaseRenewed>(shop.as_user("root", LeaseRenew{ids})).rows[0].ttl == seconds(10));
  CHECK_FALSE(errc_of(shop.as_user("root", LeaseRevoke{lease})));
}

TEST_CASE("CVE-2026-33413: whoever has not logged in may do nothing, and only root changes the rules or what is everybody's") {
  Shop shop;
  const LeaseId ids[] = {LeaseId(1)};
  for (const CommandBody& body : {CommandBody(put("a/1", "x")), CommandBody(LeaseGrant{{}, seconds(10), {}, {}}),
                                  CommandBody(LeaseRenew{ids}), CommandBody(SessionOpen{7, seconds(10), {}, {}}),
                                  CommandBody(Compact{Revision(2)}), CommandBody(just(AccessVerb::disable))}) {
    CHECK(errc_of(shop.run(body)) == Errc::unauthenticated);
    CHECK(errc_of(shop.as_user("nobody", body)) == Errc::unauthenticated);
  }
  CHECK(shop.ann(Compact{Revision(2)}) == denied);
  CHECK(shop.ann(just(AccessVerb::disable)) == denied);
  CHECK(shop.ann(user_change(AccessVerb::user_grant, "ann", "root")) == denied);
  CHECK_FALSE(errc_of(shop.as_user("root", just(AccessVerb::disable))));
  CHECK_FALSE(errc_of(shop.run(put("b/1", "x"))));
}

TEST_CASE("a changed password or role counts from the next command on") {
  Shop shop;
  Command command{{}, {}, put("a/1", "x")};
  command.envelope.identity = "ann";
  command.envelope.auth_revision = shop.machine().user("ann")->credential;
  CHECK_FALSE(errc_of(shop.run(command)));
  shop.as_user("root", user_change(AccessVerb::user_password, "ann"));
  CHECK(errc_of(shop.run(command)) == Errc::unauthenticated);
  CHECK_FALSE(shop.ann(put("a/1", "x")));
  shop.as_user("root", user_change(AccessVerb::user_revoke, "ann", "team"));
  CHECK(shop.ann(put("a/1", "x")) == denied);
  shop.as_user("root", user_change(AccessVerb::user_grant, "ann", "team"));
  shop.as_user("root", role_change(AccessVerb::role_remove, "team"));
  CHECK(shop.machine().user("ann")->roles.empty());
  CHECK(shop.ann(get("a/1")) == denied);
}

TEST_CASE("a session is for the user who has opened it, and remembers no refusal for want of a login") {
  Shop shop;
  const LeaseId session = as<SessionOpened>(shop.as_user("ann", SessionOpen{77, seconds(10), {}, {}})).id;
  const auto ask = [&](ByteView user, std::uint64_t credential) {
    Command command{{}, {}, get("a/1")};
    command.envelope.identity = user;
    command.envelope.auth_revision = credential;
    command.envelope.session = session;
    command.envelope.sequence = RequestSeq(1);
    command.envelope.first_outstanding = RequestSeq(1);
    return errc_of(shop.run(command));
  };
  CHECK(ask("ann", 12345) == Errc::unauthenticated);
  CHECK_FALSE(ask("ann", shop.machine().user("ann")->credential));
  CHECK(ask("bob", shop.machine().user("bob")->credential) == denied);  // or he would be told what ann has read
  CHECK(errc_of(shop.as_user("bob", SessionOpen{77, seconds(10), {}, {}})) == denied);
  CHECK(errc_of(shop.as_user("bob", SessionClose{session})) == denied);
}

TEST_CASE("a certificate needs no password, and its name must be a user's") {
  Shop shop;
  Command command{{}, {}, put("a/1", "x")};
  command.envelope.identity = "ann";
  command.envelope.auth_revision = credential_of_certificate;
  CHECK_FALSE(errc_of(shop.run(command)));
  command.envelope.identity = "machine-17";
  CHECK(errc_of(shop.run(command)) == Errc::unauthenticated);
}

TEST_CASE("access control cannot lose its root") {
  World world;
  world.run(SetMachineVersion{machine_version_max});
  CHECK(context_of(world.run(just(AccessVerb::enable))) == access_text::root_user_missing);
  world.run(user_change(AccessVerb::user_add, "root"));
  CHECK(context_of(world.run(just(AccessVerb::enable))) == access_text::root_role_missing);
  world.run(user_change(AccessVerb::user_grant, "root", "root"));
  CHECK_FALSE(world.run(just(AccessVerb::enable)).refused());
  CHECK(context_of(world.as_user("root", user_change(AccessVerb::user_remove, "root"))) == access_text::root_is_needed);
  CHECK(context_of(world.as_user("root", user_change(AccessVerb::user_revoke, "root", "root"))) == access_text::root_is_needed);
  CHECK(context_of(world.as_user("root", user_change(AccessVerb::user_add, "root"))) == access_text::user_exists);
}

TEST_CASE("the rules are rows like all of the state, and a refused change leaves them as they were") {
  Shop shop;
  CHECK(shop.replays());
  const auto revision = shop.machine().access().revision;
  CHECK(shop.as_user("root", role_change(AccessVerb::role_revoke, "team", one("b/1"))).refused());
  CHECK(shop.machine().access().revision == revision);
  const AccessList all = shop.machine().access_list(shop.caller("root"));
  CHECK(all.users.size() == 3);
  CHECK(all.roles.size() == 1);
  CHECK(all.users[0].row.verifier.empty());
  CHECK(all.users[0].has_password);
  const AccessList own = shop.machine().access_list(shop.caller("bob"));
  CHECK(own.users.size() == 1);
  CHECK(own.roles.empty());
}

TEST_CASE("all keys are the same keys, however a client names them, and whatever else is granted") {
  const auto in_order = GENERATE(true, false);
  for (const KeySelector& granted : {prefix(""), from(""), from(ByteView("\0", 1))}) {
    Shop shop;
    for (const ByteView end : {in_order ? "b" : "f", in_order ? "f" : "b"})
      REQUIRE_FALSE(shop.as_user("root", role_change(AccessVerb::role_grant, "team", span_of("", end))).refused());
    const auto may = [&](const KeySelector& keys) {
      return shop.machine().permits(shop.caller("ann"), keys, Permission::read).has_value();
    };
    CHECK(may(one("c")));
    CHECK(may(span_of("", "e")));
    CHECK_FALSE(may(all()));
    REQUIRE_FALSE(shop.as_user("root", role_change(AccessVerb::role_grant, "team", granted)).refused());
    for (const KeySelector& wanted : {all(), from(""), from(ByteView("\0", 1)), prefix("z"), one("zz")}) CHECK(may(wanted));
    CHECK_FALSE(shop.as_user("root", role_change(AccessVerb::role_revoke, "team", all())).refused());
    CHECK_FALSE(may(all()));
  }
}

TEST_CASE("a quota bounds the keys, bytes and leases under its prefix, and always lets them shrink") {
  Shop shop;
  AccessChange quota = just(AccessVerb::quota_set);
  quota.keys = prefix("a/");
  quota.keys_max = 2;
  quota.bytes = 1'000;
  quota.leases = 1;
  REQUIRE_FALSE(shop.as_user("root", quota).refused());
  AccessChange home = user_change(AccessVerb::user_home, "ann");
  home.keys = prefix("a/");
  REQUIRE_FALSE(shop.as_user("root", home).refused());

  CHECK_FALSE(shop.ann(put("a/2", "x")));
  const Response third = shop.as_user("ann", put("a/3", "x"));
  CHECK(errc_of(third) == Errc::no_space);
  CHECK(context_of(third).find("a/") != std::string::npos);
  CHECK_FALSE(errc_of(shop.as_user("root", put("b/2", "x"))));
  CHECK(shop.ann(put("a/2", shop.keep().text(std::string(2'000, 'x')))) == Errc::no_space);
  CHECK_FALSE(shop.ann(shop.keep().txn({}, {erase(one("a/1")), put("a/3", "x")})));
  CHECK_FALSE(shop.ann(erase(one("a/3"))));

  const LeaseId first = as<LeaseGranted>(shop.as_user("ann", LeaseGrant{{}, seconds(10), {}, {}})).id;
  CHECK(shop.ann(LeaseGrant{{}, seconds(10), {}, {}}) == Errc::no_space);
  CHECK_FALSE(shop.ann(LeaseRevoke{first}));
  CHECK_FALSE(shop.ann(LeaseGrant{{}, seconds(10), {}, {}}));
  const AccessList list = shop.machine().access_list(shop.caller("ann"));
  REQUIRE(list.quotas.size() == 1);
  CHECK(list.quotas[0].used.keys == 1);
  CHECK(list.quotas[0].used.leases == 1);
  CHECK(shop.replays());
}

TEST_CASE("history names the user of each revision, and not the owner of what was changed") {
  Shop shop;
  const Revision first = shop.machine().revision().next();
  const LeaseId lease = as<LeaseGranted>(shop.as_user("ann", LeaseGrant{{}, seconds(10), {}, {}})).id;
  shop.ann(put("a/2", "x", lease));
  shop.as_user("root", erase(one("a/1")));
  shop.as_user("root", LeaseRevoke{lease});
  shop.as_user("root", just(AccessVerb::disable));
  shop.ann(put("b/1", "known"));
  shop.run(put("b/1", "unknown"));
  std::vector<std::string> users;
  for (const auto& batch : shop.machine().events_from(first, 10)) users.push_back(batch->user);
  CHECK(users == std::vector<std::string>{"ann", "root", "root", "ann", ""});
}

TEST_CASE("history names no user while a member may run that cannot read it") {
  const auto version = GENERATE(1U, 3U, 4U);
  World world;
  world.run(SetMachineVersion{MachineVersion(version)});
  world.as_user("ann", put("a", "x"));
  CHECK(world.machine().events_from(world.machine().revision(), 1).at(0)->user == (version == 4 ? "ann" : ""));
}
