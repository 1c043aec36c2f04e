#include "conclave/lifecycle_core/diagnosis.hpp"

#include <algorithm>
#include <tuple>

#include "conclave/base/assert.hpp"
#include "mutants.hpp"

namespace conclave::lifecycle {
namespace {

using Names = std::vector<std::string>;

/// Members that restart together must have time to find each other.
constexpr int silence_short = 5;
/// If the silent members could go on by themselves, a mistake leaves two clusters. Names can be stale for 30 s.
constexpr int silence_long = 45;

bool has_name(const Names& names, std::string_view name) { return std::ranges::find(names, name) != names.end(); }

std::string listing(const Names& parts, const std::string& separator = ", ") {
  std::string text;
  for (const std::string& part : parts) text += (text.empty() ? "" : separator) + part;
  return text;
}

/// The voters of one history, by what is known of them. Those that respond without its data are in no list.
struct VoterCensus {
  std::size_t half = 0;
  Names running{};
  Names stopped{};  // they have the data, but have closed it
  Names unknown{};  // with the reason
  Names silent{};
};

class Examination {
 public:
  explicit Examination(const Survey& survey) : survey_(survey) {}
  Diagnosis run() &&;

 private:
  using Step = Diagnosis::Step;

  [[nodiscard]] const PeerAnswer* answer_of(const std::string& name) const;
  [[nodiscard]] const StateCopy* data_of(const std::string& name) const;
  [[nodiscard]] bool has_newest_history(const std::string& name) const;
  [[nodiscard]] std::vector<PeerReport::Voter> voters() const;
  [[nodiscard]] VoterCensus count_voters() const;
  [[nodiscard]] Names writes_given_up() const;
  [[nodiscard]] std::string executor() const;
  void conclude(Step step, std::string problem, Names targets = {});
  void without_copy();
  void with_leader();
  void advise_reclaim();
  void without_leader();
  void advise_recovery(const VoterCensus& voters);

