#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "site/listed_machine.hpp"

/// What the simulator knows of machines and histories. Nothing here uses the product's comparisons of histories.
namespace conclave::sim::orders {

using Machines = std::vector<ListedMachine*>;

template <class Predicate>
[[nodiscard]] Machines those_of(Machines machines, Predicate holds) {
  std::erase_if(machines, [&](const ListedMachine* machine) { return !holds(*machine); });
  return machines;
}

[[nodiscard]] inline Machines machines_of(const Site& site) {
  Machines all;
  for (const auto& machine : site.machines) all.push_back(machine.get());
  return all;
}

[[nodiscard]] inline bool is_among(const ListedMachine& machine, const Machines& machines) {
  return std::ranges::count(machines, &machine) != 0;
}

/// Null: its disk is empty.
[[nodiscard]] inline const ClusterLife* life_of(const ListedMachine& machine) {
  return machine.directory() == nullptr ? nullptr : machine.directory()->life;
}

[[nodiscard]] inline bool serves(const ListedMachine& machine) {
  return machine.engine() != nullptr && machine.engine()->core().leader();
}
[[nodiscard]] inline bool leads(const ListedMachine& machine) {
  return machine.engine() != nullptr && machine.engine()->core().is_leader();
}

[[nodiscard]] inline bool are_connected(const Site& site, const ListedMachine& one, const ListedMachine& other) {
  return !site.network.is_cut(one.endpoint(), other.endpoint());
}

/// The member at the address of `machine`; null: there is none.
[[nodiscard]] inline const raft::Member* record_at(const raft::Membership& membership, const ListedMachine& machine) {
  const auto found = std::ranges::find(membership.members, machine.listed().name, &raft::Member::name);
  return found == membership.members.end() ? nullptr : &*found;
}

[[nodiscard]] inline bool has_member_at(const ListedMachine& machine, const ListedMachine& other) {
  return machine.directory() != nullptr && record_at(machine.directory()->newest_membership(), other) != nullptr;
}

/// From its data or from its options.
[[nodiscard]] inline bool knows_address(const ListedMachine& machine, const ListedMachine& other) {
  return has_member_at(machine, other) || std::ranges::count(machine.members(), other.listed()) != 0 ||
         std::ranges::count(machine.volume().options.list, other.listed()) != 0;
}

[[nodiscard]] inline bool descends_from(const ClusterLife& life, const ClusterLife& ancestor) {
  return life.parent != nullptr && (life.parent == &ancestor || descends_from(*life.parent, ancestor));
}

[[nodiscard]] inline const ClusterLife& root_of(const ClusterLife& life) {
  return life.parent == nullptr ? life : root_of(*life.parent);
}
[[nodiscard]] inline bool are_related(const ClusterLife& one, const ClusterLife& other) { return &root_of(one) == &root_of(other); }

/// The last restore or founding that led to `life`.
[[nodiscard]] inline const ClusterLife& before_recoveries(const ClusterLife& life) {
  return life.recovered ? before_recoveries(*life.parent) : life;
}

[[nodiscard]] inline std::string describe(const ClusterLife& life) {
  const std::string name = "history " + std::to_string(life.number);
  if (life.parent == nullptr) return name;
  return name + (life.recovered ? " (recovered from " : " (restored from ") + std::to_string(life.parent->number) + ")";
}

}  // namespace conclave::sim::orders
