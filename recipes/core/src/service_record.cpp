#include "conclave/recipes_core/service_record.hpp"

#include <algorithm>

#include "conclave/base/lenient_json.hpp"

namespace conclave::recipes::core {
namespace {

using lenient::always;
using lenient::Json;
using lenient::unless_empty;

constexpr std::uint64_t port_max = 65'535;
constexpr std::uint64_t instance_weight_max = 1'000'000;

constexpr std::tuple service_fields{
    always("address", &ServiceRecord::address),
    always("weight", &ServiceRecord::weight),
    unless_empty("version", &ServiceRecord::version),
    unless_empty("tags", &ServiceRecord::tags),
    unless_empty("meta", &ServiceRecord::meta),
    always("owner", &ServiceRecord::owner),
    always("incarnation", &ServiceRecord::incarnation),
    always("at_ms", &ServiceRecord::at_millis),
};

const char* name_of(ServiceState state) {
  switch (state) {
    case ServiceState::up: return "up";
    case ServiceState::draining: return "draining";
    case ServiceState::unhealthy: return "unhealthy";
  }
  return "up";
}

/// A state that this version does not know is none that work should be sent to.
ServiceState state_in(const Json& json) {
  const auto name = lenient::get<std::string>(json, "state");
  if (name.empty() || name == "up") return ServiceState::up;
  return name == "draining" ? ServiceState::draining : ServiceState::unhealthy;
}

}  // namespace

std::string to_json(const ServiceRecord& record) {
  Json json = lenient::object_of(record, service_fields);
  json["port"] = record.port;
  json["state"] = name_of(record.state);
  return lenient::text_of(json);
}

std::optional<ServiceRecord> service_from_json(std::string_view text) {
  const auto json = lenient::object_from(text);
  if (!json) return std::nullopt;
  ServiceRecord record = lenient::record_in(*json, service_fields);
  // A number that is too large counts as no port: the largest port may belong to another service.
  const auto port = lenient::get<std::uint64_t>(*json, "port");
  record.port = static_cast<std::uint16_t>(port > port_max ? 0 : port);
  record.weight = std::min(record.weight, instance_weight_max);
  record.state = state_in(*json);
  return record;
}

}  // namespace conclave::recipes::core
