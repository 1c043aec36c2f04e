#include "conclave/locksmith_fleet/agent.hpp"

#include <algorithm>

namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {
/// For some reads a group, one after the other.
constexpr Duration look_behind_patience = seconds(60);
}  // namespace

Agent::Agent(Group group, Host& host, AgentOptions options)
    : group_(std::move(group)), host_(host), options_(std::move(options)), life_(options_.life) {
  const KeeperOptions keeper{options_.presence_ttl, "locksmithd of " + options_.machine.host};
  registrar_ = std::make_shared<Registrar>(group_, keeper, options_.machine.machine);
}

Agent::~Agent() { stop(); }

void Agent::start(std::optional<Journal> journal) {
  if (auto zone = host_.zone(options_.zone))
    calendar_.own_zone = std::move(*zone);
  else
    return host_.give_up(zone.error());
  set_safeguards(record_boot(safeguards_, options_.machine.boot));
  if (stop_->raised()) return;
  if (safeguards_.crashes > options_.safeguards.crashes) host_.notify({"failure", "since the reboot: " + safeguards_.regression});
  on_registered_ = registrar_->on_change(if_running<>([](Agent& self) { self.handle(happened::Woken{}); }));
  registrar_->start(journal ? journal->boot : "");
  handle(happened::Began{options_.machine.boot, std::move(journal)});
  follow(shared_from_this());
  follow_requests(shared_from_this());
  poll(shared_from_this());
  monitor(shared_from_this());
}

void Agent::stop() {
  timer_.reset();
  if (leave_queue_) leave_queue_->raise();
  registrar_->stop();
  stop_->raise();
  if (const auto wait = reports_.end_wait) wait->raise();
}

void Agent::look_now() { poll_now_.tell(); }

void Agent::handle(const Event& event) {
  if (stop_->raised() || is_leaving_) return;
  for (const Effect& effect : life_.step(event, now())) {
    carry_out(effect);
    if (stop_->raised()) return;
  }
  update_safeguards();
  if (stop_->raised()) return;
  arm();
  tell();
  // No report is worth waiting for if the machine will not go down anyway.
  const auto wait = reports_.end_wait;
  if (wait && (interrupts_drain(now()) || (needs_.local && !needs_.whole().needed) || (uses_slot() && life_.slot().is_zero())))
    wait->raise();
}

void Agent::carry_out(const Effect& effect) {
  std::visit([this](const auto& what) { act(what); }, effect);
}

// --- What is to be done
// ---------------------------------------------------------------------------------------------------------------

void Agent::act(const todo::Save& what) {
  if (const auto saved = host_.save(encode(what.journal)); !saved) {
    // What comes next must not happen before this is on the disk.
    stop();
    host_.give_up(saved.error());
  }
}

void Agent::act(const todo::Queue& what) {
  Claim claim = options_.machine;
  claim.reason = what.reason;
  claim.priority = what.priority;
  claim.by = "locksmithd";
  claim.members = protected_members(conditions_.cluster);
  if (leave_queue_) leave_queue_->raise();
  leave_queue_ = std::make_shared<Signal>();
  queue(shared_from_this(), std::move(claim), Call{Instant::max(), leave_queue_});
}

void Agent::act(const todo::LeaveQueue&) {
  if (leave_queue_) leave_queue_->raise();
  leave_queue_.reset();
}

void Agent::act(const todo::PreHooks&) {
  activity_.progress.clear();
  is_drain_stopped_ = false;
  ++epoch_;
  host_.check_health(HealthScope::baseline, if_running<Checks>([](Agent& self, const Checks& checks) { self.drain(checks); }));
}

void Agent::drain(const Checks& before) {
  if (is_drain_stopped_) return handle(happened::HooksDone{false, "the drain was cancelled"});
  const HookCall call{.on_probation = safeguards_.on_probation};
  // A baseline also exists if a crash has interrupted this drain, which may have stopped the services.
  set_safeguards(record_baseline(safeguards_, before, call.on_probation || safeguards_.baseline.has_value()));
  if (stop_->raised()) return;
  host_.run_hooks(call, if_running<Done>([](Agent& self, const Done& done) {
                    if (done.service_objects) self.note_objection(done);
                    self.set_retries_drain(done.timed_out && !self.is_drain_stopped_);
                    self.handle(happened::HooksDone{done.ok, done.detail, done.service_objects, done.awaits_reboot});
                  }));
}

void Agent::act(const todo::StopDrain&) {
  is_drain_stopped_ = true;
  host_.stop_drain();
}

