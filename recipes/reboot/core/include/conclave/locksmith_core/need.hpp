#pragma once

#include <optional>
#include <string>

#include "conclave/locksmith_core/group_view.hpp"

namespace conclave::locksmith {

/// Why a reboot is needed, if it is.
struct Need {
  bool needed = false;
  std::string reason;
  std::int64_t priority = 0;
  Revision wish;          ///< if it is somebody's wish
  WallMillis since = 0;   ///< when the need arose
  bool renewed = false;   ///< it arose after the last drain, although it may have the same reason as the need before
  std::string problem{};  ///< why it cannot be determined whether a reboot is needed
  bool operator==(const Need&) const = default;
};

/// The machine's own need and an operator's request. One reboot does for both.
struct Needs {
  std::optional<Need> local{};  ///< nothing: it was not checked yet
  Need wish{};
  Revision fulfilled{};  ///< this request no longer counts; an older one may wait in the group that the machine has moved to

  /// Returns whether the request has changed.
  bool read_wish(const GroupView& view, const std::string& machine);
  [[nodiscard]] Need whole() const;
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
