#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "conclave/engine/ports.hpp"
#include "conclave/peering/peers.hpp"
#include "conclave/transport/probe.hpp"
#include "hub.hpp"
#include "peer_in_link.hpp"
#include "peer_lane.hpp"
#include "tls.hpp"

namespace conclave::transport {

/// The links between members. Each member dials every other and sends on what it dialled; what it accepted it only reads. Snapshot
/// chunks have a connection of their own, so that heartbeats never wait behind them. peering::Peers makes the decisions. Loop thread only.
class PeerTable final : public engine::PeerLinks {
 public:
  /// The contexts for accepting and for connecting outlive the table; null: without TLS.
  PeerTable(Hub& hub, net::TlsContext* tls, net::TlsContext* client_tls);

  void accept(asio::ip::tcp::socket socket);
  void close_all(const Error& why);
  void on_disowned(std::function<void(Disowned, const Error&)> handler) { disowned_ = std::move(handler); }

  void send(MemberId to, engine::PeerMessage message) override;
  void set_members(const raft::Membership& membership) override;
  /// Hub::member is up to date.
  void pass_ended();
  /// The other members, at the addresses that are dialled.
  [[nodiscard]] std::vector<ProbeTarget> probe_targets() const;

  // --- For the links
  // ----------------------------------------------------------------------------------------------------------------
  [[nodiscard]] peering::Peers& rules() { return rules_; }
  [[nodiscard]] net::TlsContext* tls() const { return client_tls_; }
  void lane_up(MemberId peer, Incarnation incarnation);
  void lane_down(MemberId peer, bool by_other_side);
  /// A frame to this peer was dropped. Told to the engine at most once per interval: it may answer by sending more.
  void dropped(MemberId peer);
  void stop_member_if(const std::optional<peering::Rejection>& rejection);
  /// Judges a hello, and dials the caller if it is a new peer.
  [[nodiscard]] peering::Greeting greet(const protocol::PeerHello& hello, std::function<bool(const std::string&)> is_certified_for);
  /// A peer's connection is established: it lives, so dial back now if we wait to try again.
  void heard_from(MemberId peer, const std::shared_ptr<PeerInLink>& link);
  void forget(const PeerInLink* link);

 private:
  struct Peer {
    raft::Member record;
    std::shared_ptr<PeerLane> main;
    std::shared_ptr<PeerLane> bulk;
    Instant told_unreachable{};
  };
  void link_to_members();
  void log_members() const;
  void remove_strangers();
  void make_room(MemberId peer);

  Hub& hub_;
  net::TlsContext* tls_;
  net::TlsContext* client_tls_;
  peering::Self self_;
  peering::Peers rules_{self_};
  std::map<MemberId, Peer> peers_;
  std::vector<std::shared_ptr<PeerInLink>> accepted_;  // in order of age
  std::function<void(Disowned, const Error&)> disowned_;
};

}  // namespace conclave::transport
