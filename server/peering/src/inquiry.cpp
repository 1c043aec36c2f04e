#include "conclave/peering/inquiry.hpp"

#include <algorithm>

#include "conclave/engine/declaration.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/peering/oldest_peer.hpp"
#include "conclave/raft/membership_change.hpp"

namespace conclave::peering {

PeerAnswer no_answer(std::string name, std::string why, ProbeFailure::Kind kind) {
  return {std::move(name), std::unexpected(ProbeFailure{std::move(why), kind})};
}

PeerAnswer answer_of_old_peer(const std::string& name) {
  return no_answer(name, too_old(name).context, ProbeFailure::Kind::too_old);
}

PeerAnswer answer_in(const std::string& name, const protocol::PeerWelcome& welcome) {
  if (welcome.machine_version_max < mvcc::machine_version_min) {
    PeerAnswer answer = answer_of_old_peer(name);
    answer.report.error().known_incarnation = welcome.known_incarnation;
    return answer;
  }
  // Only the welcome to an inquiry has a report.
  return {name, PeerResponse{welcome.report.value_or(PeerReport()),
                             {welcome.cluster, welcome.timeline},
                             welcome.incarnation,
                             welcome.known_incarnation,
                             welcome.membership_index,
                             welcome.term}};
}

const StateCopy* data_in(const PeerAnswer& answer) {
  if (!answer.report) return nullptr;
  const auto found = std::ranges::find(answer.report->copies, StateCopy::Kind::member, &StateCopy::kind);
  return found == answer.report->copies.end() ? nullptr : &*found;
}

std::vector<StateCopy> copies_in(std::span<const PeerAnswer> answers) {
  std::vector<StateCopy> copies;
  for (const PeerAnswer& answer : answers) {
    if (!answer.report) continue;
    for (StateCopy copy : answer.report->copies) {
      copy.holder = answer.name;
      if (!copy.index.is_zero()) copies.push_back(std::move(copy));  // else it has joined, but received nothing yet
    }
  }
  return copies;
}

std::vector<ListedMember> peers_to_ask(const std::string& self, std::span<const ListedMember> known,
                                       std::span<const PeerAnswer> answers) {
  std::vector<ListedMember> peers;
  const auto add = [&](const auto& member) {
    const ListedMember peer{member.name, member.peer_address};
    if (peer.name != self && peers.size() < 2 * raft::members_max && !std::ranges::contains(peers, peer)) peers.push_back(peer);
  };
  std::ranges::for_each(known, add);
  for (const PeerAnswer& answer : answers)
    if (answer.report) std::ranges::for_each(answer.report->voters, add);
  return peers;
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
