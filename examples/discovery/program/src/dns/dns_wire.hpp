#pragma once

// Without it ldns defines true and false as numbers.
#include <stdbool.h>

#include <ldns/ldns.h>

#include <memory>
#include <string>
#include <string_view>

#include "dns_packet.hpp"

/// What all replies have in common, whoever knows the answer. For the files that make them alone.
namespace conclave::discovery::wire {

struct FreePacket {
  void operator()(ldns_pkt* packet) const { ldns_pkt_free(packet); }
};
using Packet = std::unique_ptr<ldns_pkt, FreePacket>;

inline constexpr std::size_t header_bytes = 12;
inline constexpr std::uint16_t edns_bytes_max = 1232;  ///< of a packet over UDP; more may be split on the way

/// Null if it is malformed.
[[nodiscard]] Packet read(std::string_view packet);
[[nodiscard]] Labels labels_of(const ldns_rdf* name);
/// Null if the labels are too long for a name. The caller's, as ldns has it.
[[nodiscard]] ldns_rdf* name_from(const Labels& labels);
/// A reply without records. With EDNS if the query has it.
[[nodiscard]] Packet reply_to(const ldns_pkt* query, ResponseCode code, bool authoritative);
[[nodiscard]] std::string bytes_of(const ldns_pkt* packet);
/// What a reply may have.
[[nodiscard]] std::size_t bytes_max(const ldns_pkt* query, DnsTransport transport);
/// Neither a class that nobody uses, nor ANY, which makes large answers of small questions, nor a transfer to a secondary server.
[[nodiscard]] bool is_answered(const ldns_rr* question);

}  // namespace conclave::discovery::wire
