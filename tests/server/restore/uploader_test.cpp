/// What leaders put into a backup, one after the other, and what a restore makes of it.
#include <filesystem>

#include "conclave/location/location.hpp"
#include "conclave/restore/location_source.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "fake_leader.hpp"

using namespace conclave;
using namespace conclave::restore_test;

TEST_CASE("the log is shipped while a copy of the state takes its time") {
  const test::ScratchDir place;
  WrittenLog log(1, 3);
  FakeLeader leader(log, place.path());
  leader.holds_copies = true;
  leader.start().write_segments(3);
  CHECK(leader.await([](const auto&) { return true; }).status.first_millis == 0);
  leader.allow_copies();
  leader.write_segments(3);
  leader.await_healthy();
  check_newest(log, place.path());
}

TEST_CASE("a copy that a gap in the log needs is made by whoever leads next") {
  const test::ScratchDir place;
  WrittenLog log(2, 3);
  FakeLeader(log, place.path()).start().await_healthy();
  log.write(20);
  FakeLeader second(log, place.path());
  second.holds_copies = true;
  second.first_kept = Index(15);
  second.start().write_segments(2);
  second.stop();
  FakeLeader third(log, place.path());
  third.start().write(2);
  const BackupStatus status = third.await_healthy().status;
  CHECK(status.first_revision == files_in(place.path()).snapshots().back().end->revision);
  check_newest(log, place.path());
}

TEST_CASE("what a leader ships after it found the newest segment damaged can be restored") {
  const test::ScratchDir place;
  WrittenLog log(3, 3);
  FakeLeader first(log, place.path());
  first.start().await_healthy();
  first.write_segments(2);
  first.stop();
  damage(place.path() / text_of(files_in(place.path()).segments.back()));
  FakeLeader second(log, place.path());
  second.start().await_healthy();
  check_newest(log, place.path());
  second.write_segments(2);
  check_newest(log, place.path());
}

TEST_CASE("a new leader continues a whole backup without a new copy") {
  const test::ScratchDir place;
  WrittenLog log(4, 3);
  FakeLeader(log, place.path()).start().await_healthy();
  log.write(2);
  FakeLeader second(log, place.path());
  second.look.first_use = false;
  second.start().await_healthy();
  CHECK(files_in(place.path()).snapshots().size() == 1);
  CHECK(second.warnings().empty());
  check_newest(log, place.path());
}

TEST_CASE("a leader that stops or steps down ships its last writes") {
  const test::ScratchDir place;
  WrittenLog log(5, 3);
  FakeLeader leader(log, place.path());
  leader.start().await_healthy();
  SECTION("stops") { leader.write_and_drain(7); }
  SECTION("steps down") { leader.write_and_step_down(7); }
  leader.stop();
  check_newest(log, place.path());
}

TEST_CASE("a key that is replaced while a leader ships makes no copies that the log's key cannot read") {
  const test::ScratchDir place, keys;
  const auto key = write_key(keys.path() / "key", '1');
  WrittenLog log(6, 3);
  FakeLeader leader(log, place.path());
  leader.look.plan.key_file = (keys.path() / "key").string();
  leader.look.plan.copy_every = milliseconds(50);
  leader.start().await_healthy();
  write_key(keys.path() / "key", '2');
  leader.write_segments(2);
  check_mentions(leader.await_failing(), {"the backup is encrypted with the key " + key->name()});
  check_newest(log, place.path(), key.get());
}

TEST_CASE("after encryption is turned on, the key alone restores the backup, and older moments need the flag") {
  const test::ScratchDir place, keys;
  const auto key = write_key(keys.path() / "key", '1');
  const auto store = location::in_directory(place.path().string());
  WrittenLog log(7, 3);
  FakeLeader plain(log, place.path());
  plain.start().await_healthy();
  plain.write_segments(3);
  plain.stop();
  const Revision before = log.at.rbegin()->first;
  CHECK(restore::state_at_location(*store, {}, {key.get()}).error().code == Errc::unauthenticated);

  log.write(2);
  FakeLeader encrypted(log, place.path());
  encrypted.look.plan.key_file = (keys.path() / "key").string();
  encrypted.start().await_healthy();
  encrypted.write_segments(2);
  check_newest(log, place.path(), key.get());
  const auto refused = restore::state_at_location(*store, {before, {}}, {key.get()});
  check_mentions(refused.error().context, {"--allow-unencrypted"});
  for (const Revision revision : {before, before.next()})
    CHECK(keys_of(restore::state_at_location(*store, {revision, {}}, {key.get(), {}, true}).value()) == log.at.at(revision));
}

