#include "upkeep.hpp"

#include <algorithm>
#include <utility>

#include "member_name.hpp"

namespace conclave::engine {
namespace {
constexpr std::size_t hashes_remembered_max = 8192;
constexpr std::size_t samples_max = 4096;
constexpr std::uint64_t row_bytes_max = 1024;
/// Only a checkpoint frees disk space.
constexpr Duration low_disk_checkpoint_pause = seconds(2);
constexpr std::uint64_t checkpoint_log_bytes_min = 8 << 20;
constexpr std::uint64_t large_revision_bytes = 1 << 20;
/// A follower cannot see what the others have stored, so it gives them this time before it cuts its log for a purge.
constexpr Duration purge_look_interval = seconds(2);
/// A member that returns within this time gets the log, not a snapshot.
constexpr Duration purge_absence_max = std::chrono::hours(1);
constexpr Duration default_retention = std::chrono::days(7);
/// See HistoryKeeper::pass_quiet_revision().
constexpr Duration quiet_revision_max = std::chrono::hours(1);
}  // namespace

// --- Checkpoints
// ------------------------------------------------------------------------------------------------------------------------

CheckpointKeeper::CheckpointKeeper(Context& context, const std::optional<raft::EntryId>& last)
    : context_(context),
      last_(last.value_or(raft::EntryId{context.machine->meta().applied_term, context.machine->applied()})),
      started_at_(context.machine->applied()),
      new_since_(context.now),
      interval_(context.prng.between(context.config.checkpoint_interval / 2, context.config.checkpoint_interval)) {}

void CheckpointKeeper::tick() {
  if (context_.machine->applied() <= last_.index) new_since_ = context_.now;
  cut_for_purge();
}

bool CheckpointKeeper::due() const {
  if (running_) return false;
  const bool frees_files = context_.health.current().disk_space.low || purge_needs_checkpoint();
  if (frees_files && context_.now - done_at_ >= low_disk_checkpoint_pause) return true;
  if (context_.machine->applied() <= last_.index) return false;
  if (log_bytes_ >= std::max(context_.ports.state.log_room_bytes(), checkpoint_log_bytes_min)) return true;
  const std::uint64_t entries = context_.machine->applied().minus(last_.index);
  return context_.now - new_since_ >= interval_ || log_bytes_ >= log_bytes_max() || entries >= context_.config.snapshot_entries;
}

/// A checkpoint writes a row once however often it changed, and with many keys nearly every change is of another row. A start reads
/// the state and the log, so while the log is not much larger than the state, neither grows out of proportion. Large values
/// do not count, because a checkpoint only refers to them.
std::uint64_t CheckpointKeeper::log_bytes_max() const {
  const Config& config = context_.config;
  const std::uint64_t row_bytes = std::min(context_.machine->data_bytes(), context_.machine->key_count() * row_bytes_max);
  return std::clamp(2 * row_bytes, config.checkpoint_log_bytes,
                    std::max(config.checkpoint_log_bytes, config.checkpoint_log_bytes_max));
}

void CheckpointKeeper::start() {
  running_ = true;
  log_bytes_ = 0;
  // The random part keeps members from wanting it together.
  new_since_ = context_.now;
  interval_ = context_.prng.between(context_.config.checkpoint_interval * 3 / 4, context_.config.checkpoint_interval);
  context_.ports.state.checkpoint(context_.machine->data_bytes());
}

void CheckpointKeeper::on_done(const CheckpointDone& done) {
  running_ = false;
  done_at_ = context_.now;
  ++context_.counters.checkpoints;
  context_.db_size = done.db_size;
  if (done.applied.index > last_.index) last_ = done.applied;
  cut(cut_limit());
}

void CheckpointKeeper::on_chunk_read(const SnapshotChunkRead& read) {
  if (!read.chunk) return;
  const raft::SnapshotMeta& meta = read.chunk->meta;
  if (std::exchange(transfers_[read.peer], meta.last.index) == meta.last.index) return;
  context_.log.info("sending a snapshot", {{"to", to_string(read.peer)},
                                           {"name", member_name(context_.core.membership(), read.peer)},
                                           {"index", meta.last.index.value()},
                                           {"bytes", meta.total_bytes}});
}

/// The peer now needs all that was written during the transfer, or it would get one snapshot after the other. It may fall as far
/// behind again, because the log is cut only now and then.
void CheckpointKeeper::on_transfer_released(MemberId peer) {
  const auto transfer = transfers_.extract(peer);
  if (transfer.empty() || transfer.mapped() > context_.machine->applied()) return;
  extra_entries_[peer] = 2 * context_.machine->applied().minus(transfer.mapped());
}

void CheckpointKeeper::on_committed(Index index, std::size_t bytes) {
  constexpr std::uint64_t marks_per_keep = 64;
  committed_bytes_ += bytes;
  const std::uint64_t marked = bytes_until_.empty() ? 0 : bytes_until_.rbegin()->second;
  if (committed_bytes_ - marked >= context_.config.log_keep_bytes / marks_per_keep) bytes_until_[index] = committed_bytes_;
}

/// The log from the result to `limit` has at most so many entries and about so many bytes, and fits on the disk.
Index CheckpointKeeper::kept_before(Index limit, std::uint64_t entries, std::uint64_t bytes) const {
  bytes = std::min(bytes, std::max(context_.ports.state.log_room_bytes(), checkpoint_log_bytes_min));
  Index kept = limit.value() > entries ? Index(limit.value() - entries) : Index{};
  const auto end = bytes_until_.upper_bound(limit);
  for (auto mark = bytes_until_.begin(); mark != end && std::prev(end)->second - mark->second >= bytes; ++mark)
    kept = std::max(kept, mark->first);
  // The sizes of the entries from before this start are not known.
  if (context_.health.current().disk_space.low) kept = std::max(kept, std::min(limit, started_at_));
  return kept;
}

Index CheckpointKeeper::cut_limit() {
  Index limit = last_.index;
  for (const auto& [peer, index] : transfers_) limit = std::min(limit, index);
  const std::uint64_t keep = context_.config.log_keep_entries;
  // Followers that are nearly up to date get the log, not a snapshot; one that is far behind or gone does not hold the log for
  // ever.
  const Index kept = kept_before(limit, keep, context_.config.log_keep_bytes);
  const std::map<MemberId, std::uint64_t> extras = std::exchange(extra_entries_, {});
  if (!context_.core.is_leader()) return kept;
  const auto is_within = [&](Index needed, std::uint64_t entries) { return needed.value() + entries >= limit.value(); };
  const Index bound = kept_before(limit, 10 * keep, 4 * context_.config.log_keep_bytes);
  Index cut = std::min(kept, std::max(context_.backup_shipped.value_or(kept), bound));
  for (const auto& peer : context_.core.status().peers) {
    if (peer.snapshotting) continue;
    const auto extra = extras.find(peer.id);
    if (extra != extras.end() && !context_.health.current().disk_space.low && cut_ <= peer.match && peer.match < kept && is_within(peer.match, 10 * keep + extra->second)) {
      extra_entries_.insert(*extra);
      cut = std::min(cut, peer.match);
    } else if (peer.active) {
      cut = std::min(cut, std::max(peer.match, bound));
    }
  }
  return cut;
}

bool CheckpointKeeper::purge_needs_checkpoint() const {
  const PurgeNeeds needs = context_.ports.state.purge_needs();
  return needs.checkpoint || (last_.index < needs.log_until && needs.log_until <= context_.machine->applied());
}

/// cut_limit() keeps thousands of entries just in case, which in a quiet cluster are those of years. A purge keeps only what
/// somebody is known to need.
void CheckpointKeeper::cut_for_purge() {
  if (context_.now < next_purge_look_) return;
  // A cut that waits is not replaced by a later one, which would inherit its time.
  if (purge_until_ <= cut_ || !context_.core.term_at(purge_until_)) {
    const Index until = context_.ports.state.purge_needs().log_until;
    if (until <= purge_until_ || until > last_.index) return;
    purge_until_ = until;
    purge_waits_since_ = context_.now;
  } else if (!is_log_needed(purge_until_, context_.now - purge_waits_since_ < purge_absence_max)) {
    cut(purge_until_);
  }
  next_purge_look_ = context_.now + purge_look_interval;
}

/// A follower waits too, because it may lead when an absent member returns. It does not see how far the backup is, so the backup
/// counts as absent.
bool CheckpointKeeper::is_log_needed(Index until, bool waits_for_absent) const {
  if (context_.backup_shipped.value_or(until) < until) return true;
  if (std::ranges::any_of(transfers_, [&](const auto& transfer) { return transfer.second < until; })) return true;
  if (context_.core.is_leader()) {
    return std::ranges::any_of(context_.core.status().peers,
                               [&](const auto& peer) { return peer.match < until && (peer.active || waits_for_absent); });
  }
  const raft::Membership& membership = context_.core.membership();
  const auto is_absent = [this](const raft::Member& member) {
    return member.id != context_.config.self && !context_.peers[member.id].connected;
  };
  return waits_for_absent && (!membership.timeline.backup_place.empty() || std::ranges::any_of(membership.members, is_absent));
}

void CheckpointKeeper::cut(Index to) {
  if (to <= cut_ || to.is_zero()) return;
  const auto term = context_.core.term_at(to);
  if (!term) return;
  cut_ = to;
  bytes_until_.erase(bytes_until_.begin(), bytes_until_.lower_bound(to));
  const raft::EntryId id{*term, to};
  context_.core.compact(id);
  context_.ports.log.cut(id);
}

// --- History
// ----------------------------------------------------------------------------------------------------------------------------

HistoryKeeper::HistoryKeeper(Context& context, Proposals& proposals, const WatchFeed& watches)
    : context_(context), proposals_(proposals), watches_(watches), next_(context.now + context.config.compaction_interval) {
  measure();
}

void HistoryKeeper::measure() {
  samples_.clear();
  bytes_ = 0;
  newest_is_large_.reset();
  measuring_ = context_.machine->applied();
  context_.ports.state.measure_history();
}

void HistoryKeeper::on_measured(const HistoryMeasured& measured) {
  if (measuring_ != measured.applied) return;  // of the state before a snapshot
  measuring_.reset();
  measured_at_ = context_.now;
  if (measured.since_upgrade) upgraded_at_ = context_.now - *measured.since_upgrade;
  std::vector<Sample> older;
  std::uint64_t bytes = 0;
  for (const auto& span : measured.spans) older.push_back({context_.now - span.age, span.last, bytes += span.bytes});
  for (Sample& sample : samples_) sample.bytes += bytes;
  bytes_ += bytes;
  samples_.insert(samples_.begin(), older.begin(), older.end());
  if (!newest_is_large_) newest_is_large_ = !older.empty();  // the spans do not show what a delete has replaced
}

/// The state says only whether the cluster began with the hour. What the others get is the leader's policy, and may differ between
/// members of two versions.
Duration HistoryKeeper::retention() const {
  if (const auto given = context_.given_retention()) return *given;
  const bool has_hour = context_.machine->meta().default_retention == mvcc::DefaultRetention::one_hour;
  return has_hour && context_.config.had_default_retention ? Duration(std::chrono::hours(1)) : default_retention;
}

Duration HistoryKeeper::age_of(const Sample& sample) const {
  // A member that started with its clock ahead takes all of its history for old.
  Instant at = context_.health.clocks().was_wrong() ? std::max(sample.at, measured_at_) : sample.at;
  // 0.6.0 had no default limit, and its users get the seven days to configure another.
  if (upgraded_at_ && !context_.given_retention() && retention() == default_retention) at = std::max(at, *upgraded_at_);
  return context_.now - at;
}

/// A compaction can be late by the gap between two samples, and a history may grow for years before its first one. So a sample goes
/// only if the gap that it leaves is a small part of the whole, both in time and in bytes. About half of them stay at most.
void HistoryKeeper::thin_samples() {
  constexpr std::uint32_t parts = samples_max / 8;
  const Duration time_max = (samples_.back().at - samples_.front().at) / parts;
  const std::uint64_t bytes_max = (samples_.back().bytes - samples_.front().bytes) / parts;
  std::deque<Sample> kept{samples_.front()};
  for (std::size_t i = 1; i + 1 < samples_.size(); ++i) {
    const Sample& next = samples_[i + 1];
    if (next.at - kept.back().at > time_max || next.bytes - kept.back().bytes > bytes_max) kept.push_back(samples_[i]);
  }
  kept.push_back(samples_.back());
  samples_ = std::move(kept);
}

void HistoryKeeper::add_sample() {
  while (!samples_.empty() && samples_.front().revision < context_.machine->compacted()) samples_.pop_front();
  if (samples_.size() >= samples_max) thin_samples();
  samples_.push_back({context_.now, context_.machine->revision(), bytes_});
}

void HistoryKeeper::on_applied(std::uint64_t history_bytes) {
  bytes_ += history_bytes;
  if (history_bytes != 0) newest_is_large_ = history_bytes >= large_revision_bytes;
  const std::uint64_t last = samples_.empty() ? 0 : samples_.back().bytes;
  // A burst between two looks at the time gets samples of its own, so that the bound by size can be kept closely.
  if (bytes_ - last >= context_.history_bytes_max() / 16) {
    add_sample();
    next_ = context_.now;
  }
}

std::optional<Revision> HistoryKeeper::wanted() const {
  std::optional<Revision> to;
  for (const Sample& sample : samples_) {
    const bool old = age_of(sample) >= retention();
    const bool much = bytes_ - sample.bytes >= context_.history_bytes_max();
    if (!old && !much) break;
    to = sample.revision;
  }
  if (!to) return std::nullopt;
  if (const auto needed = watches_.oldest_needed()) to = std::min(*to, *needed);
  return *to > context_.machine->compacted() ? to : std::nullopt;
}

void HistoryKeeper::propose_if_due() {
  if (context_.now < next_) return;
  next_ = context_.now + context_.config.compaction_interval;
  add_sample();
  if (!context_.core.is_leader() || proposed_) return;
  pass_quiet_revision();
  const auto to = wanted();
  if (!to) return;
  warn_if_short(*to);
  proposed_ = true;
  proposals_.submit({Identity::of_member(), context_.ports.batches.compact(*to), false, false, std::nullopt},
                    [this](const Outcome&) { proposed_ = false; });
}

void HistoryKeeper::warn_if_short(Revision oldest) {
  constexpr Duration hour = std::chrono::hours(1);
  const auto sample = std::ranges::find(samples_, oldest, &Sample::revision);
  if (sample == samples_.end() || context_.now < next_warning_) return;
  const Duration kept = context_.now - sample->at;
  if (kept >= std::min(hour, retention())) return;
  next_warning_ = context_.now + hour;
  context_.log.warning("the history is limited by its size", {{"kept_seconds", static_cast<std::uint64_t>(std::max(kept, Duration()) / seconds(1))},
                                                              {"history_bytes", context_.history_bytes_max()}});
}

void HistoryKeeper::pass_compacted_revision() {
  const Revision revision = context_.machine->revision();
  if (!context_.core.is_leader() || newest_is_large_ != true || context_.machine->compacted() != revision || context_.now < next_pass_) return;
  next_pass_ = context_.now + 5 * context_.config.election_timeout;  // the entry may be lost
  propose_empty_change(true);
}

bool HistoryKeeper::newest_has_replaced_values() const {
  const mvcc::Machine& machine = *context_.machine;
  if (machine.window_start() > machine.revision()) return bytes_ != 0;  // it is too large for the window, or has no events
  return std::ranges::any_of(machine.events_from(machine.revision(), 1).front()->events,
                             [](const mvcc::Event& event) { return event.prev && !event.prev->value().empty(); });
}

/// A compaction keeps the events of its own revision, with the values that they replaced. So those values can expire only through
/// a later revision, which the leader makes if no client does. It does so long before they expire, because a watch of etcd's client
/// that has had no event resumes at the very revision at which it began, and that must stay for a whole retention.
void HistoryKeeper::pass_quiet_revision() {
  const auto first = std::ranges::find(samples_, context_.machine->revision(), &Sample::revision);
  const Duration quiet_max = std::min(retention() / 4, quiet_revision_max);
  if (first == samples_.end() || age_of(*first) < quiet_max || !newest_has_replaced_values()) return;
  const bool is_overdue = age_of(*first) >= retention() + quiet_max;  // as after a long stop
  propose_empty_change(is_overdue && !watches_.oldest_needed());
}

/// Puts and deletes a key without a value. `compacts`: the history then begins with that put.
void HistoryKeeper::propose_empty_change(bool compacts) {
  const BatchCodec& codec = context_.ports.batches;
  const std::string key = "/conclave/compaction/" + std::to_string(context_.prng.next());  // none that a client has
  const Bytes put = codec.write({mvcc::PutOp{key, {}, {}}});
  const Bytes erase = codec.write({mvcc::DeleteOp{{mvcc::KeySelector::Kind::single, key, {}}}});
  if (compacts) {
    proposals_.propose_ahead({put, erase, codec.compact(context_.machine->revision().next())});
  } else {
    proposals_.propose_ahead({put, erase});
  }
}

// --- Hashes
// -----------------------------------------------------------------------------------------------------------------------------

HashKeeper::HashKeeper(Context& context) : context_(context), next_(context.now + context.config.hash_interval) {}

void HashKeeper::on_applied() {
  recent_.emplace_back(context_.machine->applied(), context_.machine->state_hash());
  if (recent_.size() > hashes_remembered_max) recent_.pop_front();
  if (!said_ && !subject_.is_zero() && context_.machine->applied() >= subject_) say_own(subject_);
}

void HashKeeper::announce_if_due() {
  if (context_.now < next_) return;
  next_ = context_.now + context_.config.hash_interval;
  if (!context_.core.is_leader() || context_.machine->applied().is_zero()) return;
  subject_ = context_.machine->applied();
  said_ = false;
  votes_.clear();
  say_own(subject_);
}

void HashKeeper::on_hash(MemberId from, const StateHash& hash) {
  if (hash.applied < subject_) return;
  if (hash.applied > subject_) {
    subject_ = hash.applied;
    said_ = false;
    votes_.clear();
  }
  vote(from, hash.applied, hash.hash);
  if (!said_ && context_.machine->applied() >= subject_) say_own(subject_);
}

void HashKeeper::say_own(Index index) {
  said_ = true;
  const auto it =
      std::lower_bound(recent_.begin(), recent_.end(), index, [](const auto& item, Index at) { return item.first < at; });
  if (it == recent_.end() || it->first != index) return;  // too long ago, or passed by a snapshot: no opinion
  for (const raft::Member& member : context_.core.membership().members)
    if (member.id != context_.config.self) context_.ports.peers.send(member.id, StateHash{index, it->second});
  vote(context_.config.self, index, it->second);
}

void HashKeeper::vote(MemberId member, Index index, std::uint64_t hash) {
  if (index != subject_) return;
  votes_[member] = hash;
  judge();
}

void HashKeeper::judge() {
  const auto own = votes_.find(context_.config.self);
  if (own == votes_.end()) return;
  std::map<std::uint64_t, std::size_t> counts;
  for (const auto& [member, hash] : votes_) ++counts[hash];
  const std::size_t members = context_.core.membership().members.size();
  for (const auto& [hash, count] : counts) {
    if (hash == own->second || count <= members / 2) continue;
    context_.log.error("the state differs from the majority's",
                       {{"applied", subject_.value()}, {"own", std::to_string(own->second)}, {"theirs", std::to_string(hash)}});
    context_.finished = Error{Errc::corruption, "the state at index " + to_string(subject_) + " differs from the majority's"};
  }
}

}  // namespace conclave::engine
