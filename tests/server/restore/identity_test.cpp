/// Two histories never mix in one backup.
#include <filesystem>

#include "conclave/backup/segment.hpp"
#include "conclave/location/location.hpp"
#include "conclave/restore/location_source.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "fake_leader.hpp"

using namespace conclave;
using namespace conclave::restore_test;

namespace {

constexpr TimelineId other_timeline{22};

/// A backup as programs without timelines wrote it: a copy at entry 2, and the log after it in one segment.
void write_old_backup(WrittenLog& log, const std::filesystem::path& place, bool with_log) {
  const auto store = location::in_directory(place.string());
  const WrittenLog::Copy copy = log.copy(Index(2));
  backup::ChecksummedWriter sealed;
  std::string file;
  sealed.begin({{"cluster", to_string(cluster)}}, file);
  sealed.add(copy.bytes, file);
  sealed.finish({{"cluster", to_string(cluster)}}, file);
  REQUIRE(store->put(text_of(backup::SnapshotPartName{Index(2), 0, backup::SnapshotPartName::End{copy.revision, 1000}}), file));
  if (!with_log) return;
  backup::LogEnd end;
  file = backup::make_segment({cluster}, std::span(log.entries()).subspan(2), {2000, 0}, end);
  REQUIRE(store->put(text_of(backup::SegmentName{Index(3), Term(1), true}), file));
}

/// Returns the reason.
std::string check_refused(FakeLeader& leader, const std::filesystem::path& place,
                          const std::string& reason = "has the backup of another cluster") {
  const auto before = content_of(place);
  leader.look.plan.keep = milliseconds(1);
  leader.look.time = ClusterTime(std::chrono::hours(1));
  const std::string why = leader.start().await_failing();
  check_mentions(why, {reason});
  check_mentions(leader.warnings(), {why});
  leader.write_and_drain(3);
  leader.stop();
  CHECK(content_of(place) == before);
  return why;
}

void copy_files(const std::filesystem::path& from, const std::filesystem::path& to, std::string_view prefix) {
  for (const auto& [name, bytes] : content_of(from))
    if (name.starts_with(prefix)) REQUIRE(location::in_directory(to.string())->put(name, bytes));
}

}  // namespace

TEST_CASE("a leader writes and deletes nothing in the backup of another timeline") {
  const test::ScratchDir place;
  WrittenLog old_log(1, 10);
  FakeLeader(old_log, place.path()).start().await_healthy();
  const std::string_view kept = GENERATE("", "copy-", "log-", "timeline-");
  for (const auto& [name, bytes] : content_of(place.path()))
    if (!name.starts_with(kept)) std::filesystem::remove(place.path() / name);
  WrittenLog new_log(2, GENERATE(std::uint64_t{3}, std::uint64_t{30}));
  FakeLeader leader(new_log, place.path());
  leader.look.timeline = other_timeline;
  const std::string why = check_refused(leader, place.path());
  check_mentions(why, {"timeline 11", "timeline 22"});
}

TEST_CASE("a cluster whose disks were rolled back does not continue its later backup") {
  const test::ScratchDir place;
  WrittenLog before(1, 10);
  FakeLeader(before, place.path()).start().await_healthy();
  WrittenLog after(1, 5);
  after.begin_term();
  after.write(GENERATE(std::uint64_t{1}, std::uint64_t{30}));
  FakeLeader leader(after, place.path());
  leader.look.term = Term(2);
  check_refused(leader, place.path(), "has writes that this cluster lacks, as after a rollback");
}

TEST_CASE("a refused leader begins once the other backup is moved away") {
  const test::ScratchDir folder;
  const auto place = folder.path() / "backup";
  WrittenLog old_log(1, 10), new_log(2, 3);
  FakeLeader(old_log, place).start().await_healthy();
  FakeLeader leader(new_log, place);
  leader.look.timeline = other_timeline;
  leader.start().await_failing();
  std::filesystem::rename(place, folder.path() / "old");
  leader.await_healthy();
  check_newest(new_log, place);
}

