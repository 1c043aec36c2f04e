#include "addresses.hpp"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "certificates.hpp"
#include "conclave/base/member_list.hpp"
#include "settings.hpp"

namespace conclave::setup {
namespace {

struct Resolved {
  bool is_local = false;  ///< also in doubt
  bool is_only_ipv6 = false;
};

Resolved resolve(const std::string& host) {
  ::addrinfo* first = nullptr;
  const ::addrinfo hints{};
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &first) != 0) return {};
  Resolved found{false, true};
  for (const ::addrinfo* address = first; address != nullptr; address = address->ai_next) {
    const int probe = ::socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0) continue;
    if (::bind(probe, address->ai_addr, address->ai_addrlen) == 0 || errno != EADDRNOTAVAIL) found.is_local = true;
    if (address->ai_family != AF_INET6) found.is_only_ipv6 = false;
    ::close(probe);
  }
  ::freeaddrinfo(first);
  return found;
}

}  // namespace

Result<Placement> place_on_this_machine(const Manifest& manifest, const std::string& members) {
  const Resolved own = resolve(manifest.host);
  const bool is_name = !is_ip_address(manifest.host);
  Placement placement{is_name && own.is_only_ipv6 ? "[::]" : "", {}};
  if (own.is_local) return placement;
  const std::string whose = "this is the bundle of " + manifest.machine + ", but ";
  for (const ListedMember& other : parse_member_list(members).value_or(std::vector<ListedMember>()))
    if (const std::string host = normal_host(other.peer_address.substr(0, other.peer_address.rfind(':'))); resolve(host).is_local)
      return invalid(whose + "this machine is " + other.name + ", at " + host);
  for (const std::string& alias : manifest.aliases)
    if (is_ip_address(alias) && !is_loopback(alias) && resolve(alias).is_local)
      return is_name ? placement : Placement{bracketed(alias), {}};
  if (!is_name)
    return invalid(whose + "this machine does not have the address " + manifest.host +
                   "; behind NAT, give `setup add` its own address with --alias");
  placement.warning =
      "Warning: " + whose + manifest.host + " does not resolve to an address of this machine. That is right only behind NAT.";
  return placement;
}

}  // namespace conclave::setup
