#include "conclave/base/address.hpp"

#include <algorithm>
#include <charconv>

namespace conclave {
namespace {

constexpr std::size_t host_bytes_max = 253;

bool is_host(std::string_view host, bool is_ipv6) {
  if (host.size() > host_bytes_max) return false;
  for (const char c : host) {
    const bool alnum = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (!alnum && c != '.' && c != '-' && c != '_' && !(is_ipv6 && (c == ':' || c == '%'))) return false;
  }
  return true;
}

}  // namespace

Result<Address> parse_address(std::string_view text, bool any_port) {
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos) return fail(Errc::invalid_argument, "the port is missing");
  std::string_view host = text.substr(0, colon);
  const std::string_view digits = text.substr(colon + 1);
  const bool bracketed = host.size() > 2 && host.front() == '[' && host.back() == ']';
  if (bracketed) host = host.substr(1, host.size() - 2);
  const bool is_ipv6 = bracketed || std::ranges::count(host, ':') > 1;
  if (host.empty()) return fail(Errc::invalid_argument, "the host is missing");
  if (!is_host(host, is_ipv6)) return fail(Errc::invalid_argument, "the host is not a valid name or IP address");
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (error != std::errc() || end != digits.data() + digits.size() || digits.empty()) {
    return fail(Errc::invalid_argument, "the port must be a number up to 65535");
  }
  if (port == 0 && !any_port) return fail(Errc::invalid_argument, "the port must not be 0");
  return Address{std::string(host), port};
}

bool is_wildcard(const Address& address) { return address.host == "0.0.0.0" || address.host == "::"; }

}  // namespace conclave
