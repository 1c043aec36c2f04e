#pragma once

#include <string>

#include "conclave/engine/event.hpp"
#include "conclave/engine/next_step.hpp"
#include "context.hpp"
#include "membership_keeper.hpp"

namespace conclave::engine {

/// On the leader, moves the membership towards the cluster settings, one step at a time.
class MembershipReconciler {
 public:
  MembershipReconciler(Context& context, MembershipKeeper& members, Leadership& leadership)
      : context_(context), members_(members), leadership_(leadership), checked_(context.now) {}

  void tick();

  // --- On the leader only
  /// For the operator: what the leader does or waits for.
  [[nodiscard]] const std::string& step() const { return step_; }
  [[nodiscard]] const std::vector<AlarmId>& alarms() const { return alarms_; }

 private:
  void note_alarms(const ClusterSeen& cluster);
  void execute(const NextStep& step);

  Context& context_;
  MembershipKeeper& members_;
  Leadership& leadership_;
  Instant checked_;
  Duration leading_{};
  Duration short_of_voters_{};
  std::optional<RollCall> roll_call_;  // for the change that is due
  Index roll_call_membership_;         // that change follows from the membership at this index
  std::string step_;
  std::vector<AlarmId> alarms_;
};

}  // namespace conclave::engine
