#include "conclave/locksmith_fleet/registrar.hpp"

#include <utility>

#include "conclave/recipes_core/waiting.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

constexpr Duration write_patience = seconds(10);
constexpr Duration pause_after_failure = milliseconds(500);
/// A former boot's lease ends within its time to live; once more of it if the cluster's leader changes meanwhile.
constexpr int leases_of_former_boot = 2;

std::string text_of(const Presence& presence) { return "host '" + presence.host + "' (boot " + presence.boot + ")"; }

/// The part of a presence that matters to a freeze, or empty if the machine is well. Each change makes a concurrent grant
/// start over, so it leaves out a check's output, which may differ every time. A regression keeps the text that was `stored` first.
std::string health_record(const Presence& presence, const std::string& stored) {
  if (const Presence before = presence_from_json(stored); presence.regressed && before.regressed && !before.on_probation)
    return stored;
  if (presence.healthy && presence.failing.empty() && !presence.regressed && !presence.on_probation) return {};
  Presence health;
  health.healthy = presence.healthy;
  if (!presence.failing.empty()) health.failing = presence.regressed ? presence.failing : "a service failed at its last report";
  health.regressed = presence.regressed;
  if (presence.on_probation) {
    // The record counts only once the presence has expired, and then the machine has regressed.
    health.detail = std::exchange(health.failing, std::string(stopped_reporting));
    health.regressed = health.on_probation = true;
    health.cluster = presence.cluster;
  }
  return to_json(health);
}

}  // namespace

Registrar::Registrar(Group group, KeeperOptions keeper, std::string machine)
    : group_(std::move(group)), keeper_(group_.hub()->keeper(keeper)), ttl_(keeper.ttl), machine_(std::move(machine)) {}

void Registrar::start(std::string former_boot) {
  former_boot_ = std::move(former_boot);
  run(shared_from_this());
}

void Registrar::tell(Presence presence, Revision answered, LastingReport lasting) {
  Presence same = presence;
  same.since = presence_.since;
  if (same == presence_ && answered == answered_ && lasting == lasting_) return;
  if (same != presence_) presence_ = std::move(presence);
  answered_ = answered;
  lasting_ = std::move(lasting);
  dirty_ = true;
  is_stored_ = false;
  changed_.tell();
}

Task<Result<bool>> Registrar::flush(std::shared_ptr<Registrar> self, Call call) {
  while (!self->is_stored_ && !self->has_twin_) {
    Waiting waiting(self->group_.store(), call);
    const Subscription on_announced = self->announced_.add([promise = waiting.promise()] { promise->set(true); });
    Result<bool> announced = co_await waiting.wait();
    if (!announced) co_return fail(announced.error().code, "this machine's report has not reached the cluster");
  }
  co_return true;
}

bool Registrar::is_connected() const {
  const KeptLeasePtr lease = lease_.lock();
  return lease && lease->is_alive();
}

bool Registrar::is_own(const Presence& presence) const {
  const bool is_former = !former_boot_.empty() && presence.boot == former_boot_;
  return (presence.boot == presence_.boot || is_former) && presence.host == presence_.host;
}

Txn Registrar::announcement(LeaseId lease) const {
  Txn txn;
  txn.when(Compare::exists(group_.key("known", machine_)));
  txn.when(written_.is_zero() ? Compare::missing(alive_key()) : Compare::mod_revision_is(alive_key(), written_));
  txn.then(put(alive_key(), to_json(presence_), lease)).then(erase(group_.key("lost", machine_)));
  if (const std::string health = health_record(presence_, stored_health_); health.empty())
    txn.then(erase(group_.key("unhealthy", machine_)));
  else if (health != stored_health_)
    txn.then(put(group_.key("unhealthy", machine_), health));
  if (presence_.on_probation)
    txn.then(put(group_.key("probation", machine_), std::to_string(answered_.value()), lease));
  else
    txn.then(erase(group_.key("probation", machine_))).then(erase(group_.key("ask", machine_)));
  if (lasting_ != stored_lasting_) {
    const std::string trial = group_.key("trial", machine_);
    txn.then(lasting_.trial ? Op(put(trial, to_json(*lasting_.trial))) : Op(erase(trial)));
    if (lasting_.result.run != 0) txn.then(put(group_.key("result", machine_), to_json(lasting_.result)));
    if (lasting_.failure.run != 0) txn.then(group_.failure_of_run(lasting_.failure));
  }
  txn.otherwise(row_of(alive_key()));
  return txn;
}

void Registrar::settle(std::string hindrance) {
  if (hindrance.empty()) other_until_.reset();
  has_twin_ = other_until_ && group_.store().now() >= *other_until_;
  const bool same = is_settled_ && hindrance == hindrance_;
  is_settled_ = true;
  hindrance_ = std::move(hindrance);
  if (!same) settled_.tell();
  announced_.tell();
}

