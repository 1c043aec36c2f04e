#include "conclave/scheduler_core/queue.hpp"

#include <algorithm>

#include "conclave/scheduler_core/everywhere.hpp"
#include "conclave/scheduler_core/lost_runs.hpp"
#include "conclave/scheduler_core/placement.hpp"
#include "conclave/scheduler_core/schedule_runs.hpp"

namespace conclave::scheduler {

Readiness readiness(const Picture& picture, const Spec& spec) {
  Readiness all;
  for (const std::string& name : spec.after) {
    const auto other = picture.specs.find(name);
    if (other == picture.specs.end()) return {Ready::never, "a dependency no longer exists: " + name};
    const bool is_array = other->second.is_array();
    const std::string prefix = is_array ? name + "." : name;
    std::uint64_t jobs = 0;
    for (auto job = picture.jobs.lower_bound(prefix); job != picture.jobs.end(); ++job, ++jobs) {
      if (is_array ? !job->first.starts_with(prefix) : job->first != prefix) break;
      const Phase phase = job->second.record.phase;
      if (phase == Phase::dead || phase == Phase::cancelled)
        return {Ready::never, "a dependency is " + std::string(name_of(phase)) + ": " + job->first};
      if (phase != Phase::succeeded && all.ready == Ready::yes) all = {Ready::waits, "waiting for " + job->first};
    }
    if (jobs == 0) return {Ready::never, "a dependency no longer exists: " + name};
    if (jobs < other->second.count && all.ready == Ready::yes) all = {Ready::waits, "waiting for " + name};
  }
  return all;
}

bool Queued::operator<(const Queued& other) const {
  if (priority != other.priority) return priority > other.priority;
  if (since != other.since) return since < other.since;
  if (spec != other.spec) return spec->id < other.spec->id;
  // Element numbers have no leading zeros, so the shorter name has the smaller number.
  return name->size() != other.name->size() ? name->size() < other.name->size() : *name < *other.name;
}

Queued queued(const Picture& picture, const std::string& name, const Job& job, const Spec& spec) {
  const auto submitted = picture.submitted.find(spec.id);
  return {spec.priority, submitted == picture.submitted.end() ? job.created : submitted->second, &spec, &name};
}

const Spec* SpecsInOrder::of(const std::string& job) {
  const std::string_view name = spec_of(job);
  if (name == name_) return spec_;
  name_ = name;
  return spec_ = picture_.spec_of(job);
}

Waiting::Waiting(const Picture& picture) : picture_(picture) {
  std::vector<Queued> queue;
  SpecsInOrder specs(picture);
  for (const auto& [name, job] : picture.unfinished) {
    if (job.record.phase != Phase::pending) continue;
    if (const Spec* const spec = specs.of(name)) queue.push_back(queued(picture, name, job, *spec));
  }
  std::sort(queue.begin(), queue.end());
  Placement placement(picture);
  const auto held = held_runs(picture);
  const ByName<std::string> ahead = elements_ahead(picture);
  for (const Queued& next : queue) {
    const Spec& spec = *next.spec;
    const Job& job = picture.jobs.find(*next.name)->second;
    const auto known = row_of_.find(&spec);
    if (known != row_of_.end() && !rows_[known->second].why.empty() && !spec.everywhere) {
      ++rows_[known->second].jobs;
      continue;
    }
    std::string why = spec.after.empty() ? std::string() : readiness(picture, spec).reason;
    if (const auto turn = held.find(&spec); turn != held.end())
      why = "waiting for " + turn->second->id + ", another run of its schedule";
    if (const auto turn = ahead.find(*next.name); turn != ahead.end())
      why = "waiting for " + turn->second + ", another run of its schedule";
    if (picture.waits_for_resume(spec)) why = restore_wait_reason;
    const std::string_view only = pinned_agent(spec, *next.name);
    if (why.empty() && is_placeholder(*next.name)) {
      why = agents_without_element(picture, spec).empty() ? why_no_agent(picture, spec) : "";
    } else if (why.empty() && job.record.delay_ms == 0 && !placement.place(spec, job.record.failed_on, only)) {
      why = placement.why_not(spec, only);
      placement.keep_room(spec, {}, only);
    }
    if (spec.everywhere) why_of_element_[*next.name] = why;
    add(next, job, why);
  }
  if (picture.leader() != nullptr) return;
  for (Row& row : rows_) row.why = std::string(no_scheduler_reason) + (row.why.empty() ? "" : "; " + row.why);
}

void Waiting::add(const Queued& next, const Job& job, const std::string& why) {
  const auto [at, is_new] = row_of_.try_emplace(next.spec, rows_.size());
  if (is_new) rows_.push_back({next.spec->id, *next.name, 0, next.priority, job.record.submitted_ms, {}});
  Row& row = rows_[at->second];
  ++row.jobs;
  if (row.why.empty()) row.why = why;
}

std::string Waiting::why(const std::string& name) const {
  const auto job = picture_.jobs.find(name);
  if (job == picture_.jobs.end()) return {};
  const JobRecord& record = job->second.record;
  if (const Spec* const spec = picture_.spec_of(name);
      spec != nullptr && !is_final(record.phase) && picture_.waits_for_resume(*spec))
    return std::string(restore_wait_reason);
  if (is_active(record.phase) && !picture_.agents.contains(record.agent)) {
    const Spec* const spec = picture_.spec_of(name);
    if (spec != nullptr && may_outlive(*spec, record))
      return record.agent +
             " is unreachable, but the run may go on there; if that machine is down, run `conclave-scheduler abandon " +
             record.agent + "`";
    const std::string ended = record.agent + " is unreachable, so its run has ended; ";
    if (spec != nullptr && runs_at_most_once(*spec) && record.phase != Phase::assigned)
      return ended + "the job will not start again";
    return ended + (picture_.freeze ? "the job is requeued when the freeze ends" : "the job will be requeued");
  }
  if (record.phase != Phase::pending && !is_undecided(record.phase)) return {};
  const std::string before = record.reason.empty() ? "" : " (" + record.reason + ")";
  if (picture_.leader() == nullptr && (is_undecided(record.phase) || record.delay_ms != 0))
    return std::string(no_scheduler_reason) + before;
  if (record.phase != Phase::pending) return {};
  if (const Spec* const spec = picture_.spec_of(name); spec != nullptr && !pinned_agent(*spec, name).empty())
    if (std::string why = why_agent_cannot(picture_, *spec, pinned_agent(*spec, name)); !why.empty()) return why;
  if (record.delay_ms != 0) return "will be retried after a backoff of " + std::to_string(record.delay_ms) + " ms" + before;
  if (const auto own = why_of_element_.find(name); own != why_of_element_.end() && picture_.leader() != nullptr) return own->second;
  const auto row = row_of_.find(picture_.spec_of(name));
  return row == row_of_.end() ? std::string() : rows_[row->second].why;
}

}  // namespace conclave::scheduler
