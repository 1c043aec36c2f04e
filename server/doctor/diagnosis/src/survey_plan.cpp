#include "conclave/doctor/survey_plan.hpp"
#include <algorithm>
#include <utility>
#include "conclave/base/assert.hpp"
#include "conclave/raft/membership_change.hpp"
#include "mutants.hpp"

namespace conclave::doctor {

SurveyPlan::SurveyPlan(const Options& options, evidence::OwnView view, Survey listing)
    : view_(std::move(view)), known_(options.known), findings_{std::move(listing)} {
  Survey& survey = findings_.survey;
  for (const ListedMember& member : view_.self.members)
    if (std::ranges::count(known_, member) != 0) survey.listed.push_back(member.name);
  known_.insert(known_.end(), options.standbys.begin(), options.standbys.end());
  known_.insert(known_.end(), view_.callers.begin(), view_.callers.end());
  survey.former_voters = view_.membership.timeline.former_voters;
  for (const raft::Member& member : view_.membership.members) {
    known_.push_back({member.name, member.peer_address});
    survey.members.push_back(member.name);
    if (raft::is_voter(view_.membership, member.id) || (!member.standby && !member.replica)) ++survey.voters;
    if (member.incarnation.is_zero()) survey.vacant.push_back(member.name);
  }
  for (StateCopy& copy : survey.stored) {
    copy.holder = view_.self.name;
    // A leader knows how far its backup reaches without reading it.
    if (view_.status && view_.status->backup && copy.history.timeline == view_.status->timeline && copy.revision.is_zero())
      copy.revision = view_.status->backup->last_revision;
  }
  survey.answers = {{view_.self.name, peering::PeerResponse{view_.report, {}, view_.self.incarnation}}};
  survey.reached = {{view_.self.name, options.peer_address}};
}

std::vector<ListedMember> SurveyPlan::unasked_peers() const {
  auto peers = peering::peers_to_ask(view_.self.name, known_, findings_.survey.answers);
  std::erase_if(peers, [&](const ListedMember& peer) { return std::ranges::count(findings_.peers, peer) != 0; });
  return peers;
}

SurveyPlan::Step SurveyPlan::next() {
  constexpr int rounds_max = 3;
  if (auto peers = unasked_peers(); !peers.empty() && rounds_++ < rounds_max) {
    findings_.peers.insert(findings_.peers.end(), peers.begin(), peers.end());
    return Probe{std::move(peers)};
  }
  Survey& survey = findings_.survey;
  Diagnosis& diagnosis = findings_.diagnosis = diagnose(survey);
  if (diagnosis.step == Diagnosis::Step::recover) {
    const StateCopy& newest = *diagnosis.newest;
    if (std::ranges::count(survey.stored, newest) != 0) {
      // A listing shows neither that the files are intact, nor the last revision, nor the members.
      const auto content = std::ranges::find(contents_, newest, &StoredContent::copy);
      if (content == contents_.end()) return Read{newest};
      findings_.administrators = content->administrators;
      survey.recorded = content->members;
    } else if (newest.kind == StateCopy::Kind::member && newest.holder == view_.self.name) {
      survey.recorded = evidence::addresses_in(view_.membership);
    }
    diagnosis = diagnose(survey);
  }
  // Only the leader's uploader compares the log with the backup's, which shows a quorum whose disks were rolled back.
  if (view_.status && view_.status->backup && view_.status->backup->failing && diagnosis.step != Diagnosis::Step::none &&
      diagnosis.step < Diagnosis::Step::evict)
    diagnosis.findings.emplace_back(finding::BackupFails{view_.status->backup->error});
  return findings_;
}

void SurveyPlan::probed(std::span<const PeerAnswer> answers) {
  Survey& survey = findings_.survey;
  CONCLAVE_ASSERT(survey.answers.size() - 1 + answers.size() == findings_.peers.size());
  for (const PeerAnswer& answer : answers) {
    if (answer.report) survey.reached.push_back(findings_.peers[survey.answers.size() - 1]);
    survey.answers.insert(survey.answers.end() - 1, answer);
  }
}

void SurveyPlan::read(const Result<StoredContent>& content) {
  Survey& survey = findings_.survey;
  const auto stored = std::ranges::find(survey.stored, findings_.diagnosis.newest.value());
  CONCLAVE_ASSERT(stored != survey.stored.end());
  if (!content) {
    survey.backup_problem = content.error().context;
    survey.stored.erase(stored);
    return;
  }
  if (!content->damage.empty()) survey.backup_problem = content->damage;
  if (!content->damage.empty() && stored->index > content->copy.index)
    survey.backup_problem = "the last " + std::to_string(stored->index.minus(content->copy.index)) + " log entries of " +
                            describe(*stored) + " cannot be used: " + content->damage;
  StoredContent& kept = contents_.emplace_back(*content);
  if (mutants::ask_only_listed) kept.members.clear();
  *stored = kept.copy;
  known_.insert(known_.end(), kept.members.begin(), kept.members.end());
  rounds_ = 0;
}

}  // namespace conclave::doctor
