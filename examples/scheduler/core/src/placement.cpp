#include "conclave/scheduler_core/placement.hpp"

#include <algorithm>
#include <ranges>
#include <tuple>

#include "conclave/scheduler_core/agents.hpp"
#include "conclave/scheduler_core/lost_runs.hpp"
#include "mutants.hpp"

namespace conclave::scheduler {
namespace {

void take(Resources& free, const Resources& wanted) {
  const auto less = [](std::uint64_t& of, std::uint64_t by) { of -= std::min(of, by); };
  less(free.cpu_milli, wanted.cpu_milli);
  less(free.memory_mib, wanted.memory_mib);
  less(free.slots, wanted.slots);
}

void give(Resources& free, const Resources& back) {
  free.cpu_milli += back.cpu_milli;
  free.memory_mib += back.memory_mib;
  free.slots += back.slots;
}

/// How full the fullest resource would be, in thousandths.
std::uint64_t fullness(const Resources& capacity, Resources free, const Resources& wanted) {
  take(free, wanted);
  const auto part = [](std::uint64_t whole, std::uint64_t left) {
    return whole == 0 ? 0 : (whole - std::min(whole, left)) * 1000 / whole;
  };
  return std::max(
      {part(capacity.cpu_milli, free.cpu_milli), part(capacity.memory_mib, free.memory_mib), part(capacity.slots, free.slots)});
}

const std::string& label_of(const AgentRecord& record, const std::string& name) {
  static const std::string none;
  const auto found = record.labels.find(name);
  return found == record.labels.end() ? none : found->second;
}

using Agents = ByName<const AgentRecord*>;

bool has_label(const AgentRecord& agent, const std::string& name, const std::string& value) {
  const auto found = agent.labels.find(name);
  return found != agent.labels.end() && found->second == value;
}

/// Keeps the agents that have all labels. If none is left, returns the reason.
std::string keep_labelled(Agents& agents, const Labels& wanted) {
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

/// Keeps the agents whose total capacity is enough. If none is left, returns the reason.
std::string keep_large(Agents& agents, const Resources& wanted) {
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

bool is_closed(const Picture& picture, const std::string& name, const AgentRecord& agent) {
  return agent.leaving || picture.drains.contains(name);
}

/// Keeps the agents that could take the job if they were idle. If none is left, returns the reason.
std::string keep_suitable(Agents& agents, const Agents& closed, const Spec& spec) {
  if (agents.empty()) return "no agent is running";
  if (std::string why = keep_labelled(agents, spec.labels); !why.empty()) return why;
  if (std::string why = keep_large(agents, spec.resources); !why.empty()) return why;
  std::erase_if(agents, [&](const auto& agent) { return closed.contains(agent.first); });
  return agents.empty() ? "all matching agents are drained or shutting down" : "";
}

std::string why_no_registered_agent(const Picture& picture, const Spec& spec) {
  Agents agents;
  Agents closed;
  for (const auto& [name, agent] : picture.agents) {
    agents[name] = &agent.record;
    if (is_closed(picture, name, agent.record)) closed[name] = &agent.record;
  }
  return keep_suitable(agents, closed, spec);
}

/// An operator's drain outlasts the reboot, so such an agent is not worth waiting for.
Agents rebooting_agents(const Picture& picture) {
  Agents agents;
  for (const auto& [name, agent] : picture.reboots)
    if (!picture.drains.contains(name) && !mutants::drop_run_of_rebooting) agents[name] = &agent.record;
  return agents;
}

/// Empty if none of `rebooting` could take the job.
std::string reboot_wait_text(Agents rebooting, const Spec& spec) {
  if (!keep_suitable(rebooting, {}, spec).empty()) return {};
  return "waiting for " + rebooting.begin()->first + " to reboot";
}

/// All entries, or only that of this name.
template <class Map>
auto entries(Map& map, std::string_view only) {
  const auto [first, last] = only.empty() ? std::pair(map.begin(), map.end()) : map.equal_range(only);
  return std::ranges::subrange(first, last);
}

}  // namespace

std::string why_agent_cannot(const Picture& picture, const Spec& spec, std::string_view agent) {
  const AgentRecord* const record = record_of_agent(picture, agent);
  const std::string name(agent);
  if (record == nullptr && picture.is_forgotten(agent)) return name + " has been forgotten";
  if (record == nullptr) return name + " is unreachable; if it is gone for good, run `conclave-scheduler forget " + name + "`";
  if (!std::ranges::includes(record->labels, spec.labels)) return name + " no longer has the job's labels";
  Agents alone{{name, record}};
  return keep_suitable(alone, {}, spec);
}

std::string why_no_agent(const Picture& picture, const Spec& spec) {
  return reboot_wait_text(rebooting_agents(picture), spec).empty() ? why_no_registered_agent(picture, spec) : "";
}

std::string awaited_reboot(const Picture& picture, const Spec& spec) {
  std::string text = reboot_wait_text(rebooting_agents(picture), spec);
  if (text.empty() || why_no_registered_agent(picture, spec).empty()) return {};
  return text;
}

Placement::Placement(const Picture& picture) : rebooting_(rebooting_agents(picture)) {
  for (const auto& [name, agent] : picture.agents)
    if (is_closed(picture, name, agent.record))
      closed_[name] = &agent.record;
    else
      hosts_[name] = Host{&agent.record, agent.record.capacity, {}, {}, {}};
  for (const auto& [name, job] : picture.unfinished) {
    if (!is_active(job.record.phase)) continue;
    const auto host = hosts_.find(job.record.agent);
    const Spec* const spec = picture.spec_of(name);
    if (host != hosts_.end() && spec != nullptr) seat(host->second, name, *spec);
  }
}

void Placement::seat(Host& host, std::string job, const Spec& spec) {
  take(host.free, spec.resources);
  if (!spec.anti_affinity.empty()) host.groups.insert(spec.anti_affinity);
  if (!spec.spread.empty()) ++spread_[spec.id][label_of(*host.record, spec.spread)];
  host.seats.push_back({std::move(job), &spec});
}

bool Placement::fits(const Resources& free, const Resources& wanted) {
  return free.cpu_milli >= wanted.cpu_milli && free.memory_mib >= wanted.memory_mib && free.slots >= wanted.slots;
}

bool Placement::suits(const AgentRecord& agent, const Spec& spec) {
  const auto has = [&](const auto& label) { return has_label(agent, label.first, label.second); };
  return fits(agent.capacity, spec.resources) && std::all_of(spec.labels.begin(), spec.labels.end(), has);
}

/// If only agents of last resort suit a job, the first by name takes it. That one keeps this role while locksmithd tries to drain it
/// again, or the others would get jobs in turn and none would ever become idle.
bool Placement::admits(const std::string& name, const Host& host, const Spec& spec) const {
  if (!suits(*host.record, spec)) return false;
  if (!host.record->last_resort || spec.everywhere) return true;
  for (const auto& [other, open] : hosts_)
    if ((!open.record->last_resort || other < name) && suits(*open.record, spec)) return false;
  for (const auto& [other, record] : rebooting_)
    if (record->last_resort && other < name && suits(*record, spec)) return false;
  return true;
}

std::size_t Placement::neighbours(const Host& host, const Spec& spec) const {
  if (spec.spread.empty()) return 0;
  const auto values = spread_.find(spec.id);
  if (values == spread_.end()) return 0;
  const auto count = values->second.find(label_of(*host.record, spec.spread));
  return count == values->second.end() ? 0 : count->second;
}

std::optional<std::string> Placement::place(const Spec& spec, const std::vector<std::string>& failed_on, std::string_view only) {
  using Cost = std::tuple<std::ptrdiff_t, std::size_t, bool, bool, std::uint64_t>;
  std::optional<Cost> best;
  auto chosen = hosts_.end();
  const auto candidates = entries(hosts_, only);
  for (auto host = candidates.begin(); host != candidates.end(); ++host) {
    if (!fits(host->second.free, spec.resources) || !admits(host->first, host->second, spec)) continue;
    if (!spec.anti_affinity.empty() && host->second.groups.contains(spec.anti_affinity)) continue;
    // A broken machine ends its jobs at once, so it is the emptiest by every other measure, the spread included.
    const std::ptrdiff_t failure_rank = failed_on.rend() - std::find(failed_on.rbegin(), failed_on.rend(), host->first);
    // A job delays its machine's reboot, and with it the whole rollout. The spread counts more, because the user asked for it.
    // After a bad update, the broken machine is the only one that needs no reboot, and must not attract all jobs.
    const AgentRecord& agent = *host->second.record;
    const Cost cost{failure_rank, neighbours(host->second, spec), agent.unhealthy,
                    agent.needs_reboot && !mutants::ignore_pending_reboot,
                    fullness(agent.capacity, host->second.free, spec.resources)};
    if (best && *best <= cost) continue;
    best = cost;
    chosen = host;
  }
  if (chosen == hosts_.end()) return std::nullopt;
  seat(chosen->second, {}, spec);
  return chosen->first;
}

void Placement::keep_room(const Spec& spec, const std::string& preferred, std::string_view only) {
  if (only.empty() && kept_ >= std::max<std::size_t>(1, hosts_.size() / 4)) return;
  const auto lack = [&](const Host& host) {
    const Resources& all = host.record->capacity;
    const auto part = [](std::uint64_t whole, std::uint64_t wanted, std::uint64_t free) {
      return wanted <= free ? 0 : (wanted - free) * 1000 / whole;
    };
    return std::max({part(all.cpu_milli, spec.resources.cpu_milli, host.free.cpu_milli),
                     part(all.memory_mib, spec.resources.memory_mib, host.free.memory_mib),
                     part(all.slots, spec.resources.slots, host.free.slots)});
  };
  Host* chosen = nullptr;
  for (auto& [name, host] : entries(hosts_, only)) {
    if (!host.kept_for.empty() || !admits(name, host, spec)) continue;
    if (!spec.anti_affinity.empty() && host.groups.contains(spec.anti_affinity)) continue;
    if (chosen == nullptr || lack(host) < lack(*chosen) || name == preferred) chosen = &host;
    if (name == preferred) break;
  }
  if (chosen == nullptr) return;
  chosen->kept_for = spec.id;
  if (only.empty()) ++kept_;
  take(chosen->free, spec.resources);
}

std::optional<Placement::Eviction> Placement::make_room(const Spec& spec, std::string_view only) const {
  std::optional<Eviction> best;
  for (const auto& [name, host] : entries(hosts_, only)) {
    if (!admits(name, host, spec)) continue;
    std::vector<Seat> seats = host.seats;
    std::stable_sort(seats.begin(), seats.end(), [](const Seat& a, const Seat& b) { return a.spec->priority < b.spec->priority; });
    Resources free = host.free;
    auto groups = host.groups;
    Eviction eviction{name, {}};
    const auto is_room = [&] {
      return fits(free, spec.resources) && (spec.anti_affinity.empty() || !groups.contains(spec.anti_affinity));
    };
    for (const Seat& seat : seats) {
      if (is_room() || seat.spec->priority >= spec.priority) break;
      if (seat.job.empty()) continue;  // placed in this round: it is not there yet
      if (runs_at_most_once(*seat.spec)) continue;  // it could not be requeued
      give(free, seat.spec->resources);
      if (const auto group = groups.find(seat.spec->anti_affinity); group != groups.end()) groups.erase(group);
      eviction.jobs.push_back(seat.job);
    }
    if (is_room() && !eviction.jobs.empty() && (!best || eviction.jobs.size() < best->jobs.size())) best = std::move(eviction);
  }
  return best;
}

std::string Placement::why_not(const Spec& spec, std::string_view only) const {
  if (const std::string agent(only); !only.empty() && !hosts_.contains(only)) {
    if (rebooting_.contains(only)) return "waiting for " + agent + " to reboot";
    return agent + (closed_.contains(only) ? " is drained or shutting down" : " is unreachable");
  }
  Agents agents = only.empty() ? closed_ : Agents();
  for (const auto& [name, host] : entries(hosts_, only)) agents[name] = host.record;
  if (const std::string why = keep_suitable(agents, closed_, spec); !why.empty()) {
    const std::string reboot = reboot_wait_text(rebooting_, spec);
    return reboot.empty() ? why : reboot;
  }
  std::erase_if(agents, [&](const auto& agent) { return !admits(agent.first, hosts_.at(agent.first), spec); });
  if (agents.empty()) return reboot_wait_text(rebooting_, spec);
  const auto has_group = [&](const std::string& name) {
    return !spec.anti_affinity.empty() && hosts_.find(name)->second.groups.contains(spec.anti_affinity);
  };
  std::erase_if(agents, [&](const auto& agent) { return has_group(agent.first); });
  if (agents.empty()) return "every matching agent already runs a job of anti-affinity group " + spec.anti_affinity;
  // Name the agent that is closest to fitting, and its scarcest resource.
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
