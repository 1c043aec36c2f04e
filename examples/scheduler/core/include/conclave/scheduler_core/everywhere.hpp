#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "conclave/scheduler_core/picture.hpp"

/// A job that runs once on each agent. It is an array whose elements are named after their agents, as in "rotate.n4". It begins as
/// one placeholder, "rotate.*", which the leader replaces with the elements. So the job is never without an unfinished element
/// before all of them exist, and it can be cancelled and retried like any other.
namespace conclave::scheduler {

[[nodiscard]] std::string placeholder_of(std::string_view spec);
[[nodiscard]] bool is_placeholder(std::string_view job);
/// The only agent that may run the job. Empty if any may, and for a placeholder.
[[nodiscard]] std::string_view pinned_agent(const Spec& spec, std::string_view job);

/// The agents that have the job's labels but no element yet. Those that are drained, rebooting or absent count too.
[[nodiscard]] std::vector<std::string> agents_without_element(const Picture& picture, const Spec& spec);

/// The runs of a schedule take turns on each agent, so that one slow machine does not hold up the others. For each pending element
/// that must wait, this has the element whose turn it is.
[[nodiscard]] ByName<std::string> elements_ahead(const Picture& picture);

}  // namespace conclave::scheduler
