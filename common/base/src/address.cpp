#include "conclave/base/address.hpp"

#include <algorithm>

#include "conclave/base/parse_number.hpp"
#include "conclave/base/text.hpp"

namespace conclave {
namespace {

constexpr std::size_t host_bytes_max = 253;

bool is_host(std::string_view host, bool is_ipv6) {
  return host.size() <= host_bytes_max && is_alphanumeric_or(host, is_ipv6 ? ".-_:%" : ".-_");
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
  const auto port = parse_whole_number<std::uint16_t>(digits);
  if (!port) {
    return fail(Errc::invalid_argument, "the port must be a number up to 65535");
  }
  if (*port == 0 && !any_port) return fail(Errc::invalid_argument, "the port must not be 0");
  return Address{std::string(host), *port};
}

bool is_wildcard(const Address& address) { return address.host == "0.0.0.0" || address.host == "::"; }

}  // namespace conclave
