#include "conclave/doctor/diagnosis.hpp"

#include <algorithm>
#include <tuple>

#include "conclave/base/assert.hpp"
#include "conclave/evidence/judge.hpp"
#include "conclave/evidence/newest_copy.hpp"
#include "mutants.hpp"

namespace conclave::doctor {
namespace {

using evidence::lacks_writes_of;
using evidence::shows_replaced;
using std::ranges::contains;

/// Members that restart together must have time to find each other.
constexpr int silence_short = 5;
/// If the silent members could go on by themselves, a mistake leaves two clusters. Names can be stale for 30 s.
constexpr int silence_long = 45;

/// Whether `kept` descends from all of `other`, by way of timelines that are among `copies`.
bool inherits_all_of(const StateCopy& kept, const StateCopy& other, const std::vector<StateCopy>& copies) {
  const StateCopy* ancestor = &kept;
  for (std::size_t depth = 0; depth < copies.size(); ++depth) {
    if (is_child_of(*ancestor, other)) return !lacks_writes_of(*ancestor, other);
    const auto parent = std::ranges::find_if(
        copies, [&](const StateCopy& copy) { return copy.history.has_parent() && is_child_of(*ancestor, copy); });
    if (parent == copies.end()) return false;
    ancestor = &*parent;
  }
  return false;
}

/// The voters of one history, by what is known of them. Those that respond without its data, or with a lost log, are in no list.
struct VoterCensus {
  std::size_t half = 0;
  Names running{};
  Names stopped{};  // they have the data, but have closed it
  std::vector<finding::Unqueryable> unknown{};
  Names silent{};
  bool are_behind_commit = false;  // a quorum has data, but none of it may lead
};

struct DrillSuspicion {
  Finding finding;
  bool forbids_recovery = false;
};

class Examination {
 public:
  explicit Examination(const Survey& survey) : survey_(survey) {}
  Diagnosis run() &&;

 private:
  using Step = Diagnosis::Step;
  using Why = finding::NotServing::Why;

  [[nodiscard]] const StateCopy& newest() const { return result_.newest.value(); }
  [[nodiscard]] const PeerAnswer& caller() const { return survey_.answers.back(); }
  [[nodiscard]] const PeerReport& leader() const { return answer_of(result_.leader)->report.value(); }
  [[nodiscard]] const PeerAnswer* answer_of(const std::string& name) const;
  [[nodiscard]] const StateCopy* data_of(const std::string& name) const;
  [[nodiscard]] bool has_newest_history(const std::string& name) const;
  [[nodiscard]] std::vector<PeerReport::Voter> voters() const;
  [[nodiscard]] VoterCensus count_voters() const;
  [[nodiscard]] std::vector<Loss> writes_given_up(const StateCopy& kept) const;
  [[nodiscard]] Names silent_members() const;
  [[nodiscard]] bool is_replaced() const;
  [[nodiscard]] const StateCopy* newest_of(HistoryId history) const;
  [[nodiscard]] std::optional<Why> why_not_serving(const PeerAnswer& answer) const;
  [[nodiscard]] std::optional<DrillSuspicion> suspect_drill() const;
  [[nodiscard]] std::string executor() const;
  [[nodiscard]] bool knows_members() const;
  [[nodiscard]] bool is_expected(const std::string& name) const;
  void conclude(Step step, std::vector<Finding> findings, Names targets = {});
  void gather_copies();
  void examine();
  void without_copy();
  void with_leader();
  void advise_start(const Names& silent);
  void advise_growth();
  void advise_reclaim();
  void without_leader();
  void advise_recovery(const VoterCensus& voters);
  void protect_restore();
  void protect_from_stranger();
  void offer_choices();

