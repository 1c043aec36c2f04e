#pragma once

#include "requests/proposals.hpp"
#include "requests/reads.hpp"

namespace conclave::engine {

/// Notices when a leader commits nothing, and when a follower cannot follow.
class StallDetector {
 public:
  StallDetector(Context& context, const Proposals& proposals, Reads& reads)
      : context_(context), proposals_(proposals), reads_(reads) {}

  void tick();
  /// A part of the snapshot that ends at `last` has arrived.
  void on_snapshot_chunk(Index last);

  /// This member leads, and a commit is overdue. Renewals cannot take effect then, so cluster time stands. It also stands
  /// while the backlog of a stall drains, but not for long: a flood never drains.
  [[nodiscard]] bool holds_time() const { return context_.now < holds_until_; }
  /// That has lasted long enough for the alarm commit-stalled.
  [[nodiscard]] bool commit_stalled() const { return alarmed_; }
  /// The cluster commits entries that the leader no longer sends here, because the disk takes none or a snapshot takes long. It
  /// lasts until this member has caught up, since a disk that finishes a flush now and then serves clients no better.
  [[nodiscard]] bool is_left_behind() const { return left_behind_; }
  [[nodiscard]] bool awaits_snapshot() const { return snapshot_last_ > context_.machine->applied(); }

 private:
  [[nodiscard]] Duration waited() const { return context_.config.tick * static_cast<std::int64_t>(waited_ticks_); }

  Context& context_;
  const Proposals& proposals_;
  Reads& reads_;
  Index committed_;
  std::uint64_t waited_ticks_ = 0;  // ticks, because a pause of this process is no stall
  bool alarmed_ = false;
  bool left_behind_ = false;
  Index snapshot_last_;
  Instant snapshot_began_{};
  Instant holds_until_{};
  Instant next_question_{};
  Instant next_warning_{};
};

}  // namespace conclave::engine
