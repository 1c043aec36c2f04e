#include "etcd_records.hpp"

#include <algorithm>

#include "conclave/base/hex.hpp"
#include "conclave/codec/row_codec.hpp"
#include "proto_view.hpp"

namespace conclave::restore {
namespace {

/// A revision is 8 bytes, '_', and 8 bytes that order the changes within it. A 't' after that marks a delete.
constexpr std::size_t revision_key_bytes = 17;
constexpr std::uint64_t etcd_number_max = std::uint64_t{1} << 62;

bool is_valid_put(const ChangeView& change) {
  const mvcc::KeyValue::Versions& versions = change.version.versions;
  return !change.version.key.empty() && versions.mod == change.revision && !versions.create.is_zero() &&
         versions.create <= versions.mod && versions.version > 0 && versions.version <= etcd_number_max;
}

}  // namespace

VersionView version_in(ByteView record) {
  const auto fields = ProtoView::parse(record);
  if (!fields) return {};
  return {fields->bytes(1),
          fields->bytes(5),
          {Revision(fields->number(2)), Revision(fields->number(3)), fields->number(4), LeaseId(fields->number(6))}};
}

Result<Revision> revision_in(ByteView bytes) {
  const bool well_formed = bytes.size() >= revision_key_bytes && bytes[8] == '_' &&
                           (bytes.size() == revision_key_bytes || bytes.substr(revision_key_bytes) == "t");
  const std::uint64_t number = well_formed ? codec::number_of(bytes.substr(0, 8)).value_or(0) : 0;
  if (!well_formed || number > etcd_number_max) return fail(Errc::corruption, quoted_name(bytes) + " is not a revision");
  return Revision(number);
}

Result<void> scan_changes(const BoltView& file, const std::function<Result<void>(const ChangeView&)>& visit) {
  return file.scan("key", [&](ByteView key, ByteView record) -> Result<void> {
    const auto revision = revision_in(key);
    if (!revision) return fail(revision.error());
    const ChangeView change{*revision, key.size() > revision_key_bytes, record, version_in(record)};
    const bool valid = change.is_delete ? !change.version.key.empty() : record.empty() || is_valid_put(change);
    if (!valid || revision->is_zero())
      return fail(Errc::corruption, "a change of revision " + to_string(*revision) + " is damaged");
    return visit(change);
  });
}

Result<std::map<ByteView, ByteView>> items_of(const BoltView& file, ByteView bucket) {
  std::map<ByteView, ByteView> items;
  const auto read = file.scan(bucket, [&](ByteView key, ByteView value) {
    items.emplace_hint(items.end(), key, value);
    return Result<void>();
  });
  if (!read) return fail(read.error());
  return items;
}

std::optional<mvcc::LeaseRow> lease_of(LeaseId id, std::int64_t ttl, std::int64_t remaining, const mvcc::Limits& limits) {
  constexpr std::int64_t ttl_max = 9'000'000'000;
  if (id.is_zero() || ttl > ttl_max) return std::nullopt;
  mvcc::LeaseRow lease;
  lease.id = id;
  lease.ttl = std::max<milliseconds>(seconds(std::max<std::int64_t>(ttl, 0)), limits.lease_ttl_min);
  const milliseconds left = remaining > 0 && remaining < ttl ? seconds(remaining) : lease.ttl;
  lease.deadline = cluster_time_from_millis(std::max(left, limits.lease_ttl_min).count());
  return lease;
}

std::string quoted_name(ByteView name) {
  constexpr std::size_t shown_bytes_max = 200;
  std::string text = "'";
  for (const char byte : name.substr(0, shown_bytes_max))
    text += byte >= ' ' && byte <= '~' ? std::string(1, byte) : "\\x" + to_hex(ByteView(&byte, 1));
  return text + (name.size() > shown_bytes_max ? "...'" : "'");
}

Unexpected beyond_limit(const std::string& what, std::size_t limit, const std::string& advice) {
  return fail(Errc::too_large, what + ", but conclave's limit is " + std::to_string(limit) + "; in etcd, " + advice);
}

}  // namespace conclave::restore
