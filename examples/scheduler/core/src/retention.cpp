#include "conclave/scheduler_core/retention.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <set>

#include "conclave/scheduler_core/queue.hpp"
#include "conclave/scheduler_core/schedule_runs.hpp"

namespace conclave::scheduler {
namespace {

constexpr std::int64_t recent_ms = std::int64_t{24} * 3600 * 1000;
/// A schedule of large arrays keeps fewer runs: those that fit into so many jobs, and at least one.
constexpr std::uint64_t jobs_of_kept_runs_max = 2000;

/// The jobs of one spec.
struct PastSpec {
  std::string_view name;
  const Spec* spec = nullptr;  ///< null if it is missing or invalid
  Revision changed;
  std::int64_t changed_ms = 0;
  std::uint64_t jobs = 0;
  std::uint64_t finished = 0;
  bool has_dead = false;
  bool may_go = false;

  [[nodiscard]] std::uint64_t weight() const { return std::min<std::uint64_t>(finished, submission_keys_max); }
  [[nodiscard]] bool is_recent(std::int64_t now_ms) const { return changed_ms > now_ms - recent_ms; }
};
using PastSpecs = std::vector<PastSpec>;

void sort_oldest_first(PastSpecs& specs) {
  std::stable_sort(specs.begin(), specs.end(), [](const PastSpec& a, const PastSpec& b) { return a.changed < b.changed; });
}

/// Oldest first.
PastSpecs past_specs(const Picture& picture) {
  std::set<std::string_view> needed;
  for (const auto& [name, row] : picture.schedules) needed.insert(row.record.job.after.begin(), row.record.job.after.end());
  PastSpecs all;
  SpecsInOrder specs(picture);
  for (const auto& [name, job] : picture.jobs) {
    if (all.empty() || all.back().name != spec_of(name)) {  // the elements of an array follow each other
      all.emplace_back().name = spec_of(name);
      all.back().spec = specs.of(name);
    }
    PastSpec& past = all.back();
    past.changed = std::max(past.changed, job.changed);
    past.changed_ms = std::max(past.changed_ms, job.record.changed_ms);
    past.has_dead = past.has_dead || job.record.phase == Phase::dead;
    ++past.jobs;
    if (is_final(job.record.phase))
      ++past.finished;
    else if (past.spec != nullptr)
      needed.insert(past.spec->after.begin(), past.spec->after.end());
  }
  for (PastSpec& past : all)
    past.may_go =
        past.finished == past.jobs && (past.spec == nullptr || past.jobs >= past.spec->count) && !needed.contains(past.name);
  sort_oldest_first(all);
  return all;
}

/// Counts runs, the latest first, until there are too many of them or of their jobs.
struct RunQuota {
  std::uint64_t runs_max = 0;
  std::uint64_t runs = 0;
  std::uint64_t jobs = 0;

