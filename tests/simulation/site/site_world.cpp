#include "site/site_world.hpp"
#include <algorithm>
#include "conclave/raft/membership_change.hpp"
#include "engine/engine_cluster.hpp"

namespace conclave::sim {

SiteWorld::SiteWorld(World& world, const RunOptions& options, SiteReport& report, Duration write_pause_max)
    : world_(world),
      draws_(world.stream(1)),
      swarm_(draw(options)),
      network_(world, swarm_.network),
      site_{{world, network_, {}, {}, 0}, swarm_, report, {}, codec::BatchCodec(), {}, {}, {}} {
  for (Endpoint endpoint = 1; endpoint <= swarm_.members; ++endpoint) {
    site_.members.push_back({"n" + std::to_string(endpoint), "peer" + std::to_string(endpoint) + ":7401"});
    site_.machines.push_back(std::make_unique<ListedMachine>(site_, endpoint, site_.members.back()));
  }
  for (const Endpoint endpoint : SiteWorld::clients()) {
    client::SessionOptions session = draw_options(swarm_, draws_);
    session.follow_restore = endpoint != client_endpoint_first;
    site_.clients[endpoint] = std::make_unique<SimClient>(site_, endpoint, session, 0);
    writers_.emplace_back(site_, *site_.clients[endpoint], write_pause_max, session.follow_restore);
  }
}

Swarm SiteWorld::draw(const RunOptions& options) {
  Swarm swarm = draw_swarm(draws_, options.members);
  if (!options.members) swarm.voters = swarm.members = draws_.chance(3, 5) ? 3 : 5;
  for (const Fault fault :
       {Fault::pause, Fault::pause_leader, Fault::fail_disk, Fault::change_membership, Fault::checkpoint, Fault::fill_disk})
    swarm.weights[static_cast<std::size_t>(fault)] = 0;
  // Founding needs every member, so the network must work now and then. One late frame holds up a whole peer link.
  swarm.fault_interval = std::max(swarm.fault_interval, swarm.fault_lasts_max / 2);
  swarm.network.stream_late_permille /= 30;
  swarm.network.delay_spread = std::min<Duration>(swarm.network.delay_spread, milliseconds(10));
  return swarm;
}

std::string SiteWorld::trouble() const {
  for (const auto& machine : site_.machines) {
    const std::string& name = machine->listed().name;
    if (machine->engine() == nullptr) return name + " does not serve";
    if (machine->directory()->life != site_.oracle.serving()) return name + " is not in the history that commits";
    const raft::Core& core = machine->engine()->core();
    if (!core.leader() || machine->engine()->timeline().id.is_zero()) return name + " has no leader or no timeline";
    for (const auto& other : site_.machines) {
      const auto record = std::ranges::find(core.membership().members, other->incarnation(), &raft::Member::incarnation);
      if (record == core.membership().members.end() || !raft::is_voter(core.membership(), record->id))
        return other->listed().name + " is no voter at " + name;
    }
    if (!machine->has_all_keys()) return name + " lacks keys";
  }
  return "";
}

void SiteWorld::await(const std::function<std::string()>& trouble) {
  const Instant bound = world_.now() + seconds(90);
  while (!trouble().empty()) {
    require(world_.now() < bound, [&] {
      std::string text = "liveness: " + trouble();
      for (const auto& machine : site_.machines) text += "\n  " + machine->describe();
      return text;
    });
    // A learner that may be sent one entry at a time never catches up with a busy leader.
    if (swarm_.tiny_raft_limits && world_.now() > bound - seconds(60) && world_.now() < bound - seconds(20))
      for (KeyWriter& writer : writers_) writer.pause_until(world_.now() + milliseconds(200));
    world_.run_until(world_.now() + milliseconds(100));
  }
}

void SiteWorld::heal() {
  network_.heal();
  for (DataDirectory& directory : site_.directories) directory.storage->log_disk().heal();
  for (const auto& machine : site_.machines) machine->boot();
}

void SiteWorld::await_writes(bool are_last) {
  for (KeyWriter& writer : writers_) writer.expect_write(are_last);
  await([&]() -> std::string {
    for (const KeyWriter& writer : writers_)
      if (!writer.has_written() && writer.must_reach(*site_.oracle.serving()))
        return "a client cannot write: " + writer.last_error();
    return "";
  });
}

void SiteWorld::await_last_writes() {
  await_writes(true);
  await([&] { return trouble(); });
  for (const KeyWriter& writer : writers_) site_.report.clients_stranded += writer.follows() && !writer.has_written() ? 1U : 0U;
}

}  // namespace conclave::sim
