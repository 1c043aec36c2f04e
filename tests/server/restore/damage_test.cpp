/// Continuous backups as locations have them: every moment of them, and what a changed byte leaves.
#include <algorithm>
#include <functional>
#include <map>
#include <regex>

#include "conclave/backup/file_names.hpp"
#include "conclave/backup/segment.hpp"
#include "conclave/base/prng.hpp"
#include "conclave/location/location.hpp"
#include "conclave/restore/location_source.hpp"
#include "conclave/test/catch.hpp"
#include "written_log.hpp"

using namespace conclave;
using namespace conclave::restore_test;

namespace {

constexpr std::uint64_t entries_in_segment = 5;

std::int64_t millis_of(Index index) { return static_cast<std::int64_t>(1000 * index.value()); }

/// Files in memory.
class MemoryLocation final : public location::Location {
 public:
  Result<std::vector<location::FileInfo>> list_files(std::string_view prefix, std::string_view after) override {
    std::vector<location::FileInfo> found;
    for (const auto& [name, bytes] : files)
      if (name.starts_with(prefix) && name > after) found.push_back({name, bytes.size()});
    return found;
  }
  Result<std::vector<std::string>> list_folders(std::string_view) override { return {}; }
  Result<void> put(const std::string& name, ByteView bytes) override {
    files[name] = bytes;
    return {};
  }
  Result<std::string> get(const std::string& name) override {
    if (before_get) before_get(name);
    const auto found = files.find(name);
    if (found == files.end()) return fail(Errc::key_not_found, name + " is gone");
    return found->second;
  }
  Result<void> remove(const std::string& name) override {
    files.erase(name);
    return {};
  }
  const std::string& location() const override { return place_; }

  std::map<std::string, std::string> files;
  std::function<void(const std::string&)> before_get;

 private:
  std::string place_ = "memory";
};

/// A backup in two copies and some segments, with or without ranges in their names. Entry N was committed at N seconds.
class BackedUp {
 public:
  BackedUp(std::uint64_t seed, std::uint64_t entries, bool ranges) : log_(seed) {
    log_.write(entries);
    at = log_.at;
    add_copy(Index(1));
    add_copy(Index(entries / 2));
    backup::LogEnd end;
    const auto& all = log_.entries();
    for (std::size_t i = 0; i < all.size(); i += entries_in_segment) {
      const std::span<const raft::EntryPtr> some(all.data() + i, std::min<std::size_t>(entries_in_segment, all.size() - i));
      const Index last = some.back()->id.index;
      const backup::SegmentName name{some.front()->id.index, Term(1), i == 0, ranges ? last : Index()};
      store.files[text_of(name)] = backup::make_segment({cluster}, some, {millis_of(last), millis_of(last)}, end);
    }
  }

  /// The leader's clock was ahead by `millis` when it wrote the segment that begins with entry `first`.
  void misdate(std::uint64_t first, std::int64_t millis) {
    std::string& file = store.files.at(text_of(backup::BackupFiles(store.list().value()).segments.at(first / entries_in_segment)));
    const backup::Segment segment = backup::read_segment(file).value();
    backup::LogEnd end{{}, segment.previous};
    file = backup::make_segment({cluster}, segment.entries, {segment.time.made + millis, segment.time.stamp}, end);
  }
  void merge_log() {
    const backup::BackupFiles files(store.list().value());
    std::vector<backup::Segment> all;
    all.reserve(files.segments.size());
    for (const auto& name : files.segments)
      all.push_back(backup::read_segment(store.files.extract(text_of(name)).mapped()).value());
    const backup::SegmentName merged{Index(1), Term(), true, log_.entries().back()->id.index, true};
    store.files[text_of(merged)] = backup::merge_segments(all).value();
  }
  std::string revision_of(std::uint64_t entry) { return to_string(log_.copy(Index(entry)).revision); }
  std::string refusal_of(std::int64_t millis) {
    const auto state = restore::state_at_location(store, {{}, millis});
    REQUIRE(!state);
    return state.error().context;
  }

  MemoryLocation store;
  std::map<Revision, Keys> at;  ///< what there is at each

 private:
  void add_copy(Index index) {
    const WrittenLog::Copy copy = log_.copy(index);
    backup::ChecksummedWriter sealed;
    std::string part;
    sealed.begin({{"cluster", to_string(cluster)}}, part);
    store.files[text_of(backup::SnapshotPartName{index, 0})] = std::exchange(part, {});
    sealed.add(copy.bytes, part);
    sealed.finish({{"cluster", to_string(cluster)}}, part);
    store.files[text_of(backup::SnapshotPartName{index, 1, backup::SnapshotPartName::End{copy.revision, millis_of(index)}})] = part;
  }

