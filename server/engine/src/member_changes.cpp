#include "member_changes.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/address.hpp"
#include "conclave/engine/declaration.hpp"
#include "conclave/engine/member_id.hpp"
#include "conclave/raft/membership_change.hpp"

namespace conclave::engine {
namespace {

using ChangeVerb = MemberChange::Verb;

constexpr Duration change_retry_pause = milliseconds(50);
/// In election timeouts: how long a refused change is repeated, and how long the client waits in all.
constexpr int change_retry_timeouts = 3;
constexpr int change_timeouts = 7;
/// Under load a learner always lacks the entries that are on their way.
constexpr std::uint64_t promotion_lag_max = 1000;

bool is_transient(Errc code) { return code == Errc::no_leader || code == Errc::membership_busy; }

bool has_address(const raft::Membership& membership, const std::string& address, MemberId except) {
  return std::ranges::any_of(membership.members,
                             [&](const raft::Member& member) { return member.id != except && member.peer_address == address; });
}

Result<void> declared_only() {
  return fail(Errc::invalid_argument, "the members of this cluster are declared; change them with `conclavectl cluster apply`");
}

}  // namespace

// --- At the member that has the client

void MemberChanges::submit(ConnectionId connection, RequestId request, MemberChange change) {
  pending_.push_back({connection, request, std::move(change), context_.now, context_.now});
  start_due_attempts();
}

/// An answer may come at once and change `pending_`, so the attempts are collected first.
void MemberChanges::start_due_attempts() {
  std::vector<MemberChangeForward> due;
  for (Pending& pending : pending_) {
    if (pending.attempt != 0 || context_.now < pending.next_attempt) continue;
    pending.attempt = context_.prng.next() | 1U;  // random, so that an answer from before a restart matches nothing
    due.push_back({pending.attempt, pending.change});
  }
  for (MemberChangeForward& forward : due) {
    const auto leader = context_.other_leader();
    if (!leader) {
      on_forward(context_.config.self, forward);
    } else if (context_.machine->meta().machine_version < stable_ids_since) {  // an older program would drop the message
      on_done({forward.request, Error{Errc::not_leader, "during an upgrade only the leader can change the membership"}});
    } else {
      context_.ports.peers.send(*leader, std::move(forward));
    }
  }
}

void MemberChanges::on_done(const MemberChangeDone& done) {
  const auto found = std::ranges::find(pending_, done.request, &Pending::attempt);
  if (done.request == 0 || found == pending_.end()) return;
  const bool has_time = context_.now - found->since < change_retry_timeouts * context_.config.election_timeout;
  if (done.refused && is_transient(done.refused->code) && has_time) {
    found->attempt = 0;
    found->next_attempt = context_.now + change_retry_pause;
    return;
  }
  const Pending pending = std::move(*found);
  pending_.erase(found);
  if (done.refused) return context_.refuse(pending.connection, pending.request, done.refused->code, done.refused->context);
  context_.reply(pending.connection, pending.request, MemberListReply{done.membership});
}

void MemberChanges::on_removed() {
  const MemberId self = context_.config.self;
  raft::Membership rest = public_membership();
  std::erase(rest.voters, self);
  std::erase(rest.learners, self);
  std::erase_if(rest.members, [self](const raft::Member& member) { return member.id == self; });
  for (const Pending& pending : std::exchange(pending_, {})) {
    if (pending.change.verb == ChangeVerb::remove && pending.change.id == self) {
      context_.reply(pending.connection, pending.request, MemberListReply{rest});
    } else {
      context_.refuse(pending.connection, pending.request, Errc::unknown_outcome, "this member was removed during the request");
    }
  }
}

void MemberChanges::on_connection_closed(ConnectionId connection) {
  std::erase_if(pending_, [connection](const Pending& pending) { return pending.connection == connection; });
}

void MemberChanges::tick() {
  if (!proposed_.empty() && context_.core.is_leader()) {
    const Index committed = context_.core.status().committed;
    for (const Proposed& proposed : std::exchange(proposed_, {})) {
      if (proposed.index <= committed) {
        answer(proposed.origin, {proposed.attempt, std::nullopt, public_membership()});
      } else {
        proposed_.push_back(proposed);
      }
    }
  }
  std::erase_if(pending_, [this](const Pending& pending) {
    if (context_.now - pending.since < change_timeouts * context_.config.election_timeout) return false;
    context_.refuse(pending.connection, pending.request, Errc::timeout, "the change may still take effect; check the member list");
    return true;
  });
  start_due_attempts();
}

// --- At the leader

void MemberChanges::on_forward(MemberId from, const MemberChangeForward& forward) {
  if (std::ranges::count(proposed_, forward.request, &Proposed::attempt) != 0) return;  // links may repeat a message
  const auto proposed = propose(forward.change);
  if (!proposed) return answer(from, {forward.request, proposed.error()});
  proposed_.push_back({from, forward.request, context_.core.membership_index()});
}

/// Another leader may have put a different entry at the same index, so a later commit would prove nothing.
void MemberChanges::on_leader_changed() {
  for (const Proposed& proposed : std::exchange(proposed_, {}))
    answer(proposed.origin, {proposed.attempt, Error{Errc::unknown_outcome, "the leader changed during the request"}});
}

void MemberChanges::answer(MemberId origin, MemberChangeDone done) {
  if (origin == context_.config.self) return on_done(done);
  context_.ports.peers.send(origin, std::move(done));
}

raft::Membership MemberChanges::public_membership() const {
  raft::Membership membership = context_.core.membership();
  membership.timeline = {};  // it holds a secret
  return membership;
}

Result<void> MemberChanges::propose(const MemberChange& change) {
  if (!context_.core.is_leader()) return fail(Errc::no_leader);
  // A refusal must not rest on a membership that may still be lost.
  if (!context_.core.membership_committed() || !context_.core.is_term_committed()) return fail(Errc::membership_busy);
  if (change.verb == ChangeVerb::add || change.verb == ChangeVerb::add_learner) return propose_addition(change);
  raft::Membership now = context_.core.membership();
  const auto member = std::ranges::find(now.members, change.id, &raft::Member::id);
  if (member == now.members.end()) return fail(Errc::key_not_found);
  if (change.verb == ChangeVerb::remove) return propose_removal(change.id);
  if (change.verb == ChangeVerb::promote) return propose_promotion(*member);
  if (!parse_address(change.peer_address)) return fail(Errc::invalid_argument, "the peer address is not HOST:PORT");
  if (has_address(now, change.peer_address, change.id)) return fail(Errc::already_exists);
  if (member->peer_address == change.peer_address) return {};
  if (is_nameless(*member)) member->name = change.peer_address;
  member->peer_address = change.peer_address;
  return members_.propose(roles_of(now));
}

Result<void> MemberChanges::propose_addition(const MemberChange& change) {
  const raft::Membership& now = context_.core.membership();
  if (!parse_address(change.peer_address)) return fail(Errc::invalid_argument, "the peer address is not HOST:PORT");
  if (has_address(now, change.peer_address, MemberId())) return fail(Errc::already_exists);
  if (has_declaration(now.settings)) return declared_only();
  // Older programs give the member a new id when it starts, so nobody could promote it.
  const bool waits = change.verb == ChangeVerb::add_learner && context_.machine->meta().machine_version >= stable_ids_since;
  Roles roles = roles_of(now);
  roles.learners.push_back(
      {MemberId(context_.prng.next() | 1U), Incarnation(), change.peer_address, change.peer_address, "", "", waits});
  return members_.propose(std::move(roles));
}

/// A leader does not remove itself. It hands over, and the member that has the client repeats the request.
Result<void> MemberChanges::propose_removal(MemberId id) {
  if (context_.core.membership().voters == std::vector{id}) return fail(Errc::invalid_argument, "cannot remove the last voter");
  // A new leader has not heard from all of its peers yet, so this refusal may pass.
  if (!members_.keeps_quorum_without(id)) return fail(Errc::membership_busy, "removing this member would lose quorum");
  if (id != context_.config.self) return members_.propose_without(id);
  if (const auto successor = stewardship_.best_successor()) static_cast<void>(context_.core.transfer_leadership(*successor));
  return fail(Errc::membership_busy, "the leader could not hand over to another member");
}

Result<void> MemberChanges::propose_promotion(const raft::Member& member) {
  const raft::Membership& now = context_.core.membership();
  if (raft::is_voter(now, member.id)) return fail(Errc::invalid_argument, std::string(member_text::not_a_learner));
  if (member.replica) return fail(Errc::invalid_argument, member.name + " is a read replica, which never votes");
  if (has_declaration(now.settings)) return declared_only();
  if (now.settings.voters != 0 && now.voters.size() >= now.settings.voters) {
    return fail(Errc::invalid_argument, "the cluster settings allow " + std::to_string(now.settings.voters) +
                                            " voters; raise `voters` with `conclavectl cluster apply`");
  }
  const raft::Status status = context_.core.status();
  const auto peer = std::ranges::find(status.peers, member.id, &raft::PeerStatus::id);
  const bool in_sync = peer != status.peers.end() && peer->active && !peer->match.is_zero() &&
                       peer->match.value() + promotion_lag_max >= status.committed.value();
  if (!in_sync || member.incarnation.is_zero()) return fail(Errc::invalid_argument, std::string(member_text::not_in_sync));
  Roles roles = roles_of(now);
  std::erase(roles.learners, member);
  roles.voters.push_back(member);
  roles.voters.back().standby = false;
  return members_.propose(std::move(roles));
}

}  // namespace conclave::engine
