#include "log_recovery.hpp"

#include <string>
#include <utility>

#include "conclave/codec/log_codec.hpp"
#include "log_replay.hpp"

namespace conclave::storage {
namespace {

/// Files before a gap are left over from a cut that a crash interrupted.
std::vector<std::uint64_t> without_gap(std::vector<std::uint64_t> numbers) {
  for (std::size_t i = numbers.size(); i > 1; --i) {
    if (numbers[i - 2] + 1 == numbers[i - 1]) continue;
    numbers.erase(numbers.begin(), numbers.begin() + static_cast<std::ptrdiff_t>(i - 1));
    break;
  }
  return numbers;
}

/// Reads all segments through a replay.
class Walk {
 public:
  Walk(SegmentDirectory& directory, LogReplay& replay) : directory_(directory), replay_(replay) {}

  Result<void> read(std::uint64_t number, bool newest) {
    auto opened = directory_.open(number, {}, 0);
    if (!opened.has_value()) return fail(opened.error());
    RecordScanner scanner(**opened, 0);
    const auto first = scanner.next();
    if (!first.has_value()) return fail(first.error());
    const bool begun = *first && (*first)->begins();
    if (!begun && newest && replay_.begun()) return directory_.retire(number, true);  // its beginning was never acknowledged
    if (!begun || !replay_.follows(**first))
      return fail(Errc::corruption, (*opened)->file.path().string() + ": the segment does not continue the previous one");
    // Opened again with what it follows, for those who read it later.
    auto segment = directory_.open(number, (*first)->head.last, (*first)->head.checksum);
    if (!segment.has_value()) return fail(segment.error());
    tail_.segments.push_back(std::move(*segment));
    if (auto done = add(**first, scanner); !done.has_value()) return done;
    return read_rest(scanner);
  }

  [[nodiscard]] LogTail take() {
    tail_.checksum = replay_.checksum();
    return std::move(tail_);
  }

 private:
  Result<void> read_rest(RecordScanner& scanner) {
    for (;;) {
      const auto record = scanner.next();
      if (!record.has_value()) return fail(record.error());
      if (!*record || (*record)->begins() || !replay_.follows(**record)) return {};
      if (auto done = add(**record, scanner); !done.has_value()) return done;
    }
  }

  Result<void> add(const Record& record, const RecordScanner& scanner) {
    tail_.end = scanner.end();
    const auto& segment = tail_.segments.back();
    if (auto done = replay_.add(record, segment, scanner.offset()); !done.has_value()) {
      return fail(done.error().code,
                  segment->file.path().string() + " at offset " + std::to_string(scanner.offset()) + ": " + done.error().context);
    }
    return {};
  }

  SegmentDirectory& directory_;
  LogReplay& replay_;
  LogTail tail_;
};

Result<void> write_beginning(const std::filesystem::path& path, const raft::Membership& bootstrap) {
  auto file = File::open(path, File::Mode::write);
  if (!file.has_value()) return fail(file.error());
  RecordBuilder builder;
  builder.add(ItemKind::begins, codec::encode_snapshot_meta(raft::SnapshotMeta{{}, bootstrap, 0}));
  if (auto done = file->write_at(0, builder.finish(1, 0, Head{})); !done.has_value()) return done;
  return file->sync_data();
}

}  // namespace

Result<void> create_log(const std::filesystem::path& root, std::size_t segment_bytes, const raft::Membership& bootstrap) {
  const auto beside = root / "log.new";
  if (auto done = empty_directory(beside); !done.has_value()) return done;
  SegmentDirectory directory(beside, segment_bytes);
  if (auto done = directory.make(1, segment_bytes); !done.has_value()) return done;
  if (auto done = write_beginning(directory.path_of(1), bootstrap); !done.has_value()) return done;
  if (auto done = directory.sync(); !done.has_value()) return done;
  if (auto done = rename_file(beside, root / "log"); !done.has_value()) return done;
  return sync_directory(root);
}

Result<Head> read_head(const SegmentDirectory& directory) {
  directory.drop_from_cache();
  const auto numbers = directory.numbers();
  if (!numbers.has_value()) return fail(numbers.error());
  for (auto number = numbers->rbegin(); number != numbers->rend(); ++number) {
    auto segment = directory.open(*number, {}, 0);
    if (!segment.has_value()) return fail(segment.error());
    RecordScanner scanner(**segment, 0);
    std::optional<Head> head;
    std::uint32_t checksum = 0;
    for (;;) {
      const auto record = scanner.next();
      if (!record.has_value()) return fail(record.error());
      if (!*record || (head && (*record)->previous != checksum)) break;
      head = (*record)->head;
      checksum = (*record)->checksum;
    }
    if (head) return *head;
    if (number != numbers->rbegin()) break;  // only the newest may be an unfinished beginning
  }
  return fail(Errc::corruption, "the log has no valid segment");
}

Result<RecoveredLog> recover_log(SegmentDirectory& directory, LogIndex& index, Index settled, std::size_t keep_bytes) {
  const auto all = directory.numbers();
  if (!all.has_value()) return fail(all.error());
  const auto numbers = without_gap(*all);
  LogReplay replay(index, settled, keep_bytes);
  Walk walk(directory, replay);
  for (const auto number : numbers) {
    if (auto done = walk.read(number, number == numbers.back()); !done.has_value()) return fail(done.error());
  }
  if (!replay.begun()) return fail(Errc::corruption, "the log has no segment");
  auto tail = walk.take();
  auto log = replay.finish();
  log.tail = std::move(tail);
  if (log.base && log.base->last.index > settled) {
    return fail(Errc::corruption,
                "the log starts after index " + to_string(log.base->last.index) + ", but the state is at " + to_string(settled));
  }
  for (const auto number : *all) {
    if (number >= numbers.front()) break;
    if (auto done = directory.retire(number, false); !done.has_value()) return fail(done.error());
  }
  // What was found may still have been in memory when the process before died.
  for (const auto& segment : log.tail.segments) {
    if (auto done = segment->file.sync_data(); !done.has_value()) return fail(done.error());
  }
  if (auto done = directory.sync(); !done.has_value()) return fail(done.error());
  return log;
}

}  // namespace conclave::storage
