#include "reboot_state.hpp"

#include <sys/stat.h>

#include <nlohmann/json.hpp>

#include "conclave/program/atomic_file.hpp"
#include "conclave/program/input.hpp"

namespace conclave::discovery {
namespace {

constexpr const char* reboot_state_file = "reboot.json";
constexpr std::size_t reboot_state_bytes_max = std::size_t{16} << 20U;

std::string lenient_dump(const nlohmann::json& object) {
  return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

nlohmann::json instance_object(const std::string& file, const InstanceName& name) {
  return {{"file", file}, {"service", name.service}, {"id", name.id}};
}

InstanceName name_in_object(const nlohmann::json& object) {
  return {object.at("service").get<std::string>(), object.at("id").get<std::string>()};
}

}  // namespace

Result<RebootState> read_reboot_state(const std::filesystem::path& directory) {
  const std::filesystem::path path = directory / reboot_state_file;
  std::error_code error;
  if (!std::filesystem::exists(path, error) && !error) return RebootState();
  const auto text = program::read_input(path, reboot_state_bytes_max);
  if (!text) return fail(text.error());
  try {
    const auto object = nlohmann::json::parse(*text);
    RebootState state;
    if (object.contains("reason")) state.reason = object.at("reason").get<std::string>();
    state.is_claiming = object.value("claiming", false);
    for (const auto& one : object.at("passing")) state.passing.push_back({one.at("file").get<std::string>(), name_in_object(one)});
    return state;
  } catch (const nlohmann::json::exception&) {
    return fail(Errc::malformed, path.string() + " is damaged; remove it");
  }
}

Result<void> write_reboot_state(const std::filesystem::path& directory, const RebootState& state) {
  const std::filesystem::path path = directory / reboot_state_file;
  if (state == RebootState()) {
    std::error_code error;
    std::filesystem::remove(path, error);
    if (error) return fail(Errc::io_error, "cannot remove " + path.string() + ": " + error.message());
    return {};
  }
  nlohmann::json object{{"passing", nlohmann::json::array()}};
  if (state.reason) object["reason"] = *state.reason;
  if (state.is_claiming) object["claiming"] = true;
  for (const PassingInstance& instance : state.passing) object["passing"].push_back(instance_object(instance.file, instance.name));
  // Root writes into a directory of the agent's user, so the temporary name must be one that no link can have taken.
  auto file = program::AtomicFile::create(path, {.suffix = {}});
  if (!file) return fail(file.error());
  if (::fchmod(file->descriptor(), 0644) != 0) return fail(Errc::io_error, "cannot make " + path.string() + " readable");
  if (auto written = file->append(lenient_dump(object) + "\n"); !written) return written;
  return file->commit();
}

std::string agent_status_json(const AgentStatus& status) {
  auto instances = nlohmann::json::array();
  for (const InstanceStatus& instance : status.instances) {
    nlohmann::json one = instance_object(instance.file, instance.name);
    if (instance.is_healthy.has_value()) one["healthy"] = *instance.is_healthy;
    one["passed"] = instance.has_passed;
    one["published"] = instance.is_published;
    one["failing"] = instance.failing;
    one["drained_by_operator"] = instance.is_drained_by_operator;
    instances.push_back(std::move(one));
  }
  return lenient_dump({{"started", status.has_started},
                       {"drains_for_reboot", status.drains_for_reboot},
                       {"drain_time_ms", status.drain_time.count()},
                       {"instances", instances},
                       {"invalid_files", status.invalid_files}});
}

Result<AgentStatus> agent_status_from(std::string_view text) {
  try {
    const auto object = nlohmann::json::parse(text);
    AgentStatus status;
    object.at("started").get_to(status.has_started);
    object.at("drains_for_reboot").get_to(status.drains_for_reboot);
    object.at("invalid_files").get_to(status.invalid_files);
    status.drain_time = std::chrono::milliseconds(object.at("drain_time_ms").get<std::int64_t>());
    for (const auto& one : object.at("instances")) {
      InstanceStatus instance{one.at("file").get<std::string>(), name_in_object(one)};
      if (one.contains("healthy")) instance.is_healthy = one.at("healthy").get<bool>();
      one.at("passed").get_to(instance.has_passed);
      one.at("published").get_to(instance.is_published);
      one.at("failing").get_to(instance.failing);
      instance.is_drained_by_operator = one.value("drained_by_operator", false);
      status.instances.push_back(std::move(instance));
    }
    return status;
  } catch (const nlohmann::json::exception& error) {
    return fail(Errc::malformed, std::string("the agent's status is invalid: ") + error.what());
  }
}

}  // namespace conclave::discovery
