#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "conclave/discovery_core/dns_zone.hpp"

/// Packets of the DNS, read and written by ldns.
namespace conclave::discovery {

/// What an answer is limited by.
enum class DnsTransport : std::uint8_t {
  udp,
  udp_truncated,  ///< no records, and the word that the client should ask over TCP
  tcp,
};
struct DnsTtls {
  std::uint32_t records = 2;   ///< seconds
  std::uint32_t negative = 1;  ///< how long others may remember that there is nothing
};

/// Answers a name and a type.
using Resolve = std::function<DnsAnswer(const Labels&, std::uint16_t)>;

/// The reply to a packet; empty if it gets none, because it is a reply itself or no whole header.
[[nodiscard]] std::string dns_reply(std::string_view packet, DnsTransport transport, const DnsTtls& ttls, const Resolve& resolve);

}  // namespace conclave::discovery
