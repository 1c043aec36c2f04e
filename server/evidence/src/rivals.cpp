// Which other history, if any, has taken the place of a member's own.
#include <algorithm>
#include <vector>
#include "conclave/evidence/judge.hpp"
#include "conclave/evidence/newest_copy.hpp"
#include "mutants.hpp"
#include "rollback.hpp"

namespace conclave::evidence {
namespace {

Revision revision_for_note(const StateCopy& copy) { return std::max(highest_revision(copy), Revision(1)); }

/// The peer's data, if that is another history which has had a leader and has not been replaced itself.
const StateCopy* other_history_in(const PeerAnswer& answer, const StateCopy& own) {
  const StateCopy* const data = data_in(answer);
  const bool counts =
      data != nullptr && !data->history.timeline.is_zero() && !data->knows_successor() && !is_same_history(*data, own);
  return counts ? data : nullptr;
}

/// Whether the peer's cluster has had a voter under `name`, at the address that this name has in `membership`.
bool has_taken_place_of(const std::string& name, const PeerAnswer& answer, const raft::Membership& membership) {
  const auto voter = std::ranges::find(answer.report->voters, name, &PeerReport::Voter::name);
  return voter != answer.report->voters.end() && (name == answer.name || !voter->incarnation.is_zero()) &&
         std::ranges::count(addresses_in(membership), ListedMember{voter->name, voter->peer_address}) != 0;
}

/// Whether a later cluster has run on this very machine, whose earlier disk is back. A machine may also have joined after a drill
/// had used it, but then the membership has changed since the drill's branch point.
bool is_earlier_disk(const PeerAnswer& answer, const OwnView& own) {
  const StateCopy& mine = own.data();
  const StateCopy* const data = other_history_in(answer, mine);
  if (data == nullptr || claim_of(data->history, mine.history) == Claim::none ||
      !has_taken_place_of(own.self.name, answer, own.membership))
    return false;
  return is_only_voter(own) ||
         (is_child_of(*data, mine) && !own.membership_index.is_zero() && own.membership_index <= data->history.fork().branch.index);
}

/// A recovery, or a member of the same timeline that knows of a successor.
std::optional<Rival> successor_shown_by(const StateCopy& copy, const StateCopy& own) {
  if (!shows_replaced(copy, own) || (mutants::heed_only_leaders && !copy.serves)) return std::nullopt;
  const Revision revision = revision_for_note(copy);
  if (!is_same_history(copy, own)) return Rival{name_of(copy), revision, copy.kind == StateCopy::Kind::backup};
  const std::string reason = copy.holder + " knows that this timeline was replaced";
  if (!copy.successor_is_unconfirmed || mutants::trust_unconfirmed_successor) return Rival{name_of(copy), revision, false, reason};
  return Rival{cluster_witness + ("that " + copy.holder + " has seen"), revision, true, reason};
}

/// A restored cluster. It stops a quorum only if that cannot be a drill elsewhere, nor the mistake of one machine.
std::optional<Rival> restored_successor_in(const PeerAnswer& answer, const OwnView& own) {
  const StateCopy& mine = own.data();
  const StateCopy* const data = other_history_in(answer, mine);
  if (data == nullptr || !data->history.has_parent() || shows_replaced(*data, mine) || shows_replaced(mine, *data))
    return std::nullopt;
  const Relation relation = relate(data->history, mine.history);
  const bool has_taken_machine =
      data->serves && (has_taken_place_of(answer.name, answer, own.membership) || is_earlier_disk(answer, own));
  // The later of two restores may be a drill, or of 0.6.0, which added a fixed margin. So revisions decide only if each side
  // lists the other.
  const bool is_later_rival = relation == Relation::rival && has_taken_machine &&
                              (!answer.report->asker_listed || claim_of(data->history, mine.history) != Claim::none);
  if (relation != Relation::descendant && !is_later_rival) return std::nullopt;
  const std::string reason = answer.name + " belongs to a cluster that was restored in its place";
  if (has_taken_machine && answer.report->voters.size() > 1) return Rival{answer.name, revision_for_note(*data), false, reason};
  return Rival{cluster_witness + ("of " + answer.name), revision_for_note(*data), true, reason};
}

/// A restored cluster that has revoked this machine's key tells it nothing. Then only the backup explains that refusal.
/// A peer that fails in another way may merely hang, while the backup shows a drill.
std::optional<Rival> hidden_successor_in(const PeerAnswer& answer, const OwnView& own, std::span<const StateCopy> backup) {
  const bool is_member = std::ranges::count(own.membership.members, answer.name, &raft::Member::name) != 0;
  if (!answer.may_run() || !is_member) return std::nullopt;
  for (const StateCopy& copy : backup) {
    if (!is_child_of(copy, own.data())) continue;
    const std::string reason = "the backup shows a successor, and " + answer.name;
    if (answer.failed_with(peering::ProbeFailure::Kind::revoked_key))
      return Rival{answer.name, revision_for_note(copy), false, reason + " says that this member's certificate is revoked"};
    return Rival{name_of(copy), revision_for_note(copy), true, reason + " runs but cannot be queried"};
  }
  return std::nullopt;
}

/// A cluster that had this machine first, and still counts on it. This member has founded or restored its own beside that one.
std::optional<Rival> earlier_cluster_in(const PeerAnswer& answer, const OwnView& own) {
  const StateCopy& mine = own.data();
  const StateCopy* const data = other_history_in(answer, mine);
  if (data == nullptr || answer.report->asker_connected || shows_replaced(mine, *data)) return std::nullopt;
  const Relation relation = relate(data->history, mine.history);
  const bool serves_beside = data->serves && (relation == Relation::ancestor || relation == Relation::rival);
  const bool is_alone = is_only_voter(own);
  // A peer that waits with closed data says nothing about the asker, but it names its voters.
  const bool knows_other_directory = runs_engine(answer.report->state) ? !answer.report->known_incarnation.is_zero()
                                                                       : has_taken_place_of(own.self.name, answer, own.membership);
  const auto stop = [&](const char* what) {
    return Rival{answer.name, revision_for_note(*data), false,
                 "it was " + std::string(what) + " beside the earlier cluster of " + answer.name};
  };
  if (!mine.history.fork().restored_from.is_zero())
    return is_alone && serves_beside && knows_other_directory ? std::optional(stop("restored")) : std::nullopt;

  // Closed data may end with a timeline that its leader drew and never committed. The engine reports only a committed one.
  const bool knows_this_directory =
      !answer.report->known_incarnation.is_zero() && answer.report->known_incarnation == own.self.incarnation;
  if (!mine.open && !is_alone && knows_this_directory) return std::nullopt;

  // The later of two clusters was founded without the peer, and so has never met a directory of it.
  const auto record = std::ranges::find(own.membership.members, answer.name, &raft::Member::name);
  const bool has_met_peer = record != own.membership.members.end() && !record->incarnation.is_zero();
  if (has_met_peer || relation == Relation::descendant || mine.history.timeline.is_zero()) return std::nullopt;
  // A recovery forgets the directories of the silent members.
  const bool is_earlier =
      knows_other_directory ? is_alone || serves_beside : is_alone && serves_beside && data->history.is_recovered();
  return is_earlier ? std::optional(stop("founded")) : std::nullopt;
}

/// A restored cluster on other machines, beside which this member has served, is a drill and must not hinder its next start.
bool has_served_beside(const PeerAnswer& answer, const OwnView& own, const Sightings& seen) {
  if (has_taken_place_of(answer.name, answer, own.membership)) return false;
  return seen.known && !seen.known->replaces() && std::ranges::any_of(seen.answers, [&](const PeerAnswer& other) {
           return other.name == seen.known->witness && data_in(other) != nullptr &&
                  is_same_history(*data_in(other), *data_in(answer));
         });
}

}  // namespace

void discount_hearsay(std::vector<StateCopy>& copies, const PeerAnswer& peer, const StateCopy& own,
                      const std::vector<ListedMember>& members) {
  const auto is_member = [&](const std::string& name) { return std::ranges::count(members, name, &ListedMember::name) != 0; };
  if (!peer.report) return;
  // Data that was set aside comes without its voters.
  const std::vector<PeerReport::Voter>& voters = peer.report->voters;
  if (is_member(peer.name) && !voters.empty() && std::ranges::all_of(voters, is_member, &PeerReport::Voter::name)) return;
  for (StateCopy& copy : copies) {
    if (copy.holder != peer.name || !is_same_history(copy, own) || !copy.knows_successor()) continue;
    copy.successor_is_unconfirmed = true;
    if (own.serves || !is_member(peer.name)) copy.successor_revision = {};
  }
}

std::optional<Rival> find_rival(const OwnView& own, const Sightings& seen) {
  const StateCopy& mine = own.data();
  std::vector<StateCopy> copies = copies_in(seen.answers);
  for (const PeerAnswer& answer : seen.answers) discount_hearsay(copies, answer, mine, addresses_in(own.membership));
  copies.insert(copies.end(), seen.backup.begin(), seen.backup.end());
  const bool has_leader =
      mine.serves || std::ranges::any_of(copies, [&](const StateCopy& copy) { return copy.serves && is_same_history(copy, mine); });
  std::optional<Rival> rival;
  bool has_successor = false;
  const auto weigh = [&](const std::optional<Rival>& found) {
    if (!found || (found->is_unconfirmed && has_leader)) return;
    has_successor = true;
    if (!found->is_unconfirmed || !seen.may_be_electing) rival = combine(rival, *found);
  };
  for (const StateCopy& copy : copies) weigh(successor_shown_by(copy, mine));
  for (const PeerAnswer& answer : seen.answers) {
    const std::optional<Rival> restored = restored_successor_in(answer, own);
    if (restored && !(restored->is_unconfirmed && has_served_beside(answer, own, seen))) weigh(restored);
    weigh(hidden_successor_in(answer, own, seen.backup));
    weigh(earlier_cluster_in(answer, own));
  }
  if (has_successor || mine.history.timeline.is_zero()) return rival;
  for (const StateCopy& copy : copies)
    if (copy.kind == StateCopy::Kind::member && !is_same_history(copy, mine) && lacks_writes_of(mine, copy))
      return Rival{copy.holder};
  return std::nullopt;
}

bool visitor_counts(const OwnView& own, const PeerAnswer& visitor) {
  const StateCopy* const data = data_in(visitor);
  if (data == nullptr) return false;
  const StateCopy& mine = own.data();
  const Relation relation = relate(data->history, mine.history);
  return earlier_cluster_in(visitor, own) || is_earlier_disk(visitor, own) || shows_rollback(own, visitor) ||
         relation == Relation::ancestor || (relation == Relation::rival && !shows_replaced(*data, mine));
}

}  // namespace conclave::evidence
