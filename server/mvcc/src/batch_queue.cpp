#include "conclave/mvcc/batch_queue.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"
#include "key_select.hpp"

namespace conclave::mvcc {
namespace {

/// A watch looks at all events of a block that has one for it. A larger batch has a block of its own.
constexpr std::size_t block_events_max = 512;
constexpr std::size_t block_search_comparisons = 9;
constexpr std::size_t search_comparisons_max = 4096;

bool has_watched_key(const std::vector<ByteView>& sorted, const WatchSpec& wanted) {
  const auto first = std::ranges::lower_bound(sorted, ByteView(wanted.begin));
  return first != sorted.end() && !past_selection({wanted.kind, wanted.begin, wanted.end}, *first);
}

}  // namespace

void BatchQueue::push(EventBatchPtr batch) {
  CONCLAVE_ASSERT(batches_.empty() || batches_.back()->revision <= batch->revision);
  const std::size_t number = popped_ + batches_.size();
  if (blocks_.empty() || blocks_.back().events + batch->events.size() > block_events_max) blocks_.push_back({number, number});
  Block& block = blocks_.back();
  CONCLAVE_ASSERT(!block.keys);
  ++block.end;
  block.events += batch->events.size();
  batches_.push_back(std::move(batch));
}

EventBatchPtr BatchQueue::pop_oldest() {
  CONCLAVE_ASSERT(!batches_.empty());
  EventBatchPtr batch = std::move(batches_.front());
  batches_.pop_front();
  blocks_.front().keys.reset();
  if (++popped_ == blocks_.front().end) blocks_.pop_front();
  return batch;
}

BatchQueue::KeysView BatchQueue::keys_of(const Block& block) const {
  KeysView keys;
  for (std::size_t number = block.begin; number < block.end; ++number) {
    for (const Event& event : at(number)->events)
      (event.kind == EventKind::put ? keys.put : keys.erased).push_back(event.kv->key());
  }
  for (std::vector<ByteView>* const list : {&keys.put, &keys.erased}) {
    if (!std::ranges::is_sorted(*list)) std::ranges::sort(*list);  // the largest batches delete a range, in order
    list->erase(std::unique(list->begin(), list->end()), list->end());
    list->shrink_to_fit();
  }
  return keys;
}

BatchQueue::Found BatchQueue::find(const WatchSpec& wanted, Revision from, std::size_t count_max) const {
  CONCLAVE_ASSERT(count_max > 0);
  Found found{{}, from};
  const auto first = std::ranges::partition_point(batches_, [&](const EventBatchPtr& batch) { return batch->revision < from; });
  std::size_t number = popped_ + static_cast<std::size_t>(first - batches_.begin());
  const auto has_enough = [&] {
    return (found.batches.size() >= count_max || found.comparisons >= search_comparisons_max) && at(number)->revision >= found.next;
  };
  const auto is_wanted = [&](const Event& event) {
    ++found.comparisons;
    return wanted.wants(event);
  };
  auto block = std::ranges::partition_point(blocks_, [&](const Block& one) { return one.end <= number; });
  for (; block != blocks_.end() && !has_enough(); ++block) {
    if (block->keys) {
      found.comparisons += block_search_comparisons;
      if ((wanted.no_put || !has_watched_key(block->keys->put, wanted)) &&
          (wanted.no_delete || !has_watched_key(block->keys->erased, wanted))) {
        number = block->end;
        found.next = at(number - 1)->revision.next();
        continue;
      }
    }
    const bool may_grow = &*block == &blocks_.back() && block->events <= block_events_max;
    bool worth_sorting = number == block->begin && !may_grow;
    for (; number < block->end; ++number) {
      // A block is not left halfway while it may be sorted, or the next search would begin in its middle.
      if (!worth_sorting && has_enough()) return found;
      const EventBatchPtr& batch = at(number);
      found.next = batch->revision.next();
      if (std::ranges::none_of(batch->events, is_wanted)) continue;
      found.batches.push_back(batch);
      worth_sorting = false;
    }
    if (!worth_sorting) continue;
    block->keys = keys_of(*block);
    found.comparisons += block_search_comparisons * block->events;
  }
  return found;
}

}  // namespace conclave::mvcc
