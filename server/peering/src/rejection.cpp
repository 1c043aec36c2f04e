// Whether this member must stop when a peer knows it with another data directory.
#include "conclave/peering/peers.hpp"
#include "conclave/raft/membership_change.hpp"

namespace conclave::peering {

bool Peers::is_other_timeline(TimelineId timeline, const MemberNow& now) {
  return !timeline.is_zero() && !now.timeline.is_zero() && timeline != now.timeline;
}

/// No clock is needed to tell which of two histories is older. The older one has met this member's earlier directory; the newer one
/// was founded without the caller, and so has never seen a directory of that voter.
std::optional<Rejection> Peers::rejection_in(const protocol::PeerHello& hello, const MemberNow& now) const {
  const bool knows_other_directory = !hello.known_incarnation.is_zero() && hello.known_incarnation != self_.incarnation;
  if (hello.probe || hello.token_hash != self_.token_hash || hello.expected_member != self_.id || !knows_other_directory)
    return std::nullopt;
  const raft::Member* caller = record_of(hello.member);
  if (caller == nullptr || !caller->incarnation.is_zero() || !raft::is_voter(membership_, caller->id)) return std::nullopt;
  // A restored cluster is meant to replace the older one, and a member that joins has founded nothing.
  const raft::Timeline& own = membership_.timeline;
  const bool founded_here = own.restored_from.is_zero() && (own.founding || (!own.id.is_zero() && !own.adopted));
  if (!founded_here || (!own.id.is_zero() && hello.timeline == own.id)) return std::nullopt;
  return older_history(*caller, hello.cluster, hello.timeline, now);
}

std::optional<Rejection> Peers::rejection_in(const protocol::PeerWelcome& welcome, const Error& verdict,
                                             const MemberNow& now) const {
  const raft::Member* peer = record_of(welcome.member);
  if (peer == nullptr || welcome.known_incarnation.is_zero() || welcome.known_incarnation == self_.incarnation) return std::nullopt;
  const bool same_timeline = !welcome.timeline.is_zero() && welcome.timeline == now.timeline;
  // Each knows the other with another directory. A stale directory that somebody starts must not stop a working cluster.
  if (!same_timeline && !names_directory(*peer, welcome.incarnation)) return std::nullopt;
  // Nor must a forgotten member of an earlier restore, which a restored cluster is meant to replace.
  const raft::Timeline& logged = membership_.timeline;
  if (!logged.restored_from.is_zero() && !logged.id.is_zero() && welcome.timeline != logged.id) return std::nullopt;
  if (is_other_timeline(welcome.timeline, now)) return older_history(*peer, welcome.cluster, welcome.timeline, now);
  const raft::Member* own = in_membership(self_.id);
  const Index admitted = own != nullptr && own->incarnation == self_.incarnation ? now.membership : self_.let_in_at;
  const bool peer_is_behind = !welcome.membership_index.is_zero() && welcome.membership_index < admitted;
  if (peer_is_behind) return std::nullopt;
  return Rejection{Disowned::other_directory, verdict};
}

Rejection Peers::older_history(const raft::Member& peer, ClusterId cluster, TimelineId timeline, const MemberNow& now) const {
  const auto text = [](ClusterId id, TimelineId life) {
    return "cluster " + to_string(id) + (life.is_zero() ? "" : ", timeline " + to_string(life));
  };
  return {Disowned::older_history,
          {Errc::wrong_member, "member " + peer.name + " has an older history (" + text(cluster, timeline) +
                                   ") and knows this member with another data directory; this member's history (" +
                                   text(self_.cluster, now.timeline) + ") was started without that member"}};
}

}  // namespace conclave::peering
