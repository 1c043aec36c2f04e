#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/engine/event.hpp"
#include "conclave/engine/ports.hpp"
#include "conclave/mvcc/watch_index.hpp"
#include "state_writer.hpp"

namespace conclave::storage {

/// The work of reads.
struct HistoryCost {
  std::size_t events = 0;       ///< in the rows that were read, wanted or not
  std::size_t comparisons = 0;  ///< to find those rows
};

/// Old revisions: from the rows in the table, then from what was handed over and is not there yet. Only the state thread uses
/// this. The work depends on the changes of the wanted keys, hardly on those of others, and is added to `cost`.
[[nodiscard]] Result<engine::HistoryRead> read_history(StateWriter& writer, std::uint64_t token, const mvcc::WatchSpec& wanted,
                                                       Revision from, Revision to, const engine::HistoryLimits& limits,
                                                       HistoryCost* cost = nullptr);

/// The newest history rows up to a number of bytes, for the machine's window.
class HistoryTail {
 public:
  explicit HistoryTail(std::size_t bytes_max) : bytes_max_(bytes_max) {}
  void add(mvcc::HistoryRow row);
  [[nodiscard]] std::deque<mvcc::HistoryRow> take() { return std::move(rows_); }

 private:
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::deque<mvcc::HistoryRow> rows_;
};
[[nodiscard]] std::size_t size_of(const mvcc::HistoryRow& row);

}  // namespace conclave::storage
