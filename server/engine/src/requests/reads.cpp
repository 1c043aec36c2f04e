#include "reads.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "conclave/engine/reply_memory.hpp"

namespace conclave::engine {
namespace {

constexpr std::size_t expected_max = 32;  // their keys and values stay in the nearer caches
constexpr std::size_t large_result_bytes = 16 << 10;
constexpr std::size_t share_of_pass_bytes = 1 << 20;
constexpr std::size_t retried_bytes_per_pass = 16 << 20;
constexpr Duration memory_timeout = seconds(20);

}  // namespace

template <class Visit>
void Reads::for_each_stage(Visit visit) {
  visit(gathering_);
  for (auto& [id, round] : rounds_) visit(round.local);
  for (auto& [id, asked] : asked_) visit(asked.reads);
  for (auto& [index, group] : at_index_) visit(group);
  visit(at_revision_);
  visit(starved_);
  for (auto& [client, group] : postponed_) visit(group);
}

Reads::Reads(Context& context) : context_(context), next_ask_(context.prng.next() >> 1), long_(context) {}

bool Reads::may_wait(ConnectionId connection, RequestId request) {
  const std::size_t limit = context_.config.reads_waiting_max;
  if (waiting() < limit) return true;
  if (waiting() < 2 * limit && context_.usage.client_of(connection)->waiting_reads < limit / 1024) return true;
  context_.refuse(connection, request, Errc::overloaded, "too many reads are queued; retry later");
  return false;
}

Reads::Seat Reads::take_seat(ConnectionId connection) {
  const ClientTable::ClientPtr& client = context_.usage.client_of(connection);
  return {client, charge(waiting_, 1), charge(client->waiting_reads, 1)};
}

void Reads::refuse(const Waiting& waiting, Errc code, std::string text) const {
  if (waiting.seat.client) context_.refuse(waiting.connection, waiting.request, code, std::move(text));
}

void Reads::ask(ConnectionId connection, RequestId request, ReadRequest read) {
  if (!may_wait(connection, request)) return;
  Group one;
  one.push_back({connection, request, std::move(read), context_.now, {}, {}, take_seat(connection)});
  if (one.front().read.consistency == Consistency::at_least_revision && one.front().read.revision > context_.machine->revision())
    return at_revision_.splice(at_revision_.end(), one);
  if (local_is_enough(one.front().read)) {
    ++context_.counters.reads_local;
    return serve_first(one);
  }
  ++context_.counters.reads_linearizable;
  gathering_.splice(gathering_.end(), one);
}

void Reads::ask_then(ConnectionId connection, RequestId request, WatchId watch, std::function<void()> then) {
  if (!may_wait(connection, request)) return;
  gathering_.push_back({connection, request, ReadRequest{}, context_.now, watch, std::move(then), take_seat(connection)});
}

void Reads::confirm_then(std::function<void()> then) { gathering_.push_back({{}, {}, ReadRequest{}, context_.now, {}, std::move(then), {}}); }

void Reads::cancel(ConnectionId connection, WatchId watch) {
  for_each_stage([&](Group& group) {
    group.remove_if([&](const Waiting& waiting) {
      if (!waiting.then || waiting.connection != connection || waiting.watch != watch) return false;
      context_.refuse(connection, waiting.request, Errc::cancelled, "the watch was cancelled");
      return true;
    });
  });
}

bool Reads::local_is_enough(const ReadRequest& read) const {
  switch (read.consistency) {
    case Consistency::linearizable: return false;
    case Consistency::serializable:
    case Consistency::at_least_revision: return true;
    case Consistency::at_most_old: return !context_.core.is_leader() && leader_heard_ && context_.now - *leader_heard_ <= read.age;
  }
  return false;
}

void Reads::gather(Group&& reads) { gathering_.splice(gathering_.end(), reads); }

void Reads::on_connection_closed(ConnectionId connection) {
  const auto gone = [&](const Waiting& waiting) { return waiting.connection == connection; };
  for_each_stage([&](Group& group) { group.remove_if(gone); });
  long_.on_connection_closed(connection);
}

// --- Rounds
// -------------------------------------------------------------------------------------------------------------------------

void Reads::start_round() {
  if (gathering_.empty()) return;
  if (context_.core.is_leader()) {
    const auto round = context_.core.begin_read();
    if (!round) return;
    ++context_.counters.read_rounds;
    Round& mine = rounds_[*round];
    mine.local.splice(mine.local.end(), gathering_);
    return;
  }
  const auto leader = context_.other_leader();
  if (!leader) return;
  const std::uint64_t number = next_ask_++;
  Asked& asked = asked_[number];
  asked.leader = *leader;
  asked.reads.splice(asked.reads.end(), gathering_);
  context_.ports.peers.send(*leader, ReadIndexAsk{number});
}

void Reads::on_index_ask(MemberId from, const ReadIndexAsk& ask) {
  const auto round = context_.core.begin_read();
  if (!round) return context_.ports.peers.send(from, ReadIndexAnswer{ask.round, false, {}});
  rounds_[*round].remote.emplace_back(from, ask.round);
}

void Reads::on_granted(const raft::ReadGrant& grant) {
  const auto it = rounds_.find(grant.round);
  if (it == rounds_.end()) return;
  Round round = std::move(it->second);
  rounds_.erase(it);
  for (const auto& [member, number] : round.remote) context_.ports.peers.send(member, ReadIndexAnswer{number, true, grant.index});
  await_index(std::move(round.local), grant.index);
}

void Reads::on_round_lost(const raft::ReadRoundId& id) {
  const auto it = rounds_.find(id);
  if (it == rounds_.end()) return;
  Round round = std::move(it->second);
  rounds_.erase(it);
  for (const auto& [member, number] : round.remote) context_.ports.peers.send(member, ReadIndexAnswer{number, false, {}});
  gather(std::move(round.local));
}

void Reads::on_index_answer(MemberId from, const ReadIndexAnswer& answer) {
  const auto it = asked_.find(answer.round);
  if (it == asked_.end() || it->second.leader != from) return;
  Group reads = std::move(it->second.reads);
  asked_.erase(it);
  leaders_index_ = std::max(leaders_index_, answer.index);
  if (answer.granted) return await_index(std::move(reads), answer.index);
  if (context_.core.is_leader() || context_.other_leader() != from) return gather(std::move(reads));
  // It leads no longer and we have not heard of another: they wait in a round of their own until there is one.
  asked_[next_ask_++] = {MemberId{}, std::move(reads)};
}

void Reads::on_leader_changed() {
  leader_heard_.reset();
  std::map<std::uint64_t, Asked> asked = std::exchange(asked_, {});
  for (auto& [number, group] : asked) gather(std::move(group.reads));  // a read has no effect: ask the next leader
}

void Reads::await_index(Group&& reads, Index index) {
  if (reads.empty()) return;
  has_own_granted_ = true;
  Group& waiting = at_index_.emplace(index, Group{})->second;
  waiting.splice(waiting.end(), reads);
}

// --- Answers
// ------------------------------------------------------------------------------------------------------------------------

/// A new cluster goes from revision 0 to 1 with its leader's first command, and etcd's clients take 0 for "none".
bool Reads::awaits_first_revision() const {
  return context_.machine->revision().is_zero() && context_.machine->meta().machine_version < context_.config.machine_version_min;
}

void Reads::answer() {
  retry_starved();
  for (auto& [client, group] : postponed_) {
    for (; !group.empty() && served_bytes_[client] < share_of_pass_bytes; group.pop_front()) execute(group.front());
  }
  std::erase_if(postponed_, [](const auto& item) { return item.second.empty(); });
  while (!at_index_.empty() && at_index_.begin()->first <= context_.machine->applied() && !awaits_first_revision()) {
    Group group = std::move(at_index_.begin()->second);
    at_index_.erase(at_index_.begin());
    execute_all(group);
  }
  for (auto it = at_revision_.begin(); it != at_revision_.end();) {
    if (it->read.revision > context_.machine->revision()) {
      ++it;
      continue;
    }
    ++context_.counters.reads_local;
    execute(*it);
    it = at_revision_.erase(it);
  }
  long_.step();
  served_bytes_.clear();
}

void Reads::confirm_unapplied() {
  if (!std::exchange(has_own_granted_, false)) return;
  for (auto& [index, group] : at_index_) {
    group.remove_if([](const Waiting& waiting) {
      if (!waiting.seat.client) waiting.then();
      return !waiting.seat.client;
    });
  }
  std::erase_if(at_index_, [](const auto& item) { return item.second.empty(); });
}

void Reads::execute_all(Group& group) {
  for (std::size_t position = 0; !group.empty(); ++position) {
    if (position % expected_max == 0) expect_keys(group.begin(), group.end());
    serve_first(group);
  }
}

void Reads::serve_first(Group& group) {
  if (const ClientTable::ClientPtr& client = group.front().seat.client) {
    const auto served = served_bytes_.find(client->number);
    if ((served != served_bytes_.end() && served->second >= share_of_pass_bytes) || postponed_.contains(client->number)) {
      Group& later = postponed_[client->number];
      return later.splice(later.end(), group, group.begin());
    }
  }
  execute(group.front());
  group.pop_front();
}

/// Only the memory is touched: what a read finds is decided when it is its turn.
void Reads::expect_keys(Group::const_iterator first, Group::const_iterator last) const {
  std::array<ByteView, expected_max> keys;
  std::size_t count = 0;
  for (std::size_t looked = 0; first != last && looked < expected_max; ++first, ++looked) {
    const auto* range = std::get_if<mvcc::RangeOp>(&first->read.query);
    if (range != nullptr && range->keys.kind == mvcc::KeySelector::Kind::single) keys[count++] = range->keys.begin;
  }
  context_.machine->expect({keys.data(), count});
}

void Reads::execute(Waiting& waiting) {
  if (waiting.then) return waiting.then();
  const mvcc::Machine& machine = *context_.machine;
  if (auto may = may_read(context_, waiting.connection, waiting.read); !may)
    return context_.refuse(waiting.connection, waiting.request, may.error().code, may.error().context);
  if (!machine.guards_hold(waiting.read.guards))
    return context_.refuse(waiting.connection, waiting.request, Errc::fenced, "a guard of the read failed: the lock or leadership was lost");
  const auto respond = [&](mvcc::ResponseBody body) {
    const auto response = std::make_shared<const mvcc::Response>(mvcc::Response{machine.revision(), std::move(body)});
    const std::size_t bytes = mvcc::size_of(*response);
    if (bytes >= large_result_bytes) served_bytes_[waiting.seat.client->number] += bytes;
    if (!long_.admit_at_once(waiting.read, response, bytes)) return long_.begin(waiting.connection, waiting.request, std::move(waiting.read));
    context_.usage.on_served(waiting.connection, "read", waiting.since);
    context_.reply(waiting.connection, waiting.request, response);
  };
  if (std::holds_alternative<mvcc::RangeOp>(waiting.read.query) || std::holds_alternative<mvcc::TxnOp>(waiting.read.query)) {
    auto at_once = read_at_once(waiting.read);
    if (!at_once) return long_.begin(waiting.connection, waiting.request, std::move(waiting.read));
    auto& result = *at_once;
    if (!result) return context_.refuse(waiting.connection, waiting.request, result.error().code, result.error().context);
    return respond(std::move(*result));
  }
  // The machine knows only the time of the last entry. Only an entry can say that a lease has run out: a new leader may know less.
  const auto count_down = [&](mvcc::LeaseInfo& lease) {
    const milliseconds passed(static_cast<std::int64_t>(context_.core.stamp().value()) - to_millis(machine.stamp()));
    lease.remaining = std::min(lease.remaining, std::max(lease.remaining - passed, milliseconds(1)));
  };
  if (const auto* lease = std::get_if<LeaseTimeToLive>(&waiting.read.query)) {
    auto info = machine.lease(lease->id, false);
    if (!info) return context_.refuse(waiting.connection, waiting.request, Errc::lease_not_found, "lease " + to_string(lease->id));
    if (lease->with_keys) {
      if (!admit_copy(waiting, reply_bytes_with_keys(*info))) return;
      info = machine.lease(lease->id, true);
    }
    count_down(*info);
    return reply_with_copy(waiting, std::move(*info));
  }
  const mvcc::Caller caller = context_.clients.at(waiting.connection).caller();
  if (std::holds_alternative<AccessListAsk>(waiting.read.query)) {
    mvcc::AccessList list = machine.access_list(caller);
    for (auto& quota : list.quotas) {
      const auto watches = context_.watch_quotas.find(quota.limit.prefix);
      if (watches != context_.watch_quotas.end()) quota.used.watches = watches->second.used;
    }
    return reply_with_copy(waiting, std::move(list));
  }
  constexpr std::size_t page_max = 10'000;
  const auto& list = std::get<LeaseList>(waiting.read.query);
  const std::size_t count = list.count_max == 0 ? page_max : std::min<std::size_t>(list.count_max, page_max);
  if (!admit_copy(waiting, std::min<std::size_t>(count, machine.lease_count()) * sizeof(mvcc::LeaseInfo))) return;
  auto page = machine.leases(list.from, count);
  if (machine.access().enabled) {
    std::erase_if(page.leases, [&](const mvcc::LeaseInfo& lease) { return !machine.permits(caller, lease.id, mvcc::Permission::read); });
  }
  std::ranges::for_each(page.leases, count_down);
  reply_with_copy(waiting, std::move(page));
}

bool Reads::admit_copy(Waiting& waiting, std::size_t bytes) {
  constexpr std::size_t counted_bytes_min = 2048;
  // No more is counted, so that any reply fits into an empty account.
  waiting.needed_bytes = std::min<std::size_t>(bytes, context_.memory.capacity() / 4);
  if (bytes < counted_bytes_min || copies_.fits(waiting.needed_bytes)) return true;
  starved_.push_back(std::move(waiting));
  return false;
}

/// The exact size of a list of leases or of access rules is known only now. Both have limits, so one such copy always has room.
void Reads::reply_with_copy(Waiting& waiting, const ReplyBody& body) {
  const std::size_t bytes = copied_reply_bytes(body);
  if (bytes >= large_result_bytes) served_bytes_[waiting.seat.client->number] += bytes;
  if (!admit_copy(waiting, bytes)) return;
  copies_.set_buffers(copies_.bytes() + waiting.needed_bytes);
  context_.reply(waiting.connection, waiting.request, body);
}

void Reads::retry_starved() {
  for (std::size_t retried = 0; !starved_.empty() && retried < retried_bytes_per_pass;) {
    const std::size_t needed = std::min<std::size_t>(starved_.front().needed_bytes, context_.memory.capacity() / 4);
    if (!copies_.fits(needed)) break;
    retried += std::max(needed, large_result_bytes);
    execute(starved_.front());
    starved_.pop_front();
  }
  if (!starved_.empty()) context_.starved_at = context_.now;
}

std::optional<Result<mvcc::ResponseBody>> Reads::read_at_once(const ReadRequest& read) const {
  const mvcc::Machine& machine = *context_.machine;
  const auto unless_long = [](auto result) -> std::optional<Result<mvcc::ResponseBody>> {
    if (result) return mvcc::ResponseBody(std::move(*result));
    if (result.error().code == Errc::too_large || result.error().code == Errc::unsupported) return std::nullopt;
    return Result<mvcc::ResponseBody>(fail(std::move(result.error())));
  };
  if (const auto* txn = std::get_if<mvcc::TxnOp>(&read.query)) return unless_long(machine.read_txn(*txn));
  const auto& range = std::get<mvcc::RangeOp>(read.query);
  if (machine.history_needed(range.at)) return std::nullopt;
  auto result = machine.range(range);
  if (read.streamed && result && result->more && result->kvs.size() != range.limit) return std::nullopt;
  return unless_long(std::move(result));
}

/// A refusal sends the client to another member. That only adds load while the leader is no slower than its election timeout allows.
void Reads::expire_patience() {
  const Config& config = context_.config;
  const Duration patience = std::max(config.forward_patience, context_.core.leader() ? 2 * config.election_timeout : Duration());
  const auto expire = [&](Group& group, Errc code, const char* text) {
    for (auto it = group.begin(); it != group.end();) {
      if (context_.now - it->since < patience) {
        ++it;
        continue;
      }
      refuse(*it, code, text);
      it = group.erase(it);
    }
  };
  for (auto& [index, group] : at_index_)
    expire(group, Errc::no_leader, "this member is still catching up with the leader; retry later or use another member");
  expire(at_revision_, Errc::future_revision, "this member has not reached the requested revision; retry later or use another member");
  const char* const unconfirmed = "the linearizable read was not confirmed by a leader in time; check that a quorum is running";
  expire(gathering_, Errc::no_leader, unconfirmed);
  for (auto& [id, round] : rounds_) expire(round.local, Errc::no_leader, unconfirmed);
  for (auto& [id, asked] : asked_) expire(asked.reads, Errc::no_leader, unconfirmed);
  std::erase_if(at_index_, [](const auto& item) { return item.second.empty(); });
  std::erase_if(asked_, [](const auto& item) { return item.second.reads.empty(); });
  starved_.remove_if([&](const Waiting& waiting) {
    if (context_.now - waiting.since < memory_timeout) return false;
    ++context_.counters.refused_overload;
    refuse(waiting, Errc::overloaded,
           std::string(read_lacks_memory) + std::to_string(waiting.needed_bytes) + " bytes of memory, which other readers hold; retry later");
    return true;
  });
}

void Reads::restart_timeouts(const LagGrace& grace) {
  for (auto& [index, group] : at_index_)
    for (Waiting& waiting : group)
      if (grace.keeps(waiting.connection)) waiting.since = context_.now;
}

void Reads::refuse_all(Errc code, const std::string& why, const LagGrace& grace) {
  for_each_stage([&](Group& group) {
    group.remove_if([&](const Waiting& waiting) {
      if (grace.keeps(waiting.connection)) return false;
      refuse(waiting, code, why);
      return true;
    });
  });
  long_.refuse_all(code);
}

}  // namespace conclave::engine
