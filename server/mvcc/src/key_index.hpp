#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "conclave/mvcc/command.hpp"
#include "conclave/mvcc/key_value.hpp"

namespace conclave::mvcc {

/// Key versions in the order of their keys, each key once. Each version lies in a slot, whose number stays the same while the key
/// exists: sorted blocks of those numbers are the order, so keys are not copied, neighbours lie together and the keys of a range
/// are counted without visiting them. A hash of the keys finds the slot of one key, so that finding or replacing it takes a few
/// looks at memory however many keys there are; only a key that comes or goes, or the begin of a range, is searched in O(log n).
/// That moves at most one block and, once per block filled, the list of blocks; count() adds up one number per block. Beside the
/// versions a key takes about 30 bytes.
class KeyIndex {
 public:
  KeyIndex() = default;
  KeyIndex(KeyIndex&&) = default;
  KeyIndex& operator=(KeyIndex&&) = default;

  /// A place between keys; any change of the index invalidates it.
  struct Position {
    std::size_t block = 0;
    std::size_t offset = 0;
    bool operator==(const Position&) const = default;
  };

  /// What look_up() found; any change of the index invalidates it.
  class Found {
   public:
    /// Null: the key is not there.
    [[nodiscard]] KeyValuePtr kv() const { return place_ == nullptr ? nullptr : *place_; }

   private:
    friend class KeyIndex;
    explicit Found(const KeyValuePtr* place) : place_(place) {}
    const KeyValuePtr* place_;  // in slots_
  };
  [[nodiscard]] Found look_up(ByteView key) const;
  /// What is going to be done with a key.
  enum class Use : std::uint8_t { change, read };
  /// Tells the processor that these keys are looked up soon, so that it waits for the memory of many at once and not for one after
  /// the other. Best for some dozens: their slots and values stay in the nearer caches.
  void expect(std::span<const ByteView> keys, Use use) const;

  /// Puts `kv` in the place of its key; returns what was there, or null.
  KeyValuePtr put(KeyValuePtr kv) {
    const Found found = look_up(kv->key());
    return put(found, std::move(kv));
  }
  /// The same where look_up(kv->key()) is known.
  KeyValuePtr put(const Found& found, KeyValuePtr kv);
  /// Removes the key; returns what was there, or null.
  KeyValuePtr erase(ByteView key);

  /// Adds a key of a state that is read back; false: it is there already. As long as the keys come in their order they are only
  /// listed; finish_load() makes the hash of all of them at once, and until then there may be no other call.
  [[nodiscard]] bool load(KeyValuePtr kv);
  void finish_load();

  [[nodiscard]] KeyValuePtr find(ByteView key) const { return look_up(key).kv(); }
  [[nodiscard]] std::size_t size() const { return slots_.size() - free_.size(); }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] std::size_t count(const KeySelector& keys) const;

  /// The first key not below `key`.
  [[nodiscard]] Position lower_bound(ByteView key) const;
  /// The first key behind the selection: [lower_bound(keys.begin), end_of(keys)) is what it selects.
  [[nodiscard]] Position end_of(const KeySelector& keys) const;
  [[nodiscard]] Position first() const { return {}; }
  [[nodiscard]] bool at_end(Position position) const { return position.block == blocks_.size(); }
  /// Must not be at the end.
  [[nodiscard]] const KeyValuePtr& at(Position position) const { return slots_[blocks_[position.block][position.offset]]; }
  [[nodiscard]] Position next(Position position) const { return normal({position.block, position.offset + 1}); }
  /// For a walk in ascending order: has the processor load a version that comes soon after `position`, which must not be the end.
  void expect_after(Position position) const {
    constexpr std::size_t keys_ahead = 8;
    const Block& block = blocks_[position.block];
    if (position.offset + keys_ahead < block.size()) __builtin_prefetch(slots_[block[position.offset + keys_ahead]].get(), 1);
  }
  /// Must not be the first position.
  [[nodiscard]] Position previous(Position position) const;

  /// O(n): order, block sizes, the hash and the total. Aborts where they disagree.
  void check_invariants() const;

 private:
  using Slot = std::uint32_t;
  using Block = std::vector<Slot>;
  /// With its hash, so that neither growing nor a look-up that meets another key reads the slot.
  struct Entry {
    Slot slot;
    std::uint32_t hash;
  };
  struct Wanted {
    ByteView key;
    std::uint32_t hash;
    const KeyValuePtr* slots;
  };
  /// Finds the entry with this hash without a look at its key, which is almost always the one that is meant.
  struct Likely {
    std::uint32_t hash;
  };
  struct Hash {
    using is_transparent = void;
    /// The set wants its bits in all 64.
    static std::size_t spread(std::uint32_t hash) { return hash * std::size_t{0x9e37'79b9'7f4a'7c15}; }
    std::size_t operator()(const Entry& entry) const { return spread(entry.hash); }
    std::size_t operator()(const Wanted& wanted) const { return spread(wanted.hash); }
    std::size_t operator()(const Likely& likely) const { return spread(likely.hash); }
  };
  struct Same {
    using is_transparent = void;
    bool operator()(const Entry& a, const Entry& b) const { return a.slot == b.slot; }
    bool operator()(const Entry& a, const Wanted& b) const { return a.hash == b.hash && b.slots[a.slot]->key() == b.key; }
    bool operator()(const Entry& a, const Likely& b) const { return a.hash == b.hash; }
  };
  [[nodiscard]] static std::uint32_t hash_of(ByteView key) { return static_cast<std::uint32_t>(absl::Hash<ByteView>{}(key)); }
  static constexpr std::size_t block_keys_max = 256;

  [[nodiscard]] ByteView key_of(Slot slot) const { return slots_[slot]->key(); }
  [[nodiscard]] Wanted wanted(ByteView key) const { return {key, hash_of(key), slots_.data()}; }
  [[nodiscard]] std::size_t block_of(ByteView key) const;
  [[nodiscard]] std::size_t offset_of(const Block& block, ByteView key) const;
  [[nodiscard]] Position normal(Position position) const {
    if (position.block < blocks_.size() && position.offset == blocks_[position.block].size()) return {position.block + 1, 0};
    return position;
  }
  /// Gives the version a slot.
  [[nodiscard]] Slot keep(KeyValuePtr kv);
  void insert(KeyValuePtr kv);
  void list(Position place, Slot slot);
  /// Makes two of a full block, the second one empty if it goes on at the end; returns where `place` is then.
  Position split(Position place, bool at_the_end);
  void merge_around(std::size_t block);

  std::vector<KeyValuePtr> slots_;  // null: in free_
  std::vector<Slot> free_;
  std::vector<Block> blocks_;  // none is empty
  absl::flat_hash_set<Entry, Hash, Same> by_key_;
};

}  // namespace conclave::mvcc
