#include "conclave/backup/copy_check.hpp"

#include <variant>

#include "conclave/codec/snapshot_codec.hpp"

namespace conclave::backup {

/// As a member bounds it that receives a snapshot.
constexpr std::uint64_t copied_row_bytes_max = 64 << 20;

struct CopyCheck::Parts {
  codec::SnapshotReader reader{copied_row_bytes_max};
  CopyTotals totals;
  bool has_meta = false;

  Result<void> count(codec::Table table, ByteView key, ByteView value) {
    const auto row = codec::decode_row(table, key, value);
    if (!row) return fail(row.error());
    if (const auto* kv = std::get_if<mvcc::KeyRow>(&*row)) {
      ++totals.keys;
      totals.data_bytes += kv->kv->key().size() + kv->kv->value().size();
    } else if (const auto* lease = std::get_if<mvcc::LeaseRow>(&*row)) {
      ++(lease->session ? totals.sessions : totals.leases);
    } else if (const auto* meta = std::get_if<mvcc::MetaRow>(&*row)) {
      has_meta = true;
      totals.revision = meta->revision;
      totals.compacted = meta->compacted;
      totals.index = meta->applied;
      totals.term = meta->applied_term;
    }
    return {};
  }
};

CopyCheck::CopyCheck() : parts_(std::make_unique<Parts>()) {}
CopyCheck::~CopyCheck() = default;
CopyCheck::CopyCheck(CopyCheck&&) noexcept = default;
CopyCheck& CopyCheck::operator=(CopyCheck&&) noexcept = default;

Result<void> CopyCheck::feed(ByteView data) {
  return parts_->reader.feed(data,
                             [this](codec::Table table, ByteView key, ByteView value) { return parts_->count(table, key, value); });
}

Result<CopyTotals> CopyCheck::finish() const {
  if (!parts_->reader.complete() || !parts_->has_meta) return fail(Errc::corruption, "the snapshot data is truncated");
  return parts_->totals;
}

Labels labels_of(const CopyTotals& totals) {
  return {{"revision", to_string(totals.revision)},  {"compacted", to_string(totals.compacted)},
          {"index", to_string(totals.index)},        {"term", to_string(totals.term)},
          {"keys", std::to_string(totals.keys)},     {"data_bytes", std::to_string(totals.data_bytes)},
          {"leases", std::to_string(totals.leases)}, {"sessions", std::to_string(totals.sessions)}};
}

CopyTotals totals_in(const Labels& labels) {
  CopyTotals totals;
  totals.revision = Revision(number_in(labels, "revision"));
  totals.compacted = Revision(number_in(labels, "compacted"));
  totals.index = Index(number_in(labels, "index"));
  totals.term = Term(number_in(labels, "term"));
  totals.keys = number_in(labels, "keys");
  totals.data_bytes = number_in(labels, "data_bytes");
  totals.leases = number_in(labels, "leases");
  totals.sessions = number_in(labels, "sessions");
  return totals;
}

}  // namespace conclave::backup
