/// What a recovered cluster begins with, which settings come back, and where the backup goes on.
#include "conclave/restore/recovery.hpp"

#include "conclave/backup/file_names.hpp"
#include "conclave/location/succession.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

namespace conclave::restore {

TEST_CASE("a recovered cluster has the members that wait as learners, unless they are not declared") {
  RestoredState state{{}, ClusterId(5), [](const auto&) { return Result<void>(); }, TimelineId(6), raft::ClusterSettings{}};
  state.settings->members = {"n1", "n2"};
  evidence::Succession succession{"t", ClusterId(7), {"n1", "n1:1"}, {{"n1", "n1:1"}, {"n2", "n2:1"}}};
  succession.learners = {{MemberId(2), {}, "n2", "n2:1", {}}, {MemberId(3), {}, "n3", "n3:1", {}}};
  const raft::Membership membership = plan_recovery(state, succession, 0).value().membership;
  CHECK(membership.learners == std::vector{MemberId(2)});
  CHECK(membership.voters.size() == 1);
  CHECK(membership.timeline.recovered);
  CHECK(membership.timeline.parent == TimelineId(6));
}

TEST_CASE("a state's leases are counted without the sessions of clients") {
  StateTotals totals;
  for (const bool is_session : {false, true, true}) {
    mvcc::LeaseRow lease;
    lease.id = LeaseId(1);
    lease.ttl = seconds(10);
    lease.session = is_session;
    const codec::RowBytes row = codec::encode_row(lease);
    REQUIRE(totals.add(row.table, row.key, row.value).has_value());
  }
  CHECK(totals.leases == 1);
}

TEST_CASE("a restore keeps the declared members only for exactly the same voters") {
  raft::ClusterSettings old;
  old.members = {"n3", "n1", "n2"};
  old.spare_members = {"s1"};
  old.replica_members = {"r1"};
  old.leader_zone = "a";
  std::vector<engine::InitialMember> members{{"n1", "n1:1"}, {"n2", "n2:1"}, {"n3", "n3:1"}};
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
    REQUIRE(location::in_directory(place)->put(text_of(name), "log").has_value());
  };
  const auto place_of = [&](std::uint64_t timeline, std::uint64_t parent) {
    const History history{{ClusterId(timeline), TimelineId(timeline)}, origin::Restored{{{ClusterId(parent), TimelineId(parent)}}}};
    return location::continue_at(root, {}, history, nullptr).value();
  };
  CHECK(place_of(2, 1) == root);
  REQUIRE(location::in_directory(root)->put(backup::claim_name({ClusterId(1), TimelineId(1)}), "claim").has_value());
  write_log(root, 10);
  CHECK(place_of(9, 8) == root);
  CHECK(std::filesystem::exists(root + "/restored-as-cluster-9"));
  CHECK(location::newest_location(root, {}) == root);

  CHECK(place_of(2, 1) == root + "/timeline-2");
  write_log(root + "/timeline-2", 20);
  CHECK(place_of(2, 1) == root + "/timeline-2");
  CHECK_FALSE(std::filesystem::exists(root + "/timeline-2/restored-as-cluster-7"));
  CHECK(place_of(7, 1) == root);
  CHECK(std::filesystem::exists(root + "/timeline-2/restored-as-cluster-7"));
  CHECK(place_of(3, 2) == root + "/timeline-3");
  CHECK(location::newest_location(root + "/", {}) == root + "/timeline-3");

  write_log(root, 11);
  CHECK(location::newest_location(root, {}).error().code == Errc::wrong_cluster);
}

}  // namespace conclave::restore
