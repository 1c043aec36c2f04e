#pragma once

#include <optional>
#include <string>

#include "conclave/protocol/handshake.hpp"
#include "conclave/raft/types.hpp"

/// An inquiry is a probe that members of any cluster with the same token answer with a report.
namespace conclave::peering {

/// The result of probing one peer.
struct PeerAnswer {
  std::string name;
  std::string failure{};  ///< why there is no response; empty: there is one, and the other fields are valid
  ClusterId cluster{};
  TimelineId timeline{};
  Incarnation incarnation{};        ///< the peer's
  Incarnation known_incarnation{};  ///< the prober's, as the peer's membership records it; zero: none
  Index membership_index{};
  std::optional<PeerReport> report{};  ///< every response to an inquiry has one
  Term term{};
  ClusterId parent_cluster{};  ///< the cluster that the peer's was restored from and replaces; zero: none
  TimelineId parent_timeline{};
  bool may_run = false;        ///< with `failure`: a process took the connection, or the name servers did not respond
  bool refuses_token = false;  ///< with `failure`: a member responded, but it has another cluster token
  std::string token{};         ///< the token that it has accepted, if that is not the prober's own
  bool refuses_key = false;    ///< with `failure`: the peer says that the prober's certificate is revoked
  /// With `failure` and `may_run`: a member responded, but its release is too old (oldest_peer.hpp). It may have any data, so
  /// nobody bootstraps or recovers a cluster beside it.
  bool is_too_old = false;
};

[[nodiscard]] PeerAnswer answer_of_old_peer(const std::string& name);
[[nodiscard]] PeerAnswer answer_in(const std::string& name, const protocol::PeerWelcome& welcome);

/// The response of a member with data to a probe by `asker`. `leads`: the member leads and `membership` is committed. `connected`:
/// it has a connection from `asker`.
[[nodiscard]] PeerReport report_to(MemberId asker, const raft::Membership& membership, bool leads, bool connected);

}  // namespace conclave::peering
