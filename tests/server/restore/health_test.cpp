/// The leader reports what can be read back, and repairs what cannot.
#include <filesystem>
#include <fstream>

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "fake_leader.hpp"

using namespace conclave;
using namespace conclave::restore_test;

TEST_CASE("an idle leader notices every kind of loss and writes a new copy") {
  const test::ScratchDir folder;
  const auto place = folder.path() / "backup";
  WrittenLog log(1, 3);
  FakeLeader leader(log, place);
  leader.tuning.full_listing_files_max = GENERATE(std::size_t{1000}, std::size_t{0});
  leader.start().await_healthy();
  if (GENERATE(true, false)) leader.write_segments(6);
  leader.await_healthy();
  const backup::ArchiveFiles files = files_in(place);
  const auto copy = place / text_of(files.parts.front());
  const bool needs_log = files.segments.size() > 1;

  SECTION("the directory vanishes") { std::filesystem::rename(place, folder.path() / "gone"); }
  SECTION("the copy is deleted") { std::filesystem::remove(copy); }
  SECTION("the copy is damaged") { damage(copy); }
  SECTION("a segment is lost") {
    if (!needs_log) return;
    const auto segment = place / text_of(files.segments[GENERATE(std::size_t{3}, std::size_t{6})]);
    SECTION("deleted") { std::filesystem::remove(segment); }
    SECTION("damaged") { damage(segment); }
    SECTION("cut off") { std::filesystem::resize_file(segment, 100); }
  }
  const auto warned = leader.await([](const auto& report) { return !report.status.warning.empty(); });
  check_mentions(warned.status.warning, {"could not be restored"});
  check_mentions(leader.await_healthy().status.error, {"cannot be restored"});
  check_newest(log, place);
  CHECK(files_in(place).claims.size() == 1);
  leader.write_segments(2);
  check_newest(log, place);
}

TEST_CASE("a new leader notices damage that it inherits") {
  const test::ScratchDir place;
  WrittenLog log(2, 3);
  FakeLeader first(log, place.path());
  first.start().await_healthy();
  first.write_segments(6);
  first.stop();
  damage(place.path() / text_of(files_in(place.path()).segments[2]));
  FakeLeader second(log, place.path());
  second.start().await([](const auto& report) { return !report.status.warning.empty(); });
  second.await_healthy();
  check_newest(log, place.path());
}

TEST_CASE("the backup fails, and the lag grows, until the new copy is there") {
  const test::ScratchDir place;
  WrittenLog log(3, 3);
  FakeLeader(log, place.path()).start().await_healthy();
  FakeLeader leader(log, place.path());
  leader.holds_copies = true;
  leader.start().await_healthy();
  std::filesystem::remove(place.path() / text_of(files_in(place.path()).parts.front()));
  check_mentions(leader.await_failing(), {"the backup has no snapshot"});
  CHECK(leader.await([](const auto& report) { return report.behind > milliseconds(300); }).status.first_millis == 0);
  leader.allow_copies();
  leader.await_healthy();
}

TEST_CASE("the loss of an older file shortens the span and is reported") {
  const test::ScratchDir place;
  WrittenLog log(4, 3);
  FakeLeader leader(log, place.path());
  leader.tuning.chain_files_max = 5;
  const Revision first = leader.start().await_healthy().status.first_revision;
  leader.write_segments(7);
  leader.await([&](const auto&) { return files_in(place.path()).snapshots().size() == 2; });
  CHECK(leader.await_healthy().status.first_revision == first);
  std::filesystem::remove(place.path() / text_of(files_in(place.path()).segments[2]));
  const auto report = leader.await([](const auto& seen) { return !seen.status.warning.empty(); });
  CHECK(report.status.first_revision > first);
  CHECK_FALSE(report.status.failing);
}

TEST_CASE("a place that cannot be written is reported with the reason, until it can") {
  const test::ScratchDir folder;
  std::ofstream(folder.path() / "file") << "not a directory";
  WrittenLog log(5, 3);
  FakeLeader leader(log, folder.path() / "file/backup");
  check_mentions(leader.start().await_failing(), {"Not a directory"});
  std::filesystem::remove(folder.path() / "file");
  leader.await_healthy();
}

TEST_CASE("a leader warns if the place is empty or stale although earlier leaders kept the backup") {
  const test::ScratchDir place;
  WrittenLog log(6, 3);
  std::string expected = "the backup location was empty";
  SECTION("empty") {}
  SECTION("stale") {
    FakeLeader(log, place.path()).start().await_healthy();
    log.write(5);
    expected = "lacked writes of earlier leaders";
  }
  log.begin_term();
  FakeLeader leader(log, place.path());
  leader.look.term = Term(2);
  leader.look.time = cluster_time_from_millis(60'000);
  leader.look.first_use = false;
  check_mentions(leader.start().await_healthy().status.warning, {expected});
}
