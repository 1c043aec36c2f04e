#include "conclave/recipes_core/place.hpp"

/// The life of a place once it is taken: how it is lost, and how it is left.
namespace conclave::recipes::core {

Place::Place(HubPtr hub, KeptLeasePtr lease, std::string key, Revision create, std::string value)
    : hub_(std::move(hub)), lease_(std::move(lease)), guard_{lease_->id(), std::move(key), create}, value_(std::move(value)) {
  tracked_ = hub_->track(*this);
  on_lease_lost_ = lease_->lost().on_raise([this] {
    const auto self = weak_from_this().lock();  // a listener may let go of the last reference
    if (!self) return;
    if (!left_) lost_.raise();
    over_->raise();
  });
}

Place::~Place() {
  over_->raise();
  if (!left_) hub_->remove(removal());
}

Removal Place::removal() const { return {guard_.key, lease_, false, unused_ || !lease_->has_lock_delay(), undo_}; }

void Place::mark_left() {
  stop_keeping();
  left_ = true;
  over_->raise();
}

void Place::lose() {
  loss_postponed_ = own_writes_ > 0;
  if (loss_postponed_ || !kept_.exchange(false)) return;
  const auto self = shared_from_this();
  lost_.raise();
  over_->raise();
}

Subscription Place::postpone_loss() {
  ++own_writes_;
  return Subscription([self = shared_from_this()] {
    if (--self->own_writes_ == 0 && self->loss_postponed_) self->lose();
  });
}

void Place::watch_key(Duration delay) { follow_key(weak_from_this(), hub_, delay, Call{Instant::max(), over_}); }

/// The read decides, and the watch only says when to read again. So a watch that ends, or is not permitted, costs time but hides
/// no loss.
Detached Place::follow_key(std::weak_ptr<Place> weak, HubPtr hub, Duration delay, Call call) {
  Store& store = hub->store();
  const Guard guard = weak.lock()->guard();
  const Duration poll_interval = weak.lock()->lease()->ttl() / 2;
  while (true) {
    const Result<bool> rested = co_await pause(store, std::exchange(delay, poll_interval), call);
    if (!rested) co_return;
    RangeOp row = row_of(guard.key);
    row.keys_only = true;
    const auto found = co_await execute<RangeResult>(store, newest(std::move(row)), call);
    if (!found) continue;
    if (found->kvs.empty() || found->kvs[0].create_revision != guard.create_revision || found->kvs[0].lease != guard.lease) {
      if (const auto place = weak.lock()) place->lose();
      co_return;
    }
    const std::optional<Subscription> permission = hub->reserve_watch();
    if (!permission) continue;
    Waiting waiting(store, call);
    WatchOptions options;
    options.keys = Keys::one(guard.key);
    options.from = found->header.revision.next();
    options.keys_only = true;
    waiting.on_events(std::move(options));
    const Result<bool> changed = co_await waiting.wait();
    if (changed) delay = Duration::zero();
  }
}

Task<Result<bool>> Place::await_loss(PlacePtr place, Call call) {
  const Error released{Errc::cancelled, "it was released before it was lost"};
  Store& store = place->hub().store();
  if (place->lost_.raised()) co_return true;
  if (place->over_->raised()) co_return fail(released);
  Waiting waiting(store, call);
  const Subscription on_lost = place->lost_.on_raise([promise = waiting.promise()] { promise->set(true); });
  const Subscription on_over = place->over_->on_raise([promise = waiting.promise(), released] { promise->set(fail(released)); });
  place.reset();
  Result<bool> lost = co_await waiting.wait();
  if (!lost && store.is_closed()) co_return fail(Errc::shutting_down, "the client is closed");
  co_return lost;
}

Task<Result<bool>> Place::leave(PlacePtr place, Call call, std::vector<Guard> guards) {
  if (place->left_) co_return true;
  place->mark_left();
  Hub& hub = place->hub();
  if (!place->lease_->is_alive()) {
    hub.remove(place->removal());
    if (!guards.empty()) co_return fail(Errc::fenced, "its lease was lost");
    co_return true;
  }
  const Subscription delay = place->undo_ ? hub.delay_close() : Subscription();
  Request request = write_of(place->removal());
  std::get<Write>(request).guards = std::move(guards);
  Result<Reply> reply = co_await execute(hub.store(), std::move(request), with_reserve(call, Reserve::all));
  if (reply) co_return true;
  hub.remove(place->removal());
  co_return fail(std::move(reply.error()));
}

}  // namespace conclave::recipes::core
