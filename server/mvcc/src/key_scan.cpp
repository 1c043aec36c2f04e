#include "key_scan.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"
#include "view_cursor.hpp"

namespace conclave::mvcc {

Result<void> check_readable(const MachineState& state, Revision at) {
  if (at > state.meta.revision)
    return fail(Errc::future_revision, "revision " + to_string(at) + "; the newest is " + to_string(state.meta.revision));
  if (at < state.meta.compacted)
    return fail(Errc::compacted, "revision " + to_string(at) + "; the oldest is " + to_string(state.meta.compacted));
  if (state.meta.gap.contains(at))
    return fail(Errc::compacted, "revision " + to_string(at) + " was skipped by a restore or an import; the next is " +
                                     to_string(state.meta.gap.end));
  return {};
}

Revision nearest_in_memory(const MachineState& state, Revision at) { return std::max(at, state.window_start().prev()); }

std::optional<OverlayQuery> KeyScan::next(const MachineState& state, std::size_t keys_max, std::size_t bytes_max) {
  if (slice_end_) rest_.begin = *std::exchange(slice_end_, std::nullopt);
  slice_.clear();
  const Revision in_memory = nearest_in_memory(state, at_);
  const KeyView view = view_in_memory(state, in_memory);
  const KeySelector keys = rest_.selector();
  std::size_t looked = 0;
  std::size_t bytes = 0;
  ViewCursor cursor(view, keys);
  for (; !cursor.done() && looked < keys_max && bytes <= bytes_max; cursor.next(), ++looked) {
    if (!cursor.value()) continue;
    bytes += cursor.key().size() + (want_ == OverlayQuery::Want::values ? cursor.value()->value().size() : 0);
    slice_.push_back(cursor.value());
  }
  if (!cursor.done()) slice_end_ = cursor.key();
  if (in_memory == at_) return std::nullopt;
  OverlayQuery query{{rest_.begin, slice_end_ ? slice_end_ : rest_.end}, at_, in_memory, want_, keys_max};
  query.bytes_max = std::min(query.bytes_max, bytes_max);
  return query;
}

void KeyScan::correct(HistoryOverlay overlay) {
  if (overlay.cut_at) {
    CONCLAVE_ASSERT(*overlay.cut_at > rest_.begin);
    slice_end_ = std::move(overlay.cut_at);
    while (!slice_.empty() && slice_.back()->key() >= *slice_end_) slice_.pop_back();
  }
  std::vector<KeyValuePtr> merged;
  merged.reserve(slice_.size());
  auto later = slice_.begin();
  for (auto& [key, then] : overlay.rows) {
    for (; later != slice_.end() && (*later)->key() < key; ++later) merged.push_back(std::move(*later));
    if (later != slice_.end() && (*later)->key() == key) ++later;
    if (then) merged.push_back(std::move(then));
  }
  merged.insert(merged.end(), std::make_move_iterator(later), std::make_move_iterator(slice_.end()));
  slice_ = std::move(merged);
}

}  // namespace conclave::mvcc
