#include "conclave/scheduler/agent.hpp"

#include <algorithm>
#include <utility>

#include "cluster_mark.hpp"
#include "conclave/recipes_core/place.hpp"
#include "conclave/recipes_core/wakener.hpp"
#include "conclave/scheduler_core/file_request.hpp"
#include "mutants.hpp"

namespace conclave::scheduler {

using namespace recipes::core;

namespace {

constexpr Duration write_patience = seconds(5);
constexpr Duration pause_after_failure = milliseconds(200);

}  // namespace

Agent::Agent(HubPtr hub, Keys keys, AgentOptions options, Executor& executor)
    : hub_(std::move(hub)),
      keys_(std::move(keys)),
      options_(std::move(options)),
      executor_(executor),
      keeper_(hub_->keeper({options_.ttl, "agent " + options_.name})),
      view_(std::make_shared<View>(hub_->store(), keys_.assignments(options_.name))) {
  options_.record.incarnation = std::to_string(store().random());
  options_.record.since_ms = store().wall_millis();
  options_.record.labels.try_emplace("host", options_.record.host.empty() ? options_.name : options_.record.host);
}

void Agent::start() {
  executor_.listen([weak = weak_from_this()](const RunId& run, const RunState& end) {
    const auto self = weak.lock();
    if (!self) return;
    const auto found = self->held_.find(run.job);
    if (found == self->held_.end() || found->second->run != run) return;  // whoever takes it over asks for its state
    found->second->end = end;
    found->second->changed.tell();
  });
  on_view_ = view_->on_change([weak = weak_from_this()](const MirrorChange&) {
    if (const auto self = weak.lock()) self->reconcile();
  });
  view_->start();
  if (options_.record.answers) {
    asks_ = std::make_shared<View>(store(), keys_.asks(options_.name));
    on_asks_ = asks_->on_change([weak = weak_from_this()](const MirrorChange& change) {
      const auto self = weak.lock();
      for (const KeyChange& key : change.keys)
        if (self && key.after) serve_file(self, *key.after);
    });
    asks_->start();
  }
  run(shared_from_this());
}

void Agent::stop() {
  stop_->raise();
  view_->stop();
  on_view_.end();
  if (asks_) asks_->stop();
}

void Agent::on_cluster_replaced() {
  // The new cluster may have the key of an earlier process of this name, and assignments that were reported since.
  first_ = true;
  ended_.clear();
  for (const RunId& run : executor_.runs()) executor_.stop(run);
}

AgentRecord Agent::wanted() const {
  AgentRecord record = options_.record;
  record.last_resort = postponed_since_ && store().now() - *postponed_since_ >= options_.last_resort_after;
  record.reboots = reboots_ || (postponed_since_ && !record.last_resort);
  record.leaving = leaving_ || record.reboots;
  return record;
}

void Agent::log(const std::string& line) const {
  if (options_.log) options_.log(line);
}

void Agent::drain_for_reboot(bool drains) {
  if (std::exchange(reboots_, drains) == drains) return;
  log(drains ? "drained for a reboot of this machine: starting no new jobs" : "the drain for a reboot has ended");
  if (session_) publish(shared_from_this(), session_);
}

void Agent::set_reboot_postponed(bool is_postponed) {
  if (postponed_since_.has_value() == is_postponed) return;
  postponed_since_ = is_postponed ? std::optional(store().now()) : std::nullopt;
  log(is_postponed ? "running jobs have postponed the reboot: new jobs stay away until locksmithd has rebooted this machine"
                   : "the reboot is no longer postponed");
  if (session_) publish(shared_from_this(), session_);
}

void Agent::set_needs_reboot(bool needs) {
  if (std::exchange(options_.record.needs_reboot, needs) == needs) return;
  log(needs ? "this machine needs a reboot: new jobs prefer other machines" : "this machine no longer needs a reboot");
  if (session_) publish(shared_from_this(), session_);
}

void Agent::set_unhealthy(bool is_unhealthy) {
  if (std::exchange(options_.record.unhealthy, is_unhealthy) == is_unhealthy) return;
  log(is_unhealthy ? "this machine has not passed locksmithd's health checks: new jobs prefer other machines"
                   : "this machine no longer counts as unhealthy");
  if (session_) publish(shared_from_this(), session_);
}

/// Brings the agent's key up to date. serve() calls this regularly, so a write that fails is repeated.
Detached Agent::publish(Self self, SessionPtr session) {
  const std::string value = to_json(self->wanted());
  if (value == session->stored || self->leaving_ || self->is_over() || std::exchange(session->is_publishing, true)) co_return;
  Txn put = self->put_wanted(session->lease->id());
  const Result<Reply> done = co_await execute(self->store(), Write{std::move(put), {session->guard}},
                                              Call{self->store().now() + write_patience, self->stop_});
  session->stored = done ? value : std::string();
  session->is_publishing = false;
  if (done) publish(self, session);  // the record may have changed meanwhile
}

Detached Agent::run(Self self) {
  const Call call{Instant::max(), self->stop_};
  while (!self->stop_->raised() && !self->store().is_closed() && !self->replaced_) {
    Result<SessionPtr> session = co_await enroll(self);
    if (session) {
      ++self->counts_.sessions;
      self->session_ = *session;
      (void)co_await serve(self, *session);
      self->session_.reset();
      self->moved_.tell();
    }
    if (self->stop_->raised()) co_return;
    (void)co_await pause(self->store(), pause_after_failure, call);
  }
}

/// Hangs the agent's key on a new lease. A process that begins takes the name from whoever had it; one that lost its lease takes it
/// again only if nobody else did.
Task<Result<Agent::SessionPtr>> Agent::enroll(Self self) {
  Store& store = self->store();
  Call call{store.now() + write_patience, std::make_shared<Signal>()};
  const Subscription on_stop = self->stop_->on_raise([stop = call.stop] { stop->raise(); });
  Result<KeptLeasePtr> lease = co_await self->keeper_->lease(call);
  if (!lease) co_return fail(std::move(lease.error()));
  self->keeper_->retire(*lease);  // this session's alone
  const std::string key = self->keys_.agent(self->options_.name);
  Txn txn = self->put_wanted((*lease)->id());
  if (!self->first_) txn.when(Compare::missing(key));
  // The leader times an absence by the key under gone/, so that key must not survive a registration.
  txn.then(DeleteOp{conclave::Keys::one(self->keys_.gone(self->options_.name)), false}).otherwise(row_of(key));
  Result<Reply> done = co_await execute(store, Write{std::move(txn), {}}, call);
  if (!done) co_return fail(std::move(done.error()));
  Result<Reply> read = co_await execute(store, newest(row_of(key)), call);
  if (!read) co_return fail(std::move(read.error()));
  const auto* range = std::get_if<RangeResult>(&read->body);
  if (range == nullptr || range->kvs.empty())
    co_return fail(Errc::unknown_outcome, "the agent's key is missing after registration");
  const KeyValue& kv = range->kvs.front();
  if (kv.lease != (*lease)->id()) {
    const auto other = agent_from_json(kv.value);
    // Its own key of a lease that ends soon, or another process's.
    self->replaced_ = !other || other->incarnation != self->options_.record.incarnation;
    co_return fail(Errc::already_exists, "another agent is registered under this name");
  }
  Result<bool> marked = co_await mark_cluster(store, self->keys_, call);
  // A cluster that was replaced and still has its id was rolled back.
  if (marked && self->first_ && self->last_registration_.cluster == read->header.cluster)
    marked = co_await mark_rollback(store, self->keys_, self->last_registration_.at_ms, call);
  if (!marked) co_return fail(std::move(marked.error()));
  Result<bool> remembered = co_await remember(self, call);
  if (!remembered) co_return fail(std::move(remembered.error()));
  self->first_ = false;
  self->last_registration_ = {read->header.cluster, store.wall_millis()};
  auto session = std::make_shared<Session>();
  session->lease = *lease;
  session->guard = {(*lease)->id(), key, kv.create_revision};
  session->registered = read->header.revision;
  session->since = store.now();
  session->stored = kv.value;
  co_return session;
}

/// Somebody else put the agent's key, or removed it.
void Agent::heard(const WatchNotice& notice, const SessionPtr& session) {
  const auto* events = std::get_if<WatchEvents>(&notice);
  if (events == nullptr) return;
  for (const Event& event : events->events) {
    if (event.kind == EventKind::put && event.kv.lease == session->lease->id()) continue;
    const auto other = event.kind == EventKind::put ? agent_from_json(event.kv.value) : std::nullopt;
    if (event.kind == EventKind::put) replaced_ = !other || other->incarnation != options_.record.incarnation;
    session->lease->declare_lost();
  }
}

/// How often earlier processes of this name were refused. They are replaced by now: none of them can add to it any more.
Task<Result<bool>> Agent::remember(Self self, Call call) {
  if (self->refused_before_) co_return true;
  Result<Reply> read = co_await execute(self->store(), newest(row_of(self->keys_.refused(self->options_.name))), std::move(call));
  if (!read) co_return fail(std::move(read.error()));
  const auto* range = std::get_if<RangeResult>(&read->body);
  const auto before = range != nullptr && !range->kvs.empty() ? refused_from_json(range->kvs.front().value) : std::nullopt;
  self->refused_before_ = before ? before->reports : 0;
  co_return true;
}

/// Shows others how often it was refused, again until it is said or the session ends. What is not said then is said in the next.
Detached Agent::announce(Self self) {
  if (std::exchange(self->announcing_, true)) co_return;
  while (const SessionPtr session = self->session_) {
    if (self->announced_ == self->counts_.refused || !session->lease->is_alive() || self->is_over()) break;
    Result<bool> told = co_await tell_refused(self, session, Call{self->store().now() + write_patience, self->stop_});
    if (told) continue;
    if (told.error().code == Errc::fenced) break;
    (void)co_await pause(self->store(), pause_after_failure, Call{Instant::max(), self->stop_});
  }
  self->announcing_ = false;
}

/// The guard makes this process the only one that writes the number; so it is put as a whole, and saying it twice does no harm.
Task<Result<bool>> Agent::tell_refused(Self self, SessionPtr session, Call call) {
  const std::uint64_t refused = self->counts_.refused;
  PutOp put;
  put.key = self->keys_.refused(self->options_.name);
  put.value = to_json(RefusedRecord{self->refused_before_.value_or(0) + refused, self->store().wall_millis()});
  Result<Reply> done = co_await execute(self->store(), Write{std::move(put), {session->guard}}, std::move(call));
  if (!done) co_return fail(std::move(done.error()));
  self->announced_ = refused;
  co_return true;
}

/// What runs may go on until a third of a TTL before the lease can end, and dies then by itself.
void Agent::keep_fence(const Session& session) {
  const Duration margin = mutants::outlive_the_lease ? -Duration(options_.ttl) : Duration(options_.ttl) / 3;
  if (session.lease->is_alive()) executor_.live_until(session.lease->until() - margin);
}

Task<Result<bool>> Agent::serve(Self self, SessionPtr session) {
  Store& store = self->store();
  WatchOptions own;
  own.keys = conclave::Keys::one(session->guard.key);
  own.from = session->registered.next();
  const WatchHold watch(store, store.watch(std::move(own), [weak = self->weak_from_this(), session](const WatchNotice& notice) {
    if (const auto agent = weak.lock()) agent->heard(notice, session);
  }));
  self->keep_fence(*session);
  self->moved_.tell();
  announce(self);
  self->reconcile();
  while (session->lease->is_alive() && !self->stop_->raised() && !store.is_closed() && !self->replaced_) {
    self->keep_fence(*session);
    publish(self, session);
    Wakener wakener(store, store.now() + Duration(self->options_.ttl) / 20);
    const Subscription on_lost = session->lease->lost().on_raise(wakener.wake());
    const Subscription on_stop = self->stop_->on_raise(wakener.wake());
    if (session->lease->lost().raised()) break;
    co_await wakener.woken();
  }
  // What still runs would die by itself; sooner is better.
  if (self->stop_->raised() || store.is_closed()) co_return true;
  ++self->counts_.fenced;
  self->log("the agent lost its lease; it stops its jobs, except those that outlive an outage");
  for (const RunId& run : self->executor_.runs())
    if (self->replaced_ || self->executor_.outlives_by(run) == milliseconds(0)) self->executor_.stop(run);
  co_return true;
}

/// The assignments as the view has them: new ones are taken care of, each by a coroutine of its own.
void Agent::reconcile() {
  if (!view_->confirmed_at()) return;
  const MirrorState state = view_->mirror().state();
  const std::string prefix = keys_.assignments(options_.name);
  look_at_held(state);
  std::erase_if(ended_, [&](const auto& entry) {
    const auto row = state.keys->find(prefix + entry.first);
    return row == state.keys->end() || row->second.create_revision != entry.second;
  });
  if (!session_ || !session_->lease->is_alive() || is_over()) return;
  forget_strays(state);
  for (const auto& [key, kv] : *state.keys) {
    const std::string job = key.substr(prefix.size());
    const auto record = assign_from_json(kv.value);
    const auto ended = ended_.find(job);
    if (!record || held_.contains(job) || (ended != ended_.end() && ended->second == kv.create_revision)) continue;
    auto held = std::make_shared<Held>();
    held->seat = {options_.name, job, kv.create_revision, record->job, kv.create_revision};
    held->run = {job, record->job.epoch};
    held->stop = record->stop;
    held->reason = record->reason;
    held_[job] = held;
    handle(shared_from_this(), session_, held);
  }
}

/// What became of the assignments that are taken care of.
void Agent::look_at_held(const MirrorState& state) {
  const auto all = held_;  // who is told may end
  for (const auto& [job, held] : all) {
    const auto row = state.keys->find(keys_.assignments(options_.name) + job);
    const bool same = row != state.keys->end() && row->second.create_revision == held->seat.created;
    const auto record = same ? assign_from_json(row->second.value) : std::nullopt;
    held->there = record.has_value();
    if (record && held->stop == Stop::none) {
      held->stop = record->stop;
      held->reason = record->reason;
    }
    if (!record || record->stop != Stop::none) held->changed.tell();
  }
}

/// What runs here and is not assigned here any more.
void Agent::forget_strays(const MirrorState& state) {
  for (const RunId& run : executor_.runs()) {
    if (held_.contains(run.job)) continue;
    const auto row = state.keys->find(keys_.assignments(options_.name) + run.job);
    const auto record = row == state.keys->end() ? std::nullopt : assign_from_json(row->second.value);
    if (!record || record->job.epoch != run.epoch) executor_.forget(run);
  }
}

void Agent::give_back_all() {
  const auto all = held_;
  for (const auto& [job, held] : all) {
    if (held->stop == Stop::none) held->reason = "the agent is shutting down";
    if (held->stop == Stop::none) held->stop = Stop::give_back;
    held->changed.tell();
  }
  // Runs of an earlier process are not held until the cluster has been reached.
  for (const RunId& run : executor_.runs()) executor_.stop(run);
}

bool Agent::holds_work_here() const {
  return std::ranges::any_of(held_, [](const auto& entry) { return !entry.second->is_elsewhere; });
}

Task<Result<bool>> Agent::leave_in_order(Self self, Duration within, Call call) {
  self->leaving_ = true;
  const Instant until = self->store().now() + within;
  // Before the write, which may hang: the jobs' orderly end must not depend on the cluster.
  if (within <= Duration::zero()) self->give_back_all();
  if (const SessionPtr session = self->session_) {
    Txn put = self->put_wanted(session->lease->id());
    (void)co_await execute(self->store(), Write{std::move(put), {session->guard}},
                           Call{std::min(call.deadline, self->store().now() + write_patience), call.stop});
  }
  bool given_back = false;
  while (self->holds_work_here() && self->session_ && self->store().now() < call.deadline && !self->is_over() &&
         !call.stop->raised()) {
    const bool is_time = self->store().now() >= until;
    if (is_time && !std::exchange(given_back, true)) self->give_back_all();
    Wakener wakener(self->store(), is_time ? call.deadline : std::min(until, call.deadline));
    const Subscription on_move = self->moved_.add(wakener.wake());
    const Subscription on_stop = call.stop->on_raise(wakener.wake());
    if (self->holds_work_here()) co_await wakener.woken();
  }
  if (!given_back) self->give_back_all();
  const bool all_told = !self->holds_work_here() && self->executor_.runs().empty();
  const SessionPtr session = self->session_;
  if (session && self->announced_ != self->counts_.refused) {
    (void)co_await tell_refused(self, session, call);
  }
  self->left_ = session;
  self->stop();
  // A run that was not reported may still be ending, and the lease keeps others from starting its job.
  if (!session || !all_told) co_return all_told;
  session->lease->declare_lost();  // the client must not trust a lease that the servers may have ended
  Result<Reply> revoked = co_await execute(self->store(), Write{Write::LeaseRevoke{session->lease->id()}, {}}, call);
  co_return revoked.has_value();
}

/// Replaces the request by its response. The response is on the requester's lease, so it goes away if nobody reads it. The compare
/// keeps a request from being served twice.
Detached Agent::serve_file(Self self, KeyValue stored) {
  const auto request = file_request_from_json(stored.value);
  const std::string prefix = self->keys_.asks(self->options_.name);
  Result<OutputPiece> piece = fail(Errc::malformed, "the agent received a malformed file request");
  if (request) piece = self->executor_.read({request->job, request->epoch}, request->file, request->from, request->most);
  PutOp put{self->keys_.answer(stored.key.substr(prefix.size())), encode_file_response(piece), stored.lease};
  Txn txn;
  txn.when(Compare::create_revision_is(stored.key, stored.create_revision));
  txn.then(std::move(put)).then(DeleteOp{conclave::Keys::one(stored.key), false});
  (void)co_await execute(self->store(), Write{std::move(txn), {}}, Call{self->store().now() + write_patience, self->stop_});
}

Task<Result<bool>> Agent::step_aside_in_order(Self self, milliseconds away, Call call) {
  self->leaving_ = true;
  const SessionPtr session = self->left_ = self->session_;
  // Stop first: a report in flight while the key moves to the new lease would be rejected, and its run forgotten.
  self->stop();
  if (!session) co_return false;
  Store& store = self->store();
  const Instant requested = store.now();
  auto lease = co_await execute<LeaseGranted>(
      store, Write{Write::LeaseGrant{{}, away, "agent " + self->options_.name, "steps aside"}, {}}, call);
  if (!lease) co_return fail(std::move(lease.error()));
  const Instant until = requested + Duration(std::min(away, lease->ttl)) - Duration(self->options_.ttl) / 3;
  // A successor on another machine cannot see these runs. This key makes it wait until they have ended.
  PutOp aside;
  aside.key = self->keys_.aside(self->options_.name);
  aside.lease = lease->id;
  Txn txn = self->put_wanted(lease->id);
  txn.then(std::move(aside));
  Result<Reply> moved = co_await execute(store, Write{std::move(txn), {session->guard}}, call);
  if (!moved) co_return fail(std::move(moved.error()));
  self->executor_.live_until(until);
  co_return true;
}

}  // namespace conclave::scheduler
