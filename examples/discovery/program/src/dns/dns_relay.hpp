#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "dns_packet.hpp"

/// Questions that other resolvers answer, and what becomes of their replies.
namespace conclave::discovery {

struct OutsideQuestion {
  Labels name;
  std::uint16_t type = 0;
  bool wants_signatures = false;  ///< the bit DO
  bool is_unchecked = false;      ///< the bit CD
};

/// What a packet asks others through this server; nothing if it is malformed, does not want that, or asks what is always refused.
[[nodiscard]] std::optional<OutsideQuestion> outside_question(std::string_view packet);
/// The packet that asks a resolver.
[[nodiscard]] std::string upstream_query(const OutsideQuestion& question, std::uint16_t id);

enum class UpstreamReply : std::uint8_t {
  foreign,    ///< it answers something else
  truncated,  ///< to be asked again over TCP
  failed,     ///< this resolver cannot tell
  answer,     ///< one that there is no such name included
};
[[nodiscard]] UpstreamReply judge_reply(std::string_view reply, const OutsideQuestion& question, std::uint16_t id);
/// How long an answer may be kept: as long as the record that lasts shortest, and nothing that names no time.
[[nodiscard]] std::chrono::seconds lifetime_of(std::string_view reply);

/// The reply to `packet` when resolvers said `answer`, `age` ago; empty if none of them did.
[[nodiscard]] std::string relayed_reply(std::string_view packet, std::string_view answer, std::chrono::seconds age,
                                        DnsTransport transport);

}  // namespace conclave::discovery
