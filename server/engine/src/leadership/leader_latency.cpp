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
    if (!probe.slow_leader.is_zero() && probe.slow_leader == context_.core.term()) reported_[from] = context_.now;
    return context_.ports.peers.send(from, LatencyProbe{probe.number, true});
  }
  if (from == judged_) unanswered_.erase(unanswered_.begin(), unanswered_.upper_bound(probe.number));
  const auto asked = round_trips_.find(from);
  if (probe.number == round_ && asked != round_trips_.end()) asked->second = context_.now - round_began_;
}

/// A leader whose own disk hangs commits nothing if it has also lost a link, although the other voters may be a sound quorum. It
/// cannot tell a cut link from a dead peer, and with a dead peer an election would only cost the holders their leases. A follower
/// can tell: the pre-vote proves that the peer runs, reaches this member and does not hear the leader.
void LeaderLatency::on_pre_vote(MemberId from, Term term) {
  const Health health = context_.health.current();
  if (!health.leader_stalled || term <= context_.core.term() || context_.peers[from].disk_full) return;
  if (health.disk_stalled || health.disk_space.full) return;  // then this member is itself a cause of the stall
  pre_votes_[from] = context_.now;
  late_until_ = context_.now + 3 * context_.config.election_timeout;
}

/// A voter with --never-lead campaigns only once in four election timeouts.
bool LeaderLatency::is_cut_off(MemberId voter) const {
  const auto last = pre_votes_.find(voter);
  return last != pre_votes_.end() && context_.now - last->second < 5 * context_.config.election_timeout &&
         context_.health.current().leader_stalled;
}

void LeaderLatency::on_leader_changed() {
  // A leader behind a lossy link is lost and found again, and may even win the next term. It keeps its record.
  const auto leader = context_.core.leader();
  if (!leader || *leader == std::exchange(judged_, *leader)) return;
  if (std::exchange(reports_, false) || context_.now < ignored_until_) quiet_until_ = context_.now + quiet_after_change;
  slow_rounds_.reset();
  round_trips_.clear();
  reported_.clear();
  pre_votes_.clear();
  unanswered_.clear();
  late_until_ = ignored_until_ = {};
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

void LeaderLatency::tick() {
  if (context_.now < next_round_) return;
  // At a fixed pace it could keep missing a leader that is throttled at a fixed pace.
  const Duration timeout = context_.config.election_timeout;
  next_round_ = context_.now + prng_.between(timeout * 3 / 10, timeout * 7 / 10);
  const raft::Membership& membership = context_.core.membership();
  const bool judges_other = !judged_.is_zero() && judged_ != context_.config.self;
  if (!judges_other || membership.voters.size() < 3 || !raft::is_voter(membership, context_.config.self))
    return round_trips_.clear();
  slow_rounds_ <<= 1U;
  slow_rounds_[0] = was_slow(judged_);
  reports_ = slow_rounds_.count() >= slow_rounds_min && context_.now >= quiet_until_;
  // Two rounds, so that a pause of this member itself is not held against the leader.
  const bool is_late =
      slow_rounds_[0] && slow_rounds_[1] && !unanswered_.empty() && context_.now - unanswered_.begin()->second >= timeout;
  if (is_late && context_.now >= quiet_until_) late_until_ = context_.now + 3 * timeout;
  round_trips_.clear();
  round_began_ = context_.now;
  ++round_;
  for (const MemberId peer : context_.peers.select(&PeerHealth::connected)) {
    if (!raft::is_voter(membership, peer)) continue;
    round_trips_[peer] = std::nullopt;
    if (peer == judged_ && unanswered_.size() < slow_rounds_.size()) unanswered_[round_] = context_.now;
    // The leader hears that it is slow. The other followers hear only that it is late, because they would act against its will.
    const bool reports = peer == judged_ ? reports_ : context_.now < late_until_;
    context_.ports.peers.send(peer, LatencyProbe{round_, false, reports ? context_.core.term() : Term()});
  }
}

bool LeaderLatency::quorum_wants_election() const {
  if (context_.now >= late_until_) return false;
  const raft::Membership& membership = context_.core.membership();
  const auto agrees = [&](MemberId voter) { return voter == context_.config.self || has_reported(voter) || is_cut_off(voter); };
  const auto could_lead = [&](const raft::Member& member) { return agrees(member.id) && !member.never_leads; };
  return raft::is_quorum(membership, agrees) && std::ranges::any_of(membership.members, could_lead);
}

void LeaderLatency::ignore_leader() {
  ignored_until_ = context_.now + 2 * context_.config.election_timeout;
  context_.core.on_link_closed(judged_);
}

bool LeaderLatency::has_reported(MemberId voter) const {
  const auto report = reported_.find(voter);
  return report != reported_.end() && context_.now - report->second < 2 * context_.config.election_timeout;
}

bool LeaderLatency::is_reported() const {
  return !reported_.empty() && context_.core.is_leader() &&
         raft::is_quorum(context_.core.membership(), [&](MemberId voter) { return has_reported(voter); });
}

}  // namespace conclave::engine
