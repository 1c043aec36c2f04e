// Who may act on a diagnosis.
#include <algorithm>
#include <array>
#include "conclave/base/assert.hpp"
#include "conclave/base/parse_number.hpp"
#include "conclave/base/rare_branch.hpp"
#include "conclave/lifecycle_core/diagnosis.hpp"

namespace conclave::lifecycle {
namespace {

constexpr std::string_view choice_prefix = "choose ";

}  // namespace

std::string plan_of(const Survey& survey, const Diagnosis& diagnosis) {
  if (!diagnosis.newest) return {};
  const StateCopy& newest = *diagnosis.newest;
  const std::string choice = survey.keep.cluster.is_zero() ? "" : std::string(choice_prefix) + to_string(survey.keep.cluster) + " ";
  const std::string history = to_string(newest.cluster) + " " + to_string(newest.timeline);
  if (diagnosis.step == Diagnosis::Step::reclaim) return choice + "reclaim for " + history;
  if (diagnosis.step != Diagnosis::Step::recover) return choice + "keep " + history;
  std::string plan = choice + "recover " + history + " " + to_string(newest.index) + " without ";
  for (const std::string& name : diagnosis.unseen) plan += (&name == diagnosis.unseen.data() ? "" : ",") + name;
  return plan;
}

/// The numbers of such a plan begin with the cluster, the cluster again and the timeline.
Lineage kept_by(std::string_view plan) {
  if (!plan.starts_with(choice_prefix)) return {};
  std::array<std::uint64_t, 3> numbers{};
  for (std::uint64_t& number : numbers) {
    plan.remove_prefix(std::min(plan.find_first_of("0123456789"), plan.size()));
    number = leading_number(plan);
    plan.remove_prefix(std::min(plan.find(' '), plan.size()));
  }
  return {ClusterId(numbers[0]), TimelineId(numbers[2])};
}

std::string growth_of_backup(const StateCopy& history, std::span<const StateCopy> earlier, std::span<const StateCopy> later) {
  for (const StateCopy& copy : later) {
    const auto before = std::ranges::find(earlier, copy.place, &StateCopy::place);
    if (copy.kind == StateCopy::Kind::backup && is_same_history(copy, history) && before != earlier.end() &&
        copy.index > before->index)
      return name_of(copy) + " is still growing, so its cluster has a quorum; check --members, --backup-to and the network";
  }
  return {};
}

RecoveryVerdict judge_recovery(const Survey& survey, const Diagnosis& diagnosis, const std::string& self,
                               const RecoveryOrder& order) {
  using Kind = RecoveryVerdict::Kind;
  using Origin = RecoveryOrder::Origin;
  // Each announces its recovery before it surveys, so of two that reach each other at least one sees the other.
  for (const PeerAnswer& answer : survey.answers)
    if (answer.name != self && answer.report && answer.report->recovering)
      return {Kind::refuse, answer.name + " is recovering or restoring the cluster already"};
  if (!diagnosis.leader.empty()) return {Kind::refuse, diagnosis.leader + " leads the cluster"};
  for (const PeerAnswer& answer : survey.answers)
    if (answer.report && answer.report->starting) return {.kind = Kind::wait, .reason = diagnosis.problem, .keeps_time = true};
  if (diagnosis.step == Diagnosis::Step::query && order.origin == Origin::flag) return {Kind::wait, diagnosis.problem};
  if (diagnosis.step != Diagnosis::Step::recover) return {Kind::refuse, diagnosis.problem};
  CONCLAVE_ASSERT(diagnosis.newest.has_value());
  const StateCopy& newest = *diagnosis.newest;
  if (!order.history.is_zero() && newest.cluster != order.history)
    return {Kind::refuse, describe(newest) + " has another history than the one that was accepted"};
  const StateCopy* source = nullptr;
  for (const StateCopy& copy : diagnosis.copies) {
    const bool will_do = copy.holder == self && is_same_history(copy, newest) && !lacks_writes_of(copy, newest);
    if (will_do && (source == nullptr || copy.kind < source->kind)) source = &copy;
  }
  if (source == nullptr) {
    CONCLAVE_RARE_BRANCH("lifecycle: a recovery finds a newer copy elsewhere");
    const auto own = std::ranges::find(diagnosis.copies, self, &StateCopy::holder);
    return {Kind::refuse, describe(newest) + " has a newer log" + (own == diagnosis.copies.end() ? "" : " than " + describe(*own)) +
                              "; recover from " + newest.holder + " instead"};
  }
  if (order.origin == Origin::flag && std::ranges::count(diagnosis.unseen, the_backup) != 0)
    return {Kind::wait, "the backup may be newer than " + describe(*source) + ": " + survey.backup_problem +
                            "; `conclavectl recover` can go on without it"};
  if (order.origin == Origin::deadline && !diagnosis.doubt.empty()) return {Kind::refuse, diagnosis.doubt};
  for (const std::string& name : diagnosis.unseen)
    if (order.origin == Origin::command && std::ranges::count(order.accepted, name) == 0)
      return {Kind::refuse, name + " no longer responds"};
  return {Kind::proceed, "the cluster has no quorum", *source};
}

}  // namespace conclave::lifecycle
