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
    own_zone_ = std::move(*zone);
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
  if (const auto wait = end_report_wait_) wait->raise();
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
  const auto wait = end_report_wait_;
  if (wait && (interrupts_drain(now()) || (local_need_ && !whole_need().needed) || (uses_slot() && life_.slot().is_zero())))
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
  progress_.clear();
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
                    if (done.service_objects) self.conditions_.machine.service = done.detail;
                    self.set_retries_drain(done.timed_out && !self.is_drain_stopped_);
                    self.handle(happened::HooksDone{done.ok, done.detail, done.service_objects});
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
    if (frozen && why != agent->waits_for_ && why.find(stopped_reporting) != std::string::npos) notify_silence(agent, why);
    agent->waits_for_ = why;
    agent->queue_is_frozen_ = frozen;
    agent->tell();
  };
  auto taking = self->group_.take(std::move(claim), true, on_wait, call);
  Result<Taken> taken = co_await std::move(taking);
  self->waits_for_.clear();
  self->queue_is_frozen_ = false;
  if (taken && taken->slot && !self->is_own(*taken->slot)) {
    if (!call.stop->raised()) self->handle(happened::QueueFailed{"another machine has a slot under this machine's id"});
    co_return;
  }
  if (taken && taken->slot) {
    // Also when the queue was left meanwhile: what is held is used or given back.
    const SlotView& slot = *taken->slot;
    if (slot.token > self->released_) self->handle(happened::SlotSeen{slot.token, slot.claim.boot, true, slot.claim.reason});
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
  self->fulfilled_ = std::max(self->fulfilled_, wish);
  self->wish_ = {};
  while (!self->stop_->raised()) {
    Call call{self->group_.store().now() + seconds(10), self->stop_};
    auto removing = self->group_.fulfil(self->options_.machine.machine, wish, call);
    Result<bool> removed = co_await std::move(removing);
    if (removed || removed.error().code == Errc::shutting_down) co_return;
    auto resting = pause(self->group_.store(), self->options_.life.retry_pause, Call{Instant::max(), self->stop_});
    (void)co_await std::move(resting);
  }
}

