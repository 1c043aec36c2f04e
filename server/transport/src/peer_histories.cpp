// Handles a peer that knows this member with another data directory.
#include "conclave/raft/membership_change.hpp"
#include "peer_table.hpp"

namespace conclave::transport {

bool PeerTable::is_other_timeline(TimelineId timeline) const {
  return !timeline.is_zero() && !hub_.member.timeline.is_zero() && timeline != hub_.member.timeline;
}

/// No clock is needed to tell which of two histories is older. The older one has met this member's earlier directory; the newer one
/// was founded without the caller, and so has never seen a directory of that voter.
void PeerTable::check_for_older_history(const protocol::PeerHello& hello) {
  const Config& config = hub_.config;
  const bool knows_other_directory = !hello.known_incarnation.is_zero() && hello.known_incarnation != config.incarnation;
  if (hello.probe || hello.token_hash != config.token_hash || hello.expected_member != config.self || !knows_other_directory)
    return;
  const auto caller = record_of(hello.member);
  if (!caller || !caller->incarnation.is_zero() || !raft::is_voter(membership_, caller->id)) return;
  // A restored cluster is meant to replace the older one, and a member that joins has founded nothing.
  const raft::Timeline& own = membership_.timeline;
  const bool founded_here = own.restored_from.is_zero() && (own.founding || (!own.id.is_zero() && !own.adopted));
  if (founded_here && (own.id.is_zero() || hello.timeline != own.id)) meet_older_history(*caller, hello.cluster, hello.timeline);
}

void PeerTable::check_own_directory(const protocol::PeerWelcome& welcome, const Error& verdict) {
  const Config& config = hub_.config;
  const auto peer = record_of(welcome.member);
  if (!peer || welcome.known_incarnation.is_zero() || welcome.known_incarnation == config.incarnation) return;
  const bool same_timeline = !welcome.timeline.is_zero() && welcome.timeline == hub_.member.timeline;
  // Each knows the other with another directory. A stale directory that somebody starts must not stop a working cluster.
  if (!same_timeline && !peer->incarnation.is_zero() && peer->incarnation != welcome.incarnation) return;
  if (is_other_timeline(welcome.timeline)) return meet_older_history(*peer, welcome.cluster, welcome.timeline);
  const raft::Member* self = own_record();
  const Index admitted = self != nullptr && self->incarnation == config.incarnation ? hub_.member.membership : config.let_in_at;
  const bool peer_is_behind = !welcome.membership_index.is_zero() && welcome.membership_index < admitted;
  if (!peer_is_behind) disowned(Disowned::other_directory, verdict);
}

void PeerTable::meet_older_history(const raft::Member& peer, ClusterId cluster, TimelineId timeline) {
  const auto text = [](ClusterId id, TimelineId life) {
    return "cluster " + to_string(id) + (life.is_zero() ? "" : ", timeline " + to_string(life));
  };
  disowned(Disowned::older_history,
           {Errc::wrong_member, "member " + peer.name + " has an older history (" + text(cluster, timeline) +
                                    ") and knows this member with another data directory; this member's history (" +
                                    text(hub_.config.cluster, hub_.member.timeline) + ") was started without that member"});
}

}  // namespace conclave::transport
