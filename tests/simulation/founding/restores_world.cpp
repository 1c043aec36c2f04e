#include "founding/restores_world.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "site/site_world.hpp"

namespace conclave::sim {
namespace {

/// Longer than the timeout of any write, so that no acknowledgement of the first attempt arrives during the second.
constexpr Duration pause_between_attempts = seconds(6);

class RestoresWorld final : public SiteWorld {
 public:
  RestoresWorld(World& world, const RunOptions& options, SiteReport& report)
      : SiteWorld(world, options, report, milliseconds(300)) {}

  void run(RestoresReport& report) {
    const SavedState saved = found_cluster();
    site_.own_oracle = [this](const ListedMachine& machine) { check_state(machine); };
    std::vector<ListedMachine*> machines;
    for (const auto& machine : site_.machines) machines.push_back(machine.get());
    draws_.shuffle(machines);
    const std::size_t minority = machines.size() / 2;

    // The members that miss the first attempt are unknown to those that are forgotten in the second.
    restore(saved, std::span(machines).first(machines.size() - draws_.between(std::size_t{0}, minority)));
    world_.run_until(world_.now() + draws_.between(milliseconds(200), seconds(4)));
    stop_all();
    const std::set<TimelineId> first_timelines = timelines_in_logs();
    life_->acknowledged.clear();

    restore(saved, std::span(machines).subspan(draws_.between(std::size_t{1}, minority)));
    Nemesis nemesis(world_, network_, *this, swarm_);
    const Instant end = world_.now() + seconds(8);
    for (ListedMachine* machine : machines) boot_within(*machine, draws_.chance(1, 2) ? seconds(8) : seconds(1));
    nemesis.start(end);
    world_.run_until(end + swarm_.fault_lasts_max);
    heal();
    if (life_->acknowledged.empty()) return;  // the directories may be split so that only the operator can help

    const std::vector<KeptKey> acknowledged = life_->acknowledged;
    await([&] { return lacking_at_leader(acknowledged); });
    ++(first_timelines.contains(at(*leader()).engine()->timeline().id) ? report.continued_timelines : report.new_timelines);
  }

 private:
  SavedState found_cluster() {
    heal();
    await([&] { return trouble(); });
    const ListedMachine& source = at(1);
    SavedState saved = save_state(*source.directory(), source.engine()->machine(), source.engine()->core().membership());
    stop_all();
    for (const auto& machine : site_.machines) machine->lose_disk();
    return saved;
  }

  void stop_all() {
    for (const auto& machine : site_.machines) machine->crash();
    world_.run_until(world_.now() + pause_between_attempts);
  }

  /// As conclave-restore does on one machine after the other.
  void restore(const SavedState& saved, std::span<ListedMachine* const> machines) {
    const bool is_first = life_ == nullptr;
    auto cluster = restore::plan_cluster(site_token, site_.members, saved.data.state).value();
    for (ListedMachine* machine : machines) {
      machine->lose_disk();
      cluster.first_term = restore::first_term_at(machine->wall_clock());
      DataDirectory& data = machine->restore(cluster, saved);
      if (life_ == nullptr) life_ = data.life;
      data.life = life_;  // no member can tell the attempts apart
      if (draws_.chance(1, 2)) world_.run_until(world_.now() + draws_.between(Duration(0), milliseconds(50)));
    }
    if (is_first)
      for (ListedMachine* machine : machines) boot_within(*machine, milliseconds(150));
  }

  void boot_within(ListedMachine& machine, Duration longest) {
    world_.after(draws_.between(Duration(0), longest), "switched on", [&machine] { machine.boot(); });
  }

  [[nodiscard]] std::set<TimelineId> timelines_in_logs() const {
    std::set<TimelineId> timelines;
    for (const auto& machine : site_.machines)
      if (machine->directory() != nullptr) timelines.insert(machine->directory()->newest_membership().timeline.id);
    return timelines;
  }

  /// Raft's log matching, across both attempts: the id of an entry fixes everything up to it.
  void check_state(const ListedMachine& machine) {
    const engine::Engine& engine = *machine.engine();
    if (engine.is_applying_long()) return;
    const raft::EntryId applied{engine.machine().meta().applied_term, engine.machine().applied()};
    const std::pair state(engine.timeline().id, engine.machine().state_hash());
    require(states_.emplace(applied, state).first->second == state, [&] {
      return machine.listed().name + " holds another state at index " + to_string(applied.index) + " of term " +
             to_string(applied.term) + " than another member did";
    });
  }

  [[nodiscard]] std::string lacking_at_leader(const std::vector<KeptKey>& acknowledged) const {
    if (!leader()) return "no member leads";
    const mvcc::Machine& machine = at(*leader()).engine()->machine();
    const auto lacking = std::ranges::find_if(acknowledged, [&](const KeptKey& kept) { return machine.get(kept.key) == nullptr; });
    return lacking == acknowledged.end() ? "" : "the leader lacks the acknowledged key " + lacking->key;
  }

  ClusterLife* life_ = nullptr;
  std::map<raft::EntryId, std::pair<TimelineId, std::uint64_t>> states_;
};

}  // namespace

void run_restores(World& world, const RunOptions& options, RestoresReport& report) {
  SiteReport site_report;
  RestoresWorld(world, options, site_report).run(report);
}

void run_restores_world(World& world, const RunOptions& options) {
  RestoresReport report;
  run_restores(world, options, report);
}

}  // namespace conclave::sim
