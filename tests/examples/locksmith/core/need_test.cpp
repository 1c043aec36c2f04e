#include "conclave/locksmith_core/need.hpp"

#include "conclave/locksmith_core/group_view.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::locksmith {

TEST_CASE("a fulfilled request for a reboot hides no other, not even an older one in the machine's new group") {
  const Revision made(GENERATE(36U, 98U, 99U));
  Needs needs;
  needs.fulfilled = Revision(98);
  GroupView view;
  view.wishes.push_back({"m1", Wish{}, made});
  needs.read_wish(view, "m1");
  CAPTURE(made.value());
  CHECK(needs.whole().needed == (made != needs.fulfilled));
}

TEST_CASE("a need keeps its place from its start, and needs a trial from its last renewal") {
  Needs needs;
  needs.local = Need{.needed = true, .since = 100, .changed_at = 300};
  CHECK(needs.whole().claim_of({}).changed_at == 300);
  needs.wish = Need{.needed = true, .wish = Revision(5), .since = 400};
  const Claim claim = needs.whole().claim_of({});
  CHECK(claim.needed_since == 100);
  CHECK(claim.changed_at == 400);
}

TEST_CASE("an action comes before a reboot, unless that has begun or is more urgent") {
  Needs needs;
  needs.local = Need{.needed = true};
  needs.action = Need{.needed = true, .action = Action{.run = 1, .name = "deploy"}};
  CHECK(needs.whole().action);
  CHECK_FALSE(needs.whole(true).action);
  needs.wish = Need{.needed = true, .ignores_windows = true};
  CHECK_FALSE(needs.whole().action);
  needs.action.ignores_windows = true;
  CHECK(needs.whole().action);
  needs.wish.overrides_hold = true;
  CHECK_FALSE(needs.whole().action);
}

}  // namespace conclave::locksmith
