#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "conclave/codec/peer_codec.hpp"
#include "conclave/peering/peers.hpp"
#include "site/site.hpp"

namespace conclave::sim {

/// The connections of a member with data, for the product's peering::Peers. Hellos and welcomes take time on the network, and a
/// link carries messages in one direction, in order, until it breaks.
class PeerPort final : public engine::PeerLinks {
 public:
  PeerPort(Site& site, ListedMachine& machine);

  /// Called before the engine is made. `let_in_at` as in start::Join.
  void open(Index let_in_at);
  /// The process has ended.
  void close();
  /// Resets one link.
  void drop_link();
  void pass_ended();
  /// As in action::Observe.
  [[nodiscard]] std::map<MemberId, std::uint64_t> traffic() const;
  [[nodiscard]] peering::Greeting answer(const protocol::PeerHello& hello);

  // engine::PeerLinks
  void send(MemberId to, engine::PeerMessage message) override;
  void set_members(const raft::Membership& membership) override;

 private:
  struct Link {
    std::uint64_t stream = 0;
    PeerPort* dialer = nullptr;
    PeerPort* acceptor = nullptr;
    protocol::PeerHello hello;
    Instant began;
    Incarnation reached;  // zero until the welcome has arrived
  };
  using LinkPtr = std::shared_ptr<Link>;
  struct Peer {
    raft::Member record;
    LinkPtr link{};
    Instant next_dial{};
    Duration pause = milliseconds(20);
    std::size_t failures = 0;
  };

  void look();
  void link_to_members();
  void dial(Peer& peer);
  void greet(const LinkPtr& link);
  void welcomed(const LinkPtr& link, const std::optional<protocol::PeerWelcome>& welcome, bool accepted);
  void hang_up(const LinkPtr& link, bool by_other_side);
  /// Each side learns of the end of a link by itself; across a cut, only from the silence.
  void end_link(const LinkPtr& link);

  [[nodiscard]] peering::MemberNow now() const;
  [[nodiscard]] bool is_cut(const Link& link) const;

  Site& site_;
  ListedMachine& machine_;
  Prng prng_;
  codec::PeerEncoder encoder_;
  peering::Self self_;
  std::optional<peering::Peers> rules_;
  std::map<MemberId, Peer> peers_;
  std::vector<LinkPtr> accepted_;
};

}  // namespace conclave::sim
