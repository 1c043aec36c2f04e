#pragma once

#include <string>
#include <vector>

#include "zones/fleet.hpp"

namespace conclave::sim::zones {

/// The operator: decides on the cluster settings, deploys the hosts that they need, and applies them until they are in force.
class Planner {
 public:
  /// With `declares` the settings name the members; without, they give the number of voters.
  Planner(EngineCluster& cluster, Fleet& fleet, bool declares);

  /// Founds a cluster of so many voters. Before the cluster starts.
  void start(std::size_t voters);
  /// Decides on other settings.
  void change();
  /// A member that is not declared cannot rejoin, even if it still has a vote. Declares it as a spare, as its log advises.
  void declare_if_missing(const std::string& name);
  /// Their version is meaningless.
  [[nodiscard]] const raft::ClusterSettings& wanted() const { return wanted_; }
  [[nodiscard]] bool is_in_force(raft::ClusterSettings settings) const;

 private:
  using Names = std::vector<std::string>;

  void keep_applying();
  void change_declaration();
  void resize(Names& names, std::size_t size);
  void replace_all_voters();
  void drop_leader();
  void shuffle_roles();
  void declare_broken_hosts();
  void deploy(const std::string& name, Role role);
  void deploy_declared();
  /// Working hosts that are not declared, in random order.
  [[nodiscard]] Names undeclared();

  EngineCluster& cluster_;
  Fleet& fleet_;
  bool declares_;
  Prng prng_;
  raft::ClusterSettings wanted_;
};

}  // namespace conclave::sim::zones
