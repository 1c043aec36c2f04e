#include "conclave/locksmith_core/clearance.hpp"

#include "conclave/base/prng.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::locksmith;

namespace {

/// Members n1 to nCOUNT, all up, of which `local` run on the machine.
Conditions with_voters(int count, std::vector<std::string> local) {
  Conditions conditions;
  for (int i = 1; i <= count; ++i) conditions.cluster.members.push_back({"n" + std::to_string(i)});
  conditions.cluster.local = std::move(local);
  return conditions;
}

SlotView slot_naming(std::string member, std::uint64_t token) {
  SlotView slot;
  slot.token = Revision(token);
  slot.claim.host = "host-of-" + member;
  slot.claim.members = {std::move(member)};
  return slot;
}

std::string verdict_on(const Conditions& conditions, const OwnSlot& slot = {}) {
  const auto obstacle = may_go_down(conditions, slot);
  return obstacle ? std::string(name_of(obstacle->cause)) : "yes";
}

}  // namespace

TEST_CASE("each condition alone keeps a machine up, and is named") {
  CHECK(verdict_on({}) == "yes");
  CHECK(verdict_on({.identity = "twice"}) == "identity");
  CHECK(verdict_on({.connection = "none"}) == "connection");
  CHECK(verdict_on({.policy_error = "broken"}) == "policy");
  CHECK(verdict_on({.group = GroupState::paused}) == "paused");
  CHECK(verdict_on({.group = GroupState::frozen}) == "frozen");
  CHECK(verdict_on({.window_open = false}) == "window");
  CHECK(verdict_on({.checked = false}).empty());
  CHECK(verdict_on({.machine = {.cannot_reboot = "no bus"}}) == "reboot");
  CHECK(verdict_on({.machine = {.inhibitor = "apt"}}) == "inhibitor");
  CHECK(verdict_on({.machine = {.gate = "alerts"}}) == "gate");
  CHECK(verdict_on({.cluster = {.error = "timeout"}}) == "connection");
}

TEST_CASE("a machine without a slot needs no cluster, but obeys a known pause and its own gate") {
  CHECK(verdict_on({.connection = "none", .cluster = {.error = "timeout"}}, {false}) == "yes");
  CHECK(verdict_on({.connection = "none", .group = GroupState::paused, .cluster = {.error = "timeout"}}, {false}) == "paused");
  CHECK(verdict_on({.machine = {.gate = "alerts"}}, {false}) == "gate");
}

TEST_CASE("a voter's machine stays up while any other member is down, even if a quorum would remain") {
  Conditions conditions = with_voters(5, {"n1"});
  conditions.cluster.members.push_back({"spare", false});
  CHECK(verdict_on(conditions) == "yes");
  const std::size_t down = GENERATE(1U, 5U);
  conditions.cluster.members[down].problem = "connection refused";
  CHECK(may_go_down(conditions).value().detail == "this machine runs conclave member n1, and member " +
                                                      conditions.cluster.members[down].name + " is down: connection refused");
}

TEST_CASE("a machine may go down while its own member is down, and so may one without a voter while another is") {
  Conditions conditions = with_voters(3, {"n1"});
  conditions.cluster.members.push_back({"spare", false});
  conditions.cluster.members[0].problem = "connection refused";
  CHECK(verdict_on(conditions) == "yes");
  conditions.cluster.local = {"spare"};
  CHECK(verdict_on(conditions) == "yes");
  conditions.cluster.local = {};
  CHECK(verdict_on(conditions) == "yes");
}

TEST_CASE("a cluster that no reboot can spare reboots with a warning, and waits for no member") {
  Conditions conditions = GENERATE(with_voters(1, {"n1"}), with_voters(2, {"n1"}), with_voters(3, {"n1", "n2"}));
  conditions.cluster.members.back().problem = "connection refused";
  CHECK(verdict_on(conditions) == "yes");
  CHECK(outage_warning(conditions.cluster).find("conclave is unavailable during each reboot") != std::string::npos);
  CHECK(member_not_back(conditions.cluster, {}).empty());
  CHECK(outage_warning(with_voters(5, {"n1", "n2"}).cluster).empty());
}

TEST_CASE("of the machines with voters that hold slots, exactly the one with the oldest may go down") {
  Prng prng(51);
  for (int round = 0; round < 200; ++round) {
    std::vector<SlotView> slots;
    for (std::uint64_t i = 1; i <= 5; ++i)
      if (slots.empty() || prng.chance(1, 2)) slots.push_back(slot_naming("n" + std::to_string(i), prng.between(1, 99) * 10 + i));
    const Revision oldest = std::ranges::min(slots, {}, &SlotView::token).token;
    for (const SlotView& own : slots) {
      Conditions conditions = with_voters(5, own.claim.members);
      std::ranges::copy_if(slots, std::back_inserter(conditions.other_slots),
                           [&](const SlotView& s) { return s.token != own.token; });
      REQUIRE(verdict_on(conditions, {true, own.token, own.claim.members}) == (own.token == oldest ? "yes" : "queue"));
    }
  }
}

TEST_CASE("a slot that does not name the machine's voter is not used, because other machines cannot see that") {
  CHECK(verdict_on(with_voters(3, {"n1"}), {true, Revision(7), {}}) == "cluster");
}

TEST_CASE("a machine is back only when its members have caught up") {
  MemberChecks cluster = with_voters(3, {"n1"}).cluster;
  CHECK(member_not_back(cluster, {"n1"}).empty());
  cluster.members[1].problem = "connection refused";
  CHECK(member_not_back(cluster, {"n1"}).empty());
  cluster.members[0].problem = "connection refused";
  CHECK(member_not_back(cluster, {}) == "conclave member n1 has not caught up: connection refused");
  cluster.local.clear();
  CHECK(member_not_back(cluster, {"n1"}) == "conclave member n1 has not caught up: connection refused");
  CHECK(member_not_back(cluster, {"n9"}).starts_with("conclave member n9 is no longer in the cluster"));
  CHECK(member_not_back({.error = "timeout"}, {"n1"}) == "cannot check conclave member n1: timeout");
}

TEST_CASE("windows meet only if they overlap, in their own zones") {
  const auto meet = [](const char* start, std::int64_t offset_hours) {
    return windows_meet({parse_window(start, "2h").value()}, fixed_offset(offset_hours * 3600),
                        {parse_window("mon-thu 02:00", "3h").value()}, fixed_offset(0), 1'700'000'000'000);
  };
  CHECK_FALSE(meet("Sat 02:00", 0));
  CHECK_FALSE(meet("05:00", 0));
  CHECK(meet("04:59", 0));
  CHECK(meet("Sun 22:00", -5));
  CHECK(windows_meet({}, fixed_offset(0), {parse_window("Sat 02:00", "1m").value()}, fixed_offset(0), 0));
}

TEST_CASE("a claim keeps its members, and a presence its cause") {
  Claim claim;
  claim.members = {"n1", "n2"};
  CHECK(claim_from_json(to_json(claim)) == claim);
  CHECK(claim_from_json(R"({"members": [1, "n1", null]})").members == std::vector<std::string>{"n1"});
  Presence presence;
  presence.needed_since = 5;
  presence.blocked_by = "gate";
  CHECK(presence_from_json(to_json(presence)) == presence);
}
