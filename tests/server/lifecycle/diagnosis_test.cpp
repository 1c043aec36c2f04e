/// Which copy is newest, what the doctor advises, and who may recover.
#include "conclave/doctor/diagnosis.hpp"

#include <algorithm>

#include "conclave/doctor/wording.hpp"
#include "conclave/evidence/newest_copy.hpp"
#include "conclave/lifecycle_core/lifecycle.hpp"
#include "conclave/test/catch.hpp"
#include "histories.hpp"

namespace conclave::doctor {
namespace {

using evidence::lacks_writes_of;
using evidence::newest_copy;
using FailureKind = peering::ProbeFailure::Kind;
using DoctorStep = Diagnosis::Step;
using VerdictKind = RecoveryVerdict::Kind;
using OrderOrigin = RecoveryOrder::Origin;

StateCopy log_ending_at(std::uint64_t term, std::uint64_t index, StateCopy::Kind kind = StateCopy::Kind::member) {
  return {.kind = kind,
          .holder = "n1",
          .history = test::founded(5, 6),
          .term = Term(term),
          .index = Index(index),
          .revision = Revision(index),
          .millis = 1'772'368'205'000};
}

StateCopy restored_from(const StateCopy& parent, std::uint64_t revision) {
  StateCopy child = log_ending_at(1, revision);
  child.history = {{ClusterId(7), TimelineId(8)}, origin::Restored{{parent.history.id(), Revision(revision)}}};
  child.millis = parent.millis + 1000;
  return child;
}

/// n1 is the survivor of three voters, and has closed its data. At first the others are silent.
struct Outage {
  Outage() {
    survey.answers = {test::timed_out("n1"), test::timed_out("n2"), test::timed_out("n3")};
    survey.listed = {"n1", "n2", "n3"};
    has("n1", log_ending_at(5, 50), false);
  }
  PeerAnswer& is_empty(const std::string& name) {
    std::erase_if(survey.answers, [&](const PeerAnswer& answer) { return answer.name == name; });
    return survey.answers.emplace_back(test::responding(name, {.state = MemberState::empty, .client_address = name}));
  }
  PeerReport& has(const std::string& name, StateCopy copy, bool runs = true) {
    PeerReport& report = *is_empty(name).report;
    copy.open = runs;
    report.state = runs ? MemberState::running : MemberState::closed;
    report.copies = {copy};
    return report;
  }
  [[nodiscard]] RecoveryVerdict verdict(const RecoveryOrder& order = {}) const {
    return judge_recovery(survey, diagnose(survey), "n1", order);
  }

