#include <algorithm>
#include <cstdio>

#include "actions.hpp"
#include "conclave/doctor/wording.hpp"
#include "conclave/evidence/newest_copy.hpp"
#include "conclave/restore/stored_copies.hpp"
#include "conclave/restore/survivor.hpp"

namespace conclave::restore {
namespace {

constexpr std::chrono::milliseconds member_timeout = std::chrono::seconds(2);

void show_row(const std::string& name, const std::string& index, const std::string& term, const std::string& what) {
  std::printf("%-20s %-12s %-6s %s\n", name.c_str(), index.c_str(), term.c_str(), what.c_str());
}

void show_copy(const std::string& name, const StateCopy& copy, const std::string& what) {
  show_row(name, to_string(copy.index), copy.term.is_zero() ? "" : to_string(copy.term), what);
}

/// Prints the member, and leaves only the copies of `own`'s history in its answer. Whoever names a directory of an earlier history
/// means that history, so another one is only worth a warning.
void examine_member(peering::PeerAnswer& answer, const StateCopy& own, std::vector<std::string>& warnings) {
  if (!answer.report) {
    if (answer.may_run()) warnings.push_back(answer.name + " could not be queried and may have a longer log");
    return show_row(answer.name, "unknown", "", answer.report.error().text);
  }
  std::vector<StateCopy>& copies = answer.report->copies;
  const auto data = peering::copies_in(std::span(&answer, 1));
  const bool has_data = !data.empty() && data.front().kind == StateCopy::Kind::member;
  if (!has_data) {
    show_row(answer.name, "unknown", "", "has no data; it is waiting to start");
  } else if (!is_same_history(data.front(), own)) {
    show_row(answer.name, "unknown", "", "is gone: another cluster responds at its address");
    warnings.push_back(describe(data.front()) + " belongs to another cluster, whose writes this state lacks");
  } else {
    show_copy(answer.name, data.front(), data.front().open ? "is running" : "is waiting to start");
  }
  std::erase_if(copies, [&](const StateCopy& copy) { return !is_same_history(copy, own); });
}

void examine_backup(const Survivor& survivor, const Flags& flags, const backup::Key* key, doctor::Survey& survey,
                    std::vector<std::string>& warnings) {
  const std::string& place = survivor.membership.timeline.backup_place;
  if (place.empty()) return;
  const auto copies =
      copies_in_backup(place, flags.endpoint.empty() ? survivor.membership.settings.backup_endpoint : flags.endpoint, key);
  if (!copies || copies->empty())
    return warnings.push_back("the backup " + place + " may be newer: " + (copies ? "no backup is there" : copies.error().context));
  for (const StateCopy& copy : *copies) {
    if (is_same_history(copy, copy_of(survivor))) {
      show_copy("backup", copy, copy.place);
      survey.stored.push_back(copy);
    } else if (&copy == &copies->back()) {
      warnings.push_back(describe(copy) + " belongs to a later timeline, whose writes this state lacks");
    }
  }
}

/// Empty: the survivor may be restored.
std::string objection_to(const Survivor& survivor, const doctor::Diagnosis& diagnosis) {
  using Step = doctor::Diagnosis::Step;
  const StateCopy own = copy_of(survivor);
  if (diagnosis.step == Step::query) return problem_text(diagnosis) + "; if clients need TLS, pass --cacert, --cert and --key";
  if (diagnosis.step != Step::recover)
    return "no restore is needed: " + survivor.name +
           " and the running members form a quorum; start it again, and replace the lost " +
           "members with 'conclavectl member replace'";
  const StateCopy& newest = *diagnosis.newest;
  if (!evidence::lacks_writes_of(own, newest)) return {};
  return describe(newest) + " has a newer log than " + describe(own) +
         (newest.kind == StateCopy::Kind::backup ? ": restore from that backup" : ": stop it and restore from its data directory");
}

}  // namespace

Result<Source> read_survivor(const Flags& flags, const backup::Key* key, LogSink& log) {
  auto survivor = open_survivor(flags.from, log);
  if (!survivor) return fail(survivor.error());
  auto answers = ask_members(*survivor, flags.tls(), member_timeout);
  if (!answers) return fail(answers.error());
  const StateCopy own = copy_of(*survivor);
  show_row("MEMBER", "LAST ENTRY", "TERM", "");
  show_copy(survivor->name, own, "this directory, at revision " + to_string(own.revision));
  doctor::Survey survey{std::move(*answers)};
  for (peering::PeerAnswer& answer : survey.answers) examine_member(answer, own, survivor->state.warnings);
  examine_backup(*survivor, flags, key, survey, survivor->state.warnings);
  if (!flags.prefix) std::printf("Writes acknowledged after log index %s will be lost.\n", to_string(own.index).c_str());
  // Copying keys into a running cluster starts no second one. Nor does reading the only member, which is a quorum by itself.
  const bool only_reads = flags.prefix || (survey.answers.empty() && !flags.writes_directories());
  survey.answers.push_back({survivor->name, peering::PeerResponse{report_of(*survivor)}});
  if (const auto old = std::ranges::find_if(survey.answers, &peering::PeerAnswer::is_too_old); old != survey.answers.end())
    return fail(Errc::version_mismatch, old->report.error().text);
  const std::string objection = only_reads ? "" : objection_to(*survivor, doctor::diagnose(survey));
  if (!objection.empty()) return fail(Errc::permission_denied, objection);
  return Source{std::move(survivor->state), Source::Member{survivor->name, survivor->token}};
}

}  // namespace conclave::restore
