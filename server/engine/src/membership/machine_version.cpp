#include "machine_version.hpp"

#include <algorithm>
#include <utility>

#include "access/root_setup.hpp"
#include "mutants.hpp"

namespace conclave::engine {
namespace {

/// From this version on, members leave the membership and join again by themselves: after a lost disk, and after a recovery.
/// If such a member runs the last older program, the version must not rise while it is away.
constexpr MachineVersion rejoins_since{6};

}  // namespace

void VersionRaiser::on_leader_changed() {
  proposed_ = {};
  leader_since_ = context_.now;
  has_explained_wait_ = false;
}

void VersionRaiser::raise() {
  const std::size_t count = context_.core.membership().members.size();
  if (count < std::exchange(member_count_, count) && reached() >= rejoins_since) not_before_ = context_.now + seconds(30);
  if (!may_rise() || context_.now < not_before_) return;
  const auto all = version_of_all();
  if (all && *all > reached() && proposals_.propose_ahead({context_.ports.batches.set_machine_version(*all)})) proposed_ = *all;
  explain_wait_for_voters();
}

void VersionRaiser::explain_wait_for_voters() {
  const std::uint32_t former_voters = context_.core.membership().timeline.former_voters;
  if (former_voters == 0 || reached() < rejoins_since || context_.now - leader_since_ < seconds(30)) return;
  if (std::exchange(has_explained_wait_, true)) return;
  context_.log.warning("the machine version waits",
                       {{"why", "the cluster has fewer than the " + std::to_string(former_voters) +
                                    " voters that it had before its recovery, and the missing ones may run an older program"}});
}

bool VersionRaiser::first_write_waits() const {
  if (context_.core.is_leader() && context_.core.membership().timeline.founding) return true;
  return may_rise() && context_.machine->revision().is_zero() && !version_of_all() && !has_waited();
}

std::optional<MachineVersion> VersionRaiser::version_of_all() const {
  // Under the oldest rules a new cluster could have no users, and could not even replace a lost founder. It waits for an unheard
  // member only as long as a first write does. If that member turns out to be older, it stops.
  const bool is_new = is_root_due(context_) || (context_.machine->revision().is_zero() && !context_.timeline.id.is_zero());
  const bool skips_unheard = is_new && context_.machine->meta().applied_term == context_.core.term() && has_waited();
  MachineVersion all = context_.config.machine_version_max;
  if (context_.core.membership().timeline.former_voters != 0) all = std::min(all, rejoins_since);
  for (const raft::Member& member : context_.core.membership().members) {
    if (member.id == context_.config.self) continue;
    const MachineVersion known = context_.peers[member.id].report.machine_version_max;
    if (known.is_zero() && !skips_unheard && !mutants::raise_unheard) return std::nullopt;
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

std::string members_of_unknown_version(const Context& context) {
  std::string names;
  for (const raft::Member& member : context.core.membership().members) {
    if (member.id != context.config.self && context.peers[member.id].report.machine_version_max.is_zero())
      names += (names.empty() ? "" : ", ") + member.name;
  }
  return names;
}

}  // namespace conclave::engine
