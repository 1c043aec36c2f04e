#include "conclave/codec/row_codec.hpp"

#include <algorithm>

#include "access_flat.hpp"
#include "aligned_bytes.hpp"
#include "conclave/protocol/disk_generated.h"
#include "flat.hpp"
#include "key_value_bytes.hpp"
#include "reply_reader.hpp"
#include "reply_writer.hpp"

namespace conclave::codec {

namespace {

// Every value starts with eight bytes, of which the first is the format, so that what follows stands at a multiple of 8.
constexpr std::uint8_t row_format = 1;
constexpr std::uint8_t references_format = 2;
constexpr std::size_t prefix_bytes = 8;
constexpr std::size_t part_bytes = 4;
constexpr protocol::VerifyLimits row_verify{24, 1'000'000};

Unexpected bad_row(const char* what) { return fail(Errc::corruption, what); }

std::string prefixed(ByteView content) {
  std::string value;
  value.reserve(prefix_bytes + content.size());
  append_u64(value, row_format);
  value.append(content);
  return value;
}

RowBytes bytes_of(const mvcc::KeyRow& row) { return {Table::keys, std::string(row.kv->key()), encode_key_value(*row.kv)}; }

RowBytes bytes_of(const mvcc::LeaseRow& row) {
  Builder builder(256);
  const auto owner = codec::bytes_of(builder, ByteView(row.owner));
  const auto note = codec::bytes_of(builder, ByteView(row.note));
  const auto user = text_of(builder, row.user);
  builder.Finish(wire::CreateLeaseValue(builder, static_cast<std::uint64_t>(row.ttl.count()), to_millis(row.deadline), owner, note,
                                        row.session, row.nonce, row.first_outstanding.value(), user));
  return {Table::leases, sortable(row.id.value()), prefixed(view_of(builder))};
}

std::string outcome_key(LeaseId session, RequestSeq sequence) { return sortable(session.value()) + sortable(sequence.value()); }

RowBytes bytes_of(const mvcc::OutcomeRow& row) {
  Builder builder(256);
  const WrittenBody body = write_response(builder, row.response->body, Values::all);
  builder.Finish(wire::CreateOutcomeValue(builder, row.response->revision.value(), body.kind, body.offset));
  return {Table::outcomes, outcome_key(row.session, row.sequence), prefixed(view_of(builder))};
}

RowBytes bytes_of(const mvcc::HistoryRow& row) {
  std::string value;
  append_u64(value, row_format);
  append_batches(value, row.batches);
  return {Table::history, history_key(row.last, row.part), std::move(value)};
}

RowBytes bytes_of(const mvcc::MetaRow& row) {
  Builder builder(128);
  builder.Finish(wire::CreateMetaValue(builder, row.applied.value(), row.applied_term.value(), to_millis(row.stamp),
                                       row.revision.value(), row.compacted.value(), row.machine_version.value(),
                                       row.default_retention == mvcc::DefaultRetention::seven_days, row.gap.begin.value(),
                                       row.gap.end.value()));
  return {Table::meta, {}, prefixed(view_of(builder))};
}

RowBytes bytes_of(const mvcc::AccessRow& row) {
  Builder builder(256);
  builder.Finish(write_access_row(builder, row));
  return {Table::access, name_of(row), prefixed(view_of(builder))};
}

/// What follows the prefix, or why it cannot be read.
Result<ByteView> content_of(ByteView value) {
  if (value.size() < prefix_bytes || value[0] == 0) return bad_row("a row has no format byte");
  const auto format = static_cast<std::uint8_t>(value[0]);
  if (format > row_format) return fail(Errc::version_mismatch, "a row has unknown format " + std::to_string(format));
  return value.substr(prefix_bytes);
}

Result<KeyRowView> view_key_content(ByteView content) {
  ByteReader reader(content);
  const auto versions = read_versions(reader);
  if (!reader.ok()) return bad_row("truncated key row");
  return KeyRowView{versions, reader.take(reader.left())};
}

Result<mvcc::Row> decode_key(ByteView key, ByteView content) {
  const auto row = view_key_content(content);
  if (!row) return fail(row.error());
  return mvcc::KeyRow{mvcc::make_key_value(key, row->value, row->versions)};
}

Result<mvcc::Row> decode_lease(ByteView key, ByteView content) {
  const auto id = number_of(key);
  const AlignedBytes aligned(content);
  const auto* wire = verified<wire::LeaseValue>(aligned.view(), row_verify);
  if (!id || wire == nullptr) return bad_row("invalid lease row");
  mvcc::LeaseRow row;
  row.id = LeaseId(*id);
  row.ttl = milliseconds(static_cast<std::int64_t>(wire->ttl_millis()));
  row.deadline = cluster_time_from_millis(wire->deadline_millis());
  row.owner = std::string(view_of(wire->owner()));
  row.note = std::string(view_of(wire->note()));
  row.session = wire->session();
  row.nonce = wire->nonce();
  row.first_outstanding = RequestSeq(wire->first_outstanding());
  row.user = std::string(view_of(wire->user()));
  return row;
}

Result<mvcc::Row> decode_outcome(ByteView key, ByteView content) {
  if (key.size() != 16) return bad_row("invalid key of a stored response");
  const auto session = number_of(key.substr(0, 8));
  const auto sequence = number_of(key.substr(8));
  const AlignedBytes aligned(content);
  const auto* wire = verified<wire::OutcomeValue>(aligned.view(), row_verify);
  if (wire == nullptr) return bad_row("invalid row of a stored response");
  auto body = read_response(wire->body_type(), wire->body());
  if (!body) return fail(body.error());
  auto response = std::make_shared<const mvcc::Response>(mvcc::Response{Revision(wire->revision()), std::move(*body)});
  return mvcc::OutcomeRow{LeaseId(*session), RequestSeq(*sequence), std::move(response)};
}

Result<mvcc::Row> decode_history(ByteView key, ByteView content) {
  const auto last = last_revision_of(key);
  mvcc::HistoryRow row;
  ByteReader reader(content);
  if (!last || !read_batches(reader, row.batches)) return bad_row("invalid history row");
  row.last = *last;
  for (const char byte : key.substr(8)) row.part = (row.part << 8) | static_cast<unsigned char>(byte);
  if (key.size() > 8 && (row.part == 0 || row.batches.size() != 1)) return bad_row("invalid part of a history row");
  if (row.batches.empty() || row.batches.back()->revision != row.last) return bad_row("a history row is stored under the wrong revision");
  return row;
}

Result<mvcc::Row> decode_meta(ByteView key, ByteView content) {
  const AlignedBytes aligned(content);
  const auto* wire = verified<wire::MetaValue>(aligned.view(), row_verify);
  if (!key.empty() || wire == nullptr) return bad_row("invalid meta row");
  mvcc::MetaRow row;
  row.applied = Index(wire->applied());
  row.applied_term = Term(wire->applied_term());
  row.stamp = cluster_time_from_millis(wire->stamp_millis());
  row.revision = Revision(wire->revision());
  row.compacted = Revision(wire->compacted());
  row.machine_version = MachineVersion(wire->machine_version());
  if (wire->unlimited_retention()) row.default_retention = mvcc::DefaultRetention::seven_days;
  row.gap = {Revision(wire->gap_begin()), Revision(wire->gap_end())};
  return row;
}

Result<mvcc::Row> decode_access(ByteView key, ByteView content) {
  const AlignedBytes aligned(content);
  const auto* wire = verified<wire::AccessValue>(aligned.view(), row_verify);
  if (wire == nullptr) return bad_row("invalid access control row");
  auto row = read_access_row(*wire);
  if (!row) return fail(row.error());
  if (name_of(*row) != key) return bad_row("an access control row is stored under the wrong name");
  return mvcc::Row(std::move(*row));
}

}  // namespace

bool is_table(std::uint8_t number) {
  return std::ranges::find(mvcc::tables, static_cast<Table>(number)) != mvcc::tables.end();
}

std::string sortable(std::uint64_t number) {
  std::string out(8, '\0');
  for (std::size_t i = 8; i > 0; --i) {
    out[i - 1] = static_cast<char>(number & 0xff);
    number >>= 8;
  }
  return out;
}

Result<std::uint64_t> number_of(ByteView sortable_bytes) {
  if (sortable_bytes.size() != 8) return bad_row("a row key is not an 8-byte number");
  std::uint64_t number = 0;
  for (const char byte : sortable_bytes) number = (number << 8) | static_cast<unsigned char>(byte);
  return number;
}

std::string history_key(Revision revision) { return sortable(revision.value()); }

std::string history_key(Revision revision, std::uint32_t part) {
  return part == 0 ? history_key(revision) : history_key(revision).append(sortable(part), 8 - part_bytes);
}

Result<Revision> last_revision_of(ByteView history_row_key) {
  if (history_row_key.size() == 8 + part_bytes) history_row_key.remove_suffix(part_bytes);
  return number_of(history_row_key).transform([](std::uint64_t number) { return Revision(number); });
}

RowBytes encode_row(const mvcc::Row& row) {
  return std::visit([](const auto& one) { return bytes_of(one); }, row);
}

RowBytes encode_meta(const mvcc::MetaRow& meta) { return bytes_of(meta); }
RowBytes encode_history(const mvcc::HistoryRow& row) { return bytes_of(row); }

std::string encode_key_value(const KeyRowView& row) {
  std::string value;
  value.reserve(prefix_bytes + 32 + row.value.size());
  append_u64(value, row_format);
  append_versions(value, row.versions);
  value.append(row.value);
  return value;
}

std::string encode_key_value(const mvcc::KeyValue& kv) { return encode_key_value(KeyRowView{kv.versions(), kv.value()}); }

Result<KeyRowView> view_key_row(ByteView value) { return content_of(value).and_then(view_key_content); }

ChangeBytes encode_change(const mvcc::Change& change) {
  return std::visit(
      [](const auto& one) -> ChangeBytes {
        using Kind = std::decay_t<decltype(one)>;
        if constexpr (std::is_same_v<Kind, mvcc::KeyErase>) {
          std::vector<RowErase> rows;
          for (const mvcc::KeyValuePtr& gone : one.tombstones) rows.push_back({Table::keys, std::string(gone->key())});
          return rows;
        } else if constexpr (std::is_same_v<Kind, mvcc::LeaseErase>) {
          return RowErase{Table::leases, sortable(one.id.value())};
        } else if constexpr (std::is_same_v<Kind, mvcc::OutcomeErase>) {
          return RowErase{Table::outcomes, outcome_key(one.session, one.sequence)};
        } else if constexpr (std::is_same_v<Kind, mvcc::HistoryErase>) {
          return RowsEraseBelow{Table::history, history_key(one.below)};
        } else if constexpr (std::is_same_v<Kind, mvcc::AccessErase>) {
          return RowErase{Table::access, one.name};
        } else {
          return bytes_of(one);
        }
      },
      change);
}

void mark_references(std::string& value) { value.front() = static_cast<char>(references_format); }
bool has_references(ByteView value) { return value.size() >= prefix_bytes && value.front() == static_cast<char>(references_format); }

Result<std::vector<EventSpan>> event_spans(ByteView value) {
  std::vector<EventSpan> spans;
  ByteReader reader(value.substr(std::min(value.size(), prefix_bytes)));
  if (!read_event_spans(reader, spans)) return bad_row("invalid history row");
  return spans;
}

mvcc::KeyValuePtr decode_previous(ByteView key, ByteView bytes) {
  ByteReader reader(bytes);
  const mvcc::KeyValuePtr kv = read_previous(reader, key);
  return reader.left() == 0 ? kv : nullptr;
}

Result<mvcc::Row> decode_row(Table table, ByteView key, ByteView value) {
  if (const auto content = content_of(value); !content) return fail(content.error());
  return decode_stored_row(table, key, value);
}

Result<mvcc::Row> decode_stored_row(Table table, ByteView key, ByteView value) {
  const auto content = has_references(value) ? Result<ByteView>(value.substr(prefix_bytes)) : content_of(value);
  if (!content) return fail(content.error());
  switch (table) {
    case Table::keys: return decode_key(key, *content);
    case Table::leases: return decode_lease(key, *content);
    case Table::outcomes: return decode_outcome(key, *content);
    case Table::history: return decode_history(key, *content);
    case Table::meta: return decode_meta(key, *content);
    case Table::access: return decode_access(key, *content);
  }
  return bad_row("a row belongs to an unknown table");
}

}  // namespace conclave::codec
