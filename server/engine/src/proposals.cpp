#include "proposals.hpp"

#include <algorithm>
#include <utility>

namespace conclave::engine {
namespace {
constexpr std::uint32_t tries_max = 3;
/// For a leader that still leads, over a link that still lives: it is slow, and what became of the command is still to come.
constexpr Duration patience_with_leader = seconds(30);
/// What a command costs in a batch beside its own bytes.
constexpr std::size_t command_overhead = 64;
}  // namespace

// Numbers start at a random place: entries of this member's earlier life (same incarnation) are replayed and must not match new
// requests.
Proposals::Proposals(Context& context) : context_(context), next_number_(context.prng.next() >> 2) {}

void Proposals::submit(Command command, Done done) {
  if (shut_down_) return done(fail(Errc::shutting_down));
  if (command.adds_data && context_.core.is_leader() && no_room()) return done(fail(Errc::no_space, *no_room()));
  const std::uint64_t number = 2 * next_number_++ + (command.streamed ? 1 : 0);
  auto [it, inserted] =
      waiting_.emplace(number, Waiting{std::move(command), std::move(done), context_.now, {}, {}, false, false, 0, false});
  route(number, it->second);
}

/// Why the leader takes nothing that adds data; nothing: it does. From machine version 2 on the state machine keeps the quota: it
/// knows what a command adds.
std::optional<std::string> Proposals::no_room() const {
  if (context_.disk_low) return "the leader's disk is nearly full; free disk space or run `conclavectl compact`";
  if (context_.memory_low) return "the leader's memory is nearly full; delete keys or give the leader more memory";
  if (context_.others_memory_low) return "a member's memory is nearly full; delete keys or give that member more memory";
  if (context_.machine->meta().machine_version >= mvcc::quota_in_apply) return std::nullopt;
  if (context_.machine->data_bytes() <= context_.quota_bytes()) return std::nullopt;
  return "the current data is over the quota of " + std::to_string(context_.quota_bytes()) + " bytes; delete keys or raise the quota";
}

/// A command that is lost on its way has an unknown outcome, so none is sent where that is to be expected: without a link, or by a
/// new member that still reads the log from before it was added, whose memberships close the links to today's members.
bool Proposals::can_forward_to(MemberId leader) const {
  const auto is_this = [this](const raft::Member& member) {
    return member.id == context_.config.self && (member.incarnation.is_zero() || member.incarnation == context_.config.incarnation);
  };
  return linked_.contains(leader) && std::ranges::any_of(context_.core.membership().members, is_this);
}

void Proposals::forward_held() {
  const auto leader = context_.other_leader();
  if (!leader || !can_forward_to(*leader)) return;
  for (auto& [number, waiting] : waiting_)
    if (!waiting.proposed_here && !waiting.sent_to) route(number, waiting);
}

void Proposals::route(std::uint64_t number, Waiting& waiting) {
  waiting.since = context_.now;
  if (context_.core.is_leader()) {
    if (pending_full(waiting.command.bytes.size())) {
      ++context_.counters.refused_overload;
      return finish(number, fail(Errc::overloaded, "too many writes are queued; retry later"));
    }
    waiting.proposed_here = true;
    waiting.sent_to.reset();
    ++waiting.tries;
    return add_pending(
        {context_.config.self, context_.config.incarnation, number, waiting.command.identity.user, waiting.command.identity.credential,
         waiting.command.bytes},
        waiting.command.unhurried);
  }
  const auto leader = context_.other_leader();
  if (!leader || !can_forward_to(*leader)) return;  // waits for that, or for the end of its patience
  waiting.sent_to = leader;
  waiting.sent_in = context_.core.term();
  waiting.may_be_lost = false;
  ++waiting.tries;
  ++context_.counters.forwarded;
  context_.ports.peers.send(*leader, Forward{number, context_.config.incarnation, waiting.command.identity.user,
                                             waiting.command.adds_data, waiting.command.bytes, waiting.command.unhurried,
                                             waiting.command.identity.credential});
}

void Proposals::on_forward(MemberId from, const Forward& forward) {
  const auto refuse = [&](Errc code) { context_.ports.peers.send(from, ForwardRefused{forward.request, code}); };
  if (!context_.core.is_leader()) {
    ++context_.counters.refused_not_leader;
    return refuse(Errc::not_leader);
  }
  if (shut_down_) return refuse(Errc::not_leader);
  if (forward.adds_data && no_room()) return refuse(Errc::no_space);
  if (pending_full(forward.command.size())) {
    ++context_.counters.refused_overload;
    return refuse(Errc::overloaded);
  }
  add_pending({from, forward.incarnation, forward.request, forward.identity, forward.credential, forward.command}, forward.unhurried);
}

void Proposals::on_forward_refused(MemberId from, const ForwardRefused& refused) {
  const auto it = waiting_.find(refused.request);
  if (it == waiting_.end() || it->second.sent_to != from) return;  // an answer to an earlier try
  Waiting& waiting = it->second;
  waiting.sent_to.reset();
  const bool still_led_by_it = context_.other_leader() == from && context_.core.term() == waiting.sent_in;
  if (refused.code == Errc::not_leader && still_led_by_it && waiting.tries < tries_max && !shut_down_) {
    waiting.since = context_.now;  // it knows more than this member: the next leader gets it
    return;
  }
  if (refused.code == Errc::no_space)
    return finish(refused.request, fail(refused.code, "write rejected: out of disk space, memory or quota; see `conclavectl status`"));
  retry_or_finish(refused.request, refused.code);
}

/// The command definitely did not happen, so it may be sent again.
void Proposals::retry_or_finish(std::uint64_t number, Errc code) {
  const auto it = waiting_.find(number);
  if (it == waiting_.end()) return;
  it->second.proposed_here = false;
  const bool may_retry = (code == Errc::not_leader || code == Errc::dropped) && it->second.tries < tries_max && !shut_down_;
  if (!may_retry) return finish(number, fail(code));
  route(number, it->second);
}

void Proposals::on_leader_changed() {
  disk_.forget_proposed();
  if (!context_.core.is_leader()) return_pending();
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, waiting] : waiting_) numbers.push_back(number);
  for (const std::uint64_t number : numbers) {
    const auto it = waiting_.find(number);
    if (it == waiting_.end()) continue;
    Waiting& waiting = it->second;
    const bool may_have_happened = waiting.proposed_here || waiting.sent_to.has_value();
    if (may_have_happened && !waiting.command.repeatable) continue;  // its entry, `lost`, or the end of patience decides
    if (waiting.sent_to && waiting.sent_to == context_.other_leader()) continue;
    waiting.uncertain = waiting.uncertain || may_have_happened;
    waiting.proposed_here = false;
    waiting.sent_to.reset();
    route(number, waiting);
  }
}

