#include "read_back.hpp"

#include <algorithm>

#include "conclave/backup/segment.hpp"

namespace conclave::uploader {
namespace {

/// The amount that one check may read again, on average, and the largest file or snapshot that is read again at all.
constexpr std::size_t scrub_files = 4;
constexpr std::uint64_t scrub_bytes = 32 << 10;
constexpr std::uint64_t scrub_credit_max = 8 << 20;

}  // namespace

std::string ReadBack::listed_version(const std::string& name) const {
  const Inventory::File* const file = inventory_.find(name);
  return file == nullptr ? std::string() : file->version;
}

/// Reading a large snapshot spans several listings. If a part changes after it was read, the verdict would be that of its old
/// bytes.
void ReadBack::drop_outdated_progress() {
  for (std::size_t part = 0; snapshot_ && part < snapshot_->versions.size(); ++part)
    if (listed_version(text_of(part_of(snapshot_->last, part))) != snapshot_->versions[part]) snapshot_.reset();
}

void ReadBack::plan(const Inventory::Chain& chain) {
  using State = Inventory::File::State;
  segments_.clear();
  snapshots_.clear();
  drop_outdated_progress();
  const backup::BackupFiles& files = inventory_.names();
  for (const backup::SegmentName& segment : files.segments) {
    const State state = inventory_.state_of(text_of(segment));
    if (state == State::unread || (state == State::inherited && std::ranges::binary_search(chain.segments, segment)))
      segments_.push_back(segment);
  }
  for (const backup::SnapshotPartName& snapshot : files.snapshots()) {
    const State state = inventory_.state_of(text_of(snapshot));
    const bool wanted = state == State::unread || (state == State::inherited && snapshot == chain.snapshot);
    if (wanted && !(snapshot_ && snapshot_->last == snapshot)) snapshots_.push_front(snapshot);
  }
  if (chain.fault.empty()) plan_scrub(chain);
}

void ReadBack::plan_scrub(const Inventory::Chain& chain) {
  scrub_credit_ = std::min(scrub_credit_ + scrub_bytes, scrub_credit_max);
  const std::size_t count = chain.segments.size() + 1;
  for (std::size_t taken = 0; taken < std::min(scrub_files, count); ++taken, ++scrub_position_) {
    scrub_position_ %= count;
    const bool is_snapshot = scrub_position_ == chain.segments.size();
    const Inventory::File& file =
        *inventory_.find(is_snapshot ? text_of(*chain.snapshot) : text_of(chain.segments[scrub_position_]));
    const std::uint64_t bytes = is_snapshot ? inventory_.bytes_of_snapshot(*chain.snapshot) : file.bytes;
    if (file.state != Inventory::File::State::good || bytes > scrub_credit_max) continue;
    if (bytes > scrub_credit_) return;
    scrub_credit_ -= bytes;
    if (is_snapshot) {
      snapshots_.push_back(*chain.snapshot);
    } else {
      segments_.push_back(chain.segments[scrub_position_]);
    }
  }
}

void ReadBack::check_history(const std::string& name, ByteView bytes) {
  const auto head = backup::read_head(bytes);
  if (!head || conflict_) return;
  const HistoryId theirs = backup::history_in(*head);
  // Only a cluster that is older than its timeline has files without one.
  if (theirs != self_ && !(adopted_ && backup::may_follow(theirs, self_))) conflict_ = Conflict{name, theirs};
}

bool ReadBack::record(const std::string& name, const std::string& part, const Result<void>& outcome) {
  Inventory::File* const file = inventory_.find(name);
  if (file == nullptr) return false;
  if (outcome && file->state != Inventory::File::State::good) file->read_at = SteadyClock::now();
  file->state = outcome ? Inventory::File::State::good : Inventory::File::State::bad;
  file->problem = outcome ? std::string() : part + ": " + outcome.error().context;
  return !outcome;
}

Result<bool> ReadBack::read_segment() {
  const backup::SegmentName name = segments_.front();
  const std::string text = text_of(name);
  const auto bytes = target_.store->get(text);
  if (!bytes && bytes.error().code != Errc::key_not_found) return fail(bytes.error());
  segments_.pop_front();
  if (!bytes) return record(text, text, fail(Errc::corruption, "the file is missing"));
  check_history(text, *bytes);
  const auto segment = backup::read_segment(*bytes, target_.key.get());
  if (!segment) return record(text, text, fail(segment.error()));
  if (Inventory::File* const file = inventory_.find(text)) {
    file->last = segment->entries.back()->id.index;
    file->previous = segment->previous;
    file->checksum = segment->checksums.back();
  }
  return record(text, text, check_name(*segment, name));
}

Result<void> ReadBack::check_snapshot_part(ByteView bytes) {
  if (auto fed = snapshot_->reader.feed(bytes, [this](ByteView data) { return snapshot_->rows.feed(data); }); !fed) return fed;
  if (snapshot_->part != snapshot_->last.part) return snapshot_->reader.next_file();
  if (auto whole = snapshot_->reader.finish(); !whole) return whole;
  const auto totals = snapshot_->rows.finish();
  if (!totals) return fail(totals.error());
  if (totals->index == snapshot_->last.index && totals->revision == snapshot_->last.end->revision) return {};
  return fail(Errc::corruption,
              "the snapshot contains revision " + to_string(totals->revision) + ", which does not match its name");
}

Result<bool> ReadBack::read_snapshot_part() {
  if (!snapshot_) {
    snapshot_.emplace(SnapshotProgress{snapshots_.front(), backup::ChecksummedReader(target_.key.get())});
    snapshots_.pop_front();
  }
  const std::string part = text_of(part_of(snapshot_->last, snapshot_->part));
  const auto bytes = target_.store->get(part);
  if (!bytes && bytes.error().code != Errc::key_not_found) return fail(bytes.error());
  if (bytes && snapshot_->part == 0) check_history(part, *bytes);
  const Result<void> outcome = bytes ? check_snapshot_part(*bytes) : Result<void>(fail(Errc::corruption, "the file is missing"));
  snapshot_->versions.push_back(listed_version(part));
  if (outcome && snapshot_->part++ != snapshot_->last.part) return false;
  const std::string name = text_of(snapshot_->last);
  snapshot_.reset();
  return record(name, part, outcome);
}

Result<bool> ReadBack::step() {
  bool found_bad = false;
  if (!segments_.empty()) {
    const auto bad = read_segment();
    if (!bad) return bad;
    found_bad = *bad;
  }
  if (snapshot_ || !snapshots_.empty()) {
    const auto bad = read_snapshot_part();
    if (!bad) return bad;
    found_bad = found_bad || *bad;
  }
  return found_bad;
}

}  // namespace conclave::uploader
