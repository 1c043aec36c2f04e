#include "records.hpp"

#include <nlohmann/json.hpp>

#include "conclave/base/lenient_json.hpp"
#include "conclave/command_line/text.hpp"
#include "conclave/json/parse.hpp"

namespace conclave::discovery {
namespace {

constexpr const char* restarting_field = "restarting";
constexpr std::size_t reason_columns_max = 200;

}  // namespace

std::optional<InstanceName> clashing_instance(std::string_view key) {
  return instance_name(key.substr(0, key.rfind('/')), clashes_prefix);
}

std::string origin_of(const recipes::core::ServiceRecord& record) {
  return (record.owner.empty() ? "an unknown machine" : machine_of(record)) + " (" + endpoint_of(record) + ")";
}

std::string endpoint_of(const recipes::core::ServiceRecord& record) {
  const bool is_6 = record.address.find(':') != std::string::npos;
  return (is_6 ? "[" + record.address + "]" : record.address) + ":" + std::to_string(record.port);
}

void store_report(const HealthReport& report, std::map<std::string, std::string>& meta) {
  const auto store = [&meta](const char* field, const std::string& text) {
    meta.erase(field);
    if (!text.empty()) meta.emplace(field, text);
  };
  store(failing_field, report.failing);
  store(failed_field, report.last_failure);
  store(never_passed_field, report.never_passed);
}

HealthReport report_in(const recipes::core::ServiceRecord& record) {
  const auto text = [&record](const char* field) { return record.meta.contains(field) ? record.meta.at(field) : std::string(); };
  // The state of a draining instance does not tell its health.
  const bool is_healthy = record.state != recipes::core::ServiceState::unhealthy && text(failing_field).empty();
  return {is_healthy, text(failing_field), text(failed_field), is_healthy ? std::string() : text(never_passed_field)};
}

std::string maintenance_request(std::string_view reason) { return lenient::text_of(nlohmann::json{{"reason", reason}}); }

std::string reason_in_request(std::string_view request) {
  return published_reason(lenient::get<std::string>(parse_json<nlohmann::json>(request, nullptr, false), "reason"));
}

std::string published_reason(std::string_view reason) { return terminal::shorten(terminal::clean(reason), reason_columns_max); }

std::string restarting_json(recipes::core::ServiceRecord record) {
  record.incarnation += "-restarting";
  auto json = parse_json<nlohmann::json>(recipes::core::to_json(record), nullptr, false);
  json[restarting_field] = true;
  return json.dump();
}

bool is_restarting(std::string_view json) {
  return lenient::get<bool>(parse_json<nlohmann::json>(json, nullptr, false), restarting_field);
}

}  // namespace conclave::discovery
