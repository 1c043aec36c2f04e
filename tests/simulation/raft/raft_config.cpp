#include "raft/raft_config.hpp"

namespace conclave::sim {

raft::Config draw_raft_config(const Swarm& swarm, MemberId self, Prng& prng) {
  raft::Config config;
  config.self = self;
  config.incarnation = Incarnation(self.value() * 100);
  config.heartbeat_ticks = swarm.heartbeat_ticks;
  config.election_timeout_ticks = swarm.election_ticks;
  config.link_closed_campaign_ticks_max = 1;
  config.snapshot_retry_ticks = swarm.election_ticks;
  config.snapshot_window = 1 + (swarm.election_ticks + static_cast<std::uint32_t>(self.value() % 2)) % 4;
  // Tiny windows, slow links and slow disks together make each commit take half a second, and then no workload ends in time.
  const bool has_slow_links = swarm.network.delay_spread > milliseconds(30);
  const bool is_slow = has_slow_links && swarm.disk.flush_spread > milliseconds(30);
  if (!swarm.tiny_raft_limits || is_slow) return config;
  config.append_bytes_max = prng.between(64, 4096);
  config.append_entries_max = prng.between(1, 8);
  config.inflight_messages_max = prng.between(1, 4);
  config.inflight_bytes_max = prng.between(config.append_bytes_max, 16'384);
  config.writes_in_flight_max = prng.between(1, 4);
  config.write_bytes_max = prng.between(64, 4096);
  config.apply_bytes_max = prng.between(64, 4096);
  config.memory_log_bytes_max = prng.between(512, 16'384);
  config.snapshot_chunk_bytes = prng.between(50, 1000);
  config.uncommitted_bytes_max = prng.between(4096, 65'536);
  // One message for each slow round trip, or one entry for each lossy one, carries less than the workloads write.
  const bool sends_single_entries = config.append_entries_max == 1 || config.append_bytes_max < 256;
  if ((has_slow_links || sends_single_entries) && config.inflight_messages_max == 1) config.inflight_messages_max = 4;
  return config;
}

}  // namespace conclave::sim
