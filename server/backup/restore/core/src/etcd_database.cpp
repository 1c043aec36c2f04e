#include "conclave/restore_core/etcd_database.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "conclave/mvcc/machine.hpp"
#include "etcd_access.hpp"
#include "etcd_records.hpp"
#include "proto_view.hpp"

namespace conclave::restore {
namespace {

constexpr auto known_buckets = std::to_array<ByteView>(
    {"alarm", "auth", "authRoles", "authUsers", "cluster", "conclave", "key", "lease", "members", "members_removed", "meta"});
/// Databases before 3.6 do not state their version.
constexpr auto known_storage_versions = std::to_array<ByteView>({"3.4.0", "3.5.0", "3.6.0", "3.7.0"});

Result<void> read_meta_bucket(EtcdDatabaseView& database) {
  if (!database.file.buckets().contains("key") || !database.file.buckets().contains("meta"))
    return fail(Errc::unsupported, "the file is a bbolt database, but not one of etcd: it lacks the bucket 'key' or 'meta'");
  const auto items = items_of(database.file, "meta");
  if (!items) return fail(items.error());
  for (const auto& [name, value] : *items) {
    if (name == "storageVersion" && std::ranges::count(known_storage_versions, value) == 0)
      return fail(Errc::version_mismatch, "etcd's storage version " + quoted_name(value) + " is not supported; upgrade conclave");
    if (name == "consistent_index") {
      const auto index = codec::number_of(value);
      if (!index) return fail(Errc::corruption, "the consistent index is damaged");
      database.consistent_index = *index;
    }
    if (name == "conclaveIndex") {
      const auto index = codec::number_of(value);
      if (!index || *index > std::uint64_t{1} << 62) return fail(Errc::corruption, "the log index of conclave's export is damaged");
      database.meta.applied = Index(*index);
    }
    // A compaction that is only scheduled may have removed any part of its versions already.
    if (name == "finishedCompactRev" || name == "scheduledCompactRev") {
      const auto revision = revision_in(value);
      if (!revision) return fail(revision.error());
      database.meta.compacted = std::max(database.meta.compacted, *revision);
    }
  }
  database.meta.revision = std::max(database.meta.compacted, Revision(1));
  // conclave's export names the revision after its own, which its cluster may have used for a write that the file lacks.
  const bool is_export = !database.meta.applied.is_zero() && database.consistent_index == 0;
  if (is_export && database.meta.revision > Revision(1)) database.meta.gap.begin = database.meta.revision;
  return {};
}

/// Members make lease ids from the log index, so it must not fall below that of an export, which `meta.applied` holds so far.
Index first_index_of(const mvcc::MetaRow& meta) { return Index(meta.applied.value() + meta.revision.value()); }

Result<void> read_lease_bucket(EtcdDatabaseView& database, const mvcc::Limits& limits) {
  return database.file.scan("lease", [&](ByteView key, ByteView value) -> Result<void> {
    const auto fields = ProtoView::parse(value);
    const auto lease =
        fields ? lease_of(LeaseId(fields->number(1)), fields->signed_number(2), fields->signed_number(3), limits) : std::nullopt;
    if (!lease || key != codec::sortable(lease->id.value()))
      return fail(Errc::corruption, "lease " + quoted_name(key) + " is damaged");
    database.leases.emplace_hint(database.leases.end(), lease->id, *lease);
    if (database.leases.size() <= limits.leases_max) return {};
    return beyond_limit("the database has " + std::to_string(database.leases.size()) + " leases or more", limits.leases_max,
                        "revoke some");
  });
}

Result<void> check_sizes(const VersionView& version, const mvcc::Limits& limits) {
  const bool key_fits = version.key.size() <= limits.key_bytes_max;
  if (key_fits && version.value.size() <= limits.value_bytes_max) return {};
  const std::string what = "the key " + quoted_name(version.key) + (key_fits ? " has a value of " : " has ") +
                           std::to_string((key_fits ? version.value : version.key).size()) + " bytes at revision " +
                           to_string(version.versions.mod);
  return beyond_limit(what, key_fits ? limits.value_bytes_max : limits.key_bytes_max,
                      "delete or shorten it, write any key, and compact the history up to that write");
}

/// Finds the newest version of each key, and checks everything that becomes history.
class KeyIndexer {
 public:
  KeyIndexer(EtcdDatabaseView& database, const mvcc::Limits& limits) : database_(database), limits_(limits) {}

  Result<void> run() {
    if (auto read = scan_changes(database_.file, [this](const ChangeView& change) { return add(change); }); !read) return read;
    if (!changed_twice_.is_zero())
      database_.warnings.push_back("some transactions changed a key twice, last at revision " + to_string(changed_twice_) +
                                   "; a watch of those revisions gets only the net change");
    for (const auto& [key, newest] : newest_)
      if (!newest.record.empty()) database_.keys.push_back({key, newest.record});
    // The keys lie in a file that another program may overwrite. Quicksort runs out of bounds if their order changes meanwhile.
    std::ranges::stable_sort(database_.keys, {}, &EtcdDatabaseView::Key::key);
    return check_keys();
  }

