#include "membership_keeper.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "conclave/base/address.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/base/rare_branch.hpp"
#include "conclave/base/settings_rules.hpp"
#include "conclave/engine/declaration.hpp"
#include "conclave/engine/member_id.hpp"
#include "conclave/raft/membership_change.hpp"
#include "mutants.hpp"

namespace conclave::engine {
namespace {

/// Under load a learner always lacks the entries that are on their way.
constexpr std::uint64_t promotion_lag_max = 1000;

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

std::string unsound_voters(const raft::Membership& membership, MemberId leaving, const RollCall& roll_call) {
  std::string names;
  for (const raft::Member& voter : roles_of(membership).voters)
    if (voter.id != leaving && !roll_call.has_answered(voter.id)) names += (names.empty() ? "" : ", ") + voter.name;
  return names;
}

Result<void> declared_only() {
  return fail(Errc::invalid_argument, "the members of this cluster are declared; change them with `conclavectl cluster apply`");
}

}  // namespace

Roles roles_of(const raft::Membership& membership) {
  Roles roles;
  for (const raft::Member& member : membership.members) {
    (votes(membership, member.id) ? roles.voters : roles.learners).push_back(member);
  }
  return roles;
}

// --- Requests

void MembershipKeeper::add(ConnectionId connection, RequestId request, const MemberAddRequest& wanted) {
  submit({native_api, Verb::add, {{}, {}, wanted.name, wanted.peer_address, "", "", wanted.standby, wanted.replica}},
         reply_to(connection, request));
}

/// A removal may arrive late, on a connection that its client has given up. By then a repeat may have succeeded, and the name may belong
/// to a successor. So a removal that may be older than the membership is refused once: a client that still waits sends it again.
void MembershipKeeper::remove(ConnectionId connection, RequestId request, const MemberRemoveRequest& wanted) {
  const raft::Member* const member = record_with(context_.core.membership(), &raft::Member::name, wanted.name);
  if (context_.core.is_leader() && member != nullptr && member->id != context_.config.self) {
    const Index current = context_.core.membership_index();
    Client& client = clients_[connection];
    if (client.connected_at != current && std::exchange(client.removal_refused_at[member->id], current) != current) {
      CONCLAVE_RARE_BRANCH("engine: a removal may be older than the membership");
      return context_.refuse(connection, request, Errc::membership_busy, "the membership has changed since this client connected; retry");
    }
  }
  submit({native_api, Verb::remove, {{}, {}, wanted.name, "", ""}}, reply_to(connection, request));
}

void MembershipKeeper::update(ConnectionId connection, RequestId request, const MemberUpdateRequest& wanted) {
  submit({native_api, Verb::update, {{}, {}, wanted.name, wanted.peer_address, ""}}, reply_to(connection, request));
}

void MembershipKeeper::apply(ConnectionId connection, RequestId request, const ClusterApplyRequest& wanted) {
  await_commit(propose_settings(wanted.settings), native_api, reply_to(connection, request));
}

void MembershipKeeper::change(const MemberChange& wanted, Done done) {
  Change change{etcd_api, Verb::add, {wanted.id, {}, wanted.peer_address, wanted.peer_address, ""}};
  switch (wanted.verb) {
    case MemberChange::Verb::add: break;
    case MemberChange::Verb::add_learner: change.member.standby = change.member.replica = true; break;
    case MemberChange::Verb::remove: change.verb = Verb::remove; break;
    case MemberChange::Verb::update: change.verb = Verb::update; break;
    case MemberChange::Verb::promote: change.verb = Verb::promote; break;
  }
  submit(change, std::move(done));
}

MembershipKeeper::Done MembershipKeeper::reply_to(ConnectionId connection, RequestId request) const {
  return [this, connection, request](const Result<void>& result) {
    if (!context_.clients.contains(connection)) return;
    if (result) return context_.reply(connection, request, Acknowledged{});
    context_.refuse(connection, request, result.error().code, result.error().context);
  };
}

void MembershipKeeper::submit(Change change, Done done) {
  if (context_.core.is_leader() && (change.verb == Verb::remove || change.verb == Verb::promote)) change.roll_call = call_roll();
  calling_.emplace_back(std::move(change), std::move(done));
  end_roll_calls();
}

void MembershipKeeper::end_roll_calls() {
  for (auto& [change, done] : std::exchange(calling_, {})) {
    if (has_answers_for(change) || change.roll_call->is_over()) {
      await_commit(propose_change(change), change.api, std::move(done));
    } else {
      calling_.emplace_back(std::move(change), std::move(done));
    }
  }
}

const raft::Member* MembershipKeeper::member_of(const Change& change) const {
  const raft::Membership& now = context_.core.membership();
  return change.api.by_name ? record_with(now, &raft::Member::name, change.member.name) : record_with(now, &raft::Member::id, change.member.id);
}

/// Whether the members that the quorum would rest on have answered since the request came. A promotion needs only the learner: a
/// majority stays one when a member that answers is added to it.
bool MembershipKeeper::has_answers_for(const Change& change) const {
  const raft::Member* const member = member_of(change);
  if (!change.roll_call || member == nullptr) return true;
  if (change.verb == Verb::promote) return member->incarnation.is_zero() || change.roll_call->has_answered(member->id);
  if (member->id == context_.config.self && !change.api.hands_over) return true;  // it is refused in any case
  std::vector<raft::Member> voters = roles_of(context_.core.membership()).voters;
  return std::erase(voters, *member) == 0 || voters.empty() || change.roll_call->has_quorum_of(voters);
}

/// Also a change that needed no entry waits: the membership that already has it may not be committed yet.
void MembershipKeeper::await_commit(const Result<void>& proposed, const Api& api, Done done) {
  if (!proposed) return done(proposed);
  const Instant deadline = context_.now + api.commit_timeouts * context_.config.election_timeout;
  waiting_.push_back({context_.core.term(), context_.core.membership_index(), deadline, std::move(done)});
}

// --- The rules

Result<void> MembershipKeeper::propose_change(const Change& change) {
  if (!context_.core.is_leader()) return fail(Errc::not_leader, "only the leader can change the membership");
  const raft::Member& wanted = change.member;
  if ((change.verb == Verb::add || change.verb == Verb::update) && !parse_address(wanted.peer_address))
    return fail(Errc::invalid_argument, "invalid peer address '" + wanted.peer_address + "': expected HOST:PORT");
  if (change.verb == Verb::add) return propose_addition(change);
  const raft::Member* member = member_of(change);
  if (member == nullptr) {
    // A repeat of a removal that is not committed yet has the outcome of the first request.
    if (change.verb == Verb::remove && std::ranges::count(context_.core.departing_members(), wanted.name, &raft::Member::name) != 0) return {};
    const std::string which = change.api.by_name ? "named " + wanted.name : "with id " + to_string(wanted.id);
    return fail(change.api.unknown_member, "there is no member " + which + "; see `conclavectl member list`");
  }
  if (change.verb == Verb::remove) return propose_removal(change, member->id);
  return change.verb == Verb::update ? propose_address(change, *member) : propose_promotion(change, *member);
}

MemberId MembershipKeeper::id_for(const raft::Member& wanted) const {
  const raft::Membership& now = context_.core.membership();
  if (const raft::Member* known = record_with(now, &raft::Member::name, wanted.name)) return known->id;
  const raft::Member* occupant = record_with(now, &raft::Member::peer_address, wanted.peer_address);
  const bool inherits = occupant != nullptr && is_nameless(*occupant) && occupant->incarnation.is_zero();
  return inherits ? occupant->id : member_id(context_.config.cluster_token, wanted.name);
}

/// A member that is added by name takes the place of a learner that was added by its address alone.
Result<void> MembershipKeeper::check_address_is_free(const Change& change, MemberId owner) const {
  const raft::Membership& now = context_.core.membership();
  const raft::Member* occupant = record_with(now, &raft::Member::peer_address, change.member.peer_address);
  if (occupant == nullptr || occupant->id == owner) return {};
  if (change.verb == Verb::add && change.api.by_name && is_nameless(*occupant) && !votes(now, occupant->id)) return {};
  return fail(change.api.address_in_use, "peer address " + occupant->peer_address + " is already used by member " + occupant->name);
}

/// A request by name that comes again finds its own learner and is answered like the first.
Result<void> MembershipKeeper::propose_addition(const Change& change) {
  const raft::Member& wanted = change.member;
  if (wanted.name.empty()) return fail(Errc::invalid_argument, "the member name must not be empty");
  const raft::Membership& now = context_.core.membership();
  const MemberId id = change.api.by_name ? id_for(wanted) : MemberId(context_.prng.next() | 1U);
  const raft::Member* known = record_with(now, &raft::Member::id, id);
  const bool inherits = known != nullptr && is_nameless(*known) && known->name != wanted.name;
  if (known == nullptr || inherits) {
    if (auto is_free = check_address_is_free(change, MemberId()); !is_free) return is_free;
  }
  if (has_declaration(now.settings) && declared_as(now.settings, wanted.name) == Declared::no) {
    if (is_nameless(wanted)) return declared_only();
    return fail(Errc::invalid_argument, wanted.name + " is not a declared member; declare it first with `conclavectl cluster apply`");
  }
  const bool standby = wanted.standby || wanted.replica || (inherits && known->standby);
  const bool replica = wanted.replica || (inherits && known->replica && !wanted.standby);
  const raft::Member record = in_declared_role(now.settings, {id, Incarnation(), wanted.name, wanted.peer_address, "", "", standby, replica});
  if (known != nullptr && !inherits) {
    if (known->name != wanted.name)
      return fail(Errc::invalid_argument, "the name hashes to the member id of " + known->name + "; choose another name");
    const bool same_role = known->standby == record.standby && known->replica == record.replica;
    if (known->peer_address == wanted.peer_address && same_role && !votes(now, id)) return {};
    return fail(Errc::already_exists, wanted.name + " is already a member, with peer address " + known->peer_address);
  }
  if (!is_member_name(wanted.name) && !is_nameless(wanted))
    return fail(Errc::invalid_argument, "invalid member name '" + wanted.name + "': use " + member_name_rule);
  Roles roles = roles_of(now);
  std::erase_if(roles.learners,
                [&](const raft::Member& member) { return is_nameless(member) && member.peer_address == wanted.peer_address; });
  roles.learners.push_back(record);
  return propose(std::move(roles));
}

/// A member that runs keeps its links until it stops, so the command may come before it moves.
Result<void> MembershipKeeper::propose_address(const Change& change, const raft::Member& member) {
  const std::string& address = change.member.peer_address;
  if (member.peer_address == address) return {};
  if (auto is_free = check_address_is_free(change, member.id); !is_free && !mutants::share_address) return is_free;
  raft::Membership next = context_.core.membership();
  raft::Member& moved = *std::ranges::find(next.members, member.id, &raft::Member::id);
  if (is_nameless(moved)) moved.name = address;
  moved.peer_address = address;
  return propose(roles_of(next));
}

/// A leader does not remove itself. If it hands over, the member that has the client repeats the request.
Result<void> MembershipKeeper::propose_removal(const Change& change, MemberId id) {
  const Api& api = change.api;
  const raft::Membership& now = context_.core.membership();
  const bool is_self = id == context_.config.self;
  if (now.voters == std::vector{id}) return fail(Errc::invalid_argument, std::string(member_text::last_voter));
  if (is_self && !api.hands_over) return fail(Errc::invalid_argument, "cannot remove the leader; run `conclavectl move-leader` first");
  if (!has_answers_for(change))
    return fail(api.loses_quorum, "removing this member would lose quorum: " + unsound_voters(now, id, *change.roll_call) +
                                      " did not store a new log entry; repair or remove members that are down or have a full or hung disk first");
  if (is_self) {
    leadership_.step_aside("this member is to be removed");
    return fail(Errc::membership_busy, "the leader could not hand over to another member");
  }
  Roles roles = roles_of(now);
  std::erase_if(roles.voters, [&](const raft::Member& member) { return member.id == id; });
  std::erase_if(roles.learners, [&](const raft::Member& member) { return member.id == id; });
  return propose(std::move(roles));
}

Result<void> MembershipKeeper::propose_promotion(const Change& change, const raft::Member& member) {
  const raft::Membership& now = context_.core.membership();
  if (raft::is_voter(now, member.id)) return fail(Errc::invalid_argument, std::string(member_text::not_a_learner));
  // A learner of etcd's API, which has a drawn id, is a replica until it is promoted.
  const bool is_of_etcd = member.id != member_id(context_.config.cluster_token, member.name);
  if (member.replica && !is_of_etcd) return fail(Errc::invalid_argument, member.name + " is a read replica, which never votes");
  if (has_declaration(now.settings)) return declared_only();
  if (now.settings.voters != 0 && now.voters.size() >= now.settings.voters) {
    return fail(Errc::invalid_argument, "the cluster settings allow " + std::to_string(now.settings.voters) +
                                            " voters; raise `voters` with `conclavectl cluster apply`");
  }
  const raft::Status status = context_.core.status();
  const auto peer = std::ranges::find(status.peers, member.id, &raft::PeerStatus::id);
  const bool in_sync = peer != status.peers.end() && has_answers_for(change) && !peer->match.is_zero() &&
                       peer->match.value() + promotion_lag_max >= status.committed.value();
  if (!in_sync || member.incarnation.is_zero()) return fail(Errc::invalid_argument, std::string(member_text::not_in_sync));
  Roles roles = roles_of(now);
  std::erase(roles.learners, member);
  roles.voters.push_back(member);
  roles.voters.back().standby = roles.voters.back().replica = false;
  return propose(std::move(roles));
}

Result<void> MembershipKeeper::propose_settings(const raft::ClusterSettings& wanted) {
  if (!context_.core.is_leader()) return fail(Errc::not_leader, "only the leader can change the cluster settings");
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

/// Another leader may have put a different entry at the same index, so a later commit would prove nothing.
void MembershipKeeper::on_leader_changed() {
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    if (context_.core.is_leader() && waiting.term == context_.core.term()) {
      waiting_.push_back(std::move(waiting));
    } else {
      waiting.done(fail(Errc::unknown_outcome, "the leader changed during the request; check the result with `conclavectl member list`"));
    }
  }
}

void MembershipKeeper::tick() {
  end_roll_calls();
  if (!context_.core.is_leader()) return;
  answer();
  promote_learners();
}

bool MembershipKeeper::settled() const { return context_.core.membership_committed() && !context_.core.membership().is_joint(); }

void MembershipKeeper::answer() {
  if (waiting_.empty()) return;
  const Index committed = context_.core.status().committed;
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    if (waiting.term == context_.core.term() && waiting.index <= committed) {
      waiting.done({});
    } else if (context_.now >= waiting.deadline) {
      waiting.done(fail(Errc::timeout, "the change is not committed yet and may still take effect; check with `conclavectl member list`"));
    } else {
      waiting_.push_back(std::move(waiting));
    }
  }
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
