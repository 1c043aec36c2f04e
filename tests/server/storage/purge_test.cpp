/// Compacted values leave the files, and everything else stays readable.
#include <algorithm>
#include <array>
#include <map>

#include "bare_member.hpp"
#include "conclave/base/prng.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "file.hpp"
#include "purge_schedule.hpp"
#include "upgrade_time.hpp"

namespace conclave::storage::test {
namespace {

/// Each revision puts or deletes one of a few keys, and each value begins with a mark of its own.
class PurgedMember {
 public:
  explicit PurgedMember(const std::filesystem::path& directory) : options_(small_options(directory)) {
    options_.log_file_bytes = 64 << 10;
    options_.purge_pause = {};
    reopen();
  }

  void reopen() {
    storage_.reset();
    auto opened = open_storage(options_);
    if (!opened) FAIL(opened.error().message());
    storage_ = std::move(*opened);
    writes_ = 0;
  }

  void change(Prng& prng) {
    const std::string key = "key " + std::to_string(prng.below(12));
    Keys keys = states_.back();
    const auto old = keys.extract(key);
    if (!old.empty()) replaced_.emplace(machine().revision().next(), old.mapped().substr(0, old.mapped().find('>') + 1));
    if (!old.empty() && prng.chance(1, 3)) {
      apply(mvcc::Op{mvcc::DeleteOp{{mvcc::KeySelector::Kind::single, key, {}}}}, "delete");
    } else {
      keys[key] = "<value " + std::to_string(states_.size()) + ">" + std::string(prng.chance(1, 4) ? 2000 : 20, 'v');
      apply(mvcc::Op{mvcc::PutOp{key, keys[key], {}}}, keys[key]);
    }
    states_.push_back(std::move(keys));
  }

  void compact(Revision revision) { apply(mvcc::Compact{revision}, "compact"); }

  raft::EntryId checkpoint() {
    stores().state().checkpoint(1 << 20);
    return wait_for<engine::CheckpointDone>(*storage_->inbox).applied;
  }

  /// Does what the engine would, until no file has a value that was replaced before the compacted revision.
  void await_purge() {
    const auto deadline = std::chrono::steady_clock::now() + seconds(20);
    std::string found;
    do {
      stores().log().cut({Term(1), std::min(checkpoint().index, stores().state().purge_needs().log_until)});
      found = find_compacted();
    } while (!found.empty() && std::chrono::steady_clock::now() < deadline);
    REQUIRE(found == "");
  }

  /// Reads each revision that is left, through the index of versions and through the rows.
  void check_history() {
    const Revision newest = machine().revision();
    const Revision oldest = machine().compacted();
    for (Revision at = oldest; at < newest; at = at.next()) {
      stores().state().read_overlay(1, {.keys = {"a", "z"}, .at = at, .until = newest});
      const auto read = wait_for<engine::OverlayRead>(*storage_->inbox);
      Keys keys = states_.back();
      for (const auto& [key, kv] : read.overlay.rows) {
        keys.erase(key);
        if (kv) keys[key] = kv->value();
      }
      REQUIRE_FALSE(read.damaged);
      REQUIRE(keys == states_.at(at.value()));
    }
    stores().state().read_history(2, {mvcc::KeySelector::Kind::prefix, "", "", false, false, true, false}, oldest, newest,
                                  {1 << 30});
    const auto read = wait_for<engine::HistoryRead>(*storage_->inbox);
    REQUIRE(read.batches.size() == newest.minus(oldest) + 1);
    for (const auto& batch : read.batches) {
      const mvcc::Event& event = batch->events.front();
      if (event.prev) REQUIRE(event.prev->value() == states_.at(batch->revision.value() - 1).at(std::string(event.kv->key())));
    }
    for (const auto& [key, value] : states_.back()) REQUIRE(machine().get(key)->value() == value);
  }

  [[nodiscard]] mvcc::Machine& machine() { return *storage_->opened.recovered.machine; }
  [[nodiscard]] Storage& stores() { return *storage_->opened.storage; }
  [[nodiscard]] Inbox& inbox() { return *storage_->inbox; }

 private:
  using Keys = std::map<std::string, std::string>;

  void apply(mvcc::CommandBody body, const std::string& payload) {
    const Index index = machine().applied().next();
    write_entries(*storage_, ++writes_, {make_entry(1, index.value(), payload)});
    const std::array<mvcc::Command, 1> commands{mvcc::Command{{}, {}, std::move(body)}};
    stores().state().apply(machine().apply(index, Term(1), {MachineVersion(1), {}, commands}).delta);
    stores().state().set_durable(index);
  }

