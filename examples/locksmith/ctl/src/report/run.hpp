#pragma once

#include <string>
#include <vector>

#include "conclave/locksmith_core/run.hpp"
#include "report/json.hpp"

/// A run, for `status` and for `run --wait`.
namespace conclave::locksmith::report {

/// Lines in the form of the head of status_text(). A run that has succeeded takes one.
[[nodiscard]] std::string run_text(const Run& run, const RunStatus& status, WallMillis now, const Look& look);
[[nodiscard]] Json json_of(const Run& run, const RunStatus& status);

/// "web-1, web-2 (revert-failed)", without leaving any out. Empty if no machine has the change.
[[nodiscard]] std::string changed_machines_text(const RunStatus& status);

/// Where one machine is in a run.
struct RunPosition {
  std::string id;
  std::string name;
  std::string text;        ///< such as "applied, checking"; empty if the run has ended without this machine
  bool is_busy = false;    ///< it is reporting, and holds a slot for the run or has still to revert
  bool is_moving = false;  ///< it is busy, and nothing holds it up
};
[[nodiscard]] std::vector<RunPosition> run_positions(const Run& run, const RunStatus& status, const GroupView& group,
                                                     WallMillis now);

}  // namespace conclave::locksmith::report
