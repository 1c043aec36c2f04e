#include <absl/strings/str_join.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <memory>

#include "advice_text.hpp"
#include "commands.hpp"
#include "conclave/advice/plan.hpp"
#include "deadline.hpp"
#include "diagnosis.hpp"

namespace conclave::ctl {
namespace {

using RecoverAction = protocol::OperatorRequest::Action;

/// A member that recovers must load the whole state twice, and does not respond during the second time.
constexpr milliseconds recovery_wait_max = std::chrono::hours(1);
constexpr milliseconds restart_wait_max = std::chrono::minutes(10);
constexpr milliseconds joins_wait_max = std::chrono::minutes(1);
/// A member that has heard of the new leader acts on that within this time.
constexpr milliseconds join_reaction_max = seconds(4);
constexpr int plan_attempts_max = 3;

struct RecoverFlags {
  bool yes = false;
  bool clear_alarm = false;
  std::string keep;
};

void print_progress(const Session& session, const std::string& line) {
  std::FILE* const out = session.json() ? stderr : stdout;
  std::fprintf(out, "%s\n", line.c_str());
  std::fflush(out);
}

bool is_confirmed_at_terminal() {
  if (::isatty(STDIN_FILENO) == 0)
    return program::print_error("conclavectl", "nothing was changed; pass --yes to accept that loss"), false;
  std::fputs("Type yes to go on: ", stderr);
  std::string answer;
  if (std::getline(std::cin, answer) && answer == "yes") return true;
  program::print_error("conclavectl", "nothing was changed");
  return false;
}

/// Until the member neither recovers nor restarts. With `leaves`, also until it no longer has that history.
Result<void> follow_member(const Session& session, const DiagnosedMember& member, const advice::Report::Copy* leaves = nullptr) {
  const Deadline whole(leaves == nullptr ? recovery_wait_max : restart_wait_max);
  std::string shown;
  for (Deadline silence(restart_wait_max); whole.pause_for_next_round();) {
    const auto reply = call_diagnosed(session, member, {RecoverAction::describe});
    if (!reply && !silence.pause_for_next_round()) return fail(reply.error());
    if (!reply || !reply->report) continue;
    silence = Deadline(restart_wait_max);
    const PeerReport& report = *reply->report;
    const auto is_left = [&](const StateCopy& copy) {
      return copy.kind == StateCopy::Kind::member && leaves != nullptr && !copy.index.is_zero() &&
             is_same_history(copy.history, leaves->history);
    };
    if (!report.recovering && !report.starting && std::ranges::none_of(report.copies, is_left)) return {};
    if (!report.waits_for.empty() && std::exchange(shown, report.waits_for) != report.waits_for)
      print_progress(session, member.name + ": " + shown);
  }
  return fail(Errc::timeout, member.name + " has not finished; run the command again to follow it");
}

Result<void> carry_out_plan(const Session& session, const advice::Report& diagnosis) {
  for (const std::string& target : diagnosis.targets) {
    // The member may close its ports before its reply is sent. What became of the order shows afterwards.
    const auto sent =
        call_diagnosed(session, *diagnosis.member(target), {.action = RecoverAction::recover, .plan = diagnosis.plan});
    if (!sent && sent.error().code != Errc::shutting_down) return fail(sent.error());
  }
  for (const std::string& target : diagnosis.targets) {
    const auto* const given_up = diagnosis.step == advice::Step::evict ? diagnosis.data_of(target) : nullptr;
    if (auto done = follow_member(session, *diagnosis.member(target), given_up); !done) return done;
    if (given_up != nullptr) print_progress(session, target + " has set its data aside.");
  }
  return {};
}

/// Whether a member has refused its order because it now sees other copies, or is starting. A new plan needs a new confirmation.
bool needs_new_plan(const Session& session, const Result<void>& done, int attempt) {
  if (done || attempt >= plan_attempts_max) return false;
  if (done.error().code != Errc::invalid_argument && done.error().code != Errc::no_leader) return false;
  print_progress(session, "The cluster has changed since this diagnosis; looking again.");
  return true;
}

/// The member at which the plan founds a cluster, if it does. The others may hear of that cluster only seconds later.
std::optional<DiagnosedMember> founder_in(const advice::Report& diagnosis) {
  return diagnosis.step == advice::Step::recover ? std::optional(*diagnosis.member(diagnosis.targets.at(0))) : std::nullopt;
}

/// While the members restart and join the new leader, a diagnosis can fail or advise what is about to happen by itself.
Result<advice::Report> await_joins(const Session& session, const std::optional<DiagnosedMember>& founder) {
  const Deadline deadline(joins_wait_max);
  const Deadline silence(join_reaction_max);
  std::string shown;
  for (Deadline reaction(join_reaction_max);;) {
    auto diagnosis = get_diagnosis(session, {.first = founder});
    if (diagnosis && !diagnosis->leader.empty() && diagnosis->step == advice::Step::wait && silence.has_passed() &&
        std::exchange(shown, diagnosis->problem) != diagnosis->problem)
      print_progress(session, diagnosis->leader + " leads the cluster; waiting up to a minute for the others: " + shown);
    if (!diagnosis || diagnosis->step == advice::Step::wait) {
      reaction = Deadline(join_reaction_max);
    } else if (diagnosis->step == advice::Step::none || reaction.has_passed() ||
               (!diagnosis->refusal.empty() && diagnosis->leader.empty())) {
      return diagnosis;
    }
    if (!deadline.pause_for_next_round()) return diagnosis;
  }
}

bool needs_order(const advice::Report& diagnosis) {
  return is_for_recover(diagnosis.step) || diagnosis.step == advice::Step::choose;
}

/// `lacked_quorum`: then a leader is success, even if another history is still to be dealt with.
int report_recovery(const Session& session, const advice::Report& diagnosis, const char* outcome, bool lacked_quorum = false) {
  const std::string& leader = diagnosis.leader;
  const std::string& problem = diagnosis.problem;
  const std::string next = next_command(session, diagnosis);
  const bool is_done = !leader.empty() && (lacked_quorum || !needs_order(diagnosis)) && diagnosis.step != advice::Step::configure;
  if (session.json()) print_json({{"leader", leader}, {"problem", problem}, {"next", next.empty() ? Json() : Json(next)}});
  if (!is_done) {
    if (is_for_recover(diagnosis.step) && diagnosis.refusal.empty()) print_progress(session, "Next: " + next);
    for (const std::string& line : alternatives_text(session, diagnosis)) print_progress(session, line);
    const std::string& refusal = diagnosis.refusal;
    program::print_error(
        "conclavectl", (leader.empty() ? "the cluster was not recovered: " : leader + " leads the cluster, but a step is left: ") +
                           (refusal.empty() ? problem : refusal));
    return exit_error;
  }
  print_progress(session, outcome + leader + " leads the cluster.");
  if (!problem.empty()) print_progress(session, "Problem: " + problem);
  const std::string where = diagnosis.step == advice::Step::start ? ", on " + absl::StrJoin(diagnosis.targets, ", ") : "";
  if (!next.empty()) print_progress(session, "Next" + where + ": " + next);
  for (const std::string& line : alternatives_text(session, diagnosis)) print_progress(session, line);
  return exit_ok;
}

int clear_loss_alarm(const Session& session, Result<advice::Report> diagnosis) {
  const std::string lost = diagnosis->lost;
  for (const Deadline deadline(session.timeout()); diagnosis; diagnosis = get_diagnosis(session, {.needs_advice = false})) {
    if (diagnosis->leader.empty()) return report({Errc::no_leader, "the alarm can be cleared only while a quorum serves"});
    if (diagnosis->lost.empty()) {
      print_progress(session, lost.empty() ? "The alarm data-lost is not raised." : "Cleared the alarm data-lost: " + lost);
      return exit_ok;
    }
    const auto sent = call_diagnosed(session, *diagnosis->member(diagnosis->leader), {RecoverAction::clear_alarm});
    if (!sent) return report(sent.error());
    if (!deadline.pause_for_next_round()) return report({Errc::timeout, "the alarm is still raised"});
  }
  return report(diagnosis.error());
}

/// Shows the plan, and asks.
bool is_accepted(const Session& session, const RecoverFlags& flags, const advice::Report& diagnosis) {
  if (!session.json()) print_copies(diagnosis);
  const std::string& loses = diagnosis.loses;
  print_progress(session, "Problem: " + diagnosis.problem);
  print_progress(session, std::string(diagnosis.step == advice::Step::recover ? "A recovery from the newest copy"
                                                                              : "Setting that history aside") +
                              " loses " + (loses.empty() ? "nothing" : loses) + ".");
  for (const std::string& line : alternatives_text(session, diagnosis)) print_progress(session, line);
  return flags.yes || is_confirmed_at_terminal();
}

Result<HistoryId> history_of_member(const advice::Report& diagnosis, const std::string& name) {
  if (const auto* const data = diagnosis.data_of(name)) return data->history;
  return fail(Errc::invalid_argument,
              "--keep: no member named " + name + " responds with data; `conclavectl doctor` lists the copies");
}

/// A timeline that was replaced goes on as a new one. So the other side may have to step aside, then a recovery follows, and then
/// what is left of the other side joins.
int keep_history(const Session& session, const RecoverFlags& flags, const advice::Report& first) {
  constexpr int steps_max = 5;
  auto history = history_of_member(first, flags.keep);
  std::optional<DiagnosedMember> founder;
  for (int steps = 0; history && steps < steps_max; ++steps) {
    const std::string choice = advice::encode_plan({.history = *history, .is_chosen = true});
    const milliseconds wait = steps == 0 ? session.timeout() : joins_wait_max;
    const auto diagnosis = get_diagnosis(session, {.wait = wait, .choice = choice, .first = founder});
    if (!diagnosis) return report(diagnosis.error());
    if (!is_for_recover(diagnosis->step) && steps == 0)
      return report_recovery(session, *diagnosis, "Nothing was changed, because that history serves: ");
    if (!is_for_recover(diagnosis->step)) break;
    if (!is_accepted(session, flags, *diagnosis)) return exit_condition;
    const auto done = carry_out_plan(session, *diagnosis);
    if (needs_new_plan(session, done, steps)) continue;
    if (!done) return report(done.error());
    if (diagnosis->leader.empty() && diagnosis->step == advice::Step::evict) continue;
    if (diagnosis->step == advice::Step::recover) founder = founder_in(*diagnosis);
    const auto after = await_joins(session, founder);
    if (!after) return report(after.error());
    if (after->leader.empty() || !needs_order(*after)) return report_recovery(session, *after, "Done: ");
    if (diagnosis->step != advice::Step::recover) continue;
    const auto founded = history_of_member(*after, founder->name);
    if (founded.value_or(HistoryId()) == history_of_member(*diagnosis, founder->name).value_or(HistoryId()))
      break;  // it has refused
    history = founded;
  }
  const auto after = history ? await_joins(session, founder) : fail(history.error());
  return after ? report_recovery(session, *after, "Done: ") : report(after.error());
}

int run_recover(const Session& session, const RecoverFlags& flags, int attempt = 1) {
  auto diagnosis = get_diagnosis(session, {.wait = session.timeout(), .needs_advice = !flags.clear_alarm, .orders_recovery = true});
  if (!diagnosis) return report(diagnosis.error());
  if (flags.clear_alarm) return clear_loss_alarm(session, std::move(diagnosis));
  const auto& members = diagnosis->members;
  const auto& targets = diagnosis->targets;
  const bool has_plan = is_for_recover(diagnosis->step);
  const auto busy = std::ranges::find(members, DiagnosedMember::State::recovering, &DiagnosedMember::state);
  Result<void> done;
  if (busy != members.end() && !(has_plan && targets[0] == busy->name)) {
    print_progress(session, busy->name + " is recovering the cluster already.");
    if (!flags.keep.empty()) return report({Errc::membership_busy, "run the command again when that recovery has ended"});
    done = follow_member(session, *busy);
  } else if (!flags.keep.empty()) {
    return keep_history(session, flags, *diagnosis);
  } else if (has_plan) {
    if (!is_accepted(session, flags, *diagnosis)) return exit_condition;
    done = carry_out_plan(session, *diagnosis);
    if (needs_new_plan(session, done, attempt)) return run_recover(session, flags, attempt + 1);
  } else {
    return report_recovery(session, *diagnosis, "Nothing was changed, because a quorum serves: ");
  }
  const auto after = done ? await_joins(session, founder_in(*diagnosis)) : fail(done.error());
  // The side that was set aside may have written to the backup too.
  if (after && diagnosis->step == advice::Step::evict && after->step == advice::Step::reclaim && attempt < plan_attempts_max)
    return run_recover(session, flags, attempt + 1);
  return after ? report_recovery(session, *after, "Done: ", diagnosis->step == advice::Step::recover) : report(after.error());
}

}  // namespace

void add_recover(CLI::App& app, Run& run) {
  auto flags = std::make_shared<RecoverFlags>();
  CLI::App* recover = app.add_subcommand("recover", "Go on from the newest copy after a lost majority or a total loss");
  CLI::Option* yes = recover->add_flag("--yes", flags->yes, "Accept the loss that it names, without asking");
  CLI::Option* keep =
      recover->add_option("--keep", flags->keep, "After a split, go on with the history that this member has")->type_name("NAME");
  recover->add_flag("--clear-alarm", flags->clear_alarm, "Only clear the alarm data-lost, which --recover-after leaves")
      ->excludes(yes)
      ->excludes(keep);
  recover->footer("Start every member that you can first, with or without data. If the command is interrupted, run it again.");
  recover->callback([flags, &run] { run = [flags](Session& session) { return run_recover(session, *flags); }; });
}

}  // namespace conclave::ctl
