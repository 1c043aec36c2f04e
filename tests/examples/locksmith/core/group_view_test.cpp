#include "conclave/locksmith_core/group_view.hpp"

#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::locksmith;

namespace {

constexpr WallMillis now = 1'000'000;

SlotView slot(std::uint64_t number, const std::string& machine, WallMillis deadline = 0) {
  Claim claim;
  claim.machine = machine;
  claim.deadline = deadline;
  return {"slot-" + std::to_string(number), number, Revision(number + 1), claim, false};
}

WaiterView waiter(std::uint64_t since, const std::string& machine, std::int64_t priority = 0) {
  Claim claim;
  claim.machine = machine;
  claim.priority = priority;
  return {"place-" + machine, Revision(since), claim};
}

MachineView machine(const std::string& id, bool heard, bool healthy = true) {
  MachineView view;
  view.id = id;
  if (heard) view.presence = Presence{};
  if (heard) view.presence->healthy = healthy;
  return view;
}

MachineView failing(const std::string& id, bool regressed) {
  MachineView view = machine(id, true);
  view.presence->failing = "web is down";
  view.presence->regressed = regressed;
  return view;
}

GroupView group(std::uint64_t slots) {
  GroupView view;
  view.policy.slots = {Amount::Kind::absolute, slots};
  return view;
}

}  // namespace

TEST_CASE("as many of the oldest waiters may take a slot as there are free ones") {
  GroupView view = group(3);
  view.slots = {slot(1, "m1")};
  view.waiters = {waiter(10, "a"), waiter(11, "b"), waiter(12, "c")};
  CHECK(judge(view, "place-a", now).slot == 0U);
  CHECK(judge(view, "place-b", now).slot == 0U);
  CHECK_FALSE(judge(view, "place-c", now).slot);
  CHECK(judge(view, "place-c", now).why_not == "machines ahead in the queue: 2");
  CHECK_FALSE(judge(view, "", now).slot);
}

TEST_CASE("where slots are spaced only the first waiter takes the next one") {
  GroupView view = group(3);
  view.policy.spacing = std::chrono::minutes(1);
  view.waiters = {waiter(10, "a"), waiter(11, "b")};
  CHECK(judge(view, "place-a", now).slot);
  CHECK_FALSE(judge(view, "place-b", now).slot);
}

TEST_CASE("priority comes before arrival only where the policy says so") {
  GroupView view = group(1);
  view.waiters = {waiter(10, "a"), waiter(11, "b", 5), waiter(12, "c", 5)};
  CHECK(judge(view, "place-a", now).slot);
  view.policy.order = Order::priority;
  CHECK_FALSE(judge(view, "place-a", now).slot);
  CHECK(judge(view, "place-b", now).slot);
  CHECK_FALSE(judge(view, "place-c", now).slot);
}

TEST_CASE("a shrunk group is over-committed and gives nothing until enough came back") {
  GroupView view = group(1);
  view.slots = {slot(0, "m0"), slot(1, "m1"), slot(4, "m4")};
  view.waiters = {waiter(10, "a")};
  CHECK(over_committed(view) == 2);
  CHECK(explain(view, now) == "3 of 1 slots are taken, by m0, m1, m4");
  view.slots = {slot(4, "m4")};
  CHECK(over_committed(view) == 0);
  CHECK_FALSE(judge(view, "place-a", now).slot);
  view.slots.clear();
  CHECK(judge(view, "place-a", now).slot == 0U);
}

TEST_CASE("no slot is given while the group is paused, resting, frozen or cannot be read") {
  GroupView view = group(1);
  view.waiters = {waiter(10, "a")};
  view.policy.paused = true;
  view.policy.paused_by = "anna: holidays";
  CHECK(judge(view, "place-a", now).why_not == "the group is paused by anna: holidays");
  view.policy.paused = false;
  view.is_resting = true;
  CHECK(state_of(view, now) == GroupState::resting);
  view.is_resting = false;
  view.broken = "slots: ...";
  CHECK(state_of(view, now) == GroupState::broken);
  view.broken.reset();
  view.policy.unhealthy_max = Amount{Amount::Kind::absolute, 1};
  view.machines = {machine("a", true), machine("b", false), machine("c", true, false)};
  CHECK(judge(view, "place-a", now).why_not ==
        "2 machines are unhealthy; the policy allows 1; repair b, c, run `locksmithctl forget b` if that machine is gone or has "
        "moved, or raise unhealthy_max");
  view.policy.unhealthy_max = Amount{Amount::Kind::absolute, 2};
  CHECK(judge(view, "place-a", now).slot);
}

