#pragma once

#include <span>
#include <string>
#include <vector>

#include "conclave/engine/start_plan.hpp"
#include "conclave/restore/new_cluster.hpp"
#include "conclave/restore/survivor.hpp"

/// The decisions of conclaved --recover-from, which restores a cluster from a survivor without an operator who reads the result.
namespace conclave::restore {

struct RecoveryVerdict {
  enum class Kind : std::uint8_t {
    refuse,   ///< a recovery from this member is needless or would lose more than another
    wait,     ///< it is not known yet
    proceed,  ///< once this verdict has lasted for `election_timeouts`
  };
  Kind kind = Kind::wait;
  std::string reason;
  int election_timeouts = 0;
};

/// `answers` are from inquiries at the peer addresses of the listed and the known members, `others` from ask_members().
[[nodiscard]] RecoveryVerdict judge_recovery(const Survivor& survivor, std::span<const engine::PeerAnswer> answers,
                                             std::span<const OtherMember> others);

/// The cluster that replaces the survivor's. Its only member is `self`; those of `listed` are to join it. It has all of the old
/// settings, but declared members only as far as settings_for() allows for `listed`.
[[nodiscard]] Result<NewCluster> plan_recovery(Survivor survivor, const engine::InitialMember& self,
                                               const std::vector<engine::InitialMember>& listed, ClusterId id);

}  // namespace conclave::restore
