#include <absl/strings/str_join.h>

#include <algorithm>
#include <cstdio>
#include <future>
#include <map>
#include <memory>
#include <set>

#include "advice_text.hpp"
#include "commands.hpp"
#include "conclave/json/parse.hpp"
#include "conclave/program/process.hpp"
#include "conclave/setup/setup.hpp"
#include "deadline.hpp"
#include "diagnosis.hpp"

namespace conclave::ctl {
namespace {

/// Without --timeout. Two looks at a cluster with dead machines take longer than the default timeout of one request.
constexpr milliseconds doctor_time_default = seconds(30);

struct DoctorFlags {
  std::string config;
  std::set<std::string> accepted;
  bool has_timeout = false;
};

/// What conclaved prints about the member of that file.
Result<std::string> examine_on_disk(const Session& session, const DoctorFlags& flags) {
  // Unlike a running member, this process cannot keep what it has read for the next attempt, so it has no short default.
  const auto ran = program::run(
      {.command = {path_of_conclaved(), "--config", flags.config, "--doctor"}, .group = program::ProcessGroup::same},
      {.timeout = flags.has_timeout ? session.timeout() : member_work_max, .capture_bytes_max = std::size_t{1} << 20U});
  if (!ran) return fail(ran.error());
  if (ran->status != 0) return fail(Errc::io_error, ran->errors.substr(0, ran->errors.find_last_not_of('\n') + 1));
  return ran->output;
}

/// The summaries of one option's revocation files, by member.
using RevocationFiles = std::map<std::string, Json>;

/// Names each member that revokes other certificates than the newest list does. The date decides which list that is, because an
/// authority drops expired certificates from its lists.
void compare_revocations(const std::map<std::string, RevocationFiles>& by_option, std::vector<std::string>& problems) {
  std::map<std::string, std::vector<std::string>> differences;
  for (const auto& [option, files] : by_option) {
    const auto newest = std::ranges::max_element(files, {}, [](const RevocationFiles::value_type& file) {
      return std::pair(file.second.value("issued", std::int64_t{0}), file.second.value("count", std::int64_t{0}));
    });
    for (const auto& [name, file] : files) {
      if (file["checksum"] != newest->second["checksum"])
        differences[name].push_back(option + (file["issued"] == 0 ? " is not set as on " : " differs from that of ") +
                                    newest->first);
    }
  }
  for (const auto& [name, texts] : differences)
    problems.push_back(name + " lacks the newest revocation list, and may accept revoked certificates (" +
                       absl::StrJoin(texts, ", ") + "); install the current bundle or list on every member");
}

struct DoctorResult {
  std::vector<std::string> problems;
  std::set<std::string> accepted;  // the accepted risks that are present
  std::vector<std::string> need_replace;
  Json scrubs = Json::object();
};

Result<Json> decode_rehearsal(const std::string& text) {
  Json found = parse_json<Json>(text, nullptr, false);
  for (const char* field : {"problems", "risks", "scrub", "revocations"})
    if (!found.contains(field)) return fail(Errc::malformed, "invalid response");
  return found;
}

Result<Json> rehearse_at(const Session& session, const DiagnosedMember& member, const Deadline& limit) {
  for (;;) {
    const auto reply = call_diagnosed(session, member, {protocol::OperatorRequest::Action::rehearse}, limit);
    if (!reply && limit.has_passed()) return fail(Errc::timeout, "the check did not finish in time; pass a longer --timeout");
    auto found = reply ? decode_rehearsal(reply->json) : fail(reply.error());
    const bool may_pass = found ? found->value("unfinished", false) : found.error().code == Errc::no_leader;
    if (!may_pass || !limit.pause_for_next_round()) return found;
  }
}

/// Without --timeout, a large backup must not make a sound cluster fail the check.
Result<Json> rehearse_to_the_end(const Session& session, const DiagnosedMember& member) {
  for (const Deadline all(member_work_max);;) {
    auto found = rehearse_at(session, member, Deadline(doctor_time_default));
    const bool only_reads =
        found && found->value("unfinished", false) && (*found)["problems"].size() == (*found)["risks"].size() + 1;
    if (!only_reads || all.has_passed()) return found;
    std::fprintf(stderr, "conclavectl: waiting for %s to read the backup back\n", member.name.c_str());
  }
}

DoctorResult rehearse_at_members(const Session& session, const advice::Report& diagnosis, const DoctorFlags& flags,
                                 const Deadline& limit) {
  DoctorResult result;
  std::map<std::string, std::future<Result<Json>>> calls;
  for (const DiagnosedMember& member : diagnosis.members) {
    if (member.state == DiagnosedMember::State::running)
      calls[member.name] = std::async(std::launch::async, [&session, &member, &flags, &limit] {
        return flags.has_timeout ? rehearse_at(session, member, limit) : rehearse_to_the_end(session, member);
      });
  }
  std::map<std::string, RevocationFiles> revocations;
  std::set<std::string> serials;
  for (auto& [name, call] : calls) {
    const Result<Json> reply = call.get();
    if (!reply) {
      result.problems.push_back(name + " could not be checked: " + reply.error().context);
      continue;
    }
    const Json& found = *reply;
    result.scrubs[name] = found["scrub"];
    if (found.value("needs_replace", false)) result.need_replace.push_back(name);
    serials.merge(found.value("serials", std::set<std::string>()));
    for (const auto& [option, file] : found["revocations"].items()) revocations[option][name] = file;
    result.problems.insert(result.problems.end(), found["problems"].begin(), found["problems"].end());
    for (const std::string& risk : flags.accepted)
      if (std::erase(result.problems, found["risks"].value(risk, "")) != 0) result.accepted.insert(risk);
  }
  ClientOptions login = session.options();
  login.request_timeout = flags.has_timeout ? std::max(limit.left(), milliseconds(1)) : doctor_time_default;
  // Every cluster from `setup` has TLS and users.
  setup::Drift drift =
      serials.empty() || login.user.empty() ? setup::Drift() : setup::find_drift(login, setup_directory_of(session), serials);
  if (drift.old_bundles.empty()) compare_revocations(revocations, result.problems);
  if (flags.accepted.contains("old-bundles") && !std::exchange(drift.old_bundles, {}).empty())
    result.accepted.insert("old-bundles");
  // Such a member has not installed its bundle yet, or a recovery has left it behind.
  for (const char* const risk : {"fewer-voters", "old-bundles"})
    if (flags.accepted.contains(risk) && !std::exchange(drift.absent_members, {}).empty()) result.accepted.insert(risk);
  for (const setup::Report& lines : {drift.problems, drift.old_bundles, drift.absent_members})
    result.problems.insert(result.problems.end(), lines.begin(), lines.end());
  return result;
}

std::string last_scrub_text(const Json& scrub) {
  if (!scrub["ended"].is_string()) return "none yet";
  const std::string problem = scrub["problem"];
  return scrub["ended"].get<std::string>() +
         (problem.empty() ? "" : (scrub["damaged"] == 0 ? ", mended: " : ", damaged: ") + problem);
}

void print_findings(const DoctorResult& result) {
  for (const auto& [name, scrub] : result.scrubs.items())
    std::printf("Last scrub of %s: %s\n", name.c_str(), last_scrub_text(scrub).c_str());
  if (!result.need_replace.empty())
    std::printf(
        "Note: if %s loses its whole data directory, it needs `conclavectl member replace` before it starts again, as in etcd.\n",
        absl::StrJoin(result.need_replace, " or ").c_str());
  for (const std::string& problem : result.problems) std::printf("Problem: %s\n", problem.c_str());
  if (!result.problems.empty()) return;
  if (result.accepted.empty())
    std::puts("Healthy. Each member could rejoin and read the backup, and a restore would give the current revision.");
  else
    std::printf("Healthy, apart from the accepted risks: %s.\n", absl::StrJoin(result.accepted, ", ").c_str());
}

int report_diagnosis(const Session& session, advice::Report diagnosis, const DoctorFlags& flags, const Deadline& limit) {
  const bool stays_small = flags.accepted.contains("fewer-voters") && std::exchange(diagnosis.missing_voters, 0U) != 0;
  if (stays_small) diagnosis.step = advice::Step::none;
  const bool serves = diagnosis.step == advice::Step::none;
  DoctorResult result = serves ? rehearse_at_members(session, diagnosis, flags, limit) : DoctorResult();
  if (stays_small) result.accepted.insert("fewer-voters");
  if (!serves || diagnosis.missing_voters != 0) result.problems.push_back(diagnosis.problem);
  std::string next = next_command(session, diagnosis);
  if (!diagnosis.lost.empty()) {
    result.problems.push_back("alarm data-lost: " + diagnosis.lost);
    if (serves) next = command_like(session, "recover --clear-alarm");
  }
  const auto machines = diagnosis.step == advice::Step::start ? diagnosis.targets : std::vector<std::string>();
  if (session.json()) {
    const Json encoded = parse_json<Json>(advice::encode_report(diagnosis));
    Json all{{"healthy", result.problems.empty()},
             {"leader", diagnosis.leader},
             {"copies", encoded["copies"]},
             {"members", encoded["members"]},
             {"scrubs", result.scrubs},
             {"problems", result.problems},
             {"accepted", result.accepted},
             {"next", next.empty() ? Json() : Json(next)},
             {"next_on", machines},
             {"new_backup_to", Json::object()},
             {"loses", diagnosis.loses},
             {"missing_voters", diagnosis.missing_voters}};
    all.update(alternatives_json(session, diagnosis));
    print_json(all);
  } else {
    print_copies(diagnosis);
    print_findings(result);
    if (!next.empty()) {
      std::printf("Next%s: %s\n", machines.empty() ? "" : (", on " + absl::StrJoin(machines, ", ")).c_str(), next.c_str());
      std::printf("That loses %s.\n", diagnosis.loses.empty() || !machines.empty() ? "nothing" : diagnosis.loses.c_str());
    }
    for (const std::string& line : alternatives_text(session, diagnosis)) std::puts(line.c_str());
  }
  return result.problems.empty() ? exit_ok : exit_error;
}

/// Members that found a cluster start one after the other, and until the first write no advice is urgent. A member that returns
/// after a recovery sets its data aside by itself if that loses no write.
bool may_pass_unaided(const advice::Report& diagnosis) {
  const auto is_unused = [](const advice::Report::Copy& copy) { return copy.revision <= Revision(1); };
  return (diagnosis.step != advice::Step::none && std::ranges::all_of(diagnosis.copies, is_unused)) ||
         (diagnosis.step == advice::Step::evict && diagnosis.loses.empty());
}

int examine_cluster(const Session& session, const DoctorFlags& flags) {
  static_cast<void>(session.options());  // prompts for the password before the time runs, and before any thread needs it
  const milliseconds time = flags.has_timeout ? session.timeout() : doctor_time_default;
  const Deadline limit(time);
  const auto diagnosis = get_diagnosis(session, {.wait = session.timeout(), .limit = time, .may_pass = may_pass_unaided});
  if (diagnosis) return report_diagnosis(session, *diagnosis, flags, limit);
  Error why = diagnosis.error();
  const std::string directory = setup_directory_of(session);
  if (!directory.empty() && session.options().user == "root" &&
      (why.code == Errc::unauthenticated || why.code == Errc::permission_denied))
    why.context += "; " + setup::login_remedy(session.options(), directory);
  return report(why);
}

int run_doctor(const Session& session, const DoctorFlags& flags) {
  if (flags.config.empty()) return examine_cluster(session, flags);
  const auto output = examine_on_disk(session, flags);
  if (!output) return report(output.error());
  if (const Json running = parse_json<Json>(*output, nullptr, false); running.contains("running_at")) {
    GlobalFlags there = session.flags();
    there.endpoints = running["running_at"];
    const auto options = program::client_options(there, "conclavectl");
    return options ? examine_cluster(Session(there, *options), flags) : report(options.error());
  }
  const auto diagnosis = advice::decode_report(*output);
  if (!diagnosis) return report(diagnosis.error());
  return report_diagnosis(session, advice::for_stopped_member(*diagnosis), flags, Deadline(session.timeout()));
}

}  // namespace

void add_doctor(CLI::App& app, Run& run) {
  auto flags = std::make_shared<DoctorFlags>();
  CLI::App* doctor = app.add_subcommand("doctor", "Find the newest copy of the state, and say what to do next; needs no quorum");
  doctor->add_option("--config", flags->config, "Examine the member with this settings file on this machine, even if it is stopped")
      ->type_name("FILE");
  doctor->add_option("--accept", flags->accepted, "Do not count this risk as a problem; may be repeated")
      ->type_name("RISK")
      ->check(CLI::IsMember({"fewer-voters", "no-backup", "old-bundles", "open-access", "zone-at-risk"}));
  doctor->footer(
      "It exits with code 0 only if each member serves, could rejoin, could restore the current revision from the backup, and "
      "demands a login or a certificate beyond loopback. It ends within --timeout. Without that option, it waits up to an hour "
      "while the leader checks the backup.");
  doctor->callback([flags, &app, &run] {
    run = [flags, &app](Session& session) {
      flags->has_timeout = app.count("--timeout") != 0;
      return run_doctor(session, *flags);
    };
  });
}

}  // namespace conclave::ctl
