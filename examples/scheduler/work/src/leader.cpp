#include "conclave/scheduler/leader.hpp"

#include <algorithm>
#include <utility>

#include "cluster_mark.hpp"
#include "conclave/recipes_core/wakener.hpp"

namespace conclave::scheduler {

using namespace recipes::core;

namespace {

constexpr Duration leader_write_patience = seconds(5);
constexpr Duration leader_pause_after_failure = milliseconds(200);

struct PlannedWrite {
  Write write;
  bool assigns = false;
  std::vector<std::string> log;  ///< logged if the write takes effect
};

/// The writes of one round, under way together.
struct Round {
  std::size_t open = 0;
  Revision newest;
  bool fenced = false;
  bool unknown = false;
  std::uint64_t conflicts = 0;
  Promise<bool> done;

  void answered(const Result<Reply>& reply) {
    if (reply) {
      newest = std::max(newest, reply->header.revision);
      if (const auto held = txn_succeeded(*reply); held && !*held) ++conflicts;
    } else {
      fenced = fenced || reply.error().code == Errc::fenced;
      unknown = true;
    }
    if (--open == 0) done.set(true);
  }
};

}  // namespace

Scheduler::Scheduler(HubPtr hub, Keys keys, LeaderOptions options)
    : hub_(std::move(hub)),
      keys_(std::move(keys)),
      options_(std::move(options)),
      view_(std::make_shared<View>(hub_->store(), keys_.directory())) {}

void Scheduler::start() {
  on_view_ = view_->on_change([weak = weak_from_this()](const MirrorChange& change) {
    if (const auto self = weak.lock()) self->take(change);
  });
  view_->start();
  run(shared_from_this());
}

void Scheduler::stop() {
  stop_->raise();
  view_->stop();
}

void Scheduler::take(const MirrorChange& change) {
  for (const KeyChange& key : change.keys) {
    const AnyKey parsed = keys_.parse(key.key);
    if (const auto* const agent = std::get_if<AgentKey>(&parsed); agent != nullptr && place_) {
      const auto known = picture_.agents.find(agent->agent);
      if (!key.after && known != picture_.agents.end() && known->second.record.leaving)
        clean_exits_.insert(agent->agent);
      else
        clean_exits_.erase(agent->agent);
    }
    std::optional<Row> row;
    if (key.after) row = Row{key.after->value, key.after->create_revision, key.after->mod_revision, key.after->lease};
    picture_.apply(keys_, key.key, row);
  }
  if (!std::exchange(dirty_, true)) noticed_ = store().now();
  changed_.tell();
}

Detached Scheduler::run(Self self) {
  const Election election(self->hub_, self->options_.keeper, self->keys_.election(), "scheduler");
  const Call call{Instant::max(), self->stop_};
  while (!self->stop_->raised() && !self->store().is_closed()) {
    Result<PlacePtr> place = co_await election.campaign(self->options_.keeper.owner, call);
    if (place) {
      ++self->counts_.leaderships;
      self->place_ = *place;
      (void)co_await lead(self, *place);
      self->place_.reset();
      self->clean_exits_.clear();
      (void)co_await Place::leave(*place, Call{self->store().now() + leader_write_patience, std::make_shared<Signal>()});
      place = PlacePtr();
    }
    if (self->stop_->raised()) co_return;
    (void)co_await pause(self->store(), leader_pause_after_failure, call);
  }
}

/// Until the leadership is lost or given up. The picture has everything that leaders before wrote: their guards failed from the
/// moment on in which this one came, and the view was brought up to date after it.
Task<Result<bool>> Scheduler::lead(Self self, PlacePtr place) {
  Result<bool> begun = co_await mark_cluster(self->store(), self->keys_, Call{self->store().now() + leader_write_patience, self->stop_});
  if (begun) begun = co_await catch_up(self, place, Revision());
  if (!begun) co_return begun;
  if (self->picture_.restore.waits() && self->options_.log) self->options_.log("jobs and schedules are on hold: " + std::string(restore_wait_reason));
  Planner planner(self->options_.settings, self->store().now(), self->store().random(), self->options_.zones);
  while (place->is_kept() && !self->stop_->raised() && !self->store().is_closed()) {
    const Instant since = std::exchange(self->dirty_, false) ? self->noticed_ : self->store().now();
    for (const std::string& agent : std::exchange(self->clean_exits_, {})) planner.note_clean_exit(agent);
    std::vector<Decision> decisions = planner.plan(self->picture_, self->store().now(), self->store().wall_millis());
    ++self->counts_.rounds;
    if (decisions.empty()) {
      (void)co_await await_work(self, place, planner.wake_at());
      continue;
    }
    Result<bool> acted = co_await carry_out(self, place, std::move(decisions), since);
    if (!acted) co_return acted;
  }
  co_return true;
}

Task<Result<bool>> Scheduler::carry_out(Self self, PlacePtr place, std::vector<Decision> decisions, Instant since) {
  const auto round = std::make_shared<Round>();
  Call call{self->store().now() + leader_write_patience, std::make_shared<Signal>()};
  const Subscription on_lost = place->lease()->lost().on_raise([stop = call.stop] { stop->raise(); });
  if (!place->is_kept()) co_return fail(lease_lost);
  std::vector<PlannedWrite> writes;
  for (const Decision& decision : decisions) {
    auto write = write_of(decision, self->picture_, self->keys_, place->guard(), self->store().wall_millis());
    if (!write) continue;
    self->count(decision);
    PlannedWrite& planned = writes.emplace_back();
    planned.write = std::move(*write);
    planned.assigns = std::holds_alternative<Assign>(decision);
    if (const auto* const change = std::get_if<ScheduleChange>(&decision); change != nullptr && self->options_.log)
      planned.log = change->log;
  }
  if (writes.empty()) {
    (void)co_await pause(self->store(), leader_pause_after_failure, call);
    co_return true;
  }
  round->open = writes.size();
  for (PlannedWrite& planned : writes)
    recipes::core::start(execute(self->store(), std::move(planned.write), call),
                         [self, round, since, assigns = planned.assigns, log = std::move(planned.log)](const Result<Reply>& reply) {
                           const bool took_effect = reply && txn_succeeded(*reply).value_or(false);
                           if (took_effect && assigns && self->options_.on_assigned)
                             self->options_.on_assigned(self->store().now() - since);
                           for (const std::string& line : log)
                             if (took_effect) self->options_.log(line);
                           round->answered(reply);
                         });
  co_await round->done.wait();
  self->counts_.conflicts += round->conflicts;
  if (round->fenced) co_return fail(Errc::fenced, "another scheduler has become the leader");
  if (!place->is_kept()) co_return fail(lease_lost);
  Result<bool> caught_up = co_await catch_up(self, place, round->unknown ? Revision() : round->newest);
  co_return caught_up;
}

/// Waits until the picture shows everything up to `goal`; zero: everything that has completed.
Task<Result<bool>> Scheduler::catch_up(Self self, PlacePtr place, Revision goal) {
  Call call{Instant::max(), std::make_shared<Signal>()};
  const Subscription on_lost = place->lease()->lost().on_raise([stop = call.stop] { stop->raise(); });
  const Subscription on_stop = self->stop_->on_raise([stop = call.stop] { stop->raise(); });
  if (!place->is_kept()) co_return fail(lease_lost);
  const Instant patience = self->store().now() + seconds(1);
  while (!goal.is_zero() && self->view_->mirror().revision() < goal && self->store().now() < patience && !call.stop->raised() &&
         !self->store().is_closed()) {
    Wakener wakener(self->store(), patience);
    const Subscription on_change = self->changed_.add(wakener.wake());
    const Subscription on_end = call.stop->on_raise(wakener.wake());
    co_await wakener.woken();
  }
  if (!goal.is_zero() && self->view_->mirror().revision() >= goal) co_return true;
  Result<Revision> synced = co_await View::sync(self->view_, call);
  if (!synced) co_return fail(std::move(synced.error()));
  co_return true;
}

/// For a change, the time, or the end of the leadership.
Task<Result<bool>> Scheduler::await_work(Self self, PlacePtr place, Instant until) {
  const Instant soonest = self->store().now() + self->options_.gather;
  if (!self->dirty_) {
    Wakener wakener(self->store(), std::max(until, soonest));
    const Subscription on_change = self->changed_.add(wakener.wake());
    const Subscription on_lost = place->lease()->lost().on_raise(wakener.wake());
    const Subscription on_stop = self->stop_->on_raise(wakener.wake());
    if (place->is_kept() && !self->stop_->raised()) co_await wakener.woken();
  }
  Result<bool> gathered = co_await pause(self->store(), self->options_.gather, Call{Instant::max(), self->stop_});
  co_return gathered;
}

void Scheduler::count(const Decision& decision) {
  if (std::holds_alternative<Assign>(decision)) ++counts_.assigned;
  if (std::holds_alternative<Lose>(decision)) ++counts_.lost;
  if (const auto* settle = std::get_if<Settle>(&decision))
    ++(settle->record.phase == Phase::pending ? counts_.requeued : counts_.dead);
}

}  // namespace conclave::scheduler
