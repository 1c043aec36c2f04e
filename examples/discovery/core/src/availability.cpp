#include "conclave/discovery_core/availability.hpp"

#include <algorithm>

#include "conclave/base/assert.hpp"
#include "conclave/discovery_core/maintenance.hpp"
#include "mutants.hpp"

namespace conclave::discovery {
namespace {

using recipes::core::ServiceRecord;

constexpr std::size_t causes_listed_max = 3;

/// The instances of one service, as the machine that asks sees them.
struct Tally {
  std::set<std::string> local;           ///< ids that go down with the machine
  std::vector<std::string> serving;      ///< ids elsewhere that take traffic
  std::vector<std::string> causes;       ///< why each other instance elsewhere takes none
  std::optional<std::string> missing{};  ///< a machine that is absent without a reboot

  [[nodiscard]] std::size_t elsewhere() const { return serving.size() + causes.size(); }
  [[nodiscard]] std::size_t total() const { return local.size() + elsewhere(); }
};

struct Requirement {
  std::uint64_t instances = 0;
  std::string source{};  ///< the setting that asks for them; empty for the default
};

/// Empty if the instance takes traffic.
std::string why_not_serving(const ServiceRecord& record, const Census& census) {
  const Maintenance maintenance = maintenance_in(record);
  if (maintenance.for_reboot || (census.claims.contains(machine_of(record)) && !mutants::ignore_drain_claims))
    return "is rebooting";
  if (maintenance.by_operator) return "is in maintenance";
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

Tally count_instances(const std::string& machine, const RosterEntry& own, const ServiceCensus& service, const Census& census) {
  Tally tally;
  for (const std::string& id : own.ids)
    if (!service.records.contains(id)) tally.local.insert(id);
  for (const auto& [id, record] : service.records) {
    if (machine_of(record) == machine)
      tally.local.insert(id);
    else if (const std::string cause = why_not_serving(record, census); !cause.empty())
      tally.causes.push_back(std::string(id).append(" ").append(cause));
    else
      tally.serving.push_back(id);
  }
  for (const auto& [id, host] : absent_instances(service)) {
    if (host == machine || tally.local.contains(id) || mutants::forget_absent_instances) continue;
    const bool is_rebooting = census.claims.contains(host);
    tally.causes.push_back(id + (is_rebooting ? " is rebooting" : " is absent"));
    if (!is_rebooting) tally.missing = host;
  }
  return tally;
}

/// The strictest file wins, so that a machine with an outdated file cannot break what the others ask for.
Requirement requirement_of(const std::string& machine, const RosterEntry& own, const ServiceCensus& service, const Tally& tally) {
  std::optional<Requirement> strictest;
  const auto consider = [&](const std::string& host, const RosterEntry& entry) {
    for (const Minimum& minimum : entry.minimums)
      if (!strictest || minimum.of(tally.total()) > strictest->instances)
        strictest = Requirement{minimum.of(tally.total()), "min_available = " + describe(minimum) + " on " + host};
  };
  consider(machine, own);
  for (const auto& [host, entry] : service.roster)
    if (host != machine) consider(host, entry);
  // No wait can help a service that runs on this machine alone.
  return strictest.value_or(Requirement{tally.elsewhere() > 0 ? 1U : 0U});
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
  for (const LocalInstance& instance : instances) {
    RosterEntry& entry = entries[instance.name.service];
    entry.ids.insert(instance.name.id);
    if (instance.minimum) entry.minimums.insert(*instance.minimum);
  }
  return entries;
}

Assessment assess_reboot(const std::string& machine, const std::vector<LocalInstance>& instances, const Census& census) {
  std::set<InstanceName> able;
  for (const LocalInstance& instance : instances)
    if (instance.can_serve) able.insert(instance.name);
  Assessment assessment;
  for (const auto& own : roster_of(instances)) {
    const std::string& name = own.first;
    CONCLAVE_ASSERT(census.services.contains(name));
    const ServiceCensus& service = census.services.at(name);
    const Tally tally = count_instances(machine, own.second, service, census);
    // The record counts too: it may lag behind the checks, and other machines rely on it.
    const bool serves = std::ranges::any_of(tally.local, [&](const std::string& id) {
      return able.contains({name, id}) || (service.records.contains(id) && accepts_traffic(service.records.at(id)));
    });
    if (!serves) {
      // The service loses nothing, unless an instance recovers first and another machine drains on the strength of that.
      for (const std::string& id : own.second.ids) assessment.relied_records.push_back({name, id});
      continue;
    }
    const Requirement required = requirement_of(machine, own.second, service, tally);
    if (tally.serving.size() < required.instances) return {refusal_text(name, required, tally)};
    for (std::size_t i = 0; i < required.instances; ++i) {
      assessment.relied_records.push_back({name, tally.serving[i]});
      assessment.relied_machines.insert(machine_of(service.records.at(tally.serving[i])));
    }
  }
  CONCLAVE_ASSERT(!assessment.relied_machines.contains(machine));
  return assessment;
}

}  // namespace conclave::discovery
