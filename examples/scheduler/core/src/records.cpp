#include "conclave/scheduler_core/records.hpp"

#include "conclave/base/base64.hpp"
#include "resources_json.hpp"

namespace conclave::scheduler {
namespace {

using lenient::always;
using lenient::Json;
using lenient::object_from;
using lenient::object_of;
using lenient::read;
using lenient::text_of;
using lenient::unless_empty;

constexpr std::string_view stop_cancel = "cancel";
constexpr std::string_view stop_give_back = "give back";

constexpr std::tuple job_fields{
    always("epoch", &JobRecord::epoch),
    always("submitted_ms", &JobRecord::submitted_ms),
    always("changed_ms", &JobRecord::changed_ms),
    unless_empty("failures", &JobRecord::failures),
    unless_empty("losses", &JobRecord::losses),
    unless_empty("agent", &JobRecord::agent),
    unless_empty("reason", &JobRecord::reason),
    unless_empty("delay_ms", &JobRecord::delay_ms),
    unless_empty("started_ms", &JobRecord::started_ms),
    unless_empty("failed_on", &JobRecord::failed_on),
};
constexpr std::tuple agent_fields{
    always("labels", &AgentRecord::labels),
    always("incarnation", &AgentRecord::incarnation),
    always("host", &AgentRecord::host),
    always("since_ms", &AgentRecord::since_ms),
    unless_empty("leaving", &AgentRecord::leaving),
    unless_empty("answers", &AgentRecord::answers),
    unless_empty("reboots", &AgentRecord::reboots),
    unless_empty("needs_reboot", &AgentRecord::needs_reboot),
    unless_empty("unhealthy", &AgentRecord::unhealthy),
    unless_empty("last_resort", &AgentRecord::last_resort),
};
constexpr std::tuple run_fields{
    always("agent", &RunRecord::agent),
    always("started_ms", &RunRecord::started_ms),
    unless_empty("exit_code", &RunRecord::exit_code),
    unless_empty("signal", &RunRecord::signal),
    unless_empty("reason", &RunRecord::reason),
    unless_empty("ended_ms", &RunRecord::ended_ms),
    unless_empty("output_bytes", &RunRecord::output_bytes),
    unless_empty("never_started", &RunRecord::never_started),
};
constexpr std::tuple drain_fields{
    always("within_ms", &DrainRecord::within_ms),
    always("reason", &DrainRecord::reason),
    unless_empty("spares_single_attempts", &DrainRecord::spares_single_attempts),
};
constexpr std::tuple gone_fields{
    always("given_up", &GoneRecord::given_up),
    always("since_ms", &GoneRecord::since_ms),
    unless_empty("forgotten", &GoneRecord::forgotten),
};
constexpr std::tuple known_fields{
    always("labels", &KnownRecord::labels),
    always("host", &KnownRecord::host),
    unless_empty("absent_since_ms", &KnownRecord::absent_since_ms),
};
constexpr std::tuple refused_fields{always("reports", &RefusedRecord::reports), always("last_ms", &RefusedRecord::last_ms)};
constexpr std::tuple freeze_fields{
    always("gone", &FreezeRecord::gone),
    always("agents", &FreezeRecord::agents),
    always("since_ms", &FreezeRecord::since_ms),
};
constexpr std::tuple moment_fields{always("at_ms", &MomentRecord::at_ms)};
constexpr std::tuple submitted_fields{always("specs", &SubmittedRecord::specs), always("digest", &SubmittedRecord::digest)};

std::optional<Phase> phase_in(const Json& json) { return phase_from(lenient::get<std::string>(json, "phase")); }

Json json_of(const JobRecord& record) {
  Json json = object_of(record, job_fields);
  json["phase"] = name_of(record.phase);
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
  JobRecord record = lenient::record_in(json, job_fields);
  record.phase = *phase;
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
  Json json = object_of(record, agent_fields);
  json["capacity"] = object_of(record.capacity, resources_fields);
  return text_of(json);
}

std::optional<AgentRecord> agent_from_json(std::string_view text) {
  const auto json = object_from(text);
  if (!json) return std::nullopt;
  AgentRecord record = lenient::record_in(*json, agent_fields);
  record.capacity.slots = 0;
  read_resources(*json, "capacity", record.capacity);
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
  const auto stop = lenient::get<std::string>(*json, "stop");
  if (stop == stop_cancel) record.stop = Stop::cancel;
  if (stop == stop_give_back) record.stop = Stop::give_back;
  read(*json, "reason", record.reason);
  return record;
}

std::string to_json(const RunRecord& record) {
  Json json = object_of(record, run_fields);
  json["phase"] = name_of(record.phase);
  put_output(json, "output", record.output);
  put_output(json, "output_head", record.output_head);
  return text_of(json);
}

std::optional<RunRecord> run_from_json(std::string_view text) {
  const auto json = object_from(text);
  const auto phase = json ? phase_in(*json) : std::nullopt;
  if (!phase) return std::nullopt;
  RunRecord record = lenient::record_in(*json, run_fields);
  record.phase = *phase;
  read_output(*json, "output", record.output);
  read_output(*json, "output_head", record.output_head);
  return record;
}

std::string to_json(const DrainRecord& record) { return text_of(object_of(record, drain_fields)); }
std::optional<DrainRecord> drain_from_json(std::string_view text) { return lenient::record_from(text, drain_fields); }

std::string to_json(const KnownRecord& record) { return text_of(object_of(record, known_fields)); }
std::optional<KnownRecord> known_from_json(std::string_view text) { return lenient::record_from(text, known_fields); }

std::string to_json(const GoneRecord& record) { return text_of(object_of(record, gone_fields)); }
std::optional<GoneRecord> gone_from_json(std::string_view text) { return lenient::record_from(text, gone_fields); }

std::string to_json(const RefusedRecord& record) { return text_of(object_of(record, refused_fields)); }
std::optional<RefusedRecord> refused_from_json(std::string_view text) { return lenient::record_from(text, refused_fields); }

std::string to_json(const FreezeRecord& record) { return text_of(object_of(record, freeze_fields)); }
std::optional<FreezeRecord> freeze_from_json(std::string_view text) { return lenient::record_from(text, freeze_fields); }

std::string to_json(const MomentRecord& record) { return text_of(object_of(record, moment_fields)); }
std::optional<MomentRecord> moment_from_json(std::string_view text) { return lenient::record_from(text, moment_fields); }

std::string to_json(const SubmittedRecord& record) { return text_of(object_of(record, submitted_fields)); }
std::optional<SubmittedRecord> submitted_from_json(std::string_view text) { return lenient::record_from(text, submitted_fields); }

}  // namespace conclave::scheduler
