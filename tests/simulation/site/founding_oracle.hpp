#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "conclave/restore/survivor.hpp"
#include "core/machine_check.hpp"
#include "engine/sim_storage.hpp"
#include "raft/raft_oracle.hpp"

namespace conclave::sim {

/// A key that is written once, with its own name as the value.
struct KeptKey {
  std::string key;
  Revision revision;
};

struct ClusterLife;

/// A state that a cluster can begin with.
struct SavedState {
  restore::Survivor data;
  const ClusterLife* life = nullptr;
  std::vector<KeptKey> keys{};
};

/// What follows from one founding or restore. The simulator tracks it by itself: cluster ids and timelines are what is tested.
struct ClusterLife {
  std::size_t number = 0;
  RaftOracle raft;
  std::map<Index, std::uint64_t> state_hashes;
  std::vector<KeptKey> restored;
  std::vector<KeptKey> acknowledged;
  TimelineId timeline;
  Index committed;
  bool has_committed = false;
  bool may_overlap = false;  ///< the operator restored while directories of another history were left
  const ClusterLife* parent = nullptr;
  ClusterId cluster;
  bool recovered = false;
  bool follows_true_time = false;  ///< its revisions began at a correct clock
  Revision first_revision;

  /// Whether recoveries connect the two histories, and have put this one in the place of `other`.
  [[nodiscard]] bool replaces(const ClusterLife& other) const;
};

/// A data directory that belongs to a cluster.
struct DataDirectory {
  ClusterId cluster;
  ClusterLife* life = nullptr;
  std::unique_ptr<SimStorage> storage;
  bool rejoining = false;  ///< it came through the log and does not vote yet
  MemberId member{};
  Incarnation incarnation{};
  std::string rival_note{};
  bool damaged = false;
  bool is_clone = false;        ///< Raft's rules are about the original
  bool knows_replaced = false;  ///< its member has had the time to record that

  [[nodiscard]] const raft::Membership& newest_membership() const { return storage->newest_membership(); }
};
[[nodiscard]] SavedState save_state(const DataDirectory& directory, const mvcc::Machine& machine,
                                    const raft::Membership& membership);
/// With every flushed entry.
[[nodiscard]] SavedState read_state(const DataDirectory& directory, const engine::BatchCodec& batches);

/// The rules about histories. Every function throws Violation with the rule that does not hold.
class FoundingOracle {
 public:
  /// How far one process's state has been compared with its history.
  struct Progress {
    std::size_t restored = 0;
    std::size_t acknowledged = 0;
  };

  /// `from` is null for an empty cluster.
  ClusterLife& begin(const SavedState* from);
  /// After each pass of an engine.
  void saw_member(ClusterLife& life, const engine::Config& config, const engine::Engine& engine, Progress& progress);
  void saw_connection(engine::ConnectionId connection, const DataDirectory& at) { connections_[connection] = &at; }
  /// Returns the history that has acknowledged the write.
  const ClusterLife& saw_acknowledgement(engine::ConnectionId connection, KeptKey written);

  /// The latest history with this id; null: there is none.
  [[nodiscard]] ClusterLife* find(ClusterId cluster);
  /// The history that committed last; null: none has.
  [[nodiscard]] const ClusterLife* serving() const { return serving_; }
  [[nodiscard]] const std::deque<ClusterLife>& lives() const { return lives_; }
  /// From now on any two histories may both commit, as after a recovery behind a cut.
  void allow_overlaps() { allows_overlaps_ = true; }

 private:
  void check_timeline(ClusterLife& life, const std::string& member, TimelineId timeline);
  void check_commit(ClusterLife& life, Index committed);

  std::deque<ClusterLife> lives_;
  std::map<engine::ConnectionId, const DataDirectory*> connections_;
  const ClusterLife* serving_ = nullptr;
  bool allows_overlaps_ = false;
  MachineCheck machine_check_;
};

}  // namespace conclave::sim