/// The machine's own need and health, now and then.
Detached Agent::poll(Self self) {
  Store& store = self->group_.store();
  const Call call{Instant::max(), self->stop_};
  while (!self->stop_->raised() && !store.is_closed()) {
    self->host_.check_need(self->if_running<Need>([](Agent& agent, const Need& local) {
      agent.local_need_ = local;
      agent.check_while_waiting();
    }));
    if (self->is_at_rest()) {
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
    auto looking_behind = look_behind(self, Call{store.now() + look_behind_patience, self->stop_});
    Result<bool> looked_behind = co_await std::move(looking_behind);
    if (self->stop_->raised()) co_return;
    const Call call{store.now() + self->options_.check_pause, self->stop_};
    auto looking = self->group_.look_own(machine, call);
    Result<GroupView> view = co_await std::move(looking);
    // Only a machine that is about to reboot needs the whole group, whose health may interrupt its drain.
    const SlotView* const slot = view ? slot_of(*view, machine) : nullptr;
    const bool with_health = slot != nullptr && slot->claim.boot == self->options_.machine.boot;
    if (with_health) {
      auto reading = self->group_.look(call);
      view = co_await std::move(reading);
    }
    if (self->stop_->raised()) co_return;
    if (!looked_behind) view = fail(std::move(looked_behind.error()));
    if (!view) {
      self->trouble_ = view.error().message();
      self->tell();
      auto resting = pause(store, self->options_.life.retry_pause, call);
      (void)co_await std::move(resting);
      continue;
    }
    self->seen(*view);
    if (self->stop_->raised()) co_return;
    auto waiting = await_change(self, std::move(*view), with_health);
    (void)co_await std::move(waiting);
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

Need Agent::need_of(const GroupView& view, const Need& local) const {
  for (const WishView& wish : view.wishes) {
    if (wish.machine != options_.machine.machine || wish.revision <= fulfilled_) continue;
    if (!local.needed) return {true, wish.wish.reason, wish.wish.priority, wish.revision, wish.wish.at};
    Need both = local;  // one reboot does for both
    both.wish = wish.revision;
    return both;
  }
  return local;
}

/// One reboot does for both, the machine's own need and somebody's wish.
Need Agent::whole_need() const {
  if (!local_need_ || (!local_need_->needed && wish_.needed)) return wish_;
  Need both = *local_need_;
  both.wish = wish_.wish;
  return both;
}

void Agent::seen(const GroupView& view) {
  trouble_ = view.broken ? "the group's policy cannot be read: " + *view.broken : "";
  use_policy(view);
  const Need wish = need_of(view, {});
  const bool wish_changed = wish != wish_;
  wish_ = wish;
  const SlotView* const slot = own_slot(view);
  const SlotView* const any = slot_of(view, options_.machine.machine);
  other_slot_ = any == nullptr || is_own(*any)
                    ? ""
                    : "a slot was taken under this machine's id by host '" + any->claim.host + "' (boot " + any->claim.boot +
                          "); if that is this machine's previous name, release the slot with `locksmithctl unlock`";
  const Revision token = slot == nullptr ? Revision{} : slot->token;
  const Revision before = std::exchange(slot_seen_, token);
  slot_members_ = slot == nullptr ? std::vector<std::string>() : slot->claim.members;
  if (slot != nullptr && (token > released_ || (left_behind_ && slot == &left_behind_->slot))) {
    handle(happened::SlotSeen{token, slot->claim.boot, slot->claim.by == "locksmithd", slot->claim.reason});
  } else if (slot == nullptr && !life_.slot().is_zero() && view.revision >= life_.slot()) {
    handle(happened::SlotGone{});
  }
  if (local_need_ && (wish_changed || before != token)) handle(happened::NeedKnown{whole_need()});
  if (local_need_ && wish_changed) check_while_waiting();
  handle(happened::Woken{});  // the window may be another
}

void Agent::use_policy(const GroupView& view) {
  policy_is_known_ = true;
  check_cluster_id(view);
  set_group(conditions_, view, host_.wall(), options_.machine.machine);
  has_old_spacing_ = view.policy.spacing.count() > 0 && !view.rests_after_release;
  group_windows_ = view.policy.windows;
  if (auto zone = host_.zone(view.policy.zone)) {
    group_zone_ = std::move(*zone);
  } else {
    conditions_.policy_error = trouble_ = zone.error().message();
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
  Presence presence;
  presence.host = options_.machine.host;
  presence.boot = options_.machine.boot;
  presence.state =
      std::string(life_.stage() == Stage::idle && options_.life.strategy == Strategy::off ? "off" : name_of(life_.stage()));
  // What is wrong, but not how long it has been right: that would be a write for each look.
  Obstacle status = life_.status(at);
  if (life_.stage() == Stage::queueing && status.cause == Cause::queue && queue_is_frozen_)
    status = {Cause::frozen, "the group is frozen: " + waits_for_};
  if (life_.stage() == Stage::draining && !progress_.empty()) status.detail = progress_;
  if (!slow_report_.empty() && !status.needs_operator) status = {Cause::queue, slow_report_};
  if (!status.detail.starts_with("healthy for ")) presence.detail = status.detail;
  presence.blocked_by = name_of(status.cause);
  presence.needed_since = life_.need().needed ? life_.need().since : 0;
  presence.healthy = life_.is_healthy();
  presence.needs_person = life_.needs_person();
  presence.regressed = !safeguards_.regression.empty();
  presence.failing = presence.regressed ? safeguards_.regression : failing_;
  presence.on_probation = is_observed() && !presence.regressed && !is_leaving_;
  if (presence.on_probation) presence.cluster = cluster_seen_.is_zero() ? safeguards_.cluster : cluster_seen_;
  presence.accepts = true;
  presence.since = at.wall;
  registrar_->tell(presence, answered_);
  std::string trouble;
  const std::string in_queue = status.cause == Cause::queue ? waits_for_ : "";
  for (const std::string& one : {trouble_, at.connection, at.identity, in_queue, doubtful_slot_, presence.failing})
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
