#include <ifaddrs.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>

#include "conclave/base/address.hpp"
#include "conclave/locksmith/member_checks.hpp"
#include "conclave/program/process.hpp"

namespace conclave::locksmith {
namespace {

using IpAddresses = std::set<std::string>;

/// In one spelling: without a scope, and IPv4 also where it is mapped into IPv6. Empty for other families.
std::string ip_text(const sockaddr* address) {
  if (address == nullptr || (address->sa_family != AF_INET && address->sa_family != AF_INET6)) return {};
  const socklen_t size = address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  std::array<char, NI_MAXHOST> buffer{};
  if (getnameinfo(address, size, buffer.data(), buffer.size(), nullptr, 0, NI_NUMERICHOST) != 0) return {};
  std::string text = buffer.data();
  constexpr std::string_view mapped = "::ffff:";
  if (text.starts_with(mapped) && text.find('.') != std::string::npos) text.erase(0, mapped.size());
  return text.substr(0, text.find('%'));
}

IpAddresses resolve_host(const std::string& host, int flags = 0) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return {};
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(found, freeaddrinfo);
  IpAddresses all;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) all.insert(ip_text(one->ai_addr));
  return all;
}

IpAddresses interface_addresses() {
  ifaddrs* found = nullptr;
  if (getifaddrs(&found) != 0) return {};
  const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> owner(found, freeifaddrs);
  IpAddresses all;
  for (const ifaddrs* one = found; one != nullptr; one = one->ifa_next) all.insert(ip_text(one->ifa_addr));
  all.erase("");
  return all;
}

bool is_loopback_ip(const std::string& ip) { return ip.starts_with("127.") || ip == "::1"; }

/// A host that means another machine on each machine. Debian also resolves a machine's own name to a loopback address, but that
/// name means one machine everywhere.
bool names_loopback(const std::string& host) {
  return host == "localhost" || std::ranges::any_of(resolve_host(host, AI_NUMERICHOST), is_loopback_ip);
}

std::string host_part(const std::string& address) {
  const auto parsed = parse_address(address);
  return parsed ? parsed->host : "";
}

std::string first_label(const std::string& name) { return name.substr(0, name.find('.')); }

bool is_this_machine(const std::string& host, const IpAddresses& own) {
  const IpAddresses resolved = resolve_host(host);
  // Without a name server, the machine still knows its own name.
  if (resolved.empty()) return !host.empty() && first_label(host) == first_label(program::host_name(""));
  return std::ranges::any_of(resolved, [&](const std::string& ip) { return is_loopback_ip(ip) || own.contains(ip); });
}

}  // namespace

MemberLocator on_this_machine(const std::vector<std::string>& endpoints) {
  return [endpoints](const Member& member) {
    const IpAddresses own = interface_addresses();
    const std::string host = host_part(member.peer_address);
    if (!names_loopback(host)) return is_this_machine(host, own);
    return std::ranges::any_of(endpoints, [&](const std::string& endpoint) { return is_this_machine(host_part(endpoint), own); });
  };
}

MemberLocator at_address(const std::string& ip) {
  return [wanted = resolve_host(ip, AI_NUMERICHOST)](const Member& member) {
    return std::ranges::any_of(resolve_host(host_part(member.peer_address)),
                               [&](const std::string& one) { return wanted.contains(one); });
  };
}

}  // namespace conclave::locksmith
