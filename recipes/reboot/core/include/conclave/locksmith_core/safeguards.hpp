#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"
#include "conclave/locksmith_core/change.hpp"

/// The two reasons for which a daemon holds reboots back after the event: its cluster was replaced, or its last reboot broke
/// something that worked before. Both are on its disk, so that a crash or an upgrade does not end them.
namespace conclave::locksmith {

/// The result of one health command, or of one step's `health`.
struct Check {
  enum class Outcome : std::uint8_t {
    passed,
    failed,
    unknown,  ///< the step cannot tell yet
    skipped,  ///< it exists, but was not run
  };
  std::string name;  ///< such as "step 20-discovery"
  Outcome outcome = Outcome::passed;
  std::string detail{};          ///< why it did not pass; shown without the name
  bool broken_by_drain = false;  ///< this machine's last drain made it fail, so another machine's drain may do so too
  bool is_command = false;       ///< a health command, and not a step
  bool in_maintenance = false;   ///< the step says that an operator has taken the machine out of service
};
using Checks = std::vector<Check>;

struct Safeguards {
  ClusterId cluster{};        ///< whose pauses and slots the daemon trusts; zero: it has met none yet
  bool on_probation = false;  ///< the machine has rebooted recently
  std::string regression{};   ///< what began to fail on probation, until it is repaired or accepted
  /// The steps before the drain. Without a record, as after a drain by 0.4.0, every step counts.
  std::optional<std::set<std::string>> baseline{};
  std::set<std::string> accepted{};  ///< the checks whose failure an operator has accepted
  bool retries_drain = false;        ///< the last drain timed out, and its steps may stay drained for the next attempt
  std::string watched_boot{};        ///< the boot on probation, until a drain or a clean stop; another boot then means a crash
  std::int64_t crashes = 0;          ///< in this probation
  /// The health commands that failed before the drain already. All others count, so they may be reworded, added or removed.
  std::set<std::string> failed_before{};
  std::optional<RunId> goes_first{};  ///< the rollout whose trial begins when the slot is released
  std::optional<Trial> trial{};
  bool is_trial_current = false;  ///< the machine has not gone down again since it passed, so a regression undoes the pass
  Change change{};
  /// From a drain until its undrain: the only service that is drained, or empty for the whole machine.
  std::optional<std::string> drained_service{};
  bool operator==(const Safeguards&) const = default;
};
[[nodiscard]] std::string encode(const Safeguards& safeguards);
/// Errors: corruption.
[[nodiscard]] Result<Safeguards> decode_safeguards(std::string_view text);

/// Records what works before a drain. `keep`: the last reboot has not proved itself, so what worked before it still counts.
[[nodiscard]] Safeguards record_baseline(Safeguards state, const Checks& checks, bool keep);
/// At the start of the daemon. A crash on probation is a regression, and passing checks do not end that of a second one.
[[nodiscard]] Safeguards record_boot(Safeguards state, const std::string& boot);
/// Ends a regression. Whatever fails or is missing now is ignored until it passes before a drain.
[[nodiscard]] Safeguards accept_failures(Safeguards state, const Checks& checks);
/// Why a machine that has rebooted must keep its slot: a check that is missing or does not pass, and was not accepted.
[[nodiscard]] std::optional<Check> first_problem(const Safeguards& state, const Checks& checks);
/// The same among what worked before the drain.
[[nodiscard]] std::optional<Check> first_regression(const Safeguards& state, const Checks& checks);

}  // namespace conclave::locksmith
