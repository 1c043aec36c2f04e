#include "conclave/locksmith_core/clearance.hpp"

#include <algorithm>
#include <array>

#include "conclave/base/assert.hpp"
#include "conclave/base/text.hpp"
#include "mutants.hpp"

namespace conclave::locksmith {
namespace {

constexpr std::array<std::string_view, 20> cause_names{
    "",      "identity", "connection", "policy", "window",  "inhibitor", "gate",    "cluster", "paused",   "frozen",
    "queue", "drain",    "reboot",     "health", "undrain", "need",      "service", "restore", "operator", "trial"};
static_assert(cause_names.size() == static_cast<std::size_t>(Cause::trial) + 1);

/// Windows repeat every week, and a change of clocks can shift one of these weeks.
constexpr milliseconds window_horizon = std::chrono::hours(24 * 15);

/// Why conclave cannot spare the machine's voters now. Another machine's reboot is an ordinary wait.
std::optional<Obstacle> cluster_obstacle(const Conditions& conditions, const OwnSlot& own) {
  const MemberChecks& cluster = conditions.cluster;
  if (!runs_protected_voter(cluster)) return {};
  const std::string subject = cluster.anywhere ? "this machine may run a member of conclave"
                                               : "this machine runs conclave member " + joined(cluster.local, ", ");
  for (const SlotView& slot : conditions.other_slots) {
    const bool is_ahead = own.token.is_zero() || own.is_borrowed || slot.token < own.token;
    if (is_ahead && voters_among(cluster.members, slot.claim.members) > 0 && !mutants::ignore_other_voters)
      return Obstacle{Cause::queue, subject + ", and " + (slot.claim.host.empty() ? slot.claim.machine : slot.claim.host) +
                                        " (member " + joined(slot.claim.members, ", ") + ") holds a reboot slot"};
  }
  if (const DowntimeVerdict verdict = may_stop(cluster.members, cluster.local); !verdict)
    return Obstacle{Cause::cluster, subject + ", and member " + verdict.objection};
  const auto is_claimed = [&](const std::string& name) { return std::ranges::count(own.members, name) > 0; };
  if (!own.token.is_zero() && !std::ranges::all_of(cluster.local, is_claimed))
    return Obstacle{Cause::cluster, subject + ", which its slot does not name; it needs a new slot"};
  return {};
}

std::optional<Obstacle> store_obstacle(const Conditions& conditions) {
  if (!conditions.connection.empty()) return Obstacle{Cause::connection, conditions.connection};
  if (!conditions.identity.empty()) return Obstacle{Cause::identity, conditions.identity};
  if (!conditions.policy_error.empty()) return Obstacle{Cause::policy, conditions.policy_error, true};
  return std::nullopt;
}

}  // namespace

std::string_view name_of(Cause cause) { return cause_names[static_cast<std::size_t>(cause)]; }

std::vector<std::string> protected_members(const MemberChecks& cluster) {
  if (cluster.anywhere) {
    std::vector<std::string> all;
    for (const MemberHealth& member : cluster.members) all.push_back(member.name);
    return all;
  }
  return can_spare(cluster.members, cluster.local) ? cluster.local : std::vector<std::string>();
}

bool runs_protected_voter(const MemberChecks& cluster) { return voters_among(cluster.members, protected_members(cluster)) > 0; }

std::string outage_warning(const MemberChecks& cluster) {
  if (cluster.local.empty() || can_spare(cluster.members, cluster.local)) return {};
  return "this machine runs conclave member " + joined(cluster.local, ", ") +
         ", and the cluster has no quorum without it; conclave is unavailable during each reboot of this machine";
}

std::string member_not_back(const MemberChecks& cluster, const std::vector<std::string>& claimed) {
  if (mutants::release_before_catch_up) return {};
  std::vector<std::string> names = protected_members(cluster);
  names.insert(names.end(), claimed.begin(), claimed.end());
  if (!names.empty() && !cluster.error.empty()) return "cannot check conclave member " + names.front() + ": " + cluster.error;
  for (const std::string& name : names) {
    const auto member = std::ranges::find(cluster.members, name, &MemberHealth::name);
    // A spare may have replaced it. What kept it down would then break the next member as well.
    if (member == cluster.members.end())
      return "conclave member " + name + " is no longer in the cluster; add it again, or run `locksmithctl evict`";
    if (!member->problem.empty()) return "conclave member " + name + " has not caught up: " + member->problem;
  }
  return {};
}

void set_group(Conditions& conditions, const GroupView& view, WallMillis now, std::string_view machine) {
  conditions.group = state_of(view, now, machine);
  conditions.group_detail = explain(view, now, machine);
  conditions.policy_error = view.broken ? conditions.group_detail : "";
}

std::optional<Obstacle> may_go_down(const Conditions& conditions, const OwnSlot& slot) {
  if (!conditions.restore.empty()) return Obstacle{Cause::restore, conditions.restore, true};
  if (!conditions.hold.empty()) return Obstacle{Cause::by_operator, conditions.hold};
  if (auto obstacle = store_obstacle(conditions); obstacle && slot.required) return obstacle;
  if (!conditions.windows_meet)
    return Obstacle{Cause::window, "this machine's reboot window and the group's are never open together; change one of them",
                    true};
  if (!conditions.machine.cannot_reboot.empty()) return Obstacle{Cause::reboot, conditions.machine.cannot_reboot, true};
  if (!conditions.window_open && !(mutants::trust_old_window && !slot.token.is_zero()))
    return Obstacle{Cause::window, "the reboot window is closed"};
  if (!conditions.checked) return Obstacle{Cause::none, "checking whether this machine may go down"};
  if (!conditions.machine.inhibitor.empty()) return Obstacle{Cause::inhibitor, conditions.machine.inhibitor};
  if (!conditions.machine.gate.empty()) return Obstacle{Cause::gate, conditions.machine.gate, conditions.machine.gate_is_broken};
  if (conditions.cluster.has_unknown_member) return Obstacle{Cause::cluster, conditions.cluster.error, true};
  if (slot.required && !conditions.cluster.error.empty()) return Obstacle{Cause::connection, conditions.cluster.error};
  if (auto obstacle = cluster_obstacle(conditions, slot); obstacle && slot.required) return obstacle;
  if (conditions.machine.service) return conditions.machine.service;
  if (conditions.group == GroupState::paused) return Obstacle{Cause::paused, conditions.group_detail};
  if (conditions.group == GroupState::frozen) return Obstacle{Cause::frozen, "the group is frozen: " + conditions.group_detail};
  return std::nullopt;
}

bool windows_meet(const std::vector<Window>& one, const OffsetAt& one_zone, const std::vector<Window>& other,
                  const OffsetAt& other_zone, WallMillis now) {
  for (WallMillis at = now; at < now + window_horizon.count();) {
    const WallMillis candidate = next_opening(other, other_zone, next_opening(one, one_zone, at));
    if (is_open(one, one_zone, candidate)) return true;
    CONCLAVE_ASSERT(candidate > at);
    at = candidate;
  }
  return false;
}

}  // namespace conclave::locksmith
