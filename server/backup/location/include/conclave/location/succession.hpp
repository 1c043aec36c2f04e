#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/backup/history.hpp"
#include "conclave/evidence/backup_choice.hpp"
#include "conclave/location/location.hpp"

/// One backup location through several timelines. A cluster that replaces the one whose backup a location holds writes to
/// LOCATION/timeline-ID, and announces that with a file in LOCATION:
///
///     successor-NUMBER-TIMELINE-INDEX   NUMBER counts from 1; the backup before it then ended at log entry INDEX
///
/// From version 0.4 on, the second line of that file is the successor's history (encode_copy()).
/// A folder LOCATION/cluster-ID, which version 0.4 proposed for a restored cluster, is a location with successor files of its own.
/// All functions here look into such folders too.
namespace conclave::location {

inline constexpr std::string_view successor_prefix = "successor-";
/// With a cluster's id, names a file which says that this cluster was restored and has writes that the backup beside the file
/// lacks.
inline constexpr std::string_view restored_prefix = "restored-as-cluster-";

/// The highest log index in the names of a backup's files; nothing: it has no files.
[[nodiscard]] Result<std::optional<Index>> newest_index_in(Location& store);

struct Timelines {
  std::string location;
  /// Oldest first, and never empty. A copy has its place, and as much of its history as the successor file has.
  std::vector<evidence::BackupTimeline> all{};
  std::string conflict{};    ///< with the remedy, if two timelines overlap, so that only an operator can tell which one counts
  bool can_reclaim = false;  ///< the conflict lies in successor files

  [[nodiscard]] const std::string& newest_place() const { return all.back().copy.place; }
};
/// Needs no key. `over` as in open_location().
[[nodiscard]] Result<Timelines> timelines_at(const std::string& location, const std::string& endpoint,
                                             const std::atomic<bool>* over = nullptr);

/// The location that `place` belongs to, judged by its name: `place` itself unless it ends in /timeline-ID.
[[nodiscard]] std::string location_of_place(const std::string& place);

/// The histories that the successor files have, with their places. Needs no key. `over` as in open_location().
[[nodiscard]] Result<std::vector<StateCopy>> announced_successors(const std::string& location, const std::string& endpoint,
                                                                  const std::atomic<bool>* over = nullptr);

/// The place of this timeline's backup, or key_not_found. `over` as in open_location().
[[nodiscard]] Result<std::string> place_of(TimelineId timeline, const std::string& location, const std::string& endpoint,
                                           const std::atomic<bool>* over);

/// The place of the newest timeline's backup: `location` itself, or a place below it. Errors beside the location's: wrong_cluster
/// if an earlier timeline went on writing beside its successor, so that only an operator can tell which one counts.
[[nodiscard]] Result<std::string> newest_location(const std::string& location, const std::string& endpoint);

/// The successor files of a location, as one timeline sees them.
struct SuccessorFiles {
  std::string own{};                  ///< empty: none names the timeline
  std::vector<std::string> rivals{};  ///< of other timelines that do not precede it, oldest first
};
[[nodiscard]] SuccessorFiles successor_files_of(TimelineId timeline, std::span<const FileInfo> files);

/// Undoes continue_at() for a cluster that is given up for its parent, so that a restore gives the parent's state again. The
/// cluster's own backup stays, and a succession that another one follows does too.
[[nodiscard]] Result<void> revoke_succession(const std::string& location, const std::string& endpoint, const HistoryId& self);

/// The opposite, for a parent that is given up for `successor`: whatever the parent has written beside it no longer makes a restore
/// refuse. It can be repeated.
[[nodiscard]] Result<void> confirm_succession(const std::string& location, const std::string& endpoint, TimelineId successor);

/// Makes a restore give the state of `self`, which has its backup there: revokes all later successions, or if there are none,
/// confirms its own and all before it. The other timelines' backups stay.
[[nodiscard]] Result<void> reclaim(const std::string& location, const std::string& endpoint, const HistoryId& self);

/// Where the cluster with this history keeps its backup. It becomes the successor if evidence::may_continue() allows
/// it. Otherwise the result is `location`, and another's backup there is marked as restored: it may be that of an earlier ancestor.
/// `over` as in open_location().
[[nodiscard]] Result<std::string> continue_at(const std::string& location, const std::string& endpoint, const History& history,
                                              const std::atomic<bool>* over);

}  // namespace conclave::location
