#pragma once

#include <optional>
#include <string>
#include <string_view>

/// What DNS can serve. Each function returns nothing for a good value, or else the reason as a clause, such as "it contains a
/// port".
namespace conclave::discovery {

/// An instance's address must be an IP address other than 0.0.0.0 and ::, or a host name.
[[nodiscard]] std::optional<std::string> dns_address_problem(std::string_view address);
/// For a service name, a tag or a data centre. It may contain dots. `rest` is the remainder of the DNS name, which counts towards
/// the length limit.
[[nodiscard]] std::optional<std::string> dns_name_problem(std::string_view name, std::string_view rest = "service.conclave");

/// The 4 or 16 bytes of an IP address; empty if the text is not one.
[[nodiscard]] std::string address_bytes(const std::string& text);

}  // namespace conclave::discovery
