#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/locksmith_core/group_view.hpp"

/// A run takes one action, such as a deploy, through some machines of a group. An operator writes the run. Each machine writes its
/// own result, and the first failure ends the run for all.
namespace conclave::locksmith {

inline constexpr std::size_t action_argument_bytes_max = 4096;

/// An action's name is a file name, and never a path. Errors: invalid_argument.
[[nodiscard]] Result<void> check_action_name(std::string_view name);

/// One call of an executable in the machine's directory of actions.
struct Action {
  RunId run = 0;
  std::string name{};
  std::string argument{};  ///< empty: none
  std::string service{};   ///< the only one to drain; empty: the whole machine
  bool reverts = false;
  bool operator==(const Action&) const = default;
};
/// "deploy 1.4", or "revert of deploy 1.4".
[[nodiscard]] std::string title_of(const Action& action);

struct Run {
  Action action{};
  std::vector<std::string> machines{};  ///< their ids
  bool ignores_windows = false;
  std::string by{};
  WallMillis at = 0;
  std::string cancelled_by{};  ///< if it is not empty, no further machine begins
  bool operator==(const Run&) const = default;
};
/// Errors: invalid_argument.
[[nodiscard]] Result<void> check(const Run& run);
[[nodiscard]] std::string to_json(const Run& run);
/// Nothing for a record without an id.
[[nodiscard]] std::optional<Run> run_from_json(std::string_view text);

/// How far one machine is with a run.
enum class Progress : std::uint8_t {
  unseen,   ///< its daemon has not answered
  waiting,  ///< it has the action, and waits for its turn
  refused,  ///< it cannot run the action
  applying,
  applied,  ///< it has still to pass its checks, or its trial
  done,
  revert_due,
  reverting,
  reverted,
  revert_failed,
  kept,  ///< it has regressed, and an operator has accepted it with the change
};
[[nodiscard]] std::string_view name_of(Progress progress);
[[nodiscard]] Progress progress_named(std::string_view name);
/// Whether the machine has the change, or may have a part of it.
[[nodiscard]] bool has_change(Progress progress);

struct RunResult {
  RunId run = 0;
  Progress progress = Progress::unseen;
  std::string failure{};  ///< empty unless this machine has ended the run
  bool operator==(const RunResult&) const = default;
};
[[nodiscard]] std::string to_json(const RunResult& result);
[[nodiscard]] RunResult run_result_from_json(std::string_view text);

/// A group's latest failure. It also ends all earlier runs.
struct RunFailure {
  RunId run = 0;
  std::string detail{};  ///< begins with the machine's name
  bool operator==(const RunFailure&) const = default;
};
/// The texts sort by run, so that a transaction can keep the first failure of the latest run.
[[nodiscard]] std::string encode(const RunFailure& failure);
[[nodiscard]] RunFailure decode_run_failure(std::string_view text);

/// A group's latest run, as it is at one revision.
struct RunView {
  std::optional<Run> run{};
  Revision modified{};  ///< of the run's record
  Revision revision{};
  RunFailure failure{};
  std::map<std::string, RunResult> results{};  ///< by machine; they may belong to earlier runs

  /// Whether further machines may begin.
  [[nodiscard]] bool is_open() const { return run && run->cancelled_by.empty() && failure.run < run->action.run; }
  [[nodiscard]] bool names(std::string_view machine) const;
  [[nodiscard]] Progress progress_of(const std::string& machine) const;
};

enum class RunState : std::uint8_t { running, succeeded, failed, cancelled };
[[nodiscard]] std::string_view name_of(RunState state);

struct RunStatus {
  struct Machine {
    std::string id;
    std::string name;  ///< its host name, or else its id
    Progress progress = Progress::unseen;
    std::string failure{};
  };
  RunState state = RunState::running;
  std::string failure{};
  std::vector<Machine> machines{};
  std::vector<std::string> forgotten{};  ///< the ids of machines that were removed from the group, and no longer count
  /// A machine that is reporting is in the middle of its action or its checks, or has still to revert.
  bool is_busy = false;
  /// The run is open, and some machine has not begun. Another run must not replace it.
  bool has_waiters = false;
};
/// `runs` must have a run.
[[nodiscard]] RunStatus run_status(const RunView& runs, const GroupView& group);
/// A dead machine cannot end its run itself. Nothing unless one has the change of this open run, and has regressed.
[[nodiscard]] std::optional<RunFailure> silent_failure(const RunView& runs, const GroupView& group);

/// Why a run must not name this machine, such as "its daemon is older"; empty if it may.
[[nodiscard]] std::string why_no_run(const GroupView& group, std::string_view machine);

}  // namespace conclave::locksmith
