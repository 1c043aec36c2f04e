#pragma once

#include <cstddef>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "conclave/client/types.hpp"

namespace conclave::recipes::core {

/// Keys in order, read like a std::map. Copies share their contents: a copy costs one pointer for about 64 keys, and a change
/// copies one chunk of pointers. A change invalidates the iterators of the changed map, and leaves its copies alone.
class KeyMap {
 public:
  using key_type = std::string;
  using mapped_type = KeyValue;
  using value_type = std::pair<const std::string, KeyValue>;

 private:
  using Chunk = std::vector<std::shared_ptr<const value_type>>;
  using Chunks = std::vector<std::shared_ptr<const Chunk>>;

 public:
  class const_iterator {
   public:
    using iterator_category = std::bidirectional_iterator_tag;
    using value_type = KeyMap::value_type;
    using difference_type = std::ptrdiff_t;
    using pointer = const value_type*;
    using reference = const value_type&;

    const_iterator() = default;
    reference operator*() const { return *(**chunk_)[at_]; }
    pointer operator->() const { return &**this; }
    const_iterator& operator++() {
      if (++at_ == (*chunk_)->size()) *this = {std::next(chunk_), 0};
      return *this;
    }
    const_iterator& operator--() {
      if (at_ == 0) at_ = (*--chunk_)->size();
      --at_;
      return *this;
    }
    const_iterator operator++(int) { return std::exchange(*this, std::next(*this)); }
    const_iterator operator--(int) { return std::exchange(*this, std::prev(*this)); }
    bool operator==(const const_iterator&) const = default;

   private:
    friend class KeyMap;
    const_iterator(Chunks::const_iterator chunk, std::size_t at) : chunk_(chunk), at_(at) {}
    Chunks::const_iterator chunk_{};
    std::size_t at_ = 0;
  };
  using iterator = const_iterator;

  KeyMap() = default;
  /// `rows` are in the order of their keys, as a range read returns them.
  explicit KeyMap(std::vector<KeyValue> rows);

  [[nodiscard]] const_iterator begin() const { return {chunks_.begin(), 0}; }
  [[nodiscard]] const_iterator end() const { return {chunks_.end(), 0}; }
  [[nodiscard]] auto rbegin() const { return std::reverse_iterator(end()); }
  [[nodiscard]] auto rend() const { return std::reverse_iterator(begin()); }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

  [[nodiscard]] const_iterator lower_bound(std::string_view key) const;
  [[nodiscard]] const_iterator upper_bound(std::string_view key) const;
  [[nodiscard]] const_iterator find(std::string_view key) const;
  [[nodiscard]] bool contains(std::string_view key) const { return find(key) != end(); }
  [[nodiscard]] std::size_t count(std::string_view key) const { return contains(key) ? 1 : 0; }
  /// Throws std::out_of_range for a missing key.
  [[nodiscard]] const KeyValue& at(std::string_view key) const;
  bool operator==(const KeyMap& other) const;

  void insert_or_assign(std::string key, KeyValue row);
  void erase(std::string_view key);

 private:
  void replace_chunk(Chunks::const_iterator old, Chunk chunk);

  Chunks chunks_;  ///< none is empty
  std::size_t size_ = 0;
};

}  // namespace conclave::recipes::core
