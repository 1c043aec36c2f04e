#include <algorithm>
#include <utility>

#include "conclave/scheduler_core/agents.hpp"
#include "conclave/scheduler_core/everywhere.hpp"
#include "conclave/scheduler_core/overruns.hpp"
#include "conclave/scheduler_core/placement.hpp"
#include "conclave/scheduler_core/planner.hpp"

/// The Planner's decisions about jobs that run on every agent.
namespace conclave::scheduler {

void Planner::list_agents(const Picture& picture, std::int64_t wall_ms) {
  for (const auto& [agent, row] : picture.agents) {
    const auto known = picture.known.find(agent);
    const bool is_current = known != picture.known.end() && known->second.absent_since_ms == 0 &&
                            known->second.labels == row.record.labels && known->second.host == row.record.host;
    if (!is_current && !is_full()) decisions_.emplace_back(SetKnown{agent, KnownRecord{row.record.labels, row.record.host}});
  }
  for (const auto& [agent, record] : picture.known) {
    if (is_full() || picture.agents.contains(agent)) continue;
    const bool has_expired =
        record.absent_since_ms != 0 && wall_ms - record.absent_since_ms > settings_.forget_absent_after.count();
    if (has_expired || picture.is_forgotten(agent))
      decisions_.emplace_back(SetKnown{agent, std::nullopt});
    else if (record.absent_since_ms == 0 && wall_ms != 0)
      decisions_.emplace_back(SetKnown{agent, KnownRecord{record.labels, record.host, wall_ms}});
  }
}

void Planner::run_everywhere(const Picture& picture, Instant now) {
  for (const auto& [later, earlier] : elements_ahead(picture)) apply_overlap(picture, later, earlier);
  const ByName<Instant> unable_before = std::exchange(unable_since_, {});
  SpecsInOrder specs(picture);
  for (const auto& [name, job] : picture.unfinished) {
    const Spec* const spec = job.record.phase == Phase::pending ? specs.of(name) : nullptr;
    if (spec == nullptr || !spec->everywhere || !may_start(picture, *spec, job)) continue;
    // After an outage the agents return one by one, and the first would pass for all.
    if (const Instant quiet_until = led_since_ + settings_.agent_ttl; now < quiet_until) return wake(quiet_until);
    if (is_placeholder(name)) {
      expand(picture, *spec);
      continue;
    }
    const std::string why = why_agent_cannot(picture, *spec, pinned_agent(*spec, name));
    if (why.empty() || picture.freeze) continue;
    const auto known = unable_before.find(name);
    const Instant since = unable_since_[name] = known == unable_before.end() ? now : known->second;
    const bool was_waited_for = state_of_agent(picture, pinned_agent(*spec, name), false) == AgentState::lost;
    if (now < since + settings_.grace && !was_waited_for)
      wake(since + settings_.grace);
    else
      end_element(picture, name, Phase::dead, std::string(no_agent_reason) + why);
  }
}

void Planner::expand(const Picture& picture, const Spec& spec) {
  std::vector<std::string> agents = agents_without_element(picture, spec);
  const JobsView jobs = picture.jobs_of(spec);
  // Without any element the job would succeed by doing nothing, so it waits for its first agent.
  if (is_full() || (agents.empty() && std::next(jobs.begin()) == jobs.end())) return;
  const bool is_last = agents.size() <= submission_keys_max;
  agents.resize(std::min(agents.size(), submission_keys_max));
  decisions_.emplace_back(Expand{spec.id, std::move(agents), is_last});
}

/// The schedule's overlap policy, for one agent.
void Planner::apply_overlap(const Picture& picture, const std::string& later, const std::string& earlier) {
  held_elements_.insert(later);
  const Spec& spec = *picture.spec_of(later);
  const auto schedule = picture.schedules.find(schedule_of(spec));
  if (schedule == picture.schedules.end() || picture.waits_for_resume(*picture.spec_of(earlier))) return;
  const ScheduleRecord& record = schedule->second.record;
  const JobRecord& ahead = picture.jobs.at(earlier).record;
  const std::string agent(pinned_agent(spec, later));
  const bool is_older = picture.submitted.at(std::string(spec_of(earlier))) < picture.submitted.at(spec.id);
  if (record.overlap == Overlap::kill)
    return end_element(picture, is_older ? earlier : later, Phase::cancelled,
                       std::string(overrun_reason) + schedule->first + " is due");
  // A run that is retried waits, and so does one behind a run whose machine may be dead.
  if (wants_every_run(record) || !is_older || (is_active(ahead.phase) && !picture.agents.contains(agent))) return;
  if (ahead.epoch == 0)
    end_element(picture, earlier, Phase::dead, std::string(no_agent_reason) + agent + " took no job until the next run was due");
  else
    end_element(picture, later, Phase::cancelled, "skipped: " + earlier + " was still running");
}

void Planner::end_element(const Picture& picture, const std::string& job, Phase phase, const std::string& why) {
  if (held_elements_.insert(job); !is_full() && ended_elements_.insert(job).second) end_job(picture, job, phase, why, true);
}

}  // namespace conclave::scheduler
