#include <memory>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "conclave/restore_core/etcd_database.hpp"
#include "etcd_records.hpp"

namespace conclave::restore {
namespace {

/// The sizes at which a member cuts its own history into rows, and a revision into parts (docs/internals/storage.md).
constexpr std::size_t history_row_bytes = std::size_t{12} << 10;
constexpr std::size_t history_part_bytes = std::size_t{1} << 20;

Result<void> give_row(const mvcc::Row& row, const OnEtcdRow& on_row) {
  const codec::RowBytes bytes = codec::encode_row(row);
  return on_row(bytes.table, bytes.key, bytes.value);
}

mvcc::KeyValuePtr key_value_of(ByteView record) {
  if (record.empty()) return nullptr;
  const VersionView version = version_in(record);
  return mvcc::make_key_value(version.key, version.value, version.versions);
}

/// Turns etcd's list of versions into events, which also hold the version that they replace.
class HistoryBuilder {
 public:
  HistoryBuilder(Revision compacted, const OnEtcdRow& on_row) : compacted_(compacted), on_row_(on_row) {}

  Result<void> add(const ChangeView& change) {
    if (change.record.empty()) return {};
    if (change.revision != revision_) {
      if (auto done = end_revision(); !done) return done;
      revision_ = change.revision;
    }
    const ByteView after = change.is_delete ? ByteView() : change.record;
    Newest& newest = newest_[change.version.key];
    if (revision_ >= compacted_) {
      if (newest.revision != revision_) {
        newest.change = changes_.size();
        // Compaction removes what the compacted revision itself replaced, so its events have no previous versions, as in etcd.
        changes_.push_back({change.version.key, revision_ == compacted_ ? ByteView() : newest.record, {}});
      }
      changes_[newest.change].after = after;
    }
    newest.record = after;
    newest.revision = revision_;
    return {};
  }

  Result<void> finish() {
    if (auto done = end_revision(); !done) return done;
    return end_row();
  }

 private:
  struct Newest {
    ByteView record;
    Revision revision;
    std::size_t change = 0;  // in changes_, during that revision
  };
  /// The net effect of one revision on one key. An empty record: the key does not exist.
  struct NetChange {
    ByteView key;
    ByteView before;
    ByteView after;

    [[nodiscard]] std::size_t bytes() const { return key.size() + before.size() + after.size() + mvcc::KeyValue::overhead_bytes; }
  };

  [[nodiscard]] mvcc::Event event_of(const NetChange& change) const {
    const bool is_put = !change.after.empty();
    return {is_put ? mvcc::EventKind::put : mvcc::EventKind::erase, mvcc::EventCause::request,
            is_put ? key_value_of(change.after) : mvcc::make_key_value(change.key, {}, {{}, revision_, 0, {}}),
            key_value_of(change.before)};
  }

  Result<void> end_revision() {
    if (revision_ != compacted_)
      std::erase_if(changes_, [](const NetChange& one) { return one.before.empty() && one.after.empty(); });
    std::size_t total = 0;
    for (const NetChange& change : changes_) total += change.bytes();
    if (row_bytes_ + total > history_row_bytes) {
      if (auto done = end_row(); !done) return done;
    }
    std::uint32_t part = 0;
    for (auto next = changes_.begin(); next != changes_.end(); ++part) {
      mvcc::EventBatch batch{revision_, {}};
      for (; next != changes_.end() && row_bytes_ < history_part_bytes; ++next) {
        batch.events.push_back(event_of(*next));
        row_bytes_ += next->bytes();
      }
      row_.last = revision_;
      row_.part = part;
      row_.batches.push_back(std::make_shared<const mvcc::EventBatch>(std::move(batch)));
      if (total <= history_row_bytes) continue;
      if (auto done = end_row(); !done) return done;
    }
    changes_.clear();
    return {};
  }

  Result<void> end_row() {
    row_bytes_ = 0;
    return row_.batches.empty() ? Result<void>() : give_row(std::exchange(row_, {}), on_row_);
  }

  Revision compacted_;
  const OnEtcdRow& on_row_;
  absl::flat_hash_map<ByteView, Newest> newest_;
  Revision revision_;
  std::vector<NetChange> changes_;
  mvcc::HistoryRow row_;
  std::size_t row_bytes_ = 0;
};

Result<void> give_table(const EtcdDatabaseView& database, codec::Table table, const OnEtcdRow& on_row) {
  switch (table) {
    case codec::Table::keys:
      for (const EtcdDatabaseView::Key& key : database.keys) {
        VersionView version = version_in(key.record);
        if (!database.leases.contains(version.versions.lease)) version.versions.lease = {};
        const std::string row = codec::encode_key_value(codec::KeyRowView{version.versions, version.value});
        if (auto done = on_row(table, key.key, row); !done) return done;
      }
      break;
    case codec::Table::leases:
      for (const auto& [id, lease] : database.leases)
        if (auto done = give_row(lease, on_row); !done) return done;
      break;
    case codec::Table::outcomes: break;
    case codec::Table::history: {
      HistoryBuilder history(database.meta.compacted, on_row);
      if (auto done = scan_changes(database.file, [&](const ChangeView& change) { return history.add(change); }); !done)
        return done;
      return history.finish();
    }
    case codec::Table::meta: return give_row(database.meta, on_row);
    case codec::Table::access:
      for (const auto& [name, row] : database.access)
        if (auto done = give_row(row, on_row); !done) return done;
      break;
  }
  return {};
}

}  // namespace

Result<void> give_rows(const EtcdDatabaseView& database, WithHistory history, const OnEtcdRow& on_row) {
  for (const codec::Table table : mvcc::tables) {
    if (table == codec::Table::history && history == WithHistory::no) continue;
    if (auto done = give_table(database, table, on_row); !done) return done;
  }
  return {};
}

}  // namespace conclave::restore
