#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "conclave/codec/row_codec.hpp"
#include "conclave/mvcc/limits.hpp"
#include "conclave/restore_core/bolt_reader.hpp"

namespace conclave::restore {

/// The content of an etcd database, verified and ready to become a state of conclave. Keys and values stay in the file, which must
/// outlive this; the index takes 32 bytes for each key, and about three times that while it is built.
struct EtcdDatabaseView {
  struct Key {
    ByteView key;
    ByteView record;  ///< an encoded mvccpb.KeyValue
  };

  BoltView file;
  /// Its log index follows from its revision, so that members of etcd that hold the same data give the same state.
  mvcc::MetaRow meta{};
  std::uint64_t consistent_index = 0;  ///< the last entry of etcd's log that the database is known to contain
  std::vector<Key> keys{};             ///< those that exist now, sorted
  std::uint64_t data_bytes = 0;        ///< of `keys`, as the quota counts them
  std::map<LeaseId, mvcc::LeaseRow> leases{};
  std::map<std::string, mvcc::AccessRow> access{};  ///< by mvcc::name_of()
  std::vector<std::string> warnings{};              ///< for the operator
};

/// `file` has no trailing checksum. Errors: corruption; version_mismatch (a newer etcd); too_large, which names what exceeds
/// `limits`.
[[nodiscard]] Result<EtcdDatabaseView> read_etcd_database(ByteView file, const mvcc::Limits& limits);

/// The log index in EtcdDatabaseView::meta, found without reading the keys.
[[nodiscard]] Result<Index> etcd_first_index(ByteView file);

using OnEtcdRow = std::function<Result<void>(codec::Table table, ByteView key, ByteView value)>;
enum class WithHistory : bool { no, yes };
/// Passes the rows of the state to `on_row` in the order of a snapshot, up to its first error.
[[nodiscard]] Result<void> give_rows(const EtcdDatabaseView& database, WithHistory history, const OnEtcdRow& on_row);

}  // namespace conclave::restore
