#include "members/removals_world.hpp"

#include <algorithm>

#include "conclave/raft/membership_change.hpp"
#include "engine/engine_cluster.hpp"
#include "engine/workload.hpp"

namespace conclave::sim {
namespace {

class RemovalsWorld {
 public:
  explicit RemovalsWorld(World& world)
      : world_(world),
        draws_(world.stream(1)),
        swarm_(draw()),
        network_(world, swarm_.network),
        store_(world),
        cluster_(world, network_, raft_, store_, swarm_, [](EngineWorld& shared, SimClient& client, test::History& history) {
          return std::make_unique<Workload>(shared, client, history);
        }) {}

  void run() {
    network_.heal();
    cluster_.start();
    world_.run_until(world_.now() + seconds(3));
    cluster_.stop_work();
    for (int round = 0; round < 4 && await_unity().voters.size() > 2; ++round)
      draws_.chance(1, 2) ? change_after_deaths() : depose_before_commit();
    await_unity();
  }

 private:
  [[nodiscard]] Swarm draw() {
    Swarm swarm = draw_swarm(draws_, 3 + draws_.below(3));
    swarm.voters = swarm.members;
    swarm.tiny_raft_limits = false;
    return swarm;
  }

  [[nodiscard]] EngineNode& node(MemberId id) { return *cluster_.shared().nodes.at(id); }
  [[nodiscard]] const raft::Core& core(MemberId id) { return node(id).engine()->core(); }

  void await(const std::string& what, const std::function<bool()>& holds) {
    for (const Instant bound = world_.now() + seconds(60); !holds(); world_.run_until(world_.now() + milliseconds(100)))
      require(world_.now() < bound, [&] { return "liveness: " + what + cluster_.explain(); });
  }

  [[nodiscard]] bool has_settled_leader() {
    leader_ = MemberId(cluster_.leader().value_or(0));
    return !leader_.is_zero() && core(leader_).is_term_committed() && core(leader_).membership_committed();
  }

  raft::Membership await_unity() {
    await("a voter stays shut out", [&] {
      return has_settled_leader() && std::ranges::all_of(core(leader_).membership().voters, [&](MemberId id) {
               return node(id).is_up() && core(id).leader() == leader_ && core(id).membership() == core(leader_).membership();
             });
    });
    return core(leader_).membership();
  }

  [[nodiscard]] MemberId take_any(std::vector<MemberId>& from) {
    const MemberId taken = from.at(draws_.below(from.size()));
    std::erase(from, taken);
    return taken;
  }

  /// The connection stays open, because etcd's API drops the request of a client that has gone.
  void ask_leader(engine::ClientBody body) {
    const engine::ConnectionId connection(2'000'000'000 + ++requests_);
    node(leader_).deliver(engine::ClientConnected{connection, {}});
    node(leader_).deliver(engine::ClientAsked{connection, engine::RequestId(1), std::move(body)});
  }

  void ask_to_remove(MemberId id) {
    if (draws_.chance(1, 2)) return ask_leader(engine::MemberChange{engine::MemberChange::Verb::remove, id});
    ask_leader(engine::MemberRemoveRequest{std::ranges::find(core(leader_).membership().members, id, &raft::Member::id)->name});
  }

  void isolate(MemberId id) {
    for (const Endpoint other : cluster_.nodes()) {
      network_.cut(id.value(), other);
      network_.cut(other, id.value());
    }
  }

  void disable(MemberId id) {
    switch (draws_.below(4)) {
      case 0: return node(id).crash();
      case 1: return isolate(id);
      case 2: return node(id).storage().log_disk().hang();
      default: return node(id).deliver(engine::DiskSpace{true, true, true});
    }
  }

  void change_after_deaths() {
    std::vector<MemberId> followers = core(leader_).membership().voters;
    std::vector<MemberId> voters = followers;
    std::erase(followers, leader_);
    for (std::size_t count = (voters.size() - 1) / 2; count > 0; --count) disable(take_any(followers));
    const std::string name = "added" + std::to_string(requests_);
    if (draws_.chance(1, 4)) ask_leader(engine::MemberAddRequest{name, name + ":7401"});
    if (draws_.chance(1, 4)) ask_leader(engine::MemberChange{engine::MemberChange::Verb::add, {}, name + ":2380"});
    for (std::uint64_t count = 1 + draws_.below(2); count > 0; --count) ask_to_remove(take_any(voters));
    world_.run_until(world_.now() + 8 * node(leader_).config().election_timeout);
    await("a change of the members has cost the quorum", [&] { return has_settled_leader(); });
    cluster_.heal();
  }

  /// The removal stays in the old leader's log alone, and the member that it removes is made the leader.
  void depose_before_commit() {
    const MemberId old = leader_;
    std::vector<MemberId> followers = core(old).membership().voters;
    std::erase(followers, old);
    const MemberId removed = take_any(followers);
    auto& on_log_write = cluster_.shared().on_log_write;
    const auto usual = std::exchange(on_log_write, [&](const EngineNode& writer, const raft::Write&) {
      if (writer.id() == old && !raft::is_member(core(old).membership(), removed)) isolate(old);
    });
    ask_to_remove(removed);
    world_.run_until(world_.now() + 8 * node(old).config().election_timeout);
    on_log_write = usual;
    if (has_settled_leader()) cluster_.transfer(leader_.value(), removed.value());
    world_.run_until(world_.now() + seconds(2));
    if (draws_.chance(1, 2)) {
      node(old).crash();
      node(old).boot();
    }
    network_.heal();
  }

  World& world_;
  Prng draws_;
  Swarm swarm_;
  Network network_;
  RaftOracle raft_;
  StoreOracle store_;
  EngineCluster cluster_;
  MemberId leader_;
  std::uint64_t requests_ = 0;
};

}  // namespace

void run_removals_world(World& world, const RunOptions&) { RemovalsWorld(world).run(); }

}  // namespace conclave::sim
