#pragma once

#include <bitset>
#include <map>
#include <optional>

#include "context.hpp"

namespace conclave::engine {

/// Finds out whether the leader alone is slow (decision 0306). A leader cannot tell that from slow followers, so the followers
/// compare their round trips to it with those to each other, and report to it. They likewise find out whether a quorum could
/// work without a leader that commits nothing.
class LeaderLatency {
 public:
  explicit LeaderLatency(Context& context) : context_(context), prng_(Prng(context.prng).split(4)) {}

  void on_probe(MemberId from, const LatencyProbe& probe);
  void on_pre_vote(MemberId from, Term term);
  void on_leader_changed();
  /// If a round of probes is over, judges it and sends the next to the other voters.
  void tick();

  /// This member leads, and followers that are a quorum without it find it slow.
  [[nodiscard]] bool is_reported() const;

  /// Voters that are a quorum, this one among them, have given up on the leader. Either it takes more than an election timeout to
  /// respond, or it commits nothing while some of them cannot reach it.
  [[nodiscard]] bool quorum_wants_election() const;
  /// Treats the link to the leader as closed for two election timeouts, which begins an election.
  void ignore_leader();
  /// The Raft messages of this peer are to be dropped.
  [[nodiscard]] bool is_ignored(MemberId peer) const { return peer == judged_ && context_.now < ignored_until_; }

 private:
  [[nodiscard]] bool has_reported(MemberId voter) const;
  [[nodiscard]] bool is_cut_off(MemberId voter) const;
  [[nodiscard]] bool was_slow(MemberId leader) const;

  Context& context_;
  Prng prng_;
  MemberId judged_{};  // the leader, or the last one
  std::uint64_t round_ = 0;
  Instant round_began_{};
  Instant next_round_{};
  std::map<MemberId, std::optional<Duration>> round_trips_;  // of the present round
  std::bitset<10> slow_rounds_;
  bool reports_ = false;
  Instant quiet_until_{};
  std::map<MemberId, Instant> reported_;         // when by whom
  std::map<std::uint64_t, Instant> unanswered_;  // the rounds that the leader has not echoed, and when they began
  std::map<MemberId, Instant> pre_votes_;        // the last of each peer during a stall of the leader
  Instant late_until_{};
  Instant ignored_until_{};
};

}  // namespace conclave::engine
