#include "inspection.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "conclave/base/arena.hpp"
#include "conclave/codec/batch_codec.hpp"
#include "log_upload.hpp"

namespace conclave::uploader {
namespace {

/// Bounds the search for an entry that proves the history. Only a leader's first entry and memberships prove nothing.
constexpr std::size_t inspected_segments_max = 16;
constexpr std::size_t stale_probe_bytes = 64 << 10;
constexpr Duration stale_after = seconds(3);
/// For a term of which the backup has nothing at all.
constexpr Duration stale_term_after = seconds(1);

/// Backups hold no login secret, and entries that early releases stored lack the timeline and what members say of their zones.
bool is_same_entry(const raft::Entry& ours, const raft::Entry& theirs) {
  if (!std::holds_alternative<raft::Membership>(ours.body) || !std::holds_alternative<raft::Membership>(theirs.body))
    return ours == theirs;
  const auto comparable = [](raft::Entry entry) {
    auto& membership = std::get<raft::Membership>(entry.body);
    membership.timeline = {};
    for (raft::Member& member : membership.members) {
      member.zone.clear();
      member.never_leads = false;
    }
    return entry;
  };
  return comparable(ours) == comparable(theirs);
}

/// The data directories that the segment's entries name.
std::vector<Incarnation> incarnations_in(const backup::Segment& segment) {
  std::vector<Incarnation> found;
  const codec::BatchCodec batches;
  Arena arena;
  for (const raft::EntryPtr& entry : segment.entries) {
    if (const auto* membership = std::get_if<raft::Membership>(&entry->body)) {
      for (const raft::Member& member : membership->members) found.push_back(member.incarnation);
    } else if (const auto* payload = std::get_if<Bytes>(&entry->body)) {
      arena.clear();
      const auto batch = batches.decode(*payload, arena);
      if (!batch) continue;
      for (const mvcc::Command& command : batch->commands) found.push_back(command.envelope.origin_incarnation);
    }
  }
  std::erase(found, Incarnation());
  return found;
}

class Inspector {
 public:
  Inspector(const Target& target, Member& member, const HistoryId& self) : target_(target), member_(member), self_(self) {}

  Result<Inspection> run() {
    const auto names = target_.store->list();
    if (!names) return fail(names.error());
    files_ = backup::BackupFiles(*names);
    // Asked after the listing: a file of this history that is listed holds nothing beyond what a leader has applied now.
    auto now = member_.now();
    if (!now) return fail(now.error());
    if (!now->leads || now->applied.term != now->term) return fail(Errc::not_leader);
    now_ = std::move(*now);
    inspection_.empty = !files_.has_data();
    if (auto read = check_claims(files_); !read) return fail(read.error());
    if (!inspection_.conflict && !inspection_.empty) {
      if (auto read = check_data(); !read) return fail(read.error());
    }
    if (!inspection_.conflict) {
      if (auto claimed = claim(); !claimed) return fail(claimed.error());
    }
    return inspection_;
  }

 private:
  void refuse(const std::string& file, const HistoryId& theirs, std::string evidence = {}) {
    if (!inspection_.conflict) inspection_.conflict = Conflict{file, theirs, std::move(evidence)};
  }
  [[nodiscard]] bool is_claimed() const { return std::ranges::count(files_.claims, self_) != 0; }
  /// Whether this cluster can have written files without a timeline.
  [[nodiscard]] bool predates_timeline() const { return self_.timeline.is_zero() || now_.adopted; }

  /// Two clusters that start at an empty location together each write a claim and then list the claims, so at least one sees the
  /// other. That one withdraws its claim and tries again later.
  Result<void> check_claims(const backup::BackupFiles& files) {
    for (const HistoryId& claim : files.claims)
      if (claim != self_) refuse(backup::claim_name(claim), claim);
    if (!inspection_.conflict || std::ranges::count(files.claims, self_) == 0) return {};
    // After a crash or a failed request, the winner may have written data already. A claim that stayed would stop both for good.
    const auto withdraw = has_only_data_of(inspection_.conflict->theirs);
    if (!withdraw) return fail(withdraw.error());
    return *withdraw ? target_.store->remove(backup::claim_name(self_)) : Result<void>();
  }

  /// Judges by the first part of each snapshot and by both ends of the log. True for an empty location.
  Result<bool> has_only_data_of(const HistoryId& other) {
    std::vector<std::string> names;
    for (const backup::SnapshotPartName& part : files_.parts)
      if (part.part == 0) names.push_back(text_of(part));
    if (!files_.segments.empty()) names.insert(names.end(), {text_of(files_.segments.front()), text_of(files_.segments.back())});
    for (const std::string& name : names) {
      const auto file = target_.store->get(name);
      if (!file) return fail(file.error());
      const auto head = backup::read_head(*file);
      if (!head || backup::history_in(*head) != other) return false;
    }
    return inspection_.empty || !names.empty();
  }

