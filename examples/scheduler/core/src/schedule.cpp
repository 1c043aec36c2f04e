#include "conclave/scheduler_core/schedule.hpp"

#include <absl/strings/str_cat.h>

#include <algorithm>
#include <chrono>

#include "lenient.hpp"
#include "mutants.hpp"

namespace conclave::scheduler {
namespace {

using lenient::Json;

constexpr std::string_view overlaps[] = {"skip", "queue", "kill"};
constexpr std::string_view catch_ups[] = {"none", "last", "all"};
constexpr std::int64_t still_counts_ms = 5 * 60 * 1000;
/// Missed runs older than this are ignored.
constexpr std::int64_t looks_back_ms = std::int64_t{31} * 24 * 3600 * 1000;
/// If `done_ms` is further in the future than this, an earlier leader's clock was wrong, and the schedule restarts from now.
constexpr std::int64_t ahead_ms_max = std::int64_t{25} * 3600 * 1000;

template <class Enum, std::size_t N>
std::optional<Enum> from(const std::string_view (&names)[N], std::string_view name) {
  const auto found = std::find(std::begin(names), std::end(names), name);
  if (found == std::end(names)) return std::nullopt;
  return static_cast<Enum>(found - std::begin(names));
}

/// "20260105T0200Z"
std::string stamp(std::int64_t at_ms) {
  const std::chrono::sys_time<std::chrono::milliseconds> time{std::chrono::milliseconds(at_ms)};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const auto minutes = static_cast<unsigned>(std::chrono::floor<std::chrono::minutes>(time - day).count());
  const auto two = [](unsigned number) { return absl::Dec(number, absl::kZeroPad2); };
  return absl::StrCat(static_cast<int>(date.year()), two(static_cast<unsigned>(date.month())),
                      two(static_cast<unsigned>(date.day())), "T", two(minutes / 60), two(minutes % 60), "Z");
}

void note(ScheduleRecord& record, std::int64_t at_ms, std::string what) {
  record.notes.push_back({at_ms, std::move(what)});
  if (record.notes.size() > schedule_notes_max) record.notes.erase(record.notes.begin());
}

struct Times {
  std::vector<std::int64_t> at_ms;  ///< the newest
  std::uint64_t dropped = 0;        ///< older ones
};

Times times_between(std::int64_t after_ms, std::int64_t now_ms, const Cron& cron, const OffsetAt& offset) {
  Times times;
  std::int64_t after = after_ms / 1000;
  while (const auto next = cron.next(after, offset)) {
    if (*next * 1000 > now_ms) break;
    times.at_ms.push_back(*next * 1000);
    after = *next;
    if (times.at_ms.size() <= schedule_waiting_max) continue;
    times.at_ms.erase(times.at_ms.begin());
    ++times.dropped;
  }
  return times;
}

}  // namespace

std::string_view name_of(Overlap overlap) { return overlaps[static_cast<std::size_t>(overlap)]; }
std::string_view name_of(CatchUp catch_up) { return catch_ups[static_cast<std::size_t>(catch_up)]; }
std::optional<Overlap> overlap_from(std::string_view name) { return from<Overlap>(overlaps, name); }
std::optional<CatchUp> catch_up_from(std::string_view name) { return from<CatchUp>(catch_ups, name); }

std::string to_json(const ScheduleRecord& record) {
  Json json{{"cron", record.cron},
            {"time_zone", record.time_zone},
            {"job", Json::parse(to_json(record.job))},
            {"overlap", name_of(record.overlap)},
            {"catch_up", name_of(record.catch_up)},
            {"done_ms", record.done_ms}};
  if (record.paused) json["paused"] = true;
  if (!record.waiting.empty()) json["waiting"] = record.waiting;
  if (!record.last_run.empty()) json["last_run"] = record.last_run;
  for (const auto& [at_ms, what] : record.notes) json["notes"].push_back({{"at_ms", at_ms}, {"what", what}});
  return lenient::text_of(json);
}

Result<ScheduleRecord> schedule_from_json(std::string_view text) {
  const auto json = lenient::object_from(text);
  if (!json || !json->contains("job")) return fail(Errc::malformed, "the stored schedule is not a JSON object with a job");
  ScheduleRecord record;
  auto job = spec_from_json(lenient::text_of((*json)["job"]));
  if (!job) return fail(job.error());
  record.job = std::move(*job);
  lenient::read(*json, "cron", record.cron);
  lenient::read(*json, "time_zone", record.time_zone);
  lenient::read(*json, "paused", record.paused);
  lenient::read(*json, "done_ms", record.done_ms);
  lenient::read(*json, "last_run", record.last_run);
  std::string word;
  lenient::read(*json, "overlap", word);
  record.overlap = overlap_from(word).value_or(Overlap::skip);
  lenient::read(*json, "catch_up", word);
  record.catch_up = catch_up_from(word).value_or(CatchUp::none);
  if (const auto waiting = json->find("waiting"); waiting != json->end() && waiting->is_array())
    for (const Json& at : *waiting)
      if (at.is_number_integer()) record.waiting.push_back(at.get<std::int64_t>());
  if (const auto notes = json->find("notes"); notes != json->end() && notes->is_array())
    for (const Json& one : *notes) {
      ScheduleRecord::Note read;
      lenient::read(one, "at_ms", read.at_ms);
      lenient::read(one, "what", read.what);
      record.notes.push_back(std::move(read));
    }
  if (const auto cron = Cron::parse(record.cron); !cron) return fail(cron.error());
  return record;
}

Spec run_of(const std::string& schedule, const ScheduleRecord& record, std::int64_t at_ms) {
  Spec run = record.job;
  run.id = schedule + "-" + stamp(at_ms);
  run.env["CONCLAVE_SCHEDULE"] = schedule;
  run.env["CONCLAVE_SCHEDULED"] = std::to_string(at_ms / 1000);
  return run;
}

std::vector<std::int64_t> next_times(const ScheduleRecord& record, const OffsetAt& offset, std::int64_t now_ms, std::size_t count) {
  std::vector<std::int64_t> times;
  const auto cron = Cron::parse(record.cron);
  while (cron && times.size() < count) {
    const auto next = cron->next((times.empty() ? now_ms : times.back()) / 1000, offset);
    if (!next) break;
    times.push_back(*next * 1000);
  }
  return times;
}

std::optional<Due> due(const std::string& name, const ScheduleRecord& record, const Cron& cron, const OffsetAt& offset,
                       bool last_is_over, std::int64_t now_ms) {
  if (record.paused) return std::nullopt;
  Due result{record, std::nullopt, false};
  ScheduleRecord& after = result.record;
  if (after.done_ms > now_ms + (mutants::believe_clock_put_back ? 0 : ahead_ms_max)) after.done_ms = now_ms;
  Times times = times_between(std::max(after.done_ms, now_ms - looks_back_ms), now_ms, cron, offset);
  const std::int64_t newest = times.at_ms.empty() ? 0 : times.at_ms.back();
  if (newest != 0) {
    after.done_ms = newest;
    std::size_t missed = record.catch_up == CatchUp::all ? 0 : times.at_ms.size() - 1;
    if (record.catch_up == CatchUp::none && now_ms - newest > still_counts_ms) missed = times.at_ms.size();
    if (missed + times.dropped > 0)
      note(after, times.at_ms.front(), "no scheduler was running: " + std::to_string(missed + times.dropped) + " skipped");
    times.at_ms.erase(times.at_ms.begin(), times.at_ms.begin() + static_cast<std::ptrdiff_t>(missed));
  }
  const bool is_free = last_is_over && after.waiting.empty();
  for (const std::int64_t at : times.at_ms) {
    if (record.overlap == Overlap::skip && !is_free && (record.catch_up != CatchUp::all || now_ms - at <= still_counts_ms)) {
      note(after, at, "skipped: " + record.last_run + " was still running");
      continue;
    }
    if (record.overlap == Overlap::kill) after.waiting.clear();
    if (after.waiting.size() < schedule_waiting_max)
      after.waiting.push_back(at);
    else
      note(after, at, "skipped: " + std::to_string(schedule_waiting_max) + " runs are already queued");
  }
  if (!after.waiting.empty() && last_is_over) {
    result.run = run_of(name, record, after.waiting.front());
    after.last_run = result.run->id;
    after.waiting.erase(after.waiting.begin());
  }
  result.ends_last = record.overlap == Overlap::kill && !last_is_over && !after.waiting.empty();
  if (after == record && !result.ends_last) return std::nullopt;
  return result;
}

}  // namespace conclave::scheduler
