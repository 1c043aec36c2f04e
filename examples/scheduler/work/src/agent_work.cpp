#include <algorithm>

#include "conclave/recipes_core/place.hpp"
#include "conclave/recipes_core/wakener.hpp"
#include "conclave/scheduler/agent.hpp"
#include "conclave/scheduler_core/lost_runs.hpp"
#include "mutants.hpp"
#include "reads.hpp"

/// One assignment, from its acceptance to its report.
namespace conclave::scheduler {

using namespace recipes::core;

namespace {

constexpr Duration work_write_patience = seconds(5);
constexpr Duration work_pause_after_failure = milliseconds(200);

/// What is known of a job's record and of the assignment when an acceptance was refused.
struct Found {
  std::optional<JobRecord> job;
  Revision changed;
  Revision assignment;
};
Found found_in(Reply& reply) {
  Found found;
  auto* const txn = std::get_if<TxnResult>(&reply.body);
  if (txn == nullptr) return found;
  const auto job = result_at<RangeResult>(txn->results, 0);
  if (job && !job->kvs.empty()) {
    found.job = job_from_json(job->kvs.front().value);
    found.changed = job->kvs.front().mod_revision;
  }
  const auto assignment = result_at<RangeResult>(txn->results, 1);
  if (assignment && !assignment->kvs.empty()) found.assignment = assignment->kvs.front().create_revision;
  return found;
}

std::optional<Spec> spec_in(const Result<RangeResult>& range) {
  if (!range || range->kvs.empty()) return std::nullopt;
  auto spec = spec_from_json(range->kvs.front().value);
  return spec ? std::optional(std::move(*spec)) : std::nullopt;
}

/// The output of the last run of `job`, as far as the store has it, as the value of an environment variable.
Task<std::string> failed_output(Store& store, Keys keys, std::string job, Call call) {
  const Result<std::vector<KeyValue>> rows = co_await rows_under(store, keys.runs(job), std::move(call));
  if (!rows) co_return "(cannot read the output: " + rows.error().message() + ")";
  const auto last = std::ranges::max_element(*rows, {}, &KeyValue::create_revision);
  const auto run = last == rows->end() ? std::nullopt : run_from_json(last->value);
  std::string text = run ? LogTail().take(1, *run) : std::string();
  std::erase(text, '\0');
  co_return text;
}

}  // namespace

Detached Agent::handle(Self self, SessionPtr session, HeldPtr held) {
  const bool taken = co_await take_on(self, session, held);
  if (taken) {
    const bool ended = co_await watch_over(self, session, held);
    if (ended) {
      const RunRecord end = self->verdict(*held);
      self->count(end.phase);
      if (end.phase == Phase::lost && !end.never_started) self->log("the run of job " + held->run.job + " is lost: " + end.reason);
      (void)co_await tell(self, session, held, self->verdict(*held));
    }
  }
  self->finish(held);
}

void Agent::count(Phase phase) {
  ++(phase == Phase::succeeded ? counts_.succeeded : phase == Phase::failed ? counts_.failed : counts_.cut_off);
}

void Agent::finish(const HeldPtr& held) {
  if (is_over()) return;
  held_.erase(held->seat.job);
  moved_.tell();
  announce(shared_from_this());
  reconcile();
}

/// True when it runs, or has run, here.
Task<bool> Agent::take_on(Self self, SessionPtr session, HeldPtr held) {
  if (self->executor_.state(held->run)) {
    held->outlives = self->executor_.outlives_by(held->run) > milliseconds(0);
    const bool adopted = co_await adopt(self, held);
    co_return adopted;
  }
  if (mutants::start_unaccepted) self->executor_.start(self->order(*held, Spec()));
  Result<Acceptance> acceptance = co_await accept_it(self, session, held);
  if (!acceptance) co_return false;
  if (acceptance->accepted == Accepted::not_ours) {
    self->ended_[held->seat.job] = held->seat.created;
    self->executor_.forget(held->run);
  }
  if (acceptance->accepted == Accepted::orphan) {
    (void)co_await wait_for_orphan(self, session, held);
    co_return false;
  }
  if (acceptance->accepted != Accepted::yes) co_return false;
  ++self->counts_.accepted;
  held->outlives = outlive_of(acceptance->spec) > milliseconds(0);
  RunOrder order = self->order(*held, std::move(acceptance->spec));
  // An --on-failure command has no credentials with which it could read the output itself.
  if (const auto failed = order.spec.env.find("CONCLAVE_FAILED_JOB"); failed != order.spec.env.end()) {
    std::string output = co_await failed_output(self->store(), self->keys_, failed->second,
                                                Call{self->store().now() + work_write_patience, self->stop_});
    order.env["CONCLAVE_FAILED_OUTPUT"] = std::move(output);
  }
  // The supervisor of an inherited run may still be starting up, and gives up only if the run stays withdrawn. So the job moves on.
  bool in_time = !acceptance->is_inherited;
  if (in_time) in_time = co_await await_renewal(self, session, held);
  held->end = self->refusal_to_start(*held, order.spec, in_time);
  if (!held->end && !mutants::start_unaccepted) self->executor_.start(order);
  co_return true;
}

/// The end of an accepted run that must not start; nothing if it may.
std::optional<RunState> Agent::refusal_to_start(const Held& held, const Spec& spec, bool in_time) const {
  RunState end;
  end.agent = options_.name;
  end.phase = Phase::failed;
  if (spec.command.empty()) {
    end.reason = "the job spec is missing or invalid";
  } else if (wanted().leaving || !in_time || held.stop != Stop::none) {
    end.phase = Phase::lost;
    end.reason = "the run was not started";
    end.never_started = true;
  } else {
    return std::nullopt;
  }
  return end;
}

/// False if the lease is not renewed. While the store changes its leader, answers and renewals are late alike: what was accepted is
/// begun when the lease has enough time left again.
Task<bool> Agent::await_renewal(Self self, SessionPtr session, HeldPtr held) {
  while (session->lease->is_alive() && held->there && held->stop == Stop::none && !self->leaving_ && !self->is_over()) {
    if (self->store().now() < session->lease->until() - Duration(self->options_.ttl) / 3) {
      self->keep_fence(*session);  // what begins looks at it
      co_return true;
    }
    (void)co_await await_change(self, held, self->store().now() + Duration(self->options_.ttl) / 20);
  }
  co_return false;
}

/// A run is told who it is, and the assignment as a guard: a write that has it happens only as long as nobody else has the job.
RunOrder Agent::order(const Held& held, Spec spec) const {
  const std::string& job = held.seat.job;
  RunOrder order{held.run, std::move(spec), options_.env};
  order.env["CONCLAVE_JOB"] = job;
  order.env["CONCLAVE_EPOCH"] = std::to_string(held.run.epoch);
  order.env["CONCLAVE_AGENT"] = options_.name;
  order.env["CONCLAVE_GUARD_KEY"] = keys_.assign(options_.name, job);
  order.env["CONCLAVE_GUARD_REVISION"] = to_string(held.seat.created);
  if (const auto dot = job.find('.'); dot != std::string::npos && !order.spec.everywhere) order.env["CONCLAVE_INDEX"] = job.substr(dot + 1);
  return order;
}

/// It runs here since before this process: where it stands is in the store.
Task<bool> Agent::adopt(Self self, HeldPtr held) {
  while (!self->is_over()) {
    Call call{self->store().now() + work_write_patience, self->stop_};
    Result<Reply> read = co_await execute(self->store(), newest(row_of(self->keys_.job(held->seat.job))), call);
    const auto* range = read ? std::get_if<RangeResult>(&read->body) : nullptr;
    const auto record = range != nullptr && !range->kvs.empty() ? job_from_json(range->kvs.front().value) : std::nullopt;
    if (record && record->epoch == held->run.epoch && is_active(record->phase)) {
      held->seat.record = *record;
      held->seat.changed = range->kvs.front().mod_revision;
    }
    if (read) {
      const auto state = self->executor_.state(held->run);
      if (state && state->phase != Phase::running) held->end = state;
      co_return true;
    }
    (void)co_await pause(self->store(), work_pause_after_failure, Call{Instant::max(), self->stop_});
  }
  co_return false;
}

Task<Result<Agent::Acceptance>> Agent::accept_it(Self self, SessionPtr session, HeldPtr held) {
  // Every try writes the time of the reservation. That tells a try that got no answer, or whose process died before it started the
  // run, from an acceptance by another machine of this name.
  const std::int64_t now = self->store().wall_millis();
  const std::int64_t reserved = self->executor_.reserve(held->run, now);
  while (!self->is_over()) {
    Call call{self->store().now() + work_write_patience, self->stop_};
    Write write = accept(self->keys_, session->guard, held->seat, reserved);
    Result<Reply> reply = co_await execute(self->store(), std::move(write), call);
    Acceptance acceptance;
    if (reply) {
      const auto held_true = txn_succeeded(*reply);
      bool is_ours = held_true && *held_true;
      // A repeat whose reads were not kept tells only that a compare did not hold. The next try tells which.
      if (!is_ours && std::holds_alternative<AppliedEarlier>(reply->body)) continue;
      const Found found = is_ours ? Found() : found_in(*reply);
      if (!is_ours && found.assignment == held->seat.created && found.job && found.job->epoch == held->run.epoch) {
        is_ours = found.job->phase == Phase::accepted && found.job->changed_ms == reserved;
        acceptance.is_inherited = reserved != now;
        if (!is_ours) acceptance.accepted = Accepted::orphan;
        if (!is_ours) co_return acceptance;
      }
      if (!is_ours) acceptance.accepted = Accepted::not_ours;
      if (!is_ours) co_return acceptance;
      acceptance.accepted = Accepted::yes;
      held->seat.record.phase = Phase::accepted;
      held->seat.record.started_ms = reserved;
      held->seat.changed = found.changed.is_zero() ? reply->header.revision : found.changed;
      auto* const txn = std::get_if<TxnResult>(&reply->body);
      auto spec =
          txn != nullptr && txn->succeeded ? spec_in(result_at<RangeResult>(txn->results, accept_spec_result)) : std::nullopt;
      if (!spec) {
        Result<Reply> read = co_await execute(self->store(), newest(row_of(self->keys_.spec(spec_of(held->seat.job)))), call);
        if (!read) continue;  // a failed read does not show that the spec is missing
        const auto* range = std::get_if<RangeResult>(&read->body);
        if (range != nullptr) spec = spec_in(*range);
      }
      if (spec) acceptance.spec = std::move(*spec);
      co_return acceptance;
    }
    if (reply.error().code == Errc::fenced) {
      ++self->counts_.refused;
      session->lease->declare_lost();
      co_return fail(std::move(reply.error()));
    }
    if (!session->lease->is_alive()) co_return fail(lease_lost);
    (void)co_await pause(self->store(), work_pause_after_failure, Call{Instant::max(), self->stop_});
  }
  co_return fail(Errc::shutting_down);
}

/// Somebody of this name accepted it and this process does not run it. It may still run elsewhere until the fence there falls.
Task<bool> Agent::wait_for_orphan(Self self, SessionPtr session, HeldPtr held) {
  const Instant until = session->since + Duration(self->options_.ttl);
  while (self->store().now() < until && !self->is_over() && held->there && !mutants::orphan_at_once) {
    (void)co_await await_change(self, held, until);
  }
  // A process that stepped aside left its work running for longer.
  while (!self->is_over() && held->there && !mutants::orphan_at_once) {
    const Result<Reply> looked = co_await execute(self->store(), newest(row_of(self->keys_.aside(self->options_.name))),
                                                  Call{self->store().now() + work_write_patience, self->stop_});
    const auto* aside = looked ? std::get_if<RangeResult>(&looked->body) : nullptr;
    if (aside != nullptr && aside->kvs.empty()) break;
    (void)co_await await_change(self, held, self->store().now() + work_pause_after_failure);
  }
  const bool has_ended = co_await outwait_orphan(self, session, held);
  if (!has_ended) co_return false;
  const bool read = co_await adopt(self, held);
  if (!read) co_return false;
  RunState end;
  end.agent = self->options_.name;
  end.phase = held->stop == Stop::cancel ? Phase::cancelled : Phase::lost;
  end.reason = "the agent has no record of the run";
  self->log("the run of job " + held->run.job + " is lost: " + end.reason);
  (void)co_await tell(self, session, held, end);
  co_return true;
}

/// Waits for as long as the run may outlive the lease of whoever started it. False if the session or the assignment ends first;
/// the next session waits anew, because that machine may have registered in between.
Task<bool> Agent::outwait_orphan(Self self, SessionPtr session, HeldPtr held) {
  std::optional<Instant> until;
  while (!self->is_over() && held->there && session->lease->is_alive()) {
    if (!until) {
      const Result<std::optional<KeyValue>> row = co_await row_at(self->store(), self->keys_.spec(spec_of(held->seat.job)),
                                                                  Call{self->store().now() + work_write_patience, self->stop_});
      const milliseconds wait = row && *row ? outlive_wait(spec_from_json((*row)->value).value_or(Spec())) : milliseconds(0);
      if (row) until = self->store().now() + wait;
      held->is_elsewhere = wait > milliseconds(0);
      if (held->is_elsewhere) {
        self->log("job " + held->run.job + " may still run on another machine of this name; waiting " + std::to_string(wait / seconds(1)) +
                  " s for it. If it cannot, stop this agent and run `conclave-scheduler abandon " + self->options_.name + "`");
        self->moved_.tell();
      }
    }
    if (until && self->store().now() >= *until) co_return true;
    (void)co_await await_change(self, held, self->store().now() + work_pause_after_failure);
  }
  co_return false;
}

/// Until its end, which is true; or until somebody else may have it.
Task<bool> Agent::watch_over(Self self, SessionPtr session, HeldPtr held) {
  Instant next_word = self->store().now() + self->options_.report_running_after;
  bool is_stopped = false;
  std::uint64_t told_bytes = 0;
  while (!held->end) {
    if (self->is_over()) co_return false;
    session = self->session_for(*held, session);
    if (!held->there) {
      self->log("job " + held->run.job + " is no longer assigned to this agent; stopping its run");
      self->executor_.forget(held->run);
      ++self->counts_.refused;
      co_return false;
    }
    if (held->stop != Stop::none && !is_stopped) {
      is_stopped = true;
      self->executor_.stop(held->run);
    }
    const auto state = self->executor_.state(held->run);
    const bool is_time = self->store().now() >= next_word;
    if (is_time) next_word = self->store().now() + self->options_.progress_every;
    if (is_time && state && state->phase == Phase::running && session->lease->is_alive() &&
        (held->seat.record.phase != Phase::running || state->output_bytes != told_bytes)) {
      told_bytes = state->output_bytes;
      (void)co_await tell_progress(self, session, held, *state);
      continue;
    }
    (void)co_await await_change(self, held, next_word);
  }
  co_return true;
}

Task<bool> Agent::await_change(Self self, HeldPtr held, Instant until) {
  Wakener wakener(self->store(), until);
  const Subscription on_change = held->changed.add(wakener.wake());
  const Subscription on_stop = self->stop_->on_raise(wakener.wake());
  if (!held->end && !self->is_over()) co_await wakener.woken();
  co_return true;
}

Task<bool> Agent::tell_progress(Self self, SessionPtr session, HeldPtr held, RunRecord run) {
  run.agent = self->options_.name;
  Call call{self->store().now() + work_write_patience, self->stop_};
  Write write = progress(self->keys_, session->guard, held->seat, run, self->store().wall_millis());
  Result<Reply> reply = co_await execute(self->store(), std::move(write), call);
  // If it was refused, an earlier try that was not answered made it run; or the assignment is gone, which the report will hear.
  if (reply) held->seat.record.phase = Phase::running;
  if (!reply && reply.error().code == Errc::fenced) session->lease->declare_lost();
  co_return reply.has_value();
}

RunRecord Agent::verdict(const Held& held) const {
  RunRecord run = *held.end;
  run.agent = options_.name;
  if (run.ended_ms == 0) run.ended_ms = store().wall_millis();
  if (run.phase == Phase::succeeded || held.stop == Stop::none) return run;
  run.phase = held.stop == Stop::cancel ? Phase::cancelled : Phase::lost;
  if (!held.reason.empty()) run.reason = held.reason;
  return run;
}

/// Says what came of it, again until it is known to be said or refused. The guard is that of the session it was accepted in: what
/// ended after the lease did is refused, and counted. The result of a run that outlives the lease waits for the next session.
Task<bool> Agent::tell(Self self, SessionPtr session, HeldPtr held, RunRecord run) {
  bool was_sent = false;
  while (!self->is_over()) {
    Call call{self->store().now() + work_write_patience, self->stop_};
    session = self->session_for(*held, session);
    Write write = report(self->keys_, session->guard, held->seat, run, self->store().wall_millis());
    Result<Reply> reply = co_await execute(self->store(), std::move(write), call);
    const bool is_fenced = !reply && reply.error().code == Errc::fenced;
    if (is_fenced) session->lease->declare_lost();
    if (reply || (is_fenced && (!held->outlives || self->replaced_))) {
      const bool counts = reply && txn_succeeded(*reply).value_or(false);
      // Refused after a try that was not answered: that try may have been the one that counted.
      if (counts || was_sent) ++self->counts_.reported;
      if (!counts && !was_sent) ++self->counts_.refused;
      if (reply) self->ended_[held->seat.job] = held->seat.created;
      self->executor_.forget(held->run);
      co_return counts;
    }
    was_sent = was_sent || reply.error().certainty() == Certainty::unknown;
    (void)co_await pause(self->store(), work_pause_after_failure, Call{Instant::max(), self->stop_});
  }
  co_return false;
}

}  // namespace conclave::scheduler
