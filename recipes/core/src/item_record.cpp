#include "conclave/recipes_core/item_record.hpp"

#include <algorithm>

#include "conclave/base/lenient_json.hpp"

namespace conclave::recipes::core {
namespace {

using lenient::always;
using lenient::Json;
using lenient::unless_empty;

constexpr std::size_t id_bytes_max = 128;

constexpr std::tuple item_fields{
    always("item", &ItemRecord::item),
    always("attempts", &ItemRecord::attempts),
    always("attempts_max", &ItemRecord::attempts_max),
    always("at_ms", &ItemRecord::at_millis),
    unless_empty("place", &ItemRecord::place),
    unless_empty("owner", &ItemRecord::owner),
    unless_empty("error", &ItemRecord::error),
    unless_empty("claim", &ItemRecord::claim),
};

}  // namespace

std::string to_json(const ItemRecord& record) {
  Json json = lenient::object_of(record, item_fields);
  if (record.priority != 0) json["priority"] = record.priority;
  return lenient::text_of(json);
}

std::optional<ItemRecord> item_from_json(std::string_view text) {
  const auto json = lenient::object_from(text);
  if (!json) return std::nullopt;
  ItemRecord record = lenient::record_in(*json, item_fields);
  if (!check_item_id(record.item)) return std::nullopt;
  record.priority = static_cast<unsigned>(std::min<std::uint64_t>(lenient::get<std::uint64_t>(*json, "priority"), priority_max));
  return record;
}

Result<void> check_item_id(std::string_view id) {
  if (id.empty()) return fail(Errc::invalid_argument, "the item id is empty");
  if (id.size() > id_bytes_max) return fail(Errc::invalid_argument, "the item id is longer than 128 bytes");
  const bool bad =
      std::any_of(id.begin(), id.end(), [](char c) { return c == '/' || static_cast<unsigned char>(c) < 0x20 || c == 0x7f; });
  if (bad) return fail(Errc::invalid_argument, "the item id must not contain slashes or control characters");
  return {};
}

std::string QueueKeys::ready(unsigned priority) const {
  const unsigned rank = priority_max - std::min(priority, priority_max);
  return ready() + static_cast<char>('0' + rank / 10) + static_cast<char>('0' + rank % 10) + "-";
}

PutOp put_ready(const QueueKeys& keys, const ItemRecord& record) {
  PutOp put;
  put.key = record.place.empty() ? keys.ready(record.priority) : keys.ready() + record.place;
  put.sequence = record.place.empty();
  ItemRecord waiting = record;
  waiting.place.clear();  // its key tells
  put.value = to_json(waiting);
  return put;
}

PutOp put_back(const QueueKeys& keys, const ItemRecord& record) {
  if (record.attempts == 0 || record.attempts < record.attempts_max) return put_ready(keys, record);
  PutOp put;
  put.key = keys.dead(record.item);
  put.value = to_json(record);
  return put;
}

PutOp put_orphan_back(const QueueKeys& keys, ItemRecord record) {
  if (record.attempts > 0 && record.error.empty()) record.error = "the consumer lost its lease or released the item";
  return put_back(keys, record);
}

std::vector<Op> undo_claim(const QueueKeys& keys, const ItemRecord& held, const ItemRecord& before) {
  const PutOp ready = put_ready(keys, before);
  std::vector<Op> undo;
  for (const PutOp& state : {PutOp{keys.held_item(held.item), to_json(held)}, put_orphan_back(keys, held)}) {
    Txn txn;
    txn.when(Compare::value_is(state.key, state.value));
    if (state.key != ready.key) txn.then(DeleteOp{Keys::one(state.key), false});
    undo.emplace_back(std::move(txn.then(ready)));
  }
  return undo;
}

}  // namespace conclave::recipes::core