  bool admits(const PastSpec& run) {
    jobs += run.jobs;
    return ++runs <= runs_max && (runs == 1 || jobs <= jobs_of_kept_runs_max);
  }
};

/// Removes the runs that a schedule keeps whatever their age from `specs`, and returns them.
PastSpecs take_last_runs(PastSpecs& specs, const Retention& retention) {
  RunQuota last{retention.schedule_runs};
  RunQuota failed{retention.schedule_runs / 4};
  PastSpecs kept;
  PastSpecs rest;
  for (auto past = specs.rbegin(); past != specs.rend(); ++past) {
    const bool is_run = past->may_go && !schedule_of(*past->spec).empty();
    const bool is_last = is_run && last.admits(*past);
    const bool is_last_failed = is_run && past->has_dead && failed.admits(*past);
    (is_last || is_last_failed ? kept : rest).push_back(*past);
  }
  specs.assign(rest.rbegin(), rest.rend());
  return kept;
}

void expire_submitted(const PastSpecs& specs, const Retention& retention, std::int64_t now_ms, std::vector<std::string>& expired) {
  std::uint64_t weight = 0;
  std::uint64_t jobs = 0;
  for (const PastSpec& past : specs) {
    weight += past.weight();
    jobs += past.finished;
  }
  for (const PastSpec& past : specs) {
    if (weight <= retention.jobs_max) return;
    if (!past.may_go || (past.is_recent(now_ms) && jobs <= retention.recent_max)) continue;
    expired.emplace_back(past.name);
    weight -= past.weight();
    jobs -= past.finished;
  }
}

/// Members in the order in which they go, each with its size.
struct EvictionGroup {
  std::deque<std::pair<std::size_t, std::uint64_t>> members;
  std::uint64_t size = 0;
};
using EvictionGroups = std::map<std::string_view, EvictionGroup>;

void add_member(EvictionGroup& group, std::size_t member, std::uint64_t size) {
  group.members.emplace_back(member, size);
  group.size += size;
}

/// Takes the first member of the largest group until the groups' total size is at most `size_max`.
std::vector<std::size_t> evict_from_largest(EvictionGroups groups, std::uint64_t size_max) {
  std::uint64_t size = 0;
  for (const auto& [name, group] : groups) size += group.size;
  std::vector<std::size_t> evicted;
  while (size > size_max) {
    const auto is_smaller = [](const auto& a, const auto& b) { return a.second.size < b.second.size; };
    EvictionGroup& largest = std::max_element(groups.begin(), groups.end(), is_smaller)->second;
    const auto [member, member_size] = largest.members.front();
    largest.members.pop_front();
    largest.size -= member_size;
    size -= member_size;
    evicted.push_back(member);
  }
  return evicted;
}

std::string_view schedule_behind(const Spec* spec) {
  if (spec == nullptr) return {};
  const std::string_view schedule = schedule_of(*spec);
  return schedule.empty() ? schedule_of_hook(*spec) : schedule;
}

}  // namespace

std::vector<std::string> expired_specs(const Picture& picture, const Retention& retention, std::int64_t now_ms) {
  PastSpecs submitted;
  std::map<std::string_view, PastSpecs> by_schedule;
  for (const PastSpec& past : past_specs(picture)) {
    const std::string_view schedule = schedule_behind(past.spec);
    (schedule.empty() ? submitted : by_schedule[schedule]).push_back(past);
  }
  std::vector<std::string> expired;
  std::vector<std::string_view> recent;
  EvictionGroups groups;
  for (auto& [schedule, specs] : by_schedule) {
    const PastSpecs last = take_last_runs(specs, retention);
    const bool exists = picture.schedules.contains(schedule);
    if (!exists) submitted.insert(submitted.end(), last.begin(), last.end());
    const Revision recorded = picture.history_of(schedule).recorded;
    for (const PastSpec& past : specs) {
      const bool is_unrecorded = exists && past.changed > recorded && !schedule_of(*past.spec).empty();
      if (!past.may_go || is_unrecorded) continue;
      if (past.is_recent(now_ms)) {
        add_member(groups[schedule], recent.size(), past.finished);
        recent.push_back(past.name);
      } else {
        expired.emplace_back(past.name);
      }
    }
  }
  for (const std::size_t at : evict_from_largest(std::move(groups), std::max(retention.jobs_max, retention.recent_max)))
    expired.emplace_back(recent[at]);
  sort_oldest_first(submitted);
  expire_submitted(submitted, retention, now_ms, expired);
  return expired;
}

std::vector<std::size_t> crowded_out(const std::vector<std::string>& jobs, std::size_t count) {
  EvictionGroups groups;
  for (std::size_t at = 0; at < jobs.size(); ++at) add_member(groups[schedule_in_name(spec_of(jobs[at]))], at, 1);
  return evict_from_largest(std::move(groups), jobs.size() - std::min(count, jobs.size()));
}

}  // namespace conclave::scheduler
