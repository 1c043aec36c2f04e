#include "daemon_report.hpp"

namespace conclave::locksmith {

ReportedFacts reported_facts(const Presence& presence) {
  if (presence.awaits_reboot.has_value()) return {*presence.awaits_reboot, !presence.blocked_by.empty()};
  // These are the texts of released programs, so they must not follow a change of today's wording.
  const std::string& detail = presence.detail;
  const bool awaits_instance = presence.blocked_by == "service" && detail.find(" is rebooting") != std::string::npos;
  const bool awaits_member = presence.blocked_by == "cluster" && detail.ends_with("holds a reboot slot");
  return {awaits_instance || awaits_member, !detail.empty() && detail != "after the boot"};
}

}  // namespace conclave::locksmith
