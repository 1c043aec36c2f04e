#include "conclave/discovery_core/availability.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/discovery_core/maintenance.hpp"
#include "mutants.hpp"

namespace conclave::discovery {
namespace {

using recipes::core::ServiceRecord;

constexpr std::size_t causes_listed_max = 3;
constexpr const char* in_rollout = "is drained for a rollout";

/// The instances of one service, as the machine that asks sees them. The roles of one server count as one instance.
struct Tally {
  std::set<std::string> local;           ///< ids that go down with the machine
  std::vector<std::string> serving;      ///< ids elsewhere that take traffic
  std::vector<std::string> causes;       ///< why each other instance elsewhere takes none
  std::optional<std::string> missing{};  ///< a machine that is absent without a reboot
  std::size_t long_absent = 0;           ///< of `causes`
  std::size_t returning = 0;             ///< of `causes`: those that only a reboot keeps from taking traffic
  std::set<std::string> present{};       ///< the machines that have a record or are rebooting

  [[nodiscard]] std::size_t elsewhere() const { return serving.size() + causes.size(); }
  [[nodiscard]] std::size_t total() const { return local.size() + elsewhere() - long_absent; }
};

struct Requirement {
  std::uint64_t instances = 0;
  std::string source{};  ///< the setting that asks for them; empty for the default
};

using Claims = std::set<std::string>;

/// The machines whose claims cover `service`.
Claims claims_on(const std::string& service, const Census& census) {
  Claims claims = census.claims;
  for (const auto& [machine, claimed] : census.claimed_service)
    if (!drain_covers(claimed, service)) claims.erase(machine);
  return claims;
}

bool is_in_reboot(const ServiceRecord& record, const Claims& claims) {
  return maintenance_in(record).for_reboot || (claims.contains(machine_of(record)) && !mutants::ignore_drain_claims);
}

/// Ignores the checks, which fail during any reboot.
bool serves_after_reboot(const ServiceRecord& record, const Claims& claims) {
  return is_in_reboot(record, claims) && !maintenance_in(record).by_operator && !record.address.empty() && record.weight > 0;
}

/// Empty if the instance takes traffic.
std::string why_not_serving(const ServiceRecord& record, const Claims& claims) {
  if (is_in_reboot(record, claims)) return in_rollout;
  if (maintenance_in(record).by_operator) return "is in maintenance";
  if (record.state != recipes::core::ServiceState::up) return "is " + std::string(name_of(record.state));
  if (record.address.empty()) return "has no address";
  return accepts_traffic(record) ? "" : "has weight 0";
}

/// The instances that are on the roster but have no record, each with its machine.
std::map<std::string, std::string> absent_instances(const ServiceCensus& service) {
  std::map<std::string, std::string> absent;
  for (const auto& [machine, entry] : service.roster)
    for (const std::string& id : entry.ids)
      if (!service.records.contains(id)) absent.emplace(id, machine);
  return absent;
}

/// The id of one record for each server: of its roles, one that takes traffic if there is any.
std::set<std::string> one_role_of_each_server(const Instances& records) {
  std::set<std::string> ids;
  std::map<std::tuple<std::string, std::string, std::uint16_t>, std::string> servers;
  for (const auto& [id, record] : records) {
    if (record.port == 0) {
      ids.insert(id);
      continue;
    }
    std::string& chosen = servers[{machine_of(record), record.address, record.port}];
    if (chosen.empty() || accepts_traffic(record)) chosen = id;
  }
  for (const auto& [server, id] : servers) ids.insert(id);
  return ids;
}

Tally count_instances(const std::string& machine, const RosterEntry& own, const std::string& name, const Census& census) {
  const ServiceCensus& service = census.services.at(name);
  const Claims claims = claims_on(name, census);
  Tally tally;
  tally.present = claims;
  for (const std::string& id : own.ids)
    if (!service.records.contains(id)) tally.local.insert(id);
  for (const std::string& id : one_role_of_each_server(service.records)) {
    const ServiceRecord& record = service.records.at(id);
    tally.present.insert(machine_of(record));
    if (machine_of(record) == machine)
      tally.local.insert(id);
    else if (const std::string cause = why_not_serving(record, claims); !cause.empty())
      tally.causes.push_back(std::string(id).append(" ").append(cause));
    else
      tally.serving.push_back(id);
    if (machine_of(record) != machine && serves_after_reboot(record, claims)) ++tally.returning;
  }
  for (const auto& [id, host] : absent_instances(service)) {
    if (host == machine || tally.local.contains(id) || mutants::forget_absent_instances) continue;
    const bool is_rebooting = claims.contains(host);
    tally.causes.push_back(id + " " + (is_rebooting ? in_rollout : "is absent"));
    if (is_rebooting)
      ++tally.returning;
    else
      tally.missing = host;
    if (census.long_absent.contains({name, id})) ++tally.long_absent;
  }
  CONCLAVE_ASSERT(tally.returning <= tally.causes.size());
  return tally;
}

/// The strictest file wins, so that a machine with an outdated file cannot break what the others ask for. Nobody can
/// change the file of an absent machine, so it has no say.
Requirement requirement_of(const std::string& machine, const RosterEntry& own, const ServiceCensus& service, const Tally& tally) {
  std::optional<Requirement> strictest;
  const auto consider = [&](const std::string& host, const RosterEntry& entry) {
    for (const Minimum& minimum : entry.minimums)
      if (!strictest || minimum.of(tally.total()) > strictest->instances)
        strictest = Requirement{minimum.of(tally.total()), "min_available = " + describe(minimum) + " on " + host};
  };
  consider(machine, own);
  for (const auto& [host, entry] : service.roster)
    if (host != machine && tally.present.contains(host)) consider(host, entry);
  // No wait can help a service that runs on this machine alone.
  return strictest.value_or(Requirement{tally.elsewhere() > 0 ? 1U : 0U});
}

/// A record counts too: it may lag behind the checks, and other machines rely on it.
bool serves_here(const std::string& machine, const std::set<std::string>& able, const Instances& records) {
  const auto holds_id = [&](const std::string& id) { return !records.contains(id) || machine_of(records.at(id)) == machine; };
  const auto is_up_here = [&](const auto& one) { return accepts_traffic(one.second) && machine_of(one.second) == machine; };
  return std::ranges::any_of(able, holds_id) || std::ranges::any_of(records, is_up_here);
}

std::string refusal_text(const std::string& service, const Requirement& required, const Tally& tally) {
  std::string text = "service " + service + " needs " + std::to_string(required.instances) +
                     (required.instances == 1 ? " instance" : " instances") + " taking traffic" +
                     (required.source.empty() ? "" : " (" + required.source + ")");
  if (required.instances > tally.elsewhere())
    return text + ", but other machines have only " + std::to_string(tally.elsewhere()) + "; add instances or lower min_available";
  text += ", and would have " + std::to_string(tally.serving.size());
  const std::size_t listed = std::min(tally.causes.size(), causes_listed_max);
  for (std::size_t i = 0; i < listed; ++i) text += (i == 0 ? ": " : ", ") + tally.causes[i];
  if (listed < tally.causes.size()) text += ", and " + std::to_string(tally.causes.size() - listed) + " more";
  if (tally.missing) text += "; if " + *tally.missing + " is gone for good, run `conclave-discovery forget " + *tally.missing + "`";
  return text;
}

}  // namespace

RosterEntries roster_of(const std::vector<LocalInstance>& instances) {
  RosterEntries entries;
  std::set<std::pair<std::string, std::string>> servers;
  for (const LocalInstance& instance : instances) {
    RosterEntry& entry = entries[instance.name.service];
    if (instance.endpoint.empty() || servers.emplace(instance.name.service, instance.endpoint).second)
      entry.ids.insert(instance.name.id);
    if (instance.minimum) entry.minimums.insert(*instance.minimum);
  }
  return entries;
}

std::set<InstanceName> absent_from_shares(const Census& census) {
  const auto sets_share = [](const auto& entry) { return std::ranges::any_of(entry.second.minimums, &Minimum::is_percent); };
  std::set<InstanceName> absent;
  for (const auto& [name, service] : census.services) {
    if (std::ranges::none_of(service.roster, sets_share)) continue;
    const Claims claims = claims_on(name, census);
    for (const auto& [id, host] : absent_instances(service))
      if (!claims.contains(host)) absent.insert({name, id});
  }
  return absent;
}

Assessment assess_reboot(const std::string& machine, const std::vector<LocalInstance>& instances, const Census& census) {
  std::map<std::string, std::set<std::string>> able;
  for (const LocalInstance& instance : instances)
    if (instance.can_serve) able[instance.name.service].insert(instance.name.id);
  Assessment assessment;
  Refusal planned;
  for (const auto& own : roster_of(instances)) {
    const std::string& name = own.first;
    CONCLAVE_ASSERT(census.services.contains(name));
    const ServiceCensus& service = census.services.at(name);
    if (!serves_here(machine, able[name], service.records)) {
      // The service loses nothing, unless an instance recovers first and another machine drains on the strength of that.
      for (const LocalInstance& instance : instances)
        if (instance.name.service == name) assessment.relied_records.push_back(instance.name);
      continue;
    }
    const Tally tally = count_instances(machine, own.second, name, census);
    const Requirement required = requirement_of(machine, own.second, service, tally);
    if (tally.serving.size() + tally.returning < required.instances) return {Objection{refusal_text(name, required, tally)}};
    if (tally.serving.size() < required.instances) {
      // A later service may need an operator, which matters more.
      if (!planned) planned = Objection{refusal_text(name, required, tally), true};
      continue;
    }
    for (std::size_t i = 0; i < required.instances; ++i) {
      assessment.relied_records.push_back({name, tally.serving[i]});
      assessment.relied_machines.insert(machine_of(service.records.at(tally.serving[i])));
    }
  }
  if (planned) return {planned};
  CONCLAVE_ASSERT(!assessment.relied_machines.contains(machine));
  return assessment;
}

}  // namespace conclave::discovery
