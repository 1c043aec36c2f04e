#include <algorithm>

#include "cluster_mark.hpp"
#include "conclave/recipes_core/place.hpp"
#include "conclave/recipes_core/run_together.hpp"
#include "conclave/scheduler/board.hpp"
#include "conclave/scheduler_core/everywhere.hpp"
#include "conclave/scheduler_core/schedule_runs.hpp"
#include "reads.hpp"

/// The Board's writes: cancel, retry, discard, drains, unfreeze and resume.
namespace conclave::scheduler {

using namespace recipes::core;

namespace {

constexpr int tries_max = 8;

/// The new record of an unassigned job that is cancelled or retried; nothing if the record does not change.
std::optional<JobRecord> changed_record(JobRecord record, bool retries, std::int64_t now) {
  const bool is_over = record.phase == Phase::dead || record.phase == Phase::cancelled;
  if (retries ? !is_over : is_active(record.phase) || is_final(record.phase)) return std::nullopt;
  record.phase = retries ? Phase::pending : Phase::cancelled;
  record.reason = retries ? "retry requested" : "cancelled";
  if (retries) record.failures = record.losses = record.delay_ms = 0;
  if (record.submitted_ms == 0) record.submitted_ms = now;
  record.changed_ms = now;
  return record;
}

/// Fails if `schedule` exists and is paused.
Task<Result<bool>> refuse_if_paused(Store& store, Keys keys, std::string schedule, Call call) {
  Result<std::optional<KeyValue>> row = co_await row_at(store, keys.schedule(schedule), std::move(call));
  if (!row) co_return fail(std::move(row.error()));
  if (!*row) co_return true;
  const Result<ScheduleRecord> record = schedule_from_json((*row)->value);
  if (!record || !record->paused) co_return true;
  co_return fail(Errc::already_exists, "cannot retry a run of schedule '" + schedule + "': it is paused; resume it first");
}

Task<Result<std::uint64_t>> count_changed(std::vector<Task<Result<bool>>> changes) {
  const std::vector<Result<bool>> results = co_await recipes::core::run_together(std::move(changes));
  std::uint64_t done = 0;
  for (const Result<bool>& changed : results) {
    if (!changed) co_return fail(changed.error());
    if (*changed) ++done;
  }
  co_return done;
}

}  // namespace

/// Cancels or retries one job. Returns false if there was nothing to do.
Task<Result<bool>> Board::one(HubPtr hub, Keys keys, std::string job, What what, Call call) {
  Store& store = hub->store();
  for (int tries = 0; tries < tries_max; ++tries) {
    Result<std::optional<KeyValue>> row = co_await row_at(store, keys.job(job), call);
    if (!row) co_return fail(std::move(row.error()));
    const auto record = *row ? job_from_json((*row)->value) : std::nullopt;
    if (!record) co_return false;
    Write write;
    if (what == What::cancel && is_active(record->phase)) {
      Result<std::optional<KeyValue>> seat = co_await row_at(store, keys.assign(record->agent, job), call);
      if (!seat) co_return fail(std::move(seat.error()));
      auto assigned = *seat ? assign_from_json((*seat)->value) : std::nullopt;
      if (!assigned) continue;  // the run ended after the job was read
      if (assigned->stop == Stop::cancel) co_return false;
      assigned->stop = Stop::cancel;
      assigned->reason = "cancelled";
      write = ask_to_stop(keys, record->agent, job, (*seat)->create_revision, *assigned);
    } else {
      const auto after = changed_record(*record, what == What::retry, store.wall_millis());
      if (!after) co_return false;
      write = change(keys, {{job, (*row)->mod_revision, *after}});
    }
    Result<Reply> reply = co_await execute(store, std::move(write), call);
    if (!reply) co_return fail(std::move(reply.error()));
    if (txn_succeeded(*reply).value_or(false)) co_return true;
  }
  co_return fail(Errc::overloaded, "the job keeps being changed concurrently; try again");
}

/// Changes unassigned jobs in batches. If a batch conflicts with another write, its jobs are changed each alone.
Task<Result<std::uint64_t>> Board::together(HubPtr hub, Keys keys, std::vector<JobChange> changes, What what, Call call) {
  std::uint64_t done = 0;
  for (std::size_t from = 0; from < changes.size(); from += changes_max) {
    const std::size_t end = std::min(changes.size(), from + changes_max);
    const std::vector<JobChange> some(changes.begin() + static_cast<std::ptrdiff_t>(from),
                                      changes.begin() + static_cast<std::ptrdiff_t>(end));
    Result<Reply> reply = co_await execute(hub->store(), change(keys, some), call);
    if (!reply) co_return fail(std::move(reply.error()));
    const bool all = txn_succeeded(*reply).value_or(false);
    if (all) done += some.size();
    std::vector<Task<Result<bool>>> singles;
    for (std::size_t i = 0; !all && i < some.size(); ++i) singles.push_back(one(hub, keys, some[i].job, what, call));
    const Result<std::uint64_t> changed = co_await count_changed(std::move(singles));
    if (!changed) co_return fail(changed.error());
    done += *changed;
  }
  co_return done;
}

Task<Result<std::uint64_t>> Board::each(HubPtr hub, Keys keys, std::string name, What what, Call call) {
  std::uint64_t done = 0;
  if (what == What::retry) {  // or the retried job would pass for one from a backup
    const Result<bool> marked = co_await mark_cluster(hub->store(), keys, call);
    if (!marked) co_return fail(marked.error());
  }
  for (int tries = 0; tries < tries_max; ++tries) {
    Result<Shown> shown = co_await show(hub, keys, name, call);
    if (!shown) co_return fail(std::move(shown.error()));
    const std::string schedule(schedule_of(shown->spec));
    if (what == What::retry && !schedule.empty()) {
      Result<bool> allowed = co_await refuse_if_paused(hub->store(), keys, schedule, call);
      if (!allowed) co_return fail(std::move(allowed.error()));
    }
    const std::int64_t now = hub->store().wall_millis();
    std::vector<JobChange> idle;
    std::vector<Task<Result<bool>>> stops;
    for (const auto& [job, row] : shown->jobs) {
      const auto after = changed_record(row.record, what == What::retry, now);
      if (after) idle.push_back({job, row.changed, *after});
      if (after || what == What::retry || !is_active(row.record.phase)) continue;
      stops.push_back(one(hub, keys, job, what, call));
    }
    // Create the elements that the leader has not added yet as cancelled, so that it cannot add them later.
    const bool adds = what == What::cancel && name == shown->spec.id && shown->jobs.size() < shown->spec.count;
    for (std::uint64_t index = 0; adds && index < shown->spec.count; ++index)
      if (const std::string job = element_of(name, index); !shown->jobs.contains(job))
        idle.push_back({job, Revision(), *changed_record(JobRecord(), false, now)});
    Result<std::uint64_t> changed = co_await together(hub, keys, std::move(idle), what, call);
    if (!changed) co_return fail(std::move(changed.error()));
    done += *changed;
    // Last, or the leader would give the freed places to elements that are about to be cancelled.
    changed = co_await count_changed(std::move(stops));
    if (!changed) co_return fail(std::move(changed.error()));
    done += *changed;
    // The leader may have added elements just before their placeholder was cancelled.
    const auto placeholder = shown->jobs.find(placeholder_of(name));
    const bool may_have_grown =
        what == What::cancel && placeholder != shown->jobs.end() && !is_final(placeholder->second.record.phase);
    if (!adds && !may_have_grown) co_return done;
  }
  co_return fail(Errc::overloaded, "the job keeps being changed concurrently; try again");
}

Task<Result<bool>> Board::discard(HubPtr hub, Keys keys, std::string spec, Call call) {
  for (int tries = 0; tries < tries_max; ++tries) {
    Result<Shown> shown = co_await show(hub, keys, spec, call);
    if (!shown) co_return fail(std::move(shown.error()));
    if (spec != shown->spec.id)
      co_return fail(Errc::invalid_argument, "cannot discard a single array element; discard the whole array");
    for (const auto& [job, row] : shown->jobs)
      if (!is_final(row.record.phase))
        co_return fail(Errc::already_exists,
                       job + " is " + std::string(name_of(row.record.phase)) + "; cancel it before you discard it");
    if (shown->jobs.size() < shown->spec.count)
      co_return fail(Errc::already_exists, spec + " still has elements to start; cancel it before you discard it");
    Write write = scheduler::discard(keys, shown->spec, shown->jobs);
    Result<Reply> reply = co_await execute(hub->store(), std::move(write), call);
    if (!reply) co_return fail(std::move(reply.error()));
    if (txn_succeeded(*reply).value_or(false)) co_return true;
  }
  co_return fail(Errc::overloaded, "the job keeps being changed concurrently; try again");
}

Task<Result<bool>> Board::put(HubPtr hub, std::string key, std::string value, Call call) {
  PutOp put{std::move(key), std::move(value)};
  Result<Reply> reply = co_await execute(hub->store(), Write{std::move(put), {}}, std::move(call));
  if (!reply) co_return fail(std::move(reply.error()));
  co_return true;
}

Task<Result<bool>> Board::erase(HubPtr hub, std::string key, Call call) {
  DeleteOp erase{conclave::Keys::one(std::move(key))};
  Result<Reply> reply = co_await execute(hub->store(), Write{std::move(erase), {}}, std::move(call));
  if (!reply) co_return fail(std::move(reply.error()));
  const auto* erased = std::get_if<DeleteResult>(&reply->body);
  co_return erased == nullptr || erased->deleted > 0;
}

Task<Result<bool>> Board::drain(HubPtr hub, std::string key, DrainRecord record, Call call) {
  const Result<std::optional<KeyValue>> row = co_await row_at(hub->store(), key, call);
  if (!row) co_return fail(row.error());
  if (const auto before = *row ? drain_from_json((*row)->value) : std::nullopt) {
    if (record.reason.empty()) record.reason = before->reason;
    if (record.spares_single_attempts && !before->spares_single_attempts) record = drain_within(before->within_ms, record.reason);
  }
  Result<bool> stored = co_await put(hub, std::move(key), to_json(record), std::move(call));
  co_return stored;
}

/// No assignment is made while the drain's key exists, so an empty list stays empty.
Task<Result<std::vector<std::string>>> Board::jobs_to_drain(HubPtr hub, Keys keys, std::string agent, Call call) {
  Result<std::vector<KeyValue>> rows = co_await rows_under(hub->store(), keys.assignments(agent), call);
  if (!rows) co_return fail(std::move(rows.error()));
  Result<std::optional<KeyValue>> drain = co_await row_at(hub->store(), keys.drain(agent), call);
  if (!drain) co_return fail(std::move(drain.error()));
  if (!*drain) co_return fail(Errc::key_not_found, "agent '" + agent + "' is no longer drained");
  std::vector<std::string> jobs;
  for (const KeyValue& row : *rows) jobs.push_back(row.key.substr(keys.assignments(agent).size()));
  co_return jobs;
}

Task<Result<std::uint64_t>> Board::abandon(HubPtr hub, Keys keys, std::string agent, Call call) {
  std::uint64_t done = 0;
  for (int tries = 0; tries < tries_max; ++tries) {
    Result<Picture> picture = co_await look(hub, keys, call);
    if (!picture) co_return fail(std::move(picture.error()));
    if (picture->agents.contains(agent))
      co_return fail(Errc::already_exists, "cannot abandon agent '" + agent + "': it is registered; drain it, or cancel its jobs");
    std::vector<Task<Result<Reply>>> writes;
    for (const auto& [job, assignment] : picture->assignments) {
      if (assignment.agent != agent) continue;
      std::optional<Write> write = write_of(Lose{job}, *picture, keys, Guard(), hub->store().wall_millis());
      if (!write) continue;
      write->guards.clear();  // a user is no leader; the write's own compares fence it
      writes.push_back(execute(hub->store(), std::move(*write), call));
    }
    const std::vector<Result<Reply>> replies = co_await recipes::core::run_together(std::move(writes));
    bool has_conflict = false;
    for (const Result<Reply>& reply : replies) {
      if (!reply) co_return fail(reply.error());
      const bool is_lost = txn_succeeded(*reply).value_or(false);
      done += is_lost ? 1 : 0;
      has_conflict = has_conflict || !is_lost;
    }
    if (!has_conflict) co_return done;
  }
  co_return fail(Errc::overloaded, "the agent's jobs keep being changed concurrently; try again");
}

Task<Result<std::uint64_t>> Board::unfreeze(HubPtr hub, Keys keys, Call call) {
  Result<Picture> picture = co_await look(hub, keys, call);
  if (!picture) co_return fail(std::move(picture.error()));
  Txn txn;
  std::uint64_t agents = 0;
  constexpr std::uint64_t agents_max = 100;  // in one transaction
  for (const auto& [agent, record] : picture->gone) {
    if (record.given_up || picture->agents.contains(agent) || agents == agents_max) continue;
    txn.then(PutOp{keys.gone(agent), to_json(GoneRecord{true, record.since_ms})});
    ++agents;
  }
  txn.then(DeleteOp{conclave::Keys::one(keys.freeze())});
  Result<Reply> reply = co_await execute(hub->store(), Write{std::move(txn), {}}, call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return agents;
}

Task<Result<bool>> Board::resume(HubPtr hub, Keys keys, Call call) {
  Store& store = hub->store();
  const Result<bool> marked = co_await mark_cluster(store, keys, call);
  if (!marked) co_return fail(marked.error());
  const Result<Picture> picture = co_await picture_of(store, keys, {keys.restore()}, call);
  if (!picture) co_return fail(picture.error());
  if (!picture->restore.waits()) co_return false;
  Result<bool> resumed = co_await put(hub, keys.restore_resumed(), to_json(MomentRecord{store.wall_millis()}), std::move(call));
  co_return resumed;
}

}  // namespace conclave::scheduler