void Agent::act(const todo::PostHooks&) {
  const HookCall call{.before = false, .will_retry = safeguards_.retries_drain && life_.journal().boot == options_.machine.boot};
  host_.run_hooks(call, if_running<Done>([call](Agent& self, const Done& done) {
                    if (done.ok) self.set_retries_drain(call.will_retry);
                    self.handle(happened::HooksDone{done.ok, done.detail});
                  }));
}

void Agent::act(const todo::WarnUsers&) {
  host_.warn_users(if_running<bool>([](Agent& self, bool anybody) { self.handle(happened::UsersWarned{anybody}); }));
}

void Agent::act(const todo::Reboot&) {
  host_.reboot(if_running<NoReboot>([](Agent& self, const NoReboot& no) {
    self.handle(happened::RebootFailed{no.why, no.certain});
  }));
}

void Agent::act(const todo::Release& what) {
  if (what.deed == Deed::released) set_safeguards(probation_.begin(safeguards_));
  if (!stop_->raised()) release(shared_from_this(), what);
}

void Agent::act(const todo::Fulfil& what) { fulfil(shared_from_this(), what.wish); }
void Agent::act(const todo::Notify& what) { host_.notify(what); }

// --- Its coroutines
// -----------------------------------------------------------------------------------------------------------------

Detached Agent::queue(Self self, Claim claim, Call call) {
  const auto on_wait = [weak = self->weak_from_this(), stop = call.stop](const std::string& why, bool frozen) {
    const auto agent = weak.lock();
    if (!agent || stop->raised()) return;
    if (frozen && why != agent->activity_.waits_for && why.find(stopped_reporting) != std::string::npos) notify_silence(agent, why);
    agent->activity_.waits_for = why;
    agent->activity_.queue_is_frozen = frozen;
    agent->tell();
  };
  Result<Taken> taken = co_await self->group_.take(std::move(claim), true, on_wait, call);
  self->activity_.waits_for.clear();
  self->activity_.queue_is_frozen = false;
  if (taken && taken->slot && !self->slots_.is_own(*taken->slot, self->life_.journal().token)) {
    if (!call.stop->raised()) self->handle(happened::QueueFailed{"another machine has a slot under this machine's id"});
    co_return;
  }
  if (taken && taken->slot) {
    // Also when the queue was left meanwhile: what is held is used or given back.
    const SlotView& slot = *taken->slot;
    if (!self->slots_.was_released(slot.token))
      self->handle(happened::SlotSeen{slot.token, slot.claim.boot, true, slot.claim.reason});
    co_return;
  }
  if (call.stop->raised()) co_return;
  self->handle(happened::QueueFailed{taken ? taken->why_not : taken.error().message()});
}

/// Until it is known whether another machine has this one's id.
Task<Result<bool>> Agent::await_registration(Self self, Call call) {
  while (!self->registrar_->is_settled()) {
    Waiting waiting(self->group_.store(), call);
    const Subscription on_change = self->registrar_->on_change([promise = waiting.promise()] { promise->set(true); });
    Result<bool> changed = co_await waiting.wait();
    if (!changed) co_return changed;
  }
  co_return true;
}

Detached Agent::fulfil(Self self, Revision wish) {
  self->needs_.fulfilled = wish;
  self->needs_.wish = {};
  while (!self->stop_->raised()) {
    Call call{self->group_.store().now() + seconds(10), self->stop_};
    Result<bool> removed = co_await self->group_.fulfil(self->options_.machine.machine, wish, call);
    if (removed || removed.error().code == Errc::shutting_down) co_return;
    (void)co_await pause(self->group_.store(), self->options_.life.retry_pause, Call{Instant::max(), self->stop_});
  }
}

/// The machine's own need and health, now and then.
Detached Agent::poll(Self self) {
  Store& store = self->group_.store();
  const Call call{Instant::max(), self->stop_};
  while (!self->stop_->raised() && !store.is_closed()) {
    self->host_.check_need(self->if_running<Need>([](Agent& agent, const Need& local) {
      agent.needs_.local = local;
      agent.check_while_waiting();
    }));
    if (self->life_.is_at_rest()) {
      if (self->safeguards_.retries_drain && self->uses_slot()) review_turn(self);
      self->act(todo::CheckHealth{});
      self->poll_instances();
      self->poll_probation();
    }
    Waiting waiting(store, Call{store.now() + self->options_.check_pause, self->stop_});
    const Subscription on_asked = self->poll_now_.add([promise = waiting.promise()] { promise->set(true); });
    (void)co_await waiting.wait();
  }
}

