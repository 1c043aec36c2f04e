#include "conclave/locksmith_core/slot_ownership.hpp"

#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::locksmith;

TEST_CASE("a slot with auto_release is safe to reboot with only while its machine is registered") {
  Claim claim;
  claim.machine = "m1";
  claim.auto_release = true;
  SlotOwnership ownership("web", claim, "host-1");
  SlotView slot{.key = "slot-0", .token = Revision(5), .claim = claim};
  GroupView view;
  CHECK(ownership.may_be_auto_released(slot, view));
  view.machines.emplace_back().id = "m1";
  CHECK(ownership.may_be_auto_released(slot, view));

  SECTION("it is registered") { view.machines.front().presence = Presence{}; }
  SECTION("the slot has no auto_release") { slot.claim.auto_release = false; }
  SECTION("the slot is in the machine's former group") { ownership.search({{"old", slot}}, slot.token); }
  CHECK_FALSE(ownership.may_be_auto_released(slot, view));
}

TEST_CASE("a slot that another program took is a hold until the machine reboots, or `locksmithctl reboot` asks") {
  const SlotOwnership ownership("web", Claim{.machine = "m1", .boot = "now"}, "host-1");
  GroupView view;
  Claim& claim = view.slots.emplace_back().claim;
  claim = {.machine = "m1", .boot = "now", .reason = "disk swap", .by = "ann"};
  bool is_hold = true;
  SECTION("under this boot") {}
  SECTION("with an ordinary request") { view.wishes.push_back({"m1", Wish{}, Revision(9)}); }
  SECTION("from elsewhere, while the daemon was not reporting") {
    claim.boot.clear();
    claim.by_hand = true;
  }
  SECTION("not these") {
    is_hold = false;
    SECTION("the daemon's own") { claim.by = daemon_name; }
    SECTION("from before a reboot") { claim.boot = "before"; }
    SECTION("an imported holder") { claim.boot.clear(); }
    SECTION("overridden") { view.wishes.push_back({"m1", Wish{.overrides_hold = true}, Revision(9)}); }
  }
  CHECK(ownership.hold_in(view) == (is_hold ? "locked by ann: disk swap" : ""));
  CHECK((ownership.own_slot(view, {}) == nullptr) == is_hold);
}
