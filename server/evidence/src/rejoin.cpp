#include "rejoin.hpp"

#include <algorithm>
#include <functional>

#include "conclave/base/rare_branch.hpp"
#include "conclave/engine/declaration.hpp"
#include "conclave/evidence/judge.hpp"
#include "conclave/evidence/newest_copy.hpp"
#include "conclave/raft/membership_change.hpp"
#include "mutants.hpp"

namespace conclave::evidence {
namespace {

bool shares_history(const OwnDirectory& own, const PeerAnswer& answer) {
  return answer.report && !answer.report->history.timeline.is_zero() && is_same_history(answer.report->history, own.copy.history);
}

/// A deposed leader may not have noticed yet, and its membership may be older than this member's admission. Either test rules that
/// out, and each alone could fail for good: this member may have an uncommitted membership, or a term that nobody else has reached.
bool is_current(const OwnDirectory& own, const peering::PeerResponse& leader) {
  return leader.membership_index >= own.membership_index || (!own.term.is_zero() && leader.term >= own.term);
}

const PeerAnswer* current_leader(const OwnDirectory& own, std::span<const PeerAnswer> answers) {
  const PeerAnswer* leader = nullptr;
  for (const PeerAnswer& answer : answers) {
    if (!shares_history(own, answer) || !answer.report->leads) continue;
    if (leader == nullptr || answer.report->term > leader->report->term) leader = &answer;
  }
  return leader != nullptr && is_current(own, *leader->report) ? leader : nullptr;
}

Verdict judge_by_leader(const OwnDirectory& own, const PeerAnswer& leader) {
  const peering::PeerResponse& report = *leader.report;
  if (report.declared.empty()) return verdict::Exit{};
  if (report.asker_listed) {
    const bool is_vacant = report.known_incarnation.is_zero() && report.asker_id == own.id;
    if (is_vacant || report.known_incarnation == own.incarnation) return verdict::Serve{};
    if (report.asker_connected)
      return verdict::Wait{"another member named " + own.name + " is running in this cluster: stop one of the two"};
  }
  if (const std::string excluded = exclusion_of(own.name, report); !excluded.empty())
    return verdict::Wait{"this member was removed, and " + excluded};
  std::string reason = "the leader " + leader.name + " reports that " + own.name + " is declared, and that " +
                       (report.asker_listed ? "the name belongs to another data directory" : "it is no longer a member");
  // Without a timeline nothing proves that the data is of the leader's history.
  if (own.copy.history.timeline.is_zero() && !own.term.is_zero()) return verdict::SetAside{std::move(reason)};
  CONCLAVE_RARE_BRANCH("lifecycle: a replaced member discards its data");
  return verdict::Discard{std::move(reason)};
}

/// Whether the member and the peers that may run on its history are a majority of the voters as any of them knows them. A peer that
/// was not asked may run: a member that has just lost its leader has probed only those that it did not hear from.
bool may_have_quorum(const OwnDirectory& own, std::span<const PeerAnswer> answers) {
  const auto may_run = [&](const std::string& name) {
    return name == own.name || std::ranges::count(answers, name, &PeerAnswer::name) == 0 ||
           std::ranges::any_of(
               answers, [&](const PeerAnswer& peer) { return peer.name == name && (shares_history(own, peer) || peer.may_run()); });
  };
  const auto is_majority = [&](const auto& voters, auto name_of) {
    return static_cast<std::size_t>(std::ranges::count_if(voters, may_run, name_of)) > voters.size() / 2;
  };
  return own.copy.serves || is_majority(own.voters, std::identity()) || std::ranges::any_of(answers, [&](const PeerAnswer& peer) {
           return shares_history(own, peer) && (peer.report->leads || is_majority(peer.report->voters, &PeerReport::Voter::name));
         });
}

/// Whether so many of its voters respond without its data that the member's cluster can never have a quorum again.
bool has_lost_quorum(const OwnDirectory& own, std::span<const PeerAnswer> answers) {
  const auto may_have_data = [&](const std::string& name) {
    return std::ranges::none_of(answers, [&](const PeerAnswer& peer) {
      return peer.name == name && peer.report && peer.report->history.cluster != own.copy.history.cluster &&
             (runs_engine(peer.report->state) || lacks_data(peer.report->state));
    });
  };
  return !own.voters.empty() && static_cast<std::size_t>(std::ranges::count_if(own.voters, may_have_data)) <= own.voters.size() / 2;
}

}  // namespace

OwnDirectory directory_in(const OwnView& view) {
  OwnDirectory own{view.self.name, view.self.id(), view.self.incarnation, view.data()};
  own.copy.holder = own.name;
  own.term = view.status ? view.status->term : own.copy.term;
  own.membership_index = std::max(view.membership_index, view.self.let_in_at);
  own.has_declaration = engine::has_declaration(view.membership.settings);
  for (const raft::Member& member : view.membership.members)
    if (raft::is_voter(view.membership, member.id)) own.voters.push_back(member.name);
  return own;
}

std::optional<Verdict> judge_succession(const OwnDirectory& own, std::span<const PeerAnswer> answers) {
  for (const PeerAnswer& answer : answers) {
    const auto copies = copies_in(std::span(&answer, 1));
    if (!answer.leads() || copies.empty() || is_same_history(copies.front(), own.copy)) continue;
    const StateCopy& successor = copies.front();
    const bool is_child = is_child_of(successor, own.copy);
    // After two recoveries, the timeline between them may be what the leader has set aside.
    const auto passes_on_all = [&](const StateCopy& copy) {
      return (&copy == &successor || is_child_of(successor, copy)) && is_child_of(copy, own.copy) &&
             !lacks_writes_of(copy, own.copy);
    };
    const bool loses_nothing =
        own.copy.index.is_zero() || std::ranges::any_of(copies, passes_on_all) || (is_child && mutants::yield_later_writes);
    // A restore has not looked at the members, so it may be a test or a mistake.
    const bool has_ended = (own.copy.knows_successor() && !own.copy.successor_is_unconfirmed) ||
                           (has_lost_quorum(own, answers) && !may_have_quorum(own, answers));
    if (!(loses_nothing && has_ended && (is_child || successor.history.is_recovered())) &&
        !(is_child && mutants::yield_to_any_restore))
      continue;
    CONCLAVE_RARE_BRANCH("lifecycle: a member yields to a successor");
    const std::string replaced = "this member's cluster " + to_string(own.copy.history.cluster) + " was replaced by cluster " +
                                 to_string(answer.report->history.cluster) + ", which " + answer.name + " leads";
    const std::string excluded = exclusion_of(own.name, *answer.report);
    if (excluded.empty()) return verdict::SetAside{replaced};
    return verdict::Wait{std::string(replaced).append(", and ").append(excluded)};
  }
  return std::nullopt;
}

Verdict judge_directory(const OwnDirectory& own, std::span<const PeerAnswer> answers) {
  if (auto replaced = judge_succession(own, answers)) return std::move(*replaced);
  if (own.copy.knows_successor())
    return verdict::Wait{"split-cluster: another history has replaced the timeline of " + describe(own.copy) +
                         ", which keeps its data but does not serve it; run `conclavectl doctor`"};
  if (const PeerAnswer* leader = current_leader(own, answers)) return judge_by_leader(own, *leader);
  const bool has_declaration = own.has_declaration || std::ranges::any_of(answers, [&](const PeerAnswer& answer) {
                                 return shares_history(own, answer) && !answer.report->declared.empty();
                               });
  if (!has_declaration) return verdict::Exit{};
  return verdict::Wait{"this member was removed or replaced; it keeps its data until it hears from the leader of cluster " +
                       to_string(own.copy.history.cluster)};
}

}  // namespace conclave::evidence
