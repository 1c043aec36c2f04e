#include <algorithm>
#include <utility>

#include "conclave/locksmith_fleet/agent.hpp"
#include "probation.hpp"
#include "reading.hpp"
#include "requests.hpp"

/// How an agent notices that its reboot did harm, and makes sure that the reboots of others did none (decision 0312).
namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

constexpr Duration probation_request_timeout = seconds(10);
/// Outlasts the lease of a dead machine, and two rounds of slow checks.
constexpr Duration report_timeout = std::chrono::minutes(2);
constexpr Duration sign_off_timeout = seconds(2);

/// Waits for the answer to a call of the host, which never comes if the daemon stops.
template <class T>
Task<Result<T>> host_answer(Store& store, std::shared_ptr<Signal> stop, std::function<void(std::function<void(T)>)> begin) {
  if (stop->raised()) co_return fail(Errc::cancelled, "the daemon has stopped");
  Waiting waiting(store, Call{Instant::max(), stop});
  const auto answer = std::make_shared<T>();
  begin([answer, promise = waiting.promise()](T value) {
    *answer = std::move(value);
    promise->set(true);
  });
  Result<bool> answered = co_await waiting.wait();
  if (!answered) co_return fail(std::move(answered.error()));
  co_return std::move(*answer);
}

}  // namespace

void Agent::update_safeguards() { set_safeguards(follow_stage(safeguards_, life_, is_leaving_ ? "" : options_.machine.boot)); }

void Agent::poll_probation() {
  if (stop_->raised() || !is_observed(safeguards_, life_) || std::exchange(running_.probation, true)) return;
  host_.check_health(HealthScope::monitored,
                     if_running<Checks>([asked = reports_.asked, epoch = epoch_](Agent& self, Checks checks) {
                       judge_probation(self.shared_from_this(), std::move(checks), asked, epoch);
                     }));
}

Detached Agent::judge_probation(Self self, Checks checks, Revision asked, std::uint64_t epoch) {
  Store& store = self->group_.store();
  const bool has_regressed = !self->safeguards_.regression.empty();
  bool is_valid = true;
  if (may_fail_for_drains(self->safeguards_, checks)) {
    Result<GroupView> view = co_await self->group_.look(Call{store.now() + probation_request_timeout, self->stop_});
    is_valid = view.has_value();
    if (view) checks = excuse_drains(std::move(checks), *view, self->options_.machine.machine);
  }
  const bool passes = !first_regression(self->safeguards_, checks);
  if (is_valid && !has_regressed && !passes) {  // a shutdown may stop the services before it stops the daemon
    const Result<bool> goes_down =
        co_await host_answer<bool>(store, self->stop_, [self](auto done) { self->host_.check_shutdown(false, std::move(done)); });
    is_valid = goes_down && !*goes_down;
  }
  self->running_.probation = false;
  if (self->stop_->raised()) co_return;
  if (is_valid && epoch == self->epoch_ && is_observed(self->safeguards_, self->life_) && !self->is_leaving_) {
    Safeguards verdict = self->probation_.record(self->safeguards_, checks, self->registrar_->is_connected(), store.now());
    if (self->probation_.can_vouch()) self->reports_.answered = asked;
    self->record_verdict(std::move(verdict));
  }
  if (asked != self->reports_.asked && !self->reports_.asked.is_zero()) self->poll_probation();
}

void Agent::record_verdict(Safeguards verdict) {
  const bool had_regressed = !safeguards_.regression.empty();
  set_safeguards(std::move(verdict));
  update_safeguards();
  if (stop_->raised()) return;
  // A machine that is stuck after its boot has sent its notice already.
  if (!had_regressed && !safeguards_.regression.empty() && !life_.is_stuck())
    host_.notify({"failure", "since the reboot: " + safeguards_.regression});
  tell();
}

Detached Agent::follow_requests(Self self) {
  Store& store = self->group_.store();
  const std::string& machine = self->options_.machine.machine;
  const std::vector<RangeOp> query{row_of(self->group_.key("ask", machine)), row_of(self->group_.key("accept", machine))};
  while (!self->stop_->raised() && !store.is_closed()) {
    Result<Ranges> read = co_await read_ranges(store, query, Call{store.now() + probation_request_timeout, self->stop_});
    Result<bool> served = read.has_value();
    if (read) {
      self->reports_.asked = read->parts[0].kvs.empty() ? Revision{} : read->parts[0].kvs.front().mod_revision;
      if (self->reports_.answered > self->reports_.asked)
        self->reports_.answered = {};  // a restore may have set the revisions back
      if (self->reports_.asked != self->reports_.answered) self->poll_probation();
    }
    if (read && first_value(read->parts[1]) == self->options_.machine.boot) {
      served = co_await accept(self, read->parts[1].kvs.front());
    }
    if (self->stop_->raised()) co_return;
    if (served.value_or(false)) {
      Waiting waiting(store, Call{Instant::max(), self->stop_});
      for (const RangeOp& row : query)
        waiting.on_events({.keys = row.keys, .from = read->header.revision.next(), .keys_only = true});
      served = co_await waiting.wait();
    }
    if (served.value_or(false)) continue;
    (void)co_await pause(store, self->options_.life.retry_pause, Call{Instant::max(), self->stop_});
  }
}

