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

}  // namespace conclave::locksmith
