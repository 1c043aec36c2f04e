#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "conclave/mvcc/overlay.hpp"
#include "machine_state.hpp"

namespace conclave::mvcc {

/// Errors: compacted, future_revision.
[[nodiscard]] Result<void> check_readable(const MachineState& state, Revision at);
/// The revision nearest to `at`, and not before it, that can be read from memory.
[[nodiscard]] Revision nearest_in_memory(const MachineState& state, Revision at);

/// Goes through the keys of a range as they were at one revision, in order and a slice at a time.
///
/// A slice is first taken from memory, as of the oldest revision there, and then corrected by an overlay. So it does not matter how
/// far the window moves while the overlay is read.
class KeyScan {
 public:
  KeyScan(KeyRange keys, Revision at, OverlayQuery::Want want) : rest_(std::move(keys)), at_(at), want_(want) {}

  /// Takes the next slice; the revision must be readable. If it gives a query, the slice is complete after correct().
  [[nodiscard]] std::optional<OverlayQuery> next(const MachineState& state, std::size_t keys_max, std::size_t bytes_max);
  void correct(HistoryOverlay overlay);

  /// It may be empty although done() is false.
  [[nodiscard]] const std::vector<KeyValuePtr>& slice() const { return slice_; }
  /// No slice follows this one.
  [[nodiscard]] bool done() const { return !slice_end_; }

 private:
  KeyRange rest_;  // from the begin of the slice
  Revision at_;
  OverlayQuery::Want want_;
  std::vector<KeyValuePtr> slice_;
  std::optional<std::string> slice_end_;
};

}  // namespace conclave::mvcc
