#include "conclave/peering/peers.hpp"

#include "conclave/peering/inquiry.hpp"
#include "conclave/peering/oldest_peer.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::peering {
namespace {

constexpr MemberId other(2);
constexpr MachineVersion known_to_0_5_0(6);
constexpr MachineVersion known_to_0_6_0(7);

/// n1, whose log has n2 as of index 10, and a hello and a welcome of n2, which is at index 20.
struct Laggard {
  Laggard() {
    now.membership = Index(10);
    now.membership_committed = true;
    now.timeline = hello.timeline = TimelineId(6);
    membership.voters = {self.id, other};
    membership.members = {{self.id, self.incarnation, "n1", "n1:1", ""}, {other, Incarnation(22), "n2", "n2:1", ""}};
    peers.set_members(membership);
    hello.cluster = self.cluster;
    hello.member = other;
    hello.incarnation = Incarnation(22);
    hello.name = "n2";
    hello.address = "n2:1";
    hello.membership_index = Index(20);
    hello.machine_version_max = welcome.machine_version_max = known_to_0_6_0;
    welcome.cluster = self.cluster;
    welcome.member = other;
    welcome.incarnation = hello.incarnation;
  }

  bool links(const Reception& reception = {}) { return peers.greet(hello, reception, now).kind == Greeting::Kind::link; }
  [[nodiscard]] bool admits(raft::Message message) const { return peers.admits(other, hello.incarnation, std::move(message)); }

  Self self{.cluster = ClusterId(5), .id = MemberId(1), .incarnation = Incarnation(11), .name = "n1", .address = "n1:1"};
  MemberNow now;
  raft::Membership membership;
  Peers peers{self};
  protocol::PeerHello hello;
  protocol::PeerWelcome welcome;
};

Reception with_certificate_for(const std::string& valid) {
  return {.is_certified_for = [valid](const std::string& address) { return address == valid; }};
}

}  // namespace

TEST_CASE_METHOD(Laggard, "a new directory may lead a member that lags, but does not vote in the place of the old one") {
  hello.incarnation = Incarnation(23);
  REQUIRE(links());
  CHECK(admits(raft::VoteRequest{}));
  CHECK(admits(raft::AppendRequest{}));
  CHECK_FALSE(admits(raft::VoteReply{}));
  CHECK_FALSE(admits(raft::AppendReply{}));
  CHECK_FALSE(admits(raft::HeartbeatReply{}));
  CHECK_FALSE(admits(raft::SnapshotReply{}));
  membership.members[1].incarnation = hello.incarnation;
  peers.set_members(membership);
  CHECK(admits(raft::VoteReply{}));
}

TEST_CASE_METHOD(Laggard, "an address from a later membership is dialled first, until the log has reached that membership") {
  hello.address = "moved:1";
  REQUIRE(links(with_certificate_for("moved:1")));
  CHECK_FALSE(peers.expire_announcements(Index(19)));
  CHECK(peers.address_to_dial(other, 0) == "moved:1");
  CHECK(peers.address_to_dial(other, 1) == "n2:1");
  CHECK(peers.expire_announcements(Index(20)));
  CHECK(peers.address_to_dial(other, 0) == "n2:1");
}

TEST_CASE_METHOD(Laggard, "a hello that proves no move changes no address") {
  hello.address = "moved:1";
  std::string certified = "moved:1";
  SECTION("its membership is not later") { hello.membership_index = now.membership; }
  SECTION("its timeline is another") { hello.timeline = TimelineId(7); }
  SECTION("its certificate is for another host") { certified = "elsewhere:1"; }
  CHECK_FALSE(links(with_certificate_for(certified)));
  CHECK(peers.address_to_dial(other, 0) == "n2:1");
  CHECK(peers.address_to_dial(other, 1) == "n2:1");
}

TEST_CASE_METHOD(Laggard, "a restored member stops only if its own timeline knows it with another directory") {
  const bool is_restored = GENERATE(false, true);
  const TimelineId own = now.timeline, of_peer(GENERATE(0U, 6U, 7U));
  now.timeline = GENERATE(false, true) ? own : TimelineId();  // after a restart it is only in the log
  membership.timeline = {.id = own, .restored_from = Revision(is_restored ? 9 : 0)};
  peers.set_members(membership);
  welcome.known_incarnation = Incarnation(10);
  welcome.timeline = of_peer;
  const Welcomed result = peers.welcomed("n2:1", peers.hello_to(other, now), welcome, now);
  CAPTURE(is_restored, of_peer.value(), now.timeline.value());
  CHECK_FALSE(result.link.has_value());
  CHECK(result.rejection.has_value() == (!is_restored || of_peer == own));
}

TEST_CASE_METHOD(Laggard, "a listed address is tried second, and first once the same directory has answered there") {
  self.listed = {{"n2", "listed:1"}};
  CHECK(links(with_certificate_for("listed:1")));
  CHECK(peers.address_to_dial(other, 1) == "listed:1");
  welcome.incarnation = Incarnation(23);
  CHECK_FALSE(peers.welcomed("listed:1", peers.hello_to(other, now), welcome, now).link.has_value());
  CHECK(peers.address_to_dial(other, 0) == "n2:1");
  welcome.incarnation = Incarnation(22);
  CHECK(peers.welcomed("listed:1", peers.hello_to(other, now), welcome, now).link.has_value());
  CHECK(peers.address_to_dial(other, 0) == "listed:1");
  membership.members[1].peer_address = "moved:1";
  peers.set_members(membership);
  CHECK(peers.address_to_dial(other, 0) == "moved:1");
}

