#pragma once

#include <map>
#include <mutex>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/locksmith_fleet/agent.hpp"
#include "notes.hpp"
#include "options.hpp"

namespace conclave::locksmith::daemon {

/// The checks and hooks of this machine. Every call blocks until its commands have ended or `stop` is requested. Thread-safe.
class MachineTasks {
 public:
  using Variables = std::map<std::string, std::string>;
  MachineTasks(const Options& options, Client& client);

  [[nodiscard]] Need need(WallMillis now, const std::stop_token& stop);
  [[nodiscard]] MachineChecks check_machine(const fleet::Purpose& purpose, bool is_draining, const Variables& variables,
                                            const std::stop_token& stop) const;
  [[nodiscard]] MemberChecks members(std::vector<std::string> claimed, const std::stop_token& stop);
  /// The steps, then the pre-reboot hooks, then the transfer of conclave's leadership. Follows health() for the baseline.
  /// For a single service, only the steps that can drain one.
  [[nodiscard]] fleet::Done drain(const fleet::Purpose& purpose, const Variables& variables, const std::stop_token& stop);
  /// The post-reboot hooks, then the steps in reverse.
  [[nodiscard]] fleet::Done undrain(const fleet::Purpose& purpose, const Variables& variables, const std::stop_token& stop);
  [[nodiscard]] Checks health(fleet::HealthScope scope, const Variables& variables, const std::stop_token& stop);
  [[nodiscard]] fleet::Done services(fleet::ServiceCheck what, const fleet::Purpose& purpose, const Variables& variables,
                                     const std::stop_token& stop) const;
  [[nodiscard]] fleet::Done act(const Action& action, const Variables& variables, const std::stop_token& stop);
  /// Does not block. Empty unless a step of the drain, or an action, runs.
  [[nodiscard]] std::string drain_progress() const;

 private:
  /// `only_monitors`: as in StepCall.
  [[nodiscard]] MachineChecks check_gates(const fleet::Purpose& purpose, bool only_monitors, const Variables& variables,
                                          const std::stop_token& stop) const;
  /// The same, but a gate or an inhibitor must object twice: a drain is worth more than one lost probe.
  [[nodiscard]] MachineChecks check_gates_twice(const fleet::Purpose& purpose, bool only_monitors, const Variables& variables,
                                                const std::stop_token& stop) const;
  void set_progress(std::string line);
  [[nodiscard]] std::vector<std::string> passing(const std::vector<std::string>& commands, const Variables& variables,
                                                 const std::stop_token& stop) const;
  [[nodiscard]] MemberChecks last_members() const;
  void transfer_leadership(const std::stop_token& stop);

  const Options& options_;
  Client& client_;
  NotesFile notes_;
  mutable std::mutex mutex_;
  std::string drain_progress_;
  MemberChecks last_members_;  ///< of the last check that any member responded to
};

}  // namespace conclave::locksmith::daemon
