#include <algorithm>
#include <utility>

#include "conclave/locksmith_fleet/agent.hpp"

/// How an agent notices that a drain has become pointless, that an instance fails, or that its cluster was replaced.
namespace conclave::locksmith::fleet {

namespace {
constexpr Duration drain_poll_interval = seconds(2);
}  // namespace

Detached Agent::monitor(Self self) {
  auto& store = self->group_.store();
  const LifeOptions& options = self->options_.life;
  const Duration interval = std::min({drain_poll_interval, options.health_pause, self->options_.check_pause});
  std::optional<Instant> last_slow;
  while (!self->stop_->raised() && !store.is_closed()) {
    // Another machine may be drained while it waits for the outcome of a failure here.
    const bool hurries = self->probation_.failures().is_in_doubt() && self->safeguards_.regression.empty();
    const Duration slow_interval = hurries ? std::min(options.health_pause, options.retry_pause) : options.health_pause;
    const bool is_slow_due = !last_slow || store.now() + interval > *last_slow + slow_interval;
    if (is_slow_due) last_slow = store.now();
    if (self->life_.is_preparing()) {
      self->poll_service_gate();
      if (is_slow_due) self->poll_need();
      self->activity_.progress = self->host_.drain_progress();
      self->tell();
    } else if (is_slow_due && self->life_.is_at_rest()) {
      if (self->life_.doubts_health()) self->act(todo::CheckHealth{});
      if (!self->conditions_.machine.service.empty()) self->poll_service_gate();
      if (self->safeguards_.on_probation || !self->activity_.failing.empty()) self->poll_instances();
    }
    if (is_slow_due && (self->life_.is_at_rest() || self->life_.is_recovering())) self->review_retry();
    if (is_slow_due) self->poll_probation();
    (void)co_await recipes::core::pause(store, interval, Call{Instant::max(), self->stop_});
  }
}

void Agent::poll_need() {
  if (std::exchange(running_.need, true)) return;
  host_.check_need(if_running<Need>([](Agent& self, const Need& local) {
    self.running_.need = false;
    self.needs_.local = local;
    self.check_while_waiting();
  }));
}

void Agent::poll_service_gate() {
  if (std::exchange(running_.gate, true)) return;
  host_.check_services(ServiceCheck::gate, if_running<Done>([](Agent& self, const Done& done) {
                         self.running_.gate = false;
                         // The other gates have not been asked since this one closed.
                         if (!done.service_objects && self.life_.is_at_rest()) return self.check_while_waiting();
                         if (!done.service_objects) return;
                         self.note_objection(done);
                         self.handle(happened::Woken{});
                       }));
}

void Agent::note_objection(const Done& done) {
  conditions_.machine.service = done.detail;
  conditions_.machine.service_awaits_reboot = done.awaits_reboot;
}

void Agent::poll_instances() {
  if (std::exchange(running_.instances, true)) return;
  host_.check_services(ServiceCheck::check, if_running<Done>([](Agent& self, const Done& check) {
                         self.running_.instances = false;
                         if (!self.life_.is_at_rest()) return;  // the drain may have stopped the services
                         self.activity_.failing = check.ok ? "" : check.detail;
                         self.tell();
                       }));
}

void Agent::review_retry() {
  if (!safeguards_.retries_drain || !needs_.local || (uses_slot() && !last_read_.is_known)) return;
  if (!needs_.whole().needed || activity_.queue_is_frozen || !life_.can_reboot_soon(now())) end_retry();
}

Detached Agent::review_turn(Self self) {
  const std::uint64_t epoch = self->epoch_;
  const Result<GroupView> view =
      co_await self->group_.look(Call{self->group_.store().now() + self->options_.check_pause, self->stop_});
  if (!view || self->stop_->raised() || epoch != self->epoch_ || !self->life_.is_at_rest()) co_return;
  if (!gets_slot_in_turn(*view, self->host_.wall(), self->options_.machine.machine)) self->end_retry();
}

void Agent::end_retry() {
  if (std::exchange(running_.undrain, true)) return;
  host_.check_services(ServiceCheck::undrain, if_running<Done>([epoch = epoch_](Agent& self, const Done& done) {
                         self.running_.undrain = false;
                         if (done.ok && epoch == self.epoch_) self.set_retries_drain(false);
                       }));
}

void Agent::set_retries_drain(bool retries) {
  Safeguards changed = safeguards_;
  changed.retries_drain = retries;
  set_safeguards(std::move(changed));
}

void Agent::set_safeguards(Safeguards safeguards) {
  if (safeguards == safeguards_ || stop_->raised()) return;
  safeguards_ = std::move(safeguards);
  if (const auto saved = host_.save_safeguards(safeguards_); !saved) {
    stop();
    host_.give_up(saved.error());
  }
}

/// A cluster that has replaced the known one may lack a pause or a slot, so no machine reboots until an operator has looked.
void Agent::check_cluster_id(const GroupView& view) {
  const ClusterId before = std::exchange(last_read_.cluster, view.cluster);
  slots_.on_revision(view.revision, !before.is_zero() && before != view.cluster);
  if (needs_.fulfilled > view.revision) needs_.fulfilled = {};
  if (safeguards_.cluster.is_zero() || view.resumed_in == view.cluster) {
    Safeguards trusting = safeguards_;
    trusting.cluster = view.cluster;
    set_safeguards(std::move(trusting));
  }
  conditions_.restore.clear();
  if (safeguards_.cluster != view.cluster && options_.life.strategy != Strategy::off)
    conditions_.restore =
        "the cluster was restored or replaced, and may have lost pauses and slots; check them with `locksmithctl "
        "groups`, then run `locksmithctl --group " +
        group_.name() + " resume`";
}

}  // namespace conclave::locksmith::fleet
