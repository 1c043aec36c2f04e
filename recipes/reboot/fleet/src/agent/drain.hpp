#pragma once

#include "conclave/locksmith_fleet/group.hpp"
#include "conclave/locksmith_fleet/host.hpp"

namespace conclave::locksmith::fleet {

struct AgentCore;

/// Drains and undrains the machine, and ends what a drain that timed out has left for the next attempt.
class Drainer {
 public:
  explicit Drainer(AgentCore& agent) : agent_(agent) {}

  void drain();
  void stop_drain();
  void undrain();
  /// Undrains the steps that wait for another attempt, if none is in sight.
  void review_retry();
  /// The same for what only the whole group shows.
  Detached review_turn();

 private:
  void run_steps(const Checks& before, Purpose purpose);
  void end_retry();
  void set_retries(bool retries);

  AgentCore& agent_;
  bool is_stopped_ = false;
  bool is_ending_retry_ = false;
};

}  // namespace conclave::locksmith::fleet
