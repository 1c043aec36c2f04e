#include <algorithm>
#include <span>

#include "activities.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/base/rare_branch.hpp"
#include "mutants.hpp"

/// How a follower takes entries (dissertation 3.5): all that was acknowledged is durable, and what conflicts with the leader goes.
namespace conclave::raft {
namespace {

void commit_as_follower(Parts& p, Index index) {
  const Index before = p.log.committed();
  if (p.log.commit_to(std::min(index, p.log.last()))) after_commit(p, before);
}

void truncate(Parts& p, Index from) {
  CONCLAVE_RARE_BRANCH("raft: a follower truncates its log");
  p.log.truncate_from(from);
  p.memberships.truncate_from(from);
  p.gate.on_truncated(from);
  if (mutants::lost_on_truncate) p.proposals.on_truncated(from, p.out.lost);
}

void acknowledge(Parts& p, MemberId to, Index last) {
  const AppendReply reply{.term = p.hard.term, .accepted = true, .last = last, .hint = {}};
  if (mutants::ack_before_flush) return send(p, to, reply);
  send_when_durable(p, to, reply, last);
}

void refuse(Parts& p, MemberId to, EntryId previous) {
  // Terms above the leader's at this place cannot agree: skip them whole. What is committed here, the leader has.
  const Index guess = std::max(p.log.last_not_above(std::min(previous.index, p.log.last()), previous.term), p.log.committed());
  const EntryId hint{p.log.term_at(guess).value_or(Term()), guess};
  send_when_durable(p, to, AppendReply{.term = p.hard.term, .accepted = false, .last = previous.index, .hint = hint});
}

/// Stores those entries that are not here yet; `entries` follow an entry we have. False: they would undo something
/// committed or go back in terms, which no honest leader sends.
[[nodiscard]] bool store(Parts& p, std::span<const EntryPtr> entries) {
  std::size_t known = 0;
  while (known < entries.size() && p.log.matches(entries[known]->id)) ++known;
  if (known == entries.size()) return true;
  const Index from = entries[known]->id.index;
  if (from <= p.log.committed() || p.log.term_at(from.prev()).value_or(Term()) > entries[known]->id.term) return false;
  if (from <= p.log.last()) {
    if (mutants::skip_truncate) return true;
    truncate(p, from);
  }
  for (const EntryPtr& entry : entries.subspan(known)) {
    p.log.append(entry);
    if (const auto* membership = std::get_if<Membership>(&entry->body)) p.memberships.append(entry->id.index, *membership);
  }
  return true;
}

/// Only a quorum whose disks were rolled back elects a leader that has other entries in the place of committed ones.
[[nodiscard]] bool contradicts_committed(const Parts& p, const AppendRequest& m) {
  const Index committed = p.log.committed();
  if (m.previous.index > committed || committed.is_zero()) return false;
  // If two logs agree in an entry, they agree in all before it. So the last one that is committed here decides.
  const std::uint64_t shared = std::min<std::uint64_t>(committed.minus(m.previous.index), m.entries.size());
  const EntryId theirs = shared == 0 ? m.previous : m.entries[shared - 1]->id;
  // Of an entry that was cut from the log, only this is known: its term was at most that of the log's base.
  return p.log.term_at(theirs.index).value_or(std::min(theirs.term, p.log.base().term)) != theirs.term;
}

}  // namespace

bool accept_leader(Parts& p, MemberId from) {
  if (p.role == Role::leader || (p.leader && p.leader != from)) return false;  // two leaders in a term: somebody lies
  become_follower(p, p.hard.term, from);
  return true;
}

void handle(Parts& p, MemberId from, const AppendRequest& m) {
  if (!accept_leader(p, from)) return;
  hear_stamp(p, m.term, m.stamp);
  if (p.install) return;  // the log is about to be replaced
  std::span<const EntryPtr> entries = m.entries;
  const bool wants_answer = !m.news_only || !entries.empty();
  const Index committed = p.log.committed();
  if (contradicts_committed(p, m)) {  // applying that leader's later entries would give a state that no other member has
    p.following.acknowledged = committed;
    return withdraw(p, from);
  }
  if (m.previous.index < committed) {
    const std::uint64_t here = committed.minus(m.previous.index);
    if (entries.size() <= here) return wants_answer ? acknowledge(p, from, committed) : void();
    entries = entries.subspan(here);
  } else if (!p.log.matches(m.previous)) {
    const bool is_lost = m.previous.index <= p.following.acknowledged && !mutants::ignore_log_loss;
    return is_lost ? withdraw(p, from) : refuse(p, from, m.previous);
  }
  if (!store(p, entries)) return;
  const Index last = m.previous.index.plus(m.entries.size());
  p.following.agreed = std::max(p.following.agreed, last);
  if (last == p.log.last()) follow_stamp(p, m.term, m.stamp);
  if (wants_answer) acknowledge(p, from, last);
  commit_as_follower(p, std::min(m.commit, last));
}

void handle(Parts& p, MemberId from, const Heartbeat& m) {
  if (!accept_leader(p, from)) return;
  hear_stamp(p, m.term, m.stamp);
  if (!p.install) {
    // A heartbeat's commit is never beyond what this member has acknowledged in this term, and within a term that stays in the log.
    // So a late or repeated heartbeat cannot name an index that an intact log lacks.
    p.following.acknowledged = std::max(p.following.acknowledged, m.commit);
    if (m.commit > p.log.last() && !mutants::ignore_log_loss) return withdraw(p, from);
    // A disk that was rolled back may hold a deposed leader's entries in the place of the acknowledged ones.
    commit_as_follower(p, p.log.matches({m.term, m.commit}) ? m.commit : std::min(m.commit, p.following.agreed));
  }
  send_when_durable(p, from, HeartbeatReply{.term = p.hard.term, .round = m.round});
}

}  // namespace conclave::raft
