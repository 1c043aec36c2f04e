#pragma once

#include "rollout/machine_state.hpp"

namespace conclave::sim::rollout {

/// The documented default of `health-hold`.
inline constexpr Duration hold_under_traffic = seconds(30);
/// The documented default of `trial`.
inline constexpr Duration default_trial = std::chrono::minutes(15);
/// An instance is unhealthy after two checks, 5 s apart.
inline constexpr Duration detection_max = seconds(12);
/// "Within seconds": the slowest poll is 5 s, and the steps take a few ticks.
inline constexpr Duration reaction_max = seconds(10);
/// The age of the facts behind a reboot: the gate's request may take 5 s, and the read of the group 10 s.
inline constexpr Duration staleness_max = seconds(18);
/// A machine at rest runs its gate once a minute.
inline constexpr Duration idle_reaction_max = seconds(60) + reaction_max;

/// Mostly short, so that seeds stay cheap.
[[nodiscard]] inline Duration draw_trial(Prng& prng) { return prng.chance(1, 16) ? default_trial : seconds(prng.between(60, 180)); }

/// For how long a condition has held at every tick.
struct Streak {
  Duration length{};
  Duration update(bool holds) { return length = holds ? length + tick_interval : Duration::zero(); }
};

}  // namespace conclave::sim::rollout