  const Survey& survey_;
  Diagnosis result_;
};

const PeerAnswer* Examination::answer_of(const std::string& name) const {
  const PeerAnswer* found = nullptr;
  for (const PeerAnswer& answer : survey_.answers)  // a member that has moved is probed at both addresses
    if (answer.name == name && (found == nullptr || !found->failure.empty())) found = &answer;
  return found;
}

const StateCopy* Examination::data_of(const std::string& name) const {
  const auto found = std::ranges::find_if(
      result_.copies, [&](const StateCopy& copy) { return copy.kind == StateCopy::Kind::member && copy.holder == name; });
  return found == result_.copies.end() ? nullptr : &*found;
}

bool Examination::has_newest_history(const std::string& name) const {
  const StateCopy* data = data_of(name);
  return data != nullptr && is_same_history(*data, *result_.newest);
}

/// As the member with the newest log knows them.
std::vector<PeerReport::Voter> Examination::voters() const {
  const PeerAnswer* best = nullptr;
  for (const PeerAnswer& answer : survey_.answers) {
    if (!answer.report || answer.report->voters.empty() || !has_newest_history(answer.name)) continue;
    if (best == nullptr || lacks_writes_of(*data_of(best->name), *data_of(answer.name))) best = &answer;
  }
  if (best != nullptr) return best->report->voters;
  std::vector<PeerReport::Voter> listed;
  for (const std::string& name : survey_.listed) listed.push_back({Incarnation(), name, {}, {}});
  return listed;
}

VoterCensus Examination::count_voters() const {
  const auto all = voters();
  VoterCensus census{all.size() / 2};
  for (const PeerReport::Voter& voter : all) {
    const PeerAnswer* answer = answer_of(voter.name);
    if (answer == nullptr || !answer->failure.empty()) {
      const bool may_run = answer != nullptr && answer->may_run;
      (may_run ? census.unknown : census.silent).push_back(voter.name + (may_run ? " (" + answer->failure + ")" : ""));
    } else if (has_newest_history(voter.name) && !data_of(voter.name)->open) {
      census.stopped.push_back(voter.name);
    } else if (has_newest_history(voter.name)) {
      // A member that has joined again with another directory does not have that voter's vote.
      const bool is_other =
          !voter.incarnation.is_zero() && !answer->incarnation.is_zero() && voter.incarnation != answer->incarnation;
      if (!is_other) census.running.push_back(voter.name);
    }
  }
  return census;
}

/// What members and the backup hold of other histories. Set-aside data and earlier timelines of the backup were given up before.
Names Examination::writes_given_up() const {
  Names losses;
  for (const StateCopy& copy : result_.copies) {
    const bool is_current_backup = result_.leader.empty() && copy.kind == StateCopy::Kind::backup && copy == survey_.stored.back();
    if ((copy.kind != StateCopy::Kind::member && !is_current_backup) || !lacks_writes_of(*result_.newest, copy)) continue;
    const bool is_parent = !copy.timeline.is_zero() && result_.newest->parent == copy.timeline;
    losses.push_back("the writes " + (is_parent ? "after revision " + to_string(result_.newest->restored_from) + " " : "") + "of " +
                     describe(copy));
  }
  return losses;
}

/// Any member can read a backup. All surveys must name the same one, and one with data also knows the settings and the spares.
std::string Examination::executor() const {
  const StateCopy& newest = *result_.newest;
  if (newest.kind == StateCopy::Kind::member || newest.kind == StateCopy::Kind::set_aside) return newest.holder;
  const auto rank = [&](const PeerAnswer& answer) {
    const bool sees_more = answer.report->backup_index > newest.index;  // each machine may have a backup of its own
    return std::tuple(!sees_more, !has_newest_history(answer.name), !has_name(survey_.listed, answer.name), answer.name);
  };
  const PeerAnswer* best = nullptr;
  for (const PeerAnswer& answer : survey_.answers) {
    if (!answer.report || answer.report->client_address.empty()) continue;
    if (best == nullptr || rank(answer) < rank(*best)) best = &answer;
  }
  return best == nullptr ? newest.holder : best->name;
}

void Examination::conclude(Step step, std::string problem, Names targets) {
  result_.step = step;
  result_.problem = std::move(problem);
  result_.targets = std::move(targets);
}

void Examination::without_copy() {
  Names silent;
  for (const PeerAnswer& answer : survey_.answers)
    if (!answer_of(answer.name)->failure.empty() && !has_name(silent, answer.name)) silent.push_back(answer.name);
  const std::string backup = survey_.backup_problem.empty() ? "" : "; " + survey_.backup_problem;
  if (!silent.empty())
    return conclude(Step::start, "no copy of the state was found, but no response from " + listing(silent) + backup, silent);
  conclude(
      Step::wait,
      "no member has data" + backup +
          (backup.empty() ? "" : "; mend that, or stop the members and restore what is left with conclave-restore --config FILE") +
          "; if you have a backup or a snapshot elsewhere, start the members with --restore-from");
}

void Examination::with_leader() {
  const auto known = voters();
  Names rivals, silent, refused, waiting;
  for (const PeerAnswer& answer : survey_.answers) {
    if (&answer != answer_of(answer.name)) continue;
    const StateCopy* data = data_of(answer.name);
    if (!answer.failure.empty()) {
      const bool is_expected = has_name(survey_.listed, answer.name) || has_name(survey_.members, answer.name) ||
                               std::ranges::count(known, answer.name, &PeerReport::Voter::name) != 0;
      if (is_expected) silent.push_back(answer.name);
    } else if (data != nullptr && !has_newest_history(answer.name)) {
      rivals.push_back(answer.name);
    } else if (answer.report && answer.report->empty) {
      const std::string& reason = answer.report->waits_for;
      const bool is_outdated = reason.starts_with(not_admitted) && has_name(survey_.vacant, answer.name);
      if (reason.starts_with(not_admitted) && !is_outdated) refused.push_back(answer.name);
      waiting.push_back(answer.name +
                        (is_outdated ? " was admitted, and joins within a minute" : " is waiting to start: " + reason));
    } else if (data == nullptr) {
      waiting.push_back(answer.name + " has joined, but has not received the state from the leader " + result_.leader + " yet");
    } else if (!data->serves) {
      waiting.push_back(answer.name + " runs, but does not hear from the leader " + result_.leader);
    }
  }
  // A restore has looked at no member. With the silent ones, the cluster that it came from may have a quorum and prevail.
  const auto has_later_writes = [&, &newest = *result_.newest](const std::string& name) {
    const StateCopy& data = *data_of(name);
    return !newest.recovered && !newest.parent.is_zero() && newest.parent == data.timeline && lacks_writes_of(newest, data);
  };
  if (const auto later = std::ranges::find_if(rivals, has_later_writes); later != rivals.end() && !silent.empty())
    return conclude(Step::start,
                    result_.leader + " leads a cluster that was restored from revision " +
                        to_string(result_.newest->restored_from) + ", but " + describe(*data_of(*later)) +
                        " has later writes; start " + listing(silent) +
                        " first, or if they are lost, stop the members whose state you do not want",
                    silent);
  if (!rivals.empty()) {
    result_.loses = listing(writes_given_up(), "; ");
    return conclude(Step::evict, result_.leader + " leads the cluster, but another history is on " + listing(rivals), rivals);
  }
  if (!refused.empty()) return conclude(Step::admit, listing(waiting, "; "), refused);
  if (!waiting.empty()) return conclude(Step::wait, listing(waiting, "; "));
  if (!silent.empty()) return conclude(Step::start, "a quorum serves, but no response from " + listing(silent), silent);
  if (survey_.backup_is_forked) advise_reclaim();
}

/// Every member serves the newest history, so a later timeline is that of a restore elsewhere. Over an earlier one only a recovered
/// cluster prevails: a restored one may itself be the drill.
void Examination::advise_reclaim() {
  const StateCopy& newest = *result_.newest;
  const auto& stored = survey_.stored;
  const auto own = std::ranges::find_if(
      stored, [&](const StateCopy& copy) { return copy.kind == StateCopy::Kind::backup && is_same_history(copy, newest); });
  if (own == stored.end()) return;
  Names losses;
  for (auto later = own + 1; later != stored.end(); ++later) losses.push_back("the writes of " + describe(*later));
  std::string problem =
      "another cluster has written to the backup as this one's successor, so a restore would refuse; if that one " +
      std::string("has replaced this one, stop this one instead of going on");
  if (losses.empty()) {
    if (!newest.recovered || own == stored.begin() || own[-1].timeline != newest.parent) return;
    losses.push_back("the writes after revision " + to_string(newest.restored_from) + " of " + describe(own[-1]));
    problem = "the cluster that this one has replaced went on writing to the backup, so a restore would refuse";
  }
  result_.loses = listing(losses, "; ");
  conclude(Step::reclaim, std::move(problem), {result_.leader});
}

void Examination::without_leader() {
  for (const StateCopy& copy : result_.copies) {
    if (copy.serves && is_same_history(copy, *result_.newest))
      return conclude(Step::wait, copy.holder + " has a leader that does not respond here; check the network between the members");
  }
  const VoterCensus voters = count_voters();
  const std::size_t present = voters.running.size() + voters.stopped.size();
  if (voters.running.size() > voters.half)
    return conclude(Step::wait,
                    "the running members form a quorum, but have elected no leader yet; check the network between them");
  if (present > voters.half)
    return conclude(Step::start, listing(voters.stopped) + " and the running members form a quorum", voters.stopped);
  if (present + voters.unknown.size() > voters.half)
    return conclude(Step::query,
                    "the cluster may still have a quorum, because a process that cannot be queried is at the address of " +
                        listing(voters.unknown) + "; correct the TLS settings, or stop that process");
  advise_recovery(voters);
}

void Examination::advise_recovery(const VoterCensus& voters) {
  const StateCopy& newest = *result_.newest;
  Names losses = writes_given_up();
  const bool gives_up_copy = !losses.empty();
  losses.insert(losses.begin(), "any write after that of " + describe(newest) + " which only lost disks had");
  for (const PeerAnswer& answer : survey_.answers)
    if (!answer_of(answer.name)->failure.empty() && !has_name(result_.unseen, answer.name)) result_.unseen.push_back(answer.name);
  for (const std::string& name : voters.silent)
    if (!has_name(result_.unseen, name)) result_.unseen.push_back(name);
  std::ranges::sort(result_.unseen);
  std::string problem = "the cluster has no quorum: " + std::to_string(voters.running.size() + voters.stopped.size()) +
                        " of its voters respond with its data, and it needs " + std::to_string(voters.half + 1);
  if (!result_.unseen.empty()) {
    losses.push_back("any later write on " + listing(result_.unseen) + ", which did not respond");
    problem += "; if you can start " + listing(result_.unseen) + ", do that first";
  }
  if (!survey_.backup_problem.empty() && !mutants::trust_spoilt_backup) {
    losses.push_back("any later write in the backup: " + survey_.backup_problem);
    result_.unseen.emplace_back(the_backup);
    problem += "; the backup may hold later writes, so look at it first, and mend it if you can";
  }
  const bool could_split = voters.running.size() + voters.unknown.size() + voters.silent.size() > voters.half;
  result_.election_timeouts = could_split ? silence_long : silence_short;
  result_.is_certain = result_.unseen.empty() && !gives_up_copy;
  result_.loses = listing(losses, "; ");
  conclude(Step::recover, std::move(problem), {executor()});
}

Diagnosis Examination::run() && {
  for (StateCopy& copy : copies_in(survey_.answers))
    if (std::ranges::count(result_.copies, copy) == 0) result_.copies.push_back(std::move(copy));
  if (result_.copies.empty() || !mutants::ignore_backup)
    result_.copies.insert(result_.copies.end(), survey_.stored.begin(), survey_.stored.end());
  const StateCopy* newest = newest_copy(result_.copies);
  if (newest == nullptr) {
    without_copy();
    return std::move(result_);
  }
  result_.newest = *newest;
  for (const PeerAnswer& answer : survey_.answers)
    if (answer.report && answer.report->leads && has_newest_history(answer.name)) result_.leader = answer.name;
  result_.leader.empty() ? without_leader() : with_leader();
  for (const PeerAnswer& answer : survey_.answers) {
    if (result_.step != Step::none && answer.report && !answer.report->empty && !answer.report->obstacle.empty())
      result_.problem += "; also, " + answer.name + " says: " + answer.report->obstacle;
  }
  return std::move(result_);
}

}  // namespace

Diagnosis diagnose(const Survey& survey) { return Examination(survey).run(); }

std::string growth_of_backup(const StateCopy& history, std::span<const StateCopy> earlier, std::span<const StateCopy> later) {
  for (const StateCopy& copy : later) {
    const auto before = std::ranges::find(earlier, copy.place, &StateCopy::place);
    if (copy.kind == StateCopy::Kind::backup && is_same_history(copy, history) && before != earlier.end() &&
        copy.index > before->index)
      return name_of(copy) + " is still growing, so its cluster has a quorum; check --members, --backup-to and the network";
  }
  return {};
}

RecoveryVerdict judge_recovery(const Survey& survey, const Diagnosis& diagnosis, const std::string& self,
                               const RecoveryOrder& order) {
  using Kind = RecoveryVerdict::Kind;
  using Origin = RecoveryOrder::Origin;
  // Each announces its recovery before it surveys, so of two that reach each other at least one sees the other.
  for (const PeerAnswer& answer : survey.answers)
    if (answer.name != self && answer.report && answer.report->recovering)
      return {Kind::refuse, answer.name + " is recovering or restoring the cluster already"};
  if (!diagnosis.leader.empty()) return {Kind::refuse, diagnosis.leader + " leads the cluster"};
  if (diagnosis.step == Diagnosis::Step::query && order.origin == Origin::flag) return {Kind::wait, diagnosis.problem};
  if (diagnosis.step != Diagnosis::Step::recover) return {Kind::refuse, diagnosis.problem};
  CONCLAVE_ASSERT(diagnosis.newest.has_value());
  const StateCopy& newest = *diagnosis.newest;
  const StateCopy* source = nullptr;
  for (const StateCopy& copy : diagnosis.copies) {
    const bool will_do = copy.holder == self && is_same_history(copy, newest) && !lacks_writes_of(copy, newest);
    if (will_do && (source == nullptr || copy.kind < source->kind)) source = &copy;
  }
  if (source == nullptr) {
    const auto own = std::ranges::find(diagnosis.copies, self, &StateCopy::holder);
    return {Kind::refuse, describe(newest) + " has a newer log" + (own == diagnosis.copies.end() ? "" : " than " + describe(*own)) +
                              "; recover from " + newest.holder + " instead"};
  }
  if (order.origin == Origin::flag && has_name(diagnosis.unseen, the_backup))
    return {Kind::wait, "the backup may be newer than " + describe(*source) + ": " + survey.backup_problem +
                            "; `conclavectl recover` can go on without it"};
  if (order.origin == Origin::deadline && !diagnosis.is_certain) return {Kind::refuse, "it would give up " + diagnosis.loses};
  for (const std::string& name : diagnosis.unseen)
    if (order.origin == Origin::command && !has_name(order.accepted, name)) return {Kind::refuse, name + " no longer responds"};
  return {Kind::proceed, "the cluster has no quorum", *source};
}

}  // namespace conclave::lifecycle