  WrittenLog log_;
};

std::optional<std::string> found_in(const std::string& text, const std::string& pattern) {
  std::smatch found;
  return std::regex_search(text, found, std::regex(pattern)) ? std::optional(found[1].str()) : std::nullopt;
}

}  // namespace

TEST_CASE("every revision behind the first copy can be restored") {
  BackedUp backed(1, 40, GENERATE(true, false));
  const auto newest = restore::state_at_location(backed.store, {});
  REQUIRE(newest.has_value());
  CHECK(newest->cluster == cluster);
  CHECK(newest->meta.revision == backed.at.rbegin()->first);
  for (const auto& [revision, keys] : backed.at) {
    const auto state = restore::state_at_location(backed.store, {revision, {}});
    CAPTURE(revision.value());
    if (!state) {
      CHECK(state.error().context.find("old enough") != std::string::npos);
      continue;
    }
    CHECK(state->meta.revision == revision);
    CHECK(keys_of(*state) == keys);
  }
}

TEST_CASE("a byte that is changed anywhere is found with its place, and what the message promises can be restored") {
  BackedUp backed(2, 40, GENERATE(true, false));
  const auto whole = restore::state_at_location(backed.store, {});
  REQUIRE(whole.has_value());
  const Keys newest = keys_of(*whole);
  Prng chance(26);
  std::size_t found = 0, by_revision = 0, without_a_copy = 0;
  for (int round = 0; round < 600; ++round) {
    auto file =
        std::next(backed.store.files.begin(), static_cast<std::ptrdiff_t>(chance.between(0, backed.store.files.size() - 1)));
    const std::string good = file->second;
    const std::uint64_t place = chance.between(0, good.size() - 1);
    file->second[place] = static_cast<char>(file->second[place] ^ (1 << chance.between(0, 7)));
    CAPTURE(file->first, place);
    const auto state = restore::state_at_location(backed.store, {});
    if (state) {
      CHECK(keys_of(*state) == newest);  // a file that is not needed for the newest state
    } else {
      ++found;
      const std::string& said = state.error().context;
      CAPTURE(said);
      CHECK(state.error().code == Errc::corruption);
      CHECK(said.starts_with("memory/" + file->first + ": at byte "));
      CHECK(std::stoull(found_in(said, "at byte ([0-9]+)").value_or("999999999")) <= place);
      if (const auto copy = found_in(said, "--skip (copy-[0-9a-f]+) revision [0-9]+ can be restored")) {
        ++without_a_copy;
        const auto rest = restore::state_at_location(backed.store, {}, {nullptr, {*copy}});
        REQUIRE(rest.has_value());
        CHECK(keys_of(*rest) == newest);
      } else {
        ++by_revision;
        const Revision before(std::stoull(found_in(said, "--to-revision ([0-9]+)").value_or("0")));
        const auto rest = restore::state_at_location(backed.store, {before, {}});
        REQUIRE(rest.has_value());
        CHECK(keys_of(*rest) == backed.at.at(before));
      }
    }
    file->second = good;
  }
  CHECK(found > 100);
  CHECK(by_revision > 20);
  CHECK(without_a_copy > 20);
}

TEST_CASE("a file that is gone is missed by its name") {
  BackedUp backed(3, 40, GENERATE(true, false));
  for (const auto& [name, bytes] : std::map(backed.store.files)) {
    backed.store.files.erase(name);
    CAPTURE(name);
    const auto state = restore::state_at_location(backed.store, {});
    if (!state) CHECK(state.error().context.find("missing") != std::string::npos);
    backed.store.files[name] = bytes;
  }
}

TEST_CASE("an empty place is no backup") {
  MemoryLocation store;
  store.files["notes.txt"] = "something else";
  check_mentions(restore::state_at_location(store, {}).error().context, {"memory: no backup found"});
}

