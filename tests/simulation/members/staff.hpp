#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "members/members_oracle.hpp"

namespace conclave::sim {

/// The operators of a cluster: they add, remove, move and upgrade members, bring spares for the dead, and ask again until what they
/// want is done. The machines that they look after may be lost for good, as long as no majority ever is.
class Staff {
 public:
  Staff(EngineCluster& cluster, MembersOracle& oracle, Prng prng) : cluster_(cluster), oracle_(oracle), prng_(prng) {}

  /// Settles what the cluster is to be like, and begins to look after it. Before its start. `old`: with the program of machine
  /// version 1.
  void start(const raft::ClusterSettings& wanted, bool old);
  /// Begins one change of those above.
  void change();
  /// A voter dies with its disk. False: this would not be safe now.
  bool lose_one();
  /// Every member gets the newest program.
  void upgrade_all();
  /// Nobody can tell a removed member so if it does not know where the leader has moved.
  void switch_off_stranded();
  /// Nobody, while nobody leads.
  [[nodiscard]] std::vector<Endpoint> voters() const;
  /// Why the cluster is not as it should be; empty: it is.
  [[nodiscard]] std::string trouble() const;

 private:
  struct Newcomer {
    std::string name;
    bool standby = false;
  };

  [[nodiscard]] const EngineNode* settled_leader() const;
  void look_after();
  void finish_something(const EngineNode& leader);
  [[nodiscard]] bool finish_joins(const EngineNode& leader);
  [[nodiscard]] bool finish_moves(const EngineNode& leader);
  [[nodiscard]] bool finish_removals(const EngineNode& leader);
  void join(const raft::Membership& now, bool standby);
  void remove_one(const EngineNode& leader);
  void move_one(const raft::Membership& now);
  void move_the_expected();
  void restart_at(EngineNode& mover, const std::string& address);
  void upgrade_one(const raft::Membership& now);
  void upgrade(EngineNode& node);
  [[nodiscard]] bool is_busy(const raft::Membership& now) const;
  [[nodiscard]] EngineNode& node(MemberId id) const { return *cluster_.shared().nodes.at(id); }

  EngineCluster& cluster_;
  MembersOracle& oracle_;
  Prng prng_;
  raft::ClusterSettings wanted_;
  std::map<MemberId, Newcomer> joining_;
  std::map<MemberId, std::string> moving_;  // and where to
  std::uint64_t named_ = 0;
  int looks_unsettled_ = 0;  // in a row
};

}  // namespace conclave::sim
