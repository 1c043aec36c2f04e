#include "good_copies.hpp"

#include <algorithm>

#include "conclave/base/little_endian.hpp"

namespace conclave::storage {
namespace {

constexpr std::size_t piece_name_bytes = 24;
constexpr std::size_t copy_answer_bytes_max = std::size_t{4} << 20U;

/// False: later batches are of no use.
bool add_named_batches(std::span<const mvcc::EventBatchPtr> batches, const PieceName& name, mvcc::HistoryRow& row) {
  auto batch = std::ranges::lower_bound(batches, name.first, {}, [](const mvcc::EventBatchPtr& one) { return one->revision; });
  for (; batch != batches.end() && (*batch)->revision <= name.last; ++batch) row.batches.push_back(*batch);
  return batches.empty() || batches.back()->revision < name.last;
}

std::string encode_copied_row(const mvcc::HistoryRow& row) {
  if (row.batches.empty() || row.batches.back()->revision != row.last) return {};
  std::string bytes = codec::encode_history(row).value;
  codec::mark_references(bytes);
  return bytes;
}

Result<std::string> stored_row_copy(StateTable& table, const std::deque<mvcc::HistoryRow>& unwritten, const PieceName& name) {
  mvcc::HistoryRow copy{name.last, {}, name.part};
  bool more = true;
  const auto add = [&](const mvcc::HistoryRow& row) {
    return more = row.part == name.part ? add_named_batches(row.batches, name, copy) : row.last <= name.last;
  };
  const auto scanned = table.scan_stored(state_key(codec::Table::history, codec::history_key(name.first, name.part)),
                                         [&](codec::Table kind, ByteView key, ByteView value) -> Result<bool> {
                                           if (kind != codec::Table::history) return false;
                                           return codec::decode_stored_row(kind, key, value).transform([&](const mvcc::Row& row) {
                                             return add(std::get<mvcc::HistoryRow>(row));
                                           });
                                         });
  if (!scanned) return fail(scanned.error());
  for (auto row = unwritten.begin(); more && row != unwritten.end(); ++row) add(*row);
  std::string bytes = encode_copied_row(copy);
  return bytes.size() <= copy_answer_bytes_max ? bytes : std::string();
}

std::string value_among(std::span<const mvcc::EventBatchPtr> batches, const PieceName& name) {
  const auto batch = std::ranges::lower_bound(batches, name.last, {}, [](const mvcc::EventBatchPtr& one) { return one->revision; });
  if (batch == batches.end() || (*batch)->revision != name.last) return {};
  const auto event = std::ranges::find((*batch)->events, ByteView(name.key), [](const mvcc::Event& one) { return one.kv->key(); });
  return event == (*batch)->events.end() ? std::string() : std::string(event->kv->value());
}

}  // namespace

std::string copy_in_memory(const engine::StateInMemory& memory, const PieceName& name) {
  if (name.key.empty()) {
    mvcc::HistoryRow row{name.last, {}};
    if (name.part == 0) add_named_batches(memory.history, name, row);
    return encode_copied_row(row);
  }
  const auto current =
      std::ranges::lower_bound(memory.keys, ByteView(name.key), {}, [](const mvcc::KeyValuePtr& kv) { return kv->key(); });
  const bool is_current = current != memory.keys.end() && (*current)->key() == name.key && (*current)->mod_revision() == name.last;
  return is_current ? std::string((*current)->value()) : value_among(memory.history, name);
}

std::string encode_copy_request(std::span<const PieceName> names) {
  std::string request;
  for (const PieceName& name : names) {
    put_little_endian(request, name.first.value());
    put_little_endian(request, name.last.value());
    put_little_endian(request, name.part);
    put_little_endian(request, static_cast<std::uint32_t>(name.key.size()));
    request += name.key;
  }
  return request;
}

std::string answer_copy_request(StateTable& table, const std::deque<mvcc::HistoryRow>& unwritten, ByteView request,
                                std::optional<Error>& damage) {
  std::string answer;
  for (bool has_copy = false; request.size() >= piece_name_bytes;) {
    const PieceName name{Revision(get_little_endian<std::uint64_t>(request, 0)),
                         Revision(get_little_endian<std::uint64_t>(request, 8)), get_little_endian<std::uint32_t>(request, 16),
                         std::string(request.substr(piece_name_bytes, get_little_endian<std::uint32_t>(request, 20)))};
    request.remove_prefix(piece_name_bytes + name.key.size());
    auto read = name.key.empty() ? stored_row_copy(table, unwritten, name) : table.values().read(name.last, name.key);
    if (!read) damage = read.error();
    std::string copy = std::move(read).value_or("");
    for (auto row = unwritten.begin(); copy.empty() && !name.key.empty() && row != unwritten.end(); ++row)
      copy = value_among(row->batches, name);
    if (has_copy && answer.size() + copy.size() > copy_answer_bytes_max) break;
    has_copy = has_copy || !copy.empty();
    put_little_endian(answer, static_cast<std::uint32_t>(copy.size()));
    answer += copy;
  }
  return answer;
}

std::vector<ByteView> copies_in_answer(ByteView answer) {
  std::vector<ByteView> copies;
  while (answer.size() >= 4)
    answer.remove_prefix(4 + copies.emplace_back(answer.substr(4, get_little_endian<std::uint32_t>(answer, 0))).size());
  return copies;
}

}  // namespace conclave::storage
