/// How a member with an empty directory decides to found a cluster, to join one, or to wait.
#include "conclave/lifecycle_core/start_plan.hpp"

#include <algorithm>

#include "conclave/engine/member_id.hpp"
#include "conclave/raft/membership_change.hpp"
#include "conclave/test/catch.hpp"
#include "histories.hpp"

namespace conclave::lifecycle {
namespace {

constexpr ClusterId running_cluster{500};
constexpr TimelineId running_timeline{600};
/// The directories that the running cluster knows are 1 to 3; empty ones are 11 to 13.
constexpr std::uint64_t empty_base = 10;

std::string listed_name(std::uint64_t number) { return "n" + std::to_string(number); }
MemberId listed_id(std::uint64_t number) { return engine::member_id("t", listed_name(number)); }

std::vector<InitialMember> listed(std::uint64_t count = 3) {
  std::vector<InitialMember> members;
  for (std::uint64_t number = 1; number <= count; ++number) members.push_back({listed_name(number), listed_name(number) + ":7401"});
  return members;
}

StartPlan plan_of(std::uint64_t number, bool restores = false) {
  return StartPlan({"t", listed_name(number), Incarnation(empty_base + number), listed(), restores});
}

PeerAnswer empty_peer(std::uint64_t number) {
  return {listed_name(number), peering::PeerResponse{plan_of(number).report({}, {}), {}, Incarnation(empty_base + number)}};
}

PeerAnswer silent_peer(std::uint64_t number) { return test::timed_out(listed_name(number)); }

raft::Member& record_of(raft::Membership& membership, std::uint64_t number) {
  return *std::ranges::find(membership.members, listed_id(number), &raft::Member::id);
}

raft::Membership running_membership(std::uint64_t count = 3) {
  raft::Membership membership = *engine::founding_membership("t", listed(count));
  membership.timeline = {.id = running_timeline};
  for (std::uint64_t number = 1; number <= count; ++number) {
    record_of(membership, number).incarnation = Incarnation(number);
    record_of(membership, number).client_address = listed_name(number) + ":7400";
  }
  return membership;
}

/// What member `number` answers n3.
PeerAnswer peer_with_data(std::uint64_t number, const raft::Membership& membership, bool leads) {
  const auto asker = std::ranges::find(membership.members, listed_id(3), &raft::Member::id);
  return {listed_name(number), peering::PeerResponse{peering::report_to(listed_id(3), membership, leads, false),
                                                     {running_cluster, membership.timeline.id},
                                                     Incarnation(number),
                                                     asker == membership.members.end() ? Incarnation() : asker->incarnation,
                                                     Index(40)}};
}

start::Step step_after(StartPlan& plan, const std::vector<PeerAnswer>& answers, const std::string& obstacle = {}) {
  REQUIRE(answers.size() == plan.peers().size());
  return plan.next(answers, obstacle);
}

/// The reason for which the plan still waits after the same answers came three times.
std::string lasting_wait(StartPlan plan, const std::vector<PeerAnswer>& answers, const std::string& obstacle = {}) {
  std::string reason;
  for (int round = 0; round < 3; ++round) {
    const start::Step step = step_after(plan, answers, obstacle);
    REQUIRE(std::holds_alternative<start::Wait>(step));
    reason = std::get<start::Wait>(step).reason;
  }
  return reason;
}

template <class Kind>
Kind step_of_kind(StartPlan& plan, const std::vector<PeerAnswer>& answers) {
  const start::Step step = step_after(plan, answers);
  REQUIRE(std::holds_alternative<Kind>(step));
  return std::get<Kind>(step);
}

start::Found founding_by_n1(const std::vector<PeerAnswer>& answers) {
  StartPlan plan = plan_of(1);
  step_of_kind<start::Wait>(plan, answers);
  return step_of_kind<start::Found>(plan, answers);
}

bool mentions(const std::string& text, std::string_view part) { return text.find(part) != std::string::npos; }

}  // namespace

TEST_CASE("the first listed member founds the cluster after two rounds in which all are empty, and records every directory") {
  start::Found found = founding_by_n1({empty_peer(2), empty_peer(3)});
  CHECK(found.cluster == engine::drawn_cluster_id("t", Incarnation(empty_base + 1)));
  CHECK(found.membership.voters.size() == 3);
  CHECK(found.membership.timeline == raft::Timeline{.founding = true});
  for (std::uint64_t number = 1; number <= 3; ++number)
    CHECK(record_of(found.membership, number).incarnation == Incarnation(empty_base + number));
  CHECK(mentions(lasting_wait(plan_of(2), {empty_peer(1), empty_peer(3)}), "waiting for n1 to bootstrap"));
}

TEST_CASE("a member that is listed alone founds its cluster without anybody's answer") {
  StartPlan plan({"t", "n1", Incarnation(11), listed(1)});
  CHECK(step_of_kind<start::Found>(plan, {}).membership.voters == std::vector{listed_id(1)});
}

TEST_CASE("a majority of empty members founds nothing while a listed member is silent") {
  CHECK(mentions(lasting_wait(plan_of(1), {empty_peer(2), silent_peer(3)}), "no response from n3 (timed out)"));
}

TEST_CASE("only two consecutive rounds with the same directories allow founding") {
  StartPlan plan = plan_of(1);
  std::vector<PeerAnswer> answers{empty_peer(2), empty_peer(3)};
  step_of_kind<start::Wait>(plan, answers);
  SECTION("a directory was replaced") { answers[1].report->incarnation = Incarnation(99); }
  SECTION("a member was silent") { step_of_kind<start::Wait>(plan, {empty_peer(2), silent_peer(3)}); }
  SECTION("a member had data") { step_of_kind<start::Wait>(plan, {peer_with_data(2, running_membership(), false), empty_peer(3)}); }
  step_of_kind<start::Wait>(plan, answers);
  step_of_kind<start::Found>(plan, answers);
}

TEST_CASE("founding needs the same options everywhere and no obstacle anywhere") {
  std::vector<PeerAnswer> answers{empty_peer(2), empty_peer(3)};
  CHECK(lasting_wait(plan_of(1), answers, "a backup is there") == "a backup is there");
  CHECK(mentions(lasting_wait(plan_of(1, true), answers), "n2 was started with different"));
  answers[1] = test::responding("n3", StartPlan({"t", "n3", Incarnation(13), listed(4)}).report({}, {}));
  CHECK(mentions(lasting_wait(plan_of(1), answers), "n3 was started with different"));
  answers[1] = test::responding("n3", plan_of(3).report("a backup is there", {}));
  CHECK(mentions(lasting_wait(plan_of(1), answers), "n3 refuses to bootstrap a cluster: a backup is there"));
}

TEST_CASE("the founder learns which member sees the longest backup") {
  std::vector<PeerAnswer> answers{empty_peer(2), empty_peer(3)};
  answers[0].report->backup_index = Index(90);
  answers[1].report->backup_index = Index(70);
  const start::Found found = founding_by_n1(answers);
  CHECK(found.backup_index == Index(90));
  CHECK(found.backup_seen_by == "n2");
}

TEST_CASE(
    "a founder of an empty cluster starts with the first member's membership, and one of a restored cluster cannot campaign") {
  raft::Membership first = founding_by_n1({empty_peer(2), empty_peer(3)}).membership;
  StartPlan plan = plan_of(3);
  const auto empty = step_of_kind<start::Join>(plan, {peer_with_data(1, first, false), silent_peer(2)});
  CHECK(empty.cluster == running_cluster);
  CHECK(empty.bootstrap == first);
  first.timeline.restored_from = Revision(7);
  const auto restored = step_of_kind<start::Join>(plan, {peer_with_data(1, first, false), silent_peer(2)});
  CHECK_FALSE(raft::is_member(restored.bootstrap, listed_id(3)));
  CHECK(restored.bootstrap.timeline == raft::Timeline{});
}

TEST_CASE("an empty member waits beside a survivor without a leader, or two histories") {
  const PeerAnswer survivor = peer_with_data(2, running_membership(), false);
  CHECK(mentions(lasting_wait(plan_of(1), {survivor, empty_peer(3)}), "which has no leader"));
  PeerAnswer other = peer_with_data(1, running_membership(), true);
  SECTION("another cluster id") { other.report->history.cluster = ClusterId(501); }
  SECTION("another timeline") { other.report->history.timeline = TimelineId(601); }
  const std::string reason = lasting_wait(plan_of(3), {other, survivor});
  CHECK(mentions(reason, "different clusters"));
  for (const PeerAnswer& answer : {other, survivor})
    CHECK(mentions(reason, answer.name + " belongs to cluster " + to_string(answer.report->history.cluster) + ", timeline " +
                               to_string(answer.report->history.timeline)));
}

TEST_CASE("a member that lost its directory is removed and added again, even if the directory was never recorded") {
  raft::Membership membership = running_membership();
  record_of(membership, 3).incarnation = Incarnation(GENERATE(0U, 3U));
  StartPlan plan = plan_of(3);
  auto request = step_of_kind<start::RequestAdmission>(plan, {peer_with_data(1, membership, true), silent_peer(2)});
  std::ranges::sort(request.endpoints);
  CHECK(request.cluster == running_cluster);
  CHECK(request.endpoints == std::vector<std::string>{"n1:7400", "n2:7400"});
  CHECK(request.replace);
}

TEST_CASE("a member that the cluster does not know is added, and then takes the free place of its learner") {
  StartPlan plan = plan_of(3);
  raft::Membership membership = running_membership(2);
  CHECK_FALSE(step_of_kind<start::RequestAdmission>(plan, {peer_with_data(1, membership, true), silent_peer(2)}).replace);
  membership = *raft::plan_change(membership, membership.members, {{listed_id(3), {}, "n3", "n3:7401", "", "", true}});
  step_of_kind<start::Wait>(plan, {peer_with_data(1, membership, false), silent_peer(2)});
  const auto join = step_of_kind<start::Join>(plan, {peer_with_data(1, membership, true), silent_peer(2)});
  CHECK(join.let_in_at == Index(40));
  CHECK(join.bootstrap.voters == membership.voters);
  CHECK(join.bootstrap.learners.empty());
  record_of(membership, 3).incarnation = Incarnation(3);
  const auto again = step_of_kind<start::RequestAdmission>(plan, {peer_with_data(1, membership, true), silent_peer(2)});
  CHECK(again.replace);
  CHECK(again.standby);
}

TEST_CASE("an empty member does not take the place of a running member with its name") {
  PeerAnswer leader = peer_with_data(1, running_membership(), true);
  leader.report->asker_connected = true;
  CHECK(mentions(lasting_wait(plan_of(3), {leader, silent_peer(2)}), "another member named n3 is running"));
}

TEST_CASE("an empty member with the leader's name is told so, not that the cluster has no leader") {
  PeerAnswer follower = peer_with_data(1, running_membership(), false);
  CHECK(mentions(lasting_wait(plan_of(3), {follower, silent_peer(2)}), "has no leader"));
  follower.report->asker_connected = true;
  CHECK(mentions(lasting_wait(plan_of(3), {follower, silent_peer(2)}), "another member named n3 is running"));
}

TEST_CASE("a member that is not listed founds nothing, and asks to be added") {
  const StartPlan::Options options{"t", "n3", Incarnation(13), listed(2)};
  CHECK(mentions(lasting_wait(StartPlan(options), {empty_peer(1), empty_peer(2)}), "none of --members has a cluster"));
  StartPlan plan(options);
  CHECK_FALSE(
      step_of_kind<start::RequestAdmission>(plan, {peer_with_data(1, running_membership(2), true), silent_peer(2)}).replace);
}

TEST_CASE("an empty member waits while the cluster declares only others") {
  raft::Membership membership = running_membership(2);
  membership.settings.members = {"n1", "n2"};
  CHECK(mentions(lasting_wait(plan_of(3), {peer_with_data(1, membership, true), silent_peer(2)}), "n3 is not declared"));
  membership.settings.replica_members = {"n3"};
  StartPlan plan = plan_of(3);
  step_of_kind<start::RequestAdmission>(plan, {peer_with_data(1, membership, true), silent_peer(2)});
}

TEST_CASE("a replica that lost its directory asks for its role again") {
  raft::Membership membership = running_membership();
  std::erase(membership.voters, listed_id(3));
  membership.learners = {listed_id(3)};
  record_of(membership, 3).standby = record_of(membership, 3).replica = true;
  StartPlan plan = plan_of(3);
  const auto request = step_of_kind<start::RequestAdmission>(plan, {peer_with_data(1, membership, true), silent_peer(2)});
  CHECK(request.replace);
  CHECK(request.replica);
}

TEST_CASE("an empty member joins a recovered cluster although a member of the old one runs") {
  PeerAnswer recovered = peer_with_data(1, running_membership(1), true);
  const HistoryId parent = std::exchange(recovered.report->history, {ClusterId(501), TimelineId(601)});
  recovered.report->copies = {
      {.history = {recovered.report->history, origin::Restored{{parent}}}, .index = Index(50), .serves = true}};
  PeerAnswer old = peer_with_data(2, running_membership(), false);
  old.report->copies = {{.history = {parent, origin::Founded{}}, .index = Index(40)}};
  StartPlan plan = plan_of(3);
  CHECK(step_of_kind<start::RequestAdmission>(plan, {recovered, old}).cluster == ClusterId(501));
}

TEST_CASE("nothing is founded while a waiting member has data, or an unlisted survivor is silent") {
  PeerAnswer keeper = empty_peer(3);
  keeper = test::responding("n3", PeerReport{.state = MemberState::closed, .obstacle = "it has data"});
  CHECK(mentions(lasting_wait(plan_of(1), {empty_peer(2), keeper}), "it has data"));
  const StartPlan plan({"t", "n1", Incarnation(11), listed(), false, {{"n4", "n4:7401"}}});
  CHECK(mentions(lasting_wait(plan, {empty_peer(2), empty_peer(3), silent_peer(4)}), "no response from n4"));
}

TEST_CASE("a spare's data prevents a new cluster, and its silence does not") {
  StartPlan plan({"t", "n1", Incarnation(11), listed(), false, {}, {{"n4", "n4:7401"}}});
  CHECK(mentions(lasting_wait(plan, {empty_peer(2), empty_peer(3), peer_with_data(4, running_membership(), false)}), "no leader"));
  step_of_kind<start::Wait>(plan, {empty_peer(2), empty_peer(3), silent_peer(4)});
  CHECK(step_of_kind<start::Found>(plan, {empty_peer(2), empty_peer(3), empty_peer(4)}).membership.members.size() == 3);
}

TEST_CASE("an empty member finds a leader that is not listed") {
  const raft::Membership membership = running_membership(4);
  StartPlan plan = plan_of(3);
  step_of_kind<start::Wait>(plan, {silent_peer(1), peer_with_data(2, membership, false)});
  REQUIRE(plan.peers().size() == 3);
  CHECK(plan.peers().back().peer_address == "n4:7401");
  step_of_kind<start::RequestAdmission>(
      plan, {silent_peer(1), peer_with_data(2, membership, false), peer_with_data(4, membership, true)});
}

namespace {

Result<start::DirectStep> decided_by_n3(StartMode mode, const std::vector<PeerAnswer>& answers, ClusterId only_cluster = {}) {
  return StartPlan({"t", "n3", {}, listed(), false, {}, {}, rules_of(mode), false, "data", only_cluster}).decide(answers);
}

/// The running cluster after `conclavectl member replace n3`.
raft::Membership membership_expecting_n3() {
  raft::Membership membership = running_membership();
  std::erase(membership.voters, listed_id(3));
  record_of(membership, 3).incarnation = {};
  return membership;
}

}  // namespace

TEST_CASE("the older start modes join a cluster that expects the member, and refuse a lost data directory") {
  const StartMode mode = GENERATE(StartMode::initial_cluster, StartMode::join_added, StartMode::etcd_existing);
  const PeerAnswer lagging = peer_with_data(1, running_membership(), false);
  const auto join =
      std::get<start::Join>(decided_by_n3(mode, {lagging, peer_with_data(2, membership_expecting_n3(), false)}).value());
  CHECK(join.cluster == running_cluster);
  CHECK(join.self == listed_id(3));
  CHECK(join.let_in_at == Index(40));
  CHECK(join.bootstrap.voters.size() == 2);
  CHECK_FALSE(raft::is_voter(join.bootstrap, listed_id(3)));

  const auto refused = decided_by_n3(mode, {lagging, silent_peer(2)});
  REQUIRE_FALSE(refused.has_value());
  CHECK(refused.error().code == Errc::wrong_member);
  CHECK(mentions(refused.error().context, "conclavectl member replace n3"));
}

TEST_CASE("without a cluster that expects it a member assumes its list, unless the list is etcd's for an existing cluster") {
  const std::vector<PeerAnswer> answers = {silent_peer(1), peer_with_data(2, running_membership(2), true)};
  for (const StartMode mode : {StartMode::initial_cluster, StartMode::join_added})
    CHECK(std::holds_alternative<start::AssumeList>(decided_by_n3(mode, answers).value()));
  CHECK(std::get<start::Wait>(decided_by_n3(StartMode::etcd_existing, answers).value()).reason ==
        "n1: timed out; n2: expects no such new member");
}

TEST_CASE("no cluster is bootstrapped beside a running member that is older than 0.6.0") {
  const StartPlan plan({"t", "n1", Incarnation(11), listed(), false, {}, {{"n4", "n4:7401"}}});
  CHECK(mentions(lasting_wait(plan, {empty_peer(2), peering::answer_of_old_peer("n3"), empty_peer(4)}), "older than 0.6.0"));
  CHECK(mentions(lasting_wait(plan, {empty_peer(2), empty_peer(3), peering::answer_of_old_peer("n4")}), "older than 0.6.0"));
  for (const StartMode mode : {StartMode::initial_cluster, StartMode::join_added, StartMode::etcd_existing}) {
    const auto refused = decided_by_n3(mode, {silent_peer(1), peering::answer_of_old_peer("n2")});
    REQUIRE_FALSE(refused.has_value());
    CHECK(mentions(refused.error().context, "older than 0.6.0"));
  }
}

TEST_CASE("a member that is older than 0.6.0 keeps nobody from joining a leader") {
  StartPlan plan = plan_of(3);
  step_of_kind<start::RequestAdmission>(plan, {peer_with_data(1, running_membership(), true), peering::answer_of_old_peer("n2")});
}

TEST_CASE("with etcd's flags a member bootstraps no cluster beside an import that lists it") {
  raft::Membership imported = running_membership();
  record_of(imported, 3).incarnation = {};
  const std::vector<PeerAnswer> answers = {peer_with_data(1, imported, false), silent_peer(2)};
  CHECK(std::holds_alternative<start::AssumeList>(decided_by_n3(StartMode::initial_cluster, answers, running_cluster).value()));
  const auto refused = decided_by_n3(StartMode::initial_cluster, answers, ClusterId(501));
  REQUIRE_FALSE(refused.has_value());
  CHECK(refused.error().code == Errc::wrong_cluster);
}

TEST_CASE("with --join ENDPOINT a member joins only on an entry that the cluster has acknowledged to it") {
  const auto step_for = [](const PeerAnswer& list, bool is_admitted = false) {
    return StartPlan({"t", "n3", {}, listed(), false, {}, {}, rules_of(StartMode::join_endpoint), is_admitted}).decide({&list, 1});
  };
  CHECK_FALSE(std::get<start::RequestAdmission>(step_for(peer_with_data(1, running_membership(2), false)).value()).move);
  PeerAnswer list = peer_with_data(1, membership_expecting_n3(), false);
  CHECK(std::get<start::RequestAdmission>(step_for(list).value()).move);
  CHECK(std::get<start::Join>(step_for(list, true).value()).self == listed_id(3));

  // A running voter of the same name keeps its address.
  list.report->voters.push_back({{}, "n3", "elsewhere:7401", {}});
  CHECK(std::get<start::Join>(step_for(list).value()).bootstrap.voters.size() == 2);
  list.report->voters = {list.report->voters.back()};
  CHECK_FALSE(step_for(list).has_value());
}

}  // namespace conclave::lifecycle
