#pragma once

#include <optional>
#include <string>

#include "conclave/locksmith_core/run.hpp"

namespace conclave::locksmith {

/// Why a reboot or an action is needed, if one is.
struct Need {
  bool needed = false;
  std::string reason{};
  std::int64_t priority = 0;
  Revision wish{};                 ///< if it is somebody's wish
  WallMillis since = 0;            ///< when the need arose
  bool renewed = false;            ///< it arose after the last drain, although it may have the same reason as the need before
  std::string problem{};           ///< why it cannot be determined whether a reboot is needed
  WallMillis changed_at = 0;       ///< when it was last renewed, as by a second update; zero: at `since`
  std::optional<Action> action{};  ///< nothing: a reboot
  bool ignores_windows = false;
  bool overrides_hold = false;  ///< as in Wish
  bool operator==(const Need&) const = default;

  /// `machine`, asking for a slot for this need.
  [[nodiscard]] Claim claim_of(Claim machine) const;
};

/// The machine's own need and an operator's request, for both of which one reboot does, and an action.
struct Needs {
  std::optional<Need> local{};  ///< nothing: it was not checked yet
  Need wish{};
  Revision fulfilled{};  ///< this request no longer counts; an older one may wait in the group that the machine has moved to
  Need action{};
  /// While an action has just made a reboot necessary: whether that ignores the windows.
  std::optional<bool> follows_action{};

  /// Returns whether the request has changed.
  bool read_wish(const GroupView& view, const std::string& machine);
  /// The one that comes first. `is_rebooting`: the machine has begun to drain for a reboot, which an action does not interrupt.
  [[nodiscard]] Need whole(bool is_rebooting = false) const;
};

/// What the machine has last rebooted for, until that need is seen to be gone. An update can create the sentinel file just after a
/// boot, so a renewed need gets one more reboot. A boot script may create it as well, so it does not get two.
class LastReboot {
 public:
  LastReboot() = default;
  explicit LastReboot(std::string journal_reason) : journal_reason_(std::move(journal_reason)) {}

  /// As Journal::reason has it; empty if there is no such reboot.
  [[nodiscard]] const std::string& journal_reason() const { return journal_reason_; }
  /// How many reboots in a row were for this need: 0, 1 or 2.
  [[nodiscard]] int count_for(const Need& need) const;
  /// Whether another reboot would not help either, and nobody has requested one.
  [[nodiscard]] bool was_in_vain(const Need& need) const;
  [[nodiscard]] LastReboot followed_by(const Need& need) const;

 private:
  std::string journal_reason_;
};

}  // namespace conclave::locksmith
