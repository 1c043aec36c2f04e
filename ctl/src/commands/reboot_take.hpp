#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <variant>

#include "conclave/recipes/reboot_lock.hpp"
#include "session.hpp"

namespace conclave::ctl {

struct RebootRequest {
  std::string group;
  recipes::RebootLockOptions options;
  std::string reason;
  std::optional<std::chrono::milliseconds> deadline;  ///< nothing: that of the group's policy
  std::optional<std::chrono::milliseconds> wait;      ///< nothing: forever
};

/// Takes a slot by the group's policy and, unlike RebootLock, only if the cluster can spare this machine's members. A slot that the
/// machine already holds is returned in any case. After a failure it prints the reason and returns the exit code.
[[nodiscard]] std::variant<recipes::RebootSlot, int> take_reboot_slot(Session& session, const RebootRequest& request);

}  // namespace conclave::ctl
