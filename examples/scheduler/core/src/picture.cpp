#include "conclave/scheduler_core/picture.hpp"

#include <algorithm>

#include "conclave/base/lenient_json.hpp"

namespace conclave::scheduler {
namespace {

template <class T>
void set(ByName<T>& map, const std::string& name, std::optional<T> value) {
  if (value)
    map.insert_or_assign(name, std::move(*value));
  else
    map.erase(name);
}

/// Takes a job out of Picture::finished_runs, before it changes.
void unindex_run(Picture& picture, const std::string& name) {
  const auto runs = picture.finished_runs.find(schedule_in_name(spec_of(name)));
  if (runs == picture.finished_runs.end()) return;
  if (const auto job = picture.jobs.find(name); job != picture.jobs.end()) runs->second.erase({job->second.changed, name});
  if (runs->second.empty()) picture.finished_runs.erase(runs);
}

struct Applying {
  Picture& picture;
  const std::optional<Row>& row;

  void operator()(const SpecKey& key) const {
    std::optional<Spec> spec;
    if (row)
      if (auto read = spec_from_json(row->value); read && read->id == key.spec) spec = std::move(*read);
    if (spec && submitted_with(*spec) < spec->count)
      picture.large_arrays.insert(key.spec);
    else
      picture.large_arrays.erase(key.spec);
    set(picture.submitted, key.spec, spec ? std::optional(row->created) : std::nullopt);
    set(picture.specs, key.spec, std::move(spec));
  }
  void operator()(const JobKey& key) const {
    std::optional<Job> job;
    if (row)
      if (auto record = job_from_json(row->value)) job = Job{std::move(*record), row->created, row->changed};
    unindex_run(picture, key.job);
    const bool is_finished = job && is_final(job->record.phase);
    if (const std::string_view schedule = schedule_in_name(spec_of(key.job)); is_finished && !schedule.empty())
      picture.finished_runs[std::string(schedule)].emplace(job->changed, key.job);
    set(picture.unfinished, key.job, is_finished ? std::nullopt : job);
    set(picture.jobs, key.job, std::move(job));
  }
  [[nodiscard]] std::optional<AgentRow> agent_row() const {
    if (row)
      if (auto record = agent_from_json(row->value)) return AgentRow{std::move(*record), row->lease, row->created};
    return std::nullopt;
  }
  void operator()(const AgentKey& key) const { set(picture.agents, key.agent, agent_row()); }
  void operator()(const KnownKey& key) const { set(picture.known, key.agent, row ? known_from_json(row->value) : std::nullopt); }
  void operator()(const RebootKey& key) const { set(picture.reboots, key.agent, agent_row()); }
  void operator()(const AssignKey& key) const {
    std::optional<Assignment> assignment;
    if (row) {
      if (auto record = assign_from_json(row->value)) assignment = Assignment{key.agent, std::move(*record), row->created};
    } else if (const auto other = picture.assignments.find(key.job);
               other != picture.assignments.end() && other->second.agent != key.agent) {
      return;  // of an agent that no longer has it
    }
    set(picture.assignments, key.job, std::move(assignment));
  }
  void operator()(const DrainKey& key) const { set(picture.drains, key.agent, row ? drain_from_json(row->value) : std::nullopt); }
  void operator()(const GoneKey& key) const {
    const auto record = row ? gone_from_json(row->value) : std::nullopt;
    if (row) picture.gone_changed = std::max(picture.gone_changed, row->changed);
    set(picture.gone, key.agent, record);
    set(picture.gone_created, key.agent, record ? std::optional(row->created) : std::nullopt);
  }
  void operator()(const RefusedKey& key) const {
    set(picture.refused, key.agent, row ? refused_from_json(row->value) : std::nullopt);
  }
  void operator()(const ScheduleKey& key) const {
    std::optional<ScheduleRow> schedule;
    if (row)
      if (auto record = schedule_from_json(row->value)) schedule = ScheduleRow{std::move(*record), row->changed, row->created};
    set(picture.schedules, key.schedule, std::move(schedule));
  }
  void operator()(const HistoryKey& key) const {
    std::optional<HistoryRow> history;
    if (row)
      if (auto record = history_from_json(row->value)) {
        record->recorded = std::min(record->recorded, row->changed);  // the key may have been copied from another cluster
        history = HistoryRow{std::move(*record), row->changed};
      }
    set(picture.histories, key.schedule, std::move(history));
  }
  void operator()(const LeaderKey& key) const {
    std::optional<Candidate> candidate;
    if (row) {
      candidate = Candidate{{}, row->created};
      if (const auto json = lenient::object_from(row->value)) lenient::read(*json, "owner", candidate->owner);
    }
    set(picture.schedulers, key.place, std::move(candidate));
  }
  void operator()(const FreezeKey&) const { picture.freeze = row ? freeze_from_json(row->value) : std::nullopt; }
  void operator()(const RestoreKey& key) const {
    Restore::Moment& moment = key.is_resume ? picture.restore.resumed : picture.restore.noticed;
    moment = row ? Restore::Moment{row->changed, moment_from_json(row->value).value_or(MomentRecord()).at_ms} : Restore::Moment();
  }
  void operator()(const OtherKey&) const {}
};

}  // namespace

void Picture::apply(const Keys& keys, std::string_view key, const std::optional<Row>& row) {
  std::visit(Applying{*this, row}, keys.parse(key));
}

const Spec* Picture::spec_of(std::string_view job) const {
  const auto found = specs.find(scheduler::spec_of(job));
  return found == specs.end() ? nullptr : &found->second;
}

JobsView Picture::jobs_of(const Spec& spec) const {
  if (spec.is_array()) return {jobs.lower_bound(spec.id + "."), jobs.lower_bound(spec.id + "/")};  // '/' follows '.'
  const auto job = jobs.find(spec.id);
  return {job, job == jobs.end() ? job : std::next(job)};
}

bool Picture::waits_for_resume(const Spec& spec) const { return restore.waits() && restore.brought_back(submitted.at(spec.id)); }

bool Picture::is_forgotten(std::string_view agent) const {
  const auto record = gone.find(agent);
  return record != gone.end() && record->second.forgotten;
}

const Candidate* Picture::leader() const {
  const auto oldest = std::min_element(schedulers.begin(), schedulers.end(),
                                       [](const auto& a, const auto& b) { return a.second.created < b.second.created; });
  return oldest == schedulers.end() ? nullptr : &oldest->second;
}

const ScheduleHistory& Picture::history_of(std::string_view schedule) const {
  static const ScheduleHistory none;
  const auto row = schedules.find(schedule);
  const auto history = histories.find(schedule);
  // Version 0.1.0 removed a schedule without its history, which a later schedule of that name must not inherit.
  const bool is_its_own = row != schedules.end() && history != histories.end() && history->second.changed >= row->second.created;
  return is_its_own ? history->second.record : none;
}

}  // namespace conclave::scheduler
