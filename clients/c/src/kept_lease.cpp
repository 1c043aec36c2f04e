#include <atomic>
#include <future>

#include "client.hpp"
#include "conclave/c/lease.h"
#include "conclave/callback_gate.hpp"
#include "conclave/client/lease_health.hpp"
#include "conclave/client_loop.hpp"
#include "gate.hpp"

namespace conclave::c {
namespace {

static_assert(static_cast<int>(LeaseState::lost) == CONCLAVE_LEASE_LOST);
static_assert(static_cast<int>(client::LeaseHealth::jeopardy) == CONCLAVE_LEASE_JEOPARDY);

/// A lease in the care of its client. What observers read is atomic: they never wait for the client's thread.
class KeptLease final : public Body, public std::enable_shared_from_this<KeptLease> {
 public:
  KeptLease(conclave_client* client, const conclave_lease_options& options)
      : loop_(client->client.loop()->recipe_loop()), gate_(client), on_state_(options.on_state), user_(options.user) {}

  /// On the client's thread.
  void keep(const LeaseGranted& granted, Instant sent) {
    id_ = granted.id;
    ttl_ = granted.ttl;
    const std::function<void(client::LeaseHealth)> on_state = [weak = weak_from_this()](client::LeaseHealth health) {
      if (const auto self = weak.lock()) self->gate_.pass([&] { self->on_state_(self->user_, static_cast<conclave_lease_state>(health)); });
    };
    if (on_state_ != nullptr) queue_state_ = CallbackGate().queued(*loop_, on_state);
    observer_.on_deadline = [this](Instant until) { until_ = until.time_since_epoch().count(); };
    observer_.on_health = [this](client::LeaseHealth health) { tell(health); };
    loop_->keep_alive(id_, ttl_, sent, {shared_from_this(), &observer_});
  }
  /// Stops renewing. Whether it did, rather than somebody before.
  bool let_go() {
    if (gone_.exchange(true)) return false;
    loop_->post([loop = loop_, id = id_] { loop->forget_lease(id); });
    return true;
  }
  [[nodiscard]] LeaseId id() const { return id_; }
  [[nodiscard]] std::int64_t ttl() const { return ttl_.count(); }
  [[nodiscard]] std::int64_t certain_for() const {
    if (gone_ || loop_->is_closed()) return -1;
    const Duration left = Instant(Duration(until_.load())) - loop_->now();
    return left.count() <= 0 ? -1 : std::chrono::floor<std::chrono::milliseconds>(left).count();
  }

 private:
  void tell(client::LeaseHealth health) {
    if (health == client::LeaseHealth::lost && !gone_.exchange(true)) loop_->forget_lease(id_);
    if (queue_state_) queue_state_(health);
  }
  void on_end() override {
    gate_.close();
    if (!let_go()) return;
    loop_->post([loop = loop_, id = id_] {
      constexpr Duration patience = seconds(5);
      loop->submit(Write{Write::LeaseRevoke{id}, {}}, loop->now() + patience, [](const Result<Reply>&) {});
    });
  }

  const std::shared_ptr<ClientLoop> loop_;
  Gate gate_;
  const conclave_lease_callback on_state_;
  void* const user_;
  LeaseId id_;  ///< this and the next are set before the program has the handle
  std::chrono::milliseconds ttl_{};
  client::LeaseObserver observer_;
  std::function<void(client::LeaseHealth)> queue_state_;
  std::atomic<std::int64_t> until_{0};
  std::atomic<bool> gone_{false};  ///< lost, or not renewed any more
};

}  // namespace
}  // namespace conclave::c

struct conclave_lease : conclave::c::Handle<conclave::c::KeptLease> {};

