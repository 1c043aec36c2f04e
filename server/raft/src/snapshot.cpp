#include <algorithm>
#include <utility>

#include "activities.hpp"
#include "conclave/base/rare_branch.hpp"
#include "conclave/raft/membership_change.hpp"

/// The sending side of a snapshot: each chunk is answered with how far the receiver is, so a transfer goes on where it stopped.
/// Silence may be a slow link or disk, so a chunk is sent again only when the receiver has shown that it lacks it.
namespace conclave::raft {
namespace {

using Stage = SnapshotTransfer::Stage;

/// After so many election timeouts without a word from the receiver, a transfer ends.
constexpr std::uint64_t silent_timeouts_max = 30;

void enter(Parts& p, SnapshotTransfer& transfer, Stage stage) {
  transfer.stage = stage;
  transfer.since_tick = p.ticks;
}

void send_more_or_wait(Parts& p, SnapshotTransfer& transfer) {
  const bool may_send = transfer.sent() < transfer.meta->total_bytes && transfer.ends.size() < transfer.window;
  enter(p, transfer, may_send ? Stage::wanted : Stage::sent);
}

void start_again_later(Parts& p, SnapshotTransfer& transfer) {
  transfer.offset = 0;
  transfer.ends.clear();
  transfer.asked = false;
  enter(p, transfer, Stage::paused);
}

/// A membership of a restored cluster may name a voter without its directory. A member that has since replaced that voter would take
/// the vote for its own, and could elect itself without the committed log. So its snapshot is from after the voter's removal.
[[nodiscard]] Index lowest_useful(const Parts& p, MemberId id, const Progress& peer) {
  Index lowest = std::max(p.log.base().index, peer.next());
  bool was_unnamed_voter = false;
  for (const auto& [since, membership] : p.memberships.history()) {
    const auto record = std::ranges::find(membership.members, id, &Member::id);
    if (record != membership.members.end()) {
      was_unnamed_voter = was_unnamed_voter || (record->incarnation.is_zero() && is_voter(membership, id));
    } else if (std::exchange(was_unnamed_voter, false) && since <= p.log.committed()) {
      CONCLAVE_RARE_BRANCH("raft: a snapshot must follow the removal of a replaced voter");
      lowest = std::max(lowest, since);
    }
  }
  return lowest;
}

/// Whether the shell's answer is what was asked for.
[[nodiscard]] bool fits(const Parts& p, MemberId id, const Progress& peer, const SnapshotChunk& chunk) {
  const SnapshotTransfer& transfer = *peer.transfer;
  if (transfer.meta && *transfer.meta != chunk.meta) return false;
  if (!transfer.meta && chunk.meta.last.index < lowest_useful(p, id, peer)) return false;
  if (chunk.meta.last.index > p.log.committed() || chunk.offset != transfer.sent()) return false;
  return chunk.offset <= chunk.meta.total_bytes && chunk.bytes.size() <= chunk.meta.total_bytes - chunk.offset;
}

}  // namespace

void ask_for_snapshot_chunk(Parts& p, MemberId id, Progress& peer) {
  SnapshotTransfer& transfer = *peer.transfer;
  if (transfer.meta && (transfer.asked || transfer.sent() == transfer.meta->total_bytes)) {
    const bool done = transfer.offset == transfer.meta->total_bytes;
    send(p, id, SnapshotChunk{.term = p.hard.term, .meta = *transfer.meta, .offset = transfer.offset, .bytes = {}, .done = done});
    return enter(p, transfer, Stage::sent);
  }
  p.out.snapshot_reads.push_back({.peer = id,
                                  .meta = transfer.meta,
                                  .at_least = lowest_useful(p, id, peer),
                                  .offset = transfer.sent(),
                                  .bytes_max = p.config.snapshot_chunk_bytes << transfer.doublings});
  enter(p, transfer, Stage::reading);
}

void on_snapshot_read(Parts& p, MemberId id, std::optional<SnapshotChunk> chunk) {
  if (!p.lead) return;
  const auto found = p.lead->peers.find(id);
  if (found == p.lead->peers.end() || !found->second.transfer) return;
  Progress& peer = found->second;
  if (peer.transfer->stage != Stage::reading) return;
  const bool was_overtaken = chunk && peer.transfer->meta == chunk->meta && chunk->offset != peer.transfer->sent();
  if (was_overtaken) return send_more_or_wait(p, *peer.transfer);
  if (!chunk || !fits(p, id, peer, *chunk)) {
    // What was pinned for this transfer may be gone: the next question is for any snapshot.
    peer.transfer->meta.reset();
    return start_again_later(p, *peer.transfer);
  }
  chunk->term = p.hard.term;
  chunk->done = chunk->offset + chunk->bytes.size() == chunk->meta.total_bytes;
  peer.transfer->meta = chunk->meta;
  peer.on_chunk_sent(chunk->meta.last.index);
  peer.transfer->ends.push_back(chunk->offset + chunk->bytes.size());
  send(p, id, std::move(*chunk));
  send_more_or_wait(p, *peer.transfer);
}

void tick_snapshots(Parts& p) {
  for (auto& [id, peer] : p.lead->peers) {
    if (!peer.transfer) continue;
    if (p.ticks - peer.heard_tick > silent_timeouts_max * p.config.election_timeout_ticks) {
      p.out.snapshot_released.push_back(id);
      CONCLAVE_RARE_BRANCH("raft: a snapshot transfer times out");
      peer.give_up_snapshot();
      continue;
    }
    SnapshotTransfer& transfer = *peer.transfer;
    const bool waits = transfer.stage == Stage::sent || transfer.stage == Stage::paused;
    if (!waits || p.ticks - transfer.since_tick < p.config.snapshot_retry_ticks) continue;
    transfer.doublings = 0;
    transfer.asked = transfer.stage == Stage::sent;
    enter(p, transfer, Stage::wanted);
  }
}

void end_transfer(Parts& p, MemberId id, Progress& peer, Index match) {
  p.out.snapshot_released.push_back(id);
  peer.end_snapshot(match);
}

void handle(Parts& p, MemberId from, const SnapshotReply& m) {
  if (!p.lead) return;
  const auto found = p.lead->peers.find(from);
  if (found == p.lead->peers.end()) return;
  Progress& peer = found->second;
  peer.heard_tick = p.ticks;
  if (!peer.transfer || !peer.transfer->meta || peer.transfer->meta->last != m.last) return;
  SnapshotTransfer& transfer = *peer.transfer;
  if (m.installed) {
    end_transfer(p, from, peer, m.last.index);
    advance_commit(p);
    settle_membership(p);
    send_timeout_now_if_caught_up(p, from);
  } else if (m.rejected) {
    CONCLAVE_RARE_BRANCH("raft: a receiver rejects a snapshot");
    start_again_later(p, transfer);  // bytes that never verify must not keep us busy
  } else if (transfer.stage != Stage::paused && m.next_offset <= transfer.meta->total_bytes) {
    const bool was_asked = std::exchange(transfer.asked, false);
    if (m.next_offset == transfer.offset && !was_asked) return;
    const bool advanced = m.next_offset > transfer.offset;
    // Each chunk waits for both members' disks, so few large ones are much faster.
    if (advanced && !was_asked && transfer.doublings < p.config.snapshot_chunk_doublings) ++transfer.doublings;
    // The later chunks are of use only if they begin where the receiver is.
    const auto stored = std::ranges::find(transfer.ends, m.next_offset);
    transfer.ends.erase(transfer.ends.begin(), stored == transfer.ends.end() ? stored : stored + 1);
    transfer.offset = m.next_offset;
    transfer.window = std::max(1U, std::min(m.window, p.config.snapshot_window));
    if (transfer.stage != Stage::reading) send_more_or_wait(p, transfer);
  }
}

}  // namespace conclave::raft
