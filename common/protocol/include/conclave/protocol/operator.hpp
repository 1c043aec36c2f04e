#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "conclave/base/bytes.hpp"
#include "conclave/base/peer_report.hpp"
#include "conclave/base/result.hpp"

/// Requests that a member answers at its client port without a quorum, a session or data. One takes the place of the client's
/// hello. The member sends one reply or a farewell. Encoders and decoders are as in handshake.hpp.
namespace conclave::protocol {

struct OperatorRequest {
  /// Numbers are never reused.
  enum class Action : std::uint8_t {
    describe = 0,     ///< this member's copies of the state
    diagnose = 1,     ///< all copies that it can see, and what to do
    rehearse = 2,     ///< whether it could rejoin, and read the backup
    recover = 3,      ///< carry out its part of `plan`
    clear_alarm = 4,  ///< the operator has seen what an unattended recovery lost
    scrub = 5,        ///< see to a scrub that begins at the time in `plan`, or now, and say how far it is
    clients = 6,      ///< its heaviest clients
  };
  Action action = Action::describe;
  std::string user{};
  std::string password{};
  std::string plan{};  ///< from the diagnosis that the operator has accepted
  bool operator==(const OperatorRequest&) const = default;
};
struct OperatorReply {
  std::string json{};                  ///< docs/internals/protocol.md has the fields
  std::optional<PeerReport> report{};  ///< answers `describe`
  bool operator==(const OperatorReply&) const = default;
};

[[nodiscard]] Bytes encode(const OperatorRequest& request);
[[nodiscard]] Bytes encode(const OperatorReply& reply);
/// unsupported: an action of a newer version.
[[nodiscard]] Result<OperatorRequest> decode_operator_request(const Bytes& payload);
[[nodiscard]] Result<OperatorReply> decode_operator_reply(const Bytes& payload);

}  // namespace conclave::protocol
