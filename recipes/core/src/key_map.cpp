#include "conclave/recipes_core/key_map.hpp"

#include <algorithm>
#include <stdexcept>

#include "conclave/base/assert.hpp"

namespace conclave::recipes::core {
namespace {

constexpr std::size_t chunk_size_max = 128;

}  // namespace

KeyMap::KeyMap(std::vector<KeyValue> rows) : size_(rows.size()) {
  CONCLAVE_ASSERT(std::ranges::is_sorted(rows, {}, &KeyValue::key));
  Chunk chunk;
  for (KeyValue& row : rows) {
    std::string key = row.key;
    chunk.push_back(std::make_shared<const value_type>(std::move(key), std::move(row)));
    if (chunk.size() == chunk_size_max / 2) chunks_.push_back(std::make_shared<const Chunk>(std::exchange(chunk, {})));
  }
  if (!chunk.empty()) chunks_.push_back(std::make_shared<const Chunk>(std::move(chunk)));
}

KeyMap::const_iterator KeyMap::lower_bound(std::string_view key) const {
  const auto chunk = std::ranges::partition_point(chunks_, [key](const auto& each) { return each->back()->first < key; });
  if (chunk == chunks_.end()) return end();
  const auto entry = std::ranges::partition_point(**chunk, [key](const auto& each) { return each->first < key; });
  return {chunk, static_cast<std::size_t>(entry - (*chunk)->begin())};
}

KeyMap::const_iterator KeyMap::upper_bound(std::string_view key) const {
  const const_iterator found = lower_bound(key);
  return found != end() && found->first == key ? std::next(found) : found;
}

KeyMap::const_iterator KeyMap::find(std::string_view key) const {
  const const_iterator found = lower_bound(key);
  return found != end() && found->first == key ? found : end();
}

const KeyValue& KeyMap::at(std::string_view key) const {
  const const_iterator found = find(key);
  if (found == end()) throw std::out_of_range("there is no key '" + std::string(key) + "'");
  return found->second;
}

bool KeyMap::operator==(const KeyMap& other) const { return std::ranges::equal(*this, other); }

void KeyMap::insert_or_assign(std::string key, KeyValue row) {
  const_iterator place = lower_bound(key);
  const bool is_new = place == end() || place->first != key;
  auto entry = std::make_shared<const value_type>(std::move(key), std::move(row));
  if (is_new) ++size_;
  if (chunks_.empty()) return chunks_.push_back(std::make_shared<const Chunk>(1, std::move(entry)));
  if (place == end()) place = {std::prev(chunks_.cend()), chunks_.back()->size()};
  Chunk chunk = **place.chunk_;
  if (is_new) chunk.emplace(chunk.begin() + static_cast<std::ptrdiff_t>(place.at_));
  chunk[place.at_] = std::move(entry);
  replace_chunk(place.chunk_, std::move(chunk));
}

void KeyMap::erase(std::string_view key) {
  const const_iterator place = find(key);
  if (place == end()) return;
  --size_;
  Chunk chunk = **place.chunk_;
  chunk.erase(chunk.begin() + static_cast<std::ptrdiff_t>(place.at_));
  replace_chunk(place.chunk_, std::move(chunk));
}

void KeyMap::replace_chunk(Chunks::const_iterator old, Chunk chunk) {
  const auto index = static_cast<std::size_t>(old - chunks_.cbegin());
  if (chunk.empty()) {
    chunks_.erase(old);
    return;
  }
  if (chunk.size() > chunk_size_max) {
    const auto middle = chunk.begin() + chunk_size_max / 2;
    chunks_.insert(std::next(old), std::make_shared<const Chunk>(middle, chunk.end()));
    chunk.erase(middle, chunk.end());
  }
  chunks_[index] = std::make_shared<const Chunk>(std::move(chunk));
}

}  // namespace conclave::recipes::core
