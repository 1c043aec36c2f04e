#pragma once

#include <string>
#include <vector>

#include "conclave/restore/new_cluster.hpp"

namespace conclave::restore {

/// What a recovery takes over beside the state.
struct Succession {
  std::string token;
  ClusterId id;                               ///< of the new cluster
  engine::InitialMember self;                 ///< its only voter
  std::vector<engine::InitialMember> listed;  ///< --members
  std::vector<raft::Member> learners{};       ///< members that wait to join, and then need no login for it
  raft::ClusterSettings backup_settings{};    ///< those of the old cluster, for `backup_to` and `backup_endpoint`
  std::string backup_place{};                 ///< this and the next as in raft::Timeline
  std::string loss{};
};

/// The cluster that replaces that of `state`. It has the old settings, but declared members only as far as settings_for() allows
/// for `listed`.
[[nodiscard]] Result<NewCluster> plan_recovery(RestoredState state, const Succession& succession);

}  // namespace conclave::restore
