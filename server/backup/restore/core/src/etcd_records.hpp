#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "conclave/mvcc/limits.hpp"
#include "conclave/mvcc/state_row.hpp"
#include "conclave/restore_core/bolt_reader.hpp"

/// The items in the buckets of an etcd database.
namespace conclave::restore {

/// An mvccpb.KeyValue.
struct VersionView {
  ByteView key;
  ByteView value;
  mvcc::KeyValue::Versions versions;
};
/// Bytes that are no message give an empty key.
[[nodiscard]] VersionView version_in(ByteView record);

/// An item of the bucket "key": one change of one key.
struct ChangeView {
  Revision revision;
  bool is_delete = false;
  ByteView record;
  VersionView version;  ///< a delete has only the key; `etcdutl snapshot restore --bump-revision` leaves an item without even that
};
/// Visits the changes in their order. Errors: corruption, and those of `visit`.
[[nodiscard]] Result<void> scan_changes(const BoltView& file, const std::function<Result<void>(const ChangeView&)>& visit);
/// The revision in a key of the bucket "key", or in a value of the bucket "meta".
[[nodiscard]] Result<Revision> revision_in(ByteView bytes);

/// All items of a small bucket.
[[nodiscard]] Result<std::map<ByteView, ByteView>> items_of(const BoltView& file, ByteView bucket);

/// A lease that begins now. etcd keeps no deadlines on disk, and so starts all leases anew when it restarts, too. `remaining` is
/// the time that was left at etcd's last lease checkpoint, or zero. Both are seconds. Nothing if they are beyond etcd's own limit.
[[nodiscard]] std::optional<mvcc::LeaseRow> lease_of(LeaseId id, std::int64_t ttl, std::int64_t remaining,
                                                     const mvcc::Limits& limits);

/// A key or name in quotes for a message: escaped, and cut if it is long.
[[nodiscard]] std::string quoted_name(ByteView name);
/// too_large, with what exceeds the limit and what to do about it in etcd.
[[nodiscard]] Unexpected beyond_limit(const std::string& what, std::size_t limit, const std::string& advice);

}  // namespace conclave::restore
