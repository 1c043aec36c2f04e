/// What replaces a timeline, and where the revisions of its successor begin.
#include "conclave/lifecycle_core/succession.hpp"

#include <limits>

#include "conclave/test/catch.hpp"

namespace conclave::lifecycle {

TEST_CASE("a recovery replaces its parent and earlier recoveries, and a restore only raises the alarm") {
  const StateCopy parent{.holder = "n1", .cluster = ClusterId(1), .timeline = TimelineId(1), .term = Term(1), .index = Index(9)};
  const auto child = [&](std::uint64_t id) {
    return StateCopy{.holder = "n2",
                     .cluster = ClusterId(id),
                     .timeline = TimelineId(id),
                     .parent = parent.timeline,
                     .recovered = true,
                     .parent_cluster = parent.cluster,
                     .branch = {Term(1), Index(9), Revision(1000 * id)}};
  };
  CHECK(find_rival(parent, std::vector{child(2)}) == Rival{"n2", Revision(2000)});
  CHECK(find_rival(child(2), std::vector{child(3)}) == Rival{"n2", Revision(3000)});
  CHECK(find_rival(child(3), std::vector{child(2)}) == Rival{"n2"});
  CHECK_FALSE(find_rival(child(2), std::vector{parent}).has_value());

  SECTION("what only a backup has shown does not count beside a leader, and any member's copy confirms it") {
    StateCopy backup = child(3);
    backup.kind = StateCopy::Kind::backup;
    StateCopy reader = parent;
    reader.successor_revision = Revision(3000);
    reader.successor_is_unconfirmed = true;
    StateCopy serving = parent;
    serving.serves = true;
    for (const StateCopy& witness : {backup, reader}) {
      const auto rival = find_rival(parent, std::vector{witness});
      CHECK(rival.value().is_unconfirmed);
      CHECK(decode_rival(encode_rival(rival)).value() == rival);
      CHECK_FALSE(find_rival(serving, std::vector{witness}).has_value());
      CHECK_FALSE(find_rival(parent, std::vector{witness, serving}).has_value());
      CHECK(find_rival(parent, std::vector{witness, child(2)}) == Rival{"n2", Revision(3000)});
    }
    reader.successor_is_unconfirmed = false;
    CHECK(find_rival(serving, std::vector{reader}) == Rival{"n1", Revision(3000)});
  }

  StateCopy restored = child(2);
  restored.recovered = false;
  CHECK(find_rival(parent, std::vector{restored}) == Rival{"n2"});
  StateCopy given_up_by_older_version = child(2);
  given_up_by_older_version.kind = StateCopy::Kind::set_aside;
  given_up_by_older_version.branch = {};
  CHECK_FALSE(find_rival(parent, std::vector{given_up_by_older_version}).has_value());
}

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

}  // namespace conclave::lifecycle
