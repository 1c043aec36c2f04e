#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/discovery_core/dns_zone.hpp"
#include "conclave/discovery_core/services.hpp"

/// Instances as skydns and CoreDNS read them: each key is a reversed DNS name, and its value is JSON.
namespace conclave::discovery {

/// The prefix of all mirrored keys, such as "/skydns/conclave/service/".
[[nodiscard]] std::string skydns_root(std::string_view prefix, const Labels& zone);
/// The instance's key below `root`. Bytes other than a-z, 0-9 and '-' become '_' and two hex digits, so that keys stay distinct.
[[nodiscard]] std::string skydns_key(std::string_view root, const InstanceName& name);
/// The inverse of skydns_key(); nothing for any other key.
[[nodiscard]] std::optional<InstanceName> skydns_instance(std::string_view root, std::string_view key);
/// The value to mirror; nothing if the instance accepts no traffic or has no usable address.
[[nodiscard]] std::optional<std::string> skydns_value(const recipes::core::ServiceRecord& record, std::uint32_t ttl);
/// Whether two values are equal apart from the TTL, which may differ between mirrors.
[[nodiscard]] bool is_same_for_skydns(const std::string& one, const std::string& other);

}  // namespace conclave::discovery
