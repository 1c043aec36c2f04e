#pragma once

#include <string>

#include "rollout/steps.hpp"

/// The machines' one action, which installs a version and takes it back.
namespace conclave::sim::rollout {

[[nodiscard]] Deploy draw_deploy(Prng& prng, const Update& update, bool fails);
[[nodiscard]] std::string describe(const Deploy& deploy);
/// A call that is killed has no effect.
[[nodiscard]] Command call_deploy(World& world, MachineState& machine, const locksmith::Action& action);

}  // namespace conclave::sim::rollout