TEST_CASE("a restore tells the time of its state and the span, and warns about a time after the end") {
  BackedUp backed(4, 40, GENERATE(true, false));
  const auto within = restore::state_at_location(backed.store, {{}, 12'500}).value();
  CHECK(within.millis == 12'000);
  CHECK(within.span.value().first_millis == 1'000);
  CHECK(within.span.value().last_millis == 40'000);
  CHECK(within.warnings.empty());
  CHECK(restore::state_at_location(backed.store, {{}, 40'000}).value().warnings.empty());
  const auto after = restore::state_at_location(backed.store, {{}, 41'000}).value();
  CHECK(after.millis == 40'000);
  REQUIRE(after.warnings.size() == 1);
  check_mentions(after.warnings[0], {"after the end of the backup, 1970-01-01T00:00:40Z"});
}

TEST_CASE("a time during or after a period with the clock ahead is refused, with the right revision") {
  BackedUp backed(4, 40, true);
  backed.misdate(26, 3'600'000);
  if (GENERATE(false, true)) backed.merge_log();
  for (const std::uint64_t entry : {28U, 37U})
    check_mentions(backed.refusal_of(millis_of(Index(entry))),
                   {"ahead until then, use --to-revision " + backed.revision_of(entry) + ";"});
  const auto before = restore::state_at_location(backed.store, {{}, 23'000}).value();
  CHECK(before.millis == 23'000);
  check_mentions(before.warnings.at(0), {"times go back from 1970-01-01T01:00:31Z to 1970-01-01T00:00:31Z"});
}

TEST_CASE("a time that a clock which was behind has repeated is refused, with the right revision") {
  BackedUp backed(4, 40, GENERATE(true, false));
  backed.misdate(26, -10'000);
  CHECK(backed.refusal_of(27'000).ends_with("behind from then on, use --to-revision " + backed.revision_of(27)));
  CHECK(restore::state_at_location(backed.store, {{}, 33'000}).value().millis == 33'000);
}

TEST_CASE("a restore by time does not start from a snapshot that is dated before its writes") {
  BackedUp backed(4, 40, true);
  for (std::uint64_t first = 1; first < 40; first += entries_in_segment) backed.misdate(first, 100'000);
  CHECK(backed.refusal_of(107'000).ends_with("behind from then on, use --to-revision " + backed.revision_of(7)));
}

TEST_CASE("times that jump ahead are an outage, unless they are in the future") {
  BackedUp backed(4, 40, true);
  backed.misdate(36, 3'600'000);
  CHECK(restore::state_at_location(backed.store, {{}, 38'000}).value().warnings.empty());
  backed.misdate(36, milliseconds(std::chrono::years(200)).count());
  check_mentions(backed.refusal_of(38'000), {"after revision " + backed.revision_of(35), "in the future"});
}

TEST_CASE("a time within a gap that the leader recorded gives the state before it, with a warning") {
  BackedUp backed(5, 40, true);
  auto& files = backed.store.files;
  const auto name_of = [](std::uint64_t first, bool anew) {
    return text_of(backup::SegmentName{Index(first), Term(), anew, Index(first + entries_in_segment - 1)});
  };
  files.erase(name_of(11, false));
  check_mentions(restore::state_at_location(backed.store, {{}, 13'000}).error().context, {"missing", "--to-revision"});
  files[name_of(16, true)] = files.extract(name_of(16, false)).mapped();
  const auto state = restore::state_at_location(backed.store, {{}, 13'000}).value();
  CHECK(state.millis == 10'000);
  CHECK(state.span.value().first_millis == 20'000);
  REQUIRE(state.warnings.size() == 1);
  check_mentions(state.warnings[0], {"is in a gap", "1970-01-01T00:00:20Z"});
}

TEST_CASE("a restore goes on when the leader merges segments that it has listed") {
  BackedUp backed(6, 40, true);
  auto& files = backed.store.files;
  const backup::BackupFiles listed(backed.store.list().value());
  backed.store.before_get = [&](const std::string& name) {
    if (name != text_of(listed.segments[5]) || !files.contains(name)) return;
    std::vector<backup::Segment> sources;
    for (std::size_t i = 3; i < 7; ++i)
      sources.push_back(backup::read_segment(files.extract(text_of(listed.segments[i])).mapped()).value());
    files[text_of(backup::SegmentName{Index(16), Term(), false, Index(35), true})] = backup::merge_segments(sources).value();
  };
  CHECK(keys_of(restore::state_at_location(backed.store, {}).value()) == backed.at.rbegin()->second);
  CHECK_FALSE(files.contains(text_of(listed.segments[5])));
}

TEST_CASE("a copy under the name of another one is refused") {
  BackedUp backed(7, 40, true);
  backup::SnapshotPartName name = backup::BackupFiles(backed.store.list().value()).snapshots().back();
  const std::string bytes = backed.store.files.extract(text_of(name)).mapped();
  name.end->revision = Revision(5);
  backed.store.files[text_of(name)] = bytes;
  check_mentions(restore::state_at_location(backed.store, {Revision(6), {}}).error().context, {"does not match its name"});
}
