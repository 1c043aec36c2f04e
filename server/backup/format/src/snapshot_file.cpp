#include <variant>

#include "conclave/backup/etcd_file.hpp"
#include "conclave/backup/read_file.hpp"
#include "conclave/backup/snapshot_file.hpp"
#include "conclave/codec/snapshot_codec.hpp"

namespace conclave::backup {

/// The limit that a member applies when it receives a snapshot.
constexpr std::uint64_t snapshot_row_bytes_max = 64 << 20;

struct SnapshotCheck::Parts {
  codec::SnapshotReader reader{snapshot_row_bytes_max};
  SnapshotTotals totals;
  bool has_meta = false;

  Result<void> count(codec::Table table, ByteView key, ByteView value) {
    if (table == codec::Table::keys) {
      ++totals.keys;
      return codec::view_key_row(value).transform(
          [&](const codec::KeyRowView& row) { totals.data_bytes += key.size() + row.value.size(); });
    }
    const auto row = codec::decode_row(table, key, value);
    if (!row) return fail(row.error());
    if (const auto* lease = std::get_if<mvcc::LeaseRow>(&*row)) {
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

SnapshotCheck::SnapshotCheck() : parts_(std::make_unique<Parts>()) {}
SnapshotCheck::~SnapshotCheck() = default;
SnapshotCheck::SnapshotCheck(SnapshotCheck&&) noexcept = default;
SnapshotCheck& SnapshotCheck::operator=(SnapshotCheck&&) noexcept = default;

Result<void> SnapshotCheck::feed(ByteView data) {
  return parts_->reader.feed(data,
                             [this](codec::Table table, ByteView key, ByteView value) { return parts_->count(table, key, value); });
}

Result<SnapshotTotals> SnapshotCheck::finish() const {
  if (!parts_->reader.complete() || !parts_->has_meta) return fail(Errc::corruption, "the snapshot data is truncated");
  return parts_->totals;
}

Labels labels_of(const SnapshotTotals& totals) {
  return {{"revision", to_string(totals.revision)},  {"compacted", to_string(totals.compacted)},
          {"index", to_string(totals.index)},        {"term", to_string(totals.term)},
          {"keys", std::to_string(totals.keys)},     {"data_bytes", std::to_string(totals.data_bytes)},
          {"leases", std::to_string(totals.leases)}, {"sessions", std::to_string(totals.sessions)}};
}

SnapshotTotals totals_in(const Labels& labels) {
  SnapshotTotals totals;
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

namespace {

Unexpected in_file(const std::filesystem::path& path, const Error& why) {
  const std::string name = path.string();
  return fail(why.code, why.context.find(name) == std::string::npos ? name + ": " + why.context : why.context);
}

Unexpected has_etcd_format(const std::filesystem::path& path) {
  return fail(
      Errc::unsupported,
      path.string() + " is a snapshot in etcd's format; to verify and show it, run: conclave-restore --from " + path.string());
}

}  // namespace

Result<Labels> read_labels(const std::filesystem::path& path) {
  if (is_etcd_file(path)) return has_etcd_format(path);
  const auto tail = read_tail(path, checksummed_header_bytes + checksummed_block_bytes);
  if (!tail) return fail(tail.error());
  auto labels = read_end(tail->bytes, tail->size);
  if (!labels) return in_file(path, labels.error());
  return labels;
}

Result<SnapshotTotals> verify_snapshot(const std::filesystem::path& path, const Key* key) {
  if (is_etcd_file(path)) return has_etcd_format(path);
  ChecksummedReader reader(key);
  SnapshotCheck check;
  const auto on_data = [&](ByteView data) { return check.feed(data); };
  if (auto read = read_pieces(path, [&](ByteView piece) { return reader.feed(piece, on_data); }); !read)
    return in_file(path, read.error());
  if (auto whole = reader.finish(); !whole) return in_file(path, whole.error());
  auto totals = check.finish();
  if (!totals) return in_file(path, totals.error());
  return totals;
}

}  // namespace conclave::backup