  Result<void> claim() {
    if (self_.timeline.is_zero() || is_claimed()) return {};
    if (auto written = write_claim(target_, self_); !written) return written;
    const auto listed = target_.store->list_files(backup::claim_prefix);
    if (!listed) return fail(listed.error());
    std::vector<std::string> names;
    for (const location::FileInfo& file : *listed) names.push_back(file.name);
    return check_claims(backup::BackupFiles(names));
  }

  void check_history(const std::string& file, const HistoryId& theirs) {
    if (!backup::may_follow(theirs, self_)) refuse(file, theirs);
    if (theirs.timeline.is_zero() && !predates_timeline()) refuse(file, theirs, "which has had its timeline since it was created");
    if (newest_.cluster.is_zero() || theirs.timeline > newest_.timeline) newest_ = theirs;
  }

  void check_index(const std::string& file, Index index) {
    if (index <= now_.applied.index) return;
    refuse(file, newest_, "whose log ends at entry " + to_string(now_.applied.index) + ", before entry " + to_string(index));
  }

  Result<void> check_data() {
    if (auto read = check_snapshot(); !read) return read;
    if (auto read = check_log(); !read) return read;
    const std::string newest = files_.segments.empty() ? text_of(files_.parts.back()) : text_of(files_.segments.back());
    if (!files_.parts.empty()) check_index(text_of(files_.parts.back()), files_.parts.back().index);
    if (!files_.segments.empty()) check_index(newest, std::max(files_.segments.back().first, files_.segments.back().last));
    const bool labelled = !self_.timeline.is_zero() && (newest_ == self_ || is_claimed());
    if (!labelled && !proven_) {
      // Only circumstantial evidence is left. A new snapshot makes sure that the newest state never rests on it.
      if (!predates_timeline()) refuse(newest, newest_);
      if (names_strangers_ && !names_members_) refuse(newest, newest_, "whose members did not write that log");
    }
    inspection_.log_continues = log_is_usable_ && inspection_.end && (labelled || proven_);
    inspection_.needs_snapshot = !has_snapshot_ || !inspection_.log_continues;
    return {};
  }

  /// The file's bytes; nothing if it was removed since the listing.
  Result<std::optional<std::string>> fetch(const std::string& name) {
    auto file = target_.store->get(name);
    if (file) return std::optional(std::move(*file));
    if (file.error().code == Errc::key_not_found) return std::optional<std::string>();
    return fail(file.error());
  }

  /// Reads the first part of the newest snapshot, or of an unfinished one if there is no other.
  Result<void> check_snapshot() {
    if (files_.parts.empty()) return {};
    const auto snapshots = files_.snapshots();
    const std::string name =
        text_of(snapshots.empty() ? backup::SnapshotPartName{files_.parts.back().index} : part_of(snapshots.back(), 0));
    const auto file = fetch(name);
    if (!file) return fail(file.error());
    if (!*file) return {};
    const auto head = backup::read_head(**file);
    if (!head) return {};
    check_history(name, backup::history_in(*head));
    if (inspection_.conflict) return {};
    const auto fed = backup::ChecksummedReader(target_.key.get()).feed(**file, [](ByteView) { return Result<void>(); });
    if (!fed && (fed.error().code == Errc::permission_denied || fed.error().code == Errc::version_mismatch))
      return unreadable(name, fed.error());
    if (snapshots.empty()) return {};
    if (snapshots.back().end->revision > now_.revision && snapshots.back().index <= now_.applied.index)
      refuse(name, newest_, "which has not reached revision " + to_string(snapshots.back().end->revision));
    inspection_.snapshot_millis = snapshots.back().end->made;
    Index restart;
    for (const backup::SegmentName& segment : files_.segments)
      if (segment.starts_chain) restart = segment.first;
    // A snapshot without the timeline also lacks the cluster settings.
    has_snapshot_ = fed && backup::history_in(*head) == self_ && snapshots.back().index.next() >= restart;
    return {};
  }

  [[nodiscard]] Unexpected unreadable(const std::string& name, const Error& why) const {
    const char* const advice = why.code == Errc::permission_denied ? "; use that key, or a new backup location for a new key" : "";
    return fail(why.code, target_.store->location() + "/" + name + ": " + why.context + advice);
  }