/// This member leads no longer: what it had not yet put into the log goes back, and nothing has happened to it.
void Proposals::return_pending() {
  std::vector<PendingCommand> pending = std::exchange(pending_, {});
  pending_bytes_ = 0;
  for (const PendingCommand& command : pending) {
    if (command.origin != context_.config.self) {
      context_.ports.peers.send(command.origin, ForwardRefused{command.request, Errc::not_leader});
      continue;
    }
    const auto it = waiting_.find(command.request);
    if (it != waiting_.end()) it->second.proposed_here = false;
  }
}

void Proposals::on_frame_dropped(MemberId peer) {
  for (auto& [number, waiting] : waiting_) waiting.may_be_lost = waiting.may_be_lost || waiting.sent_to == peer;
}

void Proposals::on_peer_connected(MemberId peer) {
  linked_.insert(peer);
  if (context_.other_leader() == peer) forward_held();
}

void Proposals::on_peer_closed(MemberId peer) {
  linked_.erase(peer);
  on_frame_dropped(peer);
  // What was sent on the closed link may have arrived. Repeatable commands are routed again when a leader is known; others wait for
  // their entry or the end of their patience.
  for (auto& [number, waiting] : waiting_) {
    if (waiting.sent_to != peer || !waiting.command.repeatable) continue;
    waiting.uncertain = true;
    waiting.sent_to.reset();
  }
}

