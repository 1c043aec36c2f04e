#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "conclave/evidence/succession.hpp"
#include "conclave/restore/new_cluster.hpp"

/// The clusters that a member founds by itself from an earlier state.
namespace conclave::restore {

/// The cluster that replaces that of `state`. It has the old settings, but declared members only as far as settings_for() allows
/// for `listed`. `millis` is the wall clock, since 1970.
[[nodiscard]] Result<NewCluster> plan_recovery(RestoredState state, const evidence::Succession& succession, std::int64_t millis);

/// The cluster of --restore-from. The other members get the state from this one, so `id` need not follow from it.
/// `founders` has the incarnation of each of them.
[[nodiscard]] Result<NewCluster> plan_restore(RestoredState state, const std::string& token,
                                              const std::vector<ListedMember>& members, ClusterId id,
                                              const raft::Membership& founders);

}  // namespace conclave::restore
