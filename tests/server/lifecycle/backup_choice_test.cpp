/// Which cluster may continue a backup, and which timeline of a backup a recovery takes.
#include "conclave/evidence/backup_choice.hpp"

#include "conclave/doctor/wording.hpp"
#include "conclave/test/catch.hpp"
#include "histories.hpp"

namespace conclave::doctor {
namespace {

/// Its revisions and its time grow with `id`, and it lacks the last writes of its parent.
StateCopy backed_up_timeline(std::uint64_t id, std::uint64_t parent) {
  const Fork fork{.parent = {ClusterId(parent), TimelineId(parent)}, .branch = {Term(1), Index(10), Revision(100 * id)}};
  return {.kind = StateCopy::Kind::backup,
          .holder = "n1",
          .place = "b/" + std::to_string(id),
          .history = {{ClusterId(id), TimelineId(id)}, origin::Restored{fork}},
          .term = Term(1),
          .index = Index(50),
          .millis = static_cast<std::int64_t>(1000 * id)};
}

}  // namespace

TEST_CASE("a cluster continues a backup that has its parent, if it began above the later timelines") {
  const std::vector<evidence::BackupTimeline> timelines{{backed_up_timeline(1, 0)}, {backed_up_timeline(3, 1)}};
  CHECK(may_continue(timelines, backed_up_timeline(4, 3).history));
  CHECK(may_continue(timelines, backed_up_timeline(4, 1).history));
  CHECK_FALSE(may_continue(timelines, backed_up_timeline(2, 1).history));
  CHECK_FALSE(may_continue(timelines, backed_up_timeline(9, 8).history));
  CHECK_FALSE(may_continue(timelines, backed_up_timeline(9, 0).history));
}

TEST_CASE("a recovery takes a restored timeline, unless it may be a drill") {
  std::vector<evidence::BackupTimeline> timelines{{backed_up_timeline(1, 0)}, {backed_up_timeline(2, 1)}};
  Survey survey;
  survey.answers = {test::responding("n1", {.state = MemberState::empty, .client_address = "n1"})};
  survey.listed = {"n1", "n2", "n3"};
  survey.reached = survey.recorded = {{"n1", "n1:1"}};
  const auto survives = [&](StateCopy copy) {
    copy.kind = StateCopy::Kind::member;
    survey.answers = {test::responding("n1", {.state = MemberState::closed, .copies = {copy}})};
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
    CHECK(problem_text(diagnose(survey)).contains("drill"));
    survives(timelines[0].copy);
    CHECK(recovered() == "none");
    survey.keep = HistoryId{ClusterId(1)};
    CHECK(recovered() == "b/1");
  }
}

}  // namespace conclave::doctor
