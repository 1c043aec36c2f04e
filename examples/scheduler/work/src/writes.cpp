#include "conclave/scheduler/writes.hpp"

#include <algorithm>

#include "conclave/recipes_core/place.hpp"
#include "conclave/scheduler_core/everywhere.hpp"
#include "conclave/scheduler_core/lost_runs.hpp"
#include "mutants.hpp"

namespace conclave::scheduler {
namespace {

using recipes::core::row_of;

constexpr std::size_t job_name_kept = 40;  // of 64 bytes that names may have

PutOp put_of(std::string key, std::string value) { return PutOp{std::move(key), std::move(value)}; }
DeleteOp erase_of(std::string key) { return DeleteOp{conclave::Keys::one(std::move(key)), false}; }
DeleteOp erase_under(std::string prefix) { return DeleteOp{conclave::Keys::prefix(std::move(prefix)), false}; }
Compare hangs_on(std::string key, LeaseId lease) {
  return {conclave::Keys::one(std::move(key)), Compare::Target::lease, Compare::Relation::equal, lease.value(), {}};
}

/// The keys of a spec and all that belongs to its jobs; the names of elements begin with the spec's and a dot.
void erase_spec(Txn& txn, const Keys& keys, const Spec& spec) {
  txn.then(erase_of(keys.spec(spec.id))).then(erase_of(keys.job(spec.id))).then(erase_under(keys.runs(spec.id)));
  if (spec.is_array()) txn.then(erase_under(keys.job(spec.id + "."))).then(erase_under(keys.runs() + spec.id + "."));
  if (!spec.idempotency_key.empty()) txn.then(erase_of(keys.idempotency(spec.idempotency_key)));
}

/// That no job of an array was changed or added since `latest`: one condition, however many there are.
Compare unchanged_since(const Keys& keys, const Spec& spec, Revision latest) {
  return {conclave::Keys::prefix(keys.job(spec.id + ".")), Compare::Target::mod, Compare::Relation::less, latest.value() + 1, {}};
}

/// The conditions under which a spec may be forgotten: its jobs are as they were seen.
void when_unchanged(Txn& txn, const Keys& keys, const Spec& spec, const ByName<Job>& jobs) {
  Revision latest;
  if (!spec.is_array()) {
    if (const auto job = jobs.find(spec.id); job != jobs.end())
      txn.when(Compare::mod_revision_is(keys.job(spec.id), job->second.changed));
    return;
  }
  const std::string prefix = spec.id + ".";
  for (auto job = jobs.lower_bound(prefix); job != jobs.end() && job->first.starts_with(prefix); ++job)
    latest = std::max(latest, job->second.changed);
  txn.when(unchanged_since(keys, spec, latest));
}

/// A spec and the jobs that are there from its beginning.
void put_spec(Txn& txn, const Keys& keys, const Spec& spec, std::int64_t wall_ms) {
  JobRecord record;
  record.submitted_ms = record.changed_ms = wall_ms;
  txn.when(Compare::missing(keys.spec(spec.id)));
  txn.then(put_of(keys.spec(spec.id), to_stored_json(spec)));
  if (spec.count == 0) txn.then(put_of(keys.job(spec.everywhere ? placeholder_of(spec.id) : spec.id), to_json(record)));
  for (std::uint64_t index = 0; spec.count != 0 && index < submitted_with(spec); ++index)
    txn.then(put_of(keys.job(element_of(spec.id, index)), to_json(record)));
}

/// What is run because a job failed for good: a job of its own, anywhere.
Spec mourner_of(const Picture& picture, const std::string& job, const Spec& of, const JobRecord& dead) {
  Spec spec;
  spec.id = (is_placeholder(job) ? of.id : job).substr(0, job_name_kept) + "-failed-" + std::to_string(dead.epoch);
  std::replace(spec.id.begin(), spec.id.end(), '.', '-');
  // Earlier jobs of that name, and runs of a schedule with a long name, have the same stem.
  const std::string stem = spec.id;
  for (std::uint64_t number = 2; picture.specs.contains(spec.id); ++number) spec.id = stem + "-" + std::to_string(number);
  spec.command = of.on_failure;
  spec.env = of.env;
  spec.env["CONCLAVE_FAILED_JOB"] = job;
  spec.env["CONCLAVE_FAILED_REASON"] = dead.reason;
  spec.env["CONCLAVE_FAILED_AGENT"] = dead.agent;
  spec.priority = of.priority;
  return spec;
}

Txn schedule_txn(const Keys& keys, const Picture& picture, const ScheduleChange& change, std::int64_t wall_ms) {
  const std::string key = keys.schedule(change.schedule);
  const auto before = picture.schedules.find(change.schedule);
  Txn txn;
  txn.when(before == picture.schedules.end() ? Compare::missing(key) : Compare::mod_revision_is(key, before->second.changed));
  // If there is a job of that name, the time has had its run: a clock went back.
  if (change.run && !picture.specs.contains(change.run->id)) put_spec(txn, keys, *change.run, wall_ms);
  txn.then(put_of(key, to_json(change.record))).then(put_of(keys.history(change.schedule), to_json(change.history)));
  return txn;
}

struct Writing {
  const Picture& picture;
  const Keys& keys;
  std::int64_t wall_ms;
  using Maybe = std::optional<Txn>;