/// The group, whenever something changes in it that concerns this machine.
Detached Agent::follow(Self self) {
  Store& store = self->group_.store();
  const std::string& machine = self->options_.machine.machine;
  while (!self->stop_->raised() && !store.is_closed()) {
    Result<bool> looked_behind = co_await look_behind(self, Call{store.now() + look_behind_patience, self->stop_});
    if (self->stop_->raised()) co_return;
    const Call call{store.now() + self->options_.check_pause, self->stop_};
    Result<GroupView> view = co_await self->group_.look_own(machine, call);
    // Only a machine that is about to reboot needs the whole group, whose health may interrupt its drain.
    const SlotView* const slot = view ? slot_of(*view, machine) : nullptr;
    const bool with_health = slot != nullptr && slot->claim.boot == self->options_.machine.boot;
    if (with_health) {
      view = co_await self->group_.look(call);
    }
    if (self->stop_->raised()) co_return;
    if (!looked_behind) view = fail(std::move(looked_behind.error()));
    if (!view) {
      self->last_read_.trouble = view.error().message();
      self->tell();
      (void)co_await pause(store, self->options_.life.retry_pause, call);
      continue;
    }
    self->seen(*view);
    if (self->stop_->raised()) co_return;
    (void)co_await await_change(self, std::move(*view), with_health);
  }
}

Task<Result<bool>> Agent::await_change(Self self, GroupView view, bool with_health) {
  if (self->stop_->raised()) co_return false;
  Store& store = self->group_.store();
  const std::string& machine = self->options_.machine.machine;
  Waiting waiting(store, Call{store.now() + self->options_.check_pause, self->stop_});
  for (const std::string& key : {self->group_.policy_key(), self->group_.key("machine", machine), self->group_.key("wish", machine)}) {
    WatchOptions options;
    options.keys = Keys::one(key);
    options.from = view.revision.next();
    options.keys_only = true;
    waiting.on_events(std::move(options));
  }
  Watches health;
  if (with_health) health = self->group_.watch_health(waiting, std::move(view), machine);
  Result<bool> changed = co_await waiting.wait();
  co_return changed;
}

// --- What it knows
// ------------------------------------------------------------------------------------------------------------------

void Agent::seen(const GroupView& view) {
  last_read_.trouble = view.broken ? "the group's policy cannot be read: " + *view.broken : "";
  use_policy(view);
  const bool wish_changed = needs_.read_wish(view, options_.machine.machine);
  const Revision before = slots_.seen().token;
  if (const auto news = slots_.read(view, life_)) handle(*news);
  if (needs_.local && (wish_changed || before != slots_.seen().token)) handle(happened::NeedKnown{needs_.whole()});
  if (needs_.local && wish_changed) check_while_waiting();
  handle(happened::Woken{});  // the window may be another
}

void Agent::use_policy(const GroupView& view) {
  last_read_.is_known = true;
  check_cluster_id(view);
  set_group(conditions_, view, host_.wall(), options_.machine.machine);
  last_read_.has_old_spacing = view.policy.spacing.count() > 0 && !view.rests_after_release;
  calendar_.group = view.policy.windows;
  if (auto zone = host_.zone(view.policy.zone)) {
    calendar_.group_zone = std::move(*zone);
  } else {
    conditions_.policy_error = last_read_.trouble = zone.error().message();
  }
}

void Agent::arm() {
  timer_.reset();
  const auto at = life_.wake_at();
  if (!at) return;
  timer_ = std::make_unique<Timer>(group_.store(), *at, if_running<>([](Agent& self) { self.handle(happened::Woken{}); }));
}

void Agent::tell() {
  const Now at = now();
  auto [status, presence] = own_report(life_, at, safeguards_, probation_, activity_);
  presence.host = options_.machine.host;
  presence.boot = options_.machine.boot;
  if (is_leaving_) {
    presence.on_probation = false;
    presence.suspect.clear();
  }
  if (presence.on_probation) presence.cluster = last_read_.cluster.is_zero() ? safeguards_.cluster : last_read_.cluster;
  registrar_->tell(presence, reports_.answered);
  std::string trouble;
  const std::string in_queue = status.cause == Cause::queue ? activity_.waits_for : "";
  for (const std::string& one : {last_read_.trouble, at.connection, at.identity, in_queue, slots_.doubtful_slot(), presence.failing, presence.suspect})
    if (trouble.empty()) trouble = one;
  if (status.detail.ends_with(trouble)) trouble.clear();
  Shown shown{life_.stage(),     status.detail,      life_.need(),         life_.is_healthy(), life_.slot(), at.window_open,
              at.window_changes, std::move(trouble), life_.needs_person(), status.cause,       warnings()};
  shown.failing = std::move(presence.failing);
  shown.regressed = presence.regressed;
  if (shown == shown_) return;
  shown_ = shown;
  host_.show(shown);
}

}  // namespace conclave::locksmith::fleet