TEST_CASE("a regression freezes the group whatever unhealthy_max allows, and only regressed machines pass") {
  GroupView view = group(1);
  if (GENERATE(false, true)) view.policy.unhealthy_max = Amount{Amount::Kind::absolute, 5};
  view.machines = {failing("a", false), machine("b", true), machine("c", true)};
  view.waiters = {waiter(10, "a"), waiter(11, "b")};
  CHECK_FALSE(is_frozen(view, now));
  view.machines[1] = failing("b", true);
  CHECK(judge(view, "place-a", now).why_not ==
        "b (web is down) began to fail after a reboot or an action; repair it, or go on with `locksmithctl accept b`");
  CHECK(freeze_notice(view, now).exempt == "b");
  CHECK(judge(view, "place-b", now).slot);
}

TEST_CASE("of several regressed machines one reboots at a time, on a request that is newer than the others' failures") {
  GroupView view = group(2);
  view.machines = {failing("a", true), failing("b", true)};
  view.machines[0].unhealthy_since = view.machines[1].unhealthy_since = Revision(10);
  CHECK(is_frozen(view, now, "a"));
  view.wishes = {{"a", {}, Revision(11)}, {"b", {}, Revision(12)}};
  view.slots = {slot(0, "a")};
  CHECK_FALSE(is_frozen(view, now, "a"));
  CHECK(is_frozen(view, now, "b"));
  view.slots.clear();
  view.machines[0].unhealthy_since = Revision(20);  // its reboot did not help
  CHECK(is_frozen(view, now, "b"));
  view.wishes[1].revision = Revision(21);
  CHECK_FALSE(is_frozen(view, now, "b"));
}

TEST_CASE("a machine that stops reporting on probation has regressed, unless it holds a slot") {
  GroupView view = group(2);
  view.machines = {machine("a", true)};
  view.machines[0].last_unhealthy = presence_from_json(R"({"regressed":true,"on_probation":true})");
  CHECK_FALSE(is_frozen(view, now));
  view.machines[0].presence.reset();
  CHECK(is_frozen(view, now));
  view.slots = {slot(0, "a")};
  CHECK_FALSE(is_frozen(view, now));
}

TEST_CASE("failing machines pass a freeze by unhealthy_max, unless other machines are down") {
  GroupView view = group(1);
  view.policy.unhealthy_max = Amount{};
  view.machines = {machine("a", true), failing("b", false), failing("c", false)};
  view.waiters = {waiter(10, "a"), waiter(11, "b"), waiter(12, "c")};
  CHECK_FALSE(judge(view, "place-a", now).slot);
  CHECK(judge(view, "place-b", now).slot);
  CHECK_FALSE(judge(view, "place-c", now).slot);
  CHECK(freeze_notice(view, now).exempt == "b");
  view.machines.push_back(machine("d", false));
  CHECK_FALSE(judge(view, "place-b", now).slot);
  CHECK(freeze_notice(view, now).exempt.empty());
}

TEST_CASE("a percentage counts the machines that report, hold a slot or speak FleetLock") {
  GroupView view;
  view.policy.slots = {Amount::Kind::percent, 25};
  for (int i = 0; i < 16; ++i) view.machines.push_back(machine(std::to_string(i), i < 6));
  CHECK(effective_slots(view) == 1);
  view.slots = {slot(0, "6")};
  view.machines[7].has_daemon = false;
  CHECK(present_machines(view) == 8);
  CHECK(effective_slots(view) == 2);
  view.policy.unhealthy_max = Amount{Amount::Kind::percent, 50};
  CHECK(is_frozen(view, now));
  view.machines.resize(12);
  CHECK_FALSE(is_frozen(view, now));
}

TEST_CASE("a machine does not count against its own reboot, but against all others, also during that reboot") {
  GroupView view = group(2);
  view.policy.unhealthy_max = Amount{};
  view.machines = {machine("a", true), machine("b", true, false)};
  view.waiters = {waiter(10, "a"), waiter(11, "b")};
  CHECK_FALSE(judge(view, "place-a", now).slot);
  CHECK(judge(view, "place-b", now).slot);
  CHECK(freeze_notice(view, now).exempt == "b");
  SECTION("it reboots") {
    const Failure failure = failure_at_grant(view, now, "b").value();
    view.slots = {slot(0, "b")};
    view.slots[0].claim.failing = failure.detail;
    CHECK(is_frozen(view, now, "a"));
    CHECK_FALSE(is_frozen(view, now, "b"));
  }
  SECTION("another machine is unhealthy too") {
    view.machines.push_back(machine("c", true, false));
    CHECK_FALSE(judge(view, "place-b", now).slot);
    CHECK(freeze_notice(view, now).exempt.empty());
  }
  SECTION("a failing machine goes first, and a regressed one alone") {
    const bool has_regressed = GENERATE(false, true);
    view.policy.unhealthy_max->number = 1;
    CHECK_FALSE(failure_at_grant(view, now, "b"));
    view.machines.push_back(failing("c", has_regressed));
    view.waiters.push_back(waiter(12, "c"));
    CHECK(freeze_notice(view, now).exempt == "c");
    CHECK(is_frozen(view, now, "b") == has_regressed);
  }
}

