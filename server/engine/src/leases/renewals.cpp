#include "renewals.hpp"

#include <algorithm>
#include <utility>

namespace conclave::engine {
namespace {

/// A larger renewal takes turns with the others as a command of its own.
constexpr std::size_t gathered_ids_max = 64;
/// A caller that renews less often costs few entries anyway.
constexpr Duration caller_kept_for = std::chrono::minutes(3);
/// etcd's Go client sends the renewals that are due every 500 ms. A caller that waits for each response comes back sooner, even
/// while its renewals wait for shared entries.
constexpr Duration paced_round_min = milliseconds(400);
/// Slow commits stretch the rounds of a caller that waits, but its next request still follows the response at once.
constexpr Duration paced_silence_min = milliseconds(20);

/// `rows` ascend by id. Nothing: one is missing.
template <class Row>
std::optional<std::vector<Row>> rows_for(const std::vector<Row>& rows, const std::vector<LeaseId>& ids) {
  std::vector<Row> own;
  for (const LeaseId id : ids) {
    const auto row = std::ranges::lower_bound(rows, id, {}, &Row::id);
    if (row == rows.end() || row->id != id) return std::nullopt;
    own.push_back(*row);
  }
  return own;
}

}  // namespace

void Renewals::renew(ConnectionId connection, RequestId request, std::uint64_t client, WriteRequest write) {
  const std::size_t count = write.lease_ids.size();
  const std::size_t ids_max = context_.config.machine.limits.renew_ids_max;
  if (count > ids_max) return context_.refuse(connection, request, Errc::too_large, "too many leases in one renewal");
  const Identity& identity = context_.clients.at(connection);
  Renewal renewal{connection, request, client, std::move(write.lease_ids), write.accepts_ages && count != 0};
  const Habit habit = count == 0 ? Habit::waits : note_request(renewal);
  const bool unhurried = habit != Habit::waits && context_.now >= hurried_until_ &&
                         std::ranges::all_of(renewal.ids, [this](LeaseId id) { return has_time_to_spare(id); });
  if (count > gathered_ids_max) return submit(identity, client, {std::move(renewal)}, unhurried);
  if (gathered_ids_ + count > ids_max) {
    due_ = context_.now;
    flush();
  }
  gathered_ids_ += count;
  gathered_[{identity.user, identity.credential}].push_back(std::move(renewal));
  gathered_hurry_ = gathered_hurry_ || !unhurried;
  // Any other entry postpones the shared one, so the leader alone may take a whole interval. The response must still come before
  // the timer's next tick, or the client repeats the renewal, which then hurries and postpones the shared entry again.
  if (habit == Habit::timer) due_ = std::min(due_.value_or(Instant::max()), context_.now + context_.config.renewal_interval() / 7);
  advance_due();
}

/// Delays add up for a caller that goes through its leases and waits for each response. Such a caller pauses before its first lease
/// but not before its second, so two pauses in a row show a timer. A caller that accepts no ages makes single calls, and waits for
/// each at any pace.
Renewals::Habit Renewals::note_request(const Renewal& renewal) {
  const Instant now = context_.now;
  Caller& caller = callers_.try_emplace(renewal.client, Caller{.round_began = now}).first->second;
  if (const auto answered = std::exchange(caller.answered, std::nullopt)) {
    const bool paused = now - caller.round_began >= paced_round_min && now - *answered >= paced_silence_min;
    caller.paced_rounds = paused ? caller.paced_rounds + 1 : 0;
    caller.round_began = now;
  }
  if (std::exchange(caller.lease, renewal.ids.front()) == renewal.ids.front()) return Habit::one_lease;
  return renewal.accepts_ages && caller.paced_rounds >= 2 ? Habit::timer : Habit::waits;
}

/// A renewal waits for two intervals at most. Its lease must be long, and far from its end. It must not have been renewed just now
/// either: with a lock delay, the holder goes by a shorter TTL than the lease has, and only its pace shows that.
bool Renewals::has_time_to_spare(LeaseId id) const {
  const auto lease = context_.machine->lease(id, false);
  if (!lease) return false;
  const auto interval = std::chrono::ceil<milliseconds>(context_.config.renewal_interval());
  const milliseconds age = lease->granted - lease->remaining + (leases_.time() - context_.machine->stamp());
  return lease->granted >= 25 * interval && age >= 3 * interval && age <= lease->granted / 2;
}

/// The leader makes its next entry for unhurried renewals an interval after the last one. They leave shortly before that, so that
/// each member adds one command to the entry.
void Renewals::advance_due() {
  const Config& config = context_.config;
  Instant due = committed_at_ + config.renewal_interval() * 4 / 5;
  if (due <= context_.now && !under_way_.empty()) due = context_.now + config.renewal_interval();
  if (gathered_hurry_) due = context_.now + (hurried_under_way_ == 0 ? Duration() : config.renew_coalescing);
  due_ = std::min(due_.value_or(Instant::max()), std::max(due, context_.now));
}

void Renewals::flush() {
  if (!due_ || context_.now < *due_) return;
  due_.reset();
  gathered_ids_ = 0;
  const bool unhurried = !std::exchange(gathered_hurry_, false);
  for (auto& [whose, renewals] : std::exchange(gathered_, {}))
    submit({whose.first, whose.second}, 0, std::move(renewals), unhurried);
}

std::vector<LeaseId> Renewals::ids_in(const std::vector<Renewal>& renewals) {
  std::vector<LeaseId> ids;
  for (const Renewal& renewal : renewals) ids.insert(ids.end(), renewal.ids.begin(), renewal.ids.end());
  std::ranges::sort(ids);
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  return ids;
}

void Renewals::submit(const Identity& identity, std::uint64_t client, std::vector<Renewal> renewals, bool unhurried) {
  const std::uint64_t number = next_number_++;
  Bytes command = context_.ports.batches.renew_leases(ids_in(renewals));
  if (std::ranges::any_of(renewals, &Renewal::accepts_ages)) to_query_.insert(number);
  // It will be no faster than one that is late already.
  const Instant oldest = under_way_.empty() ? context_.now : under_way_.begin()->second.since;
  const Duration patience = context_.config.commit_patience() / (context_.now < hurried_until_ ? 10 : 1);
  under_way_.emplace(number, Group{identity, std::move(renewals), context_.now, oldest + patience, unhurried});
  if (!unhurried) ++hurried_under_way_;
  proposals_.submit({.identity = identity,
                     .bytes = std::move(command),
                     .repeatable = true,
                     .connection = {},
                     .unhurried = unhurried,
                     .client = client,
                     .is_renewal = true},
                    [this, number](const Outcome& outcome) { on_outcome(number, outcome); });
}

void Renewals::on_outcome(std::uint64_t number, const Outcome& outcome) {
  const Group group = std::move(under_way_.extract(number).mapped());
  to_query_.erase(number);
  if (context_.now - group.since >= context_.config.commit_patience())
    hurried_until_ = context_.now + 2 * context_.config.election_timeout;
  if (!group.unhurried) --hurried_under_way_;
  committed_at_ = context_.now;
  if (due_) advance_due();
  const auto* const renewed = outcome ? std::get_if<mvcc::LeaseRenewed>(&(*outcome)->body) : nullptr;
  const auto* const refused = outcome ? std::get_if<mvcc::Refused>(&(*outcome)->body) : nullptr;
  Errc failure = outcome ? Errc::internal : outcome.error().code;
  if (refused != nullptr) failure = refused->code;
  for (const Renewal& renewal : group.renewals) {
    if (const auto caller = callers_.find(renewal.client); caller != callers_.end()) caller->second.answered = context_.now;
    context_.usage.on_served(renewal.connection, "renewal", group.since);
    auto rows = renewed == nullptr ? std::nullopt : rows_for(renewed->rows, renewal.ids);
    if (!rows) {
      context_.refuse(renewal.connection, renewal.request, failure);
      continue;
    }
    context_.reply(
        renewal.connection, renewal.request,
        std::make_shared<const mvcc::Response>(mvcc::Response{(*outcome)->revision, mvcc::LeaseRenewed{std::move(*rows)}}));
  }
}

void Renewals::give_up(const std::string& why) {
  if (due_) due_ = context_.now;
  flush();
  for (auto& [number, group] : under_way_) {
    std::erase_if(group.renewals, [&](const Renewal& renewal) {
      if (!renewal.accepts_ages) context_.refuse(renewal.connection, renewal.request, Errc::unknown_outcome, why);
      return !renewal.accepts_ages;
    });
  }
}

void Renewals::tick() {
  for (const std::uint64_t number : to_query_)
    if (Group& group = under_way_.at(number); context_.now >= group.next_query) query(number, group);
  if (context_.now < next_sweep_) return;
  next_sweep_ = context_.now + caller_kept_for;
  std::erase_if(callers_, [this](const auto& item) { return context_.now - item.second.round_began >= caller_kept_for; });
}

void Renewals::query(std::uint64_t number, Group& group) {
  const auto leader = context_.core.leader();
  if (!leader || (*leader != context_.config.self && !context_.peers[*leader].connected)) return;
  group.next_query = context_.now + context_.config.commit_patience();
  LeaseQuery question{number, group.identity.user, group.identity.credential, ids_in(group.renewals)};
  if (*leader == context_.config.self) return on_query(*leader, std::move(question));
  context_.ports.peers.send(*leader, std::move(question));
}

void Renewals::on_query(MemberId from, LeaseQuery query) {
  if (!context_.core.is_leader()) return;
  reads_.confirm_then([this, from, term = context_.core.term(), query = std::move(query)] {
    // A read outlives the leadership, but only the clock of the leader that confirmed it bounds the stamps to come.
    if (!context_.core.is_leader() || context_.core.term() != term) return;
    const mvcc::Caller caller{query.identity, query.credential};
    if (!context_.machine->permits(caller)) return;
    LeaseAnswer answer{query.request, leases_.ages_of(caller, query.ids)};
    if (from == context_.config.self) return on_answer(answer);
    context_.ports.peers.send(from, std::move(answer));
  });
}

void Renewals::on_answer(const LeaseAnswer& answer) {
  if (!to_query_.contains(answer.request)) return;
  std::vector<Renewal>& renewals = under_way_.at(answer.request).renewals;
  std::erase_if(renewals, [&](const Renewal& renewal) {
    auto rows = renewal.accepts_ages ? rows_for(answer.ages.rows, renewal.ids) : std::nullopt;
    if (!rows) return false;
    context_.reply(renewal.connection, renewal.request, LeaseAges{std::move(*rows)});
    return true;
  });
  if (std::ranges::none_of(renewals, &Renewal::accepts_ages)) to_query_.erase(answer.request);
}

}  // namespace conclave::engine
