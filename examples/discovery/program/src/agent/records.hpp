#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "conclave/discovery_core/instance_health.hpp"
#include "conclave/discovery_core/services.hpp"

/// What agents store beyond a plain service record; "Keys" in the README describes it.
namespace conclave::discovery {

/// Below this prefix, an agent that waits for an id which another process holds keeps the record that it wants to publish.
inline constexpr std::string_view clashes_prefix = "/conclave/service-clash/";
/// A metadata field with HealthReport::never_passed. No instance that is up has it, so it does not reach DNS or templates.
inline constexpr const char* never_passed_field = "never_passed";

/// Nothing if the key is not that of a clash.
[[nodiscard]] std::optional<InstanceName> clashing_instance(std::string_view key);
/// "MACHINE (ADDRESS:PORT)", which also tells machines with one name apart.
[[nodiscard]] std::string origin_of(const recipes::core::ServiceRecord& record);
/// "ADDRESS:PORT", with an IPv6 address in brackets.
[[nodiscard]] std::string endpoint_of(const recipes::core::ServiceRecord& record);

/// Replaces the fields of `meta` that hold the report.
void store_report(const HealthReport& report, std::map<std::string, std::string>& meta);
[[nodiscard]] HealthReport report_in(const recipes::core::ServiceRecord& record);

/// The value of an operator's request for maintenance.
[[nodiscard]] std::string maintenance_request(std::string_view reason);
/// The reason as agents publish it. Any value is a request; one that cannot be read has an empty reason.
[[nodiscard]] std::string reason_in_request(std::string_view request);
/// One printable line, short enough to be repeated in every record of a machine.
[[nodiscard]] std::string published_reason(std::string_view reason);

/// The record as an agent leaves it for its successor. It has another incarnation, so its Registration stops maintaining it.
[[nodiscard]] std::string restarting_json(recipes::core::ServiceRecord record);
[[nodiscard]] bool is_restarting(std::string_view json);

}  // namespace conclave::discovery
