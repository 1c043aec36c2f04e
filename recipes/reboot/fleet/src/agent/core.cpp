#include "agent/core.hpp"

#include <algorithm>

#include "mutants.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

/// For some reads a group, one after the other.
constexpr Duration search_timeout = seconds(60);
constexpr Duration drain_poll_interval = seconds(2);
constexpr Duration sign_off_timeout = seconds(2);

template <class... Cases>
struct EffectCases : Cases... {
  using Cases::operator()...;
};

}  // namespace

Agent::Agent(Group group, Host& host, AgentOptions options)
    : core_(std::make_shared<AgentCore>(std::move(group), host, std::move(options))) {}
void Agent::start(std::optional<Journal> journal) { core_->start(std::move(journal)); }
void Agent::leave(std::function<void()> done) { core_->leave(std::move(done)); }
void Agent::stop() { core_->stop(); }
void Agent::look_now() { core_->poll_now.tell(); }
void Agent::on_cluster_replaced() { core_->conditions.pause_if_rolled_back(); }
const Life& Agent::life() const { return core_->life; }

AgentCore::AgentCore(Group own_group, Host& own_host, AgentOptions own_options)
    : group(std::move(own_group)),
      host(own_host),
      options(std::move(own_options)),
      registrar(std::make_shared<Registrar>(group, KeeperOptions{options.presence_ttl, "locksmithd of " + options.machine.host},
                                            machine())) {}

void AgentCore::start(std::optional<Journal> journal) {
  if (const auto loaded = conditions.load_zone(); !loaded) return host.give_up(loaded.error());
  Safeguards booted = record_boot(safeguards, boot());
  booted.change = interrupt_change(std::move(booted.change));
  set_safeguards(std::move(booted));
  if (is_stopped()) return;
  if (safeguards.crashes > options.safeguards.crashes) health.notify_regression();
  on_registered_ = registrar->on_change(if_running([this] { handle(happened::Woken{}); }));
  registrar->start(journal ? journal->boot : "");
  handle(happened::Began{boot(), std::move(journal)});
  follow();
  health.follow_requests();
  actions.follow();
  poll();
  monitor();
}

Detached AgentCore::leave(std::function<void()> done) {
  const auto kept = keep();
  is_leaving = true;
  update_safeguards();
  if (!is_stopped() && safeguards.on_probation) {
    status.tell();
    (void)co_await Registrar::flush(registrar, within(sign_off_timeout));
  }
  stop();
  done();
}

void AgentCore::stop() {
  timer_.reset();
  slots.leave_queue();
  registrar->stop();
  stopped->raise();
  reports.end_wait();
}

void AgentCore::handle(const Event& event) {
  if (is_stopped() || is_leaving) return;
  for (const Effect& effect : life.step(event, conditions.now())) {
    carry_out(effect);
    if (is_stopped()) return;
  }
  if (!life.has_acted()) needs.follows_action.reset();
  update_safeguards();
  if (is_stopped()) return;
  timer_.reset();
  if (const auto at = life.wake_at())
    timer_ = std::make_unique<Timer>(store(), *at, if_running([this] { handle(happened::Woken{}); }));
  status.tell();
  reports.review_wait();
  actions.review_need();
}

void AgentCore::carry_out(const Effect& effect) {
  const EffectCases cases{
      [this](const todo::Save& what) {
        const auto saved = host.save(encode(what.journal));
        if (saved) return;
        stop();  // what comes next must not happen before this is on the disk
        host.give_up(saved.error());
      },
      [this](const todo::Queue& what) { slots.queue(what); },
      [this](const todo::LeaveQueue&) { slots.leave_queue(); },
      [this](const todo::Look&) { look(); },
      [this](const todo::PreHooks&) { drainer.drain(); },
      [this](const todo::StopDrain&) { drainer.stop_drain(); },
      [this](const todo::PostHooks&) { drainer.undrain(); },
      [this](const todo::WarnUsers&) {
        host.warn_users(if_running([this](bool anybody) { handle(happened::UsersWarned{anybody}); }));
      },
      [this](const todo::Reboot&) {
        host.reboot(if_running([this](const NoReboot& no) { handle(happened::RebootFailed{no.why, no.certain}); }));
      },
      [this](const todo::Act& what) { actions.run(what.action); },
      [this](const todo::CheckHealth& what) { health.check(what); },
      [this](const todo::Release& what) {
        if (what.deed == Deed::released) health.begin_probation_and_trial();
        if (!is_stopped()) slots.release(what);
      },
      [this](const todo::Fulfil& what) { slots.fulfil(what.wish); },
      [this](const todo::Notify& what) { host.notify(what); },
  };
  std::visit(cases, effect);
}