  [[nodiscard]] const Job* job(const std::string& name) const {
    const auto found = picture.jobs.find(name);
    return found == picture.jobs.end() ? nullptr : &found->second;
  }

  Maybe operator()(const Assign& decision) const {
    const Job* const before = job(decision.job);
    const auto agent = picture.agents.find(decision.agent);
    if (before == nullptr || agent == picture.agents.end()) return std::nullopt;
    JobRecord after = before->record;
    after.phase = Phase::assigned;
    after.agent = decision.agent;
    after.reason.clear();
    after.delay_ms = 0;
    after.started_ms = 0;
    after.changed_ms = wall_ms;
    ++after.epoch;
    Txn txn;
    txn.when(Compare::mod_revision_is(keys.job(decision.job), before->changed));
    txn.when(Compare::create_revision_is(keys.agent(decision.agent), agent->second.created));
    txn.when(hangs_on(keys.agent(decision.agent), agent->second.lease));
    txn.when(Compare::missing(keys.drain(decision.agent)));
    txn.when(Compare::missing(keys.assign(decision.agent, decision.job)));
    txn.then(put_of(keys.job(decision.job), to_json(after)));
    txn.then(put_of(keys.assign(decision.agent, decision.job), to_json(AssignRecord{after, Stop::none, {}})));
    return txn;
  }
  Maybe operator()(const Lose& decision) const {
    const Job* const before = job(decision.job);
    const auto seat = picture.assignments.find(decision.job);
    if (before == nullptr || seat == picture.assignments.end()) return std::nullopt;
    const std::string& agent = seat->second.agent;
    RunRecord run;
    run.agent = agent;
    run.phase = seat->second.record.stop == Stop::cancel ? Phase::cancelled : Phase::lost;
    const bool is_restored = picture.restore.brought_back(seat->second.created);
    run.reason = is_restored ? std::string(restore_loss_reason) : "agent " + agent + " is gone";
    run.never_started = before->record.phase == Phase::assigned && !is_restored;
    run.ended_ms = wall_ms;
    Txn txn;
    if (!is_restored) txn.when(Compare::missing(keys.agent(agent)));
    // If the agent was back meanwhile, its runs have got more time.
    if (const auto gone = picture.gone_created.find(agent); gone != picture.gone_created.end())
      txn.when(Compare::create_revision_is(keys.gone(agent), gone->second));
    txn.when(Compare::mod_revision_is(keys.job(decision.job), before->changed));
    txn.when(Compare::create_revision_is(keys.assign(agent, decision.job), seat->second.created));
    txn.then(put_of(keys.job(decision.job), to_json(after_report(before->record, run, wall_ms))));
    txn.then(erase_of(keys.assign(agent, decision.job)));
    txn.then(put_of(keys.run(decision.job, before->record.epoch), to_json(run)));
    return txn;
  }
  Maybe operator()(const Settle& decision) const {
    const Job* const before = job(decision.job);
    if (before == nullptr) return std::nullopt;
    JobRecord after = decision.record;
    after.changed_ms = wall_ms;
    Txn txn;
    txn.when(Compare::mod_revision_is(keys.job(decision.job), before->changed));
    txn.then(put_of(keys.job(decision.job), to_json(after)));
    const Spec* const spec = picture.spec_of(decision.job);
    if (after.phase == Phase::dead && decision.runs_on_failure && spec != nullptr && !spec->on_failure.empty())
      put_spec(txn, keys, mourner_of(picture, decision.job, *spec, after), wall_ms);
    return txn;
  }
  Maybe operator()(const AskToStop& decision) const {
    const auto seat = picture.assignments.find(decision.job);
    if (seat == picture.assignments.end()) return std::nullopt;
    AssignRecord record = seat->second.record;
    record.stop = decision.stop;
    record.reason = decision.reason;
    return std::get<Txn>(ask_to_stop(keys, seat->second.agent, decision.job, seat->second.created, std::move(record)).body);
  }
  Maybe operator()(const MarkGone& decision) const {
    const auto before = picture.gone.find(decision.agent);
    GoneRecord record{decision.given_up, before == picture.gone.end() ? wall_ms : before->second.since_ms};
    Txn txn;
    txn.when(Compare::missing(keys.agent(decision.agent)));
    // An operator may have forgotten the agent since this picture.
    txn.when({conclave::Keys::one(keys.gone(decision.agent)), Compare::Target::mod, Compare::Relation::less, picture.gone_changed.value() + 1, {}});
    txn.then(put_of(keys.gone(decision.agent), to_json(record)));
    return txn;
  }
  Maybe operator()(const ForgetGone& decision) const {
    Txn txn;
    txn.then(erase_of(keys.gone(decision.agent)));
    return txn;
  }
  Maybe operator()(const SetKnown& decision) const {
    const std::string key = keys.known(decision.agent);
    Txn txn;
    if (decision.record)
      txn.then(put_of(key, to_json(*decision.record)));
    else
      txn.when(Compare::missing(keys.agent(decision.agent))).then(erase_of(key));
    return txn;
  }
  Maybe operator()(const ForgetReboot& decision) const {
    const auto before = picture.reboots.find(decision.agent);
    if (before == picture.reboots.end()) return std::nullopt;
    Txn txn;
    txn.when(Compare::create_revision_is(keys.reboot(decision.agent), before->second.created));
    txn.then(erase_of(keys.reboot(decision.agent)));
    return txn;
  }
  Maybe operator()(const BeginFreeze& decision) const {
    Txn txn;
    txn.when(Compare::missing(keys.freeze()));
    txn.then(put_of(keys.freeze(), to_json(FreezeRecord{decision.gone, decision.agents, wall_ms})));
    return txn;
  }
  Maybe operator()(const EndFreeze&) const {
    Txn txn;
    txn.then(erase_of(keys.freeze()));
    return txn;
  }
  Maybe operator()(const Extend& decision) const {
    const auto submitted = picture.submitted.find(decision.spec);
    const Job* const first = job(element_of(decision.spec, 0));
    if (submitted == picture.submitted.end() || first == nullptr) return std::nullopt;
    JobRecord record;
    record.submitted_ms = first->record.submitted_ms;
    record.changed_ms = wall_ms;
    // The elements that a backup lacks may have run as well.
    if (picture.restore.brought_back(submitted->second) && runs_at_most_once(picture.specs.at(decision.spec))) {
      record.losses = 1;
      record.reason = restore_loss_reason;
    }
    Txn txn;
    txn.when(Compare::create_revision_is(keys.spec(decision.spec), submitted->second));
    txn.when(Compare::missing(keys.job(element_of(decision.spec, decision.from))));
    for (std::uint64_t index = decision.from; index < decision.end; ++index)
      txn.then(put_of(keys.job(element_of(decision.spec, index)), to_json(record)));
    return txn;
  }
  Maybe operator()(const Expand& decision) const {
    const std::string name = placeholder_of(decision.spec);
    const Job* const placeholder = job(name);
    if (placeholder == nullptr) return std::nullopt;
    JobRecord record;
    record.submitted_ms = placeholder->record.submitted_ms;
    record.changed_ms = wall_ms;
    // Each piece changes the placeholder, so neither a delayed write nor one after a cancellation can add an element.
    Txn txn;
    txn.when(Compare::mod_revision_is(keys.job(name), placeholder->changed));
    for (const std::string& agent : decision.agents) txn.then(put_of(keys.job(element_of(decision.spec, agent)), to_json(record)));
    if (decision.is_last)
      txn.then(erase_of(keys.job(name)));
    else
      txn.then(put_of(keys.job(name), to_json(record)));
    return txn;
  }
  Maybe operator()(const ScheduleChange& decision) const {
    if (!picture.schedules.contains(decision.schedule)) return std::nullopt;
    return schedule_txn(keys, picture, decision, wall_ms);
  }
  Maybe operator()(const ForgetSpec& decision) const {
    Txn txn;
    const auto spec = picture.specs.find(decision.spec);
    if (spec == picture.specs.end()) {
      // Jobs whose spec is not there or not good: one at a time.
      const Job* const alone = job(decision.spec);
      if (alone == nullptr) return std::nullopt;
      txn.when(Compare::mod_revision_is(keys.job(decision.spec), alone->changed));
      txn.then(erase_of(keys.job(decision.spec)))
          .then(erase_of(keys.spec(decision.spec)))
          .then(erase_under(keys.runs(decision.spec)));
      return txn;
    }
    when_unchanged(txn, keys, spec->second, picture.jobs);
    erase_spec(txn, keys, spec->second);
    return txn;
  }
};

Txn agent_txn(const Keys& keys, const Seat& seat) {
  Txn txn;
  if (!mutants::report_without_epoch) txn.when(Compare::create_revision_is(keys.assign(seat.agent, seat.job), seat.created));
  return txn;
}

}  // namespace

std::optional<Write> write_of(const Decision& decision, const Picture& picture, const Keys& keys, const Guard& guard,
                              std::int64_t wall_ms) {
  auto txn = std::visit(Writing{picture, keys, wall_ms}, decision);
  if (!txn) return std::nullopt;
  return Write{std::move(*txn), {guard}};
}

Write forget_agent(const Keys& keys, const std::string& agent, std::int64_t wall_ms) {
  Txn txn;
  txn.when(Compare::missing(keys.agent(agent)));
  // Without this record, the leader would take the agent for one that has just vanished. The leader deletes it later,
  // and known/AGENT too, which an agent's login may not write.
  txn.then(put_of(keys.gone(agent), to_json(GoneRecord{.given_up = true, .since_ms = wall_ms, .forgotten = true})));
  txn.then(erase_of(keys.reboot(agent))).then(erase_of(keys.drain(agent)));
  return Write{std::move(txn), {}};
}

Txn put_agent(const Keys& keys, const std::string& agent, const AgentRecord& record, LeaseId lease) {
  PutOp put = put_of(keys.agent(agent), to_json(record));
  put.lease = lease;
  Txn txn;
  txn.then(std::move(put));
  if (record.reboots)
    txn.then(put_of(keys.reboot(agent), to_json(record)));
  else
    txn.then(erase_of(keys.reboot(agent)));
  return txn;
}

Write accept(const Keys& keys, const Guard& agent, const Seat& seat, std::int64_t wall_ms) {
  JobRecord after = seat.record;
  after.phase = Phase::accepted;
  after.started_ms = after.changed_ms = wall_ms;
  RunRecord run;
  run.agent = seat.agent;
  run.started_ms = wall_ms;
  Txn txn;
  txn.when(Compare::create_revision_is(keys.assign(seat.agent, seat.job), seat.created));
  txn.when(Compare::mod_revision_is(keys.job(seat.job), seat.created));  // both were written together
  // An assignment from a backup may have been carried out already.
  txn.when({conclave::Keys::one(keys.restore_noticed()), Compare::Target::mod, Compare::Relation::less, seat.created.value(), {}});
  txn.then(row_of(keys.spec(spec_of(seat.job))));
  txn.then(put_of(keys.job(seat.job), to_json(after)));
  txn.then(put_of(keys.run(seat.job, seat.record.epoch), to_json(run)));
  txn.otherwise(row_of(keys.job(seat.job))).otherwise(row_of(keys.assign(seat.agent, seat.job)));
  return Write{std::move(txn), {agent}};
}

Write progress(const Keys& keys, const Guard& agent, const Seat& seat, const RunRecord& run, std::int64_t wall_ms) {
  Txn txn = agent_txn(keys, seat);
  if (seat.record.phase != Phase::running) {
    JobRecord after = seat.record;
    after.phase = Phase::running;
    after.changed_ms = wall_ms;
    txn.when(Compare::mod_revision_is(keys.job(seat.job), seat.changed));
    txn.then(put_of(keys.job(seat.job), to_json(after)));
  }
  txn.then(put_of(keys.run(seat.job, seat.record.epoch), to_json(run)));
  return Write{std::move(txn), {agent}};
}

JobRecord after_report(const JobRecord& before, const RunRecord& run, std::int64_t wall_ms) {
  JobRecord after = before;
  after.phase = run.phase;
  after.reason = run.reason;
  after.changed_ms = wall_ms;
  if (run.phase == Phase::failed) ++after.failures;
  if (run.phase == Phase::lost && !run.never_started) ++after.losses;
  return after;
}

Write report(const Keys& keys, const Guard& agent, const Seat& seat, const RunRecord& run, std::int64_t wall_ms) {
  Txn txn = agent_txn(keys, seat);
  txn.then(put_of(keys.job(seat.job), to_json(after_report(seat.record, run, wall_ms))));
  txn.then(erase_of(keys.assign(seat.agent, seat.job)));
  txn.then(put_of(keys.run(seat.job, seat.record.epoch), to_json(run)));
  return Write{std::move(txn), {agent}};
}

Write submit(const Keys& keys, const Submission& submission, std::uint64_t digest, std::int64_t wall_ms) {
  SubmittedRecord submitted;
  submitted.digest = digest;
  std::map<std::string, bool> own;
  for (const Spec& spec : submission.specs) own[spec.id] = true;
  Txn txn;
  for (const Spec& spec : submission.specs) {
    submitted.specs.push_back(spec.id);
    for (const std::string& name : spec.after)
      if (own.try_emplace(name, false).second) txn.when(Compare::exists(keys.spec(name)));
    put_spec(txn, keys, spec, wall_ms);
  }
  if (!submission.idempotency_key.empty()) {
    txn.when(Compare::missing(keys.idempotency(submission.idempotency_key)));
    txn.then(put_of(keys.idempotency(submission.idempotency_key), to_json(submitted)));
  }
  return Write{std::move(txn), {}};
}

Write change(const Keys& keys, const std::vector<JobChange>& changes) {
  Txn txn;
  for (const JobChange& one : changes) {
    txn.when(one.changed.is_zero() ? Compare::missing(keys.job(one.job))
                                   : Compare::mod_revision_is(keys.job(one.job), one.changed));
    txn.then(put_of(keys.job(one.job), to_json(one.record)));
  }
  return Write{std::move(txn), {}};
}

Write change(const Keys& keys, const Picture& picture, const ScheduleChange& change, std::int64_t wall_ms) {
  return Write{schedule_txn(keys, picture, change, wall_ms), {}};
}

Write ask_to_stop(const Keys& keys, const std::string& agent, const std::string& job, Revision created, AssignRecord record) {
  Txn txn;
  txn.when(Compare::create_revision_is(keys.assign(agent, job), created));
  txn.then(put_of(keys.assign(agent, job), to_json(record)));
  return Write{std::move(txn), {}};
}

Write discard(const Keys& keys, const Spec& spec, const ByName<Job>& jobs) {
  Txn txn;
  when_unchanged(txn, keys, spec, jobs);
  erase_spec(txn, keys, spec);
  return Write{std::move(txn), {}};
}

}  // namespace conclave::scheduler
