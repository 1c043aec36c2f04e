#include "conclave/scheduler_core/planner.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <tuple>
#include <utility>

#include "conclave/scheduler_core/placement.hpp"

namespace conclave::scheduler {
namespace {

constexpr std::uint64_t lost_delay_ms_max = 1000;
constexpr std::size_t pieces_of_a_round = 10;

JobRecord settled(const JobRecord& before, Phase phase, std::string reason, std::uint64_t delay_ms = 0) {
  JobRecord after = before;
  after.phase = phase;
  after.reason = std::move(reason);
  after.delay_ms = delay_ms;
  return after;
}

std::uint64_t elements_of(const Picture& picture, std::string_view spec) {
  const auto found = picture.specs.find(spec);
  return found == picture.specs.end() ? 0 : found->second.count;
}

bool is_more_than(std::uint64_t part, std::uint64_t whole, std::uint64_t percent) { return part * 100 > whole * percent; }

/// The longest sleep before the wall clock is read again, because it may be set at any time.
constexpr milliseconds clock_poll_interval(10'000);
constexpr milliseconds tick_retry_delay(1000);

bool is_over(const Picture& picture, const std::string& spec) {
  const auto found = picture.specs.find(spec);
  if (found == picture.specs.end()) return true;
  std::uint64_t jobs = 0;
  for (auto job = picture.jobs.lower_bound(spec); job != picture.jobs.end() && job->first.starts_with(spec); ++job) {
    if (spec_of(job->first) != spec) continue;
    if (!is_final(job->second.record.phase)) return false;
    ++jobs;
  }
  return jobs >= found->second.count;
}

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
  watch_agents(picture, now);
  freeze_or_not(picture, now);
  give_up(picture, now);
  settle(picture);
  drain(picture, now);
  extend(picture);
  if (zones_) keep_schedules(picture, now, wall_ms);
  assign(picture, now);
  forget(picture);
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

/// What gone agents had is lost when they were waited for long enough, unless so many went that it is rather the network.
void Planner::give_up(const Picture& picture, Instant now) {
  const bool freezes = std::any_of(decisions_.begin(), decisions_.end(),
                                   [](const Decision& decision) { return std::holds_alternative<BeginFreeze>(decision); });
  const Instant quiet_until = led_since_ + settings_.agent_ttl;
  if (now < quiet_until) return wake(quiet_until);
  if (picture.freeze || freezes) return;
  for (const auto& [agent, since] : vanished_) {
    if (now < since + settings_.grace)
      wake(since + settings_.grace);
    else
      decisions_.emplace_back(MarkGone{agent, true});
  }
  for (const auto& [name, assignment] : picture.assignments) {
    const auto record = picture.gone.find(assignment.agent);
    if (is_full() || record == picture.gone.end() || !record->second.given_up || picture.agents.contains(assignment.agent))
      continue;
    decisions_.emplace_back(Lose{name});
  }
  std::erase_if(gone_seen_, [&](const auto& entry) { return !picture.gone.contains(entry.first); });
  for (const auto& [agent, record] : picture.gone) {
    const Instant since = gone_seen_.try_emplace(agent, now).first->second;
    const bool is_idle = record.given_up && !picture.agents.contains(agent);
    if (is_idle && now >= since + settings_.forget_gone_after) decisions_.emplace_back(ForgetGone{agent});
    if (is_idle) wake(std::max(now + seconds(1), since + settings_.forget_gone_after));
  }
}

/// What becomes of attempts that came to nothing, and of jobs that can never run.
void Planner::settle(const Picture& picture) {
  SpecsInOrder specs(picture);
  for (const auto& [name, job] : picture.jobs) {
    const JobRecord& record = job.record;
    if (is_full()) return;
    if (!is_undecided(record.phase) && record.phase != Phase::pending) continue;
    const Spec* const spec = specs.of(name);
    if (spec == nullptr) {
      decisions_.emplace_back(Settle{name, settled(record, Phase::dead, "the job spec is missing or invalid")});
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
    for (const auto& [job, assignment] : picture.assignments)
      if (!is_full() && assignment.agent == agent && assignment.record.stop == Stop::none && picture.agents.contains(agent))
        decisions_.emplace_back(AskToStop{job, Stop::give_back, "the agent is drained"});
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

void Planner::assign(const Picture& picture, Instant now) {
  std::erase_if(pending_seen_, [&](const auto& entry) {
    const auto job = picture.jobs.find(entry.first);
    return job == picture.jobs.end() || job->second.record.phase != Phase::pending;
  });
  std::vector<Queued> queue;
  SpecsInOrder specs(picture);
  for (const auto& [name, job] : picture.jobs) {
    if (job.record.phase != Phase::pending) continue;
    const Spec* const spec = specs.of(name);
    if (spec == nullptr || !is_due(name, job, now) || ready(picture, *spec).ready != Ready::yes) continue;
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
    if (auto agent = placement.place(*spec)) {
      decisions_.emplace_back(Assign{*next.name, std::move(*agent)});
      continue;
    }
    fits_nowhere.insert(spec);
    const auto eviction = evicts ? placement.make_room(*spec) : std::nullopt;
    placement.keep_room(*spec, eviction ? eviction->agent : "");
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
  for (const auto& [name, spec] : picture.specs)
    for (std::uint64_t from = submitted_with(spec); from < spec.count && pieces < pieces_of_a_round; from = piece_end(spec, from)) {
      if (picture.jobs.contains(element_of(name, from))) continue;
      decisions_.emplace_back(Extend{name, from, piece_end(spec, from)});
      ++pieces;
    }
}

/// The oldest final jobs beyond history_max, whole specs at a time; never what unfinished work waits for.
void Planner::forget(const Picture& picture) {
  std::set<std::string> needed;
  struct Past {
    Revision changed;
    std::uint64_t jobs = 0;  ///< that count
    std::uint64_t all = 0;
    bool final = true;
  };
  std::map<std::string_view, Past> pasts;
  auto last = pasts.end();  // the elements of an array follow each other
  SpecsInOrder specs(picture);
  for (const auto& [name, job] : picture.jobs) {
    if (last == pasts.end() || last->first != spec_of(name)) last = pasts.try_emplace(spec_of(name)).first;
    Past& past = last->second;
    past.changed = std::max(past.changed, job.changed);
    past.final = past.final && is_final(job.record.phase);
    ++past.all;
    if (is_final(job.record.phase)) {
      past.jobs = std::min(past.jobs + 1, submission_keys_max);
      continue;
    }
    const Spec* const spec = specs.of(name);
    if (spec != nullptr && !spec->after.empty()) needed.insert(spec->after.begin(), spec->after.end());
  }
  std::uint64_t kept = 0;
  for (const auto& [spec, past] : pasts) kept += past.jobs;
  if (kept <= settings_.history_max) return;
  std::vector<std::pair<Revision, std::string>> by_age;
  for (const auto& [spec, past] : pasts)
    if (past.final && !needed.contains(std::string(spec)) && past.all >= elements_of(picture, spec))
      by_age.emplace_back(past.changed, spec);
  std::sort(by_age.begin(), by_age.end());
  for (const auto& [changed, spec] : by_age) {
    if (kept <= settings_.history_max || is_full()) return;
    kept -= pasts[spec].jobs;
    decisions_.emplace_back(ForgetSpec{spec});
  }
}

void Planner::keep_schedules(const Picture& picture, Instant now, std::int64_t wall_ms) {
  std::erase_if(timetables_, [&](const auto& entry) { return !picture.schedules.contains(entry.first); });
  for (const auto& [name, row] : picture.schedules) {
    if (is_full()) return;
    const ScheduleRecord& record = row.record;
    Timetable& times = timetables_[name];
    if (times.changed != row.changed) {
      const auto cron = Cron::parse(record.cron);
      times = {row.changed, cron ? std::optional(*cron) : std::nullopt, zones_(record.time_zone), 0, 0};
    }
    if (record.paused || !times.cron || !times.offset) continue;
    const bool was_set_back = wall_ms < times.seen_ms;
    const bool has_waiting = !record.waiting.empty();
    milliseconds rest = clock_poll_interval;
    if (wall_ms >= times.next_ms || was_set_back || has_waiting) {
      const auto what = due(name, record, *times.cron, *times.offset, is_over(picture, record.last_run), wall_ms);
      const auto next = times.cron->next(wall_ms / 1000, *times.offset);
      times.seen_ms = wall_ms;
      times.next_ms = next ? *next * 1000 : std::numeric_limits<std::int64_t>::max();
      if (what) {
        times.next_ms = 0;  // check again until the record shows the write
        rest = tick_retry_delay;
      }
      if (what && what->record != record) decisions_.emplace_back(Tick{name, what->record, what->run});
      if (what && what->ends_last) call_off(picture, record.last_run, "the next run of " + name + " is due");
    }
    if (times.next_ms > wall_ms) rest = milliseconds(std::min<std::int64_t>(times.next_ms - wall_ms, clock_poll_interval.count()));
    wake(now + rest);
  }
}

void Planner::call_off(const Picture& picture, const std::string& spec, const std::string& why) {
  for (auto job = picture.jobs.lower_bound(spec); job != picture.jobs.end() && job->first.starts_with(spec); ++job) {
    const JobRecord& record = job->second.record;
    if (is_full() || spec_of(job->first) != spec || is_final(record.phase)) continue;
    const auto seat = picture.assignments.find(job->first);
    if (seat != picture.assignments.end()) {
      if (seat->second.record.stop != Stop::cancel) decisions_.emplace_back(AskToStop{job->first, Stop::cancel, why});
      continue;
    }
    JobRecord after = record;
    after.phase = Phase::cancelled;
    after.reason = why;
    after.delay_ms = 0;
    decisions_.emplace_back(Settle{job->first, after});
  }
}

}  // namespace conclave::scheduler
