#pragma once

#include <set>
#include <span>

#include "cluster_clock.hpp"
#include "context.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// The result points into `command`.
[[nodiscard]] std::span<const LeaseId> leases_ended_by(const mvcc::CommandBody& command);

/// The leader's care for leases: it drives the cluster's clock, writes time entries while leases exist, and proposes the removal of
/// dead leases at a bounded rate.
class LeaseKeeper {
 public:
  LeaseKeeper(Context& context, Proposals& proposals);

  void on_leader_changed();
  void on_tick();
  void on_applied_stamp(ClusterTime stamp);

  /// Advances the clock.
  void advance();
  /// Proposes time entries and expiries. `stalled`: this pass came so late that frames may wait in the sockets; nothing is expired
  /// before they are read.
  void propose_due(bool stalled);
  /// Instead of advance(), while the leader takes no renewals: the time does not count against leases.
  void hold() { clock_.skip_to(context_.now); }
  /// The stamp for an entry proposed now.
  [[nodiscard]] ClusterTime time() const { return clock_.running() ? clock_.time() : known(); }
  /// Requires a leader whose read round was confirmed after the leases were asked for, and whose log continues its state
  /// (decision 0304). While committed entries are not applied, the result omits the leases that the state does not vouch for.
  [[nodiscard]] LeaseAges ages_of(const mvcc::Caller& caller, std::span<const LeaseId> ids);

 private:
  [[nodiscard]] ClusterTime known() const;
  /// Fills ending_ and newest_stamp_ from the log up to `last`. False: an entry does not decode.
  [[nodiscard]] bool scan_unapplied(const raft::EntryId& last);
  void expire_due();
  void write_time_if_due();

  Context& context_;
  Proposals& proposals_;
  ClusterClock clock_;
  std::set<LeaseId> ending_;  ///< leases that entries after the applied one may end
  ClusterTime newest_stamp_;  ///< of those entries
  raft::EntryId ending_as_of_;
  bool expiring_ = false;  ///< one expire command at a time
  Instant next_expiry_{};
  Instant next_time_entry_{};
  bool stamp_first_ = false;                              ///< a new leader stamps an early entry
};

}  // namespace conclave::engine
