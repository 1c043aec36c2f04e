#include "replay.hpp"

#include <algorithm>
#include <utility>

#include "conclave/backup/origin.hpp"
#include "conclave/engine/entry_batch.hpp"
#include "conclave/restore/sources.hpp"

namespace conclave::restore {

/// File names are not authenticated, and the name decided that this snapshot is old enough.
Result<void> Replay::check_snapshot_name(const backup::SnapshotPartName& last, const backup::Labels& labels) const {
  const bool same_time = !labels.contains("made") || static_cast<std::int64_t>(backup::number_in(labels, "made")) == last.end->made;
  if (same_time && machine_->applied() == last.index && machine_->revision() == last.end->revision) return {};
  return reader_.bad_file(text_of(last), {Errc::corruption, "the file's content does not match its name"});
}

Result<void> Replay::load_snapshot(const backup::SnapshotPartName& last) {
  if (const auto missing = reader_.files().missing_part(last))
    return reader_.bad_file(text_of(*missing), {Errc::corruption, "the file is missing"});
  machine_ = std::make_unique<mvcc::Machine>();
  backup::ChecksummedReader checksummed(reader_.reading().key, reader_.reading().allow_unencrypted);
  codec::SnapshotReader rows;
  const auto on_row = [&](codec::Table table, ByteView key, ByteView value) -> Result<void> {
    if (table == codec::Table::history) return {};
    auto row = codec::decode_row(table, key, value);
    return row ? machine_->restore(std::move(*row)) : Result<void>(fail(row.error()));
  };
  for (std::uint64_t part = 0; part <= last.part; ++part) {
    const std::string name = text_of(part_of(last, part));
    const auto file = reader_.store().get(name);
    if (!file) return fail(file.error());
    auto fed = checksummed.feed(*file, [&](ByteView data) { return rows.feed(data, on_row); });
    if (fed && part != last.part) fed = checksummed.next_file();
    if (!fed) return reader_.bad_file(name, fed.error());
  }
  if (auto whole = checksummed.finish(); !whole) return reader_.bad_file(text_of(last), whole.error());
  if (auto finished = machine_->finish_restore(); !finished) return reader_.bad_file(text_of(last), finished.error());
  witness_ = {text_of(last), backup::history_in(*checksummed.head())};
  const backup::Origin origin = backup::origin_in(*checksummed.end());
  settings_ = origin.settings;
  members_ = origin.members;
  awaited_ = origin.awaited;
  millis_ = last.end->made;
  return check_snapshot_name(last, *checksummed.end());
}

Result<void> Replay::apply_log() {
  std::string gone;
  Index relisted_at;
  backup::SegmentCursor cursor(reader_.files().segments, machine_->applied());
  // Once the wanted revision is there, what follows may be damaged.
  while (!over_ && !has_revision()) {
    const auto step = cursor.next(machine_->applied());
    if (!step) break;
    const bool gap = step->name.first > machine_->applied().next();
    // A listing can miss a file that the leader writes meanwhile.
    if (gap && std::exchange(relisted_at, step->name.first) != step->name.first) {
      if (auto listed = reader_.list(); !listed) return listed;
      cursor = backup::SegmentCursor(reader_.files().segments, machine_->applied());
      continue;
    }
    // The leader recorded this gap itself, so a time within it gets the state before it, with a warning.
    if (until_.millis && step->name.starts_chain && gap) break;
    const auto found = apply_segment(*step);
    if (!found) return fail(found.error());
    if (*found) continue;
    if (std::exchange(gone, text_of(step->name)) == text_of(step->name))
      return damaged(gone, {Errc::corruption, "the file is missing"});
    // The leader has merged it meanwhile. The state must not end before it all the same.
    if (auto listed = reader_.list(); !listed) return listed;
    cursor = backup::SegmentCursor(reader_.files().segments, machine_->applied());
    if (!backup::SegmentCursor(cursor).next(machine_->applied())) return damaged(gone, {Errc::corruption, "the file is missing"});
  }
  return {};
}

Unexpected Replay::damaged(const std::string& name, const Error& why) const {
  const bool can_stop = (why.code == Errc::corruption || why.code == Errc::wrong_cluster) && !machine_->revision().is_zero();
  const std::string rest =
      can_stop ? "; the state before this file can be restored with --to-revision " + to_string(machine_->revision()) : "";
  return reader_.bad_file(name, {why.code, why.context + rest});
}

Result<void> Replay::check_history(const std::string& name, const backup::Segment& segment) {
  const bool is_later = segment.entries.back()->id.index > machine_->applied();
  if (!backup::may_follow(witness_.history, segment.history) &&
      (is_later || !backup::may_follow(segment.history, witness_.history)))
    return reader_.two_histories(witness_, {name, segment.history});
  if (is_later) witness_ = {name, segment.history};
  return {};
}

Result<bool> Replay::apply_segment(const backup::SegmentCursor::Step& step) {
  const std::string name = text_of(step.name);
  if (!step.chained) checksum_ = 0;
  const auto file = reader_.store().get(name);
  if (!file && file.error().code == Errc::key_not_found) return false;
  if (!file) return fail(file.error());
  const auto segment = backup::read_segment(*file, reader_.reading().key, reader_.reading().allow_unencrypted);
  if (!segment) return damaged(name, segment.error());
  if (auto same = check_history(name, *segment); !same) return fail(same.error());
  if (auto named = check_name(*segment, step.name); !named) return damaged(name, named.error());
  std::uint32_t previous = segment->previous;
  for (std::size_t i = 0; i < segment->entries.size() && !over_; previous = segment->checksums[i], ++i) {
    const raft::Entry& entry = *segment->entries[i];
    if (entry.id.index <= machine_->applied()) {
      if (entry.id.index == machine_->applied()) checksum_ = segment->checksums[i];
      continue;
    }
    if (entry.id.index != machine_->applied().next())
      return damaged(name, {Errc::corruption,
                            "log entries from " + to_string(machine_->applied().next()) + " on are missing before this file"});
    if (checksum_ != 0 && previous != 0 && previous != checksum_)
      return damaged(name, {Errc::corruption, "log entry " + to_string(entry.id.index) + " does not follow the previous entry"});
    if (auto applied = apply(entry, *segment); !applied) return damaged(name, applied.error());
    checksum_ = segment->checksums[i];
  }
  return true;
}

/// Older programs appended to the backup of an earlier cluster with the same id, and their files name no timeline. But within one
/// history terms never fall, and a member gets another data directory only through a membership entry.
Result<void> Replay::check_origins(const raft::Entry& entry, const mvcc::Batch& batch) {
  const auto spliced = [&](const std::string& evidence) {
    return fail(Errc::wrong_cluster, "the backup contains two histories of cluster " + to_string(witness_.history.cluster) +
                                         ": at entry " + to_string(entry.id.index) + " " + evidence);
  };
  if (entry.id.term < machine_->meta().applied_term)
    return spliced("term " + to_string(machine_->meta().applied_term) + " is followed by term " + to_string(entry.id.term));
  if (!witness_.history.timeline.is_zero()) return {};
  if (std::holds_alternative<raft::Membership>(entry.body)) origins_.clear();
  for (const mvcc::Command& command : batch.commands) {
    const Incarnation incarnation = command.envelope.origin_incarnation;
    if (incarnation.is_zero()) continue;
    const Incarnation before = origins_.try_emplace(command.envelope.origin, incarnation).first->second;
    if (before != incarnation)
      return spliced("a member's data directory id changes from " + to_string(before) + " to " + to_string(incarnation));
  }
  return {};
}

Result<void> Replay::apply(const raft::Entry& entry, const backup::Segment& segment) {
  arena_.clear();
  auto batch = engine::batch_of(entry, *machine_, batches_, arena_);
  if (!batch) return fail(batch.error());
  const bool is_batch = std::holds_alternative<Bytes>(entry.body);
  const std::int64_t committed = is_batch ? segment.time.committed(entry.id.index, batch->stamp) : segment.time.made;
  const bool in_time = !until_.millis || committed <= *until_.millis;
  over_ = has_revision() || (is_batch && !in_time);
  if (over_) return {};
  if (auto one = check_origins(entry, *batch); !one) return one;
  if (const auto* membership = std::get_if<raft::Membership>(&entry.body)) {
    members_ = backup::members_of(*membership);
    awaited_ = backup::awaited_in(*membership);
    undated_settings_ = backup::origin_in(backup::labels_of(backup::Origin{{}, membership->settings})).settings;
  }
  if (in_time && undated_settings_) settings_ = std::exchange(undated_settings_, std::nullopt);
  if (is_batch) millis_ = committed;
  if (stop_ && stop_->index == entry.id.index) {
    batch->commands = batch->commands.subspan(0, stop_->commands);
    over_ = true;
  }
  const auto result = machine_->apply(entry.id.index, entry.id.term, *batch);
  if (!over_ && until_.revision && machine_->revision() > *until_.revision) {
    const auto is_beyond = [&](const mvcc::Response& response) { return response.revision > *until_.revision; };
    const auto beyond = std::ranges::find_if(result.responses, is_beyond);
    overshot_ = StopWithin{entry.id.index, static_cast<std::size_t>(beyond - result.responses.begin())};
    over_ = true;
  }
  return {};
}

RestoredState Replay::take_state() {
  RestoredState state = state_of_machine(std::move(machine_), witness_.history.cluster);
  state.timeline = witness_.history.timeline;
  state.settings = settings_ ? settings_ : undated_settings_;
  state.members = members_;
  state.awaited = awaited_;
  state.millis = millis_;
  if (settings_ && undated_settings_ && settings_ != undated_settings_)
    state.warnings.emplace_back(
        "the cluster settings were changed between this state and the next write; the earlier ones are used");
  return state;
}

}  // namespace conclave::restore
