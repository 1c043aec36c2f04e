#pragma once

#include <optional>
#include <vector>

#include "conclave/c/view.h"
#include "conclave/recipes/cached_view.hpp"
#include "reply.hpp"

/// A step, which is borrowed, and its C views into it.
struct conclave_view_step {
  explicit conclave_view_step(const conclave::recipes::ViewStep& step) : source(&step), revision(step.revision.value()) {
    kvs.reserve(2 * step.changes.size());  // they stay where they are
    for (const auto& change : step.changes)
      rows.push_back({conclave::c::bytes_of(change.key), view_of(change.before), view_of(change.after)});
  }
  const conclave::recipes::ViewStep* source;
  conclave_revision revision;
  std::vector<conclave_kv> kvs;
  std::vector<conclave_view_change> rows;

 private:
  const conclave_kv* view_of(const std::optional<conclave::KeyValue>& kv) {
    return kv ? &kvs.emplace_back(conclave::c::kv_of(*kv)) : nullptr;
  }
};