/// False if it has to be tried again. What a drain has stopped must not be accepted.
Task<Result<bool>> Agent::accept(Self self, KeyValue request) {
  Store& store = self->group_.store();
  if (!self->life_.is_at_rest() && !self->life_.is_recovering()) co_return false;
  const std::uint64_t epoch = self->epoch_;
  // A step that cannot narrow what it expects still fails below, and is then accepted as a whole.
  (void)co_await host_answer<Done>(store, self->stop_,
                                   [self](auto done) { self->host_.check_services(ServiceCheck::accept, std::move(done)); });
  HealthScope scope = self->life_.is_recovering() ? HealthScope::commands : HealthScope::monitored;
  if (self->life_.stage() == Stage::verifying) scope = HealthScope::all;
  Result<Checks> checks = co_await host_answer<Checks>(
      store, self->stop_, [self, scope](auto done) { self->host_.check_health(scope, std::move(done)); });
  if (!checks || epoch != self->epoch_) co_return false;
  ++self->epoch_;
  self->set_safeguards(self->probation_.accept(self->safeguards_, *checks));
  self->handle(happened::Accepted{});
  // Only this part is repeated, so that nothing is accepted that begins to fail later.
  const Call call{Instant::max(), self->stop_};
  while (!self->stop_->raised() && !store.is_closed()) {
    (void)co_await Registrar::flush(self->registrar_, call);
    Txn txn;
    txn.when(Compare::mod_revision_is(request.key, request.mod_revision)).then(erase(request.key));
    Result<Reply> reply =
        co_await execute(store, write_of(std::move(txn)), Call{store.now() + probation_request_timeout, self->stop_});
    if (reply) break;
    (void)co_await pause(store, self->options_.life.retry_pause, call);
  }
  co_return true;
}

Detached Agent::gather_reports(Self self) {
  const Call call{self->group_.store().now() + report_timeout};
  if (const auto earlier = std::exchange(self->reports_.end_wait, call.stop)) earlier->raise();
  self->reports_.missing = "waiting for fresh reports from the machines that have rebooted recently";
  const auto on_wait = self->if_running<std::string>([](Agent& agent, const std::string& name) {
    agent.activity_.slow_report = agent.reports_.missing =
        "waiting for a fresh report from " + name + ", which has rebooted recently";
    agent.tell();
  });
  Result<bool> reported = co_await await_reports(self->group_, self->options_.machine.machine, on_wait, call);
  if (reported.value_or(false) && !self->activity_.slow_report.empty()) {  // the other answers have aged during that wait
    reported = co_await await_reports(self->group_, self->options_.machine.machine, on_wait,
                                      Call{self->group_.store().now() + report_timeout, call.stop});
  }
  if (self->stop_->raised() || self->reports_.end_wait != call.stop) co_return;
  self->reports_.end_wait.reset();
  self->activity_.slow_report.clear();
  const bool has_failed = !reported && !call.stop->raised();
  if (has_failed && self->uses_slot()) co_return self->handle(happened::LookFailed{reported.error().message()});
  // Without a slot the machine does not depend on the cluster.
  if (has_failed || reported.value_or(false)) self->reports_.missing.clear();
  self->check_conditions();
}

/// A dead machine sends no notice, so the first waiter that stores the text of the freeze does.
Detached Agent::notify_silence(Self self, std::string freeze) {
  Store& store = self->group_.store();
  Txn txn;
  txn.when(Compare::value_is(self->group_.notified_key(), freeze)).otherwise(put(self->group_.notified_key(), freeze));
  Result<Reply> reply =
      co_await execute(store, write_of(std::move(txn)), Call{store.now() + probation_request_timeout, self->stop_});
  if (reply && !succeeded(*reply) && !self->stop_->raised()) self->host_.notify({"failure", freeze});
}

Detached Agent::sign_off(Self self, std::function<void()> done) {
  self->is_leaving_ = true;
  self->update_safeguards();
  if (!self->stop_->raised() && self->safeguards_.on_probation) {
    self->tell();
    (void)co_await Registrar::flush(self->registrar_, Call{self->group_.store().now() + sign_off_timeout, self->stop_});
  }
  self->stop();
  done();
}

}  // namespace conclave::locksmith::fleet
