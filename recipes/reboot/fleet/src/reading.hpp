#pragma once

#include <vector>

#include "conclave/locksmith_fleet/group.hpp"

namespace conclave::locksmith::fleet {

struct Ranges {
  std::vector<RangeResult> parts;
  Header header;
};
/// Reads all ranges at one revision. Fails if the member cuts short a range that has no limit.
[[nodiscard]] Task<Result<Ranges>> read_ranges(Store& store, std::vector<RangeOp> ranges, Call call);
/// A view that has only the policy, which is in the first of the ranges.
[[nodiscard]] GroupView policy_view(const Group& group, const Ranges& ranges);
[[nodiscard]] SlotView slot_from(const Group& group, const KeyValue& kv);
[[nodiscard]] inline std::string first_value(const RangeResult& row) { return row.kvs.empty() ? "" : row.kvs.front().value; }

}  // namespace conclave::locksmith::fleet
