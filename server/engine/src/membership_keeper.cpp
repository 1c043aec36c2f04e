#include "membership_keeper.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "conclave/base/address.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/base/settings_rules.hpp"
#include "conclave/engine/declaration.hpp"
#include "conclave/engine/member_id.hpp"
#include "mutants.hpp"

namespace conclave::engine {
namespace {

/// Members of older programs neither keep settings nor know spares.
constexpr MachineVersion settings_since{2};
/// Those of version 2 forget what is set of the backup.
constexpr MachineVersion backup_since{3};
/// Older ones would forget the declaration and the leader's zone, and promote a read replica.
constexpr MachineVersion declaration_since{6};

bool sets_backup(const raft::ClusterSettings& settings) {
  return !settings.backup_to.empty() || !settings.backup_endpoint.empty() || !settings.backup_key_file.empty() ||
         settings.backup_copy_every_millis != 0 || settings.backup_keep_millis != 0;
}

template <class Field, class Value>
const raft::Member* record_with(const raft::Membership& membership, Field field, const Value& value) {
  const auto found = std::ranges::find(membership.members, value, field);
  return found == membership.members.end() ? nullptr : &*found;
}

bool votes(const raft::Membership& membership, MemberId id) { return std::ranges::binary_search(membership.voters, id); }

raft::Member in_declared_role(const raft::ClusterSettings& settings, raft::Member learner) {
  const Declared role = declared_as(settings, learner.name);
  if (role == Declared::no) return learner;
  learner.standby = role != Declared::voter;
  learner.replica = role == Declared::replica;
  return learner;
}

}  // namespace

Roles roles_of(const raft::Membership& membership) {
  Roles roles;
  for (const raft::Member& member : membership.members) {
    (votes(membership, member.id) ? roles.voters : roles.learners).push_back(member);
  }
  return roles;
}

MemberId MembershipKeeper::id_for(const MemberAddRequest& wanted) const {
  const raft::Membership& now = context_.core.membership();
  if (const raft::Member* known = record_with(now, &raft::Member::name, wanted.name)) return known->id;
  const raft::Member* occupant = record_with(now, &raft::Member::peer_address, wanted.peer_address);
  const bool inherits = occupant != nullptr && is_nameless(*occupant) && occupant->incarnation.is_zero() && check_version(stable_ids_since);
  return inherits ? occupant->id : member_id(context_.config.cluster_token, wanted.name);
}

void MembershipKeeper::add(ConnectionId connection, RequestId request, const MemberAddRequest& wanted) {
  const MemberId id = id_for(wanted);
  begin({connection, request, id, true, context_.now}, propose_with(wanted, id));
}

void MembershipKeeper::remove(ConnectionId connection, RequestId request, const MemberRemoveRequest& wanted) {
  const raft::Member* known = record_with(context_.core.membership(), &raft::Member::name, wanted.name);
  if (known == nullptr)
    return context_.refuse(connection, request, Errc::invalid_argument,
                           "there is no member named " + wanted.name + "; see `conclavectl member list`");
  begin({connection, request, known->id, false, context_.now}, propose_without(known->id));
}

void MembershipKeeper::update(ConnectionId connection, RequestId request, const MemberUpdateRequest& wanted) {
  const raft::Member* known = record_with(context_.core.membership(), &raft::Member::name, wanted.name);
  if (known == nullptr)
    return context_.refuse(connection, request, Errc::invalid_argument,
                           "there is no member named " + wanted.name + "; see `conclavectl member list`");
  begin({connection, request, known->id, true, context_.now}, propose_address(wanted));
}

void MembershipKeeper::apply(ConnectionId connection, RequestId request, const ClusterApplyRequest& wanted) {
  begin({connection, request, context_.config.self, true, context_.now}, propose_settings(wanted.settings));
}

void MembershipKeeper::begin(Waiting waiting, const Result<void>& proposed) {
  if (proposed) {
    waiting_.push_back(waiting);
  } else {
    context_.refuse(waiting.connection, waiting.request, proposed.error().code, proposed.error().context);
  }
}

/// A request that comes again finds its own learner and is answered like the first.
Result<void> MembershipKeeper::propose_with(const MemberAddRequest& wanted, MemberId id) {
  if (!context_.core.is_leader()) return fail(Errc::not_leader, "only the leader can change the membership");
  if (wanted.name.empty()) return fail(Errc::invalid_argument, "the member name must not be empty");
  if (!parse_address(wanted.peer_address)) {
    return fail(Errc::invalid_argument, "invalid peer address '" + wanted.peer_address + "': expected HOST:PORT");
  }
  const raft::Membership& now = context_.core.membership();
  if (has_declaration(now.settings) && declared_as(now.settings, wanted.name) == Declared::no)
    return fail(Errc::invalid_argument, wanted.name + " is not a declared member; declare it first with `conclavectl cluster apply`");
  const raft::Member* known = record_with(now, &raft::Member::id, id);
  const bool inherits = known != nullptr && is_nameless(*known) && known->name != wanted.name;
  const bool standby = wanted.standby || wanted.replica || (inherits && known->standby);
  const raft::Member record =
      in_declared_role(now.settings, {id, Incarnation(), wanted.name, wanted.peer_address, "", "", standby, wanted.replica});
  if (known != nullptr && !inherits) {
    if (known->name != wanted.name)
      return fail(Errc::invalid_argument, "the name hashes to the member id of " + known->name + "; choose another name");
    const bool same_role = known->standby == record.standby && known->replica == record.replica;
    if (known->peer_address == wanted.peer_address && same_role && !votes(now, id)) return {};
    return fail(Errc::already_exists, wanted.name + " is already a member, with peer address " + known->peer_address);
  }
  if (!is_name(wanted.name) && wanted.name != wanted.peer_address)
    return fail(Errc::invalid_argument, "invalid member name '" + wanted.name + "': use 1 to 64 letters, digits, '-', '_' or '.'");
  const raft::Member* occupant = record_with(now, &raft::Member::peer_address, wanted.peer_address);
  if (occupant != nullptr && (!is_nameless(*occupant) || votes(now, occupant->id)))
    return fail(Errc::invalid_argument, "peer address " + wanted.peer_address + " is already used by member " + occupant->name);
  if (wanted.standby || wanted.replica) {
    if (auto possible = check_version(wanted.replica ? declaration_since : settings_since); !possible) return possible;
  }
  Roles roles = roles_of(now);
  std::erase_if(roles.learners,
                [&](const raft::Member& member) { return is_nameless(member) && member.peer_address == wanted.peer_address; });
  roles.learners.push_back(record);
  return propose(std::move(roles));
}

/// A member that runs keeps its links until it stops, so the command may come before it moves.
Result<void> MembershipKeeper::propose_address(const MemberUpdateRequest& wanted) {
  if (!context_.core.is_leader()) return fail(Errc::not_leader, "only the leader can change the membership");
  if (!parse_address(wanted.peer_address)) {
    return fail(Errc::invalid_argument, "invalid peer address '" + wanted.peer_address + "': expected HOST:PORT");
  }
  raft::Membership now = context_.core.membership();
  for (raft::Member& member : now.members) {
    if (member.name == wanted.name) {
      member.peer_address = wanted.peer_address;
    } else if (member.peer_address == wanted.peer_address && !mutants::share_address) {
      return fail(Errc::invalid_argument, "peer address " + wanted.peer_address + " is already used by member " + member.name);
    }
  }
  return now == context_.core.membership() ? Result<void>() : propose(roles_of(now));
}

Result<void> MembershipKeeper::propose_settings(const raft::ClusterSettings& wanted) {
  if (!context_.core.is_leader()) return fail(Errc::not_leader, "only the leader can change the cluster settings");
  if (auto known = check_version(sets_backup(wanted) ? backup_since : settings_since); !known) return known;
  if (wanted.max_request_bytes != 0 || wanted.max_txn_ops != 0) {
    if (auto known = check_version(mvcc::large_changes); !known) return known;
  }
  if (has_declaration(wanted) || !wanted.leader_zone.empty()) {
    if (auto known = check_version(declaration_since); !known) return known;
  }
  const raft::ClusterSettings& now = context_.core.membership().settings;
  if (wanted == now) return {};
  if (wanted.version != now.version) {
    return fail(Errc::invalid_argument, "the cluster settings were changed concurrently; read them again and retry");
  }
  if (auto possible = settings_rules::check_settings(wanted); !possible) return possible;
  raft::ClusterSettings next = wanted;
  ++next.version;
  const auto id = context_.core.propose_settings(next);
  if (!id) return fail(id.error());
  promoting_in_ = {};  // who is to vote may be another question now
  return {};
}

Result<void> MembershipKeeper::check_version(MachineVersion needed) const {
  const MachineVersion in_force = context_.machine->meta().machine_version;
  if (in_force >= needed) return {};
  return fail(Errc::unsupported, "this change of spares or cluster settings needs machine version " + to_string(needed) +
                                     ", but the cluster is at version " + to_string(in_force) + "; upgrade all members first");
}

bool MembershipKeeper::keeps_quorum_without(MemberId id) const {
  const raft::Membership& now = context_.core.membership();
  std::size_t alive = id == context_.config.self ? 0 : 1;
  for (const raft::PeerStatus& peer : context_.core.status().peers) {
    if (peer.active && peer.id != id && votes(now, peer.id)) ++alive;
  }
  return !votes(now, id) || alive > (now.voters.size() - 1) / 2;
}

Result<void> MembershipKeeper::propose_without(MemberId id) {
  if (!context_.core.is_leader()) return fail(Errc::not_leader, "only the leader can change the membership");
  const raft::Membership& now = context_.core.membership();
  if (id == context_.config.self) {
    return fail(Errc::invalid_argument, "cannot remove the leader or the last voter; run `conclavectl move-leader` first");
  }
  Roles roles = roles_of(now);
  std::erase_if(roles.voters, [&](const raft::Member& member) { return member.id == id; });
  std::erase_if(roles.learners, [&](const raft::Member& member) { return member.id == id; });
  if (!keeps_quorum_without(id)) {
    return fail(Errc::invalid_argument, "removing this member would lose quorum; start or remove the unreachable members first");
  }
  return propose(std::move(roles));
}

Result<void> MembershipKeeper::propose(Roles roles) {
  // How many vote is the reconciler's matter where the settings say it.
  std::vector<MemberId> promote;
  const raft::ClusterSettings& settings = context_.core.membership().settings;
  for (raft::Member& learner : roles.learners) {
    learner = in_declared_role(settings, std::move(learner));
    if (!learner.standby && voters_wanted(settings) == 0) promote.push_back(learner.id);
  }
  const auto id = context_.core.propose_membership(std::move(roles.voters), std::move(roles.learners), std::move(promote));
  if (!id) return fail(id.error());
  promoting_in_ = context_.core.term();
  return {};
}

void MembershipKeeper::record_declared_roles() {
  const raft::Membership& now = context_.core.membership();
  const bool outdated = std::ranges::any_of(
      now.members, [&](const raft::Member& member) { return !votes(now, member.id) && in_declared_role(now.settings, member) != member; });
  if (outdated && settled()) (void)propose(roles_of(now));  // what is in the way is over by the next tick
}

void MembershipKeeper::on_leader_changed() {
  if (context_.core.is_leader()) return;
  for (const Waiting& waiting : std::exchange(waiting_, {})) {
    context_.refuse(waiting.connection, waiting.request, Errc::unknown_outcome,
                    "the leader changed during the request; check the result with `conclavectl member list`");
  }
}

void MembershipKeeper::on_connection_closed(ConnectionId connection) {
  std::erase_if(waiting_, [&](const Waiting& waiting) { return waiting.connection == connection; });
}

void MembershipKeeper::tick() {
  if (!context_.core.is_leader()) return;
  answer();
  promote_learners();
}

bool MembershipKeeper::settled() const { return context_.core.membership_committed() && !context_.core.membership().is_joint(); }

void MembershipKeeper::answer() {
  const bool done = settled();
  std::erase_if(waiting_, [&](const Waiting& waiting) {
    const bool present = record_with(context_.core.membership(), &raft::Member::id, waiting.member) != nullptr;
    if (done && present == waiting.present) {
      context_.reply(waiting.connection, waiting.request, Acknowledged{});
      return true;
    }
    if (context_.now - waiting.since < 2 * context_.config.election_timeout) return false;
    context_.refuse(waiting.connection, waiting.request, Errc::timeout,
                    "the change is not committed yet and may still take effect; check with `conclavectl member list`");
    return true;
  });
}

/// The core forgets with its term whom it was to promote.
void MembershipKeeper::promote_learners() {
  const raft::Membership& now = context_.core.membership();
  const bool some =
      std::ranges::any_of(now.members, [&](const raft::Member& member) { return !member.standby && !votes(now, member.id); });
  if (!some || voters_wanted(now.settings) != 0 || promoting_in_ == context_.core.term() || !settled()) return;
  (void)propose(roles_of(now));  // what is in the way is over by the next tick
}

}  // namespace conclave::engine
