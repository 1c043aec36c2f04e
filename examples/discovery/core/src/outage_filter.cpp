#include "conclave/discovery_core/outage_filter.hpp"

#include <utility>
#include <vector>

#include "conclave/base/assert.hpp"
#include "conclave/discovery_core/services.hpp"

namespace conclave::discovery {
namespace {

void count_down(std::map<std::string, std::size_t>& counts, const std::string& machine) {
  const auto found = counts.find(machine);
  CONCLAVE_ASSERT(found != counts.end());
  if (--found->second == 0) counts.erase(found);
}

}  // namespace

/// A program that registers itself may leave without draining, and its lease says that the program itself is gone.
std::optional<OutageFilter::Origin> OutageFilter::origin_in(const KeyValue& record) {
  const auto name = instance_name(record.key);
  const auto parsed = recipes::core::service_from_json(record.value);
  if (!name || !parsed || !has_agent(*parsed) || parsed->state == recipes::core::ServiceState::draining) return std::nullopt;
  return Origin{name->service, machine_of(*parsed)};
}

void OutageFilter::add(const KeyValue& now) {
  if (lost_.contains(now.key)) forget(now.key);
  if (const auto origin = origin_in(now))
    for (Population* const population : {&fleet_, &services_[origin->service]}) ++population->machines[origin->machine];
}

void OutageFilter::remove(const KeyValue& before) {
  if (const auto origin = origin_in(before)) uncount(*origin);
}

void OutageFilter::lose(const KeyValue& before, Instant now, Changes& changes) {
  const auto origin = origin_in(before);
  if (!origin) return;
  CONCLAVE_ASSERT(!lost_.contains(before.key));
  lost_.emplace(before.key, LostRecord{{before.key, before.value, before.create_revision}, *origin, now, now});
  Population& service = services_.at(origin->service);
  for (Population* const population : {&fleet_, &service}) {
    ++population->lost[origin->machine];
    population->dropped.insert(before.key);
  }
  Population& affected = fleet_.has_outage() ? fleet_ : service;
  if (!affected.has_outage()) return;
  for (const std::string& key : std::exchange(affected.dropped, {})) {
    LostRecord& lost = lost_.at(key);
    lost.outage_seen_at = now;
    fleet_.dropped.erase(key);
    services_.at(lost.origin.service).dropped.erase(key);
    changes[key] = lost.record;
  }
}

OutageFilter::Changes OutageFilter::expire(Instant now) {
  Changes changes;
  std::vector<std::string> expired;
  for (auto& [key, lost] : lost_) {
    const bool is_kept = !fleet_.dropped.contains(key);
    if (is_kept && (fleet_.has_outage() || services_.at(lost.origin.service).has_outage())) lost.outage_seen_at = now;
    // Once most agents are back, a machine that does not follow them within the window is dead.
    if (now - lost.outage_seen_at < outage_window && now - lost.lost_at < grace_) continue;
    expired.push_back(key);
    if (is_kept) changes.emplace(key, std::nullopt);
  }
  for (const std::string& key : expired) forget(key);
  return changes;
}

void OutageFilter::uncount(const Origin& origin) {
  Population& service = services_.at(origin.service);
  count_down(fleet_.machines, origin.machine);
  count_down(service.machines, origin.machine);
  if (service.machines.empty()) services_.erase(origin.service);
}

void OutageFilter::forget(const std::string& key) {
  const Origin origin = lost_.at(key).origin;
  for (Population* const population : {&fleet_, &services_.at(origin.service)}) {
    count_down(population->lost, origin.machine);
    population->dropped.erase(key);
  }
  uncount(origin);
  lost_.erase(key);
}

}  // namespace conclave::discovery
