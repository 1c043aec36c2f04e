#include "conclave/discovery_core/outage_filter.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "conclave/base/assert.hpp"
#include "conclave/discovery_core/services.hpp"

namespace conclave::discovery {
namespace {

using recipes::core::ServiceState;

void count_down(std::map<std::string, std::size_t>& counts, const std::string& name) {
  const auto found = counts.find(name);
  CONCLAVE_ASSERT(found != counts.end());
  if (--found->second == 0) counts.erase(found);
}

}  // namespace

/// A program that registers itself may leave without draining, and its lease says that the program itself is gone.
std::optional<OutageFilter::Origin> OutageFilter::origin_in(const KeyValue& record) {
  const auto name = instance_name(record.key);
  const auto parsed = recipes::core::service_from_json(record.value);
  if (!name || !parsed) return std::nullopt;
  const bool may_be_kept = has_agent(*parsed) && parsed->state != ServiceState::draining;
  return Origin{name->service, machine_of(*parsed), parsed->tags, parsed->state, accepts_traffic(*parsed), may_be_kept};
}

void OutageFilter::add(const KeyValue& now) {
  if (lost_.contains(now.key)) forget(now.key);
  const auto origin = origin_in(now);
  if (origin && origin->serves) ++live_serving_[origin->service];
  if (origin && origin->may_be_kept)
    for (Population* const population : {&fleet_, &services_[origin->service]}) ++population->machines[origin->machine];
}

void OutageFilter::change(const KeyValue& before, const KeyValue& now, Changes& changes) {
  remove(before);
  add(now);
  if (lost_serving_.empty()) return;
  const auto was = origin_in(before), is = origin_in(now);
  if (was && is && was->state == ServiceState::unhealthy && is->serves) succeed(*is, changes);
}

/// The predecessor stays as an unhealthy record, because its machine is still part of the outage.
void OutageFilter::succeed(const Origin& successor, Changes& changes) {
  std::vector<std::string> keys = lost_keys_of(successor.service);
  std::erase_if(keys, [&](const std::string& key) {
    const Origin& origin = lost_.at(key).origin;
    return !origin.serves || !std::ranges::is_permutation(origin.tags, successor.tags);
  });
  if (keys.size() != 1) return;
  LostRecord& lost = lost_.at(keys.front());
  auto record = recipes::core::service_from_json(lost.record.value);
  CONCLAVE_ASSERT(record.has_value());
  record->state = lost.origin.state = ServiceState::unhealthy;
  lost.record.value = recipes::core::to_json(*record);
  lost.origin.serves = false;
  count_down(lost_serving_, successor.service);
  if (!fleet_.dropped.contains(keys.front())) changes[keys.front()] = lost.record;
}

void OutageFilter::remove(const KeyValue& before) {
  const auto origin = origin_in(before);
  if (origin && origin->serves) count_down(live_serving_, origin->service);
  if (origin && origin->may_be_kept) uncount(*origin);
}

void OutageFilter::lose(const KeyValue& before, Instant now, Changes& changes) {
  const auto origin = origin_in(before);
  if (!origin || !origin->may_be_kept || retired_at_.contains({origin->service, origin->machine})) return remove(before);
  if (origin->serves) {
    count_down(live_serving_, origin->service);
    ++lost_serving_[origin->service];
  }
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
  std::erase_if(retired_at_, [now](const auto& entry) { return now - entry.second >= outage_window; });
  return changes;
}

void OutageFilter::set_minimums(const InstanceName& entry, const std::set<Minimum>& minimums) {
  retired_at_.erase(entry);
  auto& settings = minimums_[entry.service];
  for (auto& [minimum, machines] : settings) machines.erase(entry.id);
  for (const Minimum& minimum : minimums) settings[minimum].insert(entry.id);
  std::erase_if(settings, [](const auto& setting) { return setting.second.empty(); });
  if (settings.empty()) minimums_.erase(entry.service);
}

void OutageFilter::retire(const InstanceName& entry, Instant now, Changes& changes) {
  set_minimums(entry, {});
  retired_at_[entry] = now;
  for (const std::string& key : lost_keys_of(entry.service)) {
    if (lost_.at(key).origin.machine != entry.id) continue;
    if (!fleet_.dropped.contains(key)) changes[key] = std::nullopt;
    forget(key);
  }
}

void OutageFilter::settle(Changes& changes) {
  const std::set<std::string> were_short = std::exchange(short_services_, {});
  for (const auto& [service, count] : lost_serving_) {
    const bool is_short = has_too_few(service);
    if (is_short) short_services_.insert(service);
    if (is_short == were_short.contains(service)) continue;
    for (const std::string& key : lost_keys_of(service))
      if (!fleet_.dropped.contains(key)) changes[key] = lost_.at(key).record;
  }
}

Standing OutageFilter::standing_of(const std::string& key) const {
  const auto lost = lost_.find(key);
  if (lost == lost_.end()) return Standing::live;
  return short_services_.contains(lost->second.origin.service) ? Standing::needed : Standing::spare;
}

std::vector<std::string> OutageFilter::lost_keys_of(const std::string& service) const {
  const std::string prefix = key_of({service, ""});
  std::vector<std::string> keys;
  for (auto at = lost_.lower_bound(prefix); at != lost_.end() && at->first.starts_with(prefix); ++at) keys.push_back(at->first);
  return keys;
}

/// A machine that was gone before the outage sets no minimum.
bool OutageFilter::has_too_few(const std::string& service) const {
  if (!live_serving_.contains(service)) return true;
  if (!minimums_.contains(service)) return false;
  const std::size_t live = live_serving_.at(service);
  const auto is_known = [&](const std::string& machine) { return services_.at(service).machines.contains(machine); };
  return std::ranges::any_of(minimums_.at(service), [&](const auto& setting) {
    return live < setting.first.of(live + lost_serving_.at(service)) && std::ranges::any_of(setting.second, is_known);
  });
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
  if (origin.serves) count_down(lost_serving_, origin.service);
  uncount(origin);
  lost_.erase(key);
}

Services without_lone_kept(Services services, const std::set<InstanceName>& kept) {
  if (kept.empty()) return services;
  for (auto& [service, instances] : services) {
    std::vector<std::string> kept_ids, live_ids;
    for (const auto& [id, record] : instances)
      if (accepts_traffic(record)) (kept.contains({service, id}) ? kept_ids : live_ids).push_back(id);
    if (kept_ids.size() == 1 && !live_ids.empty()) instances.erase(kept_ids.front());
  }
  return services;
}

}  // namespace conclave::discovery
