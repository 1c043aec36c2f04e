#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "conclave/scheduler_core/picture.hpp"

namespace conclave::scheduler {

/// How an agent stands, as everybody tells it.
enum class AgentState : std::uint8_t {
  ready,
  draining,  ///< gets no new work
  leaving,   ///< it is about to end in good order
  suspect,   ///< it went without a word and is waited for
  lost,      ///< nobody waits for it any more
  rebooting,  ///< it left for a reboot of its machine and is expected back
  absent,     ///< it was stopped, or lost a while ago, and nobody has forgotten it
};
[[nodiscard]] std::string_view name_of(AgentState state);

/// Nothing if nobody knows of it. `has_work`: it has assignments.
[[nodiscard]] std::optional<AgentState> state_of_agent(const Picture& picture, std::string_view agent, bool has_work);

/// The record of a registered or rebooting agent; null for any other.
[[nodiscard]] const AgentRecord* record_of_agent(const Picture& picture, std::string_view agent);

struct AgentSummary {
  AgentState state = AgentState::ready;
  std::set<std::string> jobs;  ///< assigned to it
  std::uint64_t refused = 0;   ///< reports of it that came too late
};
/// Every agent that anybody knows of.
[[nodiscard]] ByName<AgentSummary> agents_of(const Picture& picture);

/// The agents that have this host name or are named after it. Those that are only drained count too.
[[nodiscard]] std::set<std::string> agents_on(const Picture& picture, const std::string& host);

}  // namespace conclave::scheduler