  Survey survey;
};

bool is_newer(const StateCopy& one, const StateCopy& other) {
  const std::vector forward{one, other}, backward{other, one};
  REQUIRE(*newest_copy(forward) == *newest_copy(backward));
  return *newest_copy(forward) == one;
}

}  // namespace

TEST_CASE_METHOD(Outage, "a closed directory is a voter only if the membership names it") {
  has("n1", log_ending_at(5, 50)).voters = {
      {Incarnation(11), "n1", {}, {}}, {Incarnation(12), "n2", {}, {}}, {Incarnation(13), "n3", {}, {}}};
  has("n2", log_ending_at(4, 40), false);
  survey.answers.back().report->incarnation = Incarnation(12);
  CHECK(diagnose(survey).step == DoctorStep::start);
  survey.answers.back().report->incarnation = Incarnation(2);
  CHECK(diagnose(survey).step == DoctorStep::recover);
}

TEST_CASE_METHOD(Outage, "a voter that has lost its log does not count toward a quorum") {
  has("n2", log_ending_at(5, 40)).log_lost = true;
  has("n3", log_ending_at(5, 41));
  has("n1", log_ending_at(5, 50));
  CHECK(diagnose(survey).step == DoctorStep::wait);

  has("n3", log_ending_at(5, 41)).log_lost = true;
  has("n1", log_ending_at(5, 50));
  const Diagnosis diagnosis = diagnose(survey);
  CHECK(diagnosis.step == DoctorStep::recover);
  CHECK(diagnosis.targets == std::vector<std::string>{"n1"});
  // Only an operator may give up what they have forgotten.
  CHECK(text_of(verdict({OrderOrigin::deadline}).reasons, diagnosis) ==
        "it would give up any later write on n2 before its rollback; any later write on n3 before its rollback");
}

TEST_CASE_METHOD(Outage, "an unrelated cluster is the default only for a member that it lists") {
  StateCopy stranger = log_ending_at(1, 9);
  stranger.history = test::founded(7, 8);
  stranger.serves = true;
  const bool is_listed = GENERATE(false, true);
  PeerReport& leader = has("n2", stranger);
  leader.leads = true;
  leader.asker_listed = is_listed;
  has("n1", log_ending_at(5, 50));
  CHECK(diagnose(survey).step == (is_listed ? DoctorStep::evict : DoctorStep::choose));
}

TEST_CASE_METHOD(Outage, "an emptied member is told how to get in if the leader will not call it") {
  StateCopy serving = log_ending_at(5, 50);
  serving.serves = true;
  const bool is_listed = GENERATE(false, true);
  PeerReport& leader = has("n2", serving);
  leader.leads = true;
  leader.asker_listed = is_listed;
  is_empty("n1").report->state = MemberState::blocked;
  CHECK(diagnose(survey).step == DoctorStep::wait);
  CHECK(problem_text(diagnose(survey)).ends_with("`conclavectl member add` for it against n2") == !is_listed);
}

TEST_CASE("a backup that grows shows a quorum of its own history") {
  const std::vector earlier{log_ending_at(5, 50, StateCopy::Kind::backup)};
  const std::vector later{log_ending_at(5, 51, StateCopy::Kind::backup)};
  CHECK(growth_of_backup(earlier[0].history, earlier, later).has_value());
  CHECK_FALSE(growth_of_backup(earlier[0].history, earlier, earlier).has_value());
  CHECK_FALSE(growth_of_backup(earlier[0].history, {}, later).has_value());
  CHECK_FALSE(growth_of_backup(restored_from(earlier[0], 50).history, earlier, later).has_value());
}

TEST_CASE("logs compare by their last term first, and by the index alone if a term is not known") {
  CHECK(is_newer(log_ending_at(6, 13), log_ending_at(5, 37)));
  CHECK(is_newer(log_ending_at(0, 37), log_ending_at(6, 13)));
  CHECK(is_newer(log_ending_at(5, 37), log_ending_at(5, 37, StateCopy::Kind::backup)));
  CHECK(describe(log_ending_at(5, 37)) == "n1 (revision 37, 2026-03-01T12:30:05Z)");
}

TEST_CASE("a cluster that serves outranks one that was restored from it, and yields only to a recovery that a member has") {
  StateCopy parent = log_ending_at(5, 50), child = restored_from(parent, 50);
  CHECK(is_newer(child, parent));
  CHECK_FALSE(lacks_writes_of(child, parent));
  CHECK(lacks_writes_of(restored_from(parent, 49), parent));
  parent.serves = child.serves = true;
  CHECK(is_newer(parent, child));
  test::set_recovered(child);
  CHECK(is_newer(child, parent));
  child.serves = false;
  CHECK(is_newer(child, parent));
  child.kind = StateCopy::Kind::backup;
  CHECK(is_newer(parent, child));
}

TEST_CASE("a survivor waits much longer if the silent members could form a quorum without it") {
  Outage outage;
  CHECK(outage.verdict().kind == VerdictKind::proceed);
  CHECK(diagnose(outage.survey).election_timeouts == 45);
  outage.is_empty("n2");
  CHECK(outage.verdict().kind == VerdictKind::proceed);
  CHECK(diagnose(outage.survey).election_timeouts == 5);
}

TEST_CASE("a survivor refuses beside a leader, a quorum, a newer log or another recovery") {
  Outage outage;
  SECTION("a leader that it does not know") { outage.has("s1", log_ending_at(5, 50)).leads = true; }
  SECTION("a quorum") { outage.has("n2", log_ending_at(5, 40)); }
  SECTION("a longer log") { outage.has("s1", log_ending_at(5, 51)); }
  SECTION("a later term") { outage.has("s1", log_ending_at(6, 40)); }
  SECTION("an earlier recovery") { outage.has("s1", restored_from(log_ending_at(5, 50), 50)); }
  SECTION("a recovery under way") { outage.is_empty("n2").report->recovering = true; }
  CHECK(outage.verdict().kind == VerdictKind::refuse);
}

TEST_CASE("a survivor waits while a process that it cannot query may complete a quorum") {
  Outage outage;
  outage.survey.answers.front().report.error().kind = FailureKind::unresponsive;
  CHECK(outage.verdict().kind == VerdictKind::wait);
  outage.is_empty("n2");
  CHECK(outage.verdict().kind == VerdictKind::proceed);
}

TEST_CASE("no cluster is recovered beside a running member that is older than 0.6.0, although that member is no quorum") {
  Outage outage;
  outage.is_empty("n2");
  REQUIRE(outage.verdict().kind == VerdictKind::proceed);
  SECTION("a voter") { outage.is_empty("n3") = peering::answer_of_old_peer("n3"); }
  SECTION("a spare") { outage.is_empty("s1") = peering::answer_of_old_peer("s1"); }
  CHECK(outage.verdict().kind == VerdictKind::wait);
  CHECK(text_of(outage.verdict().reasons, diagnose(outage.survey)).contains("older than 0.6.0"));
  CHECK(outage.verdict({.origin = RecoveryOrder::Origin::command, .accepted = {"n3", "s1"}}).kind == VerdictKind::refuse);
}

TEST_CASE("a survivor uses the backup if that is newer, and waits if it cannot tell") {
  Outage outage;
  outage.survey.stored = {log_ending_at(5, 49, StateCopy::Kind::backup)};
  CHECK(outage.verdict().source.kind == StateCopy::Kind::member);
  outage.survey.stored = {log_ending_at(5, 51, StateCopy::Kind::backup)};
  CHECK(outage.verdict().source.kind == StateCopy::Kind::backup);
  outage.survey.stored.clear();
  outage.survey.backup_problem = "not mounted";
  CHECK(outage.verdict().kind == VerdictKind::wait);
  CHECK(outage.verdict({OrderOrigin::command, {"n2", "n3"}}).kind == VerdictKind::refuse);
  CHECK(outage.verdict({OrderOrigin::command, diagnose(outage.survey).unseen}).kind == VerdictKind::proceed);
}

TEST_CASE("nobody recovers unattended while a member is silent or the backup cannot be read") {
  Outage outage;
  outage.is_empty("n2");
  CHECK(outage.verdict({OrderOrigin::deadline}).kind == VerdictKind::refuse);
  outage.is_empty("n3");
  CHECK(outage.verdict({OrderOrigin::deadline}).kind == VerdictKind::proceed);
  SECTION("a silent spare") { outage.survey.answers.push_back(test::timed_out("s1")); }
  SECTION("the backup") { outage.survey.backup_problem = "not mounted"; }
  CHECK(outage.verdict({OrderOrigin::deadline}).kind == VerdictKind::refuse);
}

TEST_CASE("beside a leader the doctor evicts other histories, admits refused members and starts silent ones") {
  Outage outage;
  StateCopy serving = log_ending_at(5, 50);
  serving.serves = true;
  outage.has("n1", serving).leads = true;
  outage.has("n2", serving);
  CHECK(diagnose(outage.survey).step == DoctorStep::start);
  outage.is_empty("n3");
  CHECK(diagnose(outage.survey).step == DoctorStep::wait);
  outage.is_empty("n3").report->state = MemberState::not_admitted;
  CHECK(diagnose(outage.survey).step == DoctorStep::admit);
  outage.has("n3", restored_from(serving, 20));
  CHECK(diagnose(outage.survey).step == DoctorStep::choose);  // no default undoes a restore
  CHECK(diagnose(outage.survey).choices.size() == 2);
  outage.survey.keep = serving.history.id();
  CHECK(diagnose(outage.survey).step == DoctorStep::evict);
  CHECK(loss_text(diagnose(outage.survey)).starts_with("the writes of n3 (revision 20"));
  outage.survey.keep.reset();
  outage.has("n3", serving);
  CHECK(diagnose(outage.survey).step == DoctorStep::none);
}

TEST_CASE("a forked backup is reclaimed from a drill and from a replaced cluster, but not by a drill") {
  const StateCopy first = log_ending_at(5, 50, StateCopy::Kind::backup);
  StateCopy second = restored_from(first, 20);
  second.kind = StateCopy::Kind::backup;
  const auto seen_in = [&](StateCopy serving) {
    Outage outage;
    serving.kind = StateCopy::Kind::member;
    serving.serves = true;
    for (const std::string name : {"n1", "n2", "n3"}) outage.has(name, serving).leads = name == "n2";
    outage.survey.stored = {first, second};
    outage.survey.backup_is_forked = true;
    return diagnose(outage.survey);
  };
  CHECK(seen_in(first).step == DoctorStep::reclaim);
  CHECK(seen_in(first).targets == std::vector<std::string>{"n2"});
  CHECK(loss_text(seen_in(first)) == "the writes of " + describe(second));
  CHECK(seen_in(second).step == DoctorStep::none);
  test::set_recovered(second);
  CHECK(loss_text(seen_in(second)) == "the writes after revision 20 of " + describe(first) + ", 30 in all");
}

TEST_CASE("nobody recovers unattended from a backup unless every member that it names has answered at its own address") {
  Outage outage;
  for (const char* name : {"n2", "n3", "n1"}) outage.is_empty(name);
  outage.survey.stored = {log_ending_at(5, 50, StateCopy::Kind::backup)};
  outage.survey.reached = outage.survey.recorded = {{"n1", "a:1"}, {"n2", "b:1"}, {"n3", "c:1"}};
  CHECK(outage.verdict({OrderOrigin::deadline}).kind == VerdictKind::proceed);
  SECTION("it names nobody") { outage.survey.recorded.clear(); }
  SECTION("a member that is in no list") { outage.survey.recorded.push_back({"s4", "d:1"}); }
  SECTION("namesakes at another site") { outage.survey.reached = {{"n1", "x:1"}, {"n2", "y:1"}, {"n3", "z:1"}}; }
  SECTION("damaged data") { outage.survey.answers.front().report->state = MemberState::damaged; }
  CHECK(outage.verdict({OrderOrigin::deadline}).kind == VerdictKind::refuse);
}

TEST_CASE("after a split the operator is told what each side loses, and the replaced side goes on only through a recovery") {
  Outage outage;
  StateCopy successor = restored_from(log_ending_at(5, 50), 20);
  successor.serves = true;
  test::set_recovered(successor);
  test::set_branch(successor, {Term(5), Index(20), Revision(1000)});
  successor.revision = Revision(1008);
  outage.has("n2", log_ending_at(5, 50), false);
  outage.has("n3", successor).leads = true;
  const Diagnosis advised = diagnose(outage.survey);
  CHECK(advised.targets == std::vector<std::string>{"n1", "n2"});
  CHECK(loss_text(advised).ends_with("30 in all"));
  REQUIRE(advised.choices.size() == 1);
  CHECK(text_of(advised.choices[0].losses).ends_with("8 in all"));

  outage.survey.keep = HistoryId{ClusterId(5)};
  const Diagnosis chosen = diagnose(outage.survey);
  CHECK((chosen.step == DoctorStep::evict && chosen.targets == std::vector<std::string>{"n3"}));
  CHECK(plan_of(outage.survey, chosen) == advice::Plan{.history = {ClusterId(5), TimelineId(6)}, .is_chosen = true});
  successor.kind = StateCopy::Kind::set_aside;
  successor.serves = false;
  outage.is_empty("n3").report->copies = {successor};
  CHECK(outage.verdict().kind == VerdictKind::proceed);
  CHECK(outage.verdict({OrderOrigin::deadline}).kind == VerdictKind::refuse);
}

TEST_CASE("after two recoveries neither side's loss is misstated") {
  Outage outage;
  StateCopy child = restored_from(log_ending_at(5, 50), 50);
  test::set_recovered(child);
  test::set_branch(child, {Term(5), Index(50), Revision(1000)});
  StateCopy grandchild = child;
  grandchild.history = {{ClusterId(991), TimelineId(992)},
                        origin::Recovered{{child.history.id(), Revision(50), {Term(7), Index(90), Revision(2000)}}}};
  grandchild.revision = Revision(2002);
  grandchild.serves = true;
  child.kind = StateCopy::Kind::backup;
  outage.survey.stored = {child};
  outage.has("n2", log_ending_at(5, 50), false);
  outage.has("n3", grandchild).leads = true;
  const Diagnosis advised = diagnose(outage.survey);
  CHECK((advised.step == DoctorStep::evict && loss_text(advised).empty()));
  REQUIRE(advised.choices.size() == 1);
  CHECK(text_of(advised.choices[0].losses).ends_with("2 since its last restore and an unknown number before it"));
}

TEST_CASE("the doctor does not advise starting a member that runs, or one that was removed") {
  Outage outage;
  StateCopy serving = log_ending_at(5, 50);
  serving.serves = true;
  outage.has("n2", serving);
  outage.has("n1", serving).leads = true;
  outage.survey.members = {"n1", "n2"};
  outage.survey.voters = 2;
  outage.survey.answers.back().report->voters = {{Incarnation(), "n1", {}, {}}, {Incarnation(), "n2", {}, {}}};
  CHECK(diagnose(outage.survey).step == DoctorStep::none);
  CHECK(diagnose(outage.survey).retired == std::vector<std::string>{"n3"});
  SECTION("a member that runs") {
    outage.survey.members.emplace_back("n3");
    outage.survey.answers.front().report.error().kind = FailureKind::unresponsive;
    CHECK(diagnose(outage.survey).step == DoctorStep::wait);
  }
  SECTION("but a recovery has removed nobody on purpose") {
    outage.survey.former_voters = 3;
    CHECK(diagnose(outage.survey).targets == std::vector<std::string>{"n3"});
    outage.survey.answers.erase(outage.survey.answers.begin());
    CHECK(diagnose(outage.survey).missing_voters == 1);
  }
}

TEST_CASE_METHOD(Outage, "a recovery remembers the number of voters, and does not call a retired member back") {
  survey.answers.insert(survey.answers.begin(), test::timed_out("n0"));
  survey.recorded = {{"n1", "a:1"}, {"n2", "b:1"}, {"n3", "c:1"}};
  survey.reached = {survey.recorded.front()};
  CHECK(problem_text(diagnose(survey)).ends_with("if you can start n2, n3 with the old data, do that first"));
  CHECK(diagnose(survey).voters == 3);
  survey.former_voters = 5;
  CHECK(diagnose(survey).voters == 5);
}

TEST_CASE_METHOD(Outage, "a member that is starting postpones every advice and every recovery") {
  if (GENERATE(false, true)) is_empty("n1");
  is_empty("n2") = test::responding("n2", {.state = MemberState::closed, .starting = true});
  CHECK(diagnose(survey).step == DoctorStep::wait);
  CHECK(verdict().kind == VerdictKind::wait);
}

TEST_CASE_METHOD(Outage, "an accepted recovery goes on if a damaged member falls silent, but not if another member does") {
  const bool is_damaged = GENERATE(true, false);
  is_empty("n2").report->state = is_damaged ? MemberState::damaged : MemberState::empty;
  has("n1", log_ending_at(5, 50), false);  // a member's own answer is the last of its survey
  const Findings findings{survey, diagnose(survey)};
  const auto order = lifecycle::order_for(findings, plan_of(survey, findings.diagnosis).value(), "");
  REQUIRE(order.has_value());
  *std::ranges::find(survey.answers, "n2", &PeerAnswer::name) = test::timed_out("n2");
  CHECK(verdict(order->recovery).kind == (is_damaged ? VerdictKind::proceed : VerdictKind::refuse));
}

TEST_CASE("a plan keeps the form that 0.6.0 sends and expects, and nothing else passes for one") {
  using Plan = advice::Plan;
  const HistoryId history{ClusterId(5), TimelineId(6)};
  const auto [plan, text] = GENERATE_COPY(table<Plan, std::string>({
      {{Plan::Kind::keep, history}, "keep 5 6"},
      {{Plan::Kind::keep, history, true}, "choose 5 keep 5 6"},
      {{Plan::Kind::reclaim, history}, "reclaim for 5 6"},
      {{Plan::Kind::recover, history, false, Index(50)}, "recover 5 6 50 without "},
      {{Plan::Kind::recover, history, true, Index(50), {"2", "the backup"}}, "choose 5 recover 5 6 50 without 2,the backup"},
  }));
  CHECK(encode_plan(plan) == text);
  CHECK(advice::decode_plan(text).value() == plan);
  for (const char* wrong : {"", "keep 5", "keep 5 6 7", "choose 4 keep 5 6", "recover 5 6 50", "5 6"})
    CHECK_FALSE(advice::decode_plan(wrong).has_value());
}

}  // namespace conclave::doctor
