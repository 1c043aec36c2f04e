#pragma once

#include <optional>
#include <string>
#include <string_view>

/// How names and addresses, which may hold any bytes, are written in configuration files and messages.
namespace conclave::discovery::templates {

/// Letters, digits, '-', '.' and '_' only; any other byte becomes '_' and two hex digits. Different texts give different words.
[[nodiscard]] std::string word_of(std::string_view text);
/// Appends the text as it is written between double quotes in JSON, YAML and TOML. Bytes that are not UTF-8 stay as they are.
void append_escaped(std::string& output, std::string_view text);
/// The text in single quotes for a message: one line of valid UTF-8, shortened if it is long.
[[nodiscard]] std::string in_quotes(std::string_view text);

/// Whether the text is labels of letters, digits, '-' and '_', joined by dots, and no longer than a host name can be.
[[nodiscard]] bool is_dotted_name(std::string_view text);

/// Nothing if clients can connect to the address, or else the reason as a clause.
[[nodiscard]] std::optional<std::string> address_problem(const std::string& address);
/// For an address without a problem: whether it is a host name, and not an IP address.
[[nodiscard]] bool is_host_name(const std::string& address);

}  // namespace conclave::discovery::templates