namespace conclave::c {
namespace {

using Opened = std::function<void(Result<std::unique_ptr<conclave_lease>>)>;

/// What is granted from here on; made from arguments that were right.
struct Opening {
  conclave_client* client;
  std::shared_ptr<KeptLease> body;
  Write::LeaseGrant grant;
  std::chrono::milliseconds timeout;
};

std::optional<Opening> opening(Arguments& in, conclave_client* client, std::int64_t ttl_ms, const conclave_lease_options* given,
                               std::int64_t timeout_ms) {
  in.require(client != nullptr, "client is NULL");
  const conclave_lease_options options = in.options(given);
  in.require(options.id == 0, "options.id must be 0: the server chooses the id of a lease that is kept alive");
  const auto timeout = in.timeout(timeout_ms);
  if (in.error()) return std::nullopt;
  expect_notifications(options.on_state, options.user);
  return Opening{client,
                 std::make_shared<KeptLease>(client, options),
                 {LeaseId{}, std::chrono::milliseconds(ttl_ms), Arguments::text(options.owner), Arguments::text(options.note)},
                 timeout.value_or(client->request_timeout)};
}

Result<std::unique_ptr<conclave_lease>> take(const Opening& opening, Instant sent, Result<Reply> reply) {
  const auto granted = answer_as<LeaseGranted>(std::move(reply));
  if (!granted) return fail(granted.error());
  opening.body->keep(*granted, sent);
  if (!opening.client->handles->add(opening.body)) return fail(Errc::shutting_down, "the client is closed");
  return std::make_unique<conclave_lease>(conclave_lease{{opening.client->handles, opening.body}});
}

/// `done` on the client's thread. False if the client is closed.
bool start(Opening opening, std::stop_token stop, bool is_prompt, Opened done) {
  const auto loop = opening.client->client.loop()->recipe_loop();
  return loop->post([loop = loop.get(), opening = std::move(opening), done = std::move(done), stop = std::move(stop), is_prompt] {
    const Instant sent = loop->now();
    loop->submit_within(Write{opening.grant, {}}, opening.timeout,
                        [=](Result<Reply> reply) { loop->deliver(done, take(opening, sent, std::move(reply)), is_prompt); }, stop);
  });
}

conclave_code open(conclave_client* client, std::int64_t ttl_ms, const conclave_lease_options* options, std::int64_t timeout_ms,
                   conclave_lease** lease, conclave_error* error) {
  Arguments in;
  in.require(lease != nullptr, "lease is NULL");
  auto wanted = opening(in, client, ttl_ms, options, timeout_ms);
  if (in.error()) return report(error, *in.error());
  if (const auto why = refusal(client, true)) return report(error, *why);
  const auto promise = std::make_shared<std::promise<Result<std::unique_ptr<conclave_lease>>>>();
  auto future = promise->get_future();
  if (!start(std::move(*wanted), bound_stop(), true, [promise](auto result) { promise->set_value(std::move(result)); }))
    return report(error, Error{Errc::shutting_down, "the client is closed"});
  auto opened = future.get();
  if (!opened) return report(error, opened.error());
  *lease = opened->release();
  return report_success(error);
}

conclave_code open_async(conclave_client* client, std::int64_t ttl_ms, const conclave_lease_options* options,
                         std::int64_t timeout_ms, conclave_lease_open_callback done, void* user) {
  Arguments in;
  in.require(done != nullptr, "the callback is NULL");
  auto wanted = opening(in, client, ttl_ms, options, timeout_ms);
  if (in.error()) return report(nullptr, *in.error());
  if (const auto why = refusal(client, false)) return report(nullptr, *why);
  const std::stop_token stop = open_tag(user, TagUse::lease_opening);
  const bool started = start(std::move(*wanted), stop, is_tag(user), [client, done, user](Result<std::unique_ptr<conclave_lease>> result) {
    const InCallback scope(client);
    conclave_error error;
    result ? report_success(&error) : report(&error, result.error());
    done(user, &error, result ? result->release() : nullptr);
  });
  return started ? CONCLAVE_OK : CONCLAVE_SHUTTING_DOWN;
}

}  // namespace
}  // namespace conclave::c

extern "C" {

conclave_code conclave_lease_open(conclave_client* client, int64_t ttl_ms, const conclave_lease_options* options,
                                  int64_t timeout_ms, conclave_lease** lease, conclave_error* error) {
  return conclave::c::guarded(error, [&] { return conclave::c::open(client, ttl_ms, options, timeout_ms, lease, error); });
}
conclave_code conclave_lease_open_async(conclave_client* client, int64_t ttl_ms, const conclave_lease_options* options,
                                        int64_t timeout_ms, conclave_lease_open_callback done, void* user) {
  return conclave::c::guarded(nullptr, [&] { return conclave::c::open_async(client, ttl_ms, options, timeout_ms, done, user); });
}
void conclave_lease_free(conclave_lease* lease) {
  if (lease != nullptr) lease->free();
}
conclave_lease_id conclave_lease_id_of(const conclave_lease* lease) { return lease == nullptr ? 0 : lease->body->id().value(); }
int64_t conclave_lease_ttl_ms(const conclave_lease* lease) { return lease == nullptr ? 0 : lease->body->ttl(); }
conclave_lease_state conclave_lease_state_of(const conclave_lease* lease) {
  const std::chrono::milliseconds ttl(conclave_lease_ttl_ms(lease)), left(conclave_lease_certain_for_ms(lease));
  return static_cast<conclave_lease_state>(conclave::client::health_of(ttl, left));
}
int64_t conclave_lease_certain_for_ms(const conclave_lease* lease) { return lease == nullptr ? -1 : lease->body->certain_for(); }
void conclave_lease_release(conclave_lease* lease) {
  if (lease != nullptr) lease->body->let_go();
}

}  // extern "C"
