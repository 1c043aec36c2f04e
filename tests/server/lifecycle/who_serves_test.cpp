/// How histories are related, and the table "Who serves" with both of its halves.
#include "conclave/evidence/judge.hpp"

#include "conclave/engine/member_id.hpp"
#include "conclave/test/catch.hpp"
#include "histories.hpp"
#include "rollback.hpp"

namespace conclave::evidence {
namespace {

TimelineId spread_id(std::uint64_t number) { return TimelineId(number * 0x9e37'79b9'7f4a'7c15); }

StateCopy founded_copy(std::uint64_t number) {
  return {.history = test::founded(number, spread_id(number).value()),
          .term = Term(1),
          .index = Index(9),
          .open = true,
          .serves = true};
}

/// Its revisions begin at a thousand times `number`.
StateCopy branched_copy(const StateCopy& parent, std::uint64_t number, Claim how) {
  StateCopy copy = founded_copy(number);
  const bool is_recovered = how == Claim::recovery;
  TimelineId& timeline = copy.history.timeline;
  timeline = (is_recovered ? recovered_timeline_id : restored_timeline_id)(parent.history.timeline, timeline);
  copy.history.origin =
      decode_origin({parent.history.id(), Revision(5), {Term(1), Index(9), Revision(1000 * number)}}, is_recovered);
  return copy;
}

/// One member of a cluster. Each digit of `voters` is a machine, and the first is this member's.
OwnView member_among(const StateCopy& copy, std::string_view voters) {
  std::vector<ListedMember> list;
  for (const char digit : voters) list.push_back({std::string("n") + digit, std::string("host:") + digit});
  OwnView view{{list.front().name, "token"}, {.copies = {copy}}, engine::founding_membership("token", list).value()};
  for (raft::Member& member : view.membership.members) member.incarnation = Incarnation(copy.history.timeline.value());
  view.self.incarnation = Incarnation(copy.history.timeline.value());
  return view;
}

OwnView leaderless(OwnView view) {
  view.report.copies.front().serves = false;
  return view;
}

PeerAnswer answer_to(const OwnView& asker, const OwnView& peer) {
  PeerAnswer answer = test::responding(peer.self.name, peering::report_to(asker.self.id(), peer.membership, false, false));
  answer.report->copies = peer.report.copies;
  if (answer.report->asker_listed) answer.report->known_incarnation = peer.membership.members.front().incarnation;
  return answer;
}

/// `waits`: until it finds a leader of its own timeline.
enum class Fate : std::uint8_t { serves, alarm, waits, stops };

Fate fate_by(const OwnView& own, const Sightings& seen) {
  std::optional<Rival> rival = find_rival(own, seen);
  if (!rival) return Fate::serves;
  rival->reason.clear();
  CHECK(decode_rival(encode_rival(rival)).value() == rival);
  return !rival->replaces() ? Fate::alarm : rival->is_unconfirmed ? Fate::waits : Fate::stops;
}

Fate fate_beside(const OwnView& own, const OwnView& peer) { return fate_by(own, {std::vector{answer_to(own, peer)}}); }

/// Whether only `loser` stops when the two meet.
bool prevails(const OwnView& winner, const OwnView& loser) {
  return fate_beside(winner, loser) <= Fate::alarm && fate_beside(loser, winner) == Fate::stops;
}

/// What a running member does, as the life cycle asks: it records the rival, and then obeys the verdict.
Fate outcome_for(const OwnView& own, Sightings seen) {
  const Fate fate = fate_by(own, seen);
  seen.known = find_rival(own, seen);
  const Verdict found = judge(own, seen);
  CHECK_FALSE(gives_up(found));
  if (std::holds_alternative<verdict::RolledBack>(found)) return Fate::waits;
  CHECK(std::holds_alternative<verdict::Serve>(found) == (fate <= Fate::alarm));
  return fate;
}

}  // namespace

TEST_CASE("the table Who serves, row by row") {
  const StateCopy first = founded_copy(1);
  const OwnView own = member_among(first, "123");
  const StateCopy restored = branched_copy(first, 2, Claim::restore);
  const auto beside = [](const OwnView& member, const OwnView& peer) {
    return outcome_for(member, {std::vector{answer_to(member, peer)}});
  };
  const auto as_backup = [](StateCopy copy) {
    copy.kind = StateCopy::Kind::backup;
    return std::vector{copy};
  };
  const auto refusing = [](peering::ProbeFailure::Kind kind) { return std::vector{test::timed_out("n2", kind)}; };
  using enum peering::ProbeFailure::Kind;

  SECTION("a recovered cluster") { CHECK(beside(own, member_among(branched_copy(first, 2, Claim::recovery), "2")) == Fate::stops); }
  SECTION("a restored cluster on a member's machine") { CHECK(beside(own, member_among(restored, "245")) == Fate::stops); }
  SECTION("a successor in the backup, and a revoked key") {
    CHECK(outcome_for(own, {refusing(revoked_key), as_backup(restored)}) == Fate::stops);
  }
  SECTION("what may be a drill") {
    for (const OwnView& member : {own, leaderless(own)}) {
      const Fate expected = member.data().serves ? Fate::serves : Fate::waits;
      CHECK(beside(member, member_among(restored, "2")) == std::max(expected, Fate::alarm));
      CHECK(outcome_for(member, {.backup = as_backup(branched_copy(first, 2, Claim::recovery))}) == expected);
      CHECK(outcome_for(member, {refusing(unresponsive), as_backup(restored)}) == expected);
    }
  }
  SECTION("it was restored alone") { CHECK(beside(member_among(restored, "1"), member_among(first, "213")) == Fate::stops); }
  SECTION("it has bootstrapped a cluster while its peers were away") {
    CHECK(beside(member_among(founded_copy(7), "1"), member_among(first, "213")) == Fate::stops);
  }
  SECTION("its quorum lacks committed entries") {
    const std::vector answers{answer_to(own, leaderless(member_among(first, "213")))};
    CHECK(outcome_for(leaderless(own), {.answers = answers, .known_commit = first.index.next()}) == Fate::waits);
    CHECK(outcome_for(leaderless(own), {.answers = answers, .known_commit = first.index}) == Fate::serves);
  }
  SECTION("it is the only voter, and another member leads") {
    OwnView alone = member_among(first, "1");
    alone.membership.timeline.id = first.history.timeline;
    std::vector answers{answer_to(alone, member_among(first, "415"))};
    answers.front().report->leads = true;
    answers.front().report->membership_index = Index(6);
    CHECK(outcome_for(alone, {answers}) == Fate::waits);
  }
  SECTION("a restored successor only in the backup, or an unrelated cluster") {
    CHECK(outcome_for(leaderless(own), {.backup = as_backup(restored)}) == Fate::serves);
    CHECK(beside(own, member_among(founded_copy(8), "45")) == Fate::alarm);
  }
  SECTION("silence") { CHECK(outcome_for(leaderless(own), {refusing(absent)}) == Fate::serves); }
}

TEST_CASE("histories are related through any restores and recoveries, and only recoveries give the stronger claim") {
  const StateCopy first = founded_copy(1);
  const Claim one = GENERATE(Claim::restore, Claim::recovery);
  const Claim two = GENERATE(Claim::restore, Claim::recovery);
  const StateCopy child = branched_copy(first, 2, one);
  const StateCopy grandchild = branched_copy(child, 3, two);
  const StateCopy sibling = branched_copy(first, 4, two);
  const StateCopy stranger = branched_copy(founded_copy(5), 6, two);
  CHECK(relate(grandchild.history, first.history) == Relation::descendant);
  CHECK(relate(first.history, grandchild.history) == Relation::ancestor);
  CHECK(relate(sibling.history, grandchild.history) == Relation::rival);
  CHECK(relate(stranger.history, child.history) == Relation::unrelated);
  CHECK(claim_of(grandchild.history, first.history) == std::min(one, two));
  CHECK(claim_of(sibling.history, child.history) == two);
  for (const StateCopy& left : {first, child, grandchild, sibling, stranger})
    for (const StateCopy& right : {first, child, grandchild, sibling, stranger})
      CHECK(std::min(claim_of(left.history, right.history), claim_of(right.history, left.history)) == Claim::none);

  CHECK(relate(first.history, first.history) == Relation::same);
  CHECK(relate({{first.history.cluster}}, first.history) == Relation::same);
  CHECK(is_ahead({Term(2), Index(8)}, first.position()));
  CHECK(is_ahead(first.position(), {.index = Index(8)}));
}

TEST_CASE("when two related sides serve and meet, one stops") {
  const StateCopy first = founded_copy(1);
  const OwnView old = member_among(first, "213");
  const StateCopy recovered = branched_copy(first, 3, Claim::recovery);
  const StateCopy restored = branched_copy(first, 4, Claim::restore);
  CHECK(prevails(member_among(recovered, "1"), old));
  CHECK(prevails(member_among(branched_copy(first, 5, Claim::recovery), "2"), member_among(recovered, "1")));
  CHECK(prevails(member_among(restored, "145"), old));
  CHECK(prevails(member_among(branched_copy(restored, 5, Claim::recovery), "14"), old));
  CHECK(prevails(member_among(branched_copy(first, 2, Claim::restore), "145"), member_among(restored, "213")));
  CHECK(prevails(old, member_among(restored, "1")));

  StateCopy refounded = founded_copy(7);
  CHECK(prevails(leaderless(old), member_among(refounded, "1")));
  refounded.history.cluster = first.history.cluster;
  CHECK(prevails(old, member_among(refounded, "145")));
  CHECK(prevails(member_among(recovered, "2"), member_among(refounded, "1")));
  CHECK(fate_beside(member_among(refounded, "145"), leaderless(old)) == Fate::alarm);
}

TEST_CASE("only a timeline that may be uncommitted is excused by a peer that knows the data directory") {
  const OwnView peer = member_among(founded_copy(1), "213");
  const bool is_open = GENERATE(false, true);
  const bool is_alone = GENERATE(false, true);
  StateCopy copy = founded_copy(7);
  copy.history.cluster = ClusterId(1);
  copy.open = is_open;
  OwnView own = leaderless(member_among(copy, is_alone ? "1" : "145"));
  own.self.incarnation = answer_to(own, peer).report->known_incarnation;
  CHECK(fate_beside(own, peer) == (is_open || is_alone ? Fate::stops : Fate::alarm));
}

TEST_CASE("a peer with closed data stops a lone founder on the machine of one of its voters") {
  const OwnView own = member_among(founded_copy(7), "1");
  PeerAnswer peer = answer_to(own, leaderless(member_among(founded_copy(1), "213")));
  peer.report->state = MemberState::closed;
  peer.report->known_incarnation = {};
  CHECK(visitor_counts(own, peer));
  CHECK(fate_by(own, {std::vector{peer}}) == Fate::stops);
  CHECK(fate_by(member_among(founded_copy(7), "145"), {std::vector{peer}}) == Fate::alarm);
  SECTION("but not a namesake elsewhere") {
    for (PeerReport::Voter& voter : peer.report->voters) voter.peer_address += "0";
  }
  SECTION("nor if that data was replaced") { peer.report->copies.front().successor_revision = Revision(2000); }
  CHECK(fate_by(own, {std::vector{peer}}) == Fate::alarm);
}

TEST_CASE("no drill and no unrelated cluster stops a quorum") {
  const StateCopy production = branched_copy(founded_copy(1), 2, Claim::recovery);
  const OwnView own = member_among(production, "145");
  const OwnView drill = member_among(branched_copy(production, 3, Claim::restore), "23");
  CHECK(fate_beside(own, drill) == Fate::alarm);
  CHECK_FALSE(visitor_counts(own, answer_to(own, drill)));
  CHECK_FALSE(visitor_counts(own, answer_to(own, member_among(branched_copy(production, 3, Claim::recovery), "2"))));
  const OwnView stranger = member_among(branched_copy(founded_copy(8), 9, Claim::recovery), "45");
  CHECK(fate_beside(own, stranger) == Fate::alarm);
  CHECK(fate_beside(leaderless(own), stranger) == Fate::alarm);

  SECTION("a member without a leader waits, unless it is electing one or has served beside that cluster") {
    const std::vector answers{answer_to(own, drill)};
    CHECK(fate_by(leaderless(own), {answers}) == Fate::waits);
    CHECK(fate_by(leaderless(own), {.answers = answers, .may_be_electing = true}) == Fate::serves);
    CHECK(fate_by(leaderless(own), {.answers = answers, .known = Rival{"n2"}}) == Fate::alarm);
  }
}

TEST_CASE("a restored cluster that has run on this machine stops its earlier disk, but not a later one") {
  OwnView own = member_among(founded_copy(1), "123");
  const PeerAnswer caller = answer_to(own, member_among(branched_copy(founded_copy(1), 2, Claim::restore), "415"));
  const bool has_joined_since = GENERATE(false, true);
  own.membership_index = Index(has_joined_since ? 10 : 9);
  CHECK(visitor_counts(own, caller) != has_joined_since);
  CHECK(fate_by(own, {std::vector{caller}}) == (has_joined_since ? Fate::alarm : Fate::stops));
}

TEST_CASE("only the sole voter learns of a rollback from another leader, and not from one that it has removed") {
  OwnView own = member_among(founded_copy(1), "1");
  own.membership_index = Index(5);
  own.membership.timeline.id = founded_copy(1).history.timeline;
  PeerAnswer leader = answer_to(own, member_among(founded_copy(1), "415"));
  leader.report->leads = true;
  leader.report->membership_index = Index(6);
  CHECK(shows_rollback(own, leader));
  OwnView one_of_three = member_among(founded_copy(1), "123");
  one_of_three.membership.timeline = own.membership.timeline;
  CHECK_FALSE(shows_rollback(one_of_three, leader));
  SECTION("a leader that it has removed") { leader.report->membership_index = Index(4); }
  SECTION("it rejoins with a new directory") { own.self.incarnation = Incarnation(7); }
  CHECK_FALSE(shows_rollback(own, leader));
}

TEST_CASE("what only a backup has shown does not count beside a leader, and any member's copy confirms it") {
  const OwnView own = member_among(founded_copy(1), "123");
  const StateCopy recovered = branched_copy(founded_copy(1), 2, Claim::recovery);
  std::vector backup{recovered};
  backup.front().kind = StateCopy::Kind::backup;
  OwnView peer = member_among(founded_copy(1), "213");
  CHECK(fate_by(own, {.backup = backup}) == Fate::serves);
  CHECK(fate_by(leaderless(own), {.backup = backup}) == Fate::waits);
  CHECK(fate_by(leaderless(own), {std::vector{answer_to(own, peer)}, backup}) == Fate::serves);
  CHECK(fate_by(leaderless(own), {std::vector{answer_to(own, member_among(recovered, "3"))}, backup}) == Fate::stops);
  test::set_recovered(backup.front(), false);
  CHECK(fate_by(leaderless(own), {.backup = backup}) == Fate::serves);
  std::vector silent{test::timed_out("n3")};
  CHECK(fate_by(leaderless(own), {silent, backup}) == Fate::serves);
  silent.front().report.error().kind = peering::ProbeFailure::Kind::unresponsive;
  CHECK(fate_by(leaderless(own), {silent, backup}) == Fate::waits);
  CHECK(fate_by(leaderless(own), {silent}) == Fate::serves);
  CHECK(fate_by(own, {silent, backup}) == Fate::serves);
  silent.front().report.error().kind = peering::ProbeFailure::Kind::revoked_key;
  CHECK(fate_by(own, {silent, backup}) == Fate::stops);
  CHECK(fate_by(own, {silent}) == Fate::serves);
  silent.front().name = "n4";  // a machine that the cluster has retired
  CHECK(fate_by(own, {silent, backup}) == Fate::serves);

  peer = leaderless(peer);
  StateCopy& informed = peer.report.copies.front();
  informed.successor_revision = Revision(2000);
  CHECK(fate_beside(own, peer) == Fate::stops);
  CHECK(fate_beside(member_among({.history = {{informed.history.cluster}}}, "123"), peer) == Fate::serves);
  // The peer has missed that n3 was replaced, and then also its own removal.
  CHECK(fate_beside(member_among(founded_copy(1), "124"), peer) == Fate::serves);
  CHECK(fate_beside(leaderless(member_among(founded_copy(1), "124")), peer) == Fate::waits);
  CHECK(fate_beside(leaderless(member_among(founded_copy(1), "145")), peer) == Fate::serves);
  informed.successor_is_unconfirmed = true;
  CHECK(fate_beside(own, peer) == Fate::serves);
  CHECK(fate_beside(leaderless(own), peer) == Fate::waits);

  informed = recovered;  // version 0.3 has given this successor up
  informed.kind = StateCopy::Kind::set_aside;
  test::set_branch(informed, {});
  CHECK(fate_beside(leaderless(own), peer) == Fate::serves);
}

TEST_CASE("a running peer shows how far its timeline was committed, unless an earlier rollback has left it behind") {
  StateCopy mine = founded_copy(1);
  mine.term = Term(3);
  const OwnView own = member_among(mine, "123");
  std::vector answers{answer_to(own, leaderless(member_among(mine, "312")))};
  StateCopy& theirs = answers.front().report->copies.front();
  theirs.index = Index(30);
  answers.front().report->stored = Index(20);
  CHECK(known_commit_in(own, {answers}) == Index(20));
  SECTION("an earlier term") { theirs.term = Term(2); }
  SECTION("another timeline") { theirs.history = founded_copy(2).history; }
  CHECK(known_commit_in(own, {answers}).is_zero());
}

TEST_CASE("a member that replays the time of its former directory as the only voter is no quorum that is behind") {
  OwnView own = leaderless(member_among(founded_copy(1), "1"));
  CHECK(is_quorum_behind(own, {}, Index(10)));
  own.self.incarnation = Incarnation(7);
  CHECK_FALSE(is_quorum_behind(own, {}, Index(10)));
}

TEST_CASE("a quorum waits if the backup is ahead of all its logs") {
  const OwnView own = leaderless(member_among(founded_copy(1), "123"));
  std::vector answers{answer_to(own, leaderless(member_among(founded_copy(1), "213")))};
  CHECK(is_quorum_behind(own, answers, Index(10)));
  CHECK_FALSE(is_quorum_behind(own, answers, Index(9)));
  CHECK_FALSE(is_quorum_behind(own, {}, Index(10)));
  answers.front().report->copies.front().index = Index(10);
  CHECK_FALSE(is_quorum_behind(own, answers, Index(10)));
}

}  // namespace conclave::evidence
