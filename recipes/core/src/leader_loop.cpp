#include "conclave/recipes_core/election.hpp"
#include "mutants.hpp"

namespace conclave::recipes::core {
namespace {

constexpr Duration resign_timeout = seconds(5);
constexpr Duration campaign_pause = milliseconds(100);
constexpr Duration pause_while_full = seconds(1);

/// True if the work ended by itself while this candidate still led.
Task<Result<bool>> serve_term(Store& store, PlacePtr place, LeaderLoop loop, Call call) {
  const auto stop = std::make_shared<Signal>();
  const auto raise = [stop] { stop->raise(); };
  const Subscription on_lost = mutants::lead_after_loss ? Subscription() : place->lost().on_raise(raise);
  const Subscription on_stop = call.stop->on_raise(raise);
  const Subscription on_health = place->lease()->on_health([stop, early = loop.stop_in_jeopardy](client::LeaseHealth health) {
    if (early && health == client::LeaseHealth::jeopardy) stop->raise();
  });
  const Timer on_close(store, call.deadline, raise);
  if (call.stop->raised()) co_return false;
  place->watch_key(Duration::zero());
  Result<bool> worked = co_await loop.work(place, stop);
  if (!worked) co_return worked;
  if (stop->raised() || !place->is_kept()) co_return false;
  // Work that ends during an outage has given up, and is not done.
  if (!store.trouble().empty() || place->lease()->until() - store.now() < place->lease()->ttl() / 2) co_return false;
  // The work may have ended because a request was fenced, which the watch has not reported yet.
  Read check;
  check.query = count_of(place->key());
  check.guards.push_back(place->guard());
  const Result<Reply> checked = co_await execute(store, std::move(check), Call{store.now() + resign_timeout, call.stop});
  co_return checked.has_value();
}

}  // namespace

Task<Result<bool>> lead(Election election, LeaderLoop loop, Call call) {
  Store& store = election.store();
  for (bool was_full = false;;) {
    Result<PlacePtr> place = co_await election.campaign(loop.value, call);
    const bool is_full = !place && place.error().code == Errc::no_space;
    if (!std::exchange(was_full, is_full) && is_full) store.warn("cannot campaign until there is room: " + place.error().message());
    if (!place && place.error().code != lease_lost && !is_full) co_return fail(std::move(place.error()));
    if (place) {
      Result<bool> done = co_await serve_term(store, *place, loop, call);
      (void)co_await Place::leave(*place, Call{store.now() + resign_timeout});  // after an error it goes on in the background
      if (!done || *done) co_return done;
    }
    Result<bool> rested = co_await pause(store, is_full ? pause_while_full : campaign_pause, call);
    if (!rested) co_return rested;
  }
}

}  // namespace conclave::recipes::core
