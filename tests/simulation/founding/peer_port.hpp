#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "conclave/codec/peer_codec.hpp"
#include "conclave/protocol/handshake.hpp"
#include "founding/site.hpp"

namespace conclave::sim {

/// The peer links of a member with data. It follows transport::PeerTable and its links step by step, with the real hellos and the
/// real protocol::judge: each member dials every peer, and a link carries messages in one direction, in order, until it breaks.
class PeerPort final : public engine::PeerLinks {
 public:
  PeerPort(Site& site, ListedMachine& machine);

  /// `let_in_at` as in start::Join.
  void open(Index let_in_at);
  /// The process has ended.
  void close();
  /// Resets one link.
  void drop_link();
  [[nodiscard]] protocol::PeerWelcome welcome(const protocol::PeerHello& hello) const;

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
  };
  struct Newcomer {
    raft::Member record;
    Index since;
  };

  void look();
  void link_to_members();
  void dial(Peer& peer);
  void greet(const LinkPtr& link);
  void meet(const protocol::PeerHello& hello);
  void check_for_older_history(const protocol::PeerHello& hello);
  void welcomed(const LinkPtr& link, const std::optional<protocol::PeerWelcome>& welcome, bool accepted);
  void check_own_directory(const protocol::PeerWelcome& welcome);
  void hang_up(const LinkPtr& link, bool by_other_side);
  /// Each side learns of the end of a link by itself; across a cut, only from the silence.
  void end_link(const LinkPtr& link);

  [[nodiscard]] const raft::Member* record_of(MemberId member) const;
  [[nodiscard]] const raft::Member* own_record() const;
  [[nodiscard]] protocol::OwnIdentity identity() const;
  [[nodiscard]] Index membership_index() const;
  [[nodiscard]] bool is_other_timeline(TimelineId timeline) const;
  [[nodiscard]] bool is_cut(const Link& link) const;
  [[nodiscard]] bool was_removed(const protocol::PeerHello& hello) const;

  Site& site_;
  ListedMachine& machine_;
  Prng prng_;
  codec::PeerEncoder encoder_;
  Index let_in_at_;
  raft::Membership membership_;
  std::map<MemberId, Peer> peers_;
  std::vector<Newcomer> newcomers_;
  std::vector<LinkPtr> accepted_;
};

}  // namespace conclave::sim