  const Survey& survey_;
  Diagnosis result_;
};

const PeerAnswer* Examination::answer_of(const std::string& name) const {
  const PeerAnswer* found = nullptr;
  for (const PeerAnswer& answer : survey_.answers)  // a member that has moved is probed at both addresses
    if (answer.name == name && (found == nullptr || !found->report)) found = &answer;
  return found;
}

const StateCopy* Examination::data_of(const std::string& name) const {
  const auto found = std::ranges::find_if(
      result_.copies, [&](const StateCopy& copy) { return copy.kind == StateCopy::Kind::member && copy.holder == name; });
  return found == result_.copies.end() ? nullptr : &*found;
}

bool Examination::has_newest_history(const std::string& name) const {
  const StateCopy* data = data_of(name);
  return data != nullptr && is_same_history(*data, newest());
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
  Index known_commit;  // as the members saw it when they started
  for (const PeerAnswer& answer : survey_.answers)
    if (answer.report && has_newest_history(answer.name)) known_commit = std::max(known_commit, answer.report->backup_index);
  bool can_lead = false;
  for (const PeerReport::Voter& voter : all) {
    const PeerAnswer* answer = answer_of(voter.name);
    if (answer != nullptr && answer->may_run()) {
      census.unknown.push_back({voter.name, answer->report.error().text});
    } else if (answer == nullptr || !answer->report) {
      census.silent.push_back(voter.name);
    } else if (answer->report->log_lost) {
      continue;
    } else if (const Incarnation directory = answer->report->incarnation; has_newest_history(voter.name)) {
      // Another directory than the membership names does not have that voter's vote, be it a newer or an outdated one.
      const bool is_known = !voter.incarnation.is_zero() && !directory.is_zero() && directory != evidence::unknown_incarnation;
      if (!is_known || voter.incarnation == directory)
        (data_of(voter.name)->open ? census.running : census.stopped).push_back(voter.name);
      can_lead = can_lead || data_of(voter.name)->index >= known_commit;
    } else if (newest().open && data_of(voter.name) == nullptr && !voter.incarnation.is_zero() && voter.incarnation == directory) {
      census.running.push_back(voter.name);  // a first member that is about to get the state
    }
  }
  census.are_behind_commit = !can_lead && !known_commit.is_zero() && census.running.size() + census.stopped.size() > census.half;
  return census;
}

/// What members and the backup hold of other histories. Set-aside data and earlier timelines of the backup were given up before.
std::vector<Loss> Examination::writes_given_up(const StateCopy& kept) const {
  std::vector<Loss> losses;
  for (const StateCopy& copy : result_.copies) {
    const bool is_current_backup = result_.leader.empty() && copy.kind == StateCopy::Kind::backup && copy == survey_.stored.back();
    if ((copy.kind == StateCopy::Kind::member || is_current_backup) && lacks_writes_of(kept, copy) &&
        !inherits_all_of(kept, copy, result_.copies))
      losses.emplace_back(loss::OfCopy{kept, copy});
  }
  return losses;
}

Names Examination::silent_members() const {
  Names silent;
  for (const PeerAnswer& answer : survey_.answers)
    if (!answer_of(answer.name)->report && !contains(silent, answer.name)) silent.push_back(answer.name);
  return silent;
}

/// Then the newest copy can go on only through another recovery.
bool Examination::is_replaced() const {
  return std::ranges::any_of(result_.copies, [&](const StateCopy& copy) {
    const bool only_backup_says =
        copy.kind == StateCopy::Kind::backup || (copy.successor_is_unconfirmed && is_same_history(copy, newest()));
    return shows_replaced(copy, newest()) && (!only_backup_says || result_.leader.empty());
  });
}

const StateCopy* Examination::newest_of(HistoryId history) const {
  std::vector<StateCopy> copies = result_.copies;
  std::erase_if(copies, [&](const StateCopy& copy) { return !is_same_history(copy.history, history); });
  const StateCopy* const found = evidence::newest_copy(copies);
  return found == nullptr ? nullptr : &*std::ranges::find(result_.copies, *found);
}

/// Any member can read a backup. All surveys must name the same one, and one with data also knows the settings and the spares.
std::string Examination::executor() const {
  if (newest().kind == StateCopy::Kind::member || newest().kind == StateCopy::Kind::set_aside) return newest().holder;
  const auto rank = [&](const PeerAnswer& answer) {
    const bool sees_more = answer.report->backup_index > newest().index;  // each machine may have a backup of its own
    return std::tuple(!sees_more, !has_newest_history(answer.name), !contains(survey_.listed, answer.name), answer.name);
  };
  const PeerAnswer* best = nullptr;
  for (const PeerAnswer& answer : survey_.answers) {
    if (!answer.report || answer.report->client_address.empty() || answer.report->state == MemberState::damaged) continue;
    if (best == nullptr || rank(answer) < rank(*best)) best = &answer;
  }
  return best == nullptr ? newest().holder : best->name;
}

void Examination::conclude(Step step, std::vector<Finding> findings, Names targets) {
  CONCLAVE_ASSERT(!findings.empty() && (step >= Step::start) == !targets.empty());
  result_.step = step;
  result_.findings = std::move(findings);
  result_.targets = std::move(targets);
}

void Examination::without_copy() {
  if (survey_.keep) return conclude(Step::wait, {finding::NoChosenCopy{}});
  const Names silent = silent_members();
  if (!silent.empty()) return conclude(Step::start, {finding::NoCopyInReach{silent, survey_.backup_problem}}, silent);
  const auto agrees = [](const PeerAnswer& answer) {
    return answer.report && (answer.report->state == MemberState::empty || runs_engine(answer.report->state));
  };
  if (std::ranges::all_of(survey_.answers, agrees))
    return conclude(Step::wait, {finding::Bootstrapping{caller().report->waits_for}});
  conclude(Step::wait, {finding::NoData{survey_.backup_problem}});
}

/// For a member that responds beside a leader, and has no other history. Nothing: it serves.
std::optional<Examination::Why> Examination::why_not_serving(const PeerAnswer& answer) const {
  const peering::PeerResponse& report = answer.report.value();
  const StateCopy* data = data_of(answer.name);
  if (report.state == MemberState::not_admitted && contains(survey_.vacant, answer.name)) return Why::admitted;
  if (report.starting) return Why::starting;
  if (const StateCopy* const told = data_in(answer); told != nullptr && told->knows_successor() && !told->successor_is_unconfirmed)
    return Why::stopped_for_drill;
  // A member that surveys the cluster itself may have missed its removal.
  const bool is_outsider = &answer == &caller() ? !leader().asker_listed : knows_members() && !is_expected(answer.name);
  // Its former peers may all have given up their data too, and the leader calls only its own members.
  if (report.state == MemberState::blocked && is_outsider && leader().declared.empty()) return Why::stranded;
  if (!runs_engine(report.state)) return Why::waiting;
  if ((data == nullptr || !data->serves) && is_outsider) return Why::no_member;
  if (data != nullptr) return data->serves ? std::nullopt : std::optional(Why::lacks_leader);
  const bool has_other_directory = std::ranges::any_of(voters(), [&](const PeerReport::Voter& voter) {
    return voter.name == answer.name && !voter.incarnation.is_zero() && voter.incarnation != report.incarnation;
  });
  const bool has_other_cluster = !report.history.cluster.is_zero() && report.history.cluster != newest().history.cluster;
  return has_other_directory || has_other_cluster ? Why::lost_data : Why::lacks_state;
}

bool Examination::knows_members() const { return !survey_.members.empty() && has_newest_history(caller().name); }

/// Whether the leader's cluster counts on this member. Start options do not say, because they outlive a removal.
bool Examination::is_expected(const std::string& name) const {
  return contains(knows_members() ? survey_.members : survey_.listed, name) || leader().declares(name) ||
         contains(voters(), name, &PeerReport::Voter::name);
}

void Examination::with_leader() {
  if (is_replaced()) return conclude(Step::wait, {finding::LeaderIsReplaced{}});
  Names rivals, silent, refused;
  std::vector<Finding> waiting;
  for (const PeerAnswer& answer : survey_.answers) {
    if (&answer != answer_of(answer.name)) continue;
    if (!answer.report) {
      (is_expected(answer.name) ? silent : result_.retired).push_back(answer.name);
    } else if (data_of(answer.name) != nullptr && !has_newest_history(answer.name)) {
      rivals.push_back(answer.name);
    } else if (const auto why = why_not_serving(answer)) {
      waiting.emplace_back(finding::NotServing{answer.name, *why, answer.report->waits_for});
      if (answer.report->state == MemberState::not_admitted && why != Why::admitted) refused.push_back(answer.name);
    }
  }
  if (!rivals.empty()) {
    result_.losses = writes_given_up(newest());
    return conclude(Step::evict, {finding::OtherHistoryBesideLeader{rivals}}, rivals);
  }
  if (!waiting.empty()) return conclude(refused.empty() ? Step::wait : Step::admit, std::move(waiting), refused);
  if (!silent.empty()) return advise_start(silent);
  if (survey_.backup_is_forked) advise_reclaim();
  if (result_.step == Step::none) advise_growth();
}

/// Starting does not help a member that runs already.
void Examination::advise_start(const Names& silent) {
  const bool is_any_impaired = std::ranges::any_of(
      survey_.answers, [](const PeerAnswer& answer) { return answer.report && answer.report->state == MemberState::impaired; });
  std::vector<Finding> findings{finding::Silent{silent, is_any_impaired}};
  Names stopped;
  for (const std::string& name : silent) {
    const PeerAnswer& answer = *answer_of(name);
    if (answer.may_run()) {
      findings.emplace_back(finding::Unqueryable{name, answer.report.error().text});
    } else {
      stopped.push_back(name);
    }
  }
  conclude(stopped.empty() ? Step::wait : Step::start, std::move(findings), stopped);
}

/// A recovery leaves the silent members out of the membership. They join when they start, or new machines take their places.
void Examination::advise_growth() {
  if (!knows_members() || !leader().declared.empty() || survey_.voters >= survey_.former_voters) return;
  result_.missing_voters = survey_.former_voters - survey_.voters;
  Names stopped = result_.retired;
  std::erase_if(stopped, [&](const std::string& name) { return answer_of(name)->may_run(); });
  std::erase_if(result_.retired, [&](const std::string& name) { return contains(stopped, name); });
  conclude(stopped.empty() ? Step::none : Step::start, {finding::FewVoters{survey_.voters, survey_.former_voters, stopped}},
           stopped);
}

/// Every member serves the newest history, so a later timeline is that of a restore elsewhere. Over an earlier one only a recovered
/// cluster prevails: a restored one may itself be the drill.
void Examination::advise_reclaim() {
  const auto& stored = survey_.stored;
  const auto own = std::ranges::find_if(
      stored, [&](const StateCopy& copy) { return copy.kind == StateCopy::Kind::backup && is_same_history(copy, newest()); });
  if (own == stored.end()) return;
  std::vector<Loss>& losses = result_.losses;
  for (auto later = own + 1; later != stored.end(); ++later) losses.emplace_back(loss::OfCopy{newest(), *later});
  if (!losses.empty()) return conclude(Step::reclaim, {finding::BackupTakenOver{}}, {result_.leader});
  const History& history = newest().history;
  if (!history.is_recovered() || own == stored.begin() || own[-1].history.timeline != history.fork().parent.timeline) return;
  for (auto earlier = stored.begin(); earlier + 1 != own; ++earlier)
    if (is_child_of(earlier[1], *earlier) && lacks_writes_of(earlier[1], *earlier))
      losses.emplace_back(loss::OfCopy{earlier[1], *earlier});
  if (lacks_writes_of(newest(), own[-1])) losses.emplace_back(loss::OfCopy{newest(), own[-1]});
  conclude(Step::reclaim, {finding::BackupOverrun{}}, {result_.leader});
}

void Examination::without_leader() {
  for (const StateCopy& copy : result_.copies)
    if (copy.serves && is_same_history(copy, newest())) return conclude(Step::wait, {finding::LeaderOutOfReach{copy.holder}});
  for (const PeerAnswer& answer : survey_.answers) {
    if (answer.report && answer.report->state == MemberState::closed && data_in(answer) == nullptr)
      return conclude(Step::wait, {finding::UnreadData{answer.name}});
  }
  const VoterCensus voters = count_voters();
  const std::size_t present = voters.are_behind_commit ? 0 : voters.running.size() + (is_replaced() ? 0 : voters.stopped.size());
  if (present != 0 && voters.running.size() > voters.half) return conclude(Step::wait, {finding::Electing{}});
  if (present > voters.half) return conclude(Step::start, {finding::QuorumIsStopped{voters.stopped}}, voters.stopped);
  if (present + voters.unknown.size() > voters.half) return conclude(Step::query, {finding::MayHaveQuorum{voters.unknown}});
  if (const Names silent = silent_members(); is_replaced() && !silent.empty() && !survey_.keep)
    return conclude(Step::start, {finding::SuccessorMayBeSilent{silent}}, silent);
  // No recovery takes place beside a cluster that serves.
  Names rivals;
  for (const StateCopy& copy : result_.copies) {
    const auto serves_it = [&](const StateCopy& other) { return other.serves && is_same_history(copy, other); };
    if (copy.kind == StateCopy::Kind::member && std::ranges::any_of(result_.copies, serves_it)) rivals.push_back(copy.holder);
  }
  if (rivals.empty()) return advise_recovery(voters);
  result_.losses = writes_given_up(newest());
  conclude(Step::evict, {finding::OtherHistoryServes{rivals}}, rivals);
}

/// Whether the newest copy may be the backup of a test cluster.
std::optional<DrillSuspicion> Examination::suspect_drill() const {
  using Standing = StateCopy::Standing;
  if (newest().kind != StateCopy::Kind::backup) return std::nullopt;
  std::optional<std::string> survivor;
  for (const StateCopy& copy : result_.copies) {
    if (copy.kind != StateCopy::Kind::member) continue;
    if (is_same_history(copy, newest())) return std::nullopt;
    survivor = copy.holder;
  }
  if (contains(result_.copies, Standing::disputed, &StateCopy::standing) && newest().standing != Standing::current)
    return DrillSuspicion{finding::BackupIsDisputed{survey_.backup_problem}, true};

  // A drill that began while production was down leaves no overlap. Only its machines tell it from a real restore.
  const auto is_reached = [&](const ListedMember& member) { return contains(survey_.reached, member); };
  const bool has_predecessor = contains(survey_.stored, Standing::superseded, &StateCopy::standing);
  if (newest().history.is_recovered() || !has_predecessor || survey_.recorded.empty() ||
      std::ranges::any_of(survey_.recorded, is_reached))
    return std::nullopt;
  return DrillSuspicion{finding::BackupMayBeDrill{survey_.recorded.front(), survivor}, survivor.has_value()};
}

void Examination::advise_recovery(const VoterCensus& voters) {
  const std::optional<DrillSuspicion> drill = suspect_drill();
  if (drill && drill->forbids_recovery) return conclude(Step::wait, {drill->finding});
  const bool is_from_backup = newest().kind == StateCopy::Kind::backup;
  if (is_from_backup && !survey_.backup_moved_to.empty())
    return conclude(Step::wait, {finding::BackupMoved{survey_.backup_moved_to}});
  Names& unseen = result_.unseen = silent_members();
  for (const std::string& name : voters.silent)
    if (!contains(unseen, name)) unseen.push_back(name);
  std::vector<ListedMember> silent;
  for (const std::string& name : unseen) silent.push_back({name, {}});
  bool could_split =
      (voters.are_behind_commit ? 0 : voters.running.size()) + voters.unknown.size() + voters.silent.size() > voters.half;
  for (const ListedMember& member : survey_.recorded) {
    // The caller may be a clone of the member at its recorded address.
    const bool has_moved = has_newest_history(member.name) && member.name != caller().name;
    if (contains(survey_.reached, member) || has_moved) continue;
    // A namesake at another address says nothing of the member, and a backup does not say who votes.
    could_split = could_split || !contains(unseen, member.name) || (is_from_backup && !contains(voters.silent, member.name));
    if (contains(unseen, member.name)) continue;
    unseen.push_back(member.name);
    silent.push_back(member);
  }
  std::ranges::sort(unseen);
  std::ranges::sort(silent, {}, &ListedMember::name);
  // Options may still name a retired member. It stays among the unseen, because it could also have joined after the newest copy.
  std::vector<ListedMember> startable = silent;
  std::erase_if(startable, [&](const ListedMember& member) {
    return !survey_.recorded.empty() && !contains(survey_.recorded, member.name, &ListedMember::name);
  });

  std::vector<Finding> findings{is_replaced() ? Finding(finding::Replaced{})
                                : voters.are_behind_commit
                                    ? Finding(finding::BehindCommit{})
                                    : finding::NoQuorum{voters.half + 1, voters.running.size() + voters.stopped.size()}};
  const bool has_not_served =
      newest().history.timeline.is_zero() && std::holds_alternative<origin::Restored>(newest().history.origin);
  if (!startable.empty()) findings.emplace_back(finding::StartFirst{startable, has_not_served});
  std::vector<Loss>& losses = result_.losses = writes_given_up(newest());
  if (is_replaced()) losses.emplace_back(loss::OfSuccessor{});
  if (!silent.empty()) losses.emplace_back(loss::OnSilent{silent});
  for (const PeerAnswer& answer : survey_.answers) {
    if (answer.report && answer.report->state == MemberState::damaged) losses.emplace_back(loss::OnDamaged{answer.name});
    if (answer.report && answer.report->log_lost) losses.emplace_back(loss::OnRolledBack{answer.name});
  }
  if (!survey_.backup_problem.empty() && !mutants::trust_spoilt_backup) {
    losses.emplace_back(loss::InBackup{survey_.backup_problem});
    unseen.emplace_back(the_backup);
    findings.emplace_back(finding::BackupMayBeNewer{});
  }
  if (drill) findings.push_back(drill->finding);
  const bool names_no_members = newest().kind != StateCopy::Kind::member && survey_.recorded.empty() && !mutants::ask_only_listed;
  result_.needs_operator = !losses.empty() || names_no_members;
  // An even number above two tolerates no more failures than one less, and is usually a replacement that was under way.
  const std::size_t count = std::max(this->voters().size(), survey_.former_voters);
  result_.voters = static_cast<std::uint32_t>(count > 2 && count % 2 == 0 ? count - 1 : count);
  result_.election_timeouts = could_split ? silence_long : silence_short;
  conclude(Step::recover, std::move(findings), {executor()});
}

/// Nothing shows whether a restore was meant, so only an operator may undo one.
void Examination::protect_restore() {
  if (result_.step != Step::evict && result_.step != Step::recover) return;
  const auto restored = std::ranges::find_if(result_.copies, [&](const StateCopy& copy) {
    const History& history = copy.history;
    if (copy.kind != StateCopy::Kind::member || !history.has_parent()) return false;
    if (shows_replaced(newest(), copy) && (history.is_recovered() || is_same_family(history.timeline, newest().history.timeline)))
      return false;
    const Relation relation = relate(history, newest().history);
    return relation == Relation::descendant || relation == Relation::rival;
  });
  if (restored == result_.copies.end()) return;
  result_.losses.clear();
  conclude(Step::choose, {finding::RestoredBeside{*restored}});
}

/// That an unrelated cluster serves on the machines of its peers says nothing against the data of the member that was asked.
void Examination::protect_from_stranger() {
  const StateCopy* const own = data_of(caller().name);
  if (result_.step != Step::evict || result_.leader.empty() || own == nullptr || own->knows_successor()) return;
  if (relate(own->history, newest().history) != Relation::unrelated || leader().asker_listed) return;
  result_.losses.clear();
  conclude(Step::choose, {finding::StrangerLeads{*own}});
}

void Examination::offer_choices() {
  const bool has_default = result_.step != Step::choose;
  std::vector<const StateCopy*> offered;
  for (const StateCopy& copy : result_.copies) {
    const StateCopy* const kept = newest_of(copy.history);
    if (copy.kind != StateCopy::Kind::member || contains(offered, kept)) continue;
    const bool is_newest = is_same_history(copy, newest());
    if (has_default && (is_newest ? result_.step != Step::start || !is_replaced() : !lacks_writes_of(newest(), copy))) continue;
    offered.push_back(kept);
    std::vector<Loss> losses = writes_given_up(*kept);
    if (is_newest && has_default) losses.emplace_back(loss::OfSuccessor{});
    result_.choices.push_back({copy.holder, std::move(losses)});
  }
}

void Examination::gather_copies() {
  for (StateCopy& copy : copies_in(survey_.answers))
    if (!contains(result_.copies, copy)) result_.copies.push_back(std::move(copy));
  for (const PeerAnswer& leading : survey_.answers) {
    if (data_in(leading) == nullptr || !leading.leads()) continue;
    std::vector<ListedMember> members;
    for (const PeerReport::Voter& voter : leading.report->voters) members.push_back({voter.name, voter.peer_address});
    for (const PeerAnswer& peer : survey_.answers) evidence::discount_hearsay(result_.copies, peer, *data_in(leading), members);
  }
  if (result_.copies.empty() || !mutants::ignore_backup) result_.copies.append_range(survey_.stored);
  if (const StateCopy* found = survey_.keep ? newest_of(*survey_.keep) : evidence::newest_copy(result_.copies))
    result_.newest = *found;
}

void Examination::examine() {
  Names starting;
  for (const PeerAnswer& answer : survey_.answers) {
    if (result_.newest && answer.leads() && has_newest_history(answer.name)) result_.leader = answer.name;
    if (answer.report && answer.report->starting && !contains(starting, answer.name)) starting.push_back(answer.name);
  }
  // A member that is starting may have the newest copy, or complete a quorum.
  if (result_.leader.empty() && !starting.empty()) return conclude(Step::wait, {finding::Starting{starting}});
  // So may one whose release is too old, and it does not say.
  const auto old = std::ranges::find_if(survey_.answers, &PeerAnswer::is_too_old);
  if (result_.leader.empty() && old != survey_.answers.end())
    return conclude(Step::query, {finding::TooOld{old->report.error().text}});
  if (!result_.newest) return without_copy();
  result_.leader.empty() ? without_leader() : with_leader();
  if (!survey_.keep) {
    protect_restore();
    protect_from_stranger();
    offer_choices();
  }
  for (const PeerAnswer& answer : survey_.answers) {
    if (result_.step != Step::none && answer.report && answer.report->state == MemberState::impaired)
      result_.findings.emplace_back(finding::Impaired{answer.name, answer.report->obstacle});
  }
}

Diagnosis Examination::run() && {
  CONCLAVE_ASSERT(!survey_.answers.empty());
  gather_copies();
  examine();
  CONCLAVE_ASSERT(!is_for_recover(result_.step) || result_.newest.has_value());
  CONCLAVE_ASSERT(result_.step != Step::recover || result_.leader.empty());
  return std::move(result_);
}

}  // namespace

Diagnosis diagnose(const Survey& survey) { return Examination(survey).run(); }

}  // namespace conclave::doctor
