#include "conclave/recipes_core/partition_plan.hpp"

#include <algorithm>
#include <set>

#include "conclave/base/prng.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::recipes::core {
namespace {

std::vector<std::string> sorted_parts(std::size_t count) {
  std::vector<std::string> parts;
  for (std::size_t part = 0; part < count; ++part) parts.push_back("part/" + std::to_string(part));
  std::sort(parts.begin(), parts.end());
  return parts;
}

/// A group whose members all act on the same state.
struct PlannedGroup {
  explicit PlannedGroup(std::size_t count) : parts(sorted_parts(count)) {}
  void add(const std::string& key, LeaseId lease) {
    all.insert_or_assign(key, {key, "", Revision(++revision), Revision(revision), 1, lease});
    plan.apply({key, std::nullopt, all.at(key)}, all);
  }
  void erase(const std::string& key) {
    const KeyChange change{key, all.at(key), std::nullopt};
    all.erase(key);
    plan.apply(change, all);
  }
  void join(LeaseId lease) { add(keys.members(parts) + to_string(lease), lease); }
  /// Returns how many parts the member had.
  std::size_t leave(LeaseId lease) {
    const std::vector<std::string> owned = owned_by(lease);
    erase(keys.members(parts) + to_string(lease));
    for (const std::string& key : owned) erase(key);
    return owned.size();
  }
  std::vector<std::string> owned_by(LeaseId lease) const {
    std::vector<std::string> owned;
    for (const auto& [key, kv] : all)
      if (kv.lease == lease && key.starts_with(keys.owners())) owned.push_back(key);
    return owned;
  }
  /// One round of releases and one of claims. Returns how many parts were claimed.
  std::size_t settle(const std::vector<LeaseId>& members) {
    for (const LeaseId member : members) {
      const std::size_t quota = plan.share_of(member, 0).quota;
      for (auto owned = owned_by(member); owned.size() > quota; owned.pop_back()) erase(owned.back());
    }
    const PartitionPlan before = plan;
    std::set<std::string> claimed;
    for (const LeaseId member : members)
      for (const std::string& part : before.share_of(member, parts.size()).to_claim) {
        REQUIRE(claimed.insert(part).second);
        add(keys.owners(part) + "key", member);
      }
    return claimed.size();
  }

  PartitionKeys keys{"/conclave/partition/a//"};
  std::vector<std::string> parts;
  KeyMap all;
  PartitionPlan plan{keys, parts};
  std::uint64_t revision = 0;
};

}  // namespace

TEST_CASE("a join moves only the parts that the new member gets, and a leave only those that the old one had") {
  const std::uint64_t seed = GENERATE(range(1U, 21U));
  CAPTURE(seed);
  Prng prng(seed);
  PlannedGroup group(prng.between(1, 120));
  std::vector<LeaseId> members;
  for (std::uint64_t step = 1; step <= 30; ++step) {
    if (members.size() < 2 || prng.chance(3, 5)) {
      group.join(members.emplace_back(step));
      const std::size_t moved = group.settle(members);
      CHECK(moved == group.parts.size() / members.size());
    } else {
      const auto gone = members.begin() + static_cast<std::ptrdiff_t>(prng.below(members.size()));
      const std::size_t had = group.leave(*gone);
      members.erase(gone);
      CHECK(group.settle(members) == had);
    }
    CHECK(PartitionState(group.keys, group.all).owners.size() == group.parts.size());
    for (const LeaseId member : members) CHECK(group.owned_by(member).size() - group.parts.size() / members.size() <= 1);
  }
}

TEST_CASE("a plan skips the free parts that older members lack, and offers no more than it is asked for") {
  PlannedGroup group(6);
  group.join(LeaseId(2));
  group.join(LeaseId(1));
  CHECK(group.plan.share_of(LeaseId(1), 2).to_claim == std::vector<std::string>{"part/3", "part/4"});
  CHECK(group.plan.share_of(LeaseId(3), 2).quota == 0);
}

TEST_CASE("a part is free only when its last key is gone, and a part of another list is never offered") {
  PlannedGroup group(1);
  group.join(LeaseId(1));
  const std::vector<std::string> keys{group.keys.owners("other") + "a", group.keys.owners("part/0") + "a",
                                      group.keys.owners("part/0") + "b"};
  for (const std::string& key : keys) group.add(key, LeaseId(9));
  for (const std::string& key : keys) {
    CHECK(group.plan.share_of(LeaseId(1), 9).to_claim.empty());
    group.erase(key);
  }
  CHECK(group.plan.share_of(LeaseId(1), 9).to_claim == group.parts);
}

}  // namespace conclave::recipes::core
