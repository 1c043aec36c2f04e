#include "campaign/campaign.hpp"

#include <sched.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <system_error>

#include "campaign/shared_array.hpp"

namespace conclave::sim {
namespace {

using RealClock = std::chrono::steady_clock;

/// A child runs the seeds of one world for a slice of time, because a new process for each seed would spend much on page faults.
constexpr Duration slice_max = seconds(5);
constexpr std::size_t slices_per_world_min = 4;

Duration duration_of(const timeval& time) { return seconds(time.tv_sec) + microseconds(time.tv_usec); }

class CampaignRun {
 public:
  explicit CampaignRun(const Campaign& campaign)
      : campaign_(campaign),
        slice_(std::min<Duration>(slice_max, campaign.length / static_cast<int>(campaign.worlds * slices_per_world_min))),
        worlds_(campaign.worlds),
        jobs_(campaign.jobs) {}

  std::vector<WorldTotals> run() {
    while (true) {
      for (Job& job : jobs_)
        if (job.child == 0 && !is_over()) start(job);
      if (std::ranges::all_of(jobs_, [](const Job& job) { return job.child == 0; })) break;
      await_child();
    }
    std::vector<WorldTotals> totals;
    for (const Progress& world : worlds_) totals.push_back({world.seeds, world.failures, world.time});
    return totals;
  }

 private:
  struct Progress {
    std::atomic<std::uint64_t> seeds;
    std::atomic<std::uint64_t> failures;
    Duration time;  ///< a running child counts as one slice, so that the other jobs choose other worlds
  };
  struct Job {
    pid_t child;
    std::size_t world;
    std::atomic<std::uint64_t> seed;
  };

  [[nodiscard]] bool is_over() const {
    const auto has_failed = [](const Progress& world) { return world.failures > 0; };
    return RealClock::now() - began_ >= campaign_.length || (campaign_.until_failure && std::ranges::any_of(worlds_, has_failed));
  }

  void start(Job& job) {
    job.world = static_cast<std::size_t>(std::ranges::min_element(worlds_, {}, &Progress::time) - worlds_.begin());
    worlds_[job.world].time += slice_;
    std::fflush(nullptr);  // or the child would print the buffered text again
    const pid_t child = fork();
    if (child < 0) throw std::system_error(errno, std::generic_category(), "cannot start a process for the campaign");
    if (child == 0) run_slice(job);
    job.child = child;
  }

  /// An exception must end the child, and not unwind into its copy of the parent's stack.
  [[noreturn]] void run_slice(Job& job) noexcept {
    Progress& world = worlds_[job.world];
    const auto end = RealClock::now() + slice_;
    const itimerval limit{{}, {campaign_.seed_time_max.count(), 0}};
    do {
      job.seed = campaign_.first_seed + world.seeds++;
      setitimer(ITIMER_PROF, &limit, nullptr);
      if (!campaign_.run_seed(job.world, job.seed)) ++world.failures;
      std::fflush(nullptr);
    } while (RealClock::now() < end && !is_over());
    _exit(0);
  }

  void await_child() {
    int status = 0;
    rusage used{};
    const pid_t child = wait4(-1, &status, 0, &used);
    if (child < 0 && errno != EINTR) throw std::system_error(errno, std::generic_category(), "cannot wait for the campaign");
    const auto job = std::ranges::find(jobs_, child, &Job::child);
    if (job == jobs_.end()) return;
    job->child = 0;
    Progress& world = worlds_[job->world];
    world.time += duration_of(used.ru_utime) + duration_of(used.ru_stime) - slice_;
    if (status == 0) return;
    ++world.failures;
    campaign_.on_crash(job->world, job->seed, status);
  }

  const Campaign& campaign_;
  RealClock::time_point began_ = RealClock::now();
  Duration slice_;
  SharedArray<Progress> worlds_;
  SharedArray<Job> jobs_;
};

}  // namespace

std::size_t usable_processors() {
  cpu_set_t allowed;
  return sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? static_cast<std::size_t>(CPU_COUNT(&allowed)) : 1;
}

std::vector<WorldTotals> run_campaign(const Campaign& campaign) { return CampaignRun(campaign).run(); }

}  // namespace conclave::sim
