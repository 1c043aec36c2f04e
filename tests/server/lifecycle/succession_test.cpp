/// The note of a replaced timeline, and where the revisions of its successor begin.
#include "conclave/evidence/succession.hpp"

#include <limits>

#include "conclave/test/catch.hpp"

namespace conclave::evidence {

TEST_CASE("the note of a rival survives its encoding, and a damaged one is not taken for none") {
  const Rival rival{"the backup /mnt/my backup", Revision(7), true};
  CHECK(decode_rival(encode_rival(rival)).value() == rival);
  CHECK_FALSE(decode_rival("").value().has_value());
  for (const char* note : {"7", "7 ", "7 n1", "x n1\n", "\n"}) CHECK(decode_rival(note).error().code == Errc::corruption);
}

TEST_CASE("a successor's revisions begin above all that were seen, rise with the clock, and stay below 2^53 with any clock") {
  constexpr std::int64_t now = 1'800'000'000'000;
  const Revision first = first_revision_after(Revision(5), now);
  CHECK(first_revision_after(Revision(5), now + 1000) == first.plus(1'000'000));
  for (const std::int64_t clock :
       {std::numeric_limits<std::int64_t>::min(), std::int64_t{0}, now, 3 * now, std::numeric_limits<std::int64_t>::max()}) {
    CHECK(first_revision_after(first, clock) >= first.plus(revision_margin));
    CHECK(first_revision_after(first, clock).value() < std::uint64_t{1} << 52U);
  }
}

}  // namespace conclave::evidence
