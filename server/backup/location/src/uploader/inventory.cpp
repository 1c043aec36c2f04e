#include "inventory.hpp"

#include <algorithm>

#include "conclave/backup/chain.hpp"

namespace conclave::uploader {
namespace {

using FileState = Inventory::File::State;

bool is_backup_file(const std::string& name) {
  return backup::parse_segment_name(name) || backup::parse_snapshot_part_name(name) || backup::parse_claim_name(name);
}

std::string entries_missing(Index after, Index last) {
  return "the log entries " + to_string(after.next()) + " to " + to_string(last) + " are missing";
}

}  // namespace

std::string Inventory::update(std::span<const location::FileInfo> listed, std::string_view prefix, std::string_view after) {
  std::string vanished;
  auto known = after < prefix ? files_.lower_bound(prefix) : files_.upper_bound(after);
  while (known != files_.end() && known->first.starts_with(prefix)) {
    if (std::ranges::binary_search(listed, known->first, {}, &location::FileInfo::name)) {
      ++known;
      continue;
    }
    vanished = known->first;
    known = files_.erase(known);
  }
  for (const location::FileInfo& file : listed) {
    const File* const before = find(file.name);
    if (before != nullptr ? before->bytes == file.bytes && before->version == file.version : !is_backup_file(file.name)) continue;
    files_[file.name] = File{file.bytes, file.version, indexed_ ? FileState::unread : FileState::inherited};
    if (indexed_) mark_snapshot_unread(file.name);
  }
  return vanished;
}

void Inventory::mark_snapshot_unread(const std::string& part_name) {
  const auto part = backup::parse_snapshot_part_name(part_name);
  if (!part) return;
  const std::string prefix = backup::prefix_of_snapshot(part->index);
  for (auto file = files_.upper_bound(part_name); file != files_.end() && file->first.starts_with(prefix); ++file)
    file->second.state = FileState::unread;
}

void Inventory::index() {
  std::vector<std::string> names;
  names.reserve(files_.size());
  for (const auto& [name, file] : files_) names.push_back(name);
  names_ = backup::BackupFiles(names);
  indexed_ = true;
}

Inventory::File* Inventory::find(const std::string& name) {
  const auto found = files_.find(name);
  return found == files_.end() ? nullptr : &found->second;
}

const Inventory::File* Inventory::find(const std::string& name) const {
  const auto found = files_.find(name);
  return found == files_.end() ? nullptr : &found->second;
}

Inventory::File::State Inventory::state_of(const std::string& name) const {
  const File* const file = find(name);
  return file == nullptr ? FileState::bad : file->state;
}

std::uint64_t Inventory::bytes() const {
  std::uint64_t sum = 0;
  for (const auto& [name, file] : files_) sum += file.bytes;
  return sum;
}

std::uint64_t Inventory::bytes_of_snapshot(const backup::SnapshotPartName& last) const {
  std::uint64_t sum = 0;
  const std::string prefix = backup::prefix_of_snapshot(last.index);
  for (auto file = files_.lower_bound(prefix); file != files_.end() && file->first.starts_with(prefix); ++file)
    sum += file->second.bytes;
  return sum;
}

Inventory::Chain Inventory::chain(Index uploaded) const {
  Chain chain;
  const auto snapshots = names_.snapshots();
  if (snapshots.empty()) return {"the backup has no snapshot"};
  chain.snapshot = snapshots.back();
  const File& snapshot = *find(text_of(*chain.snapshot));
  chain.verified = snapshot.state == FileState::good;
  // A listing can miss a file that is written meanwhile. If a snapshot that is still to be read lacks a part, reading will show it.
  if (const auto missing = chain.verified ? names_.missing_part(*chain.snapshot) : std::nullopt) {
    chain.fault = text_of(*missing) + " is missing";
  } else if (snapshot.state == FileState::bad) {
    chain.fault = snapshot.problem;
  } else {
    follow_log(uploaded, chain);
  }
  chain.verified = chain.verified && chain.fault.empty();
  return chain;
}

void Inventory::follow_log(Index uploaded, Chain& chain) const {
  Index reached = chain.snapshot->index;
  std::uint32_t checksum = 0;
  backup::SegmentCursor cursor(names_.segments, reached);
  while (const auto step = cursor.next(reached)) {
    if (reached >= uploaded && step->name.first > reached.next()) break;  // what was written during the listing may be incomplete
    const std::string name = text_of(step->name);
    const File& file = *find(name);
    const bool good = file.state == FileState::good;
    if (file.state == FileState::bad) chain.fault = file.problem;
    if (step->name.first > reached.next()) chain.fault = entries_missing(reached, step->name.first.prev());
    if (good && step->chained && step->name.first == reached.next() && checksum != 0 && file.previous != 0 &&
        file.previous != checksum)
      chain.fault = name + " does not continue the previous log segment";
    if (!chain.fault.empty()) return;
    chain.segments.push_back(step->name);
    chain.log_bytes += file.bytes;
    chain.verified = chain.verified && good;
    // Until a segment without a range is read, it is assumed to reach the next one.
    const Index assumed = step->name.has_range() ? step->name.last : cursor.following().value_or(uploaded.next()).prev();
    const Index last = good ? file.last : assumed;
    if (last < reached) continue;
    reached = last;
    checksum = good ? file.checksum : 0;
  }
  if (reached < uploaded) chain.fault = entries_missing(reached, uploaded);
}

backup::SnapshotPartName Inventory::span_start(const backup::SnapshotPartName& newest) const {
  backup::BackupFiles usable = names_;
  const auto is_bad = [this](const auto& name) { return state_of(text_of(name)) == FileState::bad; };
  std::erase_if(usable.segments, is_bad);
  std::erase_if(usable.parts, is_bad);
  return backup::oldest_connected_snapshot(usable, newest);
}

}  // namespace conclave::uploader