TEST_CASE("the backup holds timeline and settings, and never the login secret") {
  const test::ScratchDir place;
  const auto store = location::in_directory(place.path().string());
  raft::Membership membership;
  membership.timeline = {.id = timeline, .login_secret = "the secret that signs logins"};
  membership.settings.quota_bytes = 1000;
  membership.settings.backup_to = "/old/place";
  WrittenLog log(8, 3);
  log.change_membership(membership);
  FakeLeader(log, place.path()).start().await_healthy();
  const Revision before = log.at.rbegin()->first;
  membership.settings.quota_bytes = 2000;
  log.change_membership(membership);
  log.write(1);
  FakeLeader(log, place.path()).start().await_healthy();

  for (const auto& [name, bytes] : content_of(place.path())) CHECK(bytes.find("signs logins") == std::string::npos);
  const auto newest = restore::state_at_location(*store, {}).value();
  CHECK(newest.timeline == timeline);
  CHECK(newest.settings.value().quota_bytes == 2000);
  CHECK(newest.settings.value().backup_to.empty());
  CHECK(restore::state_at_location(*store, {before, {}}).value().settings.value().quota_bytes == 1000);
}

TEST_CASE("small segments are merged, and every revision can still be restored") {
  const test::ScratchDir place;
  const auto store = location::in_directory(place.path().string());
  WrittenLog log(9, 1);
  const Revision first = log.at.rbegin()->first;
  for (int leaders = 0; leaders < 2; ++leaders) {
    FakeLeader leader(log, place.path());
    leader.tuning.merge_files = 10;
    leader.tuning.full_listing_files_max = leaders == 0 ? 1000 : 0;
    leader.start().await_healthy();
    leader.write_segments(25);
    leader.await([&](const auto&) { return files_in(place.path()).segments.size() <= (leaders == 0 ? 2 + 6 : 5 + 1); });
    leader.await_healthy();
    CHECK(leader.warnings().empty());
  }
  CHECK(files_in(place.path()).snapshots().size() == 1);
  for (auto at = log.at.find(first); at != log.at.end(); ++at)
    CHECK(keys_of(restore::state_at_location(*store, {at->first, {}}).value()) == at->second);
}

TEST_CASE("files that are older than the backup keeps are removed") {
  const test::ScratchDir place;
  WrittenLog log(10, 3);
  FakeLeader leader(log, place.path());
  leader.look.plan.copy_every = milliseconds(20);
  leader.look.plan.keep = milliseconds(1);
  leader.look.time = ClusterTime(seconds(100));
  leader.start().write_segments(20);
  leader.await([&](const auto&) {
    const backup::BackupFiles files = files_in(place.path());
    return files.parts.size() == 1 && files.parts[0].index == Index(23) && files.segments.size() == 1;
  });
  leader.await_healthy();
  CHECK(leader.warnings().empty());
  check_newest(log, place.path());
}

TEST_CASE("files that are old only by the time of day stay") {
  const test::ScratchDir place;
  WrittenLog log(10, 3);
  FakeLeader leader(log, place.path());
  leader.look.plan.copy_every = milliseconds(20);
  leader.look.plan.keep = milliseconds(1);
  leader.look.time = ClusterTime(seconds(4));
  leader.start().await_healthy();
  leader.write(1);
  leader.await([&](const auto&) { return files_in(place.path()).snapshots().back().index == Index(4); });
  for (int i = 0; i < 3; ++i) leader.await_checks();
  CHECK(files_in(place.path()).snapshots().front().index == Index(3));
}

TEST_CASE("a long log after the newest copy causes a new one") {
  const test::ScratchDir place;
  WrittenLog log(11, 3);
  FakeLeader leader(log, place.path());
  leader.tuning.chain_files_max = 8;
  leader.start().await_healthy();
  leader.write_segments(10);
  leader.await([&](const auto&) { return files_in(place.path()).snapshots().size() == 2; });
}
