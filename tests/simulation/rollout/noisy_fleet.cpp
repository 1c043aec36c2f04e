#include "rollout/noisy_fleet.hpp"

#include <deque>

#include "rollout/machine.hpp"
#include "rollout/operator_process.hpp"

namespace conclave::sim::rollout {
namespace {

/// Each machine has a blue and a green instance, of which one is deployed. The last machine joins later.
std::vector<MachineState> draw_ordinary_machines(Prng& prng) {
  const Service web{"web", std::nullopt, 1};
  std::vector<MachineState> machines(prng.chance(1, 10) ? 21 : prng.between(7, 9));
  for (std::size_t i = 0; i < machines.size(); ++i) {
    machines[i] = {"m" + std::to_string(i), "g0", {{.service = web}, {.service = web, .file = "green", .is_removed = true}}, i < 2};
    machines[i].has_steady_timing = true;
  }
  machines[prng.below(3)].is_busy = true;
  machines.back().is_retired = true;
  machines.back().is_up = false;
  return machines;
}

class NoisyFleet {
 public:
  NoisyFleet(EngineWorld& shared, Report& report)
      : world_(shared.world),
        report_(report),
        prng_(world_.stream(8997)),
        states_(draw_ordinary_machines(prng_)),
        oracle_(shared, states_, report),
        commands_(shared) {
    for (MachineState& state : states_) machines_.emplace_back(shared, state, oracle_, report);
    commands_.start(oracle_.jobs(), report);
    if (states_.size() > 10) policy_.slots.number = 2;
    policy_.trial = std::chrono::minutes(prng_.below(3));
  }

  void run() {
    while (world_.now() < Instant(settle_time)) tick();
    set_window(true);
    const Duration quiet = roll_out(false);
    for (MachineState& state : states_) state.has_flaky_probe = true;
    const Duration noisy = roll_out(true);
    report_.quiet_seconds += static_cast<std::uint64_t>(quiet / seconds(1));
    report_.noisy_seconds += static_cast<std::uint64_t>(noisy / seconds(1));
    require(noisy <= 2 * quiet, [&] {
      return "noise makes a rollout of " + std::to_string(quiet / seconds(1)) + " s take " + std::to_string(noisy / seconds(1)) +
             " s";
    });
  }

 private:
  /// Returns how long it took, apart from the time in which the window was closed.
  Duration roll_out(bool with_noise) {
    ++version_;
    for (Machine& machine : machines_) {
      if (!machine.state().is_retired) machine.state().install(Update{version_}, world_.now());
      machine.signal_locksmith();
    }
    const auto is_done = [](const MachineState& state) { return state.is_retired || (!state.pending && state.is_at_rest()); };
    Duration taken{};
    for (; !std::ranges::all_of(states_, is_done); tick()) {
      require(taken < std::chrono::hours(2), [&] { return "liveness: a good update does not finish" + oracle_.unfinished(); });
      if (policy_.windows.empty()) taken += tick_interval;
      if (with_noise) draw_noise();
    }
    return taken;
  }

  void tick() {
    world_.run_until(world_.now() + tick_interval);
    oracle_.tick();
    const Duration closed = closed_.update(!policy_.windows.empty());
    for (Machine& machine : machines_) {
      machine.tick();
      MachineState& state = machine.state();
      require(!state.status.regressed, [&] { return state.name + " regresses for noise: " + state.status.failing; });
      for (const locksmith::todo::Notify& notice : std::exchange(state.notices, {})) {
        const bool is_due =
            notice.event == "failure" ? state.safeguards.retries_drain : notice.event != "cancel" || closed > Duration::zero();
        require(is_due, [&] { return state.name + " sends the notice '" + notice.event + "' for noise: " + notice.detail; });
      }
      if (!state.is_busy) continue;
      const Duration refused = refuses_jobs_.update(closed > Duration::zero() && state.postpones_reboot && state.is_at_rest());
      if (refused == tick_interval) ++report_.closed_windows_between_attempts;
      require(refused <= reaction_max, [&] { return state.name + " refuses jobs although its window is closed"; });
    }
  }

  void draw_noise() {
    Machine& machine = machines_[prng_.below(machines_.size())];
    MachineState& state = machine.state();
    if (about_every(seconds(20))) commands_.running()->submit_job(seconds(prng_.between(1, 5)));
    if (state.is_busy && state.pending && world_.now() >= next_long_job_) {
      next_long_job_ = world_.now() + seconds(30);
      commands_.running()->submit_job(seconds(80), state.name);
    }
    if (policy_.windows.empty() && windows_closed_ < 2 && about_every(seconds(state.postpones_reboot ? 10 : 900))) {
      ++windows_closed_;
      set_window(false);
      opens_at_ = world_.now() + prng_.between(seconds(60), seconds(120));
    }
    if (!policy_.windows.empty() && world_.now() >= opens_at_) set_window(true);
    // A service that restarts more often than this is in a crash loop.
    if (!state.is_up || state.is_retired || world_.now() < quiet_until_[state.name] || !about_every(seconds(30))) return;
    quiet_until_[state.name] = world_.now() + std::chrono::minutes(10);
    change(machine);
  }

  void change(Machine& machine) {
    MachineState& state = machine.state();
    const std::uint64_t kind = prng_.below(4);
    if (kind == 0) {
      note(world_, state.name, "restarts its service");
      const Instant end = world_.now() + prng_.between(seconds(1), seconds(15));
      for (Instance& instance : state.instances) instance.sick_until = end;
    } else if (kind == 1) {
      note(world_, state.name, "gets a new wording of its health command");
      state.health_command += "'";
    } else if (kind == 2) {
      note(world_, state.name, "gets a deploy");
      ++report_.deploys;
      Instance& old = *std::ranges::find(state.instances, false, &Instance::is_removed);
      for (Instance& instance : state.instances) instance.is_removed = false;
      // A file is renamed, or the old instance stays until the new one serves. The record of a drain in between would have both.
      old.is_removed = state.pending || prng_.chance(1, 2);
      world_.after(seconds(20), "deploy ends", [&old] { old.is_removed = true; });
    } else if (states_.back().boot == 1 && !state.can_lead && state.status.stage == locksmith::Stage::idle) {
      machine.retire();
      states_.back().is_retired = false;
      states_.back().disturb_until(world_.now());
    }
  }

  /// The world's clock begins at midnight, so a window at noon stays closed.
  void set_window(bool is_open) {
    note(world_, "the window", is_open ? "opens" : "closes");
    policy_.windows.assign(is_open ? 0 : 1, {{}, 12 * 60, std::chrono::hours(1)});
    commands_.running()->set_policy("g0", policy_);
  }

  bool about_every(Duration interval) { return prng_.chance(1, static_cast<std::uint64_t>(interval / tick_interval)); }

  World& world_;
  Report& report_;
  Prng prng_;
  std::vector<MachineState> states_;
  Oracle oracle_;
  std::deque<Machine> machines_;
  Unit<OperatorProcess> commands_;
  locksmith::Policy policy_;
  std::uint64_t version_ = 0;
  int windows_closed_ = 0;
  Instant opens_at_{};
  Instant next_long_job_{};
  std::map<std::string, Instant> quiet_until_;
  Streak closed_, refuses_jobs_;
};

}  // namespace

void run_noisy_fleet(EngineWorld& shared, Report& report) { NoisyFleet(shared, report).run(); }

}  // namespace conclave::sim::rollout