void Proposals::on_connection_closed(ConnectionId connection) {
  std::erase_if(waiting_, [&](const auto& item) { return item.second.command.connection == connection; });
}

void Proposals::on_applied(const mvcc::Envelope& envelope, mvcc::Response&& response) {
  if (envelope.origin != context_.config.self || envelope.origin_incarnation != context_.config.incarnation) return;
  if (!waiting_.contains(envelope.origin_request)) return;
  finish(envelope.origin_request, std::make_shared<const mvcc::Response>(std::move(response)));
}

void Proposals::on_entry_applied(Index index) { proposed_.erase(proposed_.begin(), proposed_.upper_bound(index)); }

void Proposals::on_lost(const raft::EntryId& id) {
  const auto it = proposed_.find(id.index);
  if (it == proposed_.end() || it->second.term != id.term) return;
  const Proposed lost = std::move(it->second);
  proposed_.erase(it);
  for (const Origin& origin : lost.origins) {
    if (origin.member == context_.config.self)
      retry_or_finish(origin.request, Errc::dropped);
    else
      context_.ports.peers.send(origin.member, ForwardRefused{origin.request, Errc::dropped});
  }
}

void Proposals::on_unknown(const raft::EntryId& id) {
  const auto it = proposed_.find(id.index);
  if (it == proposed_.end() || it->second.term != id.term) return;
  const Proposed unknown = std::move(it->second);
  proposed_.erase(it);
  for (const Origin& origin : unknown.origins) {
    if (origin.member != context_.config.self) continue;  // the origin sees its own entry, or loses its patience
    const auto waiting = waiting_.find(origin.request);
    if (waiting == waiting_.end()) continue;
    if (!waiting->second.command.repeatable) {
      finish(origin.request, fail(Errc::unknown_outcome, "this member caught up from a snapshot and lost the result of the write"));
      continue;
    }
    waiting->second.uncertain = true;
    waiting->second.proposed_here = false;
    route(origin.request, waiting->second);
  }
}

void Proposals::shut_down() {
  shut_down_ = true;
  std::vector<std::uint64_t> unsent;
  for (const auto& [number, waiting] : waiting_)
    if (!waiting.proposed_here && !waiting.sent_to) unsent.push_back(number);
  for (const std::uint64_t number : unsent) finish(number, fail(Errc::shutting_down));
}

/// A command that is not sent again and that its leader is still about to carry out.
bool Proposals::is_in_good_hands(const Waiting& waiting) const {
  return !waiting.command.repeatable && waiting.sent_to && waiting.sent_to == context_.other_leader() &&
         waiting.sent_in == context_.core.term() && !waiting.may_be_lost && context_.now - waiting.since < patience_with_leader;
}

void Proposals::expire_patience() {
  std::vector<std::pair<std::uint64_t, Errc>> impatient;
  std::vector<std::uint64_t> again;
  for (const auto& [number, waiting] : waiting_) {
    if (context_.now - waiting.since < context_.config.forward_patience) continue;
    if (waiting.proposed_here && context_.core.is_leader()) continue;  // its own log decides
    if (is_in_good_hands(waiting)) continue;
    const bool may_have_happened = waiting.proposed_here || waiting.sent_to.has_value();
    if (may_have_happened && waiting.command.repeatable && context_.core.leader() && waiting.tries < tries_max)
      again.push_back(number);  // the frame or its answer was lost
    else
      impatient.emplace_back(number, may_have_happened ? Errc::unknown_outcome : Errc::no_leader);
  }
  for (const std::uint64_t number : again) {
    const auto it = waiting_.find(number);
    it->second.uncertain = true;
    it->second.proposed_here = false;
    it->second.sent_to.reset();
    route(number, it->second);
  }
  for (const auto& [number, code] : impatient) finish(number, fail(code));
}

std::optional<Instant> Proposals::next_deadline() const {
  if (pending_.empty() || !waits_for_company()) return std::nullopt;
  return company_until_;
}

