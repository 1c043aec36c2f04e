#pragma once

#include <optional>
#include <string>
#include <vector>

#include "conclave/peering/inquiry.hpp"

/// The doctor works in three steps. A SurveyPlan gathers a Survey, diagnose() makes a Diagnosis of it, and wording.hpp puts that
/// into words. All of it is pure: the caller probes the members and reads the backup.
namespace conclave::doctor {

using peering::PeerAnswer;
using Names = std::vector<std::string>;

/// Everything that one member or tool can see.
struct Survey {
  std::vector<PeerAnswer> answers;       ///< one for each member that is known, the caller last
  Names listed{};                        ///< the names in --members: the voters, if no member with data says otherwise
  Names members{};                       ///< the names in the caller's membership
  std::vector<StateCopy> stored{};       ///< snapshot files and backups; the newest timeline of --backup-to comes last
  std::string backup_problem{};          ///< why a backup may hold writes that `stored` does not show; empty: none can
  Names vacant{};                        ///< those of `members` that were added or replaced, and have not joined yet
  bool backup_is_forked = false;         ///< two of its timelines were written side by side, so that a restore refuses
  std::vector<ListedMember> recorded{};  ///< the members that the newest copy names; empty: not known
  std::vector<ListedMember> reached{};   ///< the names and addresses that have responded, the caller's included
  std::optional<HistoryId> keep{};       ///< the history that an operator has chosen
  std::size_t voters = 0;                ///< how many of `members` vote, or will once they have caught up
  std::size_t former_voters = 0;         ///< as in the caller's raft::Timeline
  std::string backup_moved_to{};         ///< where the last of `stored` says that the backup goes on; empty: it does not
};

}  // namespace conclave::doctor
