#include "reboot_state.hpp"

#include <sys/stat.h>

#include <nlohmann/json.hpp>

#include "conclave/base/lenient_json.hpp"
#include "conclave/json/parse.hpp"
#include "conclave/program/atomic_file.hpp"
#include "conclave/program/input.hpp"

namespace conclave::discovery {
namespace {

constexpr const char* reboot_state_file = "reboot.json";
constexpr const char* regressed_file = "regressed.json";
constexpr std::size_t reboot_state_bytes_max = std::size_t{16} << 20U;

InstanceName name_in_object(const nlohmann::json& object) {
  return {object.at("service").get<std::string>(), object.at("id").get<std::string>()};
}

nlohmann::json names_array(const std::set<InstanceName>& names) {
  auto array = nlohmann::json::array();
  for (const InstanceName& name : names) array.push_back({{"service", name.service}, {"id", name.id}});
  return array;
}

std::set<InstanceName> names_in_array(const nlohmann::json& array) {
  std::set<InstanceName> names;
  for (const auto& one : array) names.insert(name_in_object(one));
  return names;
}

RebootState state_in_object(const nlohmann::json& object) {
  RebootState state;
  if (object.contains("reason")) state.reason = object.at("reason").get<std::string>();
  state.service = object.value("service", "");
  state.is_claiming = object.value("claiming", false);
  state.had_agent = object.value("had_agent", false);
  state.passing = names_in_array(object.at("passing"));
  return state;
}

template <class State>
Result<State> read_state_file(const std::filesystem::path& path, State (*from_json)(const nlohmann::json&)) {
  std::error_code error;
  const auto is_missing = [&] { return !std::filesystem::exists(path, error) && !error; };
  if (is_missing()) return State();
  const auto text = program::read_input(path, reboot_state_bytes_max);
  if (!text && is_missing()) return State();  // another action has just removed it
  if (!text) return fail(text.error());
  try {
    return from_json(parse_json<nlohmann::json>(*text));
  } catch (const nlohmann::json::exception&) {
    return fail(Errc::malformed, path.string() + " is damaged; remove it");
  }
}

/// Empty content removes the file.
Result<void> write_state_file(const std::filesystem::path& path, const nlohmann::json& content) {
  if (content.empty()) {
    std::error_code error;
    std::filesystem::remove(path, error);
    if (error) return fail(Errc::io_error, "cannot remove " + path.string() + ": " + error.message());
    return {};
  }
  // Root writes into a directory of the agent's user, so the temporary name must be one that no link can have taken.
  auto file = program::AtomicFile::create(path, {.suffix = {}});
  if (!file) return fail(file.error());
  if (::fchmod(file->descriptor(), 0644) != 0) return fail(Errc::io_error, "cannot make " + path.string() + " readable");
  if (auto written = file->append(lenient::text_of(content) + "\n"); !written) return written;
  return file->commit();
}

}  // namespace

Result<RebootState> read_reboot_state(const std::filesystem::path& directory) {
  return read_state_file(directory / reboot_state_file, state_in_object);
}

Result<void> write_reboot_state(const std::filesystem::path& directory, const RebootState& state) {
  nlohmann::json object;
  if (state != RebootState()) object["passing"] = names_array(state.passing);
  if (state.reason) object["reason"] = *state.reason;
  if (!state.service.empty()) object["service"] = state.service;
  if (state.is_claiming) object["claiming"] = true;
  if (state.had_agent) object["had_agent"] = true;
  return write_state_file(directory / reboot_state_file, object);
}

Result<std::set<InstanceName>> read_regressed(const std::filesystem::path& directory) {
  return read_state_file(directory / regressed_file, names_in_array);
}

Result<void> write_regressed(const std::filesystem::path& directory, const std::set<InstanceName>& names) {
  return write_state_file(directory / regressed_file, names_array(names));
}

std::string agent_status_json(const AgentStatus& status) {
  auto instances = nlohmann::json::array();
  for (const InstanceStatus& instance : status.instances) {
    nlohmann::json one{{"file", instance.file}, {"service", instance.name.service}, {"id", instance.name.id}};
    if (instance.is_healthy.has_value()) one["healthy"] = *instance.is_healthy;
    one["passed"] = instance.has_passed;
    one["published"] = instance.is_published;
    one["failing"] = instance.failing;
    one["drained_by_operator"] = instance.is_drained_by_operator;
    one["endpoint"] = instance.endpoint;
    instances.push_back(std::move(one));
  }
  return lenient::text_of({{"started", status.has_started},
                           {"drains_for_reboot", status.drains_for_reboot},
                           {"drain_time_ms", status.drain_time.count()},
                           {"instances", instances},
                           {"drained", names_array(status.drained)},
                           {"counted", names_array(status.counted)},
                           {"in_maintenance", status.is_in_maintenance},
                           {"maintenance_reason", status.maintenance_reason},
                           {"drained_service", status.drained_service},
                           {"can_drain_one_service", status.can_drain_one_service},
                           {"answers_in_json", true},  // without it, the step of 0.6.0 asks for an answer in text
                           {"invalid_files", status.invalid_files}});
}

Result<AgentStatus> agent_status_from(std::string_view text) {
  try {
    const auto object = parse_json<nlohmann::json>(text);
    AgentStatus status;
    object.at("started").get_to(status.has_started);
    object.at("drains_for_reboot").get_to(status.drains_for_reboot);
    object.at("invalid_files").get_to(status.invalid_files);
    status.drained = names_in_array(object.at("drained"));
    status.counted = names_in_array(object.at("counted"));
    object.at("in_maintenance").get_to(status.is_in_maintenance);
    // The agent of 0.6.0 lacks these three.
    status.maintenance_reason = object.value("maintenance_reason", "");
    status.drained_service = object.value("drained_service", "");
    status.can_drain_one_service = object.value("can_drain_one_service", false);
    status.drain_time = std::chrono::milliseconds(object.at("drain_time_ms").get<std::int64_t>());
    for (const auto& one : object.at("instances")) {
      InstanceStatus instance{one.at("file").get<std::string>(), name_in_object(one)};
      if (one.contains("healthy")) instance.is_healthy = one.at("healthy").get<bool>();
      one.at("passed").get_to(instance.has_passed);
      one.at("published").get_to(instance.is_published);
      one.at("failing").get_to(instance.failing);
      one.at("drained_by_operator").get_to(instance.is_drained_by_operator);
      one.at("endpoint").get_to(instance.endpoint);
      status.instances.push_back(std::move(instance));
    }
    return status;
  } catch (const nlohmann::json::exception& error) {
    return fail(Errc::malformed, std::string("the agent's status is invalid: ") + error.what());
  }
}

std::string refusal_json(const Refusal& refusal) {
  return refusal ? lenient::text_of({{"text", refusal->text}, {"planned", refusal->is_planned}}) : "null";
}

Result<Refusal> refusal_from_json(std::string_view text) {
  try {
    const auto object = parse_json<nlohmann::json>(text);
    if (object.is_null()) return Refusal();
    return Refusal(Objection{object.at("text").get<std::string>(), object.at("planned").get<bool>()});
  } catch (const nlohmann::json::exception& error) {
    return fail(Errc::malformed, std::string("the agent's answer is invalid: ") + error.what());
  }
}

}  // namespace conclave::discovery
