#include "disasters/obedient_operator.hpp"
#include <algorithm>
#include "conclave/doctor/wording.hpp"
#include "site/history_rules.hpp"

namespace conclave::sim {

using Advice = advice::Step;

std::optional<lifecycle::Findings> ObedientOperator::diagnose(ListedMachine& machine) {
  const auto found = std::make_shared<std::optional<lifecycle::Findings>>();
  machine.driver().diagnose(keep_, [found](const lifecycle::Findings& findings) { *found = findings; });
  for (const Instant until = site_.world.now() + seconds(4); !*found && machine.is_up() && site_.world.now() < until;)
    site_.world.run_until(site_.world.now() + milliseconds(5));
  return machine.is_up() ? *found : std::nullopt;
}

bool ObedientOperator::submit(ListedMachine& target, const std::string& plan) {
  const auto findings = diagnose(target);
  const auto order = findings ? lifecycle::order_for(*findings, advice::decode_plan(plan).value(), {}) : fail(Errc::timeout);
  if (!order) return false;
  const lifecycle::Diagnosis& diagnosis = findings->diagnosis;
  target.note("accepts: " + plan + "; " + problem_text(diagnosis));
  if (diagnosis.step == Advice::reclaim) return site_.backup->reclaim(diagnosis.newest->history.cluster), true;
  if (diagnosis.step == Advice::evict && target.directory() != nullptr && target.directory()->cluster == order->given_up) {
    check_eviction(site_, target, diagnosis);
    const StateCopy& own = *data_in(findings->survey.answers.back());
    if (site_.backup && target.reaches_backup && is_child_of(own, *diagnosis.newest)) site_.backup->revoke(own.history.cluster);
    if (site_.backup && target.reaches_backup && is_child_of(*diagnosis.newest, own))
      site_.backup->confirm_successor_of(own.history.cluster);
  }
  target.driver().take(*order);
  return true;
}

ListedMachine* ObedientOperator::reach(const ListedMachine& from, const std::string& address) const {
  for (const auto& machine : site_.machines) {
    if (machine->config().client_address != address || !machine->driver().view()) continue;
    const bool is_cut =
        site_.network.is_cut(from.endpoint(), machine->endpoint()) || site_.network.is_cut(machine->endpoint(), from.endpoint());
    if (reaches_all || !is_cut) return machine.get();
  }
  return nullptr;
}

Result<advice::Report> ObedientOperator::run_doctor(const ListedMachine& from) {
  constexpr int requests_max = 40;
  std::vector endpoints{from.config().client_address};
  for (const auto& machine : site_.machines) {
    const std::string& address = machine->config().client_address;
    const bool is_endpoint = site_.endpoints.empty() || std::ranges::count(site_.endpoints, address) != 0;
    if (machine.get() != &from && is_endpoint) endpoints.push_back(address);
  }
  advice::Evidence evidence{endpoints};
  for (int request = 0; request < requests_max; ++request) {
    const advice::Word word = advice::last_word(evidence);
    if (const auto* report = std::get_if<advice::Report>(&word)) {
      if (!keep_) on_advice(*report);
      return *report;
    }
    if (const auto* error = std::get_if<Error>(&word)) return fail(*error);
    if (const auto* again = std::get_if<advice::LookAgain>(&word)) {
      site_.world.run_until(site_.world.now() + advice::second_look_delay);
      evidence = {endpoints, again->unconfirmed};
    } else if (const auto* wanted = std::get_if<advice::Diagnose>(&word)) {
      ListedMachine* const machine = reach(from, wanted->address);
      const auto findings = machine != nullptr ? diagnose(*machine) : std::nullopt;
      evidence.diagnosed.emplace(wanted->address,
                                 findings ? Result<advice::Report>(doctor::report_of(*findings)) : fail(Errc::not_sent));
    } else {
      for (const std::string& address : std::get<advice::Describe>(word).addresses) {
        ListedMachine* const machine = reach(from, address);
        evidence.described.emplace(
            address, machine != nullptr ? Result<PeerReport>(machine->driver().view()->report) : fail(Errc::not_sent));
      }
    }
  }
  return fail(Errc::timeout, "the members keep changing");
}

void ObedientOperator::discard_drill(ListedMachine& machine) {
  const auto findings = diagnose(machine);
  const auto names_drill = [](const doctor::Finding& found) {
    return std::holds_alternative<doctor::finding::BackupIsDisputed>(found) ||
           std::holds_alternative<doctor::finding::BackupMayBeDrill>(found);
  };
  if (!findings || findings->diagnosis.step != Advice::wait || std::ranges::none_of(findings->diagnosis.findings, names_drill))
    return;
  if (findings->survey.backup_is_forked) return site_.backup->revoke(findings->survey.stored.back().history.cluster);
  for (const StateCopy& copy : findings->diagnosis.copies)
    if (copy.kind == StateCopy::Kind::member) keep_ = copy.history.id();
}

std::string ObedientOperator::consult(ListedMachine& machine) {
  auto report = run_doctor(machine);
  const bool must_choose = report && report->step == Advice::choose;
  if (must_choose || (report && !report->choices.empty() && prng_.chance(1, 3) && site_.report.choices != choices_max_)) {
    const advice::Report::Copy& kept = *report->data_of(report->choices.at(prng_.below(report->choices.size())).member);
    keep_ = kept.history;
    site_.report.choices += must_choose ? 0U : 1U;
    report = run_doctor(machine);
  }
  if (!report) return "the doctor fails: " + report.error().message();
  machine.note("runs the doctor: " + report->problem);
  // `conclavectl recover` returns only when the recovery has ended, so the operator types nothing meanwhile.
  using Listed = advice::Report::Member;
  if (std::ranges::count(report->members, Listed::State::recovering, &Listed::state) != 0)
    return keep_ = std::nullopt, "a recovery is under way";
  bool is_accepted = false;
  for (const std::string& name : report->targets) {
    ListedMachine& target = site_.machine_named(name);
    if (report->step == Advice::configure) target.lose_disk();  // it is told to move the data directory away
    if (report->step == Advice::start || report->step == Advice::configure) target.boot();
    if (advice::is_for_recover(report->step) && submit(target, report->plan)) is_accepted = true;
  }
  commands_ += is_accepted && !keep_ ? 1 : 0;
  if (report->step != Advice::evict || !report->leader.empty()) keep_ = std::nullopt;
  if (report->step == Advice::wait && report->leader.empty() && site_.backup) discard_drill(machine);
  // conclavectl waits until the members have acted.
  if (is_accepted) site_.world.run_until(site_.world.now() + seconds(3));
  return report->problem;
}

}  // namespace conclave::sim
