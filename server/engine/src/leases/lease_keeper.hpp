#pragma once

#include <span>

#include "cluster_clock.hpp"
#include "context.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// The leader's care for leases: it drives the cluster's clock, writes time entries while leases exist, and proposes the removal of
/// dead leases at a bounded rate.
class LeaseKeeper {
 public:
  LeaseKeeper(Context& context, Proposals& proposals);

  void on_leader_changed();
  void on_tick();
  void on_applied_stamp(ClusterTime stamp);

  /// Advances the clock. `stalled`: this pass came so late that frames may wait in the sockets; nothing is expired before they are
  /// read.
  void advance(bool stalled);
  /// Instead of advance(), while the leader takes no renewals: the time does not count against leases.
  void hold() { clock_.skip_to(context_.now); }
  /// The stamp for an entry proposed now.
  [[nodiscard]] ClusterTime time() const { return clock_.running() ? clock_.time() : known(); }
  /// Requires a leader whose read round was confirmed after the leases were asked for, and is applied (decision 0304).
  [[nodiscard]] LeaseAges ages_of(const mvcc::Caller& caller, std::span<const LeaseId> ids) const;

 private:
  [[nodiscard]] ClusterTime known() const;
  void expire_due();
  void write_time_if_due();

  Context& context_;
  Proposals& proposals_;
  ClusterClock clock_;
  bool expiring_ = false;  ///< one expire command at a time
  Instant next_expiry_{};
  Instant next_time_entry_{};
  bool stamp_first_ = false;                              ///< a new leader stamps an early entry
};

}  // namespace conclave::engine
