// What an operator gets to see of a survey.
#include <algorithm>
#include <map>
#include "conclave/lifecycle_core/survey_plan.hpp"

namespace conclave::lifecycle {
namespace {

/// What a recovery from `copy` would lose that one from `newest` would not.
std::string loss_by_choosing(const StateCopy& copy, const StateCopy& newest) {
  if (!lacks_writes_of(copy, newest)) return {};
  const bool is_known = is_same_history(copy, newest) && !copy.revision.is_zero() && copy.revision < newest.revision;
  if (is_known) return "revisions " + to_string(copy.revision.next()) + " to " + to_string(newest.revision);
  return (is_same_history(copy, newest) ? "the later log entries of " : "the writes of ") + name_of(newest);
}

advice::Report::Member reported_member(const Survey& survey, const PeerAnswer& answer, const std::string& peer_address) {
  using Seen = advice::Report::Member::State;
  const auto& report = answer.report;
  return {.name = answer.name,
          .state = !report                      ? Seen::unreachable
                   : report->recovering         ? Seen::recovering
                   : runs_engine(report->state) ? Seen::running
                                                : Seen::waiting,
          .detail = report ? report->waits_for : answer.failure,
          .client_address = report ? report->client_address : "",
          .peer_address = peer_address,
          .has_data = report && !lacks_data(report->state),
          .is_member = std::ranges::count(survey.members, answer.name) != 0};
}

}  // namespace

advice::Report report_of(const Findings& findings) {
  const Survey& survey = findings.survey;
  const Diagnosis& diagnosis = findings.diagnosis;
  advice::Report report{.seen_by = survey.answers.back().name,
                        .leader = diagnosis.leader,
                        .step = diagnosis.step == advice::Step::query ? advice::Step::wait : diagnosis.step,
                        .targets = diagnosis.targets,
                        .problem = diagnosis.problem,
                        .loses = diagnosis.loses,
                        .plan = plan_of(survey, diagnosis),
                        .choices = diagnosis.choices,
                        .missing_voters = diagnosis.missing_voters,
                        .needs_replace = survey.listed.empty()};
  for (const StateCopy& copy : diagnosis.copies) {
    if (!diagnosis.newest) break;
    report.copies.push_back({copy.kind, copy.holder, copy.place, copy.cluster, copy.timeline, copy.term, copy.index, copy.revision,
                             "", copy == *diagnosis.newest, loss_by_choosing(copy, *diagnosis.newest)});
  }
  std::map<std::string, advice::Report::Member> by_name;
  for (std::size_t i = 0; i < survey.answers.size(); ++i) {
    const PeerAnswer& answer = survey.answers[i];
    const ListedMember& probed = i < findings.peers.size() ? findings.peers[i] : survey.reached.at(0);
    if (answer.failure.empty() || !by_name.contains(answer.name))
      by_name[answer.name] = reported_member(survey, answer, probed.peer_address);
  }
  for (const std::string& name : diagnosis.retired) by_name.erase(name);
  for (const std::string& name : diagnosis.targets)
    by_name.try_emplace(name, reported_member(survey, {name, "it was not probed"}, ""));
  for (auto& [name, member] : by_name) report.members.push_back(std::move(member));
  return report;
}

}  // namespace conclave::lifecycle