void Registrar::see_other(const Presence& other) {
  const Instant now = group_.store().now();
  const std::string who = text_of(other);
  if (!other_until_ || who != other_) other_until_ = now + ttl_ * leases_of_former_boot;
  other_ = who;
  if (now < *other_until_) return settle(who + " recently used this machine's id; waiting for its lease to expire");
  settle("the machine id '" + machine_ + "' is used twice: by " + who + " and by this " + text_of(presence_) +
         "; give each machine its own /etc/machine-id");
}

Detached Registrar::run(Self self) {
  Store& store = self->group_.store();
  const Call call{Instant::max(), self->stop_};
  while (!self->stop_->raised() && !store.is_closed()) {
    Result<KeptLeasePtr> lease = co_await self->keeper_->lease(call);
    if (lease) {
      self->lease_ = *lease;
      self->stored_health_.clear();  // an operator may have accepted the silence, which deletes the record
      self->stored_lasting_.reset();
      self->dirty_ = true;
      (void)co_await serve(self, *lease);
    }
    (void)co_await pause(store, pause_after_failure, call);
  }
}

/// For good, unless it is already.
Task<Result<bool>> Registrar::make_known(Self self) {
  Store& store = self->group_.store();
  Presence known;
  known.host = self->presence_.host;
  const std::string key = self->group_.key("known", self->machine_);
  Txn txn;
  txn.when(Compare::missing(key)).then(put(key, to_json(known)));
  Call call{store.now() + write_patience, self->stop_};
  Result<Reply> reply = co_await execute(store, write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return true;
}

/// One try. Whether the machine is heard now; if not, another is, or the try is to be made again.
Task<Result<bool>> Registrar::announce(Self self, LeaseId lease) {
  Store& store = self->group_.store();
  self->dirty_ = false;
  Call call{store.now() + write_patience, self->stop_};
  auto writing = execute(store, write_of(self->announcement(lease)), call);
  std::string health = health_record(self->presence_, self->stored_health_);
  self->stored_health_.clear();
  LastingReport lasting = self->lasting_;
  self->stored_lasting_.reset();
  Result<Reply> reply = co_await std::move(writing);
  if (!reply) self->dirty_ = true;
  if (!reply) co_return fail(std::move(reply.error()));
  self->looked_ = reply->header.revision;
  if (succeeded(*reply)) {
    self->written_ = reply->header.revision;
    self->stored_health_ = std::move(health);
    self->stored_lasting_ = std::move(lasting);
    self->is_stored_ = !self->dirty_;
    self->former_boot_.clear();
    self->settle({});
    co_return true;
  }
  self->dirty_ = true;
  auto* txn = std::get_if<TxnResult>(&reply->body);
  if (txn == nullptr) co_return false;  // an answer that was forgotten: the next one tells
  auto row = result_at<RangeResult>(txn->results, 0);
  if (!row) co_return fail(std::move(row.error()));
  const bool is_there = !row->kvs.empty();
  const Revision stands = is_there ? row->kvs.front().mod_revision : Revision{};
  const Presence found = is_there ? presence_from_json(row->kvs.front().value) : Presence{};
  if (is_there && !self->is_own(found)) {
    self->see_other(found);
    co_return false;
  }
  if (std::exchange(self->written_, stands) == stands) {  // so it is the other compare that does not hold
    Result<bool> known = co_await make_known(self);
    if (!known) co_return known;
  }
  co_return true;
}

/// As long as this lease lives.
Task<Result<bool>> Registrar::serve(Self self, KeptLeasePtr lease) {
  Store& store = self->group_.store();
  while (!self->stop_->raised() && lease->is_alive()) {
    if (self->dirty_) {
      Result<bool> announced = co_await announce(self, lease->id());
      if (!announced && announced.error().code == Errc::lease_not_found) lease->declare_lost();
      if (!announced) co_return announced;
      if (*announced) continue;
    }
    // What another writes there, and its end, is news, also when nothing is to be written at the moment.
    const bool soon = self->other_until_ && store.now() < *self->other_until_;
    Waiting waiting(store, Call{soon ? *self->other_until_ : Instant::max(), self->stop_}, lease);
    WatchOptions other;
    other.keys = Keys::one(self->alive_key());
    other.from = self->looked_.next();
    other.keys_only = true;
    waiting.on_events(std::move(other));
    Subscription on_change;
    if (!self->other_until_) on_change = self->changed_.add([promise = waiting.promise()] { promise->set(true); });
    Result<bool> changed = co_await waiting.wait();
    if (!changed && changed.error().code != deadline_passed) co_return changed;
    self->dirty_ = true;
  }
  co_return true;
}

}  // namespace conclave::locksmith::fleet
