#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/prng.hpp"
#include "conclave/base/time.hpp"
#include "conclave/scheduler_core/picture.hpp"
#include "conclave/scheduler_core/queue.hpp"
#include "conclave/scheduler_core/schedule_changes.hpp"
#include "conclave/scheduler_core/schedule_runs.hpp"

namespace conclave::scheduler {

struct Settings {
  milliseconds agent_ttl{10'000};       ///< of the agents' leases: a leader takes nothing away before it has led for so long
  milliseconds grace{20'000};           ///< how long an agent that vanished is waited for
  milliseconds freeze_window{60'000};   ///< agents that vanish within it count together
  std::uint64_t freeze_percent = 25;    ///< more of all agents than that: freeze
  std::uint64_t freeze_agents_min = 2;  ///< fewer never freeze
  milliseconds forget_gone_after{600'000};
  std::uint64_t losses_max = 16;     ///< a job that was lost more often is dead
  std::uint64_t history_max = 1000;  ///< final jobs that are kept; an array counts for 100 at most
  std::uint64_t round_max = 256;     ///< decisions of one round
  bool preempt = false;              ///< more urgent work takes the place of less urgent
  /// See Retention, whose jobs_max is history_max.
  std::uint64_t recent_max = 0;
  std::uint64_t schedule_runs_kept = 100;
  /// How long an agent may take from the end of its drain to the end of its reboot. It equals locksmith's default deadline.
  milliseconds reboot_wait = std::chrono::minutes(30);
  /// Keeps the list of known agents from growing without end where each agent has a new name.
  milliseconds forget_absent_after = std::chrono::days(30);
};

/// pending -> assigned
struct Assign {
  std::string job;
  std::string agent;
};
/// active -> lost, because the agent is gone, or the assignment comes from a backup
struct Lose {
  std::string job;
};
/// pending, failed, lost -> `record`
struct Settle {
  std::string job;
  JobRecord record;
  bool runs_on_failure = true;  ///< if the job becomes dead
};
/// The agent is asked to stop a job.
struct AskToStop {
  std::string job;
  Stop stop = Stop::give_back;
  std::string reason;
};
struct MarkGone {
  std::string agent;
  bool given_up = false;
};
struct ForgetGone {
  std::string agent;
};
/// Changes the list of known agents. Without a record, the agent leaves it.
struct SetKnown {
  std::string agent;
  std::optional<KnownRecord> record;
};
/// The agent is no longer expected back from its reboot.
struct ForgetReboot {
  std::string agent;
};
struct BeginFreeze {
  std::uint64_t gone = 0;
  std::uint64_t agents = 0;
};
struct EndFreeze {};
/// Elements of an array that were not submitted with it are added.
struct Extend {
  std::string spec;
  std::uint64_t from = 0;
  std::uint64_t end = 0;
};
/// A job that runs everywhere gets its elements for these agents.
struct Expand {
  std::string spec;
  std::vector<std::string> agents;
  bool is_last = false;  ///< the placeholder goes
};
/// A spec all of whose jobs are final goes, with its jobs.
struct ForgetSpec {
  std::string spec;
};
using Decision = std::variant<Assign, Lose, Settle, AskToStop, MarkGone, ForgetGone, BeginFreeze, EndFreeze, Extend, ScheduleChange,
                              ForgetSpec, ForgetReboot, Expand, SetKnown>;

/// What a leading scheduler should do next. Made when the leadership begins: what it remembers is when it saw what, by its own
/// clock. Only schedules go by the clock on the wall. All decisions of a round can be carried out in any order, each or not at all;
/// the next round sees what came of them.
class Planner {
 public:
  /// Without `zones` no schedule is kept.
  Planner(Settings settings, Instant led_since, std::uint64_t seed, ZoneOf zones = {});

  /// `wall_ms`: since 1970.
  [[nodiscard]] std::vector<Decision> plan(const Picture& picture, Instant now, std::int64_t wall_ms = 0);
  /// The agent announced its shutdown and then ended. If both happen between two rounds, no picture shows the announcement.
  void note_clean_exit(const std::string& agent) { alive_[agent] = true; }
  /// When to plan again if nothing changes; after the last plan().
  [[nodiscard]] Instant wake_at() const { return wake_at_; }

 private:
  struct Seen {
    std::uint64_t epoch = 0;
    Instant at{};
  };
  /// What is known of a schedule as it was changed last.
  struct Timetable {
    Revision changed;
    std::optional<OffsetAt> offset;
    std::int64_t seen_ms = 0;  ///< when `next_ms` was found
    std::int64_t next_ms = 0;
  };
  void watch_agents(const Picture& picture, Instant now);
  void freeze_or_not(const Picture& picture, Instant now);
  void give_up(const Picture& picture, Instant now);
  void time_absences(const Picture& picture, Instant now);
  void time_reboots(const Picture& picture, Instant now);
  [[nodiscard]] bool may_still_run(const Picture& picture, const std::string& job, const std::string& agent, Instant now);
  void settle(const Picture& picture);
  void drain(const Picture& picture, Instant now);
  void extend(const Picture& picture);
  void keep_schedules(const Picture& picture, Instant now, std::int64_t wall_ms);
  void keep_schedule(const Picture& picture, const std::string& name, Instant now, std::int64_t wall_ms);
  void pass_time(ScheduleChange& change, const Obstacle& obstacle, Instant now, std::int64_t wall_ms);
  [[nodiscard]] Obstacle obstacle_of(const Picture& picture, const ScheduleChange& change, const StoredRun& run, Instant now);
  void end_runs(const Picture& picture, const ScheduleChange& change, const ScheduleRuns& runs, const Obstacle& obstacle);
  /// `phase` is cancelled or dead.
  void end_run(const Picture& picture, const Spec& spec, Phase phase, const std::string& why);
  void end_job(const Picture& picture, const std::string& job, Phase phase, const std::string& why, bool runs_on_failure);
  void list_agents(const Picture& picture, std::int64_t wall_ms);
  void run_everywhere(const Picture& picture, Instant now);
  void expand(const Picture& picture, const Spec& spec);
  void apply_overlap(const Picture& picture, const std::string& later, const std::string& earlier);
  void end_element(const Picture& picture, const std::string& job, Phase phase, const std::string& why);
  /// Whether nothing but the lack of an agent, or a backoff, keeps a pending job from starting.
  [[nodiscard]] bool may_start(const Picture& picture, const Spec& spec, const Job& job);
  void assign(const Picture& picture, Instant now);
  void forget(const Picture& picture, Instant now, std::int64_t wall_ms);
  [[nodiscard]] const Readiness& ready(const Picture& picture, const Spec& spec);
  [[nodiscard]] bool is_due(const std::string& name, const Job& job, Instant now);
  void wake(Instant when) { wake_at_ = std::min(wake_at_, when); }
  [[nodiscard]] bool is_full() const { return decisions_.size() >= settings_.round_max; }

  Settings settings_;
  ZoneOf zones_;
  ByName<Timetable> timetables_;
  Instant led_since_;
  Prng prng_;
  Instant wake_at_ = Instant::max();
  std::vector<Decision> decisions_;
  bool first_ = true;
  ByName<bool> alive_;        ///< agents as of the last round; true: leaving
  ByName<Instant> vanished_;  ///< and not given up
  ByName<Instant> gone_seen_;
  /// By agent: since when it is known not to have registered.
  struct Absence {
    Revision gone_created;
    Instant since{};
  };
  ByName<Absence> absences_;
  /// By agent: since when its reboot has been timed. The create revision of its key tells one reboot from the next.
  struct Reboot {
    Revision created;
    Instant since{};
  };
  ByName<Reboot> reboots_;
  ByName<Instant> drain_seen_;
  ByName<Seen> pending_seen_;
  std::map<const Spec*, Readiness> ready_;  ///< of this round
  std::set<const Spec*> held_;              ///< runs of schedules that must not be assigned in this round
  std::set<std::string> held_elements_;     ///< the same for single elements of jobs that run everywhere
  std::set<std::string> ended_elements_;    ///< in this round
  ByName<Instant> unable_since_;            ///< by such an element: since when its agent cannot take it
  /// By schedule: its run that no agent can take, and since when.
  struct Stranded {
    std::string run;
    Instant since{};
    bool is_over_limit = false;
  };
  ByName<Stranded> stranded_;
  Instant forget_at_{};
};

/// How long to wait after the `failures`th failure: doubles from backoff_ms to backoff_max_ms; between a half of that and the
/// whole.
[[nodiscard]] std::uint64_t backoff(const Spec& spec, std::uint64_t failures, Prng& prng);

}  // namespace conclave::scheduler
