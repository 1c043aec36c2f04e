#include <algorithm>

#include "conclave/scheduler_core/placement.hpp"

/// Why a job fits nowhere.
namespace conclave::scheduler {
namespace {

using Agents = ByName<const AgentRecord*>;

bool has_label(const AgentRecord& agent, const std::string& name, const std::string& value) {
  const auto found = agent.labels.find(name);
  return found != agent.labels.end() && found->second == value;
}

/// Leaves those that have all labels; says which are missing if there is none.
std::string leave_labelled(Agents& agents, const Labels& wanted) {
  std::string together;
  for (const auto& [name, value] : wanted) {
    const std::string label = name + "=" + value;
    if (std::none_of(agents.begin(), agents.end(), [&](const auto& agent) { return has_label(*agent.second, name, value); }))
      return "no agent has " + label;
    together += (together.empty() ? "" : " and ") + label;
  }
  std::erase_if(agents, [&](const auto& agent) {
    return !std::all_of(wanted.begin(), wanted.end(),
                        [&](const auto& label) { return has_label(*agent.second, label.first, label.second); });
  });
  return agents.empty() ? "no agent has " + together + " together" : "";
}

struct Need {
  std::uint64_t Resources::*of;
  const char* one;
  const char* many;
};
constexpr Need needs[] = {{&Resources::slots, "slot", "slots"},
                          {&Resources::memory_mib, "MiB of memory", "MiB of memory"},
                          {&Resources::cpu_milli, "millicore of CPU", "millicores of CPU"}};

std::string amount(std::uint64_t count, const Need& need) {
  return std::to_string(count) + " " + (count == 1 ? need.one : need.many);
}

/// Leaves those that would have room for it if nothing else ran there.
std::string leave_large(Agents& agents, const Resources& wanted) {
  for (const Need& need : needs) {
    const auto most = std::max_element(agents.begin(), agents.end(), [&](const auto& a, const auto& b) {
      return a.second->capacity.*need.of < b.second->capacity.*need.of;
    });
    const std::uint64_t has = most->second->capacity.*need.of;
    if (has < wanted.*need.of)
      return "no matching agent has " + amount(wanted.*need.of, need) + "; " + most->first + " has " +
             std::to_string(has);
  }
  std::erase_if(agents, [&](const auto& agent) {
    return std::any_of(std::begin(needs), std::end(needs),
                       [&](const Need& need) { return agent.second->capacity.*need.of < wanted.*need.of; });
  });
  return agents.empty() ? "no single agent has enough slots, memory and CPU" : "";
}

}  // namespace

std::string Placement::why_not(const Spec& spec) const {
  Agents agents = closed_;
  for (const auto& [name, host] : hosts_) agents[name] = host.record;
  if (agents.empty()) return "no agent is running";
  if (std::string why = leave_labelled(agents, spec.labels); !why.empty()) return why;
  if (std::string why = leave_large(agents, spec.resources); !why.empty()) return why;
  std::erase_if(agents, [&](const auto& agent) { return closed_.contains(agent.first); });
  if (agents.empty()) return "all matching agents are drained or shutting down";
  const auto has_group = [&](const std::string& name) {
    return !spec.anti_affinity.empty() && hosts_.find(name)->second.groups.contains(spec.anti_affinity);
  };
  std::erase_if(agents, [&](const auto& agent) { return has_group(agent.first); });
  if (agents.empty()) return "every matching agent already runs a job of anti-affinity group " + spec.anti_affinity;
  // The agent that lacks least, of what it lacks most.
  std::string why;
  std::uint64_t least = 0;
  for (const auto& [name, record] : agents) {
    const Resources& free = hosts_.find(name)->second.free;
    const Need* lacks = nullptr;
    std::uint64_t lack = 0;
    for (const Need& need : needs) {
      const std::uint64_t wanted = spec.resources.*need.of;
      const std::uint64_t part = wanted <= free.*need.of ? 0 : 1 + (wanted - free.*need.of) * 1000 / wanted;
      if (part > lack) lacks = &need;
      lack = std::max(lack, part);
    }
    if (lacks == nullptr) return "";
    if (!why.empty() && lack >= least) continue;
    least = lack;
    const std::string& kept_for = hosts_.find(name)->second.kept_for;
    why = amount(spec.resources.*(lacks->of), *lacks) + " needed, ";
    why += kept_for.empty() ? std::to_string(free.*(lacks->of)) + " free on " + name
                            : "but free capacity on " + name + " is reserved for " + kept_for;
  }
  return why;
}

}  // namespace conclave::scheduler
