#pragma once

#include <chrono>
#include <cstdint>

#include "conclave/base/time.hpp"
#include "conclave/mvcc/state_row.hpp"

namespace conclave::storage {

/// Decides when compacted values are purged from the files (docs/decisions/0330). The first compaction is followed by a purge at
/// once, and later ones wait for a pause, which bounds the cost however often the cluster compacts.
class PurgeSchedule {
 public:
  using Clock = std::chrono::steady_clock;
  enum class Scope : std::uint8_t {
    history,  ///< and large values
    all,      ///< the runs and the log too
  };

  /// `compacted` is as of the start. Nothing records whether its purge was finished, so it is purged again, after a thirtieth of
  /// the pause. That is after the leader's first compaction, which would otherwise wait for a whole pause.
  PurgeSchedule(Revision compacted, Duration pause, Clock::time_point now);

  [[nodiscard]] bool is_due(Revision compacted, Clock::time_point now) const;
  [[nodiscard]] Scope begin(const mvcc::MetaRow& state, Clock::time_point now);
  /// The purge has gone through so many more bytes. The pause begins anew, and is longer after a large purge.
  void count(std::uint64_t bytes, Clock::time_point now);
  /// The files may hold compacted values again, so a whole purge follows the pause.
  void forget() { purged_ = rewritten_ = Revision(); }

 private:
  Duration pause_;
  Revision compacted_at_start_;
  Clock::time_point settled_at_;
  Revision purged_;     // the compacted revision at the last purge
  Revision rewritten_;  // the newest revision at the last purge of Scope::all
  std::uint64_t bytes_ = 0;
  Clock::time_point next_;
};

}  // namespace conclave::storage
