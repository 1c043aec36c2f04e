#include "leadership.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/overload.hpp"
#include "member_name.hpp"

namespace conclave::engine {

void Leadership::tick() {
  leading_ = context_.core.is_leader() ? leading_ + context_.config.tick : Duration{};
  LeaderDecision decided = decide_leadership(gather_facts());
  std::visit(Overload{
                 [&](Stay& decision) { stay(std::move(decision)); },
                 [&](Transfer& decision) {
                   last_transfer_ = context_.now;
                   static_cast<void>(transfer(decision));  // the policy decides again after its pause
                 },
                 [&](Depose& decision) {
                   context_.log.warning("electing another leader", {{"why", decision.why}});
                   last_deposal_ = context_.now;
                   latency_.ignore_leader();
                 },
             },
             decided);
  std::erase_if(requests_, [&](const MoveRequest& move) {
    if (context_.now < move.deadline) return false;
    context_.refuse(move.connection, move.request, Errc::timeout,
                    "the leadership transfer was aborted; check that the target is running");
    return true;
  });
}

LeaderFacts Leadership::gather_facts() {
  const Duration timeout = context_.config.election_timeout;
  LeaderFacts facts{.leads = context_.core.is_leader(), .health = context_.health.current(), .election_timeout = timeout};
  if (const auto& last = facts.leads ? last_transfer_ : last_deposal_) facts.since_last_attempt = context_.now - *last;
  if (!facts.leads) {
    facts.quorum_wants_election = latency_.quorum_wants_election();
    return facts;
  }
  if (proposals_.has_backlog()) flooded_until_ = context_.now + 10 * timeout;
  const raft::Status status = context_.core.status();
  facts.cluster = cluster();
  facts.is_reported_slow = latency_.is_reported();
  facts.was_flooded = context_.now < flooded_until_;
  facts.all_committed = status.committed == status.last;
  facts.others_ahead_for = measure_own_stall(facts, status);
  return facts;
}

Duration Leadership::measure_own_stall(const LeaderFacts& facts, const raft::Status& status) {
  if (!facts.health.disk_stalled) {
    stalled_at_.reset();
    return {};
  }
  const MemberSeen* const successor = best_successor(facts.cluster);
  const bool is_ahead = stalled_at_ && successor != nullptr && successor->behind <= status.last.minus(*stalled_at_);
  if (!stalled_at_) stalled_at_ = status.last;
  if (!is_ahead) successor_lagged_ = context_.now;
  return context_.now - successor_lagged_;
}

void Leadership::stay(Stay decision) {
  note_ = std::move(decision.why);
  if (!decision.is_slow || context_.now < next_slow_warning_) return;
  next_slow_warning_ = context_.now + std::chrono::minutes(5);
  context_.log.warning("the leader is slow",
                       {{"why", "the followers reach each other much faster, but none of them is fit to lead"}});
}

Result<void> Leadership::transfer(const Transfer& decision) {
  const bool is_repeat = context_.core.status().transferring == decision.to;
  auto begun = context_.core.transfer_leadership(decision.to);
  if (!begun || is_repeat) return begun;
  if (decision.is_trouble) {
    context_.log.warning(
        "handing over leadership",
        {{"to", to_string(decision.to)}, {"name", member_name(context_.core.membership(), decision.to)}, {"why", decision.why}});
  } else {
    context_.log.info(
        "handing over leadership",
        {{"to", to_string(decision.to)}, {"name", member_name(context_.core.membership(), decision.to)}, {"why", decision.why}});
  }
  return begun;
}

void Leadership::on_leader_changed() {
  note_.clear();
  last_transfer_.reset();
  stalled_at_.reset();
  if (!context_.other_leader()) return;
  for (const MoveRequest& move : std::exchange(requests_, {})) context_.reply(move.connection, move.request, Acknowledged{});
}

void Leadership::move_leader(ConnectionId connection, RequestId request, MemberId to) {
  if (!context_.core.is_leader())
    return context_.refuse(connection, request, Errc::not_leader, "only the leader can transfer leadership");
  if (to == context_.config.self) return context_.reply(connection, request, Acknowledged{});
  const ClusterSeen seen = cluster();
  if (const MemberSeen* const best = best_successor(seen); to.is_zero() && best != nullptr && !best->never_leads) to = best->id;
  if (to.is_zero())
    return context_.refuse(connection, request, Errc::invalid_argument, "no other voter is available to become leader");
  const auto target = std::ranges::find(seen.members, to, &MemberSeen::id);
  if (target != seen.members.end() && target->never_leads)
    return context_.refuse(connection, request, Errc::invalid_argument, target->name + " was started with --never-lead");
  // The attempt would only hold writes up. Clients repeat after this code, as they do after a transfer that has failed.
  if (target != seen.members.end() && target->votes && !context_.peers[to].connected)
    return context_.refuse(connection, request, Errc::timeout, target->name + " is unreachable; check that it is running");
  const auto begun = transfer({to, "a client has requested it"});
  if (!begun) return context_.refuse(connection, request, begun.error().code, begun.error().context);
  requests_.push_back({connection, request, context_.now + 2 * context_.config.election_timeout});
}

void Leadership::on_connection_closed(ConnectionId connection) {
  std::erase_if(requests_, [&](const MoveRequest& move) { return move.connection == connection; });
}

void Leadership::step_aside(const std::string& why) {
  const ClusterSeen seen = cluster();
  if (const MemberSeen* const best = best_successor(seen)) static_cast<void>(transfer({best->id, why}));
}

}  // namespace conclave::engine