  /// Names a file that has such a value, or that could not be searched because it has just been renamed.
  [[nodiscard]] std::string find_compacted() {
    for (const auto& item : std::filesystem::recursive_directory_iterator(options_.directory)) {
      if (item.is_directory()) continue;
      const auto bytes = read_file(item.path());
      if (!bytes) return item.path().string();
      for (const auto& [revision, mark] : replaced_) {
        if (revision < machine().compacted() && bytes->contains(mark)) return mark + " in " + item.path().string();
      }
    }
    return {};
  }

  Options options_;
  std::optional<OpenStorage> storage_;
  std::uint64_t writes_ = 0;
  std::vector<Keys> states_{1};               // by revision
  std::map<Revision, std::string> replaced_;  // marks, by the revision that replaced them
};

}  // namespace

TEST_CASE("compacted values leave all files, and the rest of the history stays readable") {
  const conclave::test::ScratchDir scratch;
  PurgedMember member(scratch.path() / "data");
  Prng prng(GENERATE(1U, 2U));
  for (int round = 0; round < 10; ++round) {
    CAPTURE(round);
    for (int count = 0; count < 40; ++count) member.change(prng);
    // An ordinary cut leaves its segments as spare files.
    if (prng.chance(1, 2)) member.stores().log().cut(member.checkpoint());
    // A short step stays within the row that the last purge has moved.
    const Revision compacted = member.machine().compacted();
    member.compact(compacted.plus(1 + prng.below(prng.chance(1, 2) ? 3 : member.machine().revision().minus(compacted))));
    if (prng.chance(1, 4)) member.reopen();
    member.await_purge();
    if (prng.chance(1, 4)) member.reopen();
    member.check_history();
  }
}

TEST_CASE("a purge waits for a snapshot that is being sent") {
  const conclave::test::ScratchDir scratch;
  PurgedMember member(scratch.path() / "data");
  Prng prng(1);
  for (int count = 0; count < 100; ++count) member.change(prng);
  raft::SnapshotRead request{MemberId(2), std::nullopt, member.machine().applied(), 0, 4000};
  for (bool done = false; !done;) {
    member.stores().snapshots().read(request, engine::SnapshotContent::history);
    const auto chunk = wait_for<engine::SnapshotChunkRead>(member.inbox()).chunk;
    REQUIRE(chunk);
    if (!request.meta) member.compact(Revision(95));
    member.checkpoint();
    request.meta = chunk->meta;
    request.offset += chunk->bytes.size();
    done = chunk->done;
  }
  member.stores().snapshots().release(request.peer);
  member.await_purge();
}

TEST_CASE("purges are an hour apart, and further after a large one") {
  constexpr Duration hour = std::chrono::hours(1);
  const PurgeSchedule::Clock::time_point start;
  PurgeSchedule schedule(Revision(), hour, start);
  const auto state = [](std::uint64_t compacted, std::uint64_t revision) {
    mvcc::MetaRow meta;
    meta.compacted = Revision(compacted);
    meta.revision = Revision(revision);
    return meta;
  };
  CHECK_FALSE(schedule.is_due(Revision(), start + 9 * hour));
  CHECK(schedule.is_due(Revision(5), start));
  CHECK(schedule.begin(state(5, 100), start) == PurgeSchedule::Scope::all);
  CHECK_FALSE(schedule.is_due(Revision(6), start + hour - seconds(1)));
  CHECK_FALSE(schedule.is_due(Revision(5), start + hour));
  CHECK(schedule.is_due(Revision(6), start + hour));
  CHECK(schedule.begin(state(100, 200), start + hour) == PurgeSchedule::Scope::history);
  CHECK(schedule.begin(state(101, 300), start + 2 * hour) == PurgeSchedule::Scope::all);
  schedule.count(std::uint64_t{2} << 30U, start + 2 * hour);
  CHECK_FALSE(schedule.is_due(Revision(102), start + 6 * hour - seconds(1)));
  CHECK(schedule.is_due(Revision(102), start + 6 * hour));

  const PurgeSchedule restarted(Revision(5), hour, start);
  CHECK_FALSE(restarted.is_due(Revision(5), start + seconds(119)));
  CHECK(restarted.is_due(Revision(5), start + seconds(120)));
  CHECK(restarted.is_due(Revision(6), start));
}

TEST_CASE("the time of the upgrade is recorded once, and again if its record is damaged") {
  const conclave::test::ScratchDir scratch;
  std::filesystem::create_directory(scratch.path() / "db");
  CHECK(note_upgrade_time(scratch.path(), 1000) == 1000);
  CHECK(note_upgrade_time(scratch.path(), 2000) == 1000);
  std::filesystem::resize_file(scratch.path() / "db/UPGRADED", 9);
  CHECK(note_upgrade_time(scratch.path(), 3000) == 3000);
  CHECK(note_upgrade_time(scratch.path(), 4000) == 3000);
}

}  // namespace conclave::storage::test
