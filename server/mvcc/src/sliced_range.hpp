#pragma once

#include <cstdint>
#include <optional>

#include "absl/container/btree_set.h"
#include "conclave/mvcc/sliced_read.hpp"
#include "key_scan.hpp"
#include "range_read.hpp"

namespace conclave::mvcc {

/// One range of a SlicedRead.
class SlicedRange {
 public:
  /// `op.at` is not looked at. All references outlive this.
  SlicedRange(const RangeOp& op, Revision at, std::size_t slice_keys, ReadBudget& budget, RemainingCounts& counts);
  SlicedRange(const SlicedRange&) = delete;
  SlicedRange& operator=(const SlicedRange&) = delete;

  /// As SlicedRead::step(); the revision must be readable.
  [[nodiscard]] std::optional<OverlayQuery> step(const MachineState& state);
  void take(HistoryOverlay overlay);
  [[nodiscard]] std::optional<Result<RangeResult>>& result() { return outcome_; }
  [[nodiscard]] Revision at() const { return at_; }

 private:
  struct Order {
    const RangeOp* op;
    bool operator()(const KeyValuePtr& a, const KeyValuePtr& b) const;
  };

  [[nodiscard]] std::optional<OverlayQuery> count(const MachineState& state);
  void use_slice();
  /// False: the range has ended.
  [[nodiscard]] bool add(const KeyValuePtr& kv);
  [[nodiscard]] bool add_sorted(const KeyValuePtr& kv);
  void end_scan();
  void end_count(std::uint64_t counted);

  const RangeOp& op_;
  Revision at_;
  std::size_t slice_keys_;
  ReadBudget& budget_;
  RemainingCounts& counts_;
  KeyRange keys_;
  KeyScan scan_;
  bool counting_;  // the rows are complete, and the keys that were not looked at are to be counted
  std::optional<std::uint64_t> count_with_skipped_;  // set: RemainingCounts::Known::skipped is counted instead of the range
  std::size_t least_slice_keys_ = 0;
  RangeResult result_;
  RowTaker rows_;
  absl::btree_set<KeyValuePtr, Order> sorted_;  // the first rows so far, and one more
  std::size_t sorted_bytes_ = 0;
  std::optional<Result<RangeResult>> outcome_;
};

}  // namespace conclave::mvcc