TEST_CASE("of two clusters that start at an empty place together, one gets it") {
  for (int round = 0; round < 5; ++round) {
    const test::ScratchDir place;
    WrittenLog one_log(1, 5), other_log(2, 5);
    FakeLeader one(one_log, place.path()), other(other_log, place.path());
    other.look.timeline = TimelineId(200'000);
    one.start();
    other.start();
    one.await([&](const auto&) { return files_in(place.path()).has_data(); });
    // The loser's claim may appear for a moment, so the winner is taken from the listing that has only one.
    bool first_won = false;
    other.await([&](const auto&) {
      const auto claims = files_in(place.path()).claims;
      if (claims.size() == 1) first_won = claims.front().timeline == timeline;
      return claims.size() == 1;
    });
    (first_won ? one : other).await_healthy();
    (first_won ? other : one).await_failing();
    check_newest(first_won ? one_log : other_log, place.path());
  }
}

TEST_CASE("a claim that the loser could not withdraw stops the winner only until the loser tries again") {
  const test::ScratchDir place;
  WrittenLog log(1, 5), other_log(2, 5);
  FakeLeader winner(log, place.path()), loser(other_log, place.path());
  loser.look.timeline = other_timeline;
  winner.start().await_healthy();
  REQUIRE(location::in_directory(place.path().string())->put(backup::claim_name({cluster, other_timeline}), ""));
  check_mentions(winner.await_failing(), {"timeline 22"});
  FakeLeader(log, place.path()).start().await_failing();
  REQUIRE(files_in(place.path()).claims.size() == 2);  // the owner of the data withdraws nothing

  loser.start().await_failing();
  REQUIRE(files_in(place.path()).claims.size() == 1);
  winner.write(2);
  winner.await_healthy();
  check_newest(log, place.path());
}

TEST_CASE("files of another history that appear in a backup stop its leader and its restore") {
  const test::ScratchDir place, elsewhere;
  WrittenLog other_log(2, GENERATE(std::uint64_t{2}, std::uint64_t{30}));
  FakeLeader other(other_log, elsewhere.path());
  other.look.timeline = other_timeline;
  other.start().await_healthy();
  other.stop();
  WrittenLog log(1, 10);
  FakeLeader leader(log, place.path());
  leader.start().await_healthy();
  copy_files(elsewhere.path(), place.path(), GENERATE("", "copy-", "log-"));
  check_mentions(leader.await_failing(), {"timeline 22"});
  const auto state = restore::state_at_location(*location::in_directory(place.path().string()), {});
  REQUIRE_FALSE(state.has_value());
  CHECK(state.error().code == Errc::wrong_cluster);
  check_mentions(state.error().context, {"timeline 11", "timeline 22"});
}

TEST_CASE("an upgraded cluster continues its backup without timelines") {
  const test::ScratchDir place;
  WrittenLog log(1, 8);
  const bool with_log = GENERATE(true, false);
  write_old_backup(log, place.path(), with_log);
  const Revision old = log.at.rbegin()->first;
  log.write(5);
  FakeLeader leader(log, place.path());
  leader.look.timeline = GENERATE(TimelineId(), timeline);
  leader.look.adopted = !leader.look.timeline.is_zero();
  leader.first_kept = GENERATE(Index(), Index(12));
  leader.start().await_healthy();
  leader.write_segments(2);
  check_newest(log, place.path());
  if (with_log)
    CHECK(keys_of(restore::state_at_location(*location::in_directory(place.path().string()), {old, {}}).value()) == log.at[old]);
}

TEST_CASE("another cluster with the same id does not continue a backup without timelines") {
  const test::ScratchDir place;
  WrittenLog old_log(1, 8);
  WrittenLog new_log(2, GENERATE(std::uint64_t{4}, std::uint64_t{30}));
  FakeLeader leader(new_log, place.path());
  SECTION("it was founded with a timeline") { write_old_backup(old_log, place.path(), GENERATE(true, false)); }
  SECTION("it was founded by an older program") {
    write_old_backup(old_log, place.path(), true);
    leader.look.timeline = GENERATE(TimelineId(), timeline);
    leader.look.adopted = !leader.look.timeline.is_zero();
    leader.first_kept = GENERATE(Index(), Index(20));
  }
  check_mentions(check_refused(leader, place.path()), {"without a timeline"});
}

TEST_CASE("a restore refuses a backup that older programs spliced from two histories") {
  const test::ScratchDir place;
  const auto store = location::in_directory(place.path().string());
  WrittenLog old_log(1, 8), new_log(2, 12);
  write_old_backup(old_log, place.path(), true);
  const auto old_end = backup::read_segment(store->get(text_of(files_in(place.path()).segments.back())).value()).value();
  backup::LogEnd end{old_end.entries.back()->id, old_end.checksums.back()};
  const std::string spliced = backup::make_segment({cluster}, std::span(new_log.entries()).subspan(8), {3000, 0}, end);
  REQUIRE(store->put(text_of(backup::SegmentName{Index(9), Term(1)}), spliced));
  const auto state = restore::state_at_location(*store, {});
  REQUIRE_FALSE(state.has_value());
  check_mentions(state.error().context, {"two histories", "--to-revision " + to_string(old_log.at.rbegin()->first)});
}
