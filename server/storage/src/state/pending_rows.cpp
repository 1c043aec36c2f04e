#include "pending_rows.hpp"

#include <algorithm>
#include <variant>

#include "conclave/base/assert.hpp"
#include "conclave/base/overload.hpp"
#include "state_table.hpp"

namespace conclave::storage {
namespace {

constexpr std::size_t key_cost = 32;
constexpr std::size_t other_cost = 128;

constexpr std::size_t ahead = 16;  // rows whose memory is asked for before they are needed
constexpr std::size_t cache_line_bytes = 64;
constexpr std::size_t expected_bytes = 256;  // of each; the processor goes on by itself

PendingRows::Row row_of(const mvcc::Change& change) {
  auto bytes = codec::encode_change(change);
  if (auto* row = std::get_if<codec::RowBytes>(&bytes)) return {state_key(row->table, row->key), std::move(row->value)};
  const auto* erase = std::get_if<codec::RowErase>(&bytes);
  CONCLAVE_ASSERT(erase != nullptr);
  return {state_key(erase->table, erase->key), std::nullopt};
}

std::size_t shared_prefix(ByteView a, ByteView b) {
  return static_cast<std::size_t>(std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first - a.begin());
}

/// Eight bytes from `offset` on, the first one counting most; zeros behind the end.
std::uint64_t word_at(ByteView key, std::size_t offset) {
  std::uint64_t word = 0;
  for (std::size_t i = offset; i < offset + sizeof(word); ++i) {
    word = word << 8 | (i < key.size() ? static_cast<unsigned char>(key[i]) : 0U);
  }
  return word;
}

/// Of a put; else empty, which no key is.
ByteView key_of(const mvcc::Change& change) {
  const auto* row = std::get_if<mvcc::KeyRow>(&change);
  return row == nullptr ? ByteView() : row->kv->key();
}

std::size_t large_bytes_of(const mvcc::KeyValue& version) { return version.value().size() >= large_value_bytes ? version.value().size() : 0; }

std::size_t key_bytes_of(const mvcc::KeyValue& version) {
  return (version.version() == 0 ? tombstone_overhead : row_overhead) + version.key().size() + version.value().size() - large_bytes_of(version);
}

void add_row(std::vector<PendingRows::Row>& rows, std::size_t& bytes, PendingRows::Row row) {
  bytes += row.key.size() + (row.value ? row.value->size() : 0);
  rows.push_back(std::move(row));
}

}  // namespace

void PendingRows::add(std::span<const mvcc::Change> changes) {
  while (!changes.empty()) {
    const auto some = changes.first(std::min(changes.size(), expected_max));
    const auto hashes = expect(some);
    for (std::size_t i = 0; i < some.size(); ++i) add(some[i], hashes[i]);
    changes = changes.subspan(some.size());
  }
}

std::array<std::size_t, PendingRows::expected_max> PendingRows::expect(std::span<const mvcc::Change> changes) const {
  std::array<std::size_t, expected_max> hashes;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto key = key_of(changes[i]);
    hashes[i] = absl::Hash<ByteView>{}(key);
    if (!key.empty()) keys_.prefetch(Likely{hashes[i]});
  }
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto there = key_of(changes[i]).empty() ? keys_.end() : keys_.find(Likely{hashes[i]});
    if (there == keys_.end()) continue;
    __builtin_prefetch(there->version.get());
  }
  return hashes;
}

void PendingRows::add(const mvcc::Change& change, std::size_t hash) {
  std::visit(Overload{
                 [&](const mvcc::KeyRow& row) { add_key(hash, row.kv); },
                 [&](const mvcc::KeyErase& gone) {
                   keys_.reserve(gone.tombstones.size());
                   for (const auto& tombstone : gone.tombstones) add_key(absl::Hash<ByteView>{}(tombstone->key()), tombstone);
                 },
                 [&](const mvcc::LeaseRow& row) { leases_.insert_or_assign(row.id, row); },
                 [&](const mvcc::LeaseErase& gone) { leases_.insert_or_assign(gone.id, std::nullopt); },
                 [&](const mvcc::OutcomeRow& row) {
                   add_outcome({row.session, row.sequence}, row.response);
                 },
                 [&](const mvcc::OutcomeErase& gone) {
                   forget_outcome({gone.session, gone.sequence});
                 },
                 [&](const mvcc::AccessRow& row) { access_.insert_or_assign(name_of(row), row); },
                 [&](const mvcc::AccessErase& gone) { access_.insert_or_assign(gone.name, std::nullopt); },
                 [](const mvcc::HistoryRow&) {},
                 [](const mvcc::HistoryErase&) {},
             },
             change);
}

void PendingRows::add_key(std::size_t hash, mvcc::KeyValuePtr version) {
  const auto [place, added] = keys_.insert(Key{hash, version});
  key_bytes_ += key_bytes_of(*version);
  if (added) return;
  discount(*place->version);
  place->version = std::move(version);
}

void PendingRows::discount(const mvcc::KeyValue& version) {
  CONCLAVE_ASSERT(key_bytes_ >= key_bytes_of(version));
  key_bytes_ -= key_bytes_of(version);
}

