/// Which cluster may continue a backup, and which timeline of a backup a recovery takes.
#include "conclave/lifecycle_core/backup_choice.hpp"

#include "conclave/lifecycle_core/diagnosis.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::lifecycle {
namespace {

/// Its revisions and its time grow with `id`, and it lacks the last writes of its parent.
StateCopy backed_up_timeline(std::uint64_t id, std::uint64_t parent) {
  return {.kind = StateCopy::Kind::backup,
          .holder = "n1",
          .place = "b/" + std::to_string(id),
          .cluster = ClusterId(id),
          .timeline = TimelineId(id),
          .parent = TimelineId(parent),
          .term = Term(1),
          .index = Index(50),
          .millis = static_cast<std::int64_t>(1000 * id),
          .parent_cluster = ClusterId(parent),
          .branch = {Term(1), Index(10), Revision(100 * id)}};
}

}  // namespace

TEST_CASE("a cluster continues a backup that has its parent, if it began above the later timelines") {
  const std::vector<BackupTimeline> timelines{{backed_up_timeline(1, 0)}, {backed_up_timeline(3, 1)}};
  CHECK(may_continue(timelines, backed_up_timeline(4, 3)));
  CHECK(may_continue(timelines, backed_up_timeline(4, 1)));
  CHECK_FALSE(may_continue(timelines, backed_up_timeline(2, 1)));
  CHECK_FALSE(may_continue(timelines, backed_up_timeline(9, 8)));
  CHECK_FALSE(may_continue(timelines, backed_up_timeline(9, 0)));
}

TEST_CASE("a recovery takes a restored timeline, unless it may be a drill") {
  std::vector<BackupTimeline> timelines{{backed_up_timeline(1, 0)}, {backed_up_timeline(2, 1)}};
  Survey survey;
  survey.answers = {{.name = "n1", .report = PeerReport{.state = MemberState::empty, .client_address = "n1"}}};
  survey.listed = {"n1", "n2", "n3"};
  survey.reached = survey.recorded = {{"n1", "n1:1"}};
  const auto survives = [&](StateCopy copy) {
    copy.kind = StateCopy::Kind::member;
    survey.answers[0].report = PeerReport{.state = MemberState::closed, .copies = {copy}};
  };
  const auto recovered = [&] {
    rank_timelines(timelines);
    survey.stored = {timelines[0].copy, timelines[1].copy};
    const Diagnosis diagnosis = diagnose(survey);
    return diagnosis.step == Diagnosis::Step::recover ? diagnosis.newest->place : "none";
  };
  CHECK(recovered() == "b/2");

  SECTION("the clocks do not decide") {
    timelines[0].copy.millis = 9000;
    CHECK(recovered() == "b/2");
  }
  SECTION("the earlier cluster has outlived it") {
    timelines[1].overlaps = true;
    timelines[0].copy.millis = 9000;
    CHECK(recovered() == "b/1");
  }
  SECTION("it has outlived the earlier cluster") {
    timelines[1].overlaps = true;
    CHECK(recovered() == "none");
    survives(timelines[0].copy);
    CHECK(recovered() == "b/1");
    survives(timelines[1].copy);
    CHECK(recovered() == "b/2");
  }
  SECTION("it ran on other machines") {
    survey.recorded = {{"d1", "d1:1"}};
    CHECK(recovered() == "b/2");
    CHECK(diagnose(survey).problem.find("drill") != std::string::npos);
    survives(timelines[0].copy);
    CHECK(recovered() == "none");
    survey.keep = {ClusterId(1)};
    CHECK(recovered() == "b/1");
  }
}

}  // namespace conclave::lifecycle
