#include "conclave/discovery_core/dns_names.hpp"

#include <absl/strings/ascii.h>
#include <arpa/inet.h>

#include <algorithm>

namespace conclave::discovery {
namespace {

constexpr std::size_t label_bytes_max = 63;
constexpr std::size_t dotted_bytes_max = 253;

bool is_host_character(char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_' || c == '.'; }

std::optional<std::string> host_name_problem(std::string_view host) {
  if (host.find("://") != std::string_view::npos) return "it is a URL, not an IP address or a host name";
  if (std::count(host.begin(), host.end(), ':') == 1 || host.find("]:") != std::string_view::npos) return "it contains a port";
  if (host.starts_with('[')) return "it has brackets";
  if (host.find_first_of(" \t\r\n") != std::string_view::npos) return "it contains white space";
  if (host.ends_with('.')) host.remove_suffix(1);
  if (auto problem = dns_name_problem(host, "")) return problem;
  // No top-level domain is a number, so such a name is a mistyped IPv4 address.
  const bool ends_in_number = host.substr(host.rfind('.') + 1).find_first_not_of("0123456789") == std::string_view::npos;
  if (ends_in_number || host.starts_with('-') || !std::all_of(host.begin(), host.end(), is_host_character))
    return "it is neither an IP address nor a host name";
  return std::nullopt;
}

}  // namespace

std::string address_bytes(const std::string& text) {
  if (text.find('\0') != std::string::npos) return {};
  char bytes[sizeof(in6_addr)];
  if (inet_pton(AF_INET, text.c_str(), bytes) == 1) return {bytes, sizeof(in_addr)};
  return inet_pton(AF_INET6, text.c_str(), bytes) == 1 ? std::string(bytes, sizeof(in6_addr)) : std::string();
}

std::optional<std::string> dns_address_problem(std::string_view address) {
  const std::string bytes = address_bytes(std::string(address));
  if (bytes.empty()) return host_name_problem(address);
  if (bytes.find_first_not_of('\0') == std::string::npos) return "it is a wildcard address, which clients cannot connect to";
  return std::nullopt;
}

std::optional<std::string> dns_name_problem(std::string_view name, std::string_view rest) {
  if (name.empty()) return "it is empty";
  for (std::size_t begin = 0; begin <= name.size();) {
    const std::size_t end = std::min(name.find('.', begin), name.size());
    if (end == begin) return "it has a leading, trailing or double dot";
    if (end - begin > label_bytes_max) return "it has more than 63 bytes without a dot";
    begin = end + 1;
  }
  if (name.size() + (rest.empty() ? 0 : 1 + rest.size()) > dotted_bytes_max) return "the DNS name would be longer than 253 bytes";
  return std::nullopt;
}

}  // namespace conclave::discovery
