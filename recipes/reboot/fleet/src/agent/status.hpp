#pragma once

#include <optional>
#include <string>
#include <vector>

#include "conclave/locksmith_fleet/host.hpp"

namespace conclave::locksmith::fleet {

struct AgentCore;

/// Tells the group, and the machine's own programs, how the machine is.
class StatusReporter {
 public:
  explicit StatusReporter(AgentCore& agent) : agent_(agent) {}
  /// Writes only what has changed.
  void tell();

 private:
  [[nodiscard]] std::vector<std::string> warnings() const;

  AgentCore& agent_;
  std::optional<Shown> shown_;  ///< nothing: what stands there is from before
};

}  // namespace conclave::locksmith::fleet
