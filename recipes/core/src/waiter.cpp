#include "waiter.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "conclave/recipes_core/record.hpp"
#include "mutants.hpp"

namespace conclave::recipes::core {
namespace {

/// Shorter waits cost nothing extra, which keeps a busy lock at one write for each handover.
constexpr Duration mark_after = milliseconds(250);
/// How long a marked waiter may take to confirm its turn.
constexpr Duration confirm_within = seconds(1);
/// So many waiters look at the head once in `confirm_within`. Those behind them look less often, so that a queue of N costs log N.
constexpr std::uint64_t front_waiters = 4;
/// A look sorts the whole queue, so a crowd's first looks would cost N squared. Waiters behind so many begin with a rest.
constexpr std::uint64_t long_queue = 256;
constexpr Duration look_timeout = seconds(10);

Write rewrite(Compare condition, std::string key, std::string value) {
  PutOp put{std::move(key), std::move(value)};
  put.ignore_lease = true;
  Txn txn;
  txn.when(std::move(condition)).then(std::move(put));
  return Write{std::move(txn), {}};
}

/// The value of a place that says when its wait ended. Its `at_ms` says only when the wait began.
std::string with_held_time(const std::string& value, std::int64_t now_millis) {
  auto json = nlohmann::json::parse(std::string_view(value), nullptr, false);
  if (!json.is_object()) return value;
  json["held_ms"] = now_millis;
  return json.dump();
}

bool is_marked(const KeyValue& kv) { return record_from_json(kv.value).waiting_ttl_millis > 0; }

/// The first marked place whose keys are all among the oldest `capacity`.
const KeyValue* first_due(const RangeResult& oldest, std::uint64_t capacity) {
  for (std::size_t at = 0; at < oldest.kvs.size(); ++at) {
    const KeyValue& kv = oldest.kvs[at];
    if (is_marked(kv) && at + record_from_json(kv.value).weight <= capacity) return &kv;
  }
  return nullptr;
}

/// Deletes the place unless it has changed. The tombstone tells a living owner that it was skipped. It has a lease of its own,
/// because this user may have no right to the owner's.
Task<bool> delete_unchanged(Store& store, KeyValue place, Call call) {
  // The short deadline keeps a client from blaming the waiter for an outage.
  call.deadline = std::min(call.deadline, store.now() + confirm_within);
  const milliseconds ttl(record_from_json(place.value).waiting_ttl_millis);
  Write::LeaseGrant grant{LeaseId{}, client::clamp_span(ttl), "", "a skipped waiter"};
  const auto lease = co_await execute<LeaseGranted>(store, Write{std::move(grant), {}}, call);
  if (!lease) co_return false;
  Txn txn;
  txn.when(Compare::mod_revision_is(place.key, place.mod_revision));
  txn.then(DeleteOp{Keys::prefix(place.key), false}).then(PutOp{gone_key(place.key), {}, lease->id});
  const Result<Reply> reply = co_await execute(store, Write{std::move(txn), {}}, call);
  if (!reply) co_return false;
  if (txn_succeeded(*reply).value_or(false)) co_return true;
  store.submit(Write{Write::LeaseRevoke{lease->id}, {}}, store.now() + look_timeout, [](const Result<Reply>&) {});
  co_return false;
}

enum class Verdict : std::uint8_t { changed, skipped, undecided };

Task<Verdict> skip_if_silent(Store& store, KeyValue place, Revision seen, Call call) {
  {
    Waiting waiting(store, Call{store.now() + confirm_within, call.stop});
    WatchOptions options;
    options.keys = Keys::one(place.key);
    options.from = seen.next();
    options.keys_only = true;
    waiting.on_events(std::move(options));
    const Result<bool> changed = co_await waiting.wait();
    if (changed) co_return Verdict::changed;
    if (changed.error().code != deadline_passed || store.is_closed()) co_return Verdict::undecided;
  }
  const bool deleted = co_await delete_unchanged(store, std::move(place), std::move(call));
  co_return deleted ? Verdict::skipped : Verdict::undecided;
}

struct Head {
  RangeResult oldest;  ///< of the keys before a place; its count is that of all of them
  std::uint64_t capacity = 1;
  Revision seen;
};

Task<Result<Head>> look_at_head(Store& store, WaitQueue queue, Revision token, Call call) {
  call.deadline = store.now() + look_timeout;
  Head head;
  if (queue.capacity) {
    const Result<std::uint64_t> capacity = co_await queue.capacity(call);
    if (!capacity) co_return fail(capacity.error());
    head.capacity = *capacity;
  }
  RangeOp older = oldest_of(queue.directory, head.capacity);
  older.max_create = token.prev();
  auto range = co_await execute<RangeResult>(store, newest(std::move(older)), call);
  if (!range) co_return fail(range.error());
  head.seen = range->header.revision;
  head.oldest = std::move(static_cast<RangeResult&>(*range));
  co_return head;
}

/// Rests for longer the more waiters are `before` this one, but wakes up as their number falls.
Task<bool> rest_until_next_look(HubPtr hub, TurnOptions own, std::uint64_t before, Call call) {
  Store& store = hub->store();
  const std::uint64_t capacity = own.places;
  for (; before > front_waiters; before /= 2) {
    const auto rounds = static_cast<std::int64_t>(before / front_waiters);
    Waiting waiting(store, Call{store.now() + confirm_within * rounds, call.stop});
    const std::optional<Subscription> permission = hub->reserve_watch();
    own.places = capacity + before / 2 + 1;
    if (permission) waiting.on_turn(own);
    const Result<bool> halved = co_await waiting.wait();
    if (!halved) break;
  }
  const Result<bool> rested = co_await pause(store, confirm_within, call);
  co_return rested.has_value();
}

}  // namespace

RangeOp oldest_of(std::string directory, std::uint64_t count) {
  RangeOp op = rows_of(std::move(directory));
  op.limit = std::max<std::uint64_t>(count, 1);
  return op;
}

Task<bool> skip_dead_waiter(Store& store, RangeResult oldest, std::uint64_t capacity, Revision seen, Call call) {
  const KeyValue* const due = first_due(oldest, capacity);
  if (due == nullptr || call.no_wait || call.deadline < store.now() + 2 * confirm_within) co_return false;
  const Verdict verdict = co_await skip_if_silent(store, *due, seen, std::move(call));
  co_return verdict == Verdict::skipped;
}

/// The monitor must not keep the place alive, because letting go of a place removes it.
struct Waiter::State {
  HubPtr hub;
  WaitQueue queue;
  std::weak_ptr<Place> place;
  Guard guard;
  Call call{};
  bool may_be_marked = false;
};

Waiter::Waiter(PlacePtr place, WaitQueue queue)
    : place_(std::move(place)),
      state_(std::make_shared<State>(State{place_->shared_hub(), std::move(queue), place_, place_->guard()})) {
  monitor(state_);
}

Waiter::~Waiter() { state_->call.stop->raise(); }

Task<bool> Waiter::mark(std::shared_ptr<State> state) {
  const Guard& own = state->guard;
  Record record = record_from_json(state->place.lock()->value());
  record.waiting_ttl_millis = state->place.lock()->lease()->ttl().count();
  state->may_be_marked = true;
  // The condition makes a mark that arrives after the confirmation fail.
  const Result<Reply> marked = co_await execute(
      state->hub->store(), rewrite(Compare::mod_revision_is(own.key, own.create_revision), own.key, to_json(record)), state->call);
  if (!marked && marked.error().certainty() == Certainty::definite) state->may_be_marked = false;
  co_return true;
}

/// Its steps are coroutines of their own, so that the frame that lives through a long wait is small.
Detached Waiter::monitor(std::shared_ptr<State> state) {
  const Result<bool> has_waited = co_await pause(state->hub->store(), mark_after, state->call);
  if (!has_waited) co_return;
  if (!state->hub->served()) (void)co_await mark(state);  // a remote caller keeps its place while it looks for another member
  if (state->queue.ahead > long_queue) {
    TurnOptions position{state->queue.directory, state->guard.key, 1};
    const bool goes_on = co_await rest_until_next_look(state->hub, std::move(position), state->queue.ahead, state->call);
    if (!goes_on) co_return;
  }
  skip_the_dead(std::move(state));
}

Detached Waiter::skip_the_dead(std::shared_ptr<State> state) {
  Store& store = state->hub->store();
  const Guard& own = state->guard;
  while (!state->call.stop->raised()) {
    const Result<Head> head = co_await look_at_head(store, state->queue, own.create_revision, state->call);
    if (!head && !may_pass(head.error().code) && head.error().code != deadline_passed) co_return;
    const std::uint64_t older = head ? head->oldest.count : 0;
    const std::uint64_t capacity = head ? head->capacity : 0;
    if (head && older <= capacity && std::ranges::none_of(head->oldest.kvs, is_marked)) co_return;  // only holders are left
    if (const KeyValue* const due = head ? first_due(head->oldest, capacity) : nullptr) {
      const Verdict verdict = co_await skip_if_silent(store, *due, head->seen, state->call);
      if (verdict == Verdict::skipped) continue;
    }
    TurnOptions position{state->queue.directory, own.key, capacity};
    const bool goes_on =
        co_await rest_until_next_look(state->hub, std::move(position), older - std::min(older, capacity), state->call);
    if (!goes_on) co_return;
  }
}

Task<Result<bool>> Waiter::take_turn(Result<bool> turn, Call call) {
  state_->call.stop->raise();
  if (turn && state_->may_be_marked && !mutants::hold_unconfirmed) {
    std::string value = with_held_time(place_->value(), place_->hub().store().wall_millis());
    Write unmark = rewrite(Compare::create_revision_is(place_->key(), place_->token()), place_->key(), std::move(value));
    const Result<Reply> reply = co_await execute(place_->hub().store(), std::move(unmark), call);
    if (!reply)
      turn = fail(reply.error());
    else if (!txn_succeeded(*reply).value_or(false) || !place_->is_kept())
      turn = fail(lease_lost, "the waiter's key is gone: its lease expired or was revoked, or another client deleted the key");
  }
  if (turn) co_return turn;
  Error error = co_await explain(std::move(turn.error()), std::move(call));
  co_return fail(std::move(error));
}

Task<Error> Waiter::explain(Error error, Call call) {
  state_->call.stop->raise();
  if (error.code == lease_lost && state_->may_be_marked && place_->lease()->is_alive()) {
    const auto tombstone =
        co_await execute<RangeResult>(place_->hub().store(), newest(count_of(gone_key(place_->key()))), std::move(call));
    if (!tombstone) error = tombstone.error();
    if (tombstone && tombstone->count > 0)
      error = {unanswered, "this client did not take its turn in time and was skipped; nothing was acquired"};
  }
  co_return why_wait_failed(*place_, std::move(error));
}

}  // namespace conclave::recipes::core
