#include "health_monitor.hpp"

#include <utility>

#include "context.hpp"

namespace conclave::engine {
namespace {

constexpr Duration stall_remembered = std::chrono::minutes(5);

}  // namespace

HealthMonitor::HealthMonitor(const Context& context) : context_(context), disk_lag_(context.config), clocks_(context.log) {}

Health HealthMonitor::current() const {
  Health health = known_;
  health.disk_stalled = disk_lag_.is_stalled(context_.now);
  health.disk_hangs = disk_lag_.hangs(context_.now);
  health.disk_too_far_behind = disk_lag_.is_too_far_behind(context_.now);
  health.disk_stalled_lately = last_stall_.has_value();
  health.disk_damaged = scrub_.damaged != 0;
  health.disk_failing = scrub_.recent_cases >= damage_per_day_max;
  health.needs_rejoin = scrub_.needs_rejoin;
  health.awaits_snapshot = snapshot_last_ > context_.machine->applied();
  if (const auto leader = context_.other_leader()) health.leader_stalled = context_.peers[*leader].report.commit_stalled;
  health.clock_skewed = clocks_.is_skewed();
  return health;
}

void HealthMonitor::on_disk_space(const DiskSpace& space) {
  const DiskSpace before = std::exchange(known_.disk_space, space);
  if (space.low == before.low && space.full == before.full && space.exhausted == before.exhausted) return;
  const auto word = [](bool flag) { return flag ? "yes" : "no"; };
  context_.log.warning("disk space", {{"low", word(space.low)}, {"full", word(space.full)}, {"exhausted", word(space.exhausted)}});
}

void HealthMonitor::on_memory_space(const MemorySpace& space) {
  if (std::exchange(known_.memory_low, space.low) != space.low) context_.log.warning("memory", {{"low", space.low ? "yes" : "no"}});
}

void HealthMonitor::on_snapshot_chunk(Index last) {
  if (!current().awaits_snapshot) snapshot_began_ = context_.now;
  snapshot_last_ = last;
}

bool HealthMonitor::count_time_without_leader() {
  // "No leader" ends the watches and renewals of etcd's clients for good, whereas they resume those of a member that stops.
  if (known_.shutting_down) return false;
  const Duration before = without_leader_;
  without_leader_ = context_.core.leader() ? Duration{} : without_leader_ + context_.config.tick;
  const Duration warn_after = std::max<Duration>(seconds(10), 3 * context_.config.election_timeout);
  if (before < warn_after && without_leader_ >= warn_after)
    context_.log.warning("no leader", {{"why", "no quorum has elected one; run `conclavectl doctor`"}});
  const bool leaderless = without_leader_ >= context_.config.election_timeout;
  return std::exchange(known_.leaderless, leaderless) != leaderless;
}

bool HealthMonitor::remember_stalls() {
  const bool before = last_stall_.has_value();
  const std::string& preferred = context_.core.membership().settings.leader_zone;
  if (!preferred.empty() && preferred == context_.config.zone && disk_lag_.is_stalled(context_.now)) last_stall_ = context_.now;
  if (last_stall_ && context_.now - *last_stall_ >= stall_remembered) last_stall_.reset();
  return last_stall_.has_value() != before;
}

void HealthMonitor::compare_clocks() {
  if (!context_.ports.wall_clock || !clocks_.is_due(context_.now)) return;
  const std::int64_t wall = context_.ports.wall_clock();
  clocks_.begin_round({context_.now, wall});
  for (const MemberId peer : context_.peers.select(&PeerHealth::connected))
    context_.ports.peers.send(peer, LatencyProbe{.sent_millis = wall});
}

void HealthMonitor::on_clock_probe(MemberId from, const LatencyProbe& probe) {
  if (!context_.ports.wall_clock) return;
  const std::int64_t wall = context_.ports.wall_clock();
  if (probe.is_echo) return clocks_.on_echo(from, probe, {context_.now, wall});
  context_.ports.peers.send(from, LatencyProbe{.is_echo = true, .sent_millis = probe.sent_millis, .echo_millis = wall});
}

}  // namespace conclave::engine
