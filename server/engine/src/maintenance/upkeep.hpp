#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "conclave/engine/event.hpp"
#include "context.hpp"
#include "requests/proposals.hpp"
#include "watches/watch_feed.hpp"

namespace conclave::engine {

/// When to make checkpoints and how far the log may be cut (architecture, section 4). The log is cut at the minimum of: the last
/// durable checkpoint, the snapshots that transfers are sending, and what slow followers still need, within bounds.
class CheckpointKeeper {
 public:
  /// `last` is what the newest checkpoint holds; nothing: as much as the machine.
  CheckpointKeeper(Context& context, const std::optional<raft::EntryId>& last);

  void on_log_written(std::size_t bytes) { log_bytes_ += bytes; }
  void on_committed(Index index, std::size_t bytes);
  void on_done(const CheckpointDone& done);
  void on_chunk_read(const SnapshotChunkRead& read);
  void on_transfer_released(MemberId peer);
  void tick();
  /// A checkpoint should be made and none is under way.
  [[nodiscard]] bool due() const;
  [[nodiscard]] bool running() const { return running_; }
  void start();
  [[nodiscard]] Index last() const { return last_.index; }

 private:
  [[nodiscard]] std::uint64_t log_bytes_max() const;
  [[nodiscard]] Index kept_before(Index limit, std::uint64_t entries, std::uint64_t bytes) const;
  [[nodiscard]] Index cut_limit();
  void cut(Index to);
  [[nodiscard]] bool purge_needs_checkpoint() const;
  void cut_for_purge();
  [[nodiscard]] bool is_log_needed(Index until, bool waits_for_absent) const;

  Context& context_;
  bool running_ = false;
  std::uint64_t log_bytes_ = 0;
  raft::EntryId last_;
  Index started_at_;
  Index cut_;
  Instant new_since_;  ///< what the last checkpoint does not hold is as old as that, about
  Duration interval_;
  Instant done_at_{};
  std::uint64_t committed_bytes_ = 0;
  std::map<Index, std::uint64_t> bytes_until_;  ///< committed_bytes_ at some of the entries after cut_
  std::map<MemberId, Index> transfers_;  ///< the snapshot each peer is being sent
  std::map<MemberId, std::uint64_t> extra_entries_;  ///< that are kept for a peer from its snapshot until it has caught up
  Index purge_until_;  ///< the cut that a purge waits for
  Instant purge_waits_since_{};
  Instant next_purge_look_{};
};

/// The leader's compaction of history by age and size: a command that names a revision. It never passes a young catching-up watch
/// here.
class HistoryKeeper {
 public:
  HistoryKeeper(Context& context, Proposals& proposals, const WatchFeed& watches);

  void on_applied(std::uint64_t history_bytes);
  void propose_if_due();
  /// Starts anew from the history that the store has.
  void measure();
  void on_measured(const HistoryMeasured& measured);
  /// For a disk that is low. A compaction keeps the events of its own revision, so one right after a large delete frees nothing, and
  /// no client's write can pass it. The leader then makes a newer revision, and compacts to that.
  void pass_compacted_revision();

 private:
  struct Sample {
    Instant at;
    Revision revision;
    std::uint64_t bytes = 0;  ///< of all events up to then
  };
  [[nodiscard]] std::optional<Revision> wanted() const;
  [[nodiscard]] Duration retention() const;
  [[nodiscard]] Duration age_of(const Sample& sample) const;
  [[nodiscard]] bool newest_has_replaced_values() const;
  void pass_quiet_revision();
  void propose_empty_change(bool compacts);
  void add_sample();
  void thin_samples();
  void warn_if_short(Revision oldest);

  Context& context_;
  Proposals& proposals_;
  const WatchFeed& watches_;
  std::deque<Sample> samples_;
  std::uint64_t bytes_ = 0;
  Instant next_;
  Instant next_pass_{};
  Instant next_warning_{};
  Instant measured_at_{};  // earlier samples are dated by the time of day
  std::optional<Instant> upgraded_at_;
  bool proposed_ = false;
  std::optional<Index> measuring_;
  std::optional<bool> newest_is_large_;  ///< of the events of the newest revision
};

/// Members compare a hash of the state at a fixed applied index. One that differs from a majority stops serving.
class HashKeeper {
 public:
  explicit HashKeeper(Context& context);

  void on_applied();
  void on_hash(MemberId from, const StateHash& hash);
  void announce_if_due();

 private:
  void vote(MemberId member, Index index, std::uint64_t hash);
  void say_own(Index index);
  void judge();

  Context& context_;
  std::deque<std::pair<Index, std::uint64_t>> recent_;  ///< own hashes by applied index
  Index subject_;                                       ///< the index being compared
  bool said_ = false;
  std::map<MemberId, std::uint64_t> votes_;
  Instant next_;
};

}  // namespace conclave::engine
