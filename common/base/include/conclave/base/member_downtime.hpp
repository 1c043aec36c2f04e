#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "conclave/base/alarms.hpp"

/// Which members may be stopped on purpose. Every planned downtime, be it a reboot or an upgrade, is decided by these rules.
namespace conclave {

/// A member of the cluster, and the result of probing it.
struct MemberHealth {
  std::string name;
  bool voter = true;
  std::string problem{};  ///< why it counts as down; empty: it does not
  std::vector<std::string> alarms{};
  bool operator==(const MemberHealth&) const = default;
};

[[nodiscard]] inline std::size_t voters_among(const std::vector<MemberHealth>& members, const std::vector<std::string>& names) {
  const auto is_named_voter = [&](const MemberHealth& member) {
    return member.voter && std::ranges::count(names, member.name) > 0;
  };
  return static_cast<std::size_t>(std::ranges::count_if(members, is_named_voter));
}

/// Whether the other voters are a quorum when all of them are up. If not, no waiting makes it safe to stop these members.
[[nodiscard]] inline bool can_spare(const std::vector<MemberHealth>& members, const std::vector<std::string>& stopping) {
  const auto voters = static_cast<std::size_t>(std::ranges::count_if(members, &MemberHealth::voter));
  return voters - voters_among(members, stopping) > voters / 2;
}

/// The first member that is down and not among `stopping`, or null. While there is one, no voter is stopped on purpose, even if a
/// quorum would remain: whatever keeps that member down may keep the next one down, too.
[[nodiscard]] inline const MemberHealth* other_member_down(const std::vector<MemberHealth>& members,
                                                           const std::vector<std::string>& stopping) {
  const auto found = std::ranges::find_if(members, [&](const MemberHealth& member) {
    return !member.problem.empty() && std::ranges::count(stopping, member.name) == 0;
  });
  return found == members.end() ? nullptr : &*found;
}

struct DowntimeVerdict {
  std::string objection{};  ///< begins with the name of a member; empty: there is none
  explicit operator bool() const { return objection.empty(); }
};

/// Whether these members may be stopped now. The only voter may, because it has to restart at some time.
[[nodiscard]] inline DowntimeVerdict may_stop(const std::vector<MemberHealth>& members, const std::vector<std::string>& stopping) {
  if (const MemberHealth* const down = other_member_down(members, stopping)) return {down->name + " is down: " + down->problem};
  for (const MemberHealth& member : members) {
    const Alarm* const alarm = alarm_that(Alarm::forbids_downtime, member.alarms);
    if (alarm != nullptr && std::ranges::count(stopping, member.name) == 0)
      return {member.name + " has the alarm " + std::string(alarm->name)};
  }
  if (!can_spare(members, stopping) && std::ranges::count_if(members, &MemberHealth::voter) > 1)
    return {stopping.front() + " is needed: the other voters are no quorum"};
  return {};
}

}  // namespace conclave