bool Proposals::pending_full(std::size_t bytes) const {
  return pending_bytes_ + bytes + command_overhead > context_.config.pending_bytes_max;
}

void Proposals::add_pending(PendingCommand command, bool unhurried) {
  if (pending_.empty()) company_until_ = context_.now + company_wait();
  is_unhurried_ = unhurried && (is_unhurried_ || pending_.empty());
  pending_bytes_ += command.command.size() + command_overhead;
  pending_.push_back(std::move(command));
}

Duration Proposals::company_wait() const {
  const Config& config = context_.config;
  return std::max(config.company_wait, std::min(3 * last_flush_, config.company_wait_max));
}

void Proposals::on_writes_done(std::uint64_t count, Duration flush) {
  last_flush_ = flush;
  disk_.on_writes_done(count);
}

/// Group commit without a timer: a batch is cut when no log write is in flight, or when it is full; one write is at the disk and at
/// most one is queued. Only what nobody waits for waits for company, and not for long: a key that queues up for a lock shares the
/// entry and the flush of the next release.
bool Proposals::cut_batch(ClusterTime stamp) {
  if (pending_.empty() || !context_.core.is_leader()) return false;
  const bool full = pending_bytes_ >= context_.config.batch_bytes_max || pending_.size() >= context_.config.batch_commands_max;
  if (waits_for_company() && !full) return false;
  const bool is_disk_busy = disk_.writes_in_flight() > (full ? 1U : 0U);
  const bool others_keep_up = proposed_.empty();  // every batch is committed
  if (is_disk_busy && !(others_keep_up && disk_.may_run_ahead(context_.now))) return false;

  std::size_t count = 0;
  std::size_t bytes = 0;
  for (; count < pending_.size() && count < context_.config.batch_commands_max; ++count) {
    const std::size_t next = pending_[count].command.size() + command_overhead;
    if (count > 0 && bytes + next > context_.config.batch_bytes_max) break;
    bytes += next;
  }
  const std::span<const PendingCommand> cut(pending_.data(), count);
  const auto id = propose(stamp, cut);
  if (!id) return false;  // leadership is being handed over, or too much is uncommitted: they wait

  disk_.on_proposed(id->index, bytes, context_.now);
  Proposed& proposed = proposed_[id->index];
  proposed = {id->term, {}};
  for (const PendingCommand& command : cut) {
    proposed.origins.push_back({command.origin, command.request});
    pending_bytes_ -= command.command.size() + command_overhead;
  }
  pending_.erase(pending_.begin(), pending_.begin() + static_cast<std::ptrdiff_t>(count));
  is_unhurried_ = false;  // what was left over has waited long enough
  context_.counters.commands_proposed += count;
  return true;
}

std::optional<raft::EntryId> Proposals::propose(ClusterTime stamp, std::span<const PendingCommand> commands, bool needs_room) {
  const std::uint64_t quota = needs_room && no_room() ? 0 : context_.quota_bytes();
  const auto id =
      context_.core.propose(context_.ports.batches.encode({context_.machine->meta().machine_version, stamp, quota}, commands));
  if (!id) return std::nullopt;
  ++context_.counters.proposals;
  return *id;
}

bool Proposals::propose_ahead(std::initializer_list<Bytes> commands) {
  std::vector<PendingCommand> ahead;
  for (const Bytes& command : commands) ahead.push_back({{}, {}, 0, {}, mvcc::credential_of_member, command});
  return propose(context_.machine->stamp(), ahead, false).has_value();
}

void Proposals::finish(std::uint64_t number, const Outcome& outcome) {
  const auto it = waiting_.find(number);
  if (it == waiting_.end()) return;
  const Done done = std::move(it->second.done);
  const bool uncertain = it->second.uncertain;
  waiting_.erase(it);
  if (!outcome && uncertain && outcome.error().certainty() == Certainty::definite)
    return done(fail(Errc::unknown_outcome, "an earlier attempt may have succeeded; the last one failed: " + outcome.error().message()));
  done(outcome);
}

}  // namespace conclave::engine
