#include "zones/fleet.hpp"

#include <algorithm>
#include <utility>

#include "conclave/engine/member_id.hpp"
#include "zones/host_driver.hpp"

namespace conclave::sim::zones {
namespace {

constexpr std::size_t hosts_working = 9;
constexpr std::size_t hosts_broken = 2;

std::string host_name(std::size_t number) { return (number < hosts_working ? "n" : "broken") + std::to_string(number); }
std::string zone_name(std::size_t number) { return "zone" + std::to_string(number); }

raft::Member record_for(const Host& host) {
  return {host.node->id(), host.node->config().incarnation, host.name, host.node->address(), host.node->config().client_address};
}

}  // namespace

Role declared_role(const raft::ClusterSettings& settings, const std::string& name) {
  if (std::ranges::count(settings.members, name) != 0) return Role::voter;
  if (std::ranges::count(settings.spare_members, name) != 0) return Role::spare;
  return std::ranges::count(settings.replica_members, name) != 0 ? Role::replica : Role::none;
}

const raft::Member* find_member(const raft::Membership& membership, MemberId id) {
  const auto found = std::ranges::find(membership.members, id, &raft::Member::id);
  return found == membership.members.end() ? nullptr : &*found;
}

std::vector<std::string> Fleet::endpoints() {
  std::vector<std::string> all;
  for (std::size_t number = 0; number < hosts_working; ++number)
    all.push_back(record_of(engine::member_id("", host_name(number))).client_address);
  return all;
}

Fleet::Fleet(EngineCluster& cluster, std::size_t zone_count, ZonesReport& report)
    : cluster_(cluster), zone_count_(zone_count), report_(report), prng_(cluster.shared().world.stream(81)) {
  const bool even = zone_count != 0 && prng_.chance(1, 2);
  const std::uint64_t never_lead_percent = prng_.chance(1, 2) ? 0 : prng_.between(20, 60);
  for (std::size_t number = 0; number < hosts_working + hosts_broken; ++number) {
    Host host{host_name(number)};
    host.zone = even ? zone_name(number % zone_count) : any_zone();
    host.broken = number >= hosts_working;
    host.node = &cluster.add(engine::member_id("", host.name), {}, [&](engine::Config& config) {
      config.name = host.name;
      config.never_lead = prng_.chance(never_lead_percent, 100);
    });
    host.node->move_to(host.name + ":7401");
    host.node->leave();
    hosts_.push_back(std::move(host));
  }
  for (Host& host : hosts_) drivers_.push_back(std::make_unique<HostDriver>(cluster, *this, host, report));
}

Fleet::~Fleet() = default;

Host& Fleet::host(const std::string& name) { return *std::ranges::find(hosts_, name, &Host::name); }

std::string Fleet::any_zone() { return zone_count_ == 0 ? "" : zone_name(prng_.below(zone_count_)); }

void Fleet::found(const std::vector<std::string>& founders) {
  raft::Membership first;
  for (const std::string& name : founders) {
    first.members.push_back(record_for(host(name)));
    first.members.back().incarnation = {};
  }
  std::ranges::sort(first.members, {}, &raft::Member::id);
  for (const raft::Member& member : first.members) first.voters.push_back(member.id);
  for (const std::string& name : founders) {
    Host& founder = host(name);
    founder.node->reinstall(first, founder.zone);
    founder.deployed = founder.has_joined = true;
  }
  poll();
}

void Fleet::power_off(Host& host) {
  cluster_.shared().world.trace().note(host.name + " is switched off");
  host.powered = false;
  host.node->crash();
}

void Fleet::power_on(Host& host) {
  host.powered = true;
  if (!host.node->is_up()) host.node->boot();
}

void Fleet::lose_disk(Host& host) {
  cluster_.shared().world.trace().note(host.name + " loses its disk");
  host.node->leave();
  if (prng_.chance(1, 3)) host.zone = any_zone();
}

const EngineNode* Fleet::settled_leader() const {
  const auto leader = cluster_.leader();
  if (!leader) return nullptr;
  const EngineNode& node = *cluster_.shared().nodes.at(MemberId(*leader));
  const raft::Core& core = node.engine()->core();
  return core.is_term_committed() && core.membership_committed() && !core.membership().is_joint() && !node.is_paused() ? &node
                                                                                                                       : nullptr;
}

void Fleet::poll() {
  for (const auto& driver : drivers_) driver->poll();
  if (const EngineNode* leader = settled_leader()) add_undeclared(*leader);
  cluster_.shared().world.after(prng_.between(milliseconds(50), milliseconds(400)), "hosts", [this] { poll(); });
}

/// A member that is not declared does not ask to be added. An operator may, and the leader must refuse.
void Fleet::add_undeclared(const EngineNode& leader) {
  const raft::ClusterSettings& settings = leader.engine()->core().membership().settings;
  for (const Host& host : hosts_) {
    if (!host.deployed || host.node->is_up() || settings.members.empty() || declared_role(settings, host.name) != Role::none ||
        prng_.chance(1, 2))
      continue;
    ++report_.undeclared_requests;
    cluster_.ask(leader.id().value(),
                 engine::MemberAddRequest{host.name, host.node->address(), host.flags != Role::voter, host.flags == Role::replica});
  }
}

}  // namespace conclave::sim::zones
