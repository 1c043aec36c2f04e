#include "conclave/lifecycle_core/start_plan.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/name_hash.hpp"
#include "conclave/engine/member_id.hpp"
#include "conclave/evidence/judge.hpp"
#include "conclave/evidence/newest_copy.hpp"
#include "conclave/raft/membership_change.hpp"
#include "mutants.hpp"

namespace conclave::lifecycle {
namespace {

bool has_data(const PeerAnswer& answer) { return answer.report && runs_engine(answer.report->state); }

std::string history_text(const PeerAnswer& answer) {
  const HistoryId history = answer.report->history;
  return answer.name + " belongs to cluster " + to_string(history.cluster) +
         (history.timeline.is_zero() ? "" : ", timeline " + to_string(history.timeline));
}

void set_incarnation(raft::Membership& membership, const std::string& name, Incarnation incarnation) {
  for (raft::Member& member : membership.members)
    if (member.name == name) member.incarnation = incarnation;
}

std::vector<InitialMember> voters_without(const PeerReport& report, std::string_view left_out) {
  std::vector<InitialMember> voters;
  for (const PeerReport::Voter& voter : report.voters)
    if (voter.name != left_out) voters.push_back({voter.name, voter.peer_address, voter.id});
  return voters;
}

/// The voters that `report` names, without `self`, which therefore never campaigns before it has received a membership through the
/// log.
Result<raft::Membership> joining_membership(std::string_view token, const PeerReport& report, std::string_view self) {
  const std::vector<InitialMember> voters = voters_without(report, self);
  if (voters.empty()) return fail(Errc::wrong_member, "the cluster has no other voter");
  auto membership = engine::founding_membership(token, voters);
  if (membership) membership->timeline = {};
  return membership;
}

bool shows_later_history(const PeerAnswer& answer) {
  const StateCopy* const data = data_in(answer);
  return (answer.report && answer.report->recovering) ||
         (data != nullptr && (data->history.is_recovered() || data->history.has_parent() || !data->open));
}

/// The peer has had a cluster, although it cannot say which one.
bool shows_lost_history(const PeerAnswer& answer) {
  return answer.report &&
         (answer.report->state == MemberState::damaged || (lacks_data(answer.report->state) && !answer.report->copies.empty()));
}

}  // namespace

std::string token_among(std::span<const PeerAnswer> answers, const std::string& own) {
  const auto weight = [](const PeerAnswer& answer) {
    if (!answer.report || lacks_data(answer.report->state)) return 0;
    return answer.report->leads ? 3 : runs_engine(answer.report->state) ? 2 : 1;
  };
  const auto best = std::ranges::max_element(answers, {}, weight);
  return best == answers.end() || weight(*best) == 0 || best->report->token.empty() ? own : best->report->token;
}

StartPlan::StartPlan(Options options) : options_(std::move(options)) {
  NameHash plan;
  plan.add(options_.restores ? "restore" : "empty");
  for (const InitialMember& member : options_.members) plan.add(member.name).add(member.peer_address);
  plan_ = plan.value();
  learn_peers({});
}

PeerReport StartPlan::report(std::string obstacle, Index backup_index) const {
  const MemberState state = obstacle.empty() ? MemberState::empty : MemberState::blocked;
  return {.state = state, .plan = plan_, .obstacle = std::move(obstacle), .backup_index = backup_index};
}

/// The leader may be a member that joined later and is not listed.
void StartPlan::learn_peers(std::span<const PeerAnswer* const> running) {
  peers_.clear();
  const auto add = [&](InitialMember peer) {
    peer.id = {};  // probes address a peer by its name
    if (peer.name != options_.name && peers_.size() < raft::members_max && std::ranges::count(peers_, peer) == 0)
      peers_.push_back(peer);
  };
  std::ranges::for_each(options_.members, add);
  std::ranges::for_each(options_.contacts, add);
  std::ranges::for_each(options_.standbys, add);
  for (const PeerAnswer* answer : running) std::ranges::for_each(voters_without(*answer->report, options_.name), add);
}

start::Step StartPlan::next(std::span<const PeerAnswer> answers, const std::string& obstacle) {
  CONCLAVE_ASSERT(options_.start.waits_for_all);
  std::vector<const PeerAnswer*> running;
  for (const PeerAnswer& answer : answers) {
    // A member of a cluster that was replaced is about to join its successor, too.
    const auto replaces_it = [&](const PeerAnswer& other) {
      const StateCopy* const data = has_data(other) ? data_in(other) : nullptr;
      if (data == nullptr || !is_child_of(data->history, answer.report->history)) return false;
      const auto copies = copies_in(answers);
      const StateCopy* newest = evidence::newest_copy(copies);
      return newest != nullptr && newest->history.cluster == data->history.cluster;
    };
    if (has_data(answer) && std::ranges::none_of(answers, replaces_it)) running.push_back(&answer);
  }
  const std::size_t asked = peers_.size();
  learn_peers(running);
  const auto old = std::ranges::find_if(answers, &PeerAnswer::is_too_old);
  if (old != answers.end() && std::ranges::none_of(running, [](const PeerAnswer* answer) { return answer->report->leads; })) {
    empty_before_.clear();
    return start::Wait{old->report.error().text};
  }
  if (running.empty() && asked == peers_.size()) {
    std::vector<PeerAnswer> deciding;
    std::ranges::copy_if(answers, std::back_inserter(deciding), [this](const PeerAnswer& answer) { return has_say(answer); });
    return among_empty(deciding, obstacle);
  }
  empty_before_.clear();
  if (running.empty()) return start::Wait{"the members that have data no longer respond"};
  return among_running(running);
}

start::Step StartPlan::among_running(std::span<const PeerAnswer* const> running) const {
  const PeerAnswer* leader = nullptr;
  for (const PeerAnswer* answer : running) {
    for (const PeerAnswer* other : running) {
      if (is_same_history(answer->report->history, other->report->history)) continue;
      return start::Wait{"the listed members belong to different clusters: " + history_text(*answer) + "; " + history_text(*other) +
                         "; stop the members of the obsolete one"};
    }
    const bool is_newer = leader == nullptr || answer->report->membership_index > leader->report->membership_index;
    if (answer->report->leads && is_newer) leader = answer;
  }
  // Only an initial member is known by an incarnation whose directory does not exist yet.
  for (const PeerAnswer* answer : running)
    if (answer->report->known_incarnation == options_.incarnation) return join_or_wait(*answer);
  // A member does not ask its own name, so only the followers can report that its namesake leads.
  const auto is_connected = [](const PeerAnswer* answer) { return answer->report->asker_connected; };
  if (leader != nullptr ? is_connected(leader) : std::ranges::any_of(running, is_connected))
    return start::Wait{"another member named " + options_.name + " is running in this cluster: stop it, or choose another --name"};
  if (leader == nullptr) {
    return start::Wait{
        history_text(*running.front()) +
        ", which has no leader to admit this member; start the other members that have data, or, if a majority is lost, "
        "run `conclavectl doctor`"};
  }
  const PeerReport& report = *leader->report;
  if (std::string excluded = evidence::exclusion_of(options_.name, report); !excluded.empty())
    return start::Wait{std::move(excluded)};
  if (has_vacant_entry(*leader)) return join_or_wait(*leader);
  start::RequestAdmission request{
      leader->report->history.cluster, {}, report.asker_listed, report.asker_standby, report.asker_replica};
  for (const PeerReport::Voter& voter : report.voters)
    if (voter.name != options_.name && !voter.client_address.empty()) request.endpoints.push_back(voter.client_address);
  if (request.endpoints.empty()) return start::Wait{leader->name + " has not recorded its client address yet"};
  return request;
}

bool StartPlan::is_voter_in(const PeerReport& report) const {
  return std::ranges::count(report.voters, options_.name, &PeerReport::Voter::name) != 0;
}

/// A voter may have voted and acknowledged before its incarnation was recorded, so only a learner's entry may be reused.
bool StartPlan::has_vacant_entry(const PeerAnswer& answer) const {
  return answer.report->asker_listed && !is_voter_in(*answer.report) && answer.report->known_incarnation.is_zero();
}

start::Step StartPlan::join_or_wait(const PeerAnswer& answer) const {
  auto step = join(answer);
  return step ? start::Step(std::move(*step)) : start::Wait{step.error().context};
}

Result<start::Join> StartPlan::join(const PeerAnswer& answer) const {
  const PeerReport& report = *answer.report;
  // Initial members of a restored cluster must not campaign: two empty ones would elect each other and discard the restored state.
  auto bootstrap = report.founding ? engine::founding_membership(options_.token, voters_without(report, {}))
                                   : joining_membership(options_.token, report, options_.name);
  if (!bootstrap) return fail(bootstrap.error());
  if (report.founding)
    for (const PeerReport::Voter& voter : report.voters) set_incarnation(*bootstrap, voter.name, voter.incarnation);
  return start::Join{answer.report->history.cluster, std::move(*bootstrap), answer.report->membership_index, report.asker_id};
}

/// The id of a cluster that was restored or founded with --members does not follow from a list. A member that has been added to it,
/// or replaced, learns the id from the others.
Result<start::DirectStep> StartPlan::decide(std::span<const PeerAnswer> answers) const {
  CONCLAVE_ASSERT(!options_.start.waits_for_all);
  if (options_.start.admits_itself) {
    CONCLAVE_ASSERT(answers.size() == 1 && answers.front().report.has_value());
    return decide_at_endpoint(answers.front());
  }
  const std::string& name = options_.name;
  const PeerAnswer* vacant = nullptr;
  const PeerAnswer* lost = nullptr;
  std::string reasons;
  for (const PeerAnswer& answer : answers) {
    reasons += (reasons.empty() ? "" : "; ") + answer.name + ": " +
               (answer.report ? "expects no such new member" : answer.report.error().text);
    if (!answer.report || !runs_engine(answer.report->state)) continue;
    if (std::ranges::count(options_.members, answer.name, &InitialMember::name) == 0) return start::OnlyJoin{};  // it has called
    // Beside a member that has imported etcd's data, this one would bootstrap a second, empty cluster.
    if (!options_.only_cluster.is_zero() && answer.report->history.cluster != options_.only_cluster && is_voter_in(*answer.report))
      return fail(Errc::wrong_cluster, options_.data_dir + " is empty, but " + answer.name +
                                           " has the data of a cluster that lists " + name +
                                           "; import the same file here with conclave-restore, or, if this member has lost " +
                                           "its data, run `etcdctl member remove` and `member add`, or " +
                                           "`conclavectl doctor` if the others have no quorum");
    if (vacant == nullptr && has_vacant_entry(answer)) vacant = &answer;
    if (lost == nullptr && !answer.report->known_incarnation.is_zero()) lost = &answer;
  }
  // A member that lags may still have the entry that an operator has replaced.
  if (vacant != nullptr) return join(*vacant).transform([](start::Join step) { return start::DirectStep(std::move(step)); });
  if (lost != nullptr)
    return fail(Errc::wrong_member,
                "member " + lost->name + " knows this member with another data directory (" +
                    to_string(lost->report->known_incarnation) + "), and the data directory " + options_.data_dir +
                    " is empty: its votes and acknowledgements are lost. Restore the original data directory. " +
                    "If it is lost, run `conclavectl member replace " + name + "` against the other members and start " + name +
                    " with an empty directory. If they have no quorum, run `conclavectl doctor`");
  if (const auto old = std::ranges::find_if(answers, &PeerAnswer::is_too_old); old != answers.end())
    return fail(Errc::version_mismatch, old->report.error().text);
  // etcd's list for a running cluster has today's members, so no cluster id follows from it.
  if (options_.start.list == StartRules::List::current) return start::Wait{std::move(reasons)};
  if (std::ranges::any_of(answers, shows_later_history) || std::ranges::any_of(answers, shows_lost_history))
    return start::OnlyJoin{};
  return start::AssumeList{};
}

/// A member list has no incarnations. If the entry belongs to another data directory, the peers refuse this member's connections.
Result<start::DirectStep> StartPlan::decide_at_endpoint(const PeerAnswer& answer) const {
  if (voters_without(*answer.report, options_.name).empty())
    return fail(Errc::wrong_member, "the cluster's only voter is also named " + options_.name + "; choose another --name");
  // The list may show an addition that is never committed, and nobody would tell a member that had joined on it. An update of the
  // address is answered only after the commit, even if it changes nothing.
  const bool must_confirm = has_vacant_entry(answer) && !options_.is_admitted;
  if (!answer.report->asker_listed || must_confirm)
    return start::RequestAdmission{.cluster = answer.report->history.cluster, .endpoints = {}, .move = must_confirm};
  return join(answer).transform([](start::Join step) { return start::DirectStep(std::move(step)); });
}

bool StartPlan::has_say(const PeerAnswer& answer) const {
  const auto is_in = [&](const std::vector<InitialMember>& list) {
    return std::ranges::count(list, answer.name, &InitialMember::name) != 0;
  };
  return !is_in(options_.standbys) || is_in(options_.members) || is_in(options_.contacts) ||
         (answer.report && answer.report->state != MemberState::empty);
}

start::Step StartPlan::among_empty(std::span<const PeerAnswer> answers, const std::string& obstacle) {
  const std::vector<Incarnation> before = std::exchange(empty_before_, {});
  if (options_.members.empty())
    return start::Wait{
        "none of its peers responds with a cluster that this member could join; run `conclavectl doctor`, or give it "
        "an empty data directory if it is meant for another cluster"};
  if (std::ranges::count(options_.members, options_.name, &InitialMember::name) == 0)
    return start::Wait{"none of --members has a cluster that this member could join, or none that has one responds"};
  std::string silent;
  std::size_t answered = 1;
  for (const PeerAnswer& answer : answers) {
    answered += answer.report ? 1U : 0U;
    if (!answer.report) silent += (silent.empty() ? "" : ", ") + answer.name + " (" + answer.report.error().text + ")";
  }
  const bool silence_counts = mutants::found_on_silence && answered > options_.members.size() / 2;
  if (!silent.empty() && !silence_counts)
    return start::Wait{"no response from " + silent +
                       "; a new cluster is bootstrapped only when all of --members are running and empty"};
  if (!obstacle.empty()) return start::Wait{obstacle};
  std::vector<Incarnation> now;
  for (const PeerAnswer& answer : answers) {
    if (!answer.report) continue;
    now.push_back(answer.report->incarnation);
    if (answer.report->starting) return start::Wait{answer.name + " is starting"};
    if (answer.report->plan != plan_ && lacks_data(answer.report->state) && !answer.report->recovering)
      return start::Wait{answer.name +
                         " was started with different --members or --restore-from; use the same values on every member"};
    if (answer.report->state != MemberState::empty)
      return start::Wait{answer.name + " refuses to bootstrap a cluster: " + answer.report->obstacle};
  }
  const std::string& first = options_.members.front().name;
  if (first != options_.name) return start::Wait{"all members are empty; waiting for " + first + " to bootstrap the cluster"};
  // An incarnation that has data never reports empty again. Two equal rounds therefore show one moment at which all were empty.
  if (now == before) return found(answers);
  empty_before_ = std::move(now);
  return start::Wait{"all members are empty; checking once more before bootstrapping the cluster"};
}

start::Step StartPlan::found(std::span<const PeerAnswer> answers) const {
  auto membership = engine::founding_membership(options_.token, options_.members);
  if (!membership) return start::Wait{membership.error().context};
  start::Found step{engine::drawn_cluster_id(options_.token, options_.incarnation), std::move(*membership)};
  set_incarnation(step.membership, options_.name, options_.incarnation);
  for (const PeerAnswer& answer : answers) {
    if (!answer.report) continue;
    set_incarnation(step.membership, answer.name, answer.report->incarnation);
    if (answer.report->backup_index <= step.backup_index) continue;
    step.backup_index = answer.report->backup_index;
    step.backup_seen_by = answer.name;
  }
  return step;
}

}  // namespace conclave::lifecycle
