#pragma once

#include <map>
#include <set>

#include "orders/ground_truth.hpp"

namespace conclave::sim::orders {

/// The rules about who serves (docs/concepts/timelines.md). A Violation's text is the rule, a colon, and the details.
class ServingOracle {
 public:
  explicit ServingOracle(const Site& site) : site_(site) {}

  void saw_start(const ListedMachine& machine);
  void saw_stop(const ListedMachine& machine) { processes_.erase(machine.endpoint()); }
  void saw_pass(const ListedMachine& machine);
  void saw_rollback(const ClusterLife& life) { rolled_back_.insert(&life); }
  /// The members have settled after an event, and each of `leaders` has acknowledged a write.
  void saw_settled(const Machines& leaders);

 private:
  /// From a start by the operator to a stop by the operator.
  struct Process {
    Instant began;
    std::map<Endpoint, const ClusterLife*> served_by_peers{};  // when it began
    std::map<const ClusterLife*, Index> backup_ends{};         // when it began; empty if the backup was out of reach
    std::map<Endpoint, const ClusterLife*> expected_by{};      // peers that ran and listed it when it began without data
    bool has_served = false;
  };
  /// A history that serves.
  struct Side {
    const ClusterLife* life = nullptr;
    raft::Membership membership;
    Machines machines;
  };

  void check_first_election(const ListedMachine& machine, const Process& process) const;
  void check_founder(const Side& side) const;
  void check_still_serves(const Side& side, const std::vector<Side>& now) const;
  void check_may_wait(const ListedMachine& machine) const;
  [[nodiscard]] bool expects(const ListedMachine& peer, const ListedMachine& machine) const;
  [[nodiscard]] bool meet(const Side& one, const Side& other) const;
  [[nodiscard]] bool has_quorum(const Side& side, Instant running_since) const;
  [[nodiscard]] bool is_second_founding(const ClusterLife& life) const;
  [[nodiscard]] static bool may_prevail(const Side& winner, const Side& loser);

  const Site& site_;
  std::map<Endpoint, Process> processes_;
  std::map<const ClusterLife*, std::set<Endpoint>> hosts_;  // that have ever served it
  std::set<const ClusterLife*> rolled_back_;
  const ClusterLife* original_ = nullptr;
  std::vector<Side> sides_;
  std::set<std::pair<const ClusterLife*, const ClusterLife*>> served_together_;
  Instant settled_{};
};

}  // namespace conclave::sim::orders
