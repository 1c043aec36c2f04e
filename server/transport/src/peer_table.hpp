#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "conclave/engine/ports.hpp"
#include "conclave/protocol/handshake.hpp"
#include "hub.hpp"
#include "peer_in_link.hpp"
#include "peer_lane.hpp"
#include "tls.hpp"

namespace conclave::transport {

/// The links between members. Each member dials every other and sends on what it dialled; what it accepted it only reads. Snapshot
/// chunks have a connection of their own, so that heartbeats never wait behind them. Loop thread only.
class PeerTable final : public engine::PeerLinks {
 public:
  /// The contexts for accepting and for connecting outlive the table; null: without TLS.
  PeerTable(Hub& hub, net::TlsContext* tls, net::TlsContext* client_tls) : hub_(hub), tls_(tls), client_tls_(client_tls) {}

  void accept(asio::ip::tcp::socket socket);
  void close_all(const Error& why);
  void on_disowned(std::function<void(Disowned, const Error&)> handler) { disowned_ = std::move(handler); }

  void send(MemberId to, engine::PeerMessage message) override;
  void set_members(const raft::Membership& membership) override;

  // --- For the links
  // ----------------------------------------------------------------------------------------------------------------
  [[nodiscard]] std::optional<raft::Member> record_of(MemberId member) const;
  [[nodiscard]] net::TlsContext* tls() const { return client_tls_; }
  void lane_up(MemberId peer, Incarnation incarnation);
  void lane_down(MemberId peer, bool by_other_side);
  /// A frame to this peer was dropped. Told to the engine at most once per interval: it may answer by sending more.
  void dropped(MemberId peer);
  void disowned(Disowned how, const Error& why);
  [[nodiscard]] bool is_other_timeline(TimelineId timeline) const;
  /// Disowns this member if the caller shows that its cluster was founded in the place of an older one.
  void check_for_older_history(const protocol::PeerHello& hello);
  /// Disowns this member if the peer that was dialled knows it with another data directory, and is not merely behind.
  void check_own_directory(const protocol::PeerWelcome& welcome, const Error& verdict);
  /// The id of the record that an inquiry's sender has or is expected for. The sender itself knows only its name and address.
  [[nodiscard]] MemberId id_of_inquirer(const protocol::PeerHello& hello) const;
  [[nodiscard]] PeerReport report_to(MemberId asker) const;
  [[nodiscard]] const raft::Timeline& timeline() const { return membership_.timeline; }
  /// This member as the membership in force has it; nothing: it is not in it.
  [[nodiscard]] const raft::Member* own_record() const;
  /// Whoever says hello may have joined later than this member's log tells. It is let in and dialled until the log tells: else the
  /// leader could not bring a member up to date that knows none of today's members.
  void meet(const protocol::PeerHello& hello);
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
  /// A member that is not in our membership yet, or not with its present data directory.
  struct Newcomer {
    raft::Member record;
    Index since;  ///< it is in the membership as of this index
  };
  void meet_older_history(const raft::Member& peer, ClusterId cluster, TimelineId timeline);
  void link_to_members();
  void log_members() const;
  void remove_strangers();
  void make_room(MemberId peer);

  Hub& hub_;
  net::TlsContext* tls_;
  net::TlsContext* client_tls_;
  raft::Membership membership_;
  std::map<MemberId, Peer> peers_;
  std::vector<std::shared_ptr<PeerInLink>> accepted_;  // in order of age
  std::vector<Newcomer> newcomers_;
  std::function<void(Disowned, const Error&)> disowned_;
};

}  // namespace conclave::transport
