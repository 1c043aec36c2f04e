#include "orders/machine_room.hpp"

#include <cstdio>

#include "conclave/raft/membership_change.hpp"

namespace conclave::sim::orders {
namespace {

constexpr Duration look_interval = milliseconds(100);
/// A member probes a peer after 3 s of silence, and once in each election timeout.
constexpr Duration notice_span = seconds(6);
constexpr Duration quiet_span = milliseconds(1200);
constexpr Duration settle_span_max = seconds(40);
constexpr Duration change_timeout = seconds(15);

/// The product's election timeout, with few heartbeats, because they are most of the cost.
Swarm coarse_swarm() {
  Swarm swarm;
  swarm.tick = milliseconds(250);
  swarm.heartbeat_ticks = 1;
  swarm.election_ticks = 4;
  return swarm;
}

client::SessionOptions options_for(const std::string& address) {
  client::SessionOptions options;
  options.endpoints = {address};
  options.use_session = options.follow_leader = false;
  return options;
}

bool votes(const ListedMachine& machine) {
  return serves(machine) && raft::is_voter(machine.engine()->core().membership(), machine.config().self);
}

}  // namespace

std::vector<ListedMember> list_of(const Machines& machines) {
  std::vector<ListedMember> list;
  for (const ListedMachine* machine : machines) list.push_back(machine->listed());
  std::ranges::sort(list, {}, &ListedMember::name);
  return list;
}

MachineRoom::MachineRoom(const Order& order, const RunSettings& settings)
    : start_(order.start),
      world_(settings.seed),
      swarm_(coarse_swarm()),
      network_(world_, swarm_.network),
      site_{{world_, network_, {}, {}, 0}, swarm_, report_, {}, codec::BatchCodec(), {}, {}, {}},
      oracle_(site_) {
  if (order.has_backup) site_.backup.emplace();
  site_.own_oracle = [this](const ListedMachine& machine) { oracle_.saw_pass(machine); };
  site_.clients[client_endpoint_first] = std::make_unique<SimClient>(site_, client_endpoint_first, options_for("client1"), 0);
  site_.clients[client_endpoint_first]->stop();
  if (!settings.prints_logs) return;
  site_.on_note = [this](const std::string& line) {
    std::printf("%8.3f %s\n", std::chrono::duration<double>(world_.now().time_since_epoch()).count(), line.c_str());
  };
}

ListedMachine& MachineRoom::add_machine(const ListedMachine* neighbour) {
  const Endpoint endpoint = site_.machines.size() + 1;
  site_.members.push_back({"n" + std::to_string(endpoint), "peer" + std::to_string(endpoint) + ":7401"});
  ListedMachine& machine = *site_.machines.emplace_back(std::make_unique<ListedMachine>(site_, endpoint, site_.members.back()));
  if (neighbour != nullptr && is_among(*neighbour, cut_off_)) cut_off_.push_back(&machine);
  apply_cut();
  return machine;
}

void MachineRoom::start(ListedMachine& machine) {
  if (!is_stopped(machine)) return;
  started_.push_back(&machine);
  oracle_.saw_start(machine);
  machine.boot();
}

void MachineRoom::stop(ListedMachine& machine) {
  if (!is_stopped(machine)) machine.boot();  // calls off a restart by its service manager
  machine.crash();
  std::erase(started_, &machine);
  oracle_.saw_stop(machine);
}

void MachineRoom::wipe(ListedMachine& machine, StartOptions options) {
  stop(machine);
  machine.mount({.options = std::move(options)});
}

void MachineRoom::cut_off(ListedMachine& machine) {
  cut_off_ = {&machine};
  apply_cut();
}

void MachineRoom::end_cut() {
  cut_off_.clear();
  apply_cut();
}

void MachineRoom::apply_cut() {
  network_.heal();
  for (ListedMachine* one : all()) {
    one->reaches_backup = !is_among(*one, cut_off_);
    for (const ListedMachine* other : all())
      if (is_among(*one, cut_off_) != is_among(*other, cut_off_)) network_.cut(one->endpoint(), other->endpoint());
  }
}

void MachineRoom::point_at(const Machines& machines) {
  site_.endpoints.clear();
  for (const ListedMachine* machine : machines) site_.endpoints.push_back(machine->config().client_address);
}

StartOptions MachineRoom::options_to_join(const ListedMachine& machine, const ListedMachine& member) const {
  Machines present =
      those_of(all(), [&](const ListedMachine& other) { return &other == &machine || has_member_at(member, other); });
  if (start_ == Start::members) return {.own_members = list_of(present)};
  if (start_ == Start::lone || start_ == Start::short_members) return {StartMode::join_endpoint};
  std::erase(present, &machine);
  return {StartMode::etcd_existing, list_of(present)};
}

bool MachineRoom::join(ListedMachine& machine, const ListedMachine& member) {
  wipe(machine, options_to_join(machine, member));
  remove(machine, member);
  const auto add = [&] { return submit(member, Ask{Ask::MemberAdd{machine.listed().name, machine.listed().peer_address}}); };
  if (machine.volume().options.mode == StartMode::etcd_existing) await(change_timeout, add);
  const auto endpoints = std::exchange(site_.endpoints, {member.config().client_address});
  start(machine);
  const bool has_joined = await(change_timeout, [&] { return votes(machine); });
  site_.endpoints = endpoints;
  return has_joined;
}

void MachineRoom::remove(const ListedMachine& machine, const ListedMachine& member) {
  await(change_timeout,
        [&] { return !has_member_at(member, machine) || submit(member, Ask{Ask::MemberRemove{machine.listed().name}}); });
}

bool MachineRoom::submit(const ListedMachine& member, Request request) {
  constexpr Duration timeout = seconds(2);
  const Machines leaders =
      those_of(all(), [&](const ListedMachine& other) { return leads(other) && life_of(other) == life_of(member); });
  if (leaders.empty()) return false;
  SimClient& client = *site_.clients.at(client_endpoint_first);
  client.restart_with(options_for((leads(member) ? member : *leaders.front()).config().client_address));
  std::optional<bool> succeeded;
  client.submit(std::move(request), timeout, [&](const SimClient::Outcome& outcome) {
    succeeded = outcome.has_value();
    if (outcome) acknowledged_ = outcome->header.revision;
    if (!outcome) member.note("fails a request: " + outcome.error().message());
  });
  for (const Instant bound = world_.now() + timeout; !succeeded && world_.now() < bound;) pass(milliseconds(10));
  client.stop();
  return succeeded.value_or(false);
}

bool MachineRoom::await(Duration longest, const std::function<bool()>& holds) {
  for (const Instant bound = world_.now() + longest; world_.now() < bound; pass(look_interval))
    if (holds()) return true;
  return false;
}

std::uint64_t MachineRoom::fingerprint() const {
  std::uint64_t hash = site_.directories.size();
  for (const auto& machine : site_.machines)
    hash = mix(hash, votes(*machine) ? 3U : serves(*machine) ? 2U : machine->directory() != nullptr ? 1U : 0U);
  return hash;
}

/// Whether every machine that runs is a voter with a leader, and knows the address of no other history.
bool MachineRoom::is_quiet() const {
  for (const auto& machine : site_.machines) {
    if (is_stopped(*machine)) continue;
    if (!votes(*machine)) return false;
    for (const auto& other : site_.machines) {
      const bool is_companion = other->is_up() && life_of(*other) == life_of(*machine) && are_connected(site_, *machine, *other);
      if (!is_companion && (other->is_up() ? knows_address(*machine, *other) : has_member_at(*machine, *other))) return false;
    }
  }
  return true;
}

void MachineRoom::settle() {
  Instant changed = world_.now();
  std::uint64_t last = fingerprint();
  await(settle_span_max, [&] {
    if (const std::uint64_t now = fingerprint(); std::exchange(last, now) != now) changed = world_.now();
    return world_.now() - changed >= notice_span || (world_.now() - changed == quiet_span && is_quiet());
  });
}

Machines MachineRoom::write() {
  Machines leaders;
  for (ListedMachine* leader : those_of(all(), leads)) {
    if (!leads(*leader)) continue;
    ClusterLife& life = *leader->directory()->life;
    const std::string key = "key" + std::to_string(++keys_);
    if (!submit(*leader, Write{PutOp{key, key}})) continue;
    leader->note("acknowledges " + key + " in " + describe(life));
    life.acknowledged.push_back({key, acknowledged_});
    leaders.push_back(leader);
  }
  return those_of(leaders, leads);
}

}  // namespace conclave::sim::orders
