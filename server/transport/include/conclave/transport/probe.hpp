#pragma once

#include <span>
#include <string>
#include <vector>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/peering/inquiry.hpp"
#include "conclave/transport/config.hpp"

namespace conclave::transport {

/// A member whose peers are asked.
struct ProbeTarget {
  MemberId id;
  std::string name;
  std::string peer_address;
  bool roll_call = false;  ///< if it leads, it is to append an entry
};

/// Asks each of `peers` at once what it knows of this member, and gives one answer for each, in order. With a zero `config.cluster`
/// it is an inquiry, which members of any cluster with the same token answer with a report. Blocks for at most `patience`. Errors:
/// those of the certificate files.
[[nodiscard]] Result<std::vector<peering::PeerAnswer>> probe_peers(const Config& config, std::span<const ProbeTarget> peers,
                                                                  Duration patience);

/// Asks the other members, before a member with an empty data directory starts for the first time, whether they know it: a member
/// that has lost its directory has forgotten its votes and acknowledgements and must not come back under its old name.
/// Errc::wrong_member if a peer has recorded another data directory for `config.self`. Peers that do not answer within `patience` say
/// nothing: at the first start of a cluster nobody answers. Blocks; call before anything runs.
[[nodiscard]] Result<void> ask_peers(const Config& config, std::span<const ProbeTarget> peers, Duration patience, LogSink& log);

}  // namespace conclave::transport
