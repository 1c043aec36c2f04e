#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/advice/report.hpp"
#include "conclave/lifecycle_core/newest_copy.hpp"

/// What is wrong with a cluster, and the one step that comes next. Pure: the caller probes the members and reads the backup.
namespace conclave::lifecycle {

/// Everything that one member or tool can see.
struct Survey {
  std::vector<PeerAnswer> answers;       ///< one for each member that is known, the caller last
  std::vector<std::string> listed{};     ///< the names in --members: the voters, if no member with data says otherwise
  std::vector<std::string> members{};    ///< the names in the caller's membership
  std::vector<StateCopy> stored{};       ///< snapshot files and backups; the newest timeline of --backup-to comes last
  std::string backup_problem{};          ///< why a backup may hold writes that `stored` does not show; empty: none can
  std::vector<std::string> vacant{};     ///< those of `members` that were added or replaced, and have not joined yet
  bool backup_is_forked = false;         ///< two of its timelines were written side by side, so that a restore refuses
  std::vector<ListedMember> recorded{};  ///< the members that the newest copy names; empty: not known
  std::vector<ListedMember> reached{};   ///< the names and addresses that have responded, the caller's included
  Lineage keep{};                        ///< the history that an operator has chosen; all zero: none
  std::size_t voters = 0;                ///< how many of `members` vote, or will once they have caught up
  std::size_t former_voters = 0;         ///< as in the caller's raft::Timeline
  std::string backup_moved_to{};         ///< where the last of `stored` says that the backup goes on; empty: it does not
};

/// Stands among the names of members in Diagnosis::unseen.
inline constexpr std::string_view the_backup = "the backup";

struct Diagnosis {
  using Step = advice::Step;
  Step step = Step::none;
  std::vector<StateCopy> copies{};
  std::optional<StateCopy> newest{};
  std::string leader{};  ///< of the newest copy's history; empty: it has none
  std::string problem{};
  std::vector<std::string> targets{};
  std::string loses{};  ///< what the step gives up; empty: nothing
  std::vector<advice::Choice> choices{};

  // Only with a leader.
  std::vector<std::string> retired{};  ///< silent, and no longer part of the cluster
  std::size_t missing_voters = 0;      ///< as in advice::Report

  // Only for `recover`.
  std::vector<std::string> unseen{};  ///< what may hold a newer copy: silent members, and `the_backup`
  int election_timeouts = 0;          ///< how long this diagnosis must last before anybody acts on it
  std::string doubt{};       ///< why only an operator may decide; empty: no old quorum can exist, and no copy is unseen or given up
  std::uint32_t voters = 0;  ///< how many the recovered cluster should get again
};
[[nodiscard]] Diagnosis diagnose(const Survey& survey);

/// Identifies what an operator accepts. It is the same in the surveys of all members that agree.
[[nodiscard]] std::string plan_of(const Survey& survey, const Diagnosis& diagnosis);
/// The Survey::keep of a plan.
[[nodiscard]] Lineage kept_by(std::string_view plan);

/// Why a recovery of `history` is forbidden, or empty: its backup has grown between two values of Survey::stored. Only a leader
/// with a quorum adds entries to a backup, whether or not its members can be reached.
[[nodiscard]] std::string growth_of_backup(const StateCopy& history, std::span<const StateCopy> earlier,
                                           std::span<const StateCopy> later);

/// Who wants a recovery, which decides what it may give up.
struct RecoveryOrder {
  enum class Origin : std::uint8_t {
    flag,      ///< --recover-from and conclave-restore: silent members
    command,   ///< conclavectl recover: what the operator has seen named in `accepted`
    deadline,  ///< --recover-after: nothing
  };
  Origin origin = Origin::flag;
  std::vector<std::string> accepted{};  ///< of Diagnosis::unseen
  ClusterId history{};                  ///< of the newest copy that the operator has seen; zero: any
  Lineage keep{};                       ///< as in Survey
};
struct RecoveryVerdict {
  enum class Kind : std::uint8_t {
    refuse,   ///< a recovery at this member is needless, or would lose more than another
    wait,     ///< it is not known yet
    proceed,  ///< from `source`, once this verdict has lasted for Diagnosis::election_timeouts
  };
  Kind kind = Kind::wait;
  std::string reason;
  StateCopy source{};
  /// With `wait`: the time until now still counts. Otherwise a member that keeps restarting would prevent every recovery.
  bool keeps_time = false;
};
/// Whether the member `self` may found the successor. `survey` is its own, and `diagnosis` that of `survey`.
[[nodiscard]] RecoveryVerdict judge_recovery(const Survey& survey, const Diagnosis& diagnosis, const std::string& self,
                                             const RecoveryOrder& order);

}  // namespace conclave::lifecycle
