#include "conclave/scheduler_core/records.hpp"

#include "conclave/base/base64.hpp"
#include "lenient.hpp"

namespace conclave::scheduler {
namespace {

using lenient::Json;
using lenient::object_from;
using lenient::read;
using lenient::text_of;

constexpr std::string_view stop_cancel = "cancel";
constexpr std::string_view stop_give_back = "give back";

std::optional<Phase> phase_in(const Json& json) {
  std::string name;
  read(json, "phase", name);
  return phase_from(name);
}

Json json_of(const JobRecord& record) {
  Json json{{"phase", name_of(record.phase)},
            {"epoch", record.epoch},
            {"submitted_ms", record.submitted_ms},
            {"changed_ms", record.changed_ms}};
  if (record.failures != 0) json["failures"] = record.failures;
  if (record.losses != 0) json["losses"] = record.losses;
  if (!record.agent.empty()) json["agent"] = record.agent;
  if (!record.reason.empty()) json["reason"] = record.reason;
  if (record.delay_ms != 0) json["delay_ms"] = record.delay_ms;
  if (record.started_ms != 0) json["started_ms"] = record.started_ms;
  if (!record.failed_on.empty()) json["failed_on"] = record.failed_on;
  return json;
}

bool is_text(const std::string& bytes) {
  try {
    (void)Json(bytes).dump();
    return true;
  } catch (const Json::type_error&) {
    return false;
  }
}

/// Output may be any bytes, and JSON has text only: where that is not the same the bytes stand beside it.
void put_output(Json& json, const std::string& name, const std::string& bytes) {
  if (bytes.empty()) return;
  json[name] = bytes;
  if (!is_text(bytes)) json[name + "_base64"] = to_base64(bytes);
}

void read_output(const Json& json, const std::string& name, std::string& into) {
  std::string coded;
  read(json, (name + "_base64").c_str(), coded);
  if (auto bytes = from_base64(coded); bytes && !coded.empty())
    into = std::move(*bytes);
  else
    read(json, name.c_str(), into);
}

std::optional<JobRecord> job_from(const Json& json) {
  const auto phase = phase_in(json);
  if (!phase) return std::nullopt;
  JobRecord record;
  record.phase = *phase;
  read(json, "epoch", record.epoch);
  read(json, "failures", record.failures);
  read(json, "losses", record.losses);
  read(json, "agent", record.agent);
  read(json, "reason", record.reason);
  read(json, "delay_ms", record.delay_ms);
  read(json, "submitted_ms", record.submitted_ms);
  read(json, "changed_ms", record.changed_ms);
  read(json, "started_ms", record.started_ms);
  read(json, "failed_on", record.failed_on);
  return record;
}

}  // namespace

std::string to_json(const JobRecord& record) { return text_of(json_of(record)); }

std::string to_json(const JobRecord& record, const std::map<std::string, std::string>& more) {
  Json json = json_of(record);
  for (const auto& [name, value] : more) json[name] = value;
  return text_of(json);
}

std::optional<JobRecord> job_from_json(std::string_view text) {
  const auto json = object_from(text);
  return json ? job_from(*json) : std::nullopt;
}

std::string to_json(const AgentRecord& record) {
  Json json{{"capacity", lenient::json_of(record.capacity)},
            {"labels", record.labels},
            {"incarnation", record.incarnation},
            {"host", record.host},
            {"since_ms", record.since_ms}};
  if (record.leaving) json["leaving"] = true;
  if (record.answers) json["answers"] = true;
  if (record.reboots) json["reboots"] = true;
  if (record.needs_reboot) json["needs_reboot"] = true;
  if (record.unhealthy) json["unhealthy"] = true;
  if (record.last_resort) json["last_resort"] = true;
  return text_of(json);
}

std::optional<AgentRecord> agent_from_json(std::string_view text) {
  const auto json = object_from(text);
  if (!json) return std::nullopt;
  AgentRecord record;
  record.capacity.slots = 0;
  read(*json, "capacity", record.capacity);
  read(*json, "labels", record.labels);
  read(*json, "incarnation", record.incarnation);
  read(*json, "host", record.host);
  read(*json, "leaving", record.leaving);
  read(*json, "answers", record.answers);
  read(*json, "reboots", record.reboots);
  read(*json, "needs_reboot", record.needs_reboot);
  read(*json, "unhealthy", record.unhealthy);
  read(*json, "last_resort", record.last_resort);
  read(*json, "since_ms", record.since_ms);
  return record;
}

std::string to_json(const AssignRecord& record) {
  Json json{{"job", json_of(record.job)}};
  if (record.stop != Stop::none) json["stop"] = record.stop == Stop::cancel ? stop_cancel : stop_give_back;
  if (!record.reason.empty()) json["reason"] = record.reason;
  return text_of(json);
}

std::optional<AssignRecord> assign_from_json(std::string_view text) {
  const auto json = object_from(text);
  if (!json) return std::nullopt;
  const auto found = json->find("job");
  if (found == json->end() || !found->is_object()) return std::nullopt;
  const auto job = job_from(*found);
  if (!job) return std::nullopt;
  AssignRecord record{*job, Stop::none, {}};
  std::string stop;
  read(*json, "stop", stop);
  if (stop == stop_cancel) record.stop = Stop::cancel;
  if (stop == stop_give_back) record.stop = Stop::give_back;
  read(*json, "reason", record.reason);
  return record;
}

std::string to_json(const RunRecord& record) {
  Json json{{"agent", record.agent}, {"phase", name_of(record.phase)}, {"started_ms", record.started_ms}};
  if (record.exit_code) json["exit_code"] = *record.exit_code;
  if (record.signal) json["signal"] = *record.signal;
  if (!record.reason.empty()) json["reason"] = record.reason;
  if (record.ended_ms != 0) json["ended_ms"] = record.ended_ms;
  put_output(json, "output", record.output);
  put_output(json, "output_head", record.output_head);
  if (record.output_bytes != 0) json["output_bytes"] = record.output_bytes;
  if (record.never_started) json["never_started"] = true;
  return text_of(json);
}

std::optional<RunRecord> run_from_json(std::string_view text) {
  const auto json = object_from(text);
  const auto phase = json ? phase_in(*json) : std::nullopt;
  if (!phase) return std::nullopt;
  RunRecord record;
  record.phase = *phase;
  read(*json, "agent", record.agent);
  read(*json, "exit_code", record.exit_code);
  read(*json, "signal", record.signal);
  read(*json, "reason", record.reason);
  read(*json, "started_ms", record.started_ms);
  read(*json, "ended_ms", record.ended_ms);
  read_output(*json, "output", record.output);
  read_output(*json, "output_head", record.output_head);
  read(*json, "output_bytes", record.output_bytes);
  read(*json, "never_started", record.never_started);
  return record;
}

std::string to_json(const DrainRecord& record) { return text_of({{"within_ms", record.within_ms}, {"reason", record.reason}}); }

std::optional<DrainRecord> drain_from_json(std::string_view text) {
  const auto json = object_from(text);
  if (!json) return std::nullopt;
  DrainRecord record;
  read(*json, "within_ms", record.within_ms);
  read(*json, "reason", record.reason);
  return record;
}

std::string to_json(const GoneRecord& record) { return text_of({{"given_up", record.given_up}, {"since_ms", record.since_ms}}); }

std::optional<GoneRecord> gone_from_json(std::string_view text) {
  const auto json = object_from(text);
  if (!json) return std::nullopt;
  GoneRecord record;
  read(*json, "given_up", record.given_up);
  read(*json, "since_ms", record.since_ms);
  return record;
}

std::string to_json(const RefusedRecord& record) { return text_of({{"reports", record.reports}, {"last_ms", record.last_ms}}); }

std::optional<RefusedRecord> refused_from_json(std::string_view text) {
  const auto json = object_from(text);
  if (!json) return std::nullopt;
  RefusedRecord record;
  read(*json, "reports", record.reports);
  read(*json, "last_ms", record.last_ms);
  return record;
}

std::string to_json(const FreezeRecord& record) {
  return text_of({{"gone", record.gone}, {"agents", record.agents}, {"since_ms", record.since_ms}});
}

std::optional<FreezeRecord> freeze_from_json(std::string_view text) {
  const auto json = object_from(text);
  if (!json) return std::nullopt;
  FreezeRecord record;
  read(*json, "gone", record.gone);
  read(*json, "agents", record.agents);
  read(*json, "since_ms", record.since_ms);
  return record;
}

std::string to_json(const SubmittedRecord& record) { return text_of({{"specs", record.specs}, {"digest", record.digest}}); }

std::optional<SubmittedRecord> submitted_from_json(std::string_view text) {
  const auto json = object_from(text);
  if (!json) return std::nullopt;
  SubmittedRecord record;
  read(*json, "specs", record.specs);
  read(*json, "digest", record.digest);
  return record;
}

}  // namespace conclave::scheduler
