#pragma once

#include "conclave/locksmith_core/probation.hpp"
#include "conclave/locksmith_fleet/group.hpp"
#include "conclave/locksmith_fleet/host.hpp"

namespace conclave::locksmith::fleet {

struct AgentCore;

/// Runs the machine's checks, and notices that its reboot or its action did harm (decision 0312).
class HealthMonitor {
 public:
  explicit HealthMonitor(AgentCore& agent);

  /// Answers todo::CheckHealth. At rest, it runs the health commands.
  void check(const todo::CheckHealth& what);
  void poll_instances();
  /// Runs the checks of the probation, and answers the requests for a report that came before.
  Detached poll_probation();
  /// Serves other machines' requests for a report, and an operator's acceptance.
  Detached follow_requests();

  void begin_probation();
  void begin_probation_and_trial();
  void notify_regression();
  [[nodiscard]] const Probation& probation() const { return probation_; }
  /// The last request before checks that had a result.
  [[nodiscard]] Revision answered() const { return answered_; }

 private:
  void judge(const Checks& checks, bool undrained);
  void check_members_are_back();
  /// Whether checks that fail on probation count, and as what.
  Task<std::optional<Checks>> without_excused(Checks checks);
  /// Stores what Probation has decided, and reports it.
  void record_verdict(Safeguards verdict);
  Task<Result<bool>> accept(KeyValue request);

  AgentCore& agent_;
  Probation probation_;
  Revision asked_;  ///< the last request to this machine
  Revision answered_;
  // The calls of the host that must not be made twice at once.
  bool is_checking_ = false;
  bool is_polling_instances_ = false;
  bool is_polling_probation_ = false;
};

}  // namespace conclave::locksmith::fleet
