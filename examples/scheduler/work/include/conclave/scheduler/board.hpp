#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "conclave/recipes_core/hub.hpp"
#include "conclave/scheduler/writes.hpp"
#include "conclave/scheduler_core/file_request.hpp"

namespace conclave::scheduler {

/// What users do: they submit work, look at it, call it off. A value: its calls outlive it.
class Board {
 public:
  Board(recipes::core::HubPtr hub, Keys keys) : hub_(std::move(hub)), keys_(std::move(keys)) {}
  template <class T>
  using Task = recipes::core::Task<T>;
  using Call = recipes::core::Call;

  struct Submitted {
    std::vector<std::string> specs;
    bool is_new = true;  ///< false: the same was submitted under this idempotency key before
  };
  /// All of it or nothing. Jobs without a name get one. Errors: already_exists (a name is taken, or the key was used for something
  /// else), key_not_found (a dependency), and what check() says.
  [[nodiscard]] Task<Result<Submitted>> submit(Submission submission, Call call) const {
    return submit(hub_, keys_, std::move(submission), std::move(call));
  }
  /// Everything there is, at one revision.
  [[nodiscard]] Task<Result<Picture>> look(Call call) const { return look(hub_, keys_, std::move(call)); }

  static constexpr std::size_t shown_with_runs_max = 100;
  struct Shown {
    Spec spec;
    ByName<Job> jobs;
    std::map<std::string, std::map<std::uint64_t, RunRecord>> runs;  ///< by job and epoch
  };
  /// One job, or all of an array; of arrays with more elements than shown_with_runs_max without their runs. Errors: key_not_found.
  [[nodiscard]] Task<Result<Shown>> show(std::string name, Call call) const {
    return show(hub_, keys_, std::move(name), std::move(call));
  }
  struct LogAsk {
    std::string job;
    std::uint64_t epoch = 0;  ///< zero: the last, and whatever comes after it
    std::uint64_t last = 0;   ///< begin so many bytes before the end; zero: at the beginning
  };
  struct LogStep {
    std::string text;         ///< what is new
    LogTail tail;             ///< for the next step
    bool more = false;        ///< there is more already
    std::uint64_t epoch = 0;  ///< that it is of; zero: it never ran
    JobRecord job;
    RunRecord run;
  };
  /// The next piece of what a job printed: from its agent, or from the store what that has. Errors: key_not_found, invalid_argument
  /// (it is an array).
  [[nodiscard]] Task<Result<LogStep>> log(LogAsk ask, LogTail tail, Call call) const {
    return log(hub_, keys_, std::move(ask), tail, std::move(call));
  }
  /// Some bytes of a file that a run wrote, from its agent. Errors: key_not_found (the agent, the run or the file is not there).
  [[nodiscard]] Task<Result<OutputPiece>> read_file(std::string agent, FileRequest request, Call call) const {
    return read_file(hub_, keys_, std::move(agent), std::move(request), std::move(call));
  }
  /// How many jobs were cancelled or asked to stop; those that are final stay as they are.
  [[nodiscard]] Task<Result<std::uint64_t>> cancel(std::string name, Call call) const {
    return each(hub_, keys_, std::move(name), What::cancel, std::move(call));
  }
  /// Dead and cancelled jobs begin anew. How many. Errors: already_exists for a run of a paused schedule.
  [[nodiscard]] Task<Result<std::uint64_t>> retry(std::string name, Call call) const {
    return each(hub_, keys_, std::move(name), What::retry, std::move(call));
  }
  /// Forgets a spec all of whose jobs are final. Errors: key_not_found, already_exists if some are not.
  [[nodiscard]] Task<Result<bool>> discard(std::string spec, Call call) const {
    return discard(hub_, keys_, std::move(spec), std::move(call));
  }
  /// The part of look() that summarize() and decide() need for one schedule: its runs, the agents, the schedulers, and the jobs that
  /// it or `also_after` names as dependencies. Other jobs are not read, however many there are.
  [[nodiscard]] Task<Result<Picture>> look_at_schedule(std::string name, std::vector<std::string> also_after, Call call) const {
    return look_at_schedule(*this, std::move(name), std::move(also_after), std::move(call));
  }
  /// Adds, replaces, pauses, resumes or runs a schedule, atomically with respect to the leader and other users. `zones` is called on
  /// the client's thread. The outcome and the errors are those of decide().
  [[nodiscard]] Task<Result<ScheduleOutcome>> change_schedule(std::string name, ScheduleRequest request, ZoneOf zones,
                                                              Call call) const {
    return change_schedule(*this, std::move(name), std::move(request), std::move(zones), std::move(call));
  }
  /// False if there was none. Its runs stay.
  [[nodiscard]] Task<Result<bool>> remove_schedule(std::string name, Call call) const {
    return remove_schedule(hub_, keys_, std::move(name), std::move(call));
  }
  /// A repeated drain keeps the deadline and the reason that it does not replace.
  [[nodiscard]] Task<Result<bool>> drain(std::string agent, DrainRecord record, Call call) const {
    return drain(hub_, keys_.drain(agent), std::move(record), std::move(call));
  }
  [[nodiscard]] Task<Result<bool>> undrain(std::string agent, Call call) const {
    return erase(hub_, keys_.drain(agent), std::move(call));
  }
  /// The jobs that are still assigned to a drained agent. Errors: key_not_found if it is not drained.
  [[nodiscard]] Task<Result<std::vector<std::string>>> jobs_to_drain(std::string agent, Call call) const {
    return jobs_to_drain(hub_, keys_, std::move(agent), std::move(call));
  }
  /// Declares the runs of an unreachable agent lost at once, also those that may outlive its lease: the caller knows that its
  /// machine is down. Returns their number. Errors: already_exists if the agent is registered.
  [[nodiscard]] Task<Result<std::uint64_t>> abandon(std::string agent, Call call) const {
    return abandon(hub_, keys_, std::move(agent), std::move(call));
  }
  /// Gives up the agents that are gone and ends the freeze: what they had goes to others. How many agents.
  [[nodiscard]] Task<Result<std::uint64_t>> unfreeze(Call call) const { return unfreeze(hub_, keys_, std::move(call)); }
  /// Lets the jobs and schedules from a backup go on. False if none waited.
  [[nodiscard]] Task<Result<bool>> resume(Call call) const { return resume(hub_, keys_, std::move(call)); }
  /// The part of look() about agents, without their jobs.
  [[nodiscard]] Task<Result<Picture>> look_at_agents(Call call) const { return look_at_agents(hub_, keys_, std::move(call)); }