TEST_CASE_METHOD(Laggard, "an earlier hello does not keep a removed member linked") {
  REQUIRE(links());
  membership.voters.pop_back();
  membership.members.pop_back();
  peers.set_members(membership);
  CHECK_FALSE(peers.check_link(other, hello.incarnation).has_value());
}

TEST_CASE_METHOD(Laggard, "a refusal names a member that was removed or is unknown") {
  membership.voters.pop_back();
  membership.members.pop_back();
  peers.set_members(membership);
  CHECK(peers.check_link(other, hello.incarnation).error().context == "member 2 (n2) was removed");
  hello.name = hello.address = "";  // it has applied its own removal
  CHECK(peers.greet(hello, {}, now).refusal.context == "member 2 (n2) is not in the membership");
  hello.member = MemberId(9);
  hello.name = "n9";
  CHECK(peers.greet(hello, {}, now).refusal.context == "member 9 (n9) is not in the membership");
}

TEST_CASE_METHOD(Laggard, "a peer of 0.6.0 gets a link in both directions, and an older one in neither") {
  CHECK(links());
  CHECK(peers.welcomed("n2:1", peers.hello_to(other, now), welcome, now).link.has_value());

  hello.machine_version_max = welcome.machine_version_max = known_to_0_5_0;
  const Greeting greeting = peers.greet(hello, {}, now);
  CHECK(greeting.kind == Greeting::Kind::refuse);
  CHECK_FALSE(greeting.welcome.has_value());
  CHECK(greeting.refusal.context.starts_with("n2 runs a release older than 0.6.0; upgrade every member to 0.6.0 first"));
  const Welcomed dialled = peers.welcomed("n2:1", peers.hello_to(other, now), welcome, now);
  REQUIRE_FALSE(dialled.link.has_value());
  CHECK(dialled.link.error().context == greeting.refusal.context);
  CHECK_FALSE(dialled.rejection.has_value());
}

TEST_CASE_METHOD(Laggard, "a machine that is older than 0.6.0 does not become a peer by announcing that it has joined") {
  hello.member = MemberId(9);
  hello.machine_version_max = known_to_0_5_0;
  CHECK(peers.greet(hello, {}, now).refusal.code == Errc::version_mismatch);
  CHECK_FALSE(peers.records().contains(hello.member));
}

TEST_CASE_METHOD(Laggard, "the call of a peer that is older than 0.6.0 still shows an empty member that a cluster exists") {
  const PeerReport waiting{.state = MemberState::empty};
  hello.expected_member = self.id;
  hello.machine_version_max = known_to_0_5_0;
  const Greeting greeting = peers.greet(hello, {.waiting = &waiting}, {});
  CHECK(greeting.refusal.code == Errc::version_mismatch);
  CHECK(greeting.shows_cluster);
}

TEST_CASE_METHOD(Laggard, "only a waiting member takes a certified caller with another token for a visitor") {
  const PeerReport waiting{.state = MemberState::blocked};
  hello.token_hash = self.token_hash + 1;
  CHECK_FALSE(peers.greet(hello, {}, now).shows_visitor);
  const Greeting greeting = peers.greet(hello, {.waiting = &waiting}, {});
  CHECK(greeting.shows_visitor);
  CHECK_FALSE(greeting.shows_cluster);
  Reception stranger = with_certificate_for("elsewhere:1");
  stranger.waiting = &waiting;
  CHECK_FALSE(peers.greet(hello, stranger, {}).shows_visitor);
}

TEST_CASE_METHOD(Laggard, "a probe of 0.6.0 gets a report, although it names no machine version") {
  hello.probe = hello.inquiry = true;
  hello.machine_version_max = {};
  const Greeting greeting = peers.greet(hello, {}, now);
  CHECK(greeting.kind == Greeting::Kind::probe);
  CHECK(greeting.welcome.value().report.has_value());
}

TEST_CASE_METHOD(Laggard, "a probed peer that is older than 0.6.0 counts as running, and not as empty") {
  welcome.report = PeerReport{.state = MemberState::empty};
  CHECK(answer_in("n2", welcome).report->state == MemberState::empty);
  welcome.machine_version_max = known_to_0_5_0;
  const PeerAnswer answer = answer_in("n2", welcome);
  REQUIRE(answer.is_too_old());
  CHECK(answer.report.error().text.contains("older than 0.6.0"));
  CHECK(answer.may_run());
}

TEST_CASE("the releases before 0.6.0 are too old") {
  for (const char* release : {"0.1.0", "0.5.0"}) CHECK(is_release_too_old(release));
  for (const char* release : {"0.6.0", "0.10.0", "1.0.0"}) CHECK_FALSE(is_release_too_old(release));
}

}  // namespace conclave::peering
