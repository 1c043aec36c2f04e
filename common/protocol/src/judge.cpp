#include "conclave/protocol/handshake.hpp"

namespace conclave::protocol {

namespace {

Unexpected other_cluster(ClusterId expected, ClusterId own) {
  return fail(Errc::wrong_cluster, "expected cluster " + to_string(expected) + ", but this member belongs to cluster " + to_string(own));
}
Unexpected other_member(MemberId expected, MemberId own) {
  return fail(Errc::wrong_member, "expected member " + to_string(expected) + ", but this is member " + to_string(own) +
                                      "; check the member's address");
}
Unexpected other_incarnation(MemberId member, Incarnation expected, Incarnation actual) {
  return fail(Errc::wrong_member, "member " + to_string(member) + " is registered with data directory id " + to_string(expected) +
                                      ", but its data directory has id " + to_string(actual));
}
/// Zero means "not known", which fits everything.
template <class Id>
bool differ(Id one, Id other) {
  return !one.is_zero() && !other.is_zero() && one != other;
}

std::string history_text(ClusterId cluster, TimelineId timeline, Revision restored_from) {
  return "cluster " + to_string(cluster) + (timeline.is_zero() ? "" : ", timeline " + to_string(timeline)) +
         (restored_from.is_zero() ? "" : ", restored from revision " + to_string(restored_from));
}

/// Both sides log this text, so it says which side is which.
template <class Caller, class Called>
Unexpected other_history(const Caller& caller, const Called& called) {
  return fail(Errc::wrong_cluster,
              "the members have different histories: the connecting member has " +
                  history_text(caller.cluster, caller.timeline, caller.restored_from) + "; the accepting member has " +
                  history_text(called.cluster, called.timeline, called.restored_from) +
                  "; decide which history to keep, then restart the members of the other one with empty data directories");
}

}  // namespace

Result<std::uint16_t> judge(const ClientHello& hello, const OwnIdentity& self) {
  const auto version = choose_version(hello.version_min, hello.version_max);
  if (!version) return version;
  if (!hello.cluster.is_zero() && hello.cluster != self.cluster) return other_cluster(hello.cluster, self.cluster);
  if (differ(hello.timeline, self.timeline)) {
    return fail(Errc::wrong_cluster, "expected timeline " + to_string(hello.timeline) + ", but this member has timeline " +
                                         to_string(self.timeline) +
                                         ": the cluster was recreated or restored; restart the client to use it");
  }
  // Its requests would wait for a leader, and then be applied in whatever timeline that leader draws.
  if (!hello.timeline.is_zero() && self.timeline.is_zero())
    return fail(Errc::no_leader, "this member has not learned its timeline from a leader yet");
  if (!hello.member.is_zero() && hello.member != self.member) return other_member(hello.member, self.member);
  return version;
}

Result<std::uint16_t> judge(const PeerHello& hello, const OwnIdentity& self, Incarnation recorded) {
  const auto version = choose_version(hello.version_min, hello.version_max);
  if (!version) return version;
  if (hello.token_hash != self.token_hash) return fail(Errc::wrong_cluster, "the cluster tokens differ");
  const bool cluster_unknown = hello.probe && hello.cluster.is_zero();
  if ((!cluster_unknown && hello.cluster != self.cluster) || differ(hello.timeline, self.timeline)) return other_history(hello, self);
  if (!hello.expected_member.is_zero() && hello.expected_member != self.member)
    return other_member(hello.expected_member, self.member);
  if (hello.member == self.member)
    return fail(Errc::wrong_member, "the peer has this member's own id; check for duplicate member names or peer addresses");
  // A probe comes from an empty directory that asks whether it may start: it must get its answer although it is not the recorded
  // one.
  if (!hello.probe && differ(recorded, hello.incarnation)) return other_incarnation(hello.member, recorded, hello.incarnation);
  if (differ(hello.known_incarnation, self.incarnation)) {
    return other_incarnation(self.member, hello.known_incarnation, self.incarnation);
  }
  return version;
}

Result<void> judge(const PeerWelcome& welcome, const PeerHello& sent) {
  if (welcome.token_hash != sent.token_hash) return fail(Errc::wrong_cluster, "the cluster tokens differ");
  if ((!sent.cluster.is_zero() && welcome.cluster != sent.cluster) || differ(sent.timeline, welcome.timeline))
    return other_history(sent, welcome);
  if (!sent.expected_member.is_zero() && welcome.member != sent.expected_member)
    return other_member(sent.expected_member, welcome.member);
  if (differ(sent.known_incarnation, welcome.incarnation)) {
    return other_incarnation(welcome.member, sent.known_incarnation, welcome.incarnation);
  }
  if (!sent.probe && differ(welcome.known_incarnation, sent.incarnation)) {
    return other_incarnation(sent.member, welcome.known_incarnation, sent.incarnation);
  }
  return {};
}

}  // namespace conclave::protocol
