// Who may act on a diagnosis.
#include <algorithm>
#include "conclave/base/assert.hpp"
#include "conclave/base/rare_branch.hpp"
#include "conclave/doctor/diagnosis.hpp"
#include "conclave/evidence/newest_copy.hpp"

namespace conclave::doctor {

std::optional<advice::Plan> plan_of(const Survey& survey, const Diagnosis& diagnosis) {
  using Kind = advice::Plan::Kind;
  if (!diagnosis.newest) return std::nullopt;
  const HistoryId history = diagnosis.newest->history.id();
  const bool is_chosen = survey.keep.has_value();
  if (diagnosis.step == Diagnosis::Step::recover)
    return advice::Plan{Kind::recover, history, is_chosen, diagnosis.newest->index, diagnosis.unseen};
  return advice::Plan{diagnosis.step == Diagnosis::Step::reclaim ? Kind::reclaim : Kind::keep, history, is_chosen};
}

std::optional<Finding> growth_of_backup(HistoryId history, std::span<const StateCopy> earlier, std::span<const StateCopy> later) {
  for (const StateCopy& copy : later) {
    const auto before = std::ranges::find(earlier, copy.place, &StateCopy::place);
    if (copy.kind == StateCopy::Kind::backup && is_same_history(copy.history, history) && before != earlier.end() &&
        copy.index > before->index)
      return finding::BackupGrows{copy};
  }
  return std::nullopt;
}

RecoveryVerdict judge_recovery(const Survey& survey, const Diagnosis& diagnosis, const std::string& self,
                               const RecoveryOrder& order) {
  using Kind = RecoveryVerdict::Kind;
  using Origin = RecoveryOrder::Origin;
  // Each announces its recovery before it surveys, so of two that reach each other at least one sees the other.
  for (const PeerAnswer& answer : survey.answers)
    if (answer.name != self && answer.report && answer.report->recovering)
      return {Kind::refuse, {finding::RecoveringAlready{answer.name}}};
  if (!diagnosis.leader.empty()) return {Kind::refuse, {finding::HasLeader{}}};
  for (const PeerAnswer& answer : survey.answers)
    if (answer.report && answer.report->starting) return {.kind = Kind::wait, .reasons = diagnosis.findings, .keeps_time = true};
  if (diagnosis.step == Diagnosis::Step::query && order.origin == Origin::flag) return {Kind::wait, diagnosis.findings};
  if (diagnosis.step != Diagnosis::Step::recover) return {Kind::refuse, diagnosis.findings};
  const StateCopy& newest = diagnosis.newest.value();
  if (order.cluster && newest.history.cluster != order.cluster) return {Kind::refuse, {finding::OtherHistoryWasAccepted{}}};
  const StateCopy* source = nullptr;
  for (const StateCopy& copy : diagnosis.copies) {
    const bool will_do = copy.holder == self && is_same_history(copy, newest) && !evidence::lacks_writes_of(copy, newest);
    if (will_do && (source == nullptr || copy.kind < source->kind)) source = &copy;
  }
  if (source == nullptr) {
    CONCLAVE_RARE_BRANCH("lifecycle: a recovery finds a newer copy elsewhere");
    const auto own = std::ranges::find(diagnosis.copies, self, &StateCopy::holder);
    return {Kind::refuse, {finding::NewerElsewhere{own == diagnosis.copies.end() ? std::nullopt : std::optional(*own)}}};
  }
  if (order.origin == Origin::flag && std::ranges::contains(diagnosis.unseen, the_backup))
    return {Kind::wait, {finding::BackupIsUnread{*source, survey.backup_problem}}};
  if (order.origin == Origin::deadline && diagnosis.needs_operator) return {Kind::refuse, {finding::NeedsOperator{}}};
  for (const std::string& name : diagnosis.unseen)
    if (order.origin == Origin::command && !std::ranges::contains(order.accepted, name))
      return {Kind::refuse, {finding::FellSilent{name}}};
  CONCLAVE_ASSERT(diagnosis.election_timeouts > 0);
  return {.kind = Kind::proceed, .source = *source};
}

}  // namespace conclave::doctor
