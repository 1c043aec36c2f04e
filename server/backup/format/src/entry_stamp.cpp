#include "conclave/backup/entry_stamp.hpp"

#include <algorithm>

#include "conclave/base/arena.hpp"
#include "conclave/codec/batch_codec.hpp"

namespace conclave::backup {

std::int64_t stamp_at(const Segment& segment, Index index) {
  const auto index_of = [](const raft::EntryPtr& entry) { return entry->id.index; };
  for (auto entry = std::ranges::lower_bound(segment.entries, index, {}, index_of); entry != segment.entries.end(); ++entry) {
    const Bytes* const payload = std::get_if<Bytes>(&(*entry)->body);
    if (payload == nullptr) continue;
    Arena arena;
    if (const auto batch = codec::BatchCodec().decode(*payload, arena)) return to_millis(batch->stamp);
  }
  return segment.time.stamp;
}

}  // namespace conclave::backup
