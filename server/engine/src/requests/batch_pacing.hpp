#pragma once

#include <cstddef>

#include "conclave/base/time.hpp"

namespace conclave::engine {

/// Decides whether a leader holds its next batch back for the writers of the last one (decision 0323).
///
/// Writers that each wait for their response split into two groups, of which each waits for the flush of the other. They are all
/// faster in one batch. Writers that arrive independently only lose by a wait, so a batch is held only while the writers of the
/// last few batches have returned at once.
class BatchPacing {
 public:
  void on_flush(Duration took);
  void on_command(Instant now);
  void on_proposed(Instant now);
  /// A batch with that many commands was applied. `is_newest`: no later one has been proposed.
  void on_applied(std::size_t commands, Instant proposed, bool is_newest, Instant now);

  /// No batch should be cut before this time, unless it is full. It lies at most 2.1 flushes after the last proposal.
  [[nodiscard]] Instant hold_until() const;

 private:
  [[nodiscard]] Instant last_gain(Instant proposed) const;

  Duration flush_{};  ///< zero: too short to be worth a wait
  Instant proposed_{};
  bool is_committing_ = false;  ///< the newest batch
  std::size_t answered_ = 0;    ///< commands of the batch that was applied last
  std::size_t returned_ = 0;    ///< commands since then, up to `return_deadline_`
  Instant return_deadline_{};
  int prompt_batches_ = 0;  ///< in a row, whose writers returned in time
};

}  // namespace conclave::engine
