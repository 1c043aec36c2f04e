#pragma once

#include "conclave/backup/segment.hpp"

namespace conclave::backup {

/// The cluster time of entry `index`, in milliseconds. Only batches have one, so any other entry gets that of the next batch, or
/// else that of the segment: the result is never too early.
[[nodiscard]] std::int64_t stamp_at(const Segment& segment, Index index);

}  // namespace conclave::backup
