#include "snapshot_upload.hpp"

#include <algorithm>

#include "conclave/backup/origin.hpp"

namespace conclave::uploader {
namespace {

constexpr std::size_t part_bytes = std::size_t{4} << 20;

}  // namespace

Result<void> SnapshotUpload::put() {
  const std::string name = text_of(backup::SnapshotPartName{last_.index, parts_.size(), end_});
  if (auto done = target_.store->put(name, waiting_); !done) return done;
  parts_.push_back({name, waiting_.size()});
  waiting_.clear();
  return {};
}

/// Half of a new snapshot over an old one of the same name would leave none, so a good one is kept and any other is removed first.
Result<void> SnapshotUpload::make_room() {
  const auto listed = target_.store->list_files(backup::prefix_of_snapshot(last_.index));
  if (!listed) return fail(listed.error());
  for (const location::FileInfo& file : *listed) {
    const auto part = backup::parse_snapshot_part_name(file.name);
    if (!part || !part->end) continue;
    done_ = !replace_;
    if (done_) return {};
    if (auto removed = target_.store->remove(file.name); !removed) return removed;
  }
  return {};
}

/// A server can accept an upload and store nothing.
Result<void> SnapshotUpload::check_listed() {
  lost_ = true;
  const auto listed = target_.store->list_files(backup::prefix_of_snapshot(last_.index));
  if (!listed) return fail(listed.error());
  for (const location::FileInfo& part : parts_) {
    const auto found = std::ranges::lower_bound(*listed, part.name, {}, &location::FileInfo::name);
    if (found == listed->end() || found->name != part.name || found->bytes != part.bytes)
      return fail(Errc::io_error, target_.store->location() + " accepted " + part.name + ", but does not list it with its " +
                                      std::to_string(part.bytes) + " bytes");
  }
  lost_ = false;
  return {};
}

Result<void> SnapshotUpload::read() {
  lost_ = true;
  auto piece = member_.read_snapshot(offset_);
  if (!piece) return fail(piece.error());
  if (!*piece) return fail(Errc::no_space, "the member cannot create a snapshot now; check its free disk space");
  if (offset_ == 0) {
    last_ = (*piece)->last;
    if (auto room = make_room(); !room || done_) return room;
    labels_ = backup::labels_of(backup::Origin{history_.timeline, (*piece)->settings, (*piece)->members, (*piece)->awaited});
    labels_.merge(backup::labels_of(history_));
    labels_["kind"] = "copy";
    writer_.begin(labels_, waiting_, target_.key.get());
  }
  if (auto good = check_.feed((*piece)->bytes.view()); !good) return good;
  writer_.add((*piece)->bytes.view(), waiting_);
  offset_ += (*piece)->bytes.size();
  if (offset_ == (*piece)->total) {
    if (auto finished = finish_file(); !finished) return finished;
  }
  lost_ = false;
  return {};
}

Result<void> SnapshotUpload::finish_file() {
  const auto totals = check_.finish();
  if (!totals) return fail(totals.error());
  const std::int64_t made = wall_clock();
  backup::Labels labels = backup::labels_of(*totals);
  labels.insert(labels_.begin(), labels_.end());
  labels["made"] = std::to_string(made);
  writer_.finish(labels, waiting_);
  end_ = backup::SnapshotPartName::End{totals->revision, made};
  return {};
}

Result<bool> SnapshotUpload::step() {
  if (!end_ && waiting_.size() < part_bytes) {
    if (auto got = read(); !got) return fail(got.error());
  }
  if (done_) return false;
  if (!end_ && waiting_.size() < part_bytes) return true;
  if (auto done = put(); !done) return fail(done.error());
  if (!end_) return true;
  if (auto listed = check_listed(); !listed) return fail(listed.error());
  return false;
}

}  // namespace conclave::uploader
