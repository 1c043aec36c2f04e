#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <vector>

#include "conclave/mvcc/key_value.hpp"
#include "conclave/mvcc/watch_index.hpp"

namespace conclave::mvcc {

/// Event batches in memory, the oldest first, among which a watch finds its own without looking at all others. Not thread-safe.
///
/// The queue is cut into blocks of some hundred events. A search that went through a whole block in vain sorts the block's keys, so
/// that later searches can skip it. Writers and busy watches therefore never pay for an index.
class BatchQueue {
 public:
  struct Found {
    std::vector<EventBatchPtr> batches;  ///< each has an event that the watch wants
    Revision next;                       ///< the first revision that was not searched
    std::size_t comparisons = 0;         ///< of keys, about: the cost of the search
  };

  /// Revisions must not descend. The parts of a large revision may come as several batches.
  void push(EventBatchPtr batch);
  EventBatchPtr pop_oldest();

  /// Searches from revision `from` on. It stops between two revisions, once it has `count_max` batches (at least one) or has made
  /// some thousand comparisons. `next` equals `from` only if no batch is that new.
  [[nodiscard]] Found find(const WatchSpec& wanted, Revision from, std::size_t count_max) const;
  [[nodiscard]] const std::deque<EventBatchPtr>& batches() const { return batches_; }

 private:
  /// Sorted keys, which point into the batches of one block.
  struct KeysView {
    std::vector<ByteView> put;
    std::vector<ByteView> erased;
  };
  /// The batches in [begin, end), counted from the first that was ever pushed.
  struct Block {
    std::size_t begin = 0;
    std::size_t end = 0;
    std::size_t events = 0;
    mutable std::optional<KeysView> keys{};  // a cache
  };

  [[nodiscard]] const EventBatchPtr& at(std::size_t number) const { return batches_[number - popped_]; }
  [[nodiscard]] KeysView keys_of(const Block& block) const;

  std::deque<EventBatchPtr> batches_;
  std::deque<Block> blocks_;
  std::size_t popped_ = 0;
};

}  // namespace conclave::mvcc
