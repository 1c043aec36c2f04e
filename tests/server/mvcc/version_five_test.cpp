/// The rules that machine version 5 adds: owners of leases while access control is off, and renewed tokens.
#include "build.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::mvcc;
using namespace conclave::mvcc::test;

namespace {

AccessChange rule(AccessVerb verb, ByteView user = {}, std::uint64_t rate = 0) {
  AccessChange change;
  change.verb = verb;
  change.user = user;
  change.role = "root";
  change.verifier = "verifier";
  change.rate = rate;
  return change;
}

void add_users(World& world, std::uint64_t version) {
  world.run(SetMachineVersion{MachineVersion(version)});
  for (const ByteView user : {"root", "ann", "bo"}) REQUIRE_FALSE(world.run(rule(AccessVerb::user_add, user)).refused());
  REQUIRE_FALSE(world.run(rule(AccessVerb::user_grant, "root")).refused());
}

std::optional<Errc> renew_token(World& world, ByteView user, std::uint64_t signed_until) {
  return errc_of(world.run(rule(AccessVerb::token_renew, user, signed_until)));
}

}  // namespace

TEST_CASE("leases and sessions that a user obtains before access control is enabled are that user's from version 5 on") {
  const std::uint64_t version = GENERATE(4U, 5U);
  CAPTURE(version);
  World world;
  add_users(world, version);
  const LeaseId lease = as<LeaseGranted>(world.as_user("bo", LeaseGrant{{}, seconds(600), {}, {}})).id;
  const LeaseId session = as<SessionOpened>(world.as_user("bo", SessionOpen{7, seconds(600), {}, {}})).id;
  const LeaseId anonymous = world.grant();
  Command by_certificate{{}, {}, LeaseGrant{{}, seconds(600), {}, {}}};
  by_certificate.envelope.identity = "not-a-user";
  const LeaseId of_stranger = as<LeaseGranted>(world.run(by_certificate)).id;
  REQUIRE_FALSE(world.run(rule(AccessVerb::enable)).refused());
  CHECK(world.replays());

  const Caller ann{"ann", world.machine().user("ann")->credential};
  const Caller bo{"bo", world.machine().user("bo")->credential};
  for (const LeaseId id : {lease, session}) {
    CHECK(world.machine().permits(bo, id, Permission::write).has_value());
    CHECK(world.machine().permits(ann, id, Permission::read).has_value() == (version == 4));
  }
  CHECK(world.as_user("ann", LeaseRevoke{lease}).refused() == (version == 5));
  CHECK(world.as_user("ann", SessionClose{session}).refused() == (version == 5));
  for (const LeaseId id : {anonymous, of_stranger}) CHECK_FALSE(world.as_user("ann", LeaseRevoke{id}).refused());
}

TEST_CASE("a renewed token has its new expiry after a restart, and older versions do not renew") {
  World world;
  add_users(world, 4);
  CHECK(renew_token(world, "ann", 1000) == Errc::unsupported);
  world.run(SetMachineVersion{MachineVersion(5)});
  world.advance(milliseconds(500));
  const std::uint64_t hash = world.machine().state_hash();
  REQUIRE_FALSE(renew_token(world, "ann", 1000));
  CHECK(world.machine().state_hash() != hash);
  CHECK(world.replays());
  const Machine restarted = world.rows().restored(world.config());
  restarted.check_invariants();
  const ClusterTime signed_until = cluster_time_from_millis(1000);
  CHECK(restarted.token_expiry("ann", signed_until) == world.now() + token_lifetime);
  CHECK(restarted.token_expiry("bo", signed_until) == signed_until);
  CHECK(renew_token(world, "nobody", 1000) == Errc::key_not_found);
}

TEST_CASE("renewed tokens are limited per user and in total, and expired ones make room") {
  MachineConfig config;
  config.limits.renewed_tokens_per_user_max = 2;
  config.limits.renewed_tokens_max = 3;
  World world(config);
  add_users(world, 5);
  for (const std::uint64_t token : {1U, 2U, 2U}) CHECK_FALSE(renew_token(world, "ann", token));
  CHECK(renew_token(world, "ann", 3) == Errc::too_large);
  CHECK_FALSE(renew_token(world, "bo", 1));
  CHECK(renew_token(world, "bo", 2) == Errc::too_large);
  world.advance(token_lifetime);
  for (const std::uint64_t token : {3U, 4U}) CHECK_FALSE(renew_token(world, "ann", token));
  CHECK(world.machine().token_expiry("bo", cluster_time_from_millis(1)) == cluster_time_from_millis(1));
  CHECK(world.replays());
}
