#include "conclave/recipes_core/hub.hpp"

#include "conclave/recipes_core/place.hpp"

namespace conclave::recipes::core {
namespace {

constexpr Duration attempt_timeout = seconds(10);
constexpr Duration removal_pause = milliseconds(200);
constexpr std::size_t crowds_max = 1024;
constexpr std::size_t key_watches_max = 1000;

}  // namespace

std::string gone_key(const std::string& key) { return "/conclave/gone" + key; }

/// The deletion comes before the marker, so that a full lease has room for it.
Request write_of(const Removal& removal) {
  DeleteOp erase{Keys::prefix(removal.prefix), false};
  if (!removal.for_good && !removal.undo) return Write{std::move(erase), {}};
  Txn txn;
  if (removal.undo) txn.success = removal.undo();
  txn.then(std::move(erase));
  if (removal.for_good) txn.then(PutOp{gone_key(removal.prefix), {}, removal.lease->id()});
  return Write{std::move(txn), {}};
}

Task<bool> write_until_known(Store& store, Request write, Duration retry_interval, KeptLeasePtr lease) {
  Call call;
  Subscription on_lost;
  if (lease) on_lost = lease->lost().on_raise([stop = call.stop] { stop->raise(); });
  while ((!lease || lease->is_alive()) && !store.is_closed() && !call.stop->raised()) {
    call.deadline = store.now() + attempt_timeout;
    Result<Reply> reply = co_await execute(store, write, call);
    if (reply) co_return true;
    if (lease && reply.error().code == Errc::lease_not_found) break;
    (void)co_await pause(store, retry_interval, Call{Instant::max(), call.stop});
  }
  co_return false;
}

std::shared_ptr<Keeper> Hub::keeper(const KeeperOptions& options) {
  auto& keeper = keepers_[options];
  if (!keeper) keeper = std::make_shared<Keeper>(store_, options);
  return keeper;
}

Compare made_only_once(const std::string& key) { return Compare::missing(gone_key(key)); }

std::shared_ptr<Keeper> Hub::own_keeper(const KeeperOptions& options) {
  std::erase_if(own_keepers_, [](const auto& weak) { return weak.expired(); });
  auto keeper = std::make_shared<Keeper>(store_, options);
  own_keepers_.push_back(keeper);
  return keeper;
}

Detached Hub::run_removal(Removal removal) {
  const Subscription delay = removal.undo ? delay_close() : Subscription();
  const KeptLease& lease = *removal.lease;
  while (!store_.is_closed() && (removal.undo || lease.is_alive() || (removal.after_loss && lease.has_expired()))) {
    const Call call{.deadline = store_.now() + attempt_timeout, .reserve = Reserve::all};
    const Subscription on_lost = removal.lease->lost().on_raise([stop = call.stop] { stop->raise(); });
    const Result<Reply> reply = co_await execute(store_, write_of(removal), call);
    if (reply) co_return;
    if (reply.error().code == Errc::lease_not_found && removal.for_good) {
      if (!removal.undo) co_return;
      removal.for_good = false;  // no late write can attach a key to it any more
      continue;
    }
    if (!lease.is_alive() && !call.stop->raised() && !may_pass(reply.error().code)) co_return;
    (void)co_await pause(store_, removal_pause, Call{});
  }
}

Subscription Hub::delay_close() {
  ++close_delays_;
  return Subscription([this] { --close_delays_; });
}

Subscription Hub::track(Place& place) {
  if (served_) return {};
  if (!store_.on_fenced) {
    store_.on_fenced = [this](const Guard& guard) {
      const auto found = places_.find(guard.key);
      if (found != places_.end() && found->second->guard() == guard) found->second->lose();
    };
  }
  places_[place.key()] = &place;
  return Subscription([this, &place] { places_.erase(place.key()); });
}

std::optional<Subscription> Hub::reserve_watch() {
  if (watches_ >= key_watches_max) return std::nullopt;
  ++watches_;
  return Subscription([this] { --watches_; });
}

void Hub::end_undo(const std::string& name) {
  if (const auto found = undoing_.find(name); found != undoing_.end()) undoing_.erase(found);
  undone_.tell();
}

void Hub::note_crowd(const std::string& prefix, bool crowded) {
  if (!crowded) {
    crowded_.erase(prefix);
    return;
  }
  if (crowded_.size() >= crowds_max) crowded_.clear();  // what is forgotten costs a round trip
  crowded_.insert(prefix);
}

void Hub::close() {
  for (const auto& [options, keeper] : keepers_) keeper->close();
  for (const auto& weak : own_keepers_)
    if (const auto keeper = weak.lock()) keeper->close();
}

}  // namespace conclave::recipes::core
