#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/ids.hpp"
#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"

/// The two reasons for which a daemon holds reboots back after the event: its cluster was replaced, or its last reboot broke a
/// service instance. Both are on its disk, so that a crash or an upgrade does not end them.
namespace conclave::locksmith {

struct Safeguards {
  ClusterId cluster{};        ///< whose pauses and slots the daemon trusts; zero: it has met none yet
  bool on_probation = false;  ///< the machine has rebooted recently
  std::string regression{};   ///< the instance that began to fail on probation, until it is healthy again
  bool operator==(const Safeguards&) const = default;
};
[[nodiscard]] std::string encode(const Safeguards& safeguards);
/// Errors: corruption.
[[nodiscard]] Result<Safeguards> decode_safeguards(std::string_view text);

/// It begins anew with each start of the daemon, so no clock that can be set shortens it.
inline constexpr Duration probation_time = std::chrono::hours(1);

/// Decides whether a failing instance is put down to the machine's last reboot.
class Probation {
 public:
  /// A regression ends when all instances have passed for `hold`: one that fails under traffic often passes without it.
  explicit Probation(Duration hold) : hold_(hold) {}

  /// The machine is back from a reboot.
  [[nodiscard]] Safeguards begin(Safeguards state);
  /// `failing` names an instance that fails now, or is empty. `passed_before`: one that fails passed before the reboot.
  [[nodiscard]] Safeguards record(Safeguards state, const std::string& failing, bool passed_before, Instant now);

 private:
  Duration hold_;
  std::optional<Instant> began_;
  std::optional<Instant> passing_since_;
};

}  // namespace conclave::locksmith
