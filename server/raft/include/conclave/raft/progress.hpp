#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "conclave/raft/config.hpp"
#include "conclave/raft/inflight.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::raft {

/// A snapshot on its way to one follower. Chunks are read one at a time, and several may be under way.
struct SnapshotTransfer {
  enum class Stage : std::uint8_t {
    wanted,   ///< the next chunk is to be asked of the shell
    reading,  ///< the shell was asked
    sent,     ///< no more may be sent; the receiver is asked after a while
    paused,   ///< the shell had none; asked again after a while
  };
  std::optional<SnapshotMeta> meta;  ///< nothing until the shell chose a snapshot
  std::uint64_t offset = 0;          ///< what the receiver has stored
  std::vector<std::uint64_t> ends;   ///< of the chunks that are under way
  std::uint32_t window = 1;
  bool asked = false;  ///< a question follows the chunks, so an answer without progress means that they are lost
  Stage stage = Stage::wanted;
  std::uint64_t since_tick = 0;  ///< when the stage began
  std::uint32_t doublings = 0;  ///< of the size of the next chunk

  [[nodiscard]] std::uint64_t sent() const { return ends.empty() ? offset : ends.back(); }
};

/// What a leader knows of one follower, and how it talks to it.
///  - probe: it does not know where the logs agree; one append at a time, the next after an answer or a heartbeat's answer.
///  - stream: the logs agree up to `match`; appends follow each other without waiting, `next` runs ahead within the window.
///  - snapshot: what the follower needs is gone from the log.
/// Always match < next.
class Progress {
 public:
  enum class State : std::uint8_t { probe, stream, snapshot };

  Progress(const Config& config, Index next, std::uint64_t tick);

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] Index match() const { return match_; }
  [[nodiscard]] Index next() const { return next_; }
  [[nodiscard]] const Inflight& inflight() const { return inflight_; }
  /// May an append with entries be sent now?
  [[nodiscard]] bool may_send() const;
  /// The commit index the follower can know from appends sent.
  [[nodiscard]] Index sent_commit() const { return sent_commit_; }
  /// Whether the follower has shown that it takes entries. One whose disk is full refuses them, but may still install a snapshot.
  [[nodiscard]] bool has_appended() const { return match_ > snapshot_bound_; }

  /// An append after next() - 1 with entries up to `last` (next() - 1 if it had none) was sent.
  void on_sent(Index last, std::size_t bytes, Index commit);
  /// The follower is durable and equal up to `last`. Returns whether that is news.
  bool on_accepted(Index last);
  /// The follower refused an append after `refused`; the logs may agree up to `hint`. False: an old answer, nothing changed.
  bool on_refused(Index refused, Index hint);
  /// A message was lost or the link closed: stop streaming.
  void on_unreachable();
  /// The answer to a heartbeat of this round. An append that is unanswered since the last one was perhaps lost: ask.
  void on_heartbeat_reply(std::uint64_t round);

  void start_snapshot(std::uint64_t tick);
  /// A chunk of the snapshot that ends at `last` was sent.
  void on_chunk_sent(Index last);
  /// The follower has everything up to `match` now, or needs no snapshot any more.
  void end_snapshot(Index match);
  void give_up_snapshot();

  // What the activities keep here.
  std::uint64_t heard_tick = 0;              ///< of the last message from it
  std::uint64_t round = 0;                   ///< the newest heartbeat round it answered
  std::optional<Index> log_read;             ///< entries from here were asked of the log store, which has not answered yet
  bool ask = false;                          ///< send an append without entries to find a lost one
  std::optional<SnapshotTransfer> transfer;  ///< in state snapshot

 private:
  void enter_probe(Index next);
  void enter_stream();

  State state_ = State::probe;
  Index match_;
  Index next_;
  Index sent_commit_;
  Index match_at_heartbeat_;
  Index snapshot_bound_;  // entries up to here may have come in a snapshot, from this leader or an earlier one
  bool probe_sent_ = false;
  Inflight inflight_;
};

}  // namespace conclave::raft