TEST_CASE("a freeze lasts while the regressed machine is down, or reboots for its fix") {
  GroupView view = group(2);
  view.machines = {machine("a", true), machine("b", false)};
  view.machines[1].last_unhealthy = failing("b", true).presence;
  CHECK(is_frozen(view, now, "a"));
  view.machines[1].presence = Presence{};
  CHECK_FALSE(is_frozen(view, now, "a"));
  view.slots = {slot(0, "b")};
  view.slots[0].claim.regressed = true;
  CHECK(is_frozen(view, now, "a"));
  CHECK_FALSE(is_frozen(view, now, "b"));
}

TEST_CASE("a machine that reboots may be away until its deadline") {
  GroupView view = group(1);
  view.machines = {machine("m1", false), machine("m2", true)};
  view.slots = {slot(0, "m1", now + 1)};
  CHECK(unhealthy_machines(view, now) == 0);
  CHECK_FALSE(is_overdue(view.slots[0], now));
  view.slots = {slot(0, "m1", now - 1)};
  CHECK(unhealthy_machines(view, now) == 1);
  CHECK(is_overdue(view.slots[0], now));
}

TEST_CASE("only so many slots are taken away from machines that stay away") {
  GroupView view = group(1);
  view.slots = {slot(0, "m1")};
  view.slots[0].is_past_auto_release = true;
  view.machines = {machine("m1", false), machine("m2", false)};
  CHECK(due_for_auto_release(view) == nullptr);  // nobody opted in
  view.policy.auto_release = AutoRelease{std::chrono::hours(1), 1};
  CHECK(due_for_auto_release(view) == &view.slots[0]);
  view.machines[1].was_auto_released = true;
  CHECK(due_for_auto_release(view) == nullptr);
  view.machines[1].was_auto_released = false;
  view.machines[0] = machine("m1", true);  // it is back and well: it releases its slot itself
  CHECK(due_for_auto_release(view) == nullptr);
}

TEST_CASE("a machine that is heard keeps its slot, however unwell; one that nobody knows counts among the lost") {
  GroupView view = group(2);
  view.policy.auto_release = AutoRelease{std::chrono::hours(1), 1};
  view.slots = {slot(0, "m1"), slot(1, "stranger")};
  view.machines = {machine("m1", true, false)};
  view.slots[0].is_past_auto_release = true;
  CHECK(due_for_auto_release(view) == nullptr);
  view.slots[1].is_past_auto_release = true;
  CHECK(due_for_auto_release(view) == &view.slots[1]);
  view.unknown_lost = 1;
  CHECK(due_for_auto_release(view) == nullptr);
}

TEST_CASE("records are read as they were written, and anything else as nothing") {
  Claim claim{"m1", "boot", "host", "why", "locksmithd", -3, 5, 7, true, 2, {}, "web is down", true};
  CHECK(claim_from_json(to_json(claim)) == claim);
  CHECK(claim_from_json(R"({"owner": "h", "note": "n"})").host == "h");
  const Presence presence{"host", "boot", "draining", "hook 1 of 2", false, 9, false, 0, "", "web is down", true};
  CHECK(presence_from_json(to_json(presence)) == presence);
  const Entry entry{4, Deed::auto_released, "m1", "host", "away", "m2"};
  CHECK(entry_from_json(to_json(entry)) == entry);
  const Wish wish{"kernel", "anna", 2, 8};
  CHECK(wish_from_json(to_json(wish)) == wish);
  for (const char* const text : {"", "[]", "{\"machine\": 7}", "\xff", "{\"deed\": \"danced\"}"}) {
    CHECK(claim_from_json(text) == Claim{});
    CHECK_FALSE(entry_from_json(text));
    CHECK_FALSE(presence_from_json(text).healthy);
  }
}
