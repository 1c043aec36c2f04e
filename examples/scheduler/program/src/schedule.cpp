#include <absl/time/time.h>

#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "conclave/command_line/output.hpp"
#include "conclave/command_line/parse.hpp"
#include "conclave/command_line/text.hpp"
#include "conclave/command_line/zones.hpp"
#include "spec_flags.hpp"
#include "time_zones.hpp"
#include "verbs.hpp"

namespace conclave::scheduler {
namespace {

using nlohmann::json;
using recipes::core::Call;

constexpr std::size_t times_shown = 5;

struct ScheduleFlags {
  std::string name;
  std::string cron;
  std::string time_zone;
  std::string overlap = "skip";
  std::string catch_up = "none";
  bool replace = false;
  SpecFlags job;
};

Result<ScheduleRow> row_named(const Session& session, const std::string& name) {
  auto picture = session.wait_for<Picture>([&](Call call) { return session.board().look(std::move(call)); });
  if (!picture) return fail(picture.error());
  const auto found = picture->schedules.find(name);
  if (found == picture->schedules.end()) return fail(Errc::key_not_found, "schedule '" + name + "' not found");
  return found->second;
}

/// "2026-03-29 03:00 Europe/Berlin"
std::string local_text(std::int64_t at_ms, const std::string& zone) {
  const auto offset = zone_of(zone);
  const absl::Time local = absl::FromUnixMillis(at_ms) + absl::Seconds(offset ? (*offset)(at_ms / 1000) : 0);
  return absl::FormatTime("%Y-%m-%d %H:%M ", local, absl::UTCTimeZone()) + (offset ? zone : "UTC");
}

/// Empty if this machine does not know the schedule's zone.
std::vector<std::int64_t> upcoming(const ScheduleRecord& record, std::int64_t now_ms, std::size_t count) {
  const auto zone = zone_of(record.time_zone);
  return zone ? next_times(record, *zone, now_ms, count) : std::vector<std::int64_t>();
}

std::int64_t now_of(const Session& session) { return session.base().hub->store().wall_millis(); }

Result<ScheduleRecord> record_of(const ScheduleFlags& flags) {
  ScheduleRecord record;
  record.overlap = *overlap_from(flags.overlap);
  record.catch_up = *catch_up_from(flags.catch_up);
  const auto cron = Cron::accept(flags.cron);
  if (!cron) return fail(cron.error());
  record.cron = *cron;
  const auto zone = schedule_zone(flags.time_zone);
  if (!zone) return fail(zone.error());
  record.time_zone = *zone;
  if (const auto good = check_id("name", flags.name); !good) return fail(good.error());
  if (flags.name.size() > schedule_name_bytes_max)
    return fail(Errc::invalid_argument, "name: must not be longer than " + std::to_string(schedule_name_bytes_max) +
                                            " bytes, because job names are derived from it");
  const auto job = flags.job.to_json();
  if (!job) return fail(job.error());
  for (const char* const field : {"id", "idempotency_key"})
    if (job->contains(field))
      return fail(Errc::invalid_argument,
                  std::string(field) + ": cannot be set for a schedule; each run is named after the schedule and its time");
  auto submission = parse_submission(job->dump(-1, ' ', false, json::error_handler_t::replace));
  if (!submission) return fail(submission.error());
  record.job = std::move(submission->specs.front());
  return record;
}

int add(const Session& session, const ScheduleFlags& flags) {
  auto record = record_of(flags);
  if (!record) return report(record.error());
  record->done_ms = now_of(session);
  Revision before;
  if (flags.replace) {
    const auto row = row_named(session, flags.name);
    if (!row && row.error().code != Errc::key_not_found) return report(row.error());
    if (row) {
      before = row->changed;
      record->last_run = row->record.last_run;
      record->notes = row->record.notes;
    }
  }
  const auto put =
      session.wait_for<bool>([&](Call call) { return session.board().put_schedule(flags.name, *record, before, std::move(call)); });
  if (!put) return report(put.error());
  const auto times = upcoming(*record, now_of(session), 1);
  std::printf("%s: next %s\n", flags.name.c_str(), times.empty() ? "never" : local_text(times.front(), record->time_zone).c_str());
  return exit_ok;
}

json json_of(const std::string& name, const ScheduleRecord& record, std::int64_t now_ms) {
  json one = json::parse(to_json(record));
  one["schedule"] = name;
  one["next"] = upcoming(record, now_ms, times_shown);
  return one;
}

int list_schedules(const Session& session, bool as_json) {
  const auto picture = session.wait_for<Picture>([&](Call call) { return session.board().look(std::move(call)); });
  if (!picture) return report(picture.error());
  json all = json::array();
  if (!as_json) std::printf("%-24s %-18s %-34s %-34s %s\n", "SCHEDULE", "CRON", "NEXT", "LAST RUN", "COMMAND");
  for (const auto& [name, row] : picture->schedules) {
    const ScheduleRecord& record = row.record;
    if (as_json) {
      all.push_back(json_of(name, record, now_of(session)));
      continue;
    }
    const auto times = record.paused ? std::vector<std::int64_t>() : upcoming(record, now_of(session), 1);
    const std::string next = record.paused ? "paused" : times.empty() ? "never" : local_text(times.front(), record.time_zone);
    std::printf("%-24s %-18s %-34s %-34s %s\n", name.c_str(), record.cron.c_str(), next.c_str(),
                record.last_run.empty() ? "-" : record.last_run.c_str(), terminal::clean(shell_text(record.job.command)).c_str());
  }
  if (as_json) std::printf("%s\n", json{{"schedules", all}}.dump().c_str());
  return exit_ok;
}

/// Prints the schedule's runs that are still stored, and the runs that were skipped.
int history(const Session& session, const std::string& name) {
  const auto picture = session.wait_for<Picture>([&](Call call) { return session.board().look(std::move(call)); });
  if (!picture) return report(picture.error());
  const auto found = picture->schedules.find(name);
  std::vector<std::pair<std::int64_t, std::string>> lines;
  if (found != picture->schedules.end())
    for (const auto& [at_ms, what] : found->second.record.notes) lines.emplace_back(at_ms, what);
  for (const auto& [spec, submitted] : picture->specs) {
    const auto of = submitted.env.find("CONCLAVE_SCHEDULE");
    if (of == submitted.env.end() || of->second != name) continue;
    for (auto job = picture->jobs.lower_bound(spec); job != picture->jobs.end() && spec_of(job->first) == spec; ++job) {
      const JobRecord& record = job->second.record;
      std::string line = job->first + " " + std::string(name_of(record.phase));
      if (record.started_ms != 0 && is_final(record.phase))
        line += " after " + terminal::span_text(record.changed_ms - record.started_ms);
      if (!record.reason.empty()) line += ": " + record.reason;
      lines.emplace_back(record.submitted_ms, std::move(line));
    }
  }
  if (lines.empty() && found == picture->schedules.end()) return report({Errc::key_not_found, "schedule '" + name + "' not found"});
  std::sort(lines.begin(), lines.end());
  for (const auto& [at_ms, line] : lines)
    std::printf("%s  %s\n", terminal::time_text(at_ms).c_str(), terminal::clean(line).c_str());
  return exit_ok;
}

int set_paused(const Session& session, const std::string& name, bool paused) {
  auto row = row_named(session, name);
  if (!row) return report(row.error());
  if (row->record.paused == paused) return exit_condition;
  row->record.paused = paused;
  row->record.done_ms = now_of(session);  // runs that were due during the pause are not made up
  const auto put = session.wait_for<bool>(
      [&](Call call) { return session.board().put_schedule(name, row->record, row->changed, std::move(call)); });
  return put ? exit_ok : report(put.error());
}

/// Starts an extra run. The overlap policy does not apply between it and the scheduled runs.
int run_now(const Session& session, const std::string& name) {
  const auto row = row_named(session, name);
  if (!row) return report(row.error());
  const std::int64_t now = now_of(session);
  Spec run = run_of(name, row->record, now);
  run.id += "-" + std::to_string(now / 1000 % 60);
  const auto submitted = session.wait_for<Board::Submitted>([&](Call call) {
    return session.board().submit({{run}, {}}, std::move(call));
  });
  if (!submitted) return report(submitted.error());
  std::printf("%s\n", run.id.c_str());
  return exit_ok;
}

int remove_schedule(const Session& session, const std::string& name) {
  const auto removed = session.wait_for<bool>([&](Call call) { return session.board().remove_schedule(name, std::move(call)); });
  if (!removed) return report(removed.error());
  if (!*removed) return report({Errc::key_not_found, "schedule '" + name + "' not found"});
  return exit_ok;
}

int show_next(const Session& session, const std::string& name) {
  const auto row = row_named(session, name);
  if (!row) return report(row.error());
  const auto times = upcoming(row->record, now_of(session), times_shown);
  for (const std::int64_t at : times) std::printf("%s\n", local_text(at, row->record.time_zone).c_str());
  if (times.empty()) std::printf("never\n");
  return exit_ok;
}

}  // namespace

std::optional<OffsetAt> zone_of(const std::string& name) {
  auto zone = command_line::load_zone(name);
  return zone ? std::optional(std::move(*zone)) : std::nullopt;
}

void add_schedule(CLI::App& app, Verb& verb) {
  auto* const schedule =
      app.add_subcommand("schedule", "Manage schedules, which start jobs at set times as cron does")->group("Jobs");
  schedule->require_subcommand(1);
  schedule->fallthrough();
  const auto flags = std::make_shared<ScheduleFlags>();
  const auto with_session = [&verb](auto act) {
    return [act, &verb] {
      verb = [act](const GlobalFlags& global) {
        auto session = Session::open(global, "schedule");
        return session ? act(*session, global) : report(session.error());
      };
    };
  };
  auto* const adds = schedule->add_subcommand("add", "Create a schedule; the job is described as for `submit`");
  adds->footer("Examples:\n  conclave-scheduler schedule add nightly --cron '0 2 * * 1-5' --time-zone UTC -- ./report");
  adds->add_option("NAME", flags->name, "Schedule name, also the prefix of its jobs' names")->required();
  adds->add_option("--cron", flags->cron,
                   "Five cron fields (minute, hour, day of month, month, day of week), or a shorthand such as @daily or @hourly")
      ->type_name("EXPRESSION")
      ->required();
  // Without the alias, `--zone CET` would pass as the connection's zone, and the schedule would run at the wrong time.
  command_line::hide_aliases(adds->add_option("--time-zone,--zone", flags->time_zone,
                                              "Time zone of --cron, such as Europe/Berlin (default: this machine's)"))
      ->type_name("ZONE");
  adds->add_option("--overlap", flags->overlap,
                   "If the previous run is still active: skip the new run, queue it, or kill the old one")
      ->check(CLI::IsMember({"skip", "queue", "kill"}))
      ->capture_default_str();
  adds->add_option("--catch-up", flags->catch_up, "Runs missed while no scheduler was running: start none, the last, or all")
      ->check(CLI::IsMember({"none", "last", "all"}))
      ->capture_default_str();
  adds->add_flag("--replace", flags->replace, "Overwrite an existing schedule of this name");
  flags->job.add_to(*adds);
  for (const char* const flag : {"--id", "--idempotency-key"}) adds->get_option(flag)->group("");  // record_of() rejects them
  adds->callback(with_session([flags](const Session& session, const GlobalFlags&) { return add(session, *flags); }));

  schedule->add_subcommand("list", "List schedules with their next and last runs")
      ->callback(
          with_session([](const Session& session, const GlobalFlags& global) { return list_schedules(session, global.json); }));
  const auto one = [&](const char* word, const char* help, auto act) {
    auto* const command = schedule->add_subcommand(word, help);
    command->add_option("NAME", flags->name, "Schedule name")->required();
    command->callback(with_session([flags, act](const Session& session, const GlobalFlags&) { return act(session, flags->name); }));
  };
  one("next", "Print the next five run times of a schedule", show_next);
  one("history", "List the past and skipped runs of a schedule", history);
  one("run", "Start a schedule's job now", run_now);
  one("pause", "Pause a schedule until `resume`",
      [](const Session& session, const std::string& name) { return set_paused(session, name, true); });
  one("resume", "Resume a paused schedule; missed runs are not made up",
      [](const Session& session, const std::string& name) { return set_paused(session, name, false); });
  one("remove", "Delete a schedule and keep its jobs", remove_schedule);
}

}  // namespace conclave::scheduler
