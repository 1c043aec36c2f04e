#pragma once

#include <string>

#include "conclave/base/time.hpp"
#include "conclave/rollout/release.hpp"

namespace conclave::rollout {

/// Pods that run but have no quorum are left alone for this long, since the quorum may come back by itself.
inline constexpr Duration outage_grace = seconds(30);

struct RestartStep {
  std::string pod;   ///< the pod to replace now; empty: none
  std::string text;  ///< what happens, or what the update waits for; empty if no pod is outdated
};

struct RestartContext {
  bool allow_downtime = false;
  std::string previous{};  ///< the pod that was replaced last
  Duration outage{};       ///< for how long pods have been outdated and none was ready
};

/// The next step of a rolling update. A member that serves goes down only by the rules of member_downtime.hpp, the leader last.
[[nodiscard]] RestartStep next_restart(const Observation& seen, const RestartContext& context);

}  // namespace conclave::rollout
