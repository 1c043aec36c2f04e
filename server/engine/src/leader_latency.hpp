#pragma once

#include <bitset>
#include <map>
#include <optional>
#include <span>

#include "context.hpp"

namespace conclave::engine {

/// Finds out whether the leader alone is slow (decision 0306). A leader cannot tell that from slow followers, so the followers
/// compare their round trips to it with those to each other, and report to it.
class LeaderLatency {
 public:
  explicit LeaderLatency(Context& context) : context_(context), prng_(Prng(context.prng).split(4)) {}

  void on_probe(MemberId from, const LatencyProbe& probe);
  void on_leader_changed();
  [[nodiscard]] bool is_due() const { return context_.now >= next_round_; }
  /// Judges the last round of probes, and sends the next to those of `peers` that vote.
  void probe(std::span<const MemberId> peers);

  /// This member leads, and followers that are a quorum without it find it slow.
  [[nodiscard]] bool is_reported() const;

 private:
  [[nodiscard]] bool was_slow(MemberId leader) const;

  Context& context_;
  Prng prng_;
  std::uint64_t round_ = 0;
  Instant round_began_{};
  Instant next_round_{};
  std::map<MemberId, std::optional<Duration>> round_trips_;  // of the present round
  std::bitset<10> slow_rounds_;
  bool reports_ = false;
  Instant quiet_until_{};
  std::map<MemberId, Instant> reported_;  // as a leader: when by whom
};

}  // namespace conclave::engine
