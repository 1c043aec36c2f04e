#include "conclave/scheduler_core/agents.hpp"

namespace conclave::scheduler {

std::string_view name_of(AgentState state) {
  switch (state) {
    case AgentState::ready: return "ready";
    case AgentState::draining: return "draining";
    case AgentState::leaving: return "leaving";
    case AgentState::suspect: return "suspect";
    case AgentState::lost: return "lost";
    case AgentState::rebooting: return "rebooting";
    case AgentState::absent: return "absent";
  }
  return "";
}

std::optional<AgentState> state_of_agent(const Picture& picture, std::string_view agent, bool has_work) {
  if (const auto row = picture.agents.find(agent); row != picture.agents.end()) {
    if (row->second.record.reboots) return AgentState::draining;
    if (row->second.record.leaving) return AgentState::leaving;
    return picture.drains.contains(agent) || row->second.record.last_resort ? AgentState::draining : AgentState::ready;
  }
  // An agent that still has jobs did not finish its drain: it failed.
  if (!has_work && picture.reboots.contains(agent)) return AgentState::rebooting;
  if (const auto gone = picture.gone.find(agent); gone != picture.gone.end())
    return gone->second.given_up ? AgentState::lost : AgentState::suspect;
  if (has_work) return AgentState::suspect;
  if (picture.known.contains(agent)) return AgentState::absent;
  return std::nullopt;
}

const AgentRecord* record_of_agent(const Picture& picture, std::string_view agent) {
  for (const ByName<AgentRow>* const rows : {&picture.agents, &picture.reboots})
    if (const auto row = rows->find(agent); row != rows->end()) return &row->second.record;
  return nullptr;
}

ByName<AgentSummary> agents_of(const Picture& picture) {
  ByName<AgentSummary> agents;
  for (const auto& [name, row] : picture.agents) agents[name];
  for (const auto& [name, row] : picture.reboots) agents[name];
  for (const auto& [name, record] : picture.gone) agents[name];
  for (const auto& [name, record] : picture.known) agents[name];
  for (const auto& [job, assignment] : picture.assignments) agents[assignment.agent].jobs.insert(job);
  for (auto& [name, agent] : agents) {
    agent.state = state_of_agent(picture, name, !agent.jobs.empty()).value_or(AgentState::ready);
    if (const auto refused = picture.refused.find(name); refused != picture.refused.end()) agent.refused = refused->second.reports;
  }
  return agents;
}

std::set<std::string> agents_on(const Picture& picture, const std::string& host) {
  std::set<std::string> names;
  if (picture.drains.contains(host)) names.insert(host);
  for (const auto& [name, summary] : agents_of(picture))
    if (const AgentRecord* const record = record_of_agent(picture, name); name == host || (record != nullptr && record->host == host))
      names.insert(name);
  for (const auto& [name, record] : picture.known)
    if (record.host == host && record_of_agent(picture, name) == nullptr) names.insert(name);
  return names;
}

}  // namespace conclave::scheduler
