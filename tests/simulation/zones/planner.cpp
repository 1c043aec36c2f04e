#include "zones/planner.hpp"

#include <algorithm>

namespace conclave::sim::zones {

Planner::Planner(EngineCluster& cluster, Fleet& fleet, bool declares)
    : cluster_(cluster), fleet_(fleet), declares_(declares), prng_(cluster.shared().world.stream(82)) {}

void Planner::start(std::size_t voters) {
  wanted_.replace_after_millis = 1000 * prng_.between(3, 6);
  wanted_.replace_after_start_millis = 2 * wanted_.replace_after_millis;
  if (prng_.chance(1, 2)) wanted_.leader_zone = fleet_.any_zone();
  resize(wanted_.members, voters);
  resize(wanted_.spare_members, prng_.between(declares_ ? 0 : 1, 3));
  resize(wanted_.replica_members, prng_.between(0, 2));
  fleet_.found(wanted_.members);
  deploy_declared();
  if (!declares_) {
    wanted_.voters = static_cast<std::uint32_t>(voters);
    wanted_.members = wanted_.spare_members = wanted_.replica_members = {};
  }
  keep_applying();
}

bool Planner::is_in_force(raft::ClusterSettings settings) const {
  settings.version = wanted_.version;
  return settings == wanted_;
}

void Planner::keep_applying() {
  if (const EngineNode* leader = fleet_.settled_leader()) {
    const raft::ClusterSettings& now = leader->engine()->core().membership().settings;
    wanted_.version = now.version;
    if (!is_in_force(now)) cluster_.ask(leader->id().value(), engine::ClusterApplyRequest{wanted_});
  }
  cluster_.shared().world.after(prng_.between(milliseconds(50), milliseconds(400)), "operator", [this] { keep_applying(); });
}

void Planner::change() {
  cluster_.shared().world.trace().note("the operator changes the settings");
  if (prng_.chance(1, 4)) wanted_.leader_zone = prng_.chance(1, 4) ? "" : fleet_.any_zone();
  if (!declares_) {
    wanted_.voters = wanted_.voters == 3 ? (prng_.chance(1, 4) ? 1 : 5) : 3;
    return;
  }
  change_declaration();
  deploy_declared();
}

void Planner::declare_if_missing(const std::string& name) {
  if (!declares_ || declared_role(wanted_, name) != Role::none) return;
  cluster_.shared().world.trace().note("the operator declares " + name + " as a spare");
  wanted_.spare_members.push_back(name);
  std::ranges::sort(wanted_.spare_members);
  deploy(name, Role::spare);
}

void Planner::change_declaration() {
  Names& voters = wanted_.members;
  for (Names* names : {&voters, &wanted_.spare_members, &wanted_.replica_members})
    std::erase_if(*names, [&](const std::string& name) { return fleet_.host(name).broken; });
  prng_.shuffle(voters);
  switch (prng_.below(9)) {
    case 0:
    case 1:
    case 2: return resize(voters, voters.size() == 3 ? 5 : 3);
    case 3: return resize(voters, prng_.between(1, 2));
    case 4: return replace_all_voters();
    case 5: return drop_leader();
    case 6: return shuffle_roles();
    case 7: return declare_broken_hosts();
    default: resize(wanted_.spare_members, prng_.between(0, 3)); resize(wanted_.replica_members, prng_.between(0, 2));
  }
}

Planner::Names Planner::undeclared() {
  Names names;
  for (const Host& host : fleet_.hosts())
    if (!host.broken && declared_role(wanted_, host.name) == Role::none) names.push_back(host.name);
  prng_.shuffle(names);
  return names;
}

/// Stops short of `size` when no host is left.
void Planner::resize(Names& names, std::size_t size) {
  for (const std::string& name : undeclared())
    if (names.size() < size) names.push_back(name);
  if (names.size() > size) names.resize(size);
}

void Planner::replace_all_voters() {
  Names others = undeclared();
  if (others.empty()) return shuffle_roles();
  others.resize(std::min<std::size_t>(others.size(), 3));
  wanted_.members = std::move(others);
}

void Planner::drop_leader() {
  const EngineNode* leader = fleet_.settled_leader();
  if (leader == nullptr) return;
  if (prng_.chance(1, 2)) resize(wanted_.members, wanted_.members.size() + 1);
  if (wanted_.members.size() > 1) std::erase(wanted_.members, leader->config().name);
}

/// The same names, and as many in each role.
void Planner::shuffle_roles() {
  const auto lists = {&wanted_.members, &wanted_.spare_members, &wanted_.replica_members};
  Names all;
  for (const Names* names : lists) all.insert(all.end(), names->begin(), names->end());
  prng_.shuffle(all);
  auto next = all.begin();
  for (Names* names : lists)
    for (std::string& name : *names) name = *next++;
}

/// Each joins the declared voters or takes the place of one. One working voter always stays.
void Planner::declare_broken_hosts() {
  for (const Host& host : fleet_.hosts()) {
    if (!host.broken || prng_.chance(1, 4)) continue;
    const auto works = [&](const std::string& name) { return !fleet_.host(name).broken; };
    if (std::ranges::count_if(wanted_.members, works) > 1 && prng_.chance(1, 2)) wanted_.members.erase(wanted_.members.begin());
    wanted_.members.push_back(host.name);
  }
}

void Planner::deploy_declared() {
  for (Names* names : {&wanted_.members, &wanted_.spare_members, &wanted_.replica_members}) {
    std::ranges::sort(*names);
    for (const std::string& name : *names) deploy(name, declared_role(wanted_, name));
  }
}

/// Some command lines disagree with the declaration, which must win.
void Planner::deploy(const std::string& name, Role role) {
  Host& host = fleet_.host(name);
  host.flags = declares_ && prng_.chance(1, 4) ? static_cast<Role>(prng_.between(1, 3)) : role;
  if (host.broken && prng_.chance(1, 2)) return;
  cluster_.shared().world.after(prng_.between(Duration{}, seconds(3)), "deployed", [&host] { host.deployed = true; });
}

}  // namespace conclave::sim::zones
