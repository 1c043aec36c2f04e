#include "conclave/lifecycle_core/diagnosis.hpp"

#include <algorithm>
#include <tuple>

#include "conclave/lifecycle_core/backup_choice.hpp"
#include "conclave/lifecycle_core/identity.hpp"
#include "conclave/lifecycle_core/who_serves.hpp"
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

/// Whether `kept` descends from all of `other`, by way of timelines that are among `copies`.
bool inherits_all_of(const StateCopy& kept, const StateCopy& other, const std::vector<StateCopy>& copies) {
  const StateCopy* ancestor = &kept;
  for (std::size_t depth = 0; depth < copies.size(); ++depth) {
    if (is_child_of(*ancestor, other)) return !lacks_writes_of(*ancestor, other);
    const auto parent =
        std::ranges::find_if(copies, [&](const StateCopy& copy) { return !copy.parent.is_zero() && is_child_of(*ancestor, copy); });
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
  Names unknown{};  // with the reason
  Names silent{};
  bool are_behind_backup = false;  // a quorum has data, but none of it may lead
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
  [[nodiscard]] Names writes_given_up(const StateCopy& kept) const;
  [[nodiscard]] Names silent_members() const;
  [[nodiscard]] bool is_replaced() const;
  [[nodiscard]] const StateCopy* newest_of(const Lineage& history) const;
  [[nodiscard]] std::string why_not_serving(const PeerAnswer& answer) const;
  [[nodiscard]] std::string executor() const;
  void conclude(Step step, std::string problem, Names targets = {});
  [[nodiscard]] bool knows_members() const;
  [[nodiscard]] bool is_expected(const std::string& name) const;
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
  Index backup_end;  // as the members saw it when they started
  for (const PeerAnswer& answer : survey_.answers)
    if (answer.report && has_newest_history(answer.name)) backup_end = std::max(backup_end, answer.report->backup_index);
  bool can_lead = false;
  for (const PeerReport::Voter& voter : all) {
    const PeerAnswer* answer = answer_of(voter.name);
    if (answer != nullptr && answer->report && answer->report->log_lost) continue;
    if (answer == nullptr || !answer->failure.empty()) {
      const bool may_run = answer != nullptr && answer->may_run;
      (may_run ? census.unknown : census.silent).push_back(voter.name + (may_run ? " (" + answer->failure + ")" : ""));
    } else if (has_newest_history(voter.name)) {
      // Another directory than the membership names does not have that voter's vote, be it a newer or an outdated one.
      const bool is_known =
          !voter.incarnation.is_zero() && !answer->incarnation.is_zero() && answer->incarnation != unknown_incarnation;
      if (!is_known || voter.incarnation == answer->incarnation)
        (data_of(voter.name)->open ? census.running : census.stopped).push_back(voter.name);
      can_lead = can_lead || data_of(voter.name)->index >= backup_end;
    } else if (result_.newest->open && data_of(voter.name) == nullptr && !voter.incarnation.is_zero() &&
               voter.incarnation == answer->incarnation) {
      census.running.push_back(voter.name);  // a first member that is about to get the state
    }
  }
  census.are_behind_backup = !can_lead && !backup_end.is_zero() && census.running.size() + census.stopped.size() > census.half;
  return census;
}

/// What members and the backup hold of other histories. Set-aside data and earlier timelines of the backup were given up before.
Names Examination::writes_given_up(const StateCopy& kept) const {
  Names losses;
  for (const StateCopy& copy : result_.copies) {
    const bool is_current_backup = result_.leader.empty() && copy.kind == StateCopy::Kind::backup && copy == survey_.stored.back();
    if ((copy.kind == StateCopy::Kind::member || is_current_backup) && lacks_writes_of(kept, copy) &&
        !inherits_all_of(kept, copy, result_.copies))
      losses.push_back(describe_loss(kept, copy));
  }
  return losses;
}

Names Examination::silent_members() const {
  Names silent;
  for (const PeerAnswer& answer : survey_.answers)
    if (!answer_of(answer.name)->failure.empty() && !has_name(silent, answer.name)) silent.push_back(answer.name);
  return silent;
}

/// Then the newest copy can go on only through another recovery.
bool Examination::is_replaced() const {
  return std::ranges::any_of(result_.copies, [&](const StateCopy& copy) {
    const bool only_backup_says =
        copy.kind == StateCopy::Kind::backup || (copy.successor_is_unconfirmed && is_same_history(copy, *result_.newest));
    return shows_replaced(copy, *result_.newest) && (!only_backup_says || result_.leader.empty());
  });
}

const StateCopy* Examination::newest_of(const Lineage& history) const {
  std::vector<StateCopy> copies = result_.copies;
  std::erase_if(copies, [&](const StateCopy& copy) {
    return !is_same_history(copy, {.cluster = history.cluster, .timeline = history.timeline});
  });
  const StateCopy* const newest = newest_copy(copies);
  return newest == nullptr ? nullptr : &*std::ranges::find(result_.copies, *newest);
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
    if (!answer.report || answer.report->client_address.empty() || answer.report->state == MemberState::damaged) continue;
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
  if (!survey_.keep.cluster.is_zero()) return conclude(Step::wait, "no copy of the chosen history was found");
  const Names silent = silent_members();
  const std::string backup = survey_.backup_problem.empty() ? "" : "; " + survey_.backup_problem;
  if (!silent.empty())
    return conclude(Step::start, "no copy of the state was found, but no response from " + listing(silent) + backup, silent);
  const auto agrees = [](const PeerAnswer& answer) {
    return answer.report && (answer.report->state == MemberState::empty || runs_engine(answer.report->state));
  };
  if (std::ranges::all_of(survey_.answers, agrees)) {
    const std::string& reason = survey_.answers.back().report->waits_for;
    return conclude(Step::wait,
                    "no member has data yet: " + (reason.empty() ? "the members are bootstrapping a new cluster" : reason));
  }
  conclude(
      Step::wait,
      "no member has data" + backup +
          (backup.empty() ? "" : "; mend that, or stop the members and restore what is left with conclave-restore --config FILE") +
          "; if you have a backup or a snapshot elsewhere, start the members with --restore-from");
}

/// For a member that responds beside a leader, and has no other history. Empty: it serves.
std::string Examination::why_not_serving(const PeerAnswer& answer) const {
  const MemberState state = answer.report->state;
  const StateCopy* data = data_of(answer.name);
  if (state == MemberState::not_admitted && has_name(survey_.vacant, answer.name))
    return " was admitted, and joins within a minute";
  if (answer.report->starting) return " is starting";
  if (const StateCopy* const told = data_in(answer);
      told != nullptr && !told->successor_revision.is_zero() && !told->successor_is_unconfirmed)
    return " has stopped for another cluster on retired machines; stop it, empty its data directory, and if it is a member, run "
           "`conclavectl member replace " +
           answer.name + "` and start it";
  // A member that surveys the cluster itself may have missed its removal.
  const PeerReport& leader = *answer_of(result_.leader)->report;
  const bool is_outsider = &answer == &survey_.answers.back() ? !leader.asker_listed : knows_members() && !is_expected(answer.name);
  if (!runs_engine(state)) {
    // Its former peers may all have given up their data too, and the leader calls only its own members.
    const bool may_be_stranded = state == MemberState::blocked && is_outsider && leader.declared.empty();
    return " is waiting to start: " + answer.report->waits_for +
           (may_be_stranded
                ? "; if " + answer.name + " does not join by itself, run `conclavectl member add` for it against " + result_.leader
                : "");
  }
  if ((data == nullptr || !data->serves) && is_outsider)
    return " runs, but is no member; stop it, or empty its data directory and run `conclavectl member add` for it";
  const bool has_other_directory = std::ranges::any_of(voters(), [&](const PeerReport::Voter& voter) {
    return voter.name == answer.name && !voter.incarnation.is_zero() && voter.incarnation != answer.incarnation;
  });
  if (data == nullptr && (has_other_directory || (!answer.cluster.is_zero() && answer.cluster != result_.newest->cluster)))
    return " has lost its data, and cannot join by itself; stop it, empty its data directory, run `conclavectl member replace " +
           answer.name + "`, and start it with the present members in its options";
  if (data == nullptr) return " has joined, but has not received the state from the leader " + result_.leader + " yet";
  return data->serves ? "" : " runs, but does not hear from the leader " + result_.leader;
}

bool Examination::knows_members() const { return !survey_.members.empty() && has_newest_history(survey_.answers.back().name); }

/// Whether the leader's cluster counts on this member. Start options do not say, because they outlive a removal.
bool Examination::is_expected(const std::string& name) const {
  return has_name(knows_members() ? survey_.members : survey_.listed, name) || answer_of(result_.leader)->report->declares(name) ||
         std::ranges::count(voters(), name, &PeerReport::Voter::name) != 0;
}

void Examination::with_leader() {
  if (is_replaced())
    return conclude(Step::wait,
                    result_.leader + " still leads a timeline that was replaced; it stops when it reaches the other members");
  Names rivals, silent, refused, waiting;
  for (const PeerAnswer& answer : survey_.answers) {
    if (&answer != answer_of(answer.name)) continue;
    if (!answer.failure.empty()) {
      (is_expected(answer.name) ? silent : result_.retired).push_back(answer.name);
    } else if (data_of(answer.name) != nullptr && !has_newest_history(answer.name)) {
      rivals.push_back(answer.name);
    } else if (const std::string why = why_not_serving(answer); !why.empty()) {
      waiting.push_back(answer.name + why);
      if (answer.report->state == MemberState::not_admitted && !has_name(survey_.vacant, answer.name))
        refused.push_back(answer.name);
    }
  }
  if (!rivals.empty()) {
    result_.loses = listing(writes_given_up(*result_.newest), "; ");
    return conclude(Step::evict, result_.leader + " leads the cluster, but another history is on " + listing(rivals), rivals);
  }
  if (!refused.empty()) return conclude(Step::admit, listing(waiting, "; "), refused);
  if (!waiting.empty()) return conclude(Step::wait, listing(waiting, "; "));
  if (!silent.empty()) return advise_start(silent);
  if (survey_.backup_is_forked) advise_reclaim();
  if (result_.step == Step::none) advise_growth();
}

/// Starting does not help a member that runs already.
void Examination::advise_start(const Names& silent) {
  Names stopped, notes;
  for (const std::string& name : silent) {
    const PeerAnswer& answer = *answer_of(name);
    if (answer.may_run) {
      notes.push_back("a process is at the address of " + name + " but cannot be queried (" + answer.failure +
                      "); check its log and its peer certificate");
    } else {
      stopped.push_back(name);
    }
  }
  const bool is_impaired = std::ranges::any_of(
      survey_.answers, [](const PeerAnswer& answer) { return answer.report && answer.report->state == MemberState::impaired; });
  notes.insert(notes.begin(),
               (is_impaired ? "writes may fail: no response from " : "a quorum serves, but no response from ") + listing(silent));
  conclude(stopped.empty() ? Step::wait : Step::start, listing(notes, "; "), stopped);
}

/// A recovery leaves the silent members out of the membership. They join when they start, or new machines take their places.
void Examination::advise_growth() {
  const bool is_declared = !answer_of(result_.leader)->report->declared.empty();
  if (!knows_members() || is_declared || survey_.voters >= survey_.former_voters) return;
  result_.missing_voters = survey_.former_voters - survey_.voters;
  Names stopped = result_.retired;
  std::erase_if(stopped, [&](const std::string& name) { return answer_of(name)->may_run; });
  std::erase_if(result_.retired, [&](const std::string& name) { return has_name(stopped, name); });
  conclude(stopped.empty() ? Step::none : Step::start,
           "the cluster serves, but has only " + std::to_string(survey_.voters) + " of the " +
               std::to_string(survey_.former_voters) + " voters that it had before its recovery" +
               (stopped.empty() ? "" : "; no response from " + listing(stopped)),
           stopped);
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
  for (auto later = own + 1; later != stored.end(); ++later) losses.push_back(describe_loss(newest, *later));
  std::string problem =
      "another cluster has written to the backup as this one's successor, so a restore would refuse the backup; if the other "
      "cluster is a test, stop it and run the next command; if it is the real replacement, stop this cluster instead";
  if (losses.empty()) {
    if (!newest.recovered || own == stored.begin() || own[-1].timeline != newest.parent) return;
    for (auto earlier = stored.begin(); earlier + 1 != own; ++earlier)
      if (is_child_of(earlier[1], *earlier) && lacks_writes_of(earlier[1], *earlier))
        losses.push_back(describe_loss(earlier[1], *earlier));
    if (lacks_writes_of(newest, own[-1])) losses.push_back(describe_loss(newest, own[-1]));
    problem = "the old cluster kept writing to the backup after the recovery, so a restore would refuse the backup";
  }
  result_.loses = listing(losses, "; ");
  conclude(Step::reclaim, std::move(problem), {result_.leader});
}

void Examination::without_leader() {
  for (const StateCopy& copy : result_.copies) {
    if (copy.serves && is_same_history(copy, *result_.newest))
      return conclude(Step::wait, copy.holder + " has a leader that does not respond here; check the network between the members");
  }
  for (const PeerAnswer& answer : survey_.answers) {
    if (answer.report && answer.report->state == MemberState::closed && data_in(answer) == nullptr)
      return conclude(Step::wait, answer.name + " has data that it has not read yet");
  }
  const VoterCensus voters = count_voters();
  const std::size_t present = voters.are_behind_backup ? 0 : voters.running.size() + (is_replaced() ? 0 : voters.stopped.size());
  if (present != 0 && voters.running.size() > voters.half)
    return conclude(Step::wait,
                    "the running members form a quorum, but have elected no leader yet; check the network between them");
  if (present > voters.half)
    return conclude(Step::start, listing(voters.stopped) + " and the running members form a quorum", voters.stopped);
  if (present + voters.unknown.size() > voters.half)
    return conclude(Step::query,
                    "the cluster may still have a quorum, because a process that cannot be queried is at the address of " +
                        listing(voters.unknown) + "; correct the TLS settings, or stop that process");
  if (const Names silent = silent_members(); is_replaced() && !silent.empty() && survey_.keep.cluster.is_zero())
    return conclude(Step::start,
                    "another history has replaced the timeline of " + describe(*result_.newest) + ", and its successor may be on " +
                        listing(silent),
                    silent);
  // No recovery takes place beside a cluster that serves.
  Names rivals;
  for (const StateCopy& copy : result_.copies) {
    const auto serves_it = [&](const StateCopy& other) { return other.serves && is_same_history(copy, other); };
    if (copy.kind == StateCopy::Kind::member && std::ranges::any_of(result_.copies, serves_it)) rivals.push_back(copy.holder);
  }
  if (rivals.empty()) return advise_recovery(voters);
  result_.loses = listing(writes_given_up(*result_.newest), "; ");
  conclude(Step::evict,
           "a cluster is serving on " + listing(rivals) + ", but its history differs from that of " + describe(*result_.newest),
           rivals);
}

void Examination::advise_recovery(const VoterCensus& voters) {
  const DrillSuspicion drill = suspect_drill(survey_, result_);
  if (drill.forbids_recovery) return conclude(Step::wait, drill.reason);
  const StateCopy& newest = *result_.newest;
  if (newest.kind == StateCopy::Kind::backup && !survey_.backup_moved_to.empty())
    return conclude(Step::wait,
                    "the cluster has no quorum, and its backup was moved from " + newest.place + " to " + survey_.backup_moved_to +
                        "; set backup-to to that location on each member, with its key if it has a new one, and restart them. "
                        "If it is lost, delete the file `discontinued` in the old one");
  Names losses = writes_given_up(newest);
  Names& unseen = result_.unseen = silent_members();
  for (const std::string& name : voters.silent)
    if (!has_name(unseen, name)) unseen.push_back(name);
  // Options may still name a retired member. It stays among the unseen, because it could also have joined after the newest copy.
  Names startable = unseen;
  std::erase_if(startable, [&](const std::string& name) {
    return !survey_.recorded.empty() && std::ranges::count(survey_.recorded, name, &ListedMember::name) == 0;
  });
  Names silent = unseen;
  bool could_split =
      (voters.are_behind_backup ? 0 : voters.running.size()) + voters.unknown.size() + voters.silent.size() > voters.half;
  for (const ListedMember& member : survey_.recorded) {
    // The caller may be a clone of the member at its recorded address.
    const bool has_moved = has_newest_history(member.name) && member.name != survey_.answers.back().name;
    if (std::ranges::count(survey_.reached, member) != 0 || has_moved) continue;
    // A namesake at another address says nothing of the member, and a backup does not say who votes.
    could_split = could_split || !has_name(unseen, member.name) ||
                  (newest.kind == StateCopy::Kind::backup && !has_name(voters.silent, member.name));
    if (has_name(unseen, member.name)) continue;
    unseen.push_back(member.name);
    startable.push_back(silent.emplace_back(member.name + " at " + member.peer_address));
  }
  for (Names* names : {&unseen, &silent, &startable}) std::ranges::sort(*names);
  std::string problem = is_replaced() ? "another history has replaced the timeline of " + describe(newest) +
                                            ", so that data can serve again only after a recovery"
                        : voters.are_behind_backup
                            ? "the backup has writes that the voters lack, as after a rollback of their disks"
                            : "the cluster has no quorum: it needs " + std::to_string(voters.half + 1) +
                                  " of its voters to respond and have their data, but has " +
                                  std::to_string(voters.running.size() + voters.stopped.size());
  if (is_replaced()) losses.emplace_back("any write of the timeline that had replaced it");
  if (!silent.empty()) losses.push_back("any later write on " + listing(silent) + ", which did not respond");
  if (!startable.empty() && newest.timeline.is_zero() && !newest.parent.is_zero() && !newest.recovered)
    problem += "; the restored cluster has not served yet, so restore and start " + listing(startable) + " too";
  else if (!startable.empty())
    problem += "; if you can start " + listing(startable) + " with the old data, do that first";
  for (const PeerAnswer& answer : survey_.answers) {
    if (answer.report && answer.report->state == MemberState::damaged)
      losses.push_back("any later write on " + answer.name + ", whose data is damaged");
    if (answer.report && answer.report->log_lost) losses.push_back("any later write on " + answer.name + " before its rollback");
  }
  if (!survey_.backup_problem.empty() && !mutants::trust_spoilt_backup) {
    losses.push_back("any later write in the backup: " + survey_.backup_problem);
    unseen.emplace_back(the_backup);
    problem += "; the backup may hold later writes, so look at it first, and mend it if you can";
  }
  if (newest.kind != StateCopy::Kind::member && survey_.recorded.empty() && !mutants::ask_only_listed)
    result_.doubt = name_of(newest) + " does not name the members of its cluster, which may still have a quorum";
  if (!losses.empty()) result_.doubt = "it would give up " + listing(losses, "; ");
  losses.insert(losses.begin(), "the writes, if there were any, that are newer than " + describe(newest));
  // An even number above two tolerates no more failures than one less, and is usually a replacement that was under way.
  const std::size_t count = std::max(this->voters().size(), survey_.former_voters);
  result_.voters = static_cast<std::uint32_t>(count > 2 && count % 2 == 0 ? count - 1 : count);
  result_.election_timeouts = could_split ? silence_long : silence_short;
  result_.loses = listing(losses, "; ");
  if (!drill.reason.empty()) problem += "; " + drill.reason;
  conclude(Step::recover, std::move(problem), {executor()});
}

/// Nothing shows whether a restore was meant, so only an operator may undo one.
void Examination::protect_restore() {
  if (result_.step != Step::evict && result_.step != Step::recover) return;
  const StateCopy& newest = *result_.newest;
  const auto restored = std::ranges::find_if(result_.copies, [&](const StateCopy& copy) {
    if (copy.kind != StateCopy::Kind::member || copy.parent.is_zero()) return false;
    if (shows_replaced(newest, copy) && (copy.recovered || is_same_family(copy.timeline, newest.timeline))) return false;
    const Relation relation = relate(copy, newest);
    return relation == Relation::descendant || relation == Relation::rival;
  });
  if (restored == result_.copies.end()) return;
  result_.loses.clear();
  conclude(Step::choose, "there are two histories: " + describe(*restored) + " was restored from revision " +
                             to_string(restored->restored_from) + ", and " + describe(newest) +
                             (result_.leader.empty() ? " has the other" : " serves the other") + "; choose which one to keep");
}

/// That an unrelated cluster serves on the machines of its peers says nothing against the data of the member that was asked.
void Examination::protect_from_stranger() {
  const StateCopy* const own = data_of(survey_.answers.back().name);
  if (result_.step != Step::evict || result_.leader.empty() || own == nullptr || !own->successor_revision.is_zero()) return;
  if (relate(*own, *result_.newest) != Relation::unrelated || answer_of(result_.leader)->report->asker_listed) return;
  result_.loses.clear();
  conclude(Step::choose, result_.leader + " leads a cluster that is unrelated to that of " + describe(*own) +
                             "; if it is a test, stop it; otherwise choose which one to keep, and lose all data of the other");
}

void Examination::offer_choices() {
  const bool has_default = result_.step != Step::choose;
  std::vector<const StateCopy*> offered;
  for (const StateCopy& copy : result_.copies) {
    const StateCopy* const kept = newest_of({copy.cluster, copy.timeline});
    if (copy.kind != StateCopy::Kind::member || std::ranges::count(offered, kept) != 0) continue;
    const bool is_newest = is_same_history(copy, *result_.newest);
    if (has_default && (is_newest ? result_.step != Step::start || !is_replaced() : !lacks_writes_of(*result_.newest, copy)))
      continue;
    offered.push_back(kept);
    Names losses = writes_given_up(*kept);
    if (is_newest && has_default) losses.emplace_back("any write of the timeline that has replaced it");
    result_.choices.push_back({copy.holder, listing(losses, "; ")});
  }
}

Diagnosis Examination::run() && {
  for (StateCopy& copy : copies_in(survey_.answers))
    if (std::ranges::count(result_.copies, copy) == 0) result_.copies.push_back(std::move(copy));
  for (const PeerAnswer& leader : survey_.answers) {
    if (data_in(leader) == nullptr || !leader.report->leads) continue;
    std::vector<ListedMember> members;
    for (const PeerReport::Voter& voter : leader.report->voters) members.push_back({voter.name, voter.peer_address});
    for (const PeerAnswer& peer : survey_.answers) discount_hearsay(result_.copies, peer, *data_in(leader), members);
  }
  if (result_.copies.empty() || !mutants::ignore_backup)
    result_.copies.insert(result_.copies.end(), survey_.stored.begin(), survey_.stored.end());
  const StateCopy* newest = survey_.keep.cluster.is_zero() ? newest_copy(result_.copies) : newest_of(survey_.keep);
  if (newest != nullptr) result_.newest = *newest;
  Names starting;
  for (const PeerAnswer& answer : survey_.answers) {
    if (!answer.report) continue;
    if (newest != nullptr && answer.report->leads && has_newest_history(answer.name)) result_.leader = answer.name;
    if (answer.report->starting && !has_name(starting, answer.name)) starting.push_back(answer.name);
  }
  // A member that is starting may have the newest copy, or complete a quorum.
  if (result_.leader.empty() && !starting.empty()) {
    conclude(Step::wait, listing(starting) + (starting.size() == 1 ? " is" : " are") +
                             " starting; if this lasts, check the log and the disk there");
    return std::move(result_);
  }
  // So may one whose release is too old, and it does not say.
  const auto old = std::ranges::find_if(survey_.answers, &PeerAnswer::is_too_old);
  if (result_.leader.empty() && old != survey_.answers.end()) {
    conclude(Step::query, old->failure);
    return std::move(result_);
  }
  if (newest == nullptr) {
    without_copy();
    return std::move(result_);
  }
  result_.leader.empty() ? without_leader() : with_leader();
  if (survey_.keep.cluster.is_zero()) {
    protect_restore();
    protect_from_stranger();
    offer_choices();
  }
  for (const PeerAnswer& answer : survey_.answers) {
    if (result_.step != Step::none && answer.report && answer.report->state == MemberState::impaired)
      result_.problem += "; also, " + answer.name + " says: " + answer.report->obstacle;
  }
  return std::move(result_);
}

}  // namespace

Diagnosis diagnose(const Survey& survey) { return Examination(survey).run(); }

}  // namespace conclave::lifecycle
