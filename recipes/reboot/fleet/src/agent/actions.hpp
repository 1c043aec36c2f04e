#pragma once

#include <optional>

#include "conclave/locksmith_fleet/host.hpp"
#include "conclave/locksmith_fleet/registrar.hpp"

namespace conclave::locksmith::fleet {

struct AgentCore;

/// Turns the group's run into a need of this machine, calls its action, and reports the result.
class ActionRunner {
 public:
  explicit ActionRunner(AgentCore& agent) : agent_(agent) {}

  Detached follow();
  /// Reads the run again if the machine is about to apply it.
  Task<Result<bool>> confirm(Call call);
  /// Tells the life if the action that the machine needs has changed.
  void review_need();
  /// Answers todo::Act.
  Detached run(std::optional<Action> action);
  Task<Result<bool>> end_run_of_dead_machine();
  /// Fills in `result` and `failure`.
  void report(LastingReport& report) const;

 private:
  void use(RunView view);
  /// The run that this machine has still to apply; null if there is none.
  [[nodiscard]] const Run* pending() const;
  [[nodiscard]] Need need() const;
  /// Finds out whether the pending run can be applied here. False if that is not known yet.
  Task<bool> answer();
  /// Calls the action once, with its start and its end on the disk.
  Task<Result<bool>> call(Action action);

  AgentCore& agent_;
  RunView runs_;
  RunResult answer_;  ///< to a run that the machine has not begun: `waiting` or `refused`
};

}  // namespace conclave::locksmith::fleet
