#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "conclave/discovery_core/minimum.hpp"
#include "conclave/discovery_core/reboot_step.hpp"
#include "conclave/locksmith_fleet/agent.hpp"
#include "core/world.hpp"

namespace conclave::sim::rollout {

/// Machines advance together in ticks, so they often ask the cluster at the same moment.
inline constexpr Duration tick_interval = milliseconds(200);
/// After a fault, the programs get this long to reconnect and register again before a time limit applies to them.
inline constexpr Duration settle_time = seconds(25);

struct Service {
  std::string name;
  std::optional<discovery::Minimum> minimum{};  ///< as its files have it
  std::size_t required = 0;                     ///< the same in instances, worked out without the product
};

struct Instance {
  Service service;
  Instant sick_until{};
  bool is_broken = false;      ///< by an update
  bool passes = false;         ///< its latest check
  bool passed_before = false;  ///< when the latest drain began
};

struct Update {
  std::uint64_t version = 0;
  std::optional<Duration> breaks_after{};  ///< this much traffic breaks the machine's first instance
};

/// The facts about a machine that outlive its processes.
struct MachineState {
  std::string name;
  std::string group;
  std::vector<Instance> instances{};
  bool can_lead = false;  ///< the scheduler
  Update running{};
  std::optional<Update> pending{};  ///< the machine needs a reboot for it
  std::uint64_t boot = 1;
  bool is_up = true;
  bool is_shutting_down = false;
  std::vector<std::string> running_jobs{};

  // Its files.
  std::string journal{};
  locksmith::Safeguards safeguards{};
  locksmith::fleet::Shown status{};
  discovery::RebootState discovery_file{};
  bool drains_jobs = false;

  // Its history, for the oracle.
  std::uint64_t drained_in_boot = 0;
  Instant drain_began{};
  Instant claim_began{};
  Instant serving_since{};
  Instant check_failed_at{};  ///< the step's `check`
  Instant settled_at{};       ///< see settle_time

  [[nodiscard]] bool is_drained() const { return drains_jobs || discovery_file.wants_claim(); }
  /// The latest drain has not led to a reboot, so it can still be undone.
  [[nodiscard]] bool is_before_reboot() const { return is_up && !is_shutting_down && drained_in_boot == boot; }
  [[nodiscard]] bool is_at_rest() const {
    using locksmith::Stage;
    return is_up && (status.stage == Stage::idle || status.stage == Stage::waiting || status.stage == Stage::queueing);
  }
  [[nodiscard]] discovery::InstanceName name_of(const Instance& instance) const { return {instance.service.name, name}; }
  void disturb_until(Instant end) { settled_at = std::max(settled_at, end + settle_time); }
};

/// Adds a line to the trace. Its label lets `grep` pick the story of a rollout from the output of `--tail`.
inline void note(World& world, const std::string& subject, const std::string& text) {
  world.trace().note("fleet", std::to_string(world.now().time_since_epoch() / milliseconds(1)) + " ms " + subject + ": " + text);
}

}  // namespace conclave::sim::rollout
