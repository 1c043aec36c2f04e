#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/locksmith_core/windows.hpp"

/// What a group keeps in the store beside its policy, as JSON. Reading takes anything: what is missing or of another type is empty.
/// Times are by the writer's clock.
namespace conclave::locksmith {

/// Letters, digits and ".-_", at most 128 of them: what a file with a machine's id has.
[[nodiscard]] bool is_machine_id(std::string_view text);
/// What a group takes for a machine's id: anything that is not empty and not too long, as FleetLock does.
[[nodiscard]] bool can_be_machine(std::string_view text);
inline constexpr std::size_t machine_bytes_max = 1024;

/// Names a run of an action (run.hpp). Later runs have higher ids. Where it names a rollout, zero stands for the group's reboots.
using RunId = std::int64_t;

/// Claim::by of a daemon.
inline constexpr std::string_view daemon_name = "locksmithd";
/// The Presence::version from which a daemon has trials and actions, and obeys an operator's slot.
inline constexpr std::int64_t actions_version = 1;

/// Who wants to reboot, or has a slot for it.
struct Claim {
  std::string machine{};
  std::string boot{};  ///< the id of the boot when it asked; empty if nobody knows
  std::string host{};
  std::string reason{};
  std::string by{};           ///< which program: "locksmithd", "locksmithctl", "fleetlock"
  std::int64_t priority = 0;  ///< a higher one comes first, where the group goes by it
  WallMillis at = 0;
  WallMillis deadline = 0;    ///< of a slot: after which it is overdue; zero: never
  bool auto_release = false;  ///< of a slot: there is a key that ends when the slot may be taken away
  /// Of a slot: how often its machine asked for one while it had this. Whoever was told that it has the slot has changed the
  /// record, so that who took it without hearing so does not give it back.
  std::int64_t taken_again = 0;
  std::vector<std::string> members{};  ///< the conclave members that go down with the machine
  /// Of a slot: the machine's presence had these values at the grant. They count until the release, so that a freeze neither ends
  /// while the machine reboots for its fix nor stops that reboot.
  std::string failing{};
  bool regressed = false;
  WallMillis needed_since = 0;  ///< orders the queue; zero: it is not known
  RunId run = 0;                ///< the rollout that it belongs to
  WallMillis changed_at = 0;    ///< when the need was last renewed; zero: it needs no trial
  bool is_first = false;        ///< of a slot: its machine has the rollout's trial
  bool by_hand = false;         ///< of `locksmithctl lock`, which takes a slot over from the machine's daemon
  bool overrides_hold = false;  ///< as in Wish
  bool operator==(const Claim&) const = default;

  [[nodiscard]] bool is_daemons() const { return by == daemon_name; }
  /// Whether this slot keeps its machine up, which has the boot id `present`: another program took it, and has not rebooted since.
  [[nodiscard]] bool is_hold(std::string_view present) const { return !is_daemons() && (boot.empty() ? by_hand : boot == present); }
};
/// The names are those of a reboot lock's slot and of a place in a queue.
[[nodiscard]] std::string to_json(const Claim& claim);
[[nodiscard]] Claim claim_from_json(std::string_view text);

/// What a machine tells of itself while its daemon lives.
struct Presence {
  std::string host{};
  std::string boot{};
  std::string state{};  ///< of the daemon, as in docs: "idle", "queueing", "draining", ...
  std::string detail{};
  bool healthy = true;
  WallMillis since = 0;       ///< this state
  bool needs_person = false;  ///< it does nothing before somebody has looked; `detail` says at what
  WallMillis needed_since = 0;  ///< when the daemon first saw that a reboot is needed; zero: none is needed
  std::string blocked_by{};     ///< what keeps a needed reboot from going on, as one word (clearance.hpp); `detail` explains it
  std::string failing{};        ///< names the regression, or else a service instance that fails its checks
  bool regressed = false;       ///< something that worked before the machine's last drain is missing or fails
  bool on_probation = false;    ///< it has not regressed, but will have if it stops reporting
  ClusterId cluster{};          ///< in which it is on probation
  bool accepts = false;         ///< every daemon sets it: programs of 0.6.0 neither accept nor await a machine without it
  /// The obstacle ends with another machine's reboot. It is also written if false, or programs of 0.6.0 would guess from `detail`.
  bool awaits_reboot = false;
  std::string suspect{};  ///< a failure since the reboot that is no regression yet; the next reboot waits for the outcome
  bool is_recovered = false;  ///< it has regressed, but its last checks have passed
  std::int64_t version = 0;   ///< see actions_version
  std::string action{};       ///< the title of the action that it needs or has under way; empty for a reboot
  bool reverts = false;       ///< that action is a revert
  std::string why_no_runs{};  ///< empty if a run may name this machine
  bool operator==(const Presence&) const = default;
};
/// The regression of a machine whose presence has expired on probation.
inline constexpr std::string_view stopped_reporting = "stopped reporting";
[[nodiscard]] std::string to_json(const Presence& presence);
[[nodiscard]] Presence presence_from_json(std::string_view text);

/// A machine's last trial (trial.hpp).
struct Trial {
  RunId run = 0;
  WallMillis began = 0;  ///< when it released its slot
  WallMillis ends = 0;   ///< if nothing fails; zero: the time is not running, as while the machine has regressed
  bool has_passed = false;
  bool operator==(const Trial&) const = default;
};
[[nodiscard]] std::string to_json(const Trial& trial);
[[nodiscard]] Trial trial_from_json(std::string_view text);

/// A person's or program's wish that a machine reboots.
struct Wish {
  std::string reason{};
  std::string by{};
  std::int64_t priority = 0;
  WallMillis at = 0;
  bool ignores_windows = false;
  bool overrides_hold = false;  ///< of `locksmithctl reboot`: neither an operator's slot, nor maintenance, nor a trial holds it up
  bool operator==(const Wish&) const = default;
};
[[nodiscard]] std::string to_json(const Wish& wish);
[[nodiscard]] Wish wish_from_json(std::string_view text);

enum class Deed : std::uint8_t {
  took,           ///< a slot
  released,       ///< after the reboot, in good health
  returned,       ///< without having rebooted
  unlocked,       ///< a person's word, while nobody looked after it
  evicted,        ///< a person's word, whatever it was doing
  auto_released,  ///< it stayed away for too long
  paused,
  resumed,
  changed,    ///< the policy
  wished,     ///< that a machine reboots
  forgot,     ///< a machine
  accepted,   ///< a machine as it is
  cancelled,  ///< a request for a reboot
};
[[nodiscard]] std::string_view name_of(Deed deed);

/// One line of a group's history.
struct Entry {
  WallMillis at = 0;
  Deed deed = Deed::took;
  std::string machine;
  std::string host;
  std::string detail;
  std::string by;
  bool operator==(const Entry&) const = default;
};
[[nodiscard]] std::string to_json(const Entry& entry);
/// Nothing if it is none.
[[nodiscard]] std::optional<Entry> entry_from_json(std::string_view text);

}  // namespace conclave::locksmith