 private:
  struct Newest {
    ByteView record;  // empty: deleted
    Revision revision;
  };

  Result<void> add(const ChangeView& change) {
    Revision& revision = database_.meta.revision;
    const bool is_history = change.revision > database_.meta.compacted;
    if (change.revision > revision.next() || (is_history && change.record.empty()))
      return fail(Errc::corruption, "revision " + to_string(revision.next()) + " is missing from the history; if etcd works with " +
                                        "this data, compact its history and take another snapshot");
    revision = std::max(revision, change.revision);
    if (change.record.empty()) return {};
    Newest& newest = newest_[change.version.key];
    if (change.revision >= database_.meta.compacted) {
      VersionView version = change.version;
      version.versions.mod = change.revision;
      if (auto fits = check_sizes(version, limits_); !fits) return fits;
      if (newest.revision == change.revision) changed_twice_ = change.revision;
    }
    if (is_history && newest.revision < database_.meta.compacted) {
      if (auto fits = check_sizes(version_in(newest.record), limits_); !fits) return fits;
    }
    newest = {change.is_delete ? ByteView() : change.record, change.revision};
    return {};
  }

  Result<void> check_keys() {
    std::vector<ByteView> without_lease;
    VersionView largest;
    for (const EtcdDatabaseView::Key& key : database_.keys) {
      const VersionView version = version_in(key.record);
      if (auto fits = check_sizes(version, limits_); !fits) return fits;
      if (version.value.size() > largest.value.size()) largest = version;
      database_.data_bytes += version.key.size() + version.value.size() + mvcc::KeyValue::overhead_bytes;
      if (!version.versions.lease.is_zero() && !database_.leases.contains(version.versions.lease)) without_lease.push_back(key.key);
    }
    if (largest.value.size() > mvcc::default_value_bytes)
      database_.warnings.push_back("the key " + quoted_name(largest.key) + " has a value of " +
                                   std::to_string(largest.value.size()) +
                                   " bytes; to write values of that size, raise max-request-bytes");
    if (!without_lease.empty())
      database_.warnings.push_back("keys whose lease does not exist never expire in etcd, and are imported without a lease: " +
                                   quoted_name(without_lease.front()) + ", " + std::to_string(without_lease.size()) + " in all");
    return {};
  }

  EtcdDatabaseView& database_;
  const mvcc::Limits& limits_;
  absl::flat_hash_map<ByteView, Newest> newest_;
  Revision changed_twice_;
};

Result<void> warn_of_other_buckets(EtcdDatabaseView& database) {
  for (const auto& [name, header] : database.file.buckets())
    if (std::ranges::count(known_buckets, name) == 0)
      database.warnings.push_back("the bucket " + quoted_name(name) + " is not one of etcd's, and is not imported");
  return database.file.scan("alarm", [&](ByteView alarm, ByteView) {
    constexpr std::uint64_t corrupt = 2;
    if (const auto fields = ProtoView::parse(alarm); fields && fields->number(2) == corrupt)
      database.warnings.emplace_back("etcd has raised the alarm CORRUPT: its members differ, and this data may be the wrong one");
    return Result<void>();
  });
}

}  // namespace

Result<EtcdDatabaseView> read_etcd_database(ByteView file, const mvcc::Limits& limits) {
  auto bolt = BoltView::open(file);
  if (!bolt) return fail(bolt.error());
  EtcdDatabaseView database{std::move(*bolt)};
  if (auto read = read_meta_bucket(database); !read) return fail(read.error());
  if (auto read = read_lease_bucket(database, limits); !read) return fail(read.error());
  if (auto read = read_access_buckets(database, limits); !read) return fail(read.error());
  if (auto read = KeyIndexer(database, limits).run(); !read) return fail(read.error());
  if (auto read = warn_of_other_buckets(database); !read) return fail(read.error());
  if (database.meta.gap.begin != database.meta.revision) database.meta.gap.begin = database.meta.revision.next();
  database.meta.applied = first_index_of(database.meta);
  database.meta.applied_term = Term(1);
  database.meta.machine_version = mvcc::revision_gap_since;
  database.meta.default_retention = mvcc::DefaultRetention::seven_days;
  return database;
}

Result<Index> etcd_first_index(ByteView file) {
  auto bolt = BoltView::open(file);
  if (!bolt) return fail(bolt.error());
  EtcdDatabaseView database{std::move(*bolt)};
  if (auto read = read_meta_bucket(database); !read) return fail(read.error());
  const auto read = database.file.scan_last_page("key", [&](ByteView key, ByteView) {
    return revision_in(key).transform(
        [&](Revision revision) { database.meta.revision = std::max(database.meta.revision, revision); });
  });
  if (!read) return fail(read.error());
  return first_index_of(database.meta);
}

}  // namespace conclave::restore
