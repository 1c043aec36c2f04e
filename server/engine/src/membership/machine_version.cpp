#include "machine_version.hpp"

#include <algorithm>
#include <utility>

#include "mutants.hpp"

namespace conclave::engine {

void VersionRaiser::on_leader_changed() {
  proposed_ = {};
  leader_since_ = context_.now;
  has_explained_wait_ = false;
}

void VersionRaiser::raise() {
  // A member leaves and joins again by itself after it has lost its disk. It may run an older program, so the version waits for it.
  const std::size_t count = context_.core.membership().members.size();
  if (count < std::exchange(member_count_, count)) not_before_ = context_.now + seconds(30);
  if (!context_.core.is_leader() || !proposals_.raise_to_minimum_version()) return;
  if (!may_rise() || context_.now < not_before_) return;
  const auto all = version_of_all();
  if (all && *all > reached() && proposals_.propose_ahead({context_.ports.batches.set_machine_version(*all)})) proposed_ = *all;
  explain_wait_for_voters();
}

void VersionRaiser::explain_wait_for_voters() {
  const std::uint32_t former_voters = context_.core.membership().timeline.former_voters;
  if (former_voters == 0 || context_.now - leader_since_ < seconds(30)) return;
  if (std::exchange(has_explained_wait_, true)) return;
  context_.log.warning("the machine version waits",
                       {{"why", "the cluster has fewer than the " + std::to_string(former_voters) +
                                    " voters that it had before its recovery, and the missing ones may run an older program"}});
}

std::optional<MachineVersion> VersionRaiser::version_of_all() const {
  if (context_.core.membership().timeline.former_voters != 0) return std::nullopt;
  MachineVersion all = context_.config.machine_version_max;
  for (const raft::Member& member : context_.core.membership().members) {
    if (member.id == context_.config.self) continue;
    const MachineVersion known = context_.peers[member.id].report.machine_version_max;
    if (known.is_zero() && !mutants::raise_unheard) return std::nullopt;
    if (!known.is_zero()) all = std::min(all, known);
  }
  return all;
}

bool is_too_old(const Context& context, MemberId member) {
  const MachineVersion known = context.peers[member].report.machine_version_max;
  return !known.is_zero() && known < context.machine->meta().machine_version;
}

std::string too_old_notice(const Context& context) {
  for (const raft::Member& member : context.core.membership().members)
    if (is_too_old(context, member.id))
      return member.name + " runs a conclaved that is too old for the cluster's machine version; upgrade it";
  return {};
}

}  // namespace conclave::engine
