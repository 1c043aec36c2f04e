#include "disasters/obedient_operator.hpp"
#include <algorithm>
#include "site/history_rules.hpp"

namespace conclave::sim {

using Advice = lifecycle::Diagnosis::Step;

std::optional<lifecycle::Findings> ObedientOperator::diagnose(ListedMachine& machine) {
  const auto found = std::make_shared<std::optional<lifecycle::Findings>>();
  machine.driver().diagnose(keep_, [found](const lifecycle::Findings& findings) { *found = findings; });
  for (const Instant until = site_.world.now() + seconds(4); !*found && machine.is_up() && site_.world.now() < until;)
    site_.world.run_until(site_.world.now() + milliseconds(5));
  return machine.is_up() ? *found : std::nullopt;
}

bool ObedientOperator::submit(ListedMachine& target, const std::string& plan) {
  const auto findings = diagnose(target);
  const auto order = findings ? lifecycle::order_for(*findings, plan, {}) : fail(Errc::timeout);
  if (!order) return false;
  const lifecycle::Diagnosis& diagnosis = findings->diagnosis;
  target.note("accepts: " + plan + "; " + diagnosis.problem);
  if (diagnosis.step == Advice::reclaim) return site_.backup->reclaim(diagnosis.newest->cluster), true;
  if (diagnosis.step == Advice::evict && target.directory() != nullptr && target.directory()->cluster == order->given_up) {
    check_eviction(site_, target, diagnosis);
    const StateCopy& own = *lifecycle::data_in(findings->survey.answers.back());
    if (site_.backup && target.reaches_backup && lifecycle::is_child_of(own, *diagnosis.newest)) site_.backup->revoke(own.cluster);
    if (site_.backup && target.reaches_backup && lifecycle::is_child_of(*diagnosis.newest, own))
      site_.backup->confirm_successor_of(own.cluster);
  }
  target.driver().take(*order);
  return true;
}

std::string ObedientOperator::consult(ListedMachine& machine) {
  auto findings = diagnose(machine);
  if (findings && !findings->diagnosis.choices.empty() && prng_.chance(1, 3) && site_.report.choices != choices_max_) {
    const std::string& chosen = findings->diagnosis.choices.front().member;
    keep_ = std::ranges::find(findings->diagnosis.copies, chosen, &StateCopy::holder)->cluster;
    ++site_.report.choices;
    findings = diagnose(machine);
  }
  if (findings && findings->diagnosis.step == Advice::recover)
    findings = diagnose(site_.machine_named(findings->diagnosis.targets.front()));
  if (!findings) return "the doctor does not respond";
  const lifecycle::Diagnosis& diagnosis = findings->diagnosis;
  const auto recovers = [](const peering::PeerAnswer& answer) { return answer.report && answer.report->recovering; };
  if (std::ranges::any_of(findings->survey.answers, recovers)) return keep_ = {}, "a recovery is under way";
  bool is_accepted = false;
  for (const std::string& name : diagnosis.targets) {
    if (diagnosis.step == Advice::start) site_.machine_named(name).boot();
    if (diagnosis.step >= Advice::recover && submit(site_.machine_named(name), plan_of(findings->survey, diagnosis)))
      is_accepted = true;
  }
  commands_ += is_accepted && keep_.is_zero() ? 1 : 0;
  if (diagnosis.step != Advice::evict || !diagnosis.leader.empty()) keep_ = {};
  // conclavectl waits until the members have acted.
  if (is_accepted) site_.world.run_until(site_.world.now() + seconds(3));
  return diagnosis.problem;
}

}  // namespace conclave::sim
