#include <cstdio>

#include "commands.hpp"
#include "conclave/json/parse.hpp"
#include "deadline.hpp"
#include "diagnosis.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

using ScrubAction = protocol::OperatorRequest::Action;

constexpr milliseconds scrub_wait_max = std::chrono::hours(24);
/// For a member that has to rejoin: until it leaves or listens again, and until it is admitted.
constexpr milliseconds scrub_leave_wait_max = std::chrono::seconds(15);
constexpr milliseconds scrub_rejoin_wait_max = std::chrono::minutes(2);
constexpr std::chrono::seconds scrub_standstill_max{60};

std::string scrubbed_size(const Json& status) {
  return std::to_string((status["read_bytes"].get<std::uint64_t>() + (1U << 20U) - 1) >> 20U) + " MiB";
}

/// Also makes the member begin a pass, unless it has begun one after the response that had this `since`.
Result<Json> scrub_status(const Session& session, const DiagnosedMember& member, const std::string& since) {
  const auto reply = call_diagnosed(session, member, {.action = ScrubAction::scrub, .plan = since});
  if (!reply) return fail(reply.error());
  Json status = parse_json<Json>(reply->json, nullptr, false);
  for (const char* field : {"since", "done", "rejoined", "waits_for", "read_bytes", "mended", "damaged", "problem", "needs_rejoin"})
    if (!status.contains(field)) return fail(Errc::malformed, std::string("the member's response lacks the field ") + field);
  return status;
}

Result<Json> scrub_member(const Session& session, const DiagnosedMember& member) {
  const auto first = scrub_status(session, member, {});
  if (!first) return first;
  Deadline leaving(scrub_leave_wait_max), silence(scrub_leave_wait_max), waiting(scrub_rejoin_wait_max);
  // Other passes may end, or begin, between two looks.
  Json problem = "", read_bytes = 0;
  std::string shown;
  auto shown_at = std::chrono::steady_clock::now();
  Json last_status;
  auto changed_at = shown_at;
  for (const Deadline whole(scrub_wait_max); whole.pause_for_next_round();) {
    auto status = scrub_status(session, member, (*first)["since"].dump());
    const bool is_silent = !status && status.error().code != Errc::no_leader;
    if (!status && !(is_silent ? silence : waiting).pause_for_next_round()) return status;
    if (!is_silent) silence = Deadline(scrub_leave_wait_max);
    if (!status || (*status)["waits_for"] != "" || std::exchange(last_status, *status) != *status)
      changed_at = std::chrono::steady_clock::now();
    if (std::chrono::steady_clock::now() - changed_at > scrub_standstill_max)
      return fail(Errc::timeout, "its scrub has made no progress for a minute; check its disk");
    if (status) {
      waiting = Deadline(scrub_rejoin_wait_max);
      read_bytes = std::max(read_bytes, (*status)["read_bytes"]);
      if ((*status)["problem"] != "") problem = (*status)["problem"];
    }
    if (!status || (*status)["done"] == false) {
      leaving = Deadline(scrub_leave_wait_max);
    } else if ((*status)["needs_rejoin"] == false || !leaving.pause_for_next_round()) {
      const std::uint64_t mended = (*status)["mended"];
      (*status)["mended"] = mended - std::min<std::uint64_t>(mended, (*first)["mended"]);
      if ((*status)["mended"] != 0) (*status)["problem"] = problem;
      (*status)["read_bytes"] = read_bytes;
      return status;
    }
    const std::string progress = !status                        ? status.error().context
                                 : (*status)["waits_for"] != "" ? (*status)["waits_for"].get<std::string>()
                                                                : scrubbed_size(*status) + " read";
    if (progress == shown || std::chrono::steady_clock::now() - shown_at < std::chrono::seconds(1)) continue;
    std::fprintf(stderr, "%s: %s\n", member.name.c_str(), (shown = progress).c_str());
    shown_at = std::chrono::steady_clock::now();
  }
  return fail(Errc::timeout, "the scrub has not ended");
}

Json scrub_outcome(const DiagnosedMember& member, const Result<Json>& status) {
  if (!status) return {{"member", member.name}, {"result", "unchecked"}, {"problem", status.error().context}};
  const bool rejoined = (*status)["rejoined"];
  const char* const result = (*status)["damaged"] != 0 ? "damaged" : (*status)["mended"] != 0 || rejoined ? "mended" : "sound";
  return {{"member", member.name},
          {"result", result},
          {"problem",
           rejoined && (*status)["problem"] == "" ? Json("it has rejoined with a new data directory") : (*status)["problem"]},
          {"read_bytes", (*status)["read_bytes"]},
          {"mended", (*status)["mended"]},
          {"damaged", (*status)["damaged"]}};
}

/// One member after the other, so that a quorum always has its disks to itself.
int run_scrub(const Session& session) {
  const auto diagnosis = get_diagnosis(session, {.wait = session.timeout(), .needs_advice = false});
  if (!diagnosis) return report(diagnosis.error());
  Json outcomes = Json::array();
  bool is_sound = true;
  for (const DiagnosedMember& member : diagnosis->members) {
    const Json outcome = scrub_outcome(member, scrub_member(session, member));
    outcomes.push_back(outcome);
    is_sound = is_sound && (outcome["result"] == "sound" || outcome["result"] == "mended");
    if (session.json()) continue;
    std::string line = outcome["member"].get<std::string>() + ": " + outcome["result"].get<std::string>();
    if (outcome.contains("read_bytes")) line += ", " + scrubbed_size(outcome) + " read";
    if (outcome["problem"] != "") line += ": " + outcome["problem"].get<std::string>();
    if (const std::uint64_t pieces = outcome.value("mended", std::uint64_t{0}) + outcome.value("damaged", std::uint64_t{0});
        pieces > 1)
      line += " (the first of " + std::to_string(pieces) + " pieces)";
    std::puts(line.c_str());
    std::fflush(stdout);
  }
  if (session.json()) print_json({{"sound", is_sound}, {"members", outcomes}});
  return is_sound ? exit_ok : exit_error;
}

}  // namespace

void add_scrub(CLI::App& app, Run& run) {
  CLI::App* scrub = app.add_subcommand("scrub", "Make every member reread its files now, and mend what is damaged");
  scrub->footer("It exits with code 0 only if the files of every member are sound or have been mended.");
  scrub->callback([&run] { run = [](Session& session) { return run_scrub(session); }; });
}

}  // namespace conclave::ctl
