#pragma once

#include <optional>
#include <string>

#include "conclave/locksmith_core/life.hpp"
#include "conclave/locksmith_core/safeguards.hpp"

/// When a machine's checks count against its last reboot, and what that means for the next machine (decision 0312).
namespace conclave::locksmith {

/// It begins anew with each start of the daemon, so no clock that can be set shortens it. It also lasts as long as a trial.
inline constexpr Duration probation_time = std::chrono::hours(1);
/// A step that cannot tell for this long, although the cluster is reachable, has failed.
inline constexpr Duration unknown_time_max = std::chrono::minutes(1);

/// Whether a failure counts now: the machine is on probation, and no drain has stopped its services.
[[nodiscard]] bool is_observed(const Safeguards& state, const Life& life);
/// Brings the safeguards in line with the stage. `boot` is empty if the daemon stops on purpose. `is_held`: an operator has the
/// machine's slot.
[[nodiscard]] Safeguards follow_stage(Safeguards state, const Life& life, const std::string& boot, bool is_held = false);

/// A command such as `ceph health` fails on every machine while one is drained. If such a command fails, the caller must read the
/// group and call excuse_drains().
[[nodiscard]] bool may_fail_for_drains(const Safeguards& state, const Checks& checks);
[[nodiscard]] Checks excuse_drains(Checks checks, const GroupView& view, const std::string& machine);

/// Names a machine that is still finding out whether its reboot did harm, and has no slot to hold the others back. Empty: none.
[[nodiscard]] std::string awaited_verdict(const GroupView& view);
/// Names a machine whose failure may yet become a regression. Empty: none.
[[nodiscard]] std::string awaited_suspect(const GroupView& view);

/// Decides when a regression begins and ends, and when the probation is over.
class Probation {
 public:
  /// A regression ends when the baseline has passed for `hold`: a service that fails under traffic often passes without it.
  explicit Probation(Duration hold) : hold_(hold) {}

  /// The machine is back from a reboot.
  [[nodiscard]] Safeguards begin(Safeguards state);
  /// It is about to release its slot, with which the trial of a first machine begins.
  [[nodiscard]] Safeguards release(Safeguards state, WallMillis wall);
  /// After record(): counts the time of a trial, and passes it. A restart of the daemon begins that time again.
  [[nodiscard]] Safeguards follow_trial(Safeguards state, Duration length, Instant now, WallMillis wall);
  /// `connected`: the daemon reaches the cluster, so an outage does not explain a check whose result is unknown.
  [[nodiscard]] Safeguards record(Safeguards state, Checks checks, bool connected, Instant now);

  struct Recovery {
    bool is_late = false;  ///< the machine is stuck or was evicted; until then its services may be starting
    bool undrained = false;
    bool connected = false;
  };
  /// The same for the checks before the slot's release.
  [[nodiscard]] Safeguards record(Safeguards state, const Checks& checks, const Recovery& recovery, Instant now);
  /// As accept_failures().
  [[nodiscard]] Safeguards accept(Safeguards state, const Checks& checks);

  /// Whether the last checks may answer a request for a report. After a failed run they must pass for the hold first, or a service
  /// in a crash loop would let the next machine go between two crashes.
  [[nodiscard]] bool can_vouch() const { return has_passed_ && !failures_.is_in_doubt(); }
  [[nodiscard]] bool has_passed() const { return has_passed_; }
  [[nodiscard]] const FailureHistory& failures() const { return failures_; }

 private:
  /// `at_once`: a failure need not last.
  [[nodiscard]] Safeguards judge(Safeguards state, const Checks& checks, bool connected, bool at_once, Instant now);

  Duration hold_;
  std::optional<Instant> began_;
  std::optional<Instant> passing_since_;
  std::optional<Instant> trial_since_;
  Duration trial_length_{};  ///< from which Trial::ends was computed
  std::optional<Instant> unknown_since_;
  FailureHistory failures_;
  // In the last run.
  bool has_passed_ = false;
  bool is_in_maintenance_ = false;
};

}  // namespace conclave::locksmith
