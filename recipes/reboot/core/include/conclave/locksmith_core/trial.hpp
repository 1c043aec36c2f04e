#pragma once

#include <map>
#include <string>

#include "conclave/locksmith_core/group_view.hpp"

namespace conclave::locksmith {

/// The first machine of a rollout goes alone, and the others wait until it has worked for the policy's `trial`. A trial covers the
/// needs of its own rollout that are older than its start. This type answers for one view, and must not outlive it.
class Trials {
 public:
  Trials(const GroupView& view, WallMillis now);

  /// Whether the claim's change has been tried, or needs no trial. If not, its machine goes first.
  [[nodiscard]] bool covers(const Claim& claim) const;
  /// The machine whose turn or trial the claim must wait for; null if there is none.
  [[nodiscard]] const MachineView* awaited_by(const Claim& claim) const;

 private:
  const GroupView& view_;
  std::map<RunId, WallMillis> passed_;             ///< the start of each rollout's latest trial that was passed
  std::map<RunId, const MachineView*> under_way_;  ///< the first machine of each rollout, from its grant until the end of its trial
};

/// Whether the machine has released its slot, and has not passed its trial yet. A daemon that was stopped on purpose may only be
/// restarting, so its trial counts until the time at which it would have ended.
[[nodiscard]] bool is_on_trial(const MachineView& machine, WallMillis now);
/// "waiting for the trial of web-1"
[[nodiscard]] std::string explain_trial(const MachineView& awaited);

}  // namespace conclave::locksmith