  /// Reads segments from the end of the log backwards, until an entry decides whose log it is.
  Result<void> check_log() {
    std::vector<backup::SegmentName> order = files_.segments;
    // Where ranges overlap, the segment that starts last need not be the one that ends last.
    std::ranges::stable_sort(order, {}, [](const backup::SegmentName& name) { return std::max(name.first, name.last); });
    std::ranges::reverse(order);
    order.resize(std::min(order.size(), inspected_segments_max));
    for (const backup::SegmentName& name : order) {
      const bool may_be_end = name == order.front() || (name.first == order.front().first && !name.has_range());
      if (inspection_.conflict || (proven_ && !may_be_end)) break;
      if (auto read = check_segment(name, may_be_end); !read) return read;
    }
    return {};
  }

  Result<void> check_segment(const backup::SegmentName& name, bool may_be_end) {
    const std::string text = text_of(name);
    const auto file = fetch(text);
    if (!file) return fail(file.error());
    const ByteView bytes = *file ? ByteView(**file) : ByteView();
    if (const auto head = backup::read_head(bytes)) check_history(text, backup::history_in(*head));
    if (inspection_.conflict) return {};
    // An unencrypted segment can show that the log is ours, since it is compared with our own. It is never built upon.
    const auto segment = backup::read_segment(bytes, target_.key.get(), /*allow_unencrypted=*/true);
    if (!segment && segment.error().code != Errc::corruption) return unreadable(text, segment.error());
    const bool whole = segment && check_name(*segment, name);
    if (may_be_end && (!whole || segment->encrypted != (target_.key != nullptr))) log_is_usable_ = false;
    if (!whole) return {};
    const raft::EntryId last = segment->entries.back()->id;
    check_index(text, last.index);
    if (!inspection_.end || last.index > inspection_.end->last.index) inspection_.end = {last, segment->checksums.back()};
    return inspection_.conflict ? Result<void>() : compare(text, *segment);
  }

  /// A batch proves the history: it holds a time in milliseconds and the random numbers of a data directory and a request.
  Result<void> compare(const std::string& name, const backup::Segment& segment) {
    for (auto theirs = segment.entries.rbegin(); theirs != segment.entries.rend(); ++theirs) {
      const Index index = (*theirs)->id.index;
      const auto ours = member_.log(index, 1);
      if (!ours) return fail(ours.error());
      if (ours->empty() || ours->front()->id.index != index) break;
      if (!is_same_entry(*ours->front(), **theirs)) {
        refuse(name, segment.history, "whose log differs at entry " + to_string(index));
        return {};
      }
      if (std::holds_alternative<Bytes>((*theirs)->body)) {
        proven_ = true;
        return {};
      }
    }
    for (const Incarnation incarnation : incarnations_in(segment))
      (std::ranges::count(now_.incarnations, incarnation) != 0 ? names_members_ : names_strangers_) = true;
    return {};
  }

  const Target& target_;
  Member& member_;
  const HistoryId self_;
  Member::Now now_;
  backup::BackupFiles files_;
  Inspection inspection_;
  HistoryId newest_;  // of the files that were read; one with a timeline if there is any
  bool has_snapshot_ = false;
  bool log_is_usable_ = true;
  bool proven_ = false;  // the log there ends with entries of our own log
  bool names_members_ = false;
  bool names_strangers_ = false;
};

}  // namespace

Result<Inspection> inspect_location(const Target& target, Member& member, const HistoryId& self) {
  return Inspector(target, member, self).run();
}

Result<void> write_claim(const Target& target, const HistoryId& self) {
  backup::Labels labels = backup::labels_of(self);
  labels["kind"] = "claim";
  backup::ChecksummedWriter writer;
  std::string file;
  writer.begin(labels, file, target.key.get());
  writer.finish({}, file);
  return target.store->put(backup::claim_name(self), file);
}

Result<bool> is_stale(Member& member, const Member::Now& now, const backup::LogEnd& end) {
  if (end.last.index >= now.applied.index) return false;
  const auto missing = member.log(end.last.index.next(), stale_probe_bytes);
  if (!missing) return fail(missing.error());
  if (missing->empty()) return end.last.index < now.durable;
  for (const raft::EntryPtr& entry : *missing) {
    const auto* payload = std::get_if<Bytes>(&entry->body);
    if (payload == nullptr || entry->id.term >= now.term) continue;
    const Duration age = now.time - codec::stamp_of(*payload).value_or(now.time);
    if (age <= renewals_upload_every + stale_after && only_renews(entry)) continue;
    if (age > (entry->id.term == end.last.term ? stale_after : stale_term_after)) return true;
  }
  return false;
}

}  // namespace conclave::uploader
