#pragma once

// Without it ldns defines true and false as numbers.
#include <stdbool.h>

#include <ldns/ldns.h>

#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>

#include "conclave/test/catch.hpp"

/// Packets of the DNS as clients and resolvers make them.
namespace conclave::discovery::test_packets {

using PacketPtr = std::unique_ptr<ldns_pkt, decltype(&ldns_pkt_free)>;
inline constexpr std::uint16_t query_id = 0x1234;

inline std::string bytes(const ldns_pkt* packet) {
  std::uint8_t* bytes = nullptr;
  std::size_t size = 0;
  REQUIRE(ldns_pkt2wire(&bytes, packet, &size) == LDNS_STATUS_OK);
  std::string wire(reinterpret_cast<char*>(bytes), size);
  std::free(bytes);
  return wire;
}

inline std::string question(const char* name, ldns_rr_type type, std::uint16_t edns_bytes = 0, std::uint16_t flags = LDNS_RD) {
  ldns_pkt* packet = nullptr;
  REQUIRE(ldns_pkt_query_new_frm_str(&packet, name, type, LDNS_RR_CLASS_IN, flags) == LDNS_STATUS_OK);
  const PacketPtr owner(packet, ldns_pkt_free);
  ldns_pkt_set_id(packet, query_id);
  if (edns_bytes > 0) ldns_pkt_set_edns_udp_size(packet, edns_bytes);
  return bytes(packet);
}

inline PacketPtr parsed(std::string_view wire) {
  ldns_pkt* packet = nullptr;
  REQUIRE(ldns_wire2pkt(&packet, reinterpret_cast<const std::uint8_t*>(wire.data()), wire.size()) == LDNS_STATUS_OK);
  return {packet, ldns_pkt_free};
}

}  // namespace conclave::discovery::test_packets
