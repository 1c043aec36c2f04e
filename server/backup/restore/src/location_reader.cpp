#include "location_reader.hpp"

#include <algorithm>
#include <vector>

#include "conclave/backup/chain.hpp"
#include "conclave/backup/segment.hpp"

namespace conclave::restore {
namespace {

/// The oldest snapshot and so many of the newest are compared; each costs a download of up to 4 MiB.
constexpr std::size_t compared_snapshots_max = 16;

}  // namespace

Result<void> LocationReader::list() {
  auto names = store_.list();
  if (!names) return fail(names.error());
  std::erase_if(*names, [this](const std::string& name) {
    return std::ranges::any_of(reading_.skip, [&](const std::string& start) { return name.starts_with(start); });
  });
  files_ = backup::BackupFiles(*names);
  return {};
}

Result<std::optional<backup::Labels>> LocationReader::head_of(const std::string& name) {
  if (const auto known = heads_.find(name); known != heads_.end()) return known->second;
  const auto file = store_.get(name);
  if (!file && file.error().code != Errc::key_not_found) return fail(file.error());
  const auto head = backup::read_head(file ? ByteView(*file) : ByteView());
  return heads_[name] = head ? std::optional(*head) : std::nullopt;
}

Unexpected LocationReader::two_histories(const Witness& one, const Witness& other, const std::string& evidence) const {
  return fail(Errc::wrong_cluster, store_.location() + " contains files of two histories: " + one.file + " belongs to " +
                                       backup::describe(one.history) + ", and " + other.file + " belongs to " +
                                       backup::describe(other.history) + evidence +
                                       "; move the files of one history away, or exclude them with --skip");
}

Unexpected LocationReader::bad_file(const std::string& name, const Error& why) const {
  const char* const advice =
      why.code == Errc::unauthenticated ? "; if it was written before encryption was turned on, use --allow-unencrypted" : "";
  return fail(why.code, store_.location() + "/" + name + ": " + why.context + advice);
}

Result<void> LocationReader::check_one_history() {
  std::vector<std::string> names;
  const auto snapshots = files_.snapshots();
  for (std::size_t i = 0; i < snapshots.size(); ++i)
    if (i == 0 || i + compared_snapshots_max >= snapshots.size()) names.push_back(text_of(part_of(snapshots[i], 0)));
  const std::size_t snapshot_count = names.size();
  if (!files_.segments.empty()) names.insert(names.end(), {text_of(files_.segments.front()), text_of(files_.segments.back())});

  std::optional<Witness> known;  // one with a timeline, once there is any
  const auto compare = [&](const Witness& next, bool is_later) -> Result<void> {
    if (known && !backup::may_follow(known->history, next.history)) {
      if (is_later || !backup::may_follow(next.history, known->history)) return two_histories(*known, next);
      return {};
    }
    known = next;
    return {};
  };
  for (std::size_t i = 0; i < names.size(); ++i) {
    const auto head = head_of(names[i]);
    if (!head) return fail(head.error());
    if (!*head) continue;
    if (auto same = compare({names[i], backup::history_in(**head)}, i < snapshot_count); !same) return same;
  }
  for (const HistoryId& claim : files_.claims)
    if (auto same = compare({backup::claim_name(claim), claim}, true); !same) return same;
  return {};
}

Result<BackupSpan> LocationReader::span() {
  const backup::SnapshotPartName newest = files_.snapshots().back();
  backup::SnapshotPartName oldest = backup::oldest_connected_snapshot(files_, newest);
  if (reading_.key != nullptr && !reading_.allow_unencrypted) {
    for (const backup::SnapshotPartName& snapshot : files_.snapshots()) {
      if (snapshot < oldest) continue;
      oldest = snapshot;
      const auto head = head_of(text_of(part_of(snapshot, 0)));
      if (!head) return fail(head.error());
      if (*head && (*head)->contains("cipher")) break;
    }
  }
  BackupSpan span{oldest.end->made, newest.end->made, oldest.end->revision};
  if (files_.segments.empty()) return span;
  const auto file = store_.get(text_of(files_.segments.back()));
  if (!file && file.error().code != Errc::key_not_found) return fail(file.error());
  if (const auto last = backup::read_segment(file ? ByteView(*file) : ByteView(), reading_.key, reading_.allow_unencrypted))
    span.last_millis = std::max(span.last_millis, last->time.made);
  return span;
}

}  // namespace conclave::restore
