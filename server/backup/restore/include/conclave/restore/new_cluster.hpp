#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "conclave/base/log_sink.hpp"
#include "conclave/engine/initial_members.hpp"
#include "conclave/restore/state_rows.hpp"

namespace conclave::restore {

/// What the backup shows of the clusters that have run since a state.
struct LaterTimelines {
  Revision highest{};   ///< the highest revision that any of them is known to have reached
  TimelineId newest{};  ///< zero: the backup has only its first timeline
};

/// A cluster that begins with a restored state.
struct NewCluster {
  std::string token;
  ClusterId id;
  raft::Membership membership;  ///< with the settings that come back; a record's incarnation, if set, becomes its directory's
  RestoredState state;          ///< only an import keeps its history
  Term first_term{};            ///< of the members, unless the state has a later one
};

/// Restores of one state for the same members share their cluster id, so a forgotten member of an earlier attempt can connect.
/// If they shared their terms too, Raft would take different entries for the same. With terms that follow the clock, the earlier
/// attempt's entries are like those of a deposed leader.
[[nodiscard]] inline Term first_term_at(std::int64_t unix_millis) {
  return Term(unix_millis > 0 ? static_cast<std::uint64_t>(unix_millis) : 0);
}

/// The settings of a cluster that is restored for `members`: without the backup location, and without the declared members unless
/// the declared voters are exactly these. Any other declaration would remove the new members or keep them out.
[[nodiscard]] raft::ClusterSettings settings_for(const std::vector<engine::InitialMember>& members, raft::ClusterSettings old);

/// `founders` are sorted by name. The id is derived from the token, the founders' names and the exact state, so machines that
/// restore the same state one by one get the same cluster, and machines that restore different states refuse each other.
/// The state has an open RevisionGap. The first leader ends it at the timeline's first revision, or later if its clock says so.
/// `margin` is the operator's lower bound for that jump.
[[nodiscard]] Result<NewCluster> plan_cluster(const std::string& token, const std::vector<engine::InitialMember>& founders,
                                              RestoredState source, std::uint64_t margin = 0, const LaterTimelines& later = {});

/// The first membership of a cluster that continues `source` at revision `first`.
[[nodiscard]] Result<raft::Membership> membership_after(const RestoredState& source, Revision first, const std::string& token,
                                                        const std::vector<engine::InitialMember>& founders);

/// Makes the data directory of one founder at `directory`, which is missing or empty and may be a mount point. It becomes a data
/// directory only when it is whole; what an interrupted call left is removed by the next. `log` is thread-safe. Errors:
/// invalid_argument (no founder has that name), already_exists, io_error, and those of the source.
[[nodiscard]] Result<void> write_member(const NewCluster& cluster, const std::string& name, const std::filesystem::path& directory,
                                        LogSink& log);

}  // namespace conclave::restore
