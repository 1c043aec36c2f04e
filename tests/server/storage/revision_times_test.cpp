#include "revision_times.hpp"

#include <filesystem>

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

using namespace conclave;
using namespace conclave::storage;

namespace {

std::vector<engine::RevisionTime> noted(const RevisionTimes& times, Revision from) { return times.read(1, from).rows; }

}  // namespace

TEST_CASE("notes of when revisions came are there after a start, from the last one before a revision on") {
  const test::ScratchDir scratch;
  {
    auto times = RevisionTimes::open(scratch.path());
    REQUIRE(times.has_value());
    for (std::int64_t i = 1; i <= 5; ++i)
      REQUIRE(times->note(i * 1000, Revision(static_cast<std::uint64_t>(i) * 10), {}).has_value());
    REQUIRE(times->note(9000, Revision(50), {}).has_value());  // nothing new came
  }
  const auto times = RevisionTimes::open(scratch.path());
  REQUIRE(times.has_value());
  CHECK(noted(*times, Revision(0)).size() == 5);
  CHECK(noted(*times, Revision(39)) ==
        std::vector<engine::RevisionTime>{{3000, Revision(30)}, {4000, Revision(40)}, {5000, Revision(50)}});
  CHECK(noted(*times, Revision(99)) == std::vector<engine::RevisionTime>{{5000, Revision(50)}});
}

TEST_CASE("notes of compacted revisions go, but the one that covers the oldest revision") {
  const test::ScratchDir scratch;
  auto times = RevisionTimes::open(scratch.path());
  REQUIRE(times.has_value());
  for (std::int64_t i = 1; i <= 5; ++i)
    REQUIRE(times->note(i * 1000, Revision(static_cast<std::uint64_t>(i) * 10), Revision(i == 5 ? 35 : 0)).has_value());
  CHECK(noted(*times, Revision(0)).front() == engine::RevisionTime{3000, Revision(30)});
}

TEST_CASE("a damaged note is left out and the rest is read") {
  const test::ScratchDir scratch;
  {
    auto times = RevisionTimes::open(scratch.path());
    for (std::int64_t i = 1; i <= 3; ++i) REQUIRE(times->note(i * 1000, Revision(static_cast<std::uint64_t>(i)), {}).has_value());
  }
  const auto path = scratch.path() / "TIMES";
  auto bytes = read_file(path);
  REQUIRE(bytes.has_value());
  (*bytes)[25] = static_cast<char>((*bytes)[25] ^ 1);
  REQUIRE(write_file_atomically(path, *bytes + "torn").has_value());
  auto times = RevisionTimes::open(scratch.path());
  REQUIRE(times.has_value());
  CHECK(noted(*times, Revision(0)) == std::vector<engine::RevisionTime>{{1000, Revision(1)}, {3000, Revision(3)}});
  REQUIRE(times->note(4000, Revision(4), {}).has_value());
  const auto again = RevisionTimes::open(scratch.path());
  CHECK(noted(*again, Revision(4)) == std::vector<engine::RevisionTime>{{4000, Revision(4)}});
}

TEST_CASE("after a week of writes each second, no time is off by more than a thousandth of its age") {
  const test::ScratchDir scratch;
  auto times = RevisionTimes::open(scratch.path());
  REQUIRE(times.has_value());
  constexpr std::int64_t week = 7 * 86'400;
  bool noted_all = true;
  for (std::int64_t i = 1; i <= week; ++i)
    noted_all &= times->note(i * 1000, Revision(static_cast<std::uint64_t>(i)), {}).has_value();
  REQUIRE(noted_all);
  for (std::int64_t i = 2; i <= week; i += 997)
    REQUIRE(times->reached_by(Revision(static_cast<std::uint64_t>(i))).value() - i * 1000 <= week - i);
}
