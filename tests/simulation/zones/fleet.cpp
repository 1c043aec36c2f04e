#include "zones/fleet.hpp"

#include <algorithm>
#include <utility>

#include "conclave/engine/member_id.hpp"
#include "conclave/lifecycle_core/rejoin_plan.hpp"
#include "conclave/raft/membership_change.hpp"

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
}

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
  const Network& network = cluster_.shared().network;
  if (const EngineNode* leader = settled_leader()) {
    for (Host& host : hosts_) {
      const Endpoint from = host.node->id().value();
      const bool reaches = !network.is_cut(from, leader->id().value()) && !network.is_cut(leader->id().value(), from);
      if (!host.deployed || !host.powered || !reaches || prng_.chance(1, 2)) continue;
      if (host.node->is_gone())
        seek_place(host, *leader);
      else if (host.node->is_up() && !host.node->is_paused() && !host.node->engine()->core().leader())
        check_directory(host, *leader);
    }
  }
  cluster_.shared().world.after(prng_.between(milliseconds(50), milliseconds(400)), "hosts", [this] { poll(); });
}

/// A host also asks while it is not declared, because refusing it is the leader's job.
void Fleet::seek_place(Host& host, const EngineNode& leader) {
  const raft::Core& core = leader.engine()->core();
  const raft::Membership& now = core.membership();
  const raft::Member* record = find_member(now, host.node->id());
  if (record == nullptr) {
    if (!now.settings.members.empty() && declared_role(now.settings, host.name) == Role::none) ++report_.undeclared_requests;
    engine::MemberAddRequest request{host.name, host.node->address(), host.flags != Role::voter};
    request.replica = host.flags == Role::replica;
    cluster_.ask(leader.id().value(), std::move(request));
  } else if (!record->incarnation.is_zero()) {
    cluster_.ask(leader.id().value(), engine::MemberRemoveRequest{host.name});
  } else if (!host.broken && !raft::is_voter(now, record->id)) {
    join(host, core);
  }
}

/// A removed member whose log ends with a membership that was never committed takes that for the newest, so no peer can tell it.
void Fleet::check_directory(Host& host, const EngineNode& leader) {
  const EngineNode& node = *host.node;
  const raft::Core& own_core = node.engine()->core();
  const raft::Core& core = leader.engine()->core();
  const raft::Member* record = find_member(core.membership(), node.id());
  if (core.membership().settings.members.empty()) {  // then it is the operator who starts it anew
    if (record == nullptr && core.term() >= own_core.term()) host.node->leave();
    return;
  }
  lifecycle::OwnDirectory own{host.name, node.id(), node.config().incarnation, node.config().cluster, node.engine()->timeline().id};
  own.term = own_core.term();
  own.membership_index = node.knows_members_since();
  own.has_declaration = !own_core.membership().settings.members.empty();
  peering::PeerAnswer answer{leader.config().name, {}, leader.config().cluster, leader.engine()->timeline().id};
  answer.incarnation = leader.config().incarnation;
  answer.known_incarnation = record == nullptr ? Incarnation() : record->incarnation;
  answer.membership_index = core.membership_index();
  answer.report = peering::report_to(node.id(), core.membership(), true, false);
  answer.term = core.term();
  const lifecycle::rejoin::Step step = lifecycle::judge_directory(own, std::span(&answer, 1));
  if (std::holds_alternative<lifecycle::rejoin::Discard>(step) || std::holds_alternative<lifecycle::rejoin::SetAside>(step))
    host.node->leave();
}

void Fleet::join(Host& host, const raft::Core& leader) {
  cluster_.shared().world.trace().note(host.name + " joins");
  raft::Membership known;
  for (const MemberId voter : leader.membership().voters) {
    known.voters.push_back(voter);
    known.members.push_back(*find_member(leader.membership(), voter));
    known.members.back().incarnation = {};
  }
  host.node->reinstall(known, host.zone);
  host.node->let_in_at(leader.membership_index());
  host.node->boot();
  if (std::exchange(host.has_joined, true)) ++report_.rejoins;
}

}  // namespace conclave::sim::zones
