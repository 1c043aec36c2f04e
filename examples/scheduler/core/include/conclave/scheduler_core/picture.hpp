#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "conclave/base/ids.hpp"
#include "conclave/scheduler_core/keys.hpp"
#include "conclave/scheduler_core/records.hpp"
#include "conclave/scheduler_core/schedule.hpp"

namespace conclave::scheduler {

/// A key of the store as it is now.
struct Row {
  std::string_view value;
  Revision created;
  Revision changed;
  LeaseId lease;
};

struct Job {
  JobRecord record;
  Revision created;  ///< older is earlier in the queue
  Revision changed;
};
struct AgentRow {
  AgentRecord record;
  LeaseId lease;
  Revision created;
};
struct Assignment {
  std::string agent;
  AssignRecord record;
  Revision created;  ///< fences its epoch: whoever has the job compares it
};

struct ScheduleRow {
  ScheduleRecord record;
  Revision changed;
  Revision created;
};
struct HistoryRow {
  ScheduleHistory record;
  Revision changed;
};
/// A running scheduler, by its key in the election.
struct Candidate {
  std::string owner;  ///< its host and process, for people
  Revision created;
};
inline constexpr std::string_view no_scheduler_reason = "no scheduler is running";

/// The latest restore or recovery of the cluster, which may have lost the record of work that was done. All zero if there was none.
struct Restore {
  struct Moment {
    Revision revision;
    std::int64_t at_ms = 0;
  };
  Moment noticed;
  Moment resumed;  ///< by an operator; earlier than `noticed` if that was for an earlier restore
  [[nodiscard]] bool waits() const { return resumed.revision < noticed.revision; }
  /// Whether what was written at this revision comes from the backup.
  [[nodiscard]] bool brought_back(Revision written) const { return written < noticed.revision; }
};
inline constexpr std::string_view restore_wait_reason = "the cluster was restored; waiting for `conclave-scheduler resume`";
/// Why a run counts as lost.
inline constexpr std::string_view restore_loss_reason = "the cluster was restored, and the job may have run since the backup";

template <class T>
using ByName = std::map<std::string, T, std::less<>>;

/// Consecutive jobs of a picture.
struct JobsView {
  ByName<Job>::const_iterator first, last;
  [[nodiscard]] auto begin() const { return first; }
  [[nodiscard]] auto end() const { return last; }
};

/// Everything under a scheduler's directory at one revision. What is no record of ours is as if it were not there.
struct Picture {
  ByName<Spec> specs;
  ByName<Revision> submitted;  ///< when each spec was
  ByName<Job> jobs;
  ByName<AgentRow> agents;
  ByName<AgentRow> reboots;        ///< agents that are drained for a reboot and expected back, whether registered or not
  ByName<Assignment> assignments;  ///< by job
  ByName<DrainRecord> drains;
  ByName<GoneRecord> gone;
  ByName<Revision> gone_created;  ///< an agent deletes that key when it registers, so this names one absence
  Revision gone_changed;          ///< the latest write to any of these keys
  ByName<KnownRecord> known;
  ByName<RefusedRecord> refused;
  ByName<ScheduleRow> schedules;
  ByName<HistoryRow> histories;  ///< read them with history_of()
  ByName<Candidate> schedulers;
  std::optional<FreezeRecord> freeze;
  Restore restore;

  /// Indexes that apply() maintains, so that a leader's round does not have to visit finished jobs.
  ByName<Job> unfinished;                           ///< those of `jobs` whose phase is not final
  std::set<std::string, std::less<>> large_arrays;  ///< the specs whose elements are not all submitted with them
  /// By schedule: the finished jobs that are named like its runs, in the order of their last change.
  ByName<std::set<std::pair<Revision, std::string>>> finished_runs;

  /// `row` empty: the key is gone.
  void apply(const Keys& keys, std::string_view key, const std::optional<Row>& row);
  /// The spec of a job, if there is a good one.
  [[nodiscard]] const Spec* spec_of(std::string_view job) const;
  /// The job of a spec, or the elements of its array that exist so far.
  [[nodiscard]] JobsView jobs_of(const Spec& spec) const;
  /// Whether it comes from a backup, and no operator has resumed the scheduler since.
  [[nodiscard]] bool waits_for_resume(const Spec& spec) const;
  [[nodiscard]] bool waits_for_resume(const ScheduleRow& schedule) const { return restore.waits() && restore.brought_back(schedule.created); }
  [[nodiscard]] bool is_forgotten(std::string_view agent) const;
  /// The leading scheduler; null if none is running.
  [[nodiscard]] const Candidate* leader() const;
  /// An empty history if none has been written since the schedule was created.
  [[nodiscard]] const ScheduleHistory& history_of(std::string_view schedule) const;
};

}  // namespace conclave::scheduler
