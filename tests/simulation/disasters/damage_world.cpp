#include "disasters/damage_world.hpp"

#include <algorithm>

#include "conclave/engine/member_id.hpp"
#include "conclave/lifecycle_core/damage_plan.hpp"
#include "conclave/raft/membership_change.hpp"
#include "engine/engine_cluster.hpp"
#include "engine/workload.hpp"

namespace conclave::sim {
namespace {

class DamageWorld {
 public:
  explicit DamageWorld(World& world)
      : world_(world),
        draws_(world.stream(1)),
        swarm_(draw()),
        network_(world, swarm_.network),
        store_(world),
        cluster_(world, network_, raft_, store_, swarm_, [](EngineWorld& shared, SimClient& client, test::History& history) {
          return std::make_unique<Workload>(shared, client, history);
        }) {}

  void run(const RunOptions& options) {
    const Instant end = world_.now() + options.duration;
    calm_at_ = end + swarm_.fault_lasts_max;
    cluster_.start();
    nemesis_.emplace(world_, network_, cluster_, swarm_).start(end);
    for (int rejoins = 0; rejoins == 0 || world_.now() < end; ++rejoins) {
      for (const auto& [id, node] : cluster_.shared().nodes) node->damage_history(draws_.between(Duration(0), seconds(1)));
      world_.run_until(world_.now() + draws_.between(Duration(0), seconds(3)));
      replace_damaged("j" + std::to_string(rejoins));
    }
    await("the storm does not end", [&] { return healed_; });
    cluster_.stop_work();
    world_.run_until(world_.now() + seconds(10));  // clients learn of the sessions that they have lost
    cluster_.prove_life();
    await("a healed cluster does not get anywhere", [&] { return cluster_.converged(); });
    cluster_.judge(true);
  }

 private:
  [[nodiscard]] Swarm draw() {
    Swarm swarm = draw_swarm(draws_, draws_.chance(1, 2) ? 3 : 5);
    swarm.voters = swarm.members;
    swarm.tiny_raft_limits = false;  // one small entry at a time never catches up with a busy leader
    return swarm;
  }

  [[nodiscard]] EngineNode& node(MemberId id) { return *cluster_.shared().nodes.at(id); }

  void await(const std::string& what, const std::function<bool()>& holds) {
    for (const Instant bound = std::max(world_.now(), calm_at_) + seconds(90); !holds();) {
      require(world_.now() < bound, [&] { return "liveness: " + what + cluster_.explain(); });
      if (world_.now() >= calm_at_ && !std::exchange(healed_, true)) cluster_.heal();
      if (world_.now() >= calm_at_ + seconds(10)) cluster_.stop_work();
      world_.run_until(world_.now() + milliseconds(200));
    }
  }

  /// Repeats `step` at a leader whose membership is committed.
  void await_at_leader(const std::string& what, const std::function<bool(Endpoint, const raft::Core&)>& step) {
    await(what, [&] {
      const auto leader = cluster_.leader();
      if (!leader) return false;
      const raft::Core& core = node(MemberId(*leader)).engine()->core();
      return core.is_term_committed() && core.membership_committed() && step(*leader, core);
    });
  }

  [[nodiscard]] std::vector<peering::PeerAnswer> probe(const raft::Membership& members, MemberId asker) {
    std::vector<peering::PeerAnswer> answers;
    for (const raft::Member& member : members.members) {
      const EngineNode& peer = node(member.id);
      if (!peer.is_up() || peer.is_paused()) continue;
      const raft::Core& core = peer.engine()->core();
      answers.push_back(
          {.name = member.name,
           .cluster = peer.config().cluster,
           .timeline = peer.engine()->timeline().id,
           .incarnation = peer.config().incarnation,
           .report = peering::report_to(asker, core.membership(), core.is_leader() && core.membership_committed(), false),
           .term = core.term()});
    }
    return answers;
  }

  void replace_damaged(const std::string& new_name) {
    raft::Membership before;
    await_at_leader("the members do not agree who they are", [&](Endpoint, const raft::Core& core) {
      before = core.membership();
      return std::ranges::all_of(before.voters, [&](MemberId id) {
        return node(id).is_up() && node(id).engine()->core().membership() == before &&
               node(id).engine()->core().membership_committed();
      });
    });
    // Clients know the address of the first member.
    const raft::Member victim = before.members.at(1 + draws_.below(before.members.size() - 1));
    const Index acknowledged = raft_.committed_max();
    node(victim.id).leave();
    await("the damaged member never rejoins", [&] {
      const lifecycle::DamagedDirectory own{victim.name, node(victim.id).config().cluster};
      return std::holds_alternative<lifecycle::rejoin::SetAside>(lifecycle::judge_damage(own, probe(before, victim.id)));
    });
    const auto has_all = [&](MemberId id) { return node(id).is_up() && node(id).engine()->core().status().last >= acknowledged; };
    require(std::ranges::any_of(before.voters, has_all),
            [&] { return victim.name + " gives up entries that no running member has"; });
    await_at_leader("the damaged member is not removed", [&](Endpoint leader, const raft::Core& core) {
      if (!raft::is_member(core.membership(), victim.id)) return true;
      cluster_.ask(leader, engine::MemberRemoveRequest{victim.name});
      return false;
    });
    join(new_name, before, victim.id);
  }

  void join(const std::string& name, const raft::Membership& before, MemberId gone) {
    raft::Membership known;
    for (raft::Member member : before.members) {
      if (member.id == gone) continue;
      member.incarnation = {};
      known.voters.push_back(member.id);
      known.members.push_back(std::move(member));
    }
    EngineNode& joiner = cluster_.add(engine::member_id("", name), known);
    joiner.move_to(name + ":7401");
    await_at_leader("the member is not admitted again", [&](Endpoint leader, const raft::Core& core) {
      const bool is_in = raft::is_member(core.membership(), joiner.id());
      if (is_in) joiner.let_in_at(core.status().committed);
      if (!is_in) cluster_.ask(leader, engine::MemberAddRequest{name, joiner.address()});
      return is_in;
    });
    if (!joiner.is_up()) joiner.boot();
    await_at_leader("the member does not get its vote back",
                    [&](Endpoint, const raft::Core& core) { return raft::is_voter(core.membership(), joiner.id()); });
  }

  World& world_;
  Prng draws_;
  Swarm swarm_;
  Network network_;
  RaftOracle raft_;
  StoreOracle store_;
  EngineCluster cluster_;
  std::optional<Nemesis> nemesis_;
  Instant calm_at_{};
  bool healed_ = false;
};

}  // namespace

void run_damage_world(World& world, const RunOptions& options) { DamageWorld(world).run(options); }

}  // namespace conclave::sim
