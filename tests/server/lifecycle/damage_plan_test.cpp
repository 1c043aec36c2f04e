/// When a member gives up a damaged data directory.
#include "conclave/evidence/damage_plan.hpp"

#include "conclave/test/catch.hpp"
#include "histories.hpp"

namespace conclave::evidence {
namespace {

/// n1 is damaged, n2 leads, and n3 follows.
struct DamagedCluster {
  DamagedCluster() {
    PeerReport report;
    report.asker_listed = true;
    report.copies = {{.index = Index(10)}};
    report.stored = Index(11);
    report.voters = {{Incarnation(1), "n1", {}, {}}, {Incarnation(2), "n2", {}, {}}, {Incarnation(3), "n3", {}, {}}};
    for (const std::uint64_t number : {2U, 3U})
      answers.push_back({"n" + std::to_string(number), peering::PeerResponse{report, {own.cluster}, Incarnation(number)}});
    answers[0].report->leads = true;
  }
  template <class Step>
  [[nodiscard]] bool ends_in() {
    return std::holds_alternative<Step>(plan.next(own, answers));
  }

  DamagePlan plan;
  DamagedDirectory own{"n1", ClusterId(5)};
  std::vector<PeerAnswer> answers;
};

}  // namespace

TEST_CASE_METHOD(DamagedCluster, "damaged data is given up only beside a sound majority of its own cluster") {
  CHECK(ends_in<verdict::SetAside>());
  SECTION("a silent voter") { answers[1] = test::timed_out("n3"); }
  SECTION("a damaged voter") { answers[1].report->state = MemberState::impaired; }
  SECTION("a voter with another directory") { answers[1].report->incarnation = Incarnation(9); }
  SECTION("another cluster") { own.cluster = ClusterId(6); }
  CHECK(ends_in<verdict::Exit>());
}

TEST_CASE_METHOD(DamagedCluster, "a voter is sound only once it has stored an entry that was appended after the question") {
  answers[0].report->stored = answers[1].report->stored = Index(10);
  CHECK(ends_in<verdict::Wait>());
  answers[0].report->stored = answers[0].report->copies[0].index = Index(11);
  CHECK(ends_in<verdict::Wait>());
  answers[1].report->stored = Index(11);
  CHECK(ends_in<verdict::SetAside>());
}

TEST_CASE_METHOD(DamagedCluster, "a damaged member waits for a leader, and does not rejoin again and again") {
  SECTION("an election") { answers[0].report->leads = false; }
  SECTION("a deposed leader") { answers[1].report->term = Term(2); }
  SECTION("a failing disk") { own.recent_rejoins = 3; }
  CHECK(ends_in<verdict::Wait>());
}

TEST_CASE_METHOD(DamagedCluster, "damaged data is deleted only for want of room, and only if its cluster is known") {
  own.has_room = false;
  CHECK(ends_in<verdict::Discard>());
  own.cluster = {};
  CHECK(ends_in<verdict::SetAside>());
}

}  // namespace conclave::evidence
