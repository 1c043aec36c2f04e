#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "conclave/discovery_core/dns_zone.hpp"

/// DNS packets, parsed and encoded with ldns.
namespace conclave::discovery {

/// The transport, which limits the size of a reply.
enum class DnsTransport : std::uint8_t {
  udp,
  udp_truncated,  ///< no records, and the TC bit so that the client retries over TCP
  tcp,
};
struct DnsTtls {
  std::uint32_t records = 2;   ///< seconds
  std::uint32_t negative = 1;  ///< seconds, for negative answers
};

/// Answers a name and a type.
using Resolve = std::function<DnsAnswer(const Labels&, std::uint16_t)>;

/// Builds the reply to a packet. Returns an empty string if the packet is itself a reply or is shorter than a header.
[[nodiscard]] std::string dns_reply(std::string_view packet, DnsTransport transport, const DnsTtls& ttls, const Resolve& resolve);

}  // namespace conclave::discovery
