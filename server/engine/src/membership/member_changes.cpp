#include "member_changes.hpp"

#include <algorithm>
#include <utility>

#include "conclave/engine/member_id.hpp"

namespace conclave::engine {
namespace {

using ChangeVerb = MemberChange::Verb;

constexpr Duration change_retry_pause = milliseconds(50);
/// In election timeouts: how long a refused change is repeated, and how long the client waits in all.
constexpr int change_retry_timeouts = 3;
constexpr int change_timeouts = 7;

bool is_transient(Errc code) { return code == Errc::no_leader || code == Errc::membership_busy; }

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
  context_.health.on_shutdown();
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
  std::erase_if(pending_, [this](const Pending& pending) {
    if (context_.now - pending.since < change_timeouts * context_.config.election_timeout) return false;
    context_.refuse(pending.connection, pending.request, Errc::timeout, "the change may still take effect; check the member list");
    return true;
  });
  start_due_attempts();
}

// --- At the leader

void MemberChanges::on_forward(MemberId from, const MemberChangeForward& forward) {
  if (in_progress_.contains(forward.request)) return;  // links may repeat a message
  if (!context_.core.is_leader()) return answer(from, {forward.request, Error{Errc::no_leader, {}}});
  // A refusal must not rest on a membership that may still be lost.
  if (!context_.core.membership_committed() || !context_.core.is_term_committed())
    return answer(from, {forward.request, Error{Errc::membership_busy, {}}});
  in_progress_.insert(forward.request);
  members_.change(forward.change, [this, from, attempt = forward.request](const Result<void>& result) {
    in_progress_.erase(attempt);
    answer(from, result ? MemberChangeDone{attempt, std::nullopt, public_membership()} : MemberChangeDone{attempt, result.error()});
  });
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

}  // namespace conclave::engine
