#include "leader_latency.hpp"

#include <algorithm>
#include <utility>

#include "conclave/raft/membership_change.hpp"
#include "conclave/raft/quorum.hpp"

namespace conclave::engine {
namespace {

constexpr std::size_t slow_rounds_min = 6;
constexpr int slower_by = 4;
/// If it is the load that makes a leader slow, the next one is no better.
constexpr Duration quiet_after_change = std::chrono::minutes(10);

}  // namespace

void LeaderLatency::on_probe(MemberId from, const LatencyProbe& probe) {
  if (!probe.is_echo) {
    if (context_.core.is_leader() && probe.slow_leader == context_.core.term()) reported_[from] = context_.now;
    return context_.ports.peers.send(from, LatencyProbe{probe.number, true});
  }
  const auto asked = round_trips_.find(from);
  if (probe.number == round_ && asked != round_trips_.end()) asked->second = context_.now - round_began_;
}

void LeaderLatency::on_leader_changed() {
  if (std::exchange(reports_, false)) quiet_until_ = context_.now + quiet_after_change;
  slow_rounds_.reset();
  round_trips_.clear();
  reported_.clear();
}

bool LeaderLatency::was_slow(MemberId leader) const {
  const auto asked = round_trips_.find(leader);
  if (asked == round_trips_.end()) return false;
  const Duration to_leader = asked->second.value_or(context_.now - round_began_);
  const auto is_fast = [&](MemberId voter) {
    const auto other = round_trips_.find(voter);
    return voter == context_.config.self ||
           (other != round_trips_.end() && other->second.value_or(to_leader) * slower_by <= to_leader);
  };
  return to_leader >= context_.config.election_timeout / 10 && raft::is_quorum(context_.core.membership(), is_fast);
}

void LeaderLatency::probe(std::span<const MemberId> peers) {
  // At a fixed pace it could keep missing a leader that is throttled at a fixed pace.
  const Duration timeout = context_.config.election_timeout;
  next_round_ = context_.now + prng_.between(timeout * 3 / 10, timeout * 7 / 10);
  const raft::Membership& membership = context_.core.membership();
  const auto leader = context_.other_leader();
  if (!leader || membership.voters.size() < 3 || !raft::is_voter(membership, context_.config.self)) return round_trips_.clear();
  slow_rounds_ <<= 1U;
  slow_rounds_[0] = was_slow(*leader);
  reports_ = slow_rounds_.count() >= slow_rounds_min && context_.now >= quiet_until_;
  round_trips_.clear();
  round_began_ = context_.now;
  ++round_;
  for (const MemberId peer : peers) {
    if (!raft::is_voter(membership, peer)) continue;
    round_trips_[peer] = std::nullopt;
    context_.ports.peers.send(peer, LatencyProbe{round_, false, reports_ ? context_.core.term() : Term()});
  }
}

bool LeaderLatency::is_reported() const {
  return !reported_.empty() && raft::is_quorum(context_.core.membership(), [&](MemberId voter) {
    const auto report = reported_.find(voter);
    return report != reported_.end() && context_.now - report->second < 2 * context_.config.election_timeout;
  });
}

}  // namespace conclave::engine
