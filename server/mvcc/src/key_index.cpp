#include "key_index.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include "conclave/base/assert.hpp"
#include "key_select.hpp"

namespace conclave::mvcc {
namespace {

std::ptrdiff_t signed_of(std::size_t number) { return static_cast<std::ptrdiff_t>(number); }

constexpr std::size_t cache_line_bytes = 64;
constexpr std::size_t expected_bytes_max = 512;  // the processor goes on by itself where more is read

void expect_lines(const KeyValue* kv, std::size_t bytes) {
  const char* const begin = reinterpret_cast<const char*>(kv);  // any address of the object will do
  for (std::size_t i = 0; i < bytes; i += cache_line_bytes) __builtin_prefetch(begin + i);
}

}  // namespace

std::size_t KeyIndex::block_of(ByteView key) const {
  const auto above = std::upper_bound(blocks_.begin(), blocks_.end(), key,
                                      [this](ByteView k, const Block& block) { return k < key_of(block.front()); });
  return above == blocks_.begin() ? 0 : static_cast<std::size_t>(above - blocks_.begin()) - 1;
}

/// The first offset of a block whose key is not below `key`.
std::size_t KeyIndex::offset_of(const Block& block, ByteView key) const {
  const auto found = std::lower_bound(block.begin(), block.end(), key, [this](Slot slot, ByteView k) { return key_of(slot) < k; });
  return static_cast<std::size_t>(found - block.begin());
}

KeyIndex::Found KeyIndex::look_up(ByteView key) const {
  const auto found = by_key_.find(wanted(key));
  return Found(found == by_key_.end() ? nullptr : &slots_[found->slot]);
}

void KeyIndex::expect(std::span<const ByteView> keys, Use use) const {
  std::array<std::uint32_t, 64> hashes;
  std::array<const KeyValuePtr*, 64> places;
  for (; !keys.empty(); keys = keys.subspan(std::min(keys.size(), hashes.size()))) {
    const std::size_t count = std::min(keys.size(), hashes.size());
    // No step for one key needs the one for the key before it, so their waits overlap.
    for (std::size_t i = 0; i < count; ++i) by_key_.prefetch(Likely{hashes[i] = hash_of(keys[i])});
    std::size_t found = 0;
    for (std::size_t i = 0; i < count; ++i) {
      const auto entry = by_key_.find(Likely{hashes[i]});
      if (entry == by_key_.end()) continue;
      places[found] = &slots_[entry->slot];
      __builtin_prefetch(places[found++]);
    }
    for (std::size_t i = 0; i < found; ++i) expect_lines(places[i]->get(), 2 * cache_line_bytes);
    if (use == Use::change) continue;
    for (std::size_t i = 0; i < found; ++i) expect_lines(places[i]->get(), std::min((*places[i])->size(), expected_bytes_max));
  }
}

KeyValuePtr KeyIndex::put(const Found& found, KeyValuePtr kv) {
  if (found.place_ != nullptr) return std::exchange(slots_[static_cast<std::size_t>(found.place_ - slots_.data())], std::move(kv));
  insert(std::move(kv));
  return nullptr;
}

KeyIndex::Slot KeyIndex::keep(KeyValuePtr kv) {
  if (free_.empty()) {
    CONCLAVE_ASSERT(slots_.size() < std::numeric_limits<Slot>::max());
    slots_.push_back(std::move(kv));
    return static_cast<Slot>(slots_.size() - 1);
  }
  const Slot slot = free_.back();
  free_.pop_back();
  slots_[slot] = std::move(kv);
  return slot;
}

void KeyIndex::insert(KeyValuePtr kv) {
  const Position place = lower_bound(kv->key());
  const std::uint32_t hash = hash_of(kv->key());
  const Slot slot = keep(std::move(kv));
  by_key_.insert({slot, hash});
  list(place, slot);
}

void KeyIndex::list(Position place, Slot slot) {
  if (blocks_.empty()) blocks_.emplace_back();
  const bool at_the_end = at_end(place);
  if (at_the_end) place = {blocks_.size() - 1, blocks_.back().size()};
  if (blocks_[place.block].size() == block_keys_max) place = split(place, at_the_end);
  Block& block = blocks_[place.block];
  block.insert(block.begin() + signed_of(place.offset), slot);
}

KeyIndex::Position KeyIndex::split(Position place, bool at_the_end) {
  // Keys that come in order (a load, a queue) leave full blocks behind them.
  const std::size_t keep = at_the_end ? block_keys_max : block_keys_max / 2;
  Block& lower = blocks_[place.block];
  Block upper(lower.begin() + signed_of(keep), lower.end());
  lower.resize(keep);
  blocks_.insert(blocks_.begin() + signed_of(place.block) + 1, std::move(upper));
  return at_the_end || place.offset > keep ? Position{place.block + 1, place.offset - keep} : place;
}

bool KeyIndex::load(KeyValuePtr kv) {
  const bool in_order = empty() || key_of(blocks_.back().back()) < kv->key();
  if (in_order && by_key_.empty()) {
    list({blocks_.size(), 0}, keep(std::move(kv)));
    return true;
  }
  finish_load();
  return put(std::move(kv)) == nullptr;
}

void KeyIndex::finish_load() {
  if (by_key_.size() == size()) return;
  by_key_.reserve(size());
  for (const Block& block : blocks_) {
    // They were made long ago and are in no cache; so their waits overlap.
    for (const Slot slot : block) __builtin_prefetch(slots_[slot].get());
    for (const Slot slot : block) by_key_.insert({slot, hash_of(key_of(slot))});
  }
}

KeyValuePtr KeyIndex::erase(ByteView key) {
  const auto found = by_key_.find(wanted(key));
  if (found == by_key_.end()) return nullptr;
  const Slot slot = found->slot;
  by_key_.erase(found);
  const std::size_t at = block_of(key);
  Block& block = blocks_[at];
  const std::size_t offset = offset_of(block, key);
  CONCLAVE_ASSERT(offset < block.size() && block[offset] == slot);
  block.erase(block.begin() + signed_of(offset));
  merge_around(at);
  free_.push_back(slot);
  return std::exchange(slots_[slot], nullptr);
}

void KeyIndex::merge_around(std::size_t block) {
  if (blocks_[block].empty()) {
    blocks_.erase(blocks_.begin() + signed_of(block));
    return;
  }
  if (block + 1 == blocks_.size() || blocks_[block].size() + blocks_[block + 1].size() > block_keys_max / 2) return;
  Block& next = blocks_[block + 1];
  blocks_[block].insert(blocks_[block].end(), next.begin(), next.end());
  blocks_.erase(blocks_.begin() + signed_of(block) + 1);
}

KeyIndex::Position KeyIndex::lower_bound(ByteView key) const {
  if (blocks_.empty()) return {};
  const std::size_t block = block_of(key);
  return normal({block, offset_of(blocks_[block], key)});
}

KeyIndex::Position KeyIndex::end_of(const KeySelector& keys) const {
  const Position begin = lower_bound(keys.begin);
  if (at_end(begin)) return begin;
  const auto inside = [&](Slot slot) { return !past_selection(keys, key_of(slot)); };
  const auto later = blocks_.begin() + signed_of(begin.block) + 1;
  const auto block = std::partition_point(later, blocks_.end(), [&](const Block& b) { return inside(b.front()); }) - 1;
  const std::size_t number = static_cast<std::size_t>(block - blocks_.begin());
  const std::size_t from = number == begin.block ? begin.offset : 0;
  const auto past = std::partition_point(block->begin() + signed_of(from), block->end(), inside);
  return normal({number, static_cast<std::size_t>(past - block->begin())});
}

std::size_t KeyIndex::count(const KeySelector& keys) const {
  const Position begin = lower_bound(keys.begin);
  const Position end = end_of(keys);
  std::size_t total = end.offset;
  for (std::size_t block = begin.block; block < end.block; ++block) total += blocks_[block].size();
  return total - begin.offset;
}

KeyIndex::Position KeyIndex::previous(Position position) const {
  if (position.offset > 0) return {position.block, position.offset - 1};
  CONCLAVE_ASSERT(position.block > 0);
  return {position.block - 1, blocks_[position.block - 1].size() - 1};
}

void KeyIndex::check_invariants() const {
  std::size_t total = 0;
  const KeyValue* last = nullptr;
  for (const Block& block : blocks_) {
    CONCLAVE_ASSERT(!block.empty());
    CONCLAVE_ASSERT(block.size() <= block_keys_max);
    for (const Slot slot : block) {
      CONCLAVE_ASSERT(slots_[slot] != nullptr);
      CONCLAVE_ASSERT_MSG(last == nullptr || last->key() < key_of(slot), key_of(slot));
      CONCLAVE_ASSERT_MSG(look_up(key_of(slot)).place_ == &slots_[slot], key_of(slot));
      last = slots_[slot].get();
    }
    total += block.size();
  }
  CONCLAVE_ASSERT(total == size());
  CONCLAVE_ASSERT(by_key_.size() == size());
  for (const Slot slot : free_) CONCLAVE_ASSERT(slots_[slot] == nullptr);
}

}  // namespace conclave::mvcc
