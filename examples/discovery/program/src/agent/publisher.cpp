#include "publisher.hpp"

#include <algorithm>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/post.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>
#include <utility>

#include "command_line.hpp"
#include "conclave/client_asio.hpp"
#include "conclave/discovery_core/maintenance.hpp"
#include "conclave/recipes/asio.hpp"
#include "records.hpp"

namespace conclave::discovery {
namespace {

constexpr auto drain_timeout = std::chrono::seconds(2);
constexpr auto removal_timeout = std::chrono::seconds(3);

void set_drain(recipes::Registration& registration, bool drain) {
  const auto ignore = [](const Result<void>&) {};  // the registration retries the write itself
  if (drain)
    registration.drain(ignore);
  else
    registration.resume(ignore);
}

}  // namespace

Publisher::Publisher(asio::io_context& io, Client& client, const Replacements& replacements, PublisherOptions options)
    : io_(io), client_(client), replacements_(replacements), options_(std::move(options)) {}

void Publisher::start(std::function<void()> ready) {
  recipes::CachedViewOptions options;
  options.on_change = [weak = weak_from_this(), &io = io_](const recipes::ViewStep&) {
    asio::post(io, [weak] {
      if (const auto self = weak.lock()) self->claim_or_wait();
    });
  };
  view_.emplace(client_, key_of(options_.name), std::move(options));
  view_->ready([weak = weak_from_this(), &io = io_, ready = std::move(ready)](const Result<void>& read) {
    asio::post(io, [weak, ready, read] {
      const auto self = weak.lock();
      if (!self || self->is_retiring_) return;
      if (!read) self->log("cannot read the stored record: " + read.error().message());
      ready();
    });
  });
}

void Publisher::publish(Publication publication) {
  const std::optional<Publication> before = std::exchange(wanted_, publication);
  if (before == publication || is_retiring_) return;
  if (!registration_ || !before) return claim_or_wait();
  // Each call may cause a write, and none of these may show as up an instance that is to drain.
  if (publication.is_draining && !before->is_draining) set_drain(*registration_, true);
  if (publication.instance != before->instance) registration_->update(publication.instance);
  registration_->report_health(publication.is_healthy);
  if (!publication.is_draining && before->is_draining) set_drain(*registration_, false);
}

std::optional<Publisher::Holder> Publisher::holder() const {
  const auto stored = view_ && view_->age() ? view_->get(key_of(options_.name)) : std::nullopt;
  auto record = stored ? recipes::core::service_from_json(stored->value) : std::nullopt;
  if (!stored || !record) return std::nullopt;
  return Holder{std::move(*record), is_restarting(stored->value)};
}

bool Publisher::is_from_this_machine(const recipes::core::ServiceRecord& record) const {
  return machine_of(record) == options_.host;
}

std::optional<recipes::core::ServiceRecord> Publisher::inherited(const recipes::ServiceInstance& instance) const {
  const auto found = holder();
  if (!found || !is_from_this_machine(found->record)) return std::nullopt;
  if (found->record.address != instance.address || found->record.port != instance.port) return std::nullopt;
  return found->record;
}

bool Publisher::is_registered() const { return registration_ && registration_->state() == recipes::RegistrationState::registered; }

bool Publisher::is_published() const {
  using State = recipes::core::ServiceState;
  if (has_clash()) return true;
  const auto stored = holder();
  if (!wanted_ || !stored || stored->record.owner != options_.owner) return false;
  return stored->record.state == (wanted_->is_draining ? State::draining : wanted_->is_healthy ? State::up : State::unhealthy);
}

/// Two publishers never take the id from each other for ever: only the first claim replaces a live and healthy holder.
bool Publisher::may_replace(const Holder& holder, const Publication& wanted) const {
  if (wanted.is_in_maintenance && !is_from_this_machine(holder.record)) return false;
  if (wanted.is_healthy && !wanted.is_in_maintenance && maintenance_in(holder.record).is_active()) return true;
  if (claims_ == 0 && (wanted.is_healthy || inherited(wanted.instance))) return true;
  if (holder.is_restarting) return wanted.is_healthy || is_from_this_machine(holder.record);
  return wanted.is_healthy && holder.record.state == recipes::core::ServiceState::unhealthy;
}

void Publisher::claim_or_wait() {
  if (registration_ || !wanted_ || is_retiring_) return;
  const auto other = holder();
  if (!other) return claim(*wanted_);
  if (other->record.owner == options_.owner && claims_ > 0) return;  // the view has not yet seen who took the id
  if (!may_replace(*other, *wanted_)) return report_clash(*other, *wanted_);
  if (!inherited(wanted_->instance)) log("taking the id over from " + origin_of(other->record));
  claim(*wanted_);
}

void Publisher::claim(const Publication& wanted) {
  end_clash();
  replacements_seen_ = replacements_.count();
  recipes::RegistrationOptions options;
  options.ttl = options_.ttl;
  options.owner = options_.owner;
  options.healthy = false;
  options.on_state = [weak = weak_from_this(), &io = io_, number = ++claims_](recipes::RegistrationState state) {
    asio::post(io, [weak, number, state] {
      if (const auto self = weak.lock(); self && self->claims_ == number) self->state_changed(state);
    });
  };
  registration_ = std::make_unique<recipes::Registration>(client_, options_.name.service, wanted.instance, std::move(options));
  // A Registration writes nothing before one good report. An unhealthy instance drains during that report, so it is never up.
  if (wanted.is_draining || !wanted.is_healthy) set_drain(*registration_, true);
  registration_->report_health(true);
  if (!wanted.is_healthy) {
    registration_->report_health(false);
    set_drain(*registration_, wanted.is_draining);
  }
  registration_->ready([title = options_.name.service + " " + options_.name.id](const Result<void>& stored) {
    if (stored || stored.error().code == Errc::already_exists || stored.error().code == Errc::shutting_down) return;
    log_line(title + ": " + stored.error().message() + "; retrying");
  });
}

void Publisher::state_changed(recipes::RegistrationState state) {
  switch (state) {
    case recipes::RegistrationState::waiting: return log("lease expired; registering again");
    case recipes::RegistrationState::registered: replacements_seen_ = replacements_.count(); return log("registered");
    case recipes::RegistrationState::ended: return;
    case recipes::RegistrationState::replaced:
      if (is_retiring_) return;
      registration_.reset();
      // A restored cluster has the record of whoever held the id at the time of the backup. That is no clash.
      if (wanted_ && replacements_seen_ != replacements_.count()) return claim(*wanted_);
      return claim_or_wait();
  }
}

void Publisher::report_clash(const Holder& holder, const Publication& wanted) {
  recipes::core::ServiceRecord record;
  record.address = wanted.instance.address;
  record.port = wanted.instance.port;
  record.state = wanted.is_healthy ? recipes::core::ServiceState::up : recipes::core::ServiceState::unhealthy;
  record.owner = options_.owner;
  if (clash_ && clash_->record() == record) return;
  if (!clash_) log("id clash: " + origin_of(holder.record) + " has the same id; waiting until it is free. Give each its own id");
  end_clash();
  clash_ = std::make_shared<ClashReport>(io_, client_, options_.name, std::move(record));
  ClashReport::start(clash_, options_.ttl);
}

void Publisher::end_clash() {
  if (clash_) asio::co_spawn(io_, ClashReport::end(std::exchange(clash_, nullptr)), asio::detached);
}

asio::awaitable<void> Publisher::retire(Ptr self, std::chrono::milliseconds leave_after) {
  self->is_retiring_ = true;
  if (self->clash_) {
    co_await ClashReport::end(std::exchange(self->clash_, nullptr));
  }
  if (!self->registration_) co_return;
  if (self->is_registered()) {
    const recipes::Wait wait{drain_timeout, {}};
    (void)co_await recipes::async_drain(*self->registration_, wait, asio::use_awaitable);
    std::error_code ignored;
    asio::steady_timer timer(self->io_, leave_after);
    co_await timer.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  }
  const recipes::Wait wait{removal_timeout, {}};
  const Result<void> removed = co_await recipes::async_deregister(*self->registration_, wait, asio::use_awaitable);
  self->registration_.reset();
  self->log(removed ? "removed" : "cannot deregister; the instance will expire with its lease: " + removed.error().message());
}

asio::awaitable<Result<void>> Publisher::hand_over(Ptr self, LeaseId lease, std::chrono::steady_clock::time_point deadline) {
  if (!self->registration_) co_return Result<void>();
  const auto time_left = [deadline] {
    return std::max(std::chrono::ceil<milliseconds>(deadline - std::chrono::steady_clock::now()), milliseconds(1));
  };
  // A write that is still under way would put the record back on the lease that ends with this process.
  const recipes::Wait wait{time_left(), {}};
  const Result<void> settled = co_await recipes::async_ready(*self->registration_, wait, asio::use_awaitable);
  if (!settled && settled.error().code == Errc::already_exists) co_return Result<void>();
  if (!settled) co_return fail(settled.error());
  const std::string key = key_of(self->options_.name);
  Read read{RangeOp{Keys::one(key)}};
  const auto stored = co_await async_execute<RangeResult>(self->client_, std::move(read), time_left(), asio::use_awaitable);
  if (!stored) co_return fail(stored.error());
  if (stored->kvs.empty()) co_return Result<void>();
  const KeyValue& kv = stored->kvs.front();
  const auto record = recipes::core::service_from_json(kv.value);
  if (!record || record->owner != self->options_.owner) co_return Result<void>();
  Txn txn;
  txn.when(Compare::mod_revision_is(key, kv.mod_revision)).then(PutOp{key, restarting_json(*record), lease});
  Write write{std::move(txn)};
  const auto moved = co_await async_execute<TxnResult>(self->client_, std::move(write), time_left(), asio::use_awaitable);
  if (!moved) co_return fail(moved.error());
  if (!moved->succeeded) co_return fail(Errc::already_exists, key + " changed meanwhile");
  co_return Result<void>();
}

void Publisher::log(const std::string& text) const { log_line(options_.name.service + " " + options_.name.id + ": " + text); }

}  // namespace conclave::discovery
