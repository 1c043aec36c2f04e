#pragma once

#include <map>
#include <optional>
#include <vector>

#include "maintenance/backup_record.hpp"
#include "maintenance/checkpoint_turns.hpp"
#include "conclave/engine/event.hpp"
#include "context.hpp"
#include "leadership/departure.hpp"
#include "leadership/leader_latency.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// What a leader does for the cluster beside replicating: it records the incarnations of members it met, raises the machine version
/// when every member can speak it, gives out the turns for checkpoints, moves leadership on request, before a shutdown, or when its
/// own disk runs out of room or stalls, or when it alone is slow.
class Stewardship {
 public:
  Stewardship(Context& context, Proposals& proposals, CheckpointKeeper& checkpoints);

  // --- Inputs
  // ---------------------------------------------------------------------------------------------------------------------
  void on_peer_connected(MemberId peer, Incarnation incarnation);
  void on_peer_closed(MemberId peer);
  void on_news(MemberId from, const MemberNews& news);
  /// On the disk or in memory.
  void on_room_changed() { tell_all(); }
  /// So many clients are connected.
  void on_clients(std::size_t count);
  /// False: none for a while, and the others know.
  [[nodiscard]] bool serves_clients() const { return serves_clients_; }
  void on_index_answer(MemberId from, std::uint64_t question) { departure_.on_index_answer(from, question); }
  void on_probe(MemberId from, const LatencyProbe& probe);
  [[nodiscard]] bool is_ignored(MemberId peer) const { return latency_.is_ignored(peer); }
  void set_commit_stalled(bool stalled);
  /// As this member or its leader finds.
  [[nodiscard]] bool commit_stalled() const;
  [[nodiscard]] bool answers_probes(MemberId peer) const;
  void on_leader_changed();
  void move_leader(ConnectionId connection, RequestId request, MemberId to);
  void on_connection_closed(ConnectionId connection);
  /// Starts handing over; done() tells when the process may go.
  void shut_down();

  // --- Each pass
  // ------------------------------------------------------------------------------------------------------------------
  /// Raises the machine version as far as every member can follow. Before anything else is proposed.
  void raise_machine_version();
  /// A store that nothing was written to begins under the newest rules: its first write waits for what raises the version, and, not
  /// for long, for members that have not yet said which they know.
  [[nodiscard]] bool first_write_waits() const;
  /// The names of the members whose machine version is unknown, with commas. The version does not rise while there is one.
  [[nodiscard]] std::string members_of_unknown_version() const;

  // --- Each tick
  // ------------------------------------------------------------------------------------------------------------------
  void tick();
  [[nodiscard]] bool shutting_down() const { return shutdown_since_.has_value(); }
  [[nodiscard]] bool done() const;
  [[nodiscard]] const BackupRecord& backup_record() const { return backup_record_; }
  [[nodiscard]] bool is_disk_low(MemberId peer) const;
  [[nodiscard]] bool is_any_disk_low() const;
  [[nodiscard]] SnapshotContent snapshot_content_for(MemberId peer) const;
  /// The connected peers that answer a RepairMessage.
  [[nodiscard]] std::vector<MemberId> peers_that_repair() const;
  /// Of the responsive voters that have disk space, the one that is fittest to lead, and of those the one with the longest log.
  [[nodiscard]] std::optional<MemberId> best_successor() const;

 private:
  struct Mover {
    ConnectionId connection;
    RequestId request;
    MemberId from;
    Instant since;
  };
  struct Peer {
    Incarnation incarnation;
    bool connected = false;
    bool news_since_closed = false;  // then they are of the process that connects next, whatever its directory
    MemberNews news;
  };

  void look_at_clients();
  void note_stalls();
  void record_members();
  [[nodiscard]] raft::Timeline next_timeline() const;
  /// The newest version that every member knows; nothing: one has not said yet.
  [[nodiscard]] std::optional<MachineVersion> version_of_all() const;
  void note_memory_of_others();
  [[nodiscard]] bool stalls_alone();
  [[nodiscard]] bool is_slow_alone();
  void report_full_disk();
  void probe_peers();
  void compare_clocks();
  void hand_over();
  void depart();
  void send_news(MemberId to) const;
  void tell_all() const;

  const TimelineId drawn_timeline_;  // proposed if this member leads a cluster that has none
  Context& context_;
  Proposals& proposals_;
  BackupRecord backup_record_{context_};
  LeaderLatency latency_{context_};
  Instant busy_until_{};  // a leader is not judged while clients flood it or disks hang
  Instant next_slow_warning_{};
  Instant next_disk_report_{};
  bool commit_stalled_ = false;
  CheckpointTurns turns_;
  std::map<MemberId, Peer> peers_;
  std::vector<Mover> movers_;
  std::optional<Instant> shutdown_since_;
  Departure departure_;
  MachineVersion version_proposed_;  ///< in this leadership; zero: none
  Instant leader_since_{};           ///< since when there is this leader
  Instant next_hand_over_{};
  std::optional<Index> stalled_at_;  // the end of the log when the present stall was noticed
  Instant others_stalled_{};         // when no successor had got that far
  std::optional<Instant> stalled_;       ///< when the disk of this member of the leader's zone last stalled, if that was recently
  bool serves_clients_ = true;           ///< what the others were told
  std::optional<Instant> clients_left_;  ///< nothing: some are there
};

}  // namespace conclave::engine
