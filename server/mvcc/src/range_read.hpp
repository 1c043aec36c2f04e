#pragma once

#include "conclave/base/result.hpp"
#include "conclave/mvcc/machine.hpp"
#include "history_window.hpp"
#include "key_index.hpp"

namespace conclave::mvcc {

/// The keys as they are, or as they were at a revision.
struct KeyView {
  const KeyIndex& keys;
  const HistoryWindow* history = nullptr;  ///< null: as they are
  Revision at{};                           ///< only with `history`
};

/// What one command or read may still cost.
struct ReadBudget {
  const Limits& limits;
  std::size_t scans = 0;  ///< keys visited so far
  std::size_t bytes = 0;  ///< of the answer so far
  bool may_cut = false;   ///< a range that goes on by key may end early with `more` where a limit of the machine is reached

  [[nodiscard]] bool scan();                    ///< counts a key; false: beyond the limit
  [[nodiscard]] bool take(std::size_t amount);  ///< counts bytes of the answer; false: beyond the limit, and not counted
  [[nodiscard]] Unexpected too_many_scans() const;
  [[nodiscard]] Unexpected too_many_bytes() const;
};

[[nodiscard]] bool has_filter(const RangeOp& op);
[[nodiscard]] bool passes(const RangeOp& op, const KeyValue& kv);
/// Sorted by key, ascending.
[[nodiscard]] bool by_key(const RangeOp& op);

/// Takes rows into an answer until a limit of the request or of the machine is reached.
class RowTaker {
 public:
  enum class Outcome { taken, full, too_large };
  RowTaker(const RangeOp& op, ReadBudget& budget, RangeResult& result) : op_(op), budget_(budget), result_(result) {}

  [[nodiscard]] Outcome take(const KeyValuePtr& kv);

 private:
  const RangeOp& op_;
  ReadBudget& budget_;
  RangeResult& result_;
  std::uint64_t taken_ = 0;
};

/// op.at is not looked at: `view` decides.
[[nodiscard]] Result<RangeResult> read_range(const KeyView& view, const RangeOp& op, ReadBudget& budget);

}  // namespace conclave::mvcc
