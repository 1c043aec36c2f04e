#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/advice/plan.hpp"
#include "conclave/advice/report.hpp"
#include "conclave/doctor/findings.hpp"

/// What is wrong with a cluster, the one step that comes next, and who may take it. The doctor, `conclavectl recover`,
/// --recover-after, --recover-from and conclave-restore all decide with these functions.
namespace conclave::doctor {

/// Stands among the names of members in Diagnosis::unseen.
inline constexpr std::string_view the_backup = "the backup";

struct Diagnosis {
  using Step = advice::Step;
  /// A history that the operator may keep instead.
  struct Choice {
    std::string member;  ///< that has it
    std::vector<Loss> losses;
  };

  Step step = Step::none;
  std::vector<StateCopy> copies{};
  std::optional<StateCopy> newest{};
  std::string leader{};  ///< of the newest copy's history; empty: it has none
  std::vector<Finding> findings{};
  Names targets{};
  std::vector<Loss> losses{};  ///< by the step; a recovery also loses whatever is newer than the newest copy
  std::vector<Choice> choices{};

  // Only with a leader.
  Names retired{};                 ///< silent, and no longer part of the cluster
  std::size_t missing_voters = 0;  ///< as in advice::Report

  // Only for `recover`.
  Names unseen{};               ///< what may hold a newer copy: silent members, and `the_backup`
  int election_timeouts = 0;    ///< how long this diagnosis must last before anybody acts on it
  bool needs_operator = false;  ///< an old quorum may exist, or a copy is unseen or given up
  std::uint32_t voters = 0;     ///< how many the recovered cluster should get again
};
[[nodiscard]] Diagnosis diagnose(const Survey& survey);

/// It is the same in the surveys of all members that agree. Nothing: there is no copy.
[[nodiscard]] std::optional<advice::Plan> plan_of(const Survey& survey, const Diagnosis& diagnosis);

/// Forbids a recovery of `history` if its backup has grown between two values of Survey::stored. Only a leader with a quorum adds
/// entries to a backup, whether or not its members can be reached.
[[nodiscard]] std::optional<Finding> growth_of_backup(HistoryId history, std::span<const StateCopy> earlier,
                                                      std::span<const StateCopy> later);

/// Who wants a recovery, which decides what it may give up.
struct RecoveryOrder {
  enum class Origin : std::uint8_t {
    flag,      ///< --recover-from and conclave-restore: silent members
    command,   ///< conclavectl recover: what the operator has seen named in `accepted`
    deadline,  ///< --recover-after: nothing
  };
  Origin origin = Origin::flag;
  Names accepted{};                    ///< of Diagnosis::unseen
  std::optional<ClusterId> cluster{};  ///< of the newest copy that the operator has seen
  std::optional<HistoryId> keep{};     ///< as in Survey
};
struct RecoveryVerdict {
  enum class Kind : std::uint8_t {
    refuse,   ///< a recovery at this member is needless, or would lose more than another
    wait,     ///< it is not known yet
    proceed,  ///< from `source`, once this verdict has lasted for Diagnosis::election_timeouts
  };
  Kind kind = Kind::wait;
  std::vector<Finding> reasons{};  ///< unless it proceeds
  StateCopy source{};
  /// With `wait`: the time until now still counts. Otherwise a member that keeps restarting would prevent every recovery.
  bool keeps_time = false;
};
/// Whether the member `self` may found the successor. `survey` is its own, and `diagnosis` that of `survey`.
[[nodiscard]] RecoveryVerdict judge_recovery(const Survey& survey, const Diagnosis& diagnosis, const std::string& self,
                                             const RecoveryOrder& order);

}  // namespace conclave::doctor