void PendingRows::drop_superseded() {
  std::erase_if(older_, [this](const Sorted& old) {
    const bool is_superseded = keys_.contains(Key{absl::Hash<ByteView>{}(old.version->key()), old.version});
    if (is_superseded) discount(*old.version);
    return is_superseded;
  });
}

/// A sequence is executed once, so a row that is not pending is not in the table either.
void PendingRows::add_outcome(const OutcomeId& id, mvcc::ResponsePtr response) {
  const auto [place, added] = outcomes_.try_emplace(id);
  if (added) place->second.fresh = true;
  place->second.response = std::move(response);
}

void PendingRows::forget_outcome(const OutcomeId& id) {
  const auto [place, added] = outcomes_.try_emplace(id);
  if (!added && place->second.fresh)
    outcomes_.erase(place);
  else
    place->second.response = nullptr;
}

/// Rows in order make one run. Keys are compared by the words, most of them without looking at their bytes, which lie all over the
/// memory.
void PendingRows::sort_keys() {
  older_.reserve(keys_.size());
  for (const Key& key : keys_) older_.push_back({0, std::move(key.version)});
  keys_ = {};
  const auto key_at = [this](std::size_t i) {
    if (i + ahead < older_.size()) __builtin_prefetch(older_[i + ahead].version.get());
    return older_[i].version->key();
  };
  const auto first = older_.front().version->key();
  std::size_t shared = first.size();
  for (std::size_t i = 0; i < older_.size(); ++i) shared = shared_prefix(first.substr(0, shared), key_at(i));
  for (std::size_t i = 0; i < older_.size(); ++i) older_[i].word = word_at(key_at(i), shared);
  std::sort(older_.begin(), older_.end(), [](const Sorted& a, const Sorted& b) {
    return a.word != b.word ? a.word > b.word : a.version->key() > b.version->key();
  });
}

/// Of a key that comes soon.
void PendingRows::expect_next() const {
  if (older_.size() <= ahead) return;
  const char* const begin = reinterpret_cast<const char*>(older_[older_.size() - ahead].version.get());
  for (std::size_t i = 0; i < expected_bytes; i += cache_line_bytes) __builtin_prefetch(begin + i);  // any address will do
}

void PendingRows::sort_outcomes() {
  older_outcomes_.reserve(outcomes_.size());
  for (auto& [id, outcome] : outcomes_) older_outcomes_.emplace_back(id, std::move(outcome.response));
  outcomes_ = {};
  std::sort(older_outcomes_.begin(), older_outcomes_.end(), [](const auto& a, const auto& b) { return a.first > b.first; });
}

void PendingRows::take_outcomes(std::size_t& bytes, std::size_t bytes_max, std::vector<Row>& rows) {
  while (bytes < bytes_max && (!older_outcomes_.empty() || !outcomes_.empty())) {
    if (older_outcomes_.empty()) sort_outcomes();
    const auto& [id, response] = older_outcomes_.back();
    const auto& [session, sequence] = id;
    add_row(rows, bytes,
            row_of(response ? mvcc::Change(mvcc::OutcomeRow{session, sequence, response})
                            : mvcc::Change(mvcc::OutcomeErase{session, sequence})));
    older_outcomes_.pop_back();
  }
  if (older_outcomes_.empty()) older_outcomes_ = {};
}

void PendingRows::take_keys(std::size_t& bytes, std::size_t bytes_max, std::vector<Row>& rows) {
  while (bytes < bytes_max && (!older_.empty() || !keys_.empty())) {
    if (older_.empty()) sort_keys();
    expect_next();
    const auto version = std::move(older_.back().version);
    older_.pop_back();
    discount(*version);
    if (version->value().size() >= large_value_bytes) {
      bytes += version->size();  // it may have to be written in full
      rows.push_back({state_key(codec::Table::keys, version->key()), std::nullopt, version});
      continue;
    }
    std::optional<std::string> value;
    if (version->version() != 0) value = codec::encode_key_value(*version);
    add_row(rows, bytes, {state_key(codec::Table::keys, version->key()), std::move(value)});
  }
  if (older_.empty()) older_ = {};
}

std::vector<PendingRows::Row> PendingRows::take(std::size_t bytes_max) {
  std::vector<Row> rows;
  std::size_t bytes = 0;
  auto lease = leases_.begin();
  for (; lease != leases_.end() && bytes < bytes_max; ++lease) {
    const auto& [id, row] = *lease;
    add_row(rows, bytes, row_of(row ? mvcc::Change(*row) : mvcc::Change(mvcc::LeaseErase{id})));
  }
  leases_.erase(leases_.begin(), lease);
  for (; !access_.empty() && bytes < bytes_max; access_.erase(access_.begin())) {
    const auto& [name, row] = *access_.begin();
    add_row(rows, bytes, row_of(row ? mvcc::Change(*row) : mvcc::Change(mvcc::AccessErase{name})));
  }
  take_outcomes(bytes, bytes_max, rows);
  take_keys(bytes, bytes_max, rows);
  return rows;
}

std::size_t PendingRows::cost() const {
  return (keys_.size() + older_.size()) * key_cost + (leases_.size() + access_.size() + outcomes_.size() + older_outcomes_.size()) * other_cost;
}

}  // namespace conclave::storage
