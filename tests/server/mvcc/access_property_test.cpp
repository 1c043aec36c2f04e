#include "conclave/test/catch.hpp"
#include "random_commands.hpp"

using namespace conclave;
using namespace conclave::mvcc;
using namespace conclave::mvcc::test;

namespace {

/// Every key up to four letters out of those that random keys have, one below and one above them: each gap between two grants has
/// one.
const std::vector<std::string>& every_key() {
  static const std::vector<std::string> keys = [] {
    std::vector<std::string> all{""};
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (all[i].size() == 4) continue;
      for (const char letter : {'\0', 'a', 'b', 'c', 'd'}) all.push_back(all[i] + letter);
    }
    all.front() = "\xff";  // no key is empty
    return all;
  }();
  return keys;
}

bool means(const KeySelector& keys, ByteView key) {
  if (keys.kind == KeySelector::Kind::prefix) return key.starts_with(keys.begin);
  if (keys.kind == KeySelector::Kind::from) return key >= keys.begin;
  if (keys.kind == KeySelector::Kind::range && keys.end > keys.begin) return key >= keys.begin && key < keys.end;
  return key == keys.begin;
}

struct PlainGrant {
  KeySelector keys;
  Permission permission = Permission::read;
};

/// The rules said plainly: a request is allowed if each key that any of its operations means is granted.
class PlainRules {
 public:
  PlainRules(const std::vector<PlainGrant>& grants, const Machine& machine) : grants_(grants), machine_(machine) {}

  [[nodiscard]] bool allows(const Op& op) const {
    if (const auto* range = std::get_if<RangeOp>(&op.body)) return reads(range->keys);
    if (const auto* erase = std::get_if<DeleteOp>(&op.body))
      return writes(erase->keys) && (!erase->want_previous || reads(erase->keys));
    if (const auto* put = std::get_if<PutOp>(&op.body)) {
      return writes(one(put->key)) && (!put->want_previous || reads(one(put->key))) && may_use(put->lease);
    }
    const auto& txn = std::get<TxnOp>(op.body);
    const auto all_allowed = [this](std::span<const Op> ops) {
      return std::all_of(ops.begin(), ops.end(), [this](const Op& each) { return allows(each); });
    };
    return std::all_of(txn.compares.begin(), txn.compares.end(), [this](const Compare& each) { return reads(each.keys); }) &&
           all_allowed(txn.success) && all_allowed(txn.failure);
  }

 private:
  [[nodiscard]] bool reads(const KeySelector& keys) const { return all_granted(keys, Permission::write); }
  [[nodiscard]] bool writes(const KeySelector& keys) const { return all_granted(keys, Permission::read); }
  [[nodiscard]] bool all_granted(const KeySelector& keys, Permission but_not) const {
    return std::all_of(every_key().begin(), every_key().end(), [&](const std::string& key) {
      return !means(keys, key) || std::any_of(grants_.begin(), grants_.end(), [&](const PlainGrant& grant) {
        return grant.permission != but_not && means(grant.keys, key);
      });
    });
  }
  [[nodiscard]] bool may_use(LeaseId id) const {
    const auto lease = machine_.lease(id, true);
    return !lease ||
           std::all_of(lease->keys.begin(), lease->keys.end(), [this](const std::string& key) { return writes(one(key)); });
  }

  const std::vector<PlainGrant>& grants_;
  const Machine& machine_;
};

AccessChange change_of(AccessVerb verb, ByteView user, ByteView role) {
  AccessChange change;
  change.verb = verb;
  change.user = user;
  change.role = role;
  change.verifier = "verifier";
  return change;
}

void give_roles(World& world, RandomCommands& draw, std::vector<PlainGrant>& grants) {
  for (const ByteView role : {"one", "two"}) {
    world.run(change_of(AccessVerb::role_add, {}, role));
    world.run(change_of(AccessVerb::user_grant, "ann", role));
    for (std::uint64_t left = draw.random().below(4); left > 0; --left) {
      AccessChange grant = change_of(AccessVerb::role_grant, {}, role);
      grant.keys = draw.selector();
      grant.permission = static_cast<Permission>(draw.random().below(3));
      // A second grant of the same keys in one role replaces the first.
      const bool again = std::any_of(grants.begin(), grants.end(), [&](const PlainGrant& each) {
        return std::all_of(every_key().begin(), every_key().end(),
                           [&](const std::string& key) { return means(each.keys, key) == means(grant.keys, key); });
      });
      if (again) continue;
      grants.push_back({grant.keys, grant.permission});
      REQUIRE_FALSE(world.run(grant).refused());
    }
  }
}

}  // namespace

TEST_CASE("for random roles and requests the machine decides what the plain rules say, and refusals change and tell nothing") {
  std::size_t allowed = 0;
  std::size_t refused = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    World world;
    RandomCommands draw(seed, world.keep());
    world.run(SetMachineVersion{machine_version_max});
    for (const ByteView user : {"root", "ann"}) world.run(change_of(AccessVerb::user_add, user, {}));
    world.run(change_of(AccessVerb::user_grant, "root", "root"));
    const std::vector<LeaseId> leases{world.grant(), world.grant()};  // granted before: nobody's
    std::vector<PlainGrant> grants;
    give_roles(world, draw, grants);
    REQUIRE_FALSE(world.run(change_of(AccessVerb::enable, {}, {})).refused());
    for (int step = 0; step < 60; ++step) {
      CAPTURE(step);
      const Op op = draw.operation(world.revision().value(), leases, 3);
      const bool may = PlainRules(grants, world.machine()).allows(op);
      const Revision before = world.revision();
      const Response response = world.as_user("ann", op);
      CHECK((errc_of(response) != Errc::permission_denied) == may);
      if (!may) CHECK(world.revision() == before);
      ++(may ? allowed : refused);
      if (draw.random().chance(1, 2)) world.as_user("root", draw.operation(world.revision().value(), leases, 1));
    }
    CHECK(world.replays());
  }
  CHECK(allowed > 300);
  CHECK(refused > 300);
}
