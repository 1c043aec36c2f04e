#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/discovery_core/dns_zone.hpp"
#include "conclave/discovery_core/services.hpp"

/// Instances as skydns and CoreDNS read them: keys that spell a name of the DNS from its end, with JSON of their own.
namespace conclave::discovery {

/// "/skydns/conclave/service/web/": the prefix of all that is mirrored there.
[[nodiscard]] std::string skydns_root(std::string_view prefix, const Labels& zone);
/// Below `root`. Bytes that are no small letter, digit or '-' become '_' and two digits, so that names stay apart.
[[nodiscard]] std::string skydns_key(std::string_view root, const InstanceName& name);
/// What skydns_key() made the key of; nothing if it did not.
[[nodiscard]] std::optional<InstanceName> skydns_instance(std::string_view root, std::string_view key);
/// Nothing if no work goes to the instance.
[[nodiscard]] std::optional<std::string> skydns_value(const recipes::core::ServiceRecord& record, std::uint32_t ttl);
/// Whether two values tell the same but for the time that it holds, which programs that write them may see differently.
[[nodiscard]] bool is_same_for_skydns(const std::string& one, const std::string& other);

}  // namespace conclave::discovery
