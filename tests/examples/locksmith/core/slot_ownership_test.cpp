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
