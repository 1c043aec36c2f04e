#include <utility>

#include "client_impl.hpp"
#include "conclave/client.hpp"
#include "conclave/client/lease_health.hpp"

namespace conclave {

// --- Watch
// --------------------------------------------------------------------------------------------------------------------------------

struct Watch::Handle {
  std::weak_ptr<Client::Impl> client;
  client::LocalWatchId id;
  CallbackGate gate{};
};

Watch::Watch(std::unique_ptr<Handle> handle) : handle_(std::move(handle)) {}
Watch::Watch() noexcept = default;
Watch::Watch(Watch&&) noexcept = default;
Watch& Watch::operator=(Watch&& other) noexcept {
  if (this != &other) {
    cancel();
    handle_ = std::move(other.handle_);
  }
  return *this;
}
Watch::~Watch() { cancel(); }

void Watch::cancel() {
  if (!handle_) return;
  const auto handle = std::move(handle_);
  handle->gate.close();
  const auto impl = handle->client.lock();
  if (impl && impl->open) impl->run_and_wait([&] { impl->unwatch(handle->id); });
}

namespace {

/// `start` runs in the loop, and makes a watch whose handler is the program's. Nothing if the client is closed.
template <class Start>
std::optional<std::pair<client::LocalWatchId, CallbackGate>> start_watch(Client::Impl& impl, Start start) {
  std::optional<std::pair<client::LocalWatchId, CallbackGate>> started;
  impl.run_and_wait([&] {
    const client::LocalWatchId id = start();
    Client::Impl::WatchEntry& entry = *impl.watches.at(id);
    entry.delivery = Client::Impl::WatchEntry::Delivery::callback;
    started.emplace(id, entry.gate);
  });
  return started;
}

}  // namespace

Watch Client::watch(WatchOptions options, WatchHandler handler) {
  const auto started = start_watch(*impl_, [&] { return impl_->watch(std::move(options), std::move(handler)); });
  if (started) return Watch(std::make_unique<Watch::Handle>(Watch::Handle{impl_, started->first, started->second}));
  if (impl_->runner.forks.in_child()) handler(WatchEnded{impl_->why_closed(), {}});
  return {};
}

Watch Client::watch_turn(TurnOptions options, WatchHandler handler) {
  const auto started = start_watch(*impl_, [&] { return impl_->watch_turn(std::move(options), std::move(handler)); });
  if (started) return Watch(std::make_unique<Watch::Handle>(Watch::Handle{impl_, started->first, started->second}));
  if (impl_->runner.forks.in_child()) handler(WatchEnded{impl_->why_closed(), {}});
  return {};
}

Watch Client::queue_up(Write place, TurnOptions turn, std::optional<std::chrono::milliseconds> timeout, Callback taken,
                       WatchHandler handler) {
  const auto started = start_watch(*impl_, [&] {
    auto tell = [impl = impl_.get(), taken = std::move(taken)](Result<Reply> reply) mutable {
      impl->deliver(std::move(taken), std::move(reply), false);
    };
    return impl_->queue_up(std::move(place), impl_->deadline_after(timeout), std::move(tell), std::move(turn), std::move(handler)).turn;
  });
  if (started) return Watch(std::make_unique<Watch::Handle>(Watch::Handle{impl_, started->first, started->second}));
  taken(fail(impl_->why_closed()));
  handler(WatchEnded{{Errc::cancelled, impl_->why_closed().context}, {}});
  return {};
}

// --- Lease
// --------------------------------------------------------------------------------------------------------------------------------

struct Lease::Handle {
  std::weak_ptr<Client::Impl> client;
  LeaseId id;
  std::chrono::milliseconds ttl;
  CallbackGate gate;
};

Lease::Lease(std::unique_ptr<Handle> handle) : handle_(std::move(handle)) {}
Lease::Lease() noexcept = default;
Lease::Lease(Lease&&) noexcept = default;
Lease& Lease::operator=(Lease&& other) noexcept {
  if (this != &other) {
    Lease old(std::move(handle_));  // revoked when it goes
    handle_ = std::move(other.handle_);
  }
  return *this;
}

namespace {

/// Takes the lease out of the client's care. False if the client is gone.
bool forget(const std::shared_ptr<Client::Impl>& impl, LeaseId id, const CallbackGate& gate) {
  gate.close();
  if (!impl || !impl->open) return false;
  return impl->run_and_wait([&] {
    impl->leases.erase(id);
    impl->core->forget_lease(id);
    impl->end_loss_waits(id, fail(Errc::cancelled, "the program let go of the lease"));
  });
}

}  // namespace

Lease::~Lease() {
  if (!handle_) return;
  const auto impl = handle_->client.lock();
  if (!forget(impl, handle_->id, handle_->gate)) return;
  static_cast<void>(impl->try_execute(Write{Write::LeaseRevoke{handle_->id}, {}}, std::nullopt, [](const Result<Reply>&) {}, {}));
}

LeaseId Lease::id() const { return handle_ ? handle_->id : LeaseId{}; }
std::chrono::milliseconds Lease::ttl() const { return handle_ ? handle_->ttl : std::chrono::milliseconds::zero(); }

LeaseState Lease::state() const {
  const auto left = certain_for();
  if (left.count() <= 0) return LeaseState::lost;
  return client::health_of(ttl(), left) == client::LeaseHealth::alive ? LeaseState::alive : LeaseState::jeopardy;
}

std::chrono::milliseconds Lease::certain_for() const {
  const auto impl = handle_ ? handle_->client.lock() : nullptr;
  if (!impl || !impl->open) return std::chrono::milliseconds(-1);
  std::chrono::milliseconds left(-1);
  impl->run_and_wait([&] {
    const Instant now = impl->now();
    const auto deadline = impl->core->lease_deadline(handle_->id);
    const auto health = impl->core->lease_health(handle_->id, now);
    if (deadline && health && *health != client::LeaseHealth::lost)
      left = std::chrono::floor<std::chrono::milliseconds>(*deadline - now);
  });
  return left;
}

void Lease::release() {
  if (!handle_) return;
  const auto handle = std::move(handle_);
  forget(handle->client.lock(), handle->id, handle->gate);
}

Result<void> Lease::revoke(CallOptions call) {
  if (!handle_) return {};
  const auto impl = handle_->client.lock();
  if (const auto why = impl ? impl->why_not_wait() : std::nullopt) return fail(*why);
  const auto handle = std::move(handle_);
  if (!forget(impl, handle->id, handle->gate)) return fail(impl ? impl->why_closed() : Error{Errc::shutting_down, "the client is closed"});
  const auto promise = std::make_shared<std::promise<Result<Reply>>>();
  const PromptResults prompt;
  impl->execute(Write{Write::LeaseRevoke{handle->id}, std::move(call.guards)}, call.timeout,
                [promise](Result<Reply> reply) { promise->set_value(std::move(reply)); }, call.stop);
  auto reply = promise->get_future().get();
  if (!reply && reply.error().code != Errc::lease_not_found) return fail(reply.error());
  return {};
}

void Lease::wait_lost(std::function<void(Result<void>)> done, std::stop_token stop) {
  const auto impl = handle_ ? handle_->client.lock() : nullptr;
  if (!handle_) return done(fail(Errc::invalid_argument, "the lease handle is empty"));
  if (!impl) return done(fail(Errc::shutting_down, "the client is closed"));
  const auto tell = [client = impl.get(), done, is_prompt = PromptResults::are_wanted()](Result<void> outcome) {
    client->deliver(done, std::move(outcome), is_prompt);
  };
  const auto begin = [client = impl.get(), id = handle_->id, done = tell, stop] {
    const auto health = client->core->lease_health(id, client->now());
    if (!health) return done(fail(Errc::cancelled, "the program let go of the lease"));
    if (*health == client::LeaseHealth::lost) return done({});
    const std::pair key(id, ++client->calls_made);
    const auto cancel = [client, key] {
      if (auto wait = client->loss_waits.extract(key)) wait.mapped()(fail(Errc::cancelled, "the caller cancelled the wait"));
    };
    const auto on_stop = std::make_shared<std::stop_callback<ClientLoop::Work>>(stop, [client, cancel] { client->post(cancel); });
    client->loss_waits[key] = [done, on_stop](Result<void> outcome) { done(std::move(outcome)); };
  };
  if (!impl->post(begin)) done(fail(impl->why_closed()));
}

void Client::lease(std::function<void(Result<Lease>)> done, std::chrono::milliseconds ttl, LeaseOptions options,
                   LeaseHandler handler, CallOptions call) {
  Write grant{Write::LeaseGrant{{}, ttl, std::move(options.owner), std::move(options.note)}, std::move(call.guards)};
  const auto keep = [impl = impl_, sent = impl_->now(), handler = std::move(handler)](Result<Reply> reply) -> Result<Lease> {
    const auto granted = response_as<LeaseGranted>(std::move(reply));
    if (!granted) return fail(granted.error());
    const CallbackGate gate;
    impl->leases[granted->id] = handler ? gate.queued(*impl, handler) : nullptr;
    impl->core->keep_alive(granted->id, granted->ttl, sent);
    return Lease(std::make_unique<Lease::Handle>(Lease::Handle{impl, granted->id, granted->ttl, gate}));
  };
  const auto waiting = std::make_shared<std::function<void(Result<Lease>)>>(std::move(done));
  const auto tell = [impl = impl_.get(), keep, waiting, is_prompt = PromptResults::are_wanted()](Result<Reply> reply) {
    impl->deliver(std::exchange(*waiting, nullptr), keep(std::move(reply)), is_prompt);
  };
  if (!impl_->try_execute(std::move(grant), call.timeout, tell, call.stop)) (*waiting)(fail(impl_->why_closed()));
}

Result<Lease> Client::lease(std::chrono::milliseconds ttl, LeaseOptions options, LeaseHandler handler, CallOptions call) {
  if (const auto why = impl_->why_not_wait()) return fail(*why);
  const auto promise = std::make_shared<std::promise<Result<Lease>>>();
  const PromptResults prompt;
  lease([promise](Result<Lease> granted) { promise->set_value(std::move(granted)); }, ttl, std::move(options), std::move(handler),
        std::move(call));
  return promise->get_future().get();
}

}  // namespace conclave
