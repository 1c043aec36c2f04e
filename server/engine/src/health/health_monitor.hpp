#pragma once

#include <optional>

#include "clock_comparison.hpp"
#include "conclave/engine/scrub_status.hpp"
#include "disk_lag.hpp"
#include "health.hpp"

namespace conclave::engine {

struct Context;

/// Collects what the storage, the clocks and the other parts of the engine find out about this member. Only this class makes a
/// Health, so every alarm, report and refusal rests on the same facts.
class HealthMonitor {
 public:
  /// Reads only the context's configuration and log while it is constructed.
  explicit HealthMonitor(const Context& context);

  /// Cheap enough to call for each request.
  [[nodiscard]] Health current() const;
  /// The same as in current(), for the header of each response.
  [[nodiscard]] bool is_leaderless() const { return known_.leaderless; }

  void on_disk_space(const DiskSpace& space);
  void on_memory_space(const MemorySpace& space);
  void on_scrub(const ScrubStatus& status) { scrub_ = status; }
  void on_rival(bool seen) { known_.has_rival = seen; }
  void on_shutdown() { known_.shutting_down = true; }
  void on_log_lost() { known_.log_lost = true; }
  /// A part of the snapshot that ends at `last` has arrived.
  void on_snapshot_chunk(Index last);
  void set_joining(bool joining) { known_.joining = joining; }
  void set_loading_snapshot(bool loading) { known_.loading_snapshot = loading; }
  void set_left_behind(bool left_behind) { known_.left_behind = left_behind; }
  void set_commit_stalled(bool stalled) { known_.commit_stalled = stalled; }
  /// Call once in each tick. Returns whether Health::leaderless has changed.
  [[nodiscard]] bool count_time_without_leader();
  /// Returns whether Health::disk_stalled_lately has changed.
  [[nodiscard]] bool remember_stalls();

  /// Sends the peers a probe for their time of day, if that is due.
  void compare_clocks();
  void on_clock_probe(MemberId from, const LatencyProbe& probe);

  [[nodiscard]] DiskLag& disk_lag() { return disk_lag_; }
  [[nodiscard]] const ScrubStatus& scrub() const { return scrub_; }
  [[nodiscard]] const ClockComparison& clocks() const { return clocks_; }
  [[nodiscard]] Instant snapshot_began() const { return snapshot_began_; }

 private:
  const Context& context_;
  Health known_;  // without the fields that current() derives from the members below
  DiskLag disk_lag_;
  ClockComparison clocks_;
  ScrubStatus scrub_;
  Index snapshot_last_;
  Instant snapshot_began_{};
  std::optional<Instant> last_stall_;
  Duration without_leader_{};  // the sum of ticks, because a pause of this process says nothing about its leader
};

}  // namespace conclave::engine