 private:
  enum class What : std::uint8_t { cancel, retry };
  using HubPtr = recipes::core::HubPtr;
  static Task<Result<Submitted>> submit(HubPtr hub, Keys keys, Submission submission, Call call);
  static Task<Result<Picture>> look(HubPtr hub, Keys keys, Call call);
  static Task<Result<Shown>> show(HubPtr hub, Keys keys, std::string name, Call call);
  static Task<Result<std::uint64_t>> each(HubPtr hub, Keys keys, std::string name, What what, Call call);
  static Task<Result<std::uint64_t>> together(HubPtr hub, Keys keys, std::vector<JobChange> changes, What what, Call call);
  static Task<Result<LogStep>> log(HubPtr hub, Keys keys, LogAsk request, LogTail tail, Call call);
  static Task<Result<OutputPiece>> read_file(HubPtr hub, Keys keys, std::string agent, FileRequest request, Call call);
  static Task<Result<bool>> one(HubPtr hub, Keys keys, std::string job, What what, Call call);
  static Task<Result<bool>> discard(HubPtr hub, Keys keys, std::string spec, Call call);
  static Task<Result<ScheduleOutcome>> change_schedule(Board board, std::string name, ScheduleRequest request, ZoneOf zones,
                                                       Call call);
  static Task<Result<Picture>> look_at_schedule(Board board, std::string name, std::vector<std::string> also_after, Call call);
  static Task<Result<bool>> remove_schedule(HubPtr hub, Keys keys, std::string name, Call call);
  static Task<Result<bool>> put(HubPtr hub, std::string key, std::string value, Call call);
  static Task<Result<bool>> erase(HubPtr hub, std::string key, Call call);
  static Task<Result<bool>> drain(HubPtr hub, std::string key, DrainRecord record, Call call);
  static Task<Result<std::vector<std::string>>> jobs_to_drain(HubPtr hub, Keys keys, std::string agent, Call call);
  static Task<Result<std::uint64_t>> abandon(HubPtr hub, Keys keys, std::string agent, Call call);
  static Task<Result<std::uint64_t>> unfreeze(HubPtr hub, Keys keys, Call call);
  static Task<Result<bool>> resume(HubPtr hub, Keys keys, Call call);
  static Task<Result<Picture>> look_at_agents(HubPtr hub, Keys keys, Call call);
  /// What precedes new jobs and schedules.
  static Task<Result<bool>> admit(HubPtr hub, Keys keys, std::vector<Spec> specs, Call call);

  HubPtr hub_;
  Keys keys_;
};

}  // namespace conclave::scheduler
