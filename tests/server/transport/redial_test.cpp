#include <asio/ip/tcp.hpp>
#include <cstdio>
#include <fstream>
#include <set>

#include "conclave/test/catch.hpp"
#include "node.hpp"
#include "raw_client.hpp"

using namespace conclave;
using namespace conclave::test;

namespace {

/// The local ports of the connections to `port` whose SYN has no answer.
std::set<unsigned> unanswered_attempts(std::uint16_t port) {
  constexpr unsigned syn_sent = 2;
  std::set<unsigned> found;
  std::ifstream table("/proc/net/tcp");
  for (std::string line; std::getline(table, line);) {
    unsigned local = 0;
    unsigned remote = 0;
    unsigned state = 0;
    // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion,cert-err34-c): the kernel writes these numbers
    if (std::sscanf(line.c_str(), "%*d: %*x:%x %*x:%x %x", &local, &remote, &state) != 3) continue;
    if (remote == port && state == syn_sent) found.insert(local);
  }
  return found;
}

}  // namespace

TEST_CASE("an unanswered attempt to connect begins anew when the peer calls, since its name may have a new address") {
  asio::io_context io;
  asio::ip::tcp::acceptor old_address(io, asio::ip::tcp::endpoint(asio::ip::address_v4::loopback(), 0));
  old_address.listen(0);
  const std::uint16_t port = old_address.local_endpoint().port();
  const RawClient fills_the_backlog(port);

  auto config = config_of(1);
  config.limits.handshake_deadline = seconds(60);
  Node one(config);
  Node two(config_of(2));
  const auto membership = membership_of({record_of(1, one.peer_port()), record_of(2, port)});
  one.set_members(membership);
  std::set<unsigned> first;
  REQUIRE(one.wait_until([&] { return (first = unanswered_attempts(port)).size() == 1; }));

  two.set_members(membership);
  CHECK(one.wait_until([&] {
    const auto now = unanswered_attempts(port);
    return now.size() == 1 && now != first;
  }));
}
