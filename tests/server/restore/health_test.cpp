/// The leader reports what can be read back, and repairs what cannot.
#include <filesystem>
#include <fstream>

#include "conclave/location/succession.hpp"
#include "conclave/restore/location_source.hpp"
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
  const backup::BackupFiles files = files_in(place);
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
  // A listing or a read of the file finds the loss, and the reason of the first one stays.
  leader.await([](const auto& report) {
    const auto says = [&](const char* text) { return report.status.error.find(text) != std::string::npos; };
    return report.status.failing && says("cannot be restored") &&
           (says("the backup has no snapshot") || says("the file is missing"));
  });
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

TEST_CASE("a leader waits for entries that it has applied but not flushed, and leaves no hole") {
  const test::ScratchDir place;
  WrittenLog log(7, 3);
  FakeLeader leader(log, place.path());
  const Revision first = leader.start().await_healthy().status.first_revision;
  leader.flush_up_to(Index(3));
  leader.write(4);
  leader.await_polls();
  // Under steady writes the disk never catches up, but the backup still advances.
  const Revision earlier = log.at.rbegin()->first;
  leader.write(4);
  leader.flush_up_to(Index(7));
  leader.await([&](const auto& report) { return report.status.last_revision == earlier; });
  leader.flush_up_to(std::nullopt);
  CHECK(leader.await_healthy().status.first_revision == first);
  CHECK(leader.warnings().empty());
  CHECK(files_in(place.path()).snapshots().size() == 1);
  const auto store = location::in_directory(place.path().string());
  for (auto at = log.at.find(first); at != log.at.end(); ++at)
    CHECK(keys_of(restore::state_at_location(*store, {at->first, {}}).value()) == at->second);
}

TEST_CASE("a new leader that has not flushed its first entry does not call the backup stale") {
  const test::ScratchDir place;
  WrittenLog log(8, 3);
  FakeLeader(log, place.path()).start().await_healthy();
  log.begin_term();
  FakeLeader leader(log, place.path());
  leader.look.term = Term(2);
  leader.look.first_use = false;
  leader.flushed = Index(3);
  leader.start().await_checks();
  leader.flush_up_to(std::nullopt);
  leader.await_healthy();
  CHECK(leader.warnings().empty());
}

TEST_CASE("a hole fails the backup until a snapshot follows it, and the next leader still warns") {
  const test::ScratchDir place;
  WrittenLog log(9, 3);
  FakeLeader(log, place.path()).start().await_healthy();
  log.write(20);
  FakeLeader second(log, place.path());
  second.holds_copies = true;
  second.first_kept = Index(15);
  check_mentions(second.start().await_failing(), {"hole", "after entry 3"});
  second.allow_copies();
  check_mentions(second.await_healthy().status.warning, {"hole"});
  second.stop();
  FakeLeader third(log, place.path());
  const auto warned = third.start().await([](const auto& report) { return !report.status.warning.empty(); });
  CHECK_FALSE(warned.status.failing);
  check_mentions(warned.status.warning, {"hole", "before " + to_string(log.at.rbegin()->first)});
}

TEST_CASE("a marker that misleads a restore fails the backup until it is removed, and uploads go on") {
  const test::ScratchDir root;
  WrittenLog log(10, 3);
  FakeLeader leader(log, root.path());
  leader.tuning.full_listing_files_max = GENERATE(std::size_t{1000}, std::size_t{0});
  auto place = root.path();
  if (GENERATE(false, true)) {
    std::ofstream(root.path() / backup::claim_name({ClusterId(1), TimelineId(1)})) << "claim";
    leader.look.origin = origin::Restored{{.parent = {ClusterId(1), TimelineId(1)}}};
    place /= "timeline-" + to_string(timeline);
  }
  leader.start().await_healthy();
  leader.await([](const auto& report) { return report.status.verified; });
  std::filesystem::path marker;
  SECTION("a successor") { marker = root.path() / "successor-2-99-3"; }
  SECTION("a second first successor") { marker = root.path() / "successor-1-99-0"; }
  SECTION("restored") { marker = place / "restored-as-cluster-99"; }
  SECTION("discontinued") { marker = place / "discontinued"; }
  std::ofstream(marker) << "marker";
  check_mentions(leader.await_failing(), {"delete " + marker.string()});
  check_mentions(leader.warnings(), {marker.string()});
  leader.write_segments(2);
  const BackupStatus status = leader.await([](const auto& report) { return report.status.failing; }).status;
  CHECK(status.first_millis == 0);
  CHECK(status.has_rival == marker.filename().string().starts_with("successor-"));
  std::filesystem::remove(marker);
  leader.await_healthy();
  CHECK(location::newest_location(root.path().string(), {}) == place.string());
  check_newest(log, place);
}

TEST_CASE("a successor notices when a restore would not arrive at its backup") {
  const test::ScratchDir folder;
  const auto root = folder.path() / "backup";
  const auto place = root / ("timeline-" + to_string(timeline));
  std::filesystem::create_directory(root);
  std::ofstream(root / backup::claim_name({ClusterId(1), TimelineId(1)})) << "claim";
  WrittenLog log(11, 3);
  FakeLeader leader(log, root);
  leader.look.origin = origin::Restored{{.parent = {ClusterId(1), TimelineId(1)}}};
  leader.start().await_healthy();

  SECTION("its successor file is deleted") {
    const auto file = root / ("successor-1-" + to_string(timeline) + "-0");
    REQUIRE(std::filesystem::remove(file));
    check_mentions(leader.await_failing(), {"create the file " + file.string()});
    std::ofstream(file).flush();
  }
  SECTION("the earlier cluster goes on writing") {
    const auto segment = root / text_of(backup::SegmentName{Index(5), {}, false, Index(5)});
    std::ofstream(segment) << "log";
    check_mentions(leader.await_failing(), {"side by side", "stop the earlier cluster"});
    std::filesystem::remove(segment);
  }
  SECTION("the whole location vanishes") {
    std::filesystem::rename(root, folder.path() / "gone");
    leader.await([](const auto& report) { return !report.status.warning.empty(); });
  }
  leader.await_healthy();
  CHECK(location::newest_location(root.string(), {}) == place.string());
  check_newest(log, place);
}
