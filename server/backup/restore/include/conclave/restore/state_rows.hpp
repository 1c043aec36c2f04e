#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/member_list.hpp"
#include "conclave/codec/snapshot_codec.hpp"
#include "conclave/mvcc/state_row.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::restore {

/// Gives all rows of one state, in the order of a snapshot, and the same ones at each call.
using StateRows = std::function<Result<void>(const codec::SnapshotReader::OnRow&)>;

/// What one pass over the rows finds. History and sessions do not count.
struct StateTotals {
  std::uint64_t digest = 0;  ///< tells states apart; it guards against mistakes, not against forgery
  std::uint64_t keys = 0, leases = 0, users = 0, roles = 0, quotas = 0;
  bool access_control = false;

  [[nodiscard]] Result<void> add(codec::Table table, ByteView key, ByteView value);
};

/// The moments that a continuous backup can restore. Times are milliseconds since 1970.
struct BackupSpan {
  std::int64_t first_millis = 0;
  std::int64_t last_millis = 0;
  Revision first_revision;
};

/// The state from which a new cluster is created.
struct RestoredState {
  mvcc::MetaRow meta;
  ClusterId cluster;  ///< where it comes from
  StateRows rows;
  TimelineId timeline{};                            ///< likewise; zero: the source does not say
  std::optional<raft::ClusterSettings> settings{};  ///< nothing: the source does not hold them
  std::optional<std::int64_t> millis{};             ///< since 1970: the time of the state, if the source records it
  std::optional<BackupSpan> span{};                 ///< of a continuous backup
  std::vector<std::string> warnings{};              ///< for the operator: why this may not be the state that was asked for
  std::optional<StateTotals> totals{};              ///< of `rows`, where the source has found them on the way
  std::optional<std::uint64_t> imported_bytes{};    ///< only if it comes from etcd's format: what it counts for in the quota
  std::string damage{};                 ///< with Reading::salvage: the damaged file, beyond which the backup may have later writes
  std::vector<ListedMember> members{};  ///< the last that a continuous backup has recorded; empty: not known
  std::vector<std::string> awaited{};   ///< the names of those that had never connected

  [[nodiscard]] bool is_imported() const { return imported_bytes.has_value(); }
};

[[nodiscard]] Result<StateTotals> totals_of(const RestoredState& state);

/// `state` with another row of scalars, in which every earlier revision is compacted.
[[nodiscard]] RestoredState without_history(RestoredState state, const mvcc::MetaRow& meta);

}  // namespace conclave::restore
