#include "rollout/deploy.hpp"

namespace conclave::sim::rollout {

namespace {

void apply_deploy(MachineState& machine, const Deploy& deploy, Instant now) {
  if (deploy.needs_reboot) return machine.install(deploy.update, now);
  machine.running = deploy.update;
  machine.end_defect(now);
}

void revert_deploy(MachineState& machine, const Deploy& deploy, Instant now) {
  if (machine.pending && machine.pending->version == deploy.update.version) machine.pending.reset();
  if (machine.running.version != deploy.update.version) return;
  machine.running = {};
  machine.end_defect(now);
}

}  // namespace

Deploy draw_deploy(Prng& prng, const Update& update, bool fails) {
  return {.update = update,
          .takes = prng.between(seconds(1), seconds(20)),
          .fails = fails,
          .revert_fails = prng.chance(1, 5),
          .needs_reboot = prng.chance(1, 4)};
}

std::string describe(const Deploy& deploy) {
  return "deploy " + std::to_string(deploy.update.version) + (deploy.update.defect ? ", which is bad" : "") +
         (deploy.fails ? ", which fails" : "") + (deploy.revert_fails ? ", whose revert fails" : "") +
         (deploy.needs_reboot ? ", which needs a reboot" : "");
}

Command call_deploy(World& world, MachineState& machine, const locksmith::Action& action) {
  const Deploy& deploy = machine.deploys.at(action.argument);
  return [&world, &machine, &deploy, reverts = action.reverts, end = world.now() + deploy.takes]() -> Exit {
    if (world.now() < end) return std::nullopt;
    if (reverts ? deploy.revert_fails : deploy.fails) return locksmith::fleet::Done{false, "exited with code 1"};
    (reverts ? revert_deploy : apply_deploy)(machine, deploy, world.now());
    return locksmith::fleet::Done{};
  };
}

}  // namespace conclave::sim::rollout
