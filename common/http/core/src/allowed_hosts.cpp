#include "conclave/http_core/allowed_hosts.hpp"

#include <algorithm>

#include "conclave/http_core/origin.hpp"

namespace conclave::http {
namespace {

/// "http://[::1]:80" -> "[::1]"
std::string_view host_in(std::string_view address) {
  if (const auto scheme_end = address.find("://"); scheme_end != std::string_view::npos) address.remove_prefix(scheme_end + 3);
  if (const auto end = address.find(']'); address.starts_with('[') && end != std::string_view::npos)
    return address.substr(0, end + 1);
  return address.substr(0, address.find(':'));
}

/// A browser asks no name server about such a host.
bool is_ip_literal(std::string_view host) {
  if (host.starts_with('[')) return host.ends_with(']');
  return !host.ends_with('.') && host.find_first_not_of("0123456789.") == std::string_view::npos;
}

}  // namespace

bool may_be_from_browser(const RequestHead& head) {
  const auto has = [&](std::string_view name) { return head.fields.find(name) != nullptr; };
  if (has("Origin") || has("Sec-Fetch-Site")) return true;
  // Over plain HTTP, a browser sends neither of those with a page's GET to its own origin. The page can replace User-Agent, and the
  // value of Accept-Language, but cannot remove that header. Node's fetch sends it too, but with a Sec-Fetch-Mode, which a page
  // cannot set and a browser never sends without Sec-Fetch-Site.
  return !may_change(head.method) && has("Accept-Language") && !has("Sec-Fetch-Mode");
}

std::optional<Refusal> refuse_unknown_host(const RequestHead& head, const AllowedHosts& allowed) {
  const std::string_view host = host_in(head.fields.get("Host"));
  if (host.empty() || is_ip_literal(host) || same_text(host, "localhost")) return std::nullopt;
  const std::string* const origin = head.fields.find("Origin");
  const auto admits = [&](const std::string& name) {
    return name == "*" || same_text(host_in(name), host) || (origin != nullptr && !name.empty() && name == *origin);
  };
  if (std::ranges::any_of(allowed.names, admits)) return std::nullopt;
  return Refusal{403, "unknown_host",
                 "'" + std::string(host) + "' is not an allowed host name, so it could belong to another web site; " +
                     "use an IP address or localhost" + (allowed.advice.empty() ? "" : ", or " + allowed.advice)};
}

}  // namespace conclave::http
