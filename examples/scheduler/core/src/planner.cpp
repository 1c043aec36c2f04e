#include "conclave/scheduler_core/planner.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "conclave/scheduler_core/everywhere.hpp"
#include "conclave/scheduler_core/lost_runs.hpp"
#include "conclave/scheduler_core/placement.hpp"
#include "conclave/scheduler_core/retention.hpp"

namespace conclave::scheduler {
namespace {

constexpr std::uint64_t lost_delay_ms_max = 1000;
constexpr std::size_t pieces_of_a_round = 10;

JobRecord settled(const JobRecord& before, Phase phase, std::string reason, std::uint64_t delay_ms = 0) {
  JobRecord after = before;
  after.phase = phase;
  after.reason = std::move(reason);
  after.delay_ms = delay_ms;
  if (before.phase == Phase::failed) {
    std::erase(after.failed_on, before.agent);
    after.failed_on.push_back(before.agent);
    if (after.failed_on.size() > failed_on_max) after.failed_on.erase(after.failed_on.begin());
  }
  return after;
}

bool is_more_than(std::uint64_t part, std::uint64_t whole, std::uint64_t percent) { return part * 100 > whole * percent; }

/// Retention is the only step that visits finished jobs. With more jobs than this, it does not run in each round.
constexpr std::size_t forget_each_round_jobs_max = 2000;

/// Grows with the jobs, so that the share of the leader's time that retention takes does not.
milliseconds forget_interval(std::size_t jobs) { return seconds(std::clamp<std::size_t>(jobs / forget_each_round_jobs_max, 1, 10)); }

}  // namespace

std::uint64_t backoff(const Spec& spec, std::uint64_t failures, Prng& prng) {
  std::uint64_t span = spec.backoff_ms;
  for (std::uint64_t i = 1; i < failures && span < spec.backoff_max_ms; ++i) span *= 2;
  span = std::min(span, spec.backoff_max_ms);
  return prng.between(span / 2, span);
}

const Readiness& Planner::ready(const Picture& picture, const Spec& spec) {
  static const Readiness free;
  if (spec.after.empty()) return free;
  const auto known = ready_.find(&spec);
  return known != ready_.end() ? known->second : ready_.emplace(&spec, readiness(picture, spec)).first->second;
}

Planner::Planner(Settings settings, Instant led_since, std::uint64_t seed, ZoneOf zones)
    : settings_(settings), zones_(std::move(zones)), led_since_(led_since), prng_(seed) {}

std::vector<Decision> Planner::plan(const Picture& picture, Instant now, std::int64_t wall_ms) {
  decisions_.clear();
  wake_at_ = Instant::max();
  ready_.clear();
  held_.clear();
  held_elements_.clear();
  ended_elements_.clear();
  watch_agents(picture, now);
  time_absences(picture, now);
  time_reboots(picture, now);
  freeze_or_not(picture, now);
  give_up(picture, now);
  settle(picture);
  drain(picture, now);
  extend(picture);
  if (zones_) keep_schedules(picture, now, wall_ms);
  run_everywhere(picture, now);
  assign(picture, now);
  list_agents(picture, wall_ms);
  forget(picture, now, wall_ms);
  if (is_full()) wake(now);
  first_ = false;
  return std::exchange(decisions_, {});
}

/// Agents that were there, or have work, and are not there any more. One that took its leave first is given up at once.
void Planner::watch_agents(const Picture& picture, Instant now) {
  std::set<std::string> with_work;
  for (const auto& [job, assignment] : picture.assignments) with_work.insert(assignment.agent);
  const auto went = [&](const std::string& agent, bool leaving) {
    if (picture.agents.contains(agent)) return;
    const auto record = picture.gone.find(agent);
    if (record != picture.gone.end() && record->second.given_up) {
      vanished_.erase(agent);
      return;
    }
    if (leaving) {
      vanished_.erase(agent);
      if (with_work.contains(agent)) decisions_.emplace_back(MarkGone{agent, true});
      return;
    }
    vanished_.try_emplace(agent, first_ ? led_since_ : now);
    if (record == picture.gone.end()) decisions_.emplace_back(MarkGone{agent, false});
  };
  std::set<std::string> absent = with_work;
  for (const auto& [agent, leaving] : alive_) absent.insert(agent);
  for (const auto& [agent, since] : vanished_) absent.insert(agent);
  for (const auto& [agent, record] : picture.gone) absent.insert(agent);
  for (const std::string& agent : absent) {
    const auto before = alive_.find(agent);
    went(agent, before != alive_.end() && before->second);
  }
  alive_.clear();
  for (const auto& [agent, row] : picture.agents) {
    alive_[agent] = row.record.leaving;
    vanished_.erase(agent);
    if (picture.gone.contains(agent)) decisions_.emplace_back(ForgetGone{agent});
  }
}

void Planner::freeze_or_not(const Picture& picture, Instant now) {
  const std::uint64_t gone = vanished_.size();
  const std::uint64_t all = picture.agents.size() + gone;
  if (picture.freeze) {
    if (!is_more_than(gone, all, settings_.freeze_percent)) decisions_.emplace_back(EndFreeze{});
    return;
  }
  const auto recent = static_cast<std::uint64_t>(std::count_if(
      vanished_.begin(), vanished_.end(), [&](const auto& entry) { return now - entry.second <= settings_.freeze_window; }));
  if (recent >= settings_.freeze_agents_min && is_more_than(recent, all, settings_.freeze_percent))
    decisions_.emplace_back(BeginFreeze{recent, all});
}

void Planner::time_absences(const Picture& picture, Instant now) {
  std::erase_if(absences_, [&](const auto& entry) { return !picture.gone.contains(entry.first) || picture.agents.contains(entry.first); });
  for (const auto& [agent, created] : picture.gone_created) {
    if (picture.agents.contains(agent)) continue;
    Absence& absence = absences_[agent];
    if (absence.gone_created != created) absence = {created, now};
  }
}

/// Bounds the wait for a machine that stays down, or that comes back and stays drained. The time in which the drain waits for jobs
/// does not count: locksmithd has its own limit for that, which may be hours.
void Planner::time_reboots(const Picture& picture, Instant now) {
  std::erase_if(reboots_, [&](const auto& entry) { return !picture.reboots.contains(entry.first); });
  if (picture.reboots.empty()) return;
  std::set<std::string_view> with_work;
  for (const auto& [job, assignment] : picture.assignments) with_work.insert(assignment.agent);
  for (const auto& [name, row] : picture.reboots) {
    const bool is_registered = picture.agents.contains(name);
    if (is_registered && with_work.contains(name)) {
      reboots_.erase(name);
      continue;
    }
    Reboot& reboot = reboots_[name];
    if (reboot.created != row.created) reboot = {row.created, now};
    if (const Instant until = reboot.since + settings_.reboot_wait; now < until) {
      wake(until);
      continue;
    }
    decisions_.emplace_back(ForgetReboot{name});
    if (!is_registered && !picture.gone.contains(name)) decisions_.emplace_back(MarkGone{name, true});
  }
}

/// `agent` is gone. While its run may go on, the job stays assigned, so that no second copy starts and the result still counts.
bool Planner::may_still_run(const Picture& picture, const std::string& job, const std::string& agent, Instant now) {
  const Spec* const spec = picture.spec_of(job);
  const auto row = picture.jobs.find(job);
  if (spec == nullptr || row == picture.jobs.end() || !may_outlive(*spec, row->second.record)) return false;
  const Instant until = absences_.at(agent).since + outlive_wait(*spec);
  if (now < until) wake(until);
  return now < until;
}

/// What gone agents had is lost when they were waited for long enough, unless so many went that it is rather the network.
void Planner::give_up(const Picture& picture, Instant now) {
  const bool freezes = std::any_of(decisions_.begin(), decisions_.end(),
                                   [](const Decision& decision) { return std::holds_alternative<BeginFreeze>(decision); });
  const Instant quiet_until = led_since_ + settings_.agent_ttl;
  if (now < quiet_until) return wake(quiet_until);
  // By now the agents have reported the results that they had kept. The other runs of a backup have ended long ago, or are stopped.
  for (const auto& [name, assignment] : picture.assignments)
    if (!is_full() && picture.restore.brought_back(assignment.created)) decisions_.emplace_back(Lose{name});
  if (picture.freeze || freezes) return;
  for (const auto& [agent, since] : vanished_) {
    if (now < since + settings_.grace)
      wake(since + settings_.grace);
    else
      decisions_.emplace_back(MarkGone{agent, true});
  }
  std::set<std::string> awaited;  // agents whose absence is still being timed
  for (const auto& [name, assignment] : picture.assignments) {
    const auto record = picture.gone.find(assignment.agent);
    if (record == picture.gone.end() || !record->second.given_up || picture.agents.contains(assignment.agent)) continue;
    if (picture.restore.brought_back(assignment.created)) continue;
    awaited.insert(assignment.agent);
    if (!is_full() && !may_still_run(picture, name, assignment.agent, now)) decisions_.emplace_back(Lose{name});
  }
  std::erase_if(gone_seen_, [&](const auto& entry) { return !picture.gone.contains(entry.first); });
  for (const auto& [agent, record] : picture.gone) {
    const Instant since = gone_seen_.try_emplace(agent, now).first->second;
    const bool is_idle = record.given_up && !picture.agents.contains(agent) && !awaited.contains(agent);
    if (is_idle && now >= since + settings_.forget_gone_after) decisions_.emplace_back(ForgetGone{agent});
    if (is_idle) wake(std::max(now + seconds(1), since + settings_.forget_gone_after));
  }
}

/// What becomes of attempts that came to nothing, and of jobs that can never run.
void Planner::settle(const Picture& picture) {
  SpecsInOrder specs(picture);
  for (const auto& [name, job] : picture.unfinished) {
    const JobRecord& record = job.record;
    if (is_full()) return;
    if (!is_undecided(record.phase) && record.phase != Phase::pending) continue;
    const Spec* const spec = specs.of(name);
    if (spec == nullptr) {
      decisions_.emplace_back(Settle{name, settled(record, Phase::dead, "the job spec is missing or invalid")});
    } else if (picture.waits_for_resume(*spec)) {
      continue;
    } else if (auto why = forbids_another_run(picture, *spec, job); why && record.phase != Phase::failed) {
      decisions_.emplace_back(Settle{name, settled(record, Phase::dead, std::move(*why))});
    } else if (record.phase == Phase::pending) {
      const Readiness& all = ready(picture, *spec);
      if (all.ready == Ready::never) decisions_.emplace_back(Settle{name, settled(record, Phase::dead, all.reason)});
    } else if (record.failures >= spec->attempts_max) {
      decisions_.emplace_back(Settle{name, settled(record, Phase::dead, record.reason)});
    } else if (record.losses > settings_.losses_max) {
      decisions_.emplace_back(Settle{name, settled(record, Phase::dead, "too many lost runs: " + record.reason)});
    } else {
      const std::uint64_t delay =
          record.phase == Phase::failed ? backoff(*spec, record.failures, prng_) : prng_.below(lost_delay_ms_max);
      decisions_.emplace_back(Settle{name, settled(record, Phase::pending, record.reason, delay)});
    }
  }
}

void Planner::drain(const Picture& picture, Instant now) {
  std::erase_if(drain_seen_, [&](const auto& entry) { return !picture.drains.contains(entry.first); });
  for (const auto& [agent, record] : picture.drains) {
    const auto within = milliseconds(std::min<std::uint64_t>(record.within_ms, std::uint64_t{365} * 24 * 3600 * 1000));
    const Instant until = drain_seen_.try_emplace(agent, now).first->second + within;
    if (now < until) {
      wake(until);
      continue;
    }
    for (const auto& [job, assignment] : picture.assignments) {
      if (is_full() || assignment.agent != agent || assignment.record.stop != Stop::none || !picture.agents.contains(agent)) continue;
      const Spec* const spec = picture.spec_of(job);
      if (record.spares_single_attempts && spec != nullptr && runs_at_most_once(*spec)) continue;
      decisions_.emplace_back(AskToStop{job, Stop::give_back, "the agent is drained"});
    }
  }
}

bool Planner::is_due(const std::string& name, const Job& job, Instant now) {
  if (job.record.delay_ms == 0) return true;
  Seen& seen = pending_seen_[name];
  const std::uint64_t mark = job.changed.value();
  if (seen.epoch != mark) seen = {mark, now};
  const Instant due = seen.at + milliseconds(std::min<std::uint64_t>(job.record.delay_ms, std::uint64_t{7} * 24 * 3600 * 1000));
  if (now >= due) return true;
  wake(due);
  return false;
}

bool Planner::may_start(const Picture& picture, const Spec& spec, const Job& job) {
  return !held_.contains(&spec) && !picture.waits_for_resume(spec) && ready(picture, spec).ready == Ready::yes &&
         !forbids_another_run(picture, spec, job);
}

void Planner::assign(const Picture& picture, Instant now) {
  std::erase_if(pending_seen_, [&](const auto& entry) {
    const auto job = picture.jobs.find(entry.first);
    return job == picture.jobs.end() || job->second.record.phase != Phase::pending;
  });
  std::vector<Queued> queue;
  SpecsInOrder specs(picture);
  for (const auto& [name, job] : picture.unfinished) {
    if (job.record.phase != Phase::pending) continue;
    const Spec* const spec = specs.of(name);
    if (spec == nullptr || is_placeholder(name) || held_elements_.contains(name)) continue;
    if (held_.contains(spec) || !is_due(name, job, now) || !may_start(picture, *spec, job)) continue;
    queue.push_back(queued(picture, name, job, *spec));
  }
  std::sort(queue.begin(), queue.end());
  Placement placement(picture);
  std::set<const Spec*> fits_nowhere;  // room only gets less within a round
  bool evicts = settings_.preempt;
  for (const Queued& next : queue) {
    const Spec* const spec = next.spec;
    if (is_full()) return;
    if (fits_nowhere.contains(spec)) continue;
    const std::string_view only = pinned_agent(*spec, *next.name);
    if (auto agent = placement.place(*spec, picture.unfinished.at(*next.name).record.failed_on, only)) {
      decisions_.emplace_back(Assign{*next.name, std::move(*agent)});
      continue;
    }
    if (only.empty()) fits_nowhere.insert(spec);
    const auto eviction = evicts ? placement.make_room(*spec, only) : std::nullopt;
    placement.keep_room(*spec, eviction ? eviction->agent : "", only);
    if (!eviction) continue;
    evicts = false;  // one at a time: the next round sees the room that this one made
    for (const std::string& job : eviction->jobs)
      if (const auto seat = picture.assignments.find(job);
          seat != picture.assignments.end() && seat->second.record.stop == Stop::none)
        decisions_.emplace_back(AskToStop{job, Stop::give_back, "preempted by a job of higher priority"});
  }
}

void Planner::extend(const Picture& picture) {
  std::size_t pieces = 0;
  for (const std::string& name : picture.large_arrays) {
    const Spec& spec = picture.specs.find(name)->second;
    if (picture.waits_for_resume(spec)) continue;
    for (std::uint64_t from = submitted_with(spec); from < spec.count && pieces < pieces_of_a_round; from = piece_end(spec, from)) {
      if (picture.jobs.contains(element_of(name, from))) continue;
      decisions_.emplace_back(Extend{name, from, piece_end(spec, from)});
      ++pieces;
    }
  }
}

void Planner::forget(const Picture& picture, Instant now, std::int64_t wall_ms) {
  if (picture.jobs.size() <= std::min(settings_.history_max, settings_.schedule_runs_kept)) return;
  if (picture.jobs.size() > forget_each_round_jobs_max && now < forget_at_) return wake(forget_at_);
  const Retention retention{settings_.history_max, settings_.recent_max, settings_.schedule_runs_kept};
  for (std::string& spec : expired_specs(picture, retention, wall_ms)) {
    if (is_full()) return;
    decisions_.emplace_back(ForgetSpec{std::move(spec)});
  }
  forget_at_ = now + forget_interval(picture.jobs.size());
}

}  // namespace conclave::scheduler
