#include "conclave/peering/inquiry.hpp"

#include "conclave/engine/declaration.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/peering/oldest_peer.hpp"
#include "conclave/raft/membership_change.hpp"

namespace conclave::peering {

PeerAnswer answer_of_old_peer(const std::string& name) {
  return {.name = name, .failure = too_old(name).context, .may_run = true, .is_too_old = true};
}

PeerAnswer answer_in(const std::string& name, const protocol::PeerWelcome& welcome) {
  if (welcome.machine_version_max < mvcc::machine_version_min) {
    PeerAnswer answer = answer_of_old_peer(name);
    answer.known_incarnation = welcome.known_incarnation;  // it still shows that the prober has lost a data directory
    return answer;
  }
  return {name,
          {},
          welcome.cluster,
          welcome.timeline,
          welcome.incarnation,
          welcome.known_incarnation,
          welcome.membership_index,
          welcome.report,
          welcome.term,
          welcome.parent_cluster,
          welcome.parent_timeline};
}

PeerReport report_to(MemberId asker, const raft::Membership& membership, bool leads, bool connected) {
  PeerReport report;
  report.leads = leads;
  report.founding = membership.timeline.founding && membership.timeline.restored_from.is_zero();
  report.asker_connected = connected;
  if (engine::has_declaration(membership.settings)) {
    for (const std::string& name : engine::declared_names(membership.settings))
      report.declared.push_back(PeerReport::hash_of(name));
  }
  for (const raft::Member& member : membership.members) {
    if (member.id == asker) {
      report.asker_listed = true;
      report.asker_id = asker;
      report.asker_standby = member.standby;
      report.asker_replica = member.replica;
    }
    if (raft::is_voter(membership, member.id))
      report.voters.push_back({member.incarnation, member.name, member.peer_address, member.client_address, member.id});
  }
  return report;
}

}  // namespace conclave::peering
