#include "members/returns_world.hpp"

#include <algorithm>

#include "conclave/engine/member_id.hpp"
#include "conclave/raft/membership_change.hpp"
#include "engine/engine_cluster.hpp"
#include "engine/workload.hpp"

namespace conclave::sim {
namespace {

class ReturnsWorld {
 public:
  explicit ReturnsWorld(World& world)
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
    cluster_.stop_work();
    for (const char* name : {"a", "b"}) join_as_voter(name);
    await_catch_up(founder());
    founder().crash();
    draws_.chance(1, 2) ? return_after_moves() : return_during_rejoin();
  }

 private:
  [[nodiscard]] Swarm draw() {
    Swarm swarm = draw_swarm(draws_, 1);
    swarm.voters = swarm.members = 1;
    swarm.tiny_raft_limits = false;
    return swarm;
  }

  [[nodiscard]] EngineNode& founder() { return *cluster_.shared().nodes.at(MemberId(1)); }
  [[nodiscard]] EngineNode& node(const std::string& name) { return *cluster_.shared().nodes.at(engine::member_id("", name)); }

  void await(const std::string& what, const std::function<bool()>& holds) {
    for (const Instant bound = world_.now() + seconds(90); !holds(); world_.run_until(world_.now() + milliseconds(100)))
      require(world_.now() < bound, [&] { return "liveness: " + what + cluster_.explain(); });
  }

  /// A leader whose membership is committed.
  const raft::Core& await_leader() {
    const raft::Core* core = nullptr;
    await("no member leads", [&] {
      const auto leader = cluster_.leader();
      core = leader ? &cluster_.shared().nodes.at(MemberId(*leader))->engine()->core() : nullptr;
      return core != nullptr && core->is_term_committed() && core->membership_committed();
    });
    return *core;
  }

  void await_catch_up(const EngineNode& member) {
    const Index committed = await_leader().status().committed;
    await(member.config().name + " does not catch up",
          [&] { return member.is_up() && member.engine()->core().status().durable >= committed; });
  }

  template <class Request>
  void request_until(const Request& request, const std::function<bool(const raft::Membership&)>& is_done) {
    await("the change of " + request.name + " is not made", [&] {
      const raft::Core& leader = await_leader();
      if (is_done(leader.membership())) return true;
      // Each request adds an entry, and a leader that sends them one by one would never get through more than one per round trip.
      const raft::Status status = leader.status();
      if (status.committed == status.last) cluster_.ask(status.self.value(), request);
      return false;
    });
  }

  void remove(const EngineNode& member) {
    request_until(engine::MemberRemoveRequest{member.config().name},
                  [&](const raft::Membership& now) { return !raft::is_member(now, member.id()); });
  }

  /// These members keep their whole log and send it entry by entry, so that a member that joins passes through the old memberships.
  void join(const std::string& name) {
    const MemberId id = engine::member_id("", name);
    raft::Membership known{.voters = await_leader().membership().voters,
                           .outgoing = {},
                           .learners = {},
                           .learners_next = {},
                           .members = await_leader().membership().members};
    for (raft::Member& member : known.members) member.incarnation = {};
    if (cluster_.shared().nodes.contains(id)) {
      node(name).reinstall(known, {});
    } else {
      cluster_.add(id, known, [&](engine::Config& config) {
        config.name = name;
        config.log_keep_entries = 100'000;
        config.raft.append_entries_max = config.raft.inflight_messages_max = 1;
      });
    }
    node(name).move_to(name + ":7401");
    request_until(engine::MemberAddRequest{name, node(name).address()},
                  [&](const raft::Membership& now) { return raft::is_member(now, id); });
    node(name).let_in_at(await_leader().membership_index());
    node(name).boot();
  }

  void await_vote(const std::string& name) {
    await(name + " does not get its vote", [&] { return raft::is_voter(await_leader().membership(), node(name).id()); });
  }

  void join_as_voter(const std::string& name) {
    join(name);
    await_vote(name);
  }

  void return_after_moves() {
    for (const std::string name : {"a", "b"}) {
      const std::string address = name + "-moved:7401";
      request_until(engine::MemberUpdateRequest{name, address}, [&](const raft::Membership& now) {
        return std::ranges::count(now.members, address, &raft::Member::peer_address) != 0;
      });
      node(name).crash();
      node(name).move_to(address);
      node(name).boot();
    }
    static_cast<void>(await_leader());
    founder().boot();
    await_catch_up(founder());
    node(draws_.chance(1, 2) ? "a" : "b").crash();
    world_.run_until(world_.now() + seconds(5));
    await_catch_up(founder());
  }

  /// In the founder's log, the founder and b are a quorum. The Raft oracle objects if the two elect a leader.
  void return_during_rejoin() {
    join_as_voter("c");
    remove(founder());
    node("b").leave();
    remove(node("b"));
    bool is_cut = false;
    const auto usual = std::exchange(cluster_.shared().on_pass, [&](const EngineNode& member) {
      if (&member != &node("b") || member.engine()->timeline().id.is_zero() || std::exchange(is_cut, true)) return;
      for (const MemberId one : {founder().id(), member.id()}) {
        for (const MemberId other : {node("a").id(), node("c").id()}) {
          network_.cut(one.value(), other.value());
          network_.cut(other.value(), one.value());
        }
      }
    });
    join("b");
    await("b receives nothing", [&] { return is_cut; });
    cluster_.shared().on_pass = usual;
    founder().boot();
    world_.run_until(world_.now() + seconds(10));
    network_.heal();
    await_vote("b");
    await("the founder does not learn of its removal", [&] { return founder().is_gone(); });
  }

  World& world_;
  Prng draws_;
  Swarm swarm_;
  Network network_;
  RaftOracle raft_;
  StoreOracle store_;
  EngineCluster cluster_;
};

}  // namespace

void run_returns_world(World& world, const RunOptions&) { ReturnsWorld(world).run(); }

}  // namespace conclave::sim