/// The slow checks come first, so that the quick ones are fresh when the machine acts on them.
void AgentCore::look() {
  // Before a second use of the slot. The first has not proved itself, and this attempt may end without any release.
  if (life.is_recovering()) health.begin_probation();
  if (is_stopped()) return;
  const bool has_cluster = conditions.uses_slot() || registrar->is_connected();
  if (has_cluster && !life.has_used_slot() && life.stage() != Stage::rebooting && !mutants::trust_old_report)
    reports.gather();
  else
    conditions.look({});
}

void AgentCore::set_safeguards(Safeguards changed) {
  if (changed == safeguards || is_stopped()) return;
  safeguards = std::move(changed);
  if (const auto saved = host.save_safeguards(safeguards); !saved) {
    stop();
    host.give_up(saved.error());
  }
}

void AgentCore::update_safeguards() {
  set_safeguards(follow_stage(safeguards, life, is_leaving ? "" : boot(), conditions.is_held()));
}

Detached AgentCore::follow() {
  const auto kept = keep();
  while (!is_stopped() && !store().is_closed()) {
    Result<bool> searched = co_await slots.search(within(search_timeout));
    if (is_stopped()) co_return;
    const Call call = within(options.check_pause);
    Result<GroupView> view = co_await group.look_own(machine(), call);
    // Only a machine that is about to go down needs the whole group, whose health may interrupt its drain.
    const SlotView* const slot = view ? slots.own_slot(*view) : nullptr;
    const bool with_health = slot != nullptr && slot->claim.boot == boot();
    if (with_health) view = co_await group.look(call);
    if (is_stopped()) co_return;
    if (!searched) view = fail(std::move(searched.error()));
    if (!view) {
      conditions.note_trouble(view.error().message());
      status.tell();
      (void)co_await pause(store(), options.life.retry_pause, call);
      continue;
    }
    conditions.use(*view);
    const bool wish_changed = needs.read_wish(*view, machine());
    const bool slot_changed = slots.read(*view);
    if (needs.local && (wish_changed || slot_changed)) handle(happened::NeedKnown{need()});
    if (needs.local && wish_changed) conditions.check_while_waiting();
    handle(happened::Woken{});  // the window may be another
    (void)co_await await_change(std::move(*view), with_health);
  }
}

Task<Result<bool>> AgentCore::await_change(GroupView view, bool with_health) {
  if (is_stopped()) co_return false;
  Waiting waiting(store(), within(options.check_pause));
  std::vector<std::string> keys{group.policy_key(), group.key("machine", machine()), group.key("wish", machine())};
  if (const SlotView* const slot = slot_of(view, machine())) keys.push_back(slot->key);  // an operator may take it over
  for (const std::string& key : keys) waiting.on_events({.keys = Keys::one(key), .from = view.revision.next(), .keys_only = true});
  Watches watches;
  if (with_health) watches = group.watch_health(waiting, std::move(view), machine());
  co_return co_await waiting.wait();
}

Detached AgentCore::poll() {
  const auto kept = keep();
  while (!is_stopped() && !store().is_closed()) {
    conditions.check_need();
    if (life.is_at_rest()) {
      drainer.review_turn();
      health.check({});
      health.poll_instances();
      health.poll_probation();
    }
    Waiting waiting(store(), within(options.check_pause));
    const Subscription on_asked = poll_now.add([promise = waiting.promise()] { promise->set(true); });
    (void)co_await waiting.wait();
  }
}

Detached AgentCore::monitor() {
  const auto kept = keep();
  const Duration health_pause = options.life.health_pause;
  const Duration interval = std::min({drain_poll_interval, health_pause, options.check_pause});
  std::optional<Instant> last_slow;
  while (!is_stopped() && !store().is_closed()) {
    // Another machine may be drained while it waits for the outcome of a failure here.
    const bool hurries = health.probation().failures().is_in_doubt() && safeguards.regression.empty();
    const Duration slow_interval = hurries ? std::min(health_pause, options.life.retry_pause) : health_pause;
    const bool is_slow_due = !last_slow || store().now() + interval > *last_slow + slow_interval;
    if (is_slow_due) last_slow = store().now();
    if (life.is_preparing()) conditions.poll_during_drain(is_slow_due);
    if (life.is_preparing() || life.stage() == Stage::acting) {
      activity.progress = host.drain_progress();
      status.tell();
    } else if (is_slow_due && life.is_at_rest()) {
      if (life.doubts_health()) health.check({});
      conditions.poll_objection();
      if (safeguards.on_probation || !activity.failing.empty()) health.poll_instances();
    }
    if (is_slow_due && (life.is_at_rest() || life.is_recovering())) drainer.review_retry();
    if (is_slow_due) health.poll_probation();
    (void)co_await pause(store(), interval, until_stop());
  }
}

}  // namespace conclave::locksmith::fleet
