#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <vector>

#include "conclave/base/member_list.hpp"
#include "conclave/protocol/handshake.hpp"
#include "conclave/raft/types.hpp"

/// An inquiry is a probe that members of any cluster with the same token answer with a report. It is how a member learns of other
/// histories, to which it has no link.
namespace conclave::peering {

struct PeerResponse : PeerReport {
  HistoryId history{};  ///< that its engine runs on; all zero while it does not run
  Incarnation incarnation{};
  Incarnation known_incarnation{};  ///< the prober's, as the peer's membership records it; zero: none
  Index membership_index{};
  Term term{};
  std::string token{};  ///< the token that it has accepted, if that is not the prober's own
};

struct ProbeFailure {
  enum class Kind : std::uint8_t {
    absent,        ///< nothing took the connection
    unresponsive,  ///< a process took it, or the name servers did not respond
    wrong_token,   ///< a member with another cluster token responded
    revoked_key,   ///< the peer says that the prober's certificate is revoked
    too_old,       ///< see oldest_peer.hpp; it may have any data, so nobody bootstraps or recovers a cluster beside it
  };
  std::string text;  ///< for operators
  Kind kind = Kind::absent;
  Incarnation known_incarnation{};  ///< as in PeerResponse; even a peer that is too old tells it
};

/// The result of probing one peer.
struct PeerAnswer {
  std::string name;
  std::expected<PeerResponse, ProbeFailure> report;

  [[nodiscard]] bool leads() const { return report && report->leads; }
  [[nodiscard]] bool failed_with(ProbeFailure::Kind kind) const { return !report && report.error().kind == kind; }
  /// Whether it has failed although a member may be running there.
  [[nodiscard]] bool may_run() const { return !report && !failed_with(ProbeFailure::Kind::absent); }
  [[nodiscard]] bool is_too_old() const { return failed_with(ProbeFailure::Kind::too_old); }
};

[[nodiscard]] PeerAnswer no_answer(std::string name, std::string why, ProbeFailure::Kind kind = ProbeFailure::Kind::absent);
[[nodiscard]] PeerAnswer answer_of_old_peer(const std::string& name);
[[nodiscard]] PeerAnswer answer_in(const std::string& name, const protocol::PeerWelcome& welcome);

/// The copy in the peer's data directory, even one without entries; null: it reports none.
[[nodiscard]] const StateCopy* data_in(const PeerAnswer& answer);
/// The copies with entries that the peers report, each with its holder.
[[nodiscard]] std::vector<StateCopy> copies_in(std::span<const PeerAnswer> answers);

/// The peers to probe next: `known`, and the voters that the previous `answers` name, but never `self`.
[[nodiscard]] std::vector<ListedMember> peers_to_ask(const std::string& self, std::span<const ListedMember> known,
                                                     std::span<const PeerAnswer> answers);

/// The response of a member with data to a probe by `asker`. `leads`: the member leads and `membership` is committed. `connected`:
/// it has a connection from `asker`.
[[nodiscard]] PeerReport report_to(MemberId asker, const raft::Membership& membership, bool leads, bool connected);

}  // namespace conclave::peering
