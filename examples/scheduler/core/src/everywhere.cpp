#include "conclave/scheduler_core/everywhere.hpp"

#include <algorithm>
#include <set>
#include <tuple>

#include "conclave/scheduler_core/queue.hpp"
#include "conclave/scheduler_core/schedule_runs.hpp"

namespace conclave::scheduler {

std::string placeholder_of(std::string_view spec) { return std::string(spec) + ".*"; }

bool is_placeholder(std::string_view job) { return job.ends_with(".*"); }

std::string_view pinned_agent(const Spec& spec, std::string_view job) {
  return spec.everywhere && !is_placeholder(job) && job.size() > spec.id.size() ? job.substr(spec.id.size() + 1) : "";
}

std::vector<std::string> agents_without_element(const Picture& picture, const Spec& spec) {
  std::set<std::string> agents;
  const auto consider = [&](const std::string& agent, const Labels& labels) {
    if (std::ranges::includes(labels, spec.labels) && !picture.jobs.contains(element_of(spec.id, agent))) agents.insert(agent);
  };
  for (const auto& [agent, row] : picture.agents) consider(agent, row.record.labels);
  for (const auto& [agent, row] : picture.reboots) consider(agent, row.record.labels);
  for (const auto& [agent, record] : picture.known)
    if (!picture.agents.contains(agent) && !picture.is_forgotten(agent)) consider(agent, record.labels);
  return {agents.begin(), agents.end()};
}

ByName<std::string> elements_ahead(const Picture& picture) {
  using Turn = std::tuple<bool, Revision, const std::string*>;  // the element that an agent has, or else the oldest
  std::map<std::pair<std::string_view, std::string_view>, std::vector<Turn>> by_schedule_and_agent;
  SpecsInOrder specs(picture);
  for (const auto& [name, job] : picture.unfinished) {
    const Spec* const spec = specs.of(name);
    if (spec == nullptr || pinned_agent(*spec, name).empty() || schedule_of(*spec).empty()) continue;
    by_schedule_and_agent[{schedule_of(*spec), pinned_agent(*spec, name)}].emplace_back(!is_active(job.record.phase),
                                                                                        picture.submitted.at(spec->id), &name);
  }
  ByName<std::string> ahead;
  for (const auto& [key, turns] : by_schedule_and_agent) {
    const std::string* const first = std::get<2>(*std::ranges::min_element(turns));
    for (const auto& [waits, submitted, name] : turns)
      if (name != first && picture.unfinished.at(*name).record.phase == Phase::pending) ahead[*name] = *first;
  }
  return ahead;
}

}  // namespace conclave::scheduler
