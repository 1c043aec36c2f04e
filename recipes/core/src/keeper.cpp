#include "conclave/recipes_core/keeper.hpp"

#include <algorithm>

#include "conclave/base/format.hpp"
#include "mutants.hpp"

namespace conclave::recipes::core {
namespace {

constexpr Duration grant_patience = seconds(5);
constexpr Duration grant_pause = milliseconds(100);

/// The part of a TTL in which the lease is lost here: somewhat more, because the servers' clock may be faster.
milliseconds at_the_servers(milliseconds afterwards) { return afterwards + afterwards / 256; }

}  // namespace

// --- KeptLease
// ------------------------------------------------------------------------------------------------------------------------

KeptLease::KeptLease(Store& store, LeaseId id, milliseconds ttl, Instant granted_at, bool has_lock_delay)
    : store_(store), id_(id), ttl_(ttl), has_lock_delay_(has_lock_delay) {
  view_->on_deadline = [view = view_.get()](Instant until) { view->until = until.time_since_epoch().count(); };
  view_->on_health = [this](client::LeaseHealth health) {
    const auto self = weak_from_this().lock();  // a listener may let go of the last reference
    health_.tell(health);
    if (health == client::LeaseHealth::lost) declare_lost();
  };
  store_.keep_alive(id, ttl, granted_at, view_);
}

KeptLease::KeptLease(Store& store, LeaseId id) : store_(store), id_(id), ttl_(0), has_lock_delay_(false), is_borrowed_(true) {
  view_->until = Instant::max().time_since_epoch().count();
}

KeptLease::~KeptLease() {
  if (!is_borrowed_) give_up();
}

Instant KeptLease::until() const {
  const Duration until(view_->until.load());
  if (mutants::trust_lease_too_long && until.count() != 0) return Instant(until + Duration(ttl_) / 2);
  return Instant(until);
}

void KeptLease::declare_lost() {
  if (is_alive() && store_.trouble().empty()) revoked_ = true;
  view_->until = 0;
  if (lost_.raised() || given_up_) return;
  store_.forget_lease(id_);
  lost_.raise();
}

void KeptLease::give_up() {
  view_->on_health = [](client::LeaseHealth) {};
  view_->until = 0;
  if (given_up_ || lost_.raised() || store_.is_closed()) return;
  given_up_ = true;
  store_.forget_lease(id_);
  store_.submit(Write{Write::LeaseRevoke{id_}, {}}, store_.now() + ttl_, [](const Result<Reply>&) {});
}

std::string KeptLease::unique_name() {
  if (is_borrowed_) return to_string(id_) + "-0-" + std::to_string(store_.random()) + "-";  // other members use it too
  return formatted("{:016x}-{:08x}", id_.value(), ++names_);
}

// --- Keeper
// ---------------------------------------------------------------------------------------------------------------------------

Task<Result<KeptLeasePtr>> Keeper::lease(Call call) {
  if (const auto going = may_go_on(store_, call); !going) co_return fail(going.error());
  if (options_.ttl <= milliseconds::zero()) co_return fail(Errc::invalid_argument, "the TTL must be at least 2s");
  if (current_ && current_->is_alive()) {
    linger();
    co_return current_;
  }
  const auto promise = std::make_shared<Promise<Granted>>();
  waiting_.push_back(promise);
  reserve_ = std::max(reserve_, call.reserve);
  if (!granting_) run_grant();
  const Timer timer(store_, call.deadline, [promise, this] { promise->set(fail(too_late())); });
  const Subscription on_stop = call.stop->on_raise([promise] { promise->set(fail(Errc::cancelled, "the caller cancelled the request")); });
  Granted granted = co_await promise->wait();
  co_return granted;
}

Error Keeper::too_late() const {
  const std::string what = "no lease was granted before the timeout; nothing was acquired";
  return trouble_.empty() ? out_of_time(store_, what) : Error{unanswered, what + " (" + trouble_ + ")"};
}

/// One grant for all who wait; again while somebody does.
Detached Keeper::run_grant() {
  const auto self = shared_from_this();
  granting_ = true;
  while (true) {
    Granted granted = co_await grant();
    std::erase_if(waiting_, [](const auto& weak) { return weak.expired(); });
    const bool again = !granted && may_pass(granted.error().code) && !waiting_.empty() && !store_.is_closed();
    trouble_ = again ? granted.error().message() : std::string();
    if (again) {
      (void)co_await pause(store_, grant_pause, Call{});
      continue;
    }
    if (granted) current_ = *granted;
    granting_ = false;
    const auto told = std::exchange(waiting_, {});
    for (const auto& weak : told)
      if (const auto promise = weak.lock()) promise->set(granted);
    if (granted) linger();
    co_return;
  }
}

Task<Keeper::Granted> Keeper::grant() {
  const Instant sent = store_.now();
  const Call call{.deadline = sent + std::min<Duration>(grant_patience, options_.ttl), .reserve = reserve_};
  Write::LeaseGrant body{LeaseId{}, options_.ttl + at_the_servers(options_.afterwards), options_.owner, "recipes"};
  Result<Reply> reply = co_await execute(store_, Write{std::move(body), {}}, call);
  if (!reply) co_return fail(std::move(reply.error()));
  const auto* granted = std::get_if<LeaseGranted>(&reply->body);
  if (granted == nullptr) co_return fail(Errc::unknown_outcome, "the response to the lease grant was lost");
  const milliseconds ttl = mutants::ignore_lock_delay ? granted->ttl : std::min(granted->ttl, options_.ttl);
  const auto lease = std::make_shared<KeptLease>(store_, granted->id, ttl, sent, options_.afterwards > milliseconds::zero());
  if (!lease->is_alive()) co_return fail(Errc::unknown_outcome, "the lease expired before the response to its grant arrived");
  co_return lease;
}

/// Lets an unused lease go after a TTL: who comes back sooner finds it still there.
void Keeper::linger() {
  if (lingering_ || store_.is_closed()) return;
  lingering_ = true;
  store_.call_at(store_.now() + options_.ttl, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    self->lingering_ = false;
    if (!self->current_) return;
    if (self->current_.use_count() == 1 && !self->granting_)
      self->current_.reset();
    else
      self->linger();
  });
}

void Keeper::retire(const KeptLeasePtr& lease) {
  if (current_ != lease) return;
  std::erase_if(retired_, [](const auto& weak) { return weak.expired(); });
  retired_.push_back(std::exchange(current_, nullptr));
}

void Keeper::close() {
  if (const auto lease = std::exchange(current_, nullptr)) lease->give_up();
  for (const auto& weak : std::exchange(retired_, {}))
    if (const auto lease = weak.lock()) lease->give_up();
}

}  // namespace conclave::recipes::core
