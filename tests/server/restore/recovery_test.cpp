/// When a survivor recovers its cluster, which settings come back, and where the backup goes on.
#include "conclave/restore/recovery.hpp"

#include "conclave/archive/succession.hpp"
#include "conclave/backup/archive_names.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

namespace conclave::restore {
namespace {

using VerdictKind = RecoveryVerdict::Kind;

/// n1 is the survivor of three voters. At first the others are silent.
struct Outage {
  Outage() {
    survivor.name = "n1";
    survivor.last = {Term(5), Index(50)};
    survivor.state.cluster = ClusterId(5);
    survivor.membership = *engine::founding_membership("t", listed);
  }
  void answers_empty(std::size_t other) { answers[other] = {others[other].name}; }
  [[nodiscard]] RecoveryVerdict verdict() const { return judge_recovery(survivor, answers, others); }

  std::vector<engine::InitialMember> listed{{"n1", "n1:1"}, {"n2", "n2:1"}, {"n3", "n3:1"}};
  Survivor survivor;
  std::vector<engine::PeerAnswer> answers{{"n2", "timed out"}, {"n3", "timed out"}};
  std::vector<OtherMember> others{{"n2", true, Presence::gone}, {"n3", true, Presence::gone}};
};

}  // namespace

TEST_CASE("a survivor waits much longer if the silent members could form a quorum without it") {
  Outage outage;
  const RecoveryVerdict all_silent = outage.verdict();
  outage.answers_empty(0);
  const RecoveryVerdict one_silent = outage.verdict();
  CHECK(all_silent.kind == VerdictKind::proceed);
  CHECK(one_silent.kind == VerdictKind::proceed);
  CHECK(all_silent.election_timeouts == 45);
  CHECK(one_silent.election_timeouts == 5);
}

TEST_CASE("a survivor refuses beside a leader, a quorum, a longer log or an earlier recovery") {
  Outage outage;
  engine::PeerAnswer spare{"s1", {}, ClusterId(5)};
  spare.report.emplace();
  SECTION("a leader that it does not know") { spare.report->leads = true; }
  SECTION("a quorum") { outage.others[0].presence = Presence::running; }
  SECTION("a quorum with a member that answers only at its peer address") { outage.answers[0] = {"n2", {}, ClusterId(5)}; }
  SECTION("a longer log") { outage.others.push_back({"s1", false, Presence::running, Index(51)}); }
  SECTION("an earlier recovery") { spare.parent_cluster = std::exchange(spare.cluster, ClusterId(6)); }
  outage.answers.push_back(spare);
  CHECK(outage.verdict().kind == VerdictKind::refuse);
}

TEST_CASE("a survivor compares logs by their last term first") {
  Outage outage;
  outage.others.push_back({"s1", false, Presence::running, Index(60)});
  outage.answers.push_back({"s1", {}, ClusterId(5)});
  outage.answers.back().last = {Term(4), Index(60)};
  CHECK(outage.verdict().kind == VerdictKind::proceed);
  outage.others.back().index = Index(40);
  outage.answers.back().last = {Term(6), Index(40)};
  CHECK(outage.verdict().kind == VerdictKind::refuse);
}

TEST_CASE("a survivor waits while a process that it cannot query may complete a quorum") {
  Outage outage;
  outage.others[0].presence = Presence::unknown;
  CHECK(outage.verdict().kind == VerdictKind::wait);
  outage.answers_empty(0);
  CHECK(outage.verdict().kind == VerdictKind::proceed);
}

TEST_CASE("a restore keeps the declared members only for exactly the same voters") {
  raft::ClusterSettings old;
  old.members = {"n3", "n1", "n2"};
  old.spare_members = {"s1"};
  old.replica_members = {"r1"};
  old.leader_zone = "a";
  std::vector<engine::InitialMember> members = Outage().listed;
  CHECK(settings_for(members, old) == old);
  SECTION("fewer") { members.pop_back(); }
  SECTION("more") { members.push_back({"n4", "n4:1"}); }
  SECTION("others") { members.back().name = "m3"; }
  raft::ClusterSettings rest;
  rest.leader_zone = "a";
  CHECK(settings_for(members, old) == rest);
}

TEST_CASE("a backup location leads to its newest timeline, unless two have written side by side") {
  const test::ScratchDir scratch;
  const std::string root = scratch.path().string();
  const auto write_log = [](const std::string& place, std::uint64_t index) {
    const backup::SegmentName name{Index(index), {}, false, Index(index)};
    REQUIRE(archive::in_directory(place)->put(text_of(name), "log").has_value());
  };
  const auto place_of = [&](std::uint64_t timeline, std::uint64_t parent) {
    return archive::continue_at(root, {}, {ClusterId(timeline), TimelineId(timeline)}, {ClusterId(parent), TimelineId(parent)},
                                nullptr)
        .value();
  };
  CHECK(place_of(2, 1) == root);
  REQUIRE(archive::in_directory(root)->put(backup::claim_name({ClusterId(1), TimelineId(1)}), "claim").has_value());
  write_log(root, 10);
  CHECK(place_of(9, 8) == root);
  CHECK(std::filesystem::exists(root + "/restored-as-cluster-9"));
  CHECK(archive::newest_location(root, {}) == root);

  CHECK(place_of(2, 1) == root + "/timeline-2");
  write_log(root + "/timeline-2", 20);
  CHECK(place_of(2, 1) == root + "/timeline-2");
  CHECK_FALSE(std::filesystem::exists(root + "/timeline-2/restored-as-cluster-7"));
  CHECK(place_of(7, 1) == root);
  CHECK(std::filesystem::exists(root + "/timeline-2/restored-as-cluster-7"));
  CHECK(place_of(3, 2) == root + "/timeline-3");
  CHECK(archive::newest_location(root + "/", {}) == root + "/timeline-3");

  write_log(root, 11);
  CHECK(archive::newest_location(root, {}).error().code == Errc::wrong_cluster);
}

}  // namespace conclave::restore
