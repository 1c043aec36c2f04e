#pragma once

#include <functional>
#include <stop_token>

#include "session.hpp"

/// Waiting for what the daemons report.
namespace conclave::locksmith::ctl {

/// Until then, a daemon's report may be from before it saw a change.
inline constexpr milliseconds daemon_reaction_time = seconds(3);

/// A read costs in proportion to the group's size, so this keeps the load on the cluster the same for all large groups.
[[nodiscard]] milliseconds poll_interval(const GroupView& view);

/// Ends early on a stop.
void sleep_for(std::chrono::steady_clock::duration span, const std::stop_token& stop);

/// The first view that `is_final` accepts, or the last one within `limit`. Without a limit it waits for ever.
[[nodiscard]] Result<GroupView> await_view(Session& session, std::optional<milliseconds> limit,
                                           const std::function<bool(const GroupView&)>& is_final);

[[nodiscard]] WallMillis wall_now();

}  // namespace conclave::locksmith::ctl
