#pragma once

#include <array>
#include <cstdint>
#include <string>

namespace conclave::sim::rollout {

/// What a bad update does to each machine that installs it. The instance is always the machine's first.
enum class Defect : std::uint8_t {
  vanished_instance,
  failing_instance,
  failing_health_command,
  dead_discovery_agent,
  dead_scheduler_agent,
  dead_machine,
};
inline constexpr std::size_t defect_count = 6;

[[nodiscard]] inline std::string describe(Defect defect) {
  constexpr std::array<const char*, defect_count> texts{"a vanished instance",      "a failing instance",
                                                        "a failing health command", "a dead discovery agent",
                                                        "a dead scheduler agent",   "a dead kernel"};
  return texts.at(static_cast<std::size_t>(defect));
}

[[nodiscard]] constexpr bool concerns_discovery(Defect defect) {
  return defect == Defect::vanished_instance || defect == Defect::failing_instance || defect == Defect::dead_discovery_agent;
}

[[nodiscard]] constexpr bool kills_a_program(Defect defect) {
  return defect == Defect::dead_discovery_agent || defect == Defect::dead_scheduler_agent || defect == Defect::dead_machine;
}

}  // namespace conclave::sim::rollout
