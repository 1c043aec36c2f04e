#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "conclave/mvcc/machine.hpp"
#include "conclave/mvcc/overlay.hpp"

namespace conclave::mvcc {

/// How many keys follow the pages that were read last at past revisions, so that later pages of a list need not count them.
class RemainingCounts {
 public:
  struct Known {
    std::uint64_t count = 0;  ///< of the keys that were asked for and those of `skipped` together
    KeyRange skipped;         ///< the pages that other members have served; empty if there were none
  };
  /// `count` keys lie in `rest` at `at`, and none between `last_key` and its begin.
  void note(Revision at, std::string last_key, KeyRange rest, std::uint64_t count);
  [[nodiscard]] std::optional<Known> find(Revision at, const KeyRange& keys) const;

 private:
  struct Entry {
    Revision at;
    std::string last_key;
    KeyRange rest;
    std::uint64_t count = 0;
  };
  std::deque<Entry> entries_;
};

struct SliceLimits {
  std::size_t slice_keys = 4096;  ///< looked at in one step
  /// If set, it replaces Limits::response_bytes_max, and a larger result is too_large even where it could end early with `more`.
  std::optional<std::size_t> whole_bytes_max{};
};

/// A range, or a transaction of ranges, of any size and at any revision that is not compacted. It works in steps of bounded cost,
/// between which the machine may apply entries. Its result is what Machine::range() or read_txn() would have given at revision(),
/// without their limit of keys to look at.
class SlicedRead {
 public:
  /// What `op` points to, and `counts`, outlive this.
  SlicedRead(const Op& op, const Machine& machine, const SliceLimits& limits, RemainingCounts& counts);
  ~SlicedRead();
  SlicedRead(SlicedRead&&) noexcept;
  SlicedRead& operator=(SlicedRead&&) noexcept;

  /// Only while there is no result. If it gives a query, take() must get the answer before the next step.
  [[nodiscard]] std::optional<OverlayQuery> step(const Machine& machine);
  void take(HistoryOverlay overlay);
  /// Errors: compacted, future_revision, too_large, invalid_argument.
  [[nodiscard]] std::optional<Result<OpResult>>& result();

  /// The machine's revision when this began.
  [[nodiscard]] Revision revision() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::mvcc
