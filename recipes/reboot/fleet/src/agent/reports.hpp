#pragma once

#include <memory>

#include "conclave/locksmith_fleet/group.hpp"

namespace conclave::locksmith::fleet {

struct AgentCore;

/// Makes sure that the machines before this one have come to no harm, by asking them for fresh reports (decision 0312).
class ReportGatherer {
 public:
  explicit ReportGatherer(AgentCore& agent) : agent_(agent) {}

  /// The first part of a Look, which it then continues.
  Detached gather();
  /// Ends the wait if the machine will not go down anyway.
  void review_wait();
  void end_wait();

 private:
  AgentCore& agent_;
  std::shared_ptr<recipes::core::Signal> end_wait_;  ///< set during the wait
};

}  // namespace conclave::locksmith::fleet
