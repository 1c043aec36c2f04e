// What an operator gets to see of a survey.
#include <algorithm>
#include <map>
#include "conclave/doctor/survey_plan.hpp"
#include "conclave/doctor/wording.hpp"

namespace conclave::doctor {
namespace {

advice::Report::Member reported_member(const Survey& survey, const PeerAnswer& answer, const std::string& peer_address) {
  using Seen = advice::Report::Member::State;
  const auto& report = answer.report;
  return {.name = answer.name,
          .state = !report                      ? Seen::unreachable
                   : report->recovering         ? Seen::recovering
                   : runs_engine(report->state) ? Seen::running
                                                : Seen::waiting,
          .detail = report ? report->waits_for : report.error().text,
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
                        .problem = problem_text(diagnosis),
                        .loses = loss_text(diagnosis),
                        .plan = plan_of(survey, diagnosis).transform(advice::encode_plan).value_or(""),
                        .missing_voters = diagnosis.missing_voters,
                        .needs_replace = survey.listed.empty()};
  for (const Diagnosis::Choice& choice : diagnosis.choices) report.choices.push_back({choice.member, text_of(choice.losses)});
  for (const StateCopy& copy : diagnosis.copies) {
    if (!diagnosis.newest) break;
    report.copies.push_back({copy.kind, copy.holder, copy.place, copy.history.id(), copy.term, copy.index, copy.revision, "",
                             copy == *diagnosis.newest, loss_by_choosing(copy, *diagnosis.newest)});
  }
  std::map<std::string, advice::Report::Member> by_name;
  for (std::size_t i = 0; i < survey.answers.size(); ++i) {
    const PeerAnswer& answer = survey.answers[i];
    const ListedMember& probed = i < findings.peers.size() ? findings.peers[i] : survey.reached.at(0);
    if (answer.report || !by_name.contains(answer.name))
      by_name[answer.name] = reported_member(survey, answer, probed.peer_address);
  }
  for (const std::string& name : diagnosis.retired) by_name.erase(name);
  for (const std::string& name : diagnosis.targets)
    by_name.try_emplace(name, reported_member(survey, peering::no_answer(name, "it was not probed"), ""));
  for (auto& [name, member] : by_name) report.members.push_back(std::move(member));
  return report;
}

}  // namespace conclave::doctor
