#pragma once

#include <optional>

#include "conclave/recipes_core/work_queue.hpp"
#include "mutants.hpp"

namespace conclave::recipes::core {

/// The record that a claim writes for a ready item, and how to take it back.
struct ItemClaim {
  ItemRecord held;
  Undo undo;
  bool goes_alone = false;  ///< nobody settled its last claim
};

/// Nothing if `ready` does not hold an item.
[[nodiscard]] inline std::optional<ItemClaim> plan_claim(Store& store, const QueueKeys& keys, const KeyValue& ready) {
  std::optional<ItemRecord> before = item_from_json(ready.value);
  if (!before) return std::nullopt;
  before->place = ready.key.substr(keys.ready().size());
  ItemRecord held = *before;
  ++held.attempts;
  held.error.clear();
  held.claim = std::to_string(store.random());
  if (mutants::count_unseen_attempt) return ItemClaim{held, nullptr};
  return ItemClaim{held, [keys, held, before] { return undo_claim(keys, held, *before); }, !before->claim.empty()};
}

[[nodiscard]] inline RangeOp first_ready(const QueueKeys& keys, std::uint64_t rows) {
  RangeOp op;
  op.keys = Keys::prefix(keys.ready());
  op.limit = rows;
  return op;
}

}  // namespace conclave::recipes::core
