/// What becomes of the data directory of a member whose cluster may have gone on without it.
#include "rejoin.hpp"

#include "conclave/test/catch.hpp"
#include "histories.hpp"

namespace conclave::evidence {
namespace {

OwnDirectory removed_member() {
  return {"n4",
          MemberId(4),
          Incarnation(44),
          {.history = test::founded(500, 600), .term = Term(7), .index = Index(95), .revision = Revision(50)},
          Term(7),
          Index(90),
          true};
}

/// It declares n4, which is no member.
PeerAnswer declaring_leader() {
  PeerAnswer answer{"n1", peering::PeerResponse{{}, {ClusterId(500), TimelineId(600)}, Incarnation(11), {}, Index(100), Term(7)}};
  answer.report->leads = true;
  answer.report->declared = {PeerReport::hash_of("n1"), PeerReport::hash_of("n4")};
  return answer;
}

PeerAnswer successors_leader() {
  PeerAnswer answer = declaring_leader();
  const HistoryId parent = std::exchange(answer.report->history, {ClusterId(501), TimelineId(601)});
  answer.report->copies = {{.history = {answer.report->history, origin::Recovered{{parent, Revision(50)}}}, .index = Index(100)}};
  return answer;
}

template <class Kind>
bool is_judged(const OwnDirectory& own, const std::vector<PeerAnswer>& answers) {
  return std::holds_alternative<Kind>(judge_directory(own, answers));
}

}  // namespace

TEST_CASE("a removed member discards its data only on the word of its own cluster's leader that it is declared") {
  const OwnDirectory own = removed_member();
  PeerAnswer answer = declaring_leader();
  CHECK(is_judged<verdict::Discard>(own, {test::timed_out("n2"), answer}));

  SECTION("no response") { answer = test::timed_out("n1"); }
  SECTION("a follower") { answer.report->leads = false; }
  SECTION("another cluster") { answer.report->history.cluster = ClusterId(501); }
  SECTION("another timeline") { answer.report->history.timeline = TimelineId(601); }
  SECTION("a leader without a timeline") { answer.report->history.timeline = {}; }
  SECTION("an undeclared name") { answer.report->declared.pop_back(); }
  SECTION("a deposed leader from before the member's admission") {
    answer.report->term = Term(6);
    answer.report->membership_index = Index(80);
  }
  CHECK(is_judged<verdict::Wait>(own, {answer}));
}

TEST_CASE("neither an uncommitted membership nor a term of its own keeps a removed member out") {
  OwnDirectory own = removed_member();
  SECTION("membership") { own.membership_index = Index(120); }
  SECTION("term") { own.term = Term(9); }
  CHECK(is_judged<verdict::Discard>(own, {declaring_leader()}));
}

TEST_CASE("a member that was just admitted does not believe a leader with an older membership") {
  OwnDirectory own = removed_member();
  own.copy.history.timeline = {};
  own.term = {};
  CHECK(is_judged<verdict::Discard>(own, {declaring_leader()}));
  own.membership_index = Index(101);
  CHECK(is_judged<verdict::Wait>(own, {declaring_leader()}));
}

TEST_CASE("a member whose name is in the membership keeps its data unless the name is another directory's") {
  const OwnDirectory own = removed_member();
  PeerAnswer answer = declaring_leader();
  answer.report->asker_listed = true;
  answer.report->asker_id = own.id;
  CHECK(is_judged<verdict::Serve>(own, {answer}));
  answer.report->known_incarnation = own.incarnation;
  CHECK(is_judged<verdict::Serve>(own, {answer}));
  answer.report->known_incarnation = Incarnation(45);
  CHECK(is_judged<verdict::Discard>(own, {answer}));
  answer.report->asker_connected = true;
  CHECK(is_judged<verdict::Wait>(own, {answer}));
}

TEST_CASE("without a declaration a removed member exits") {
  OwnDirectory own = removed_member();
  PeerAnswer answer = declaring_leader();
  answer.report->declared.clear();
  CHECK(is_judged<verdict::Exit>(own, {answer}));
  own.has_declaration = false;
  CHECK(is_judged<verdict::Exit>(own, {}));
  PeerAnswer follower = declaring_leader();
  follower.report->leads = false;
  CHECK(is_judged<verdict::Wait>(own, {follower}));
}

TEST_CASE("data that the running cluster may lack is set aside, not discarded") {
  OwnDirectory own = removed_member();
  own.copy.successor_revision = Revision(1000);
  PeerAnswer successor = successors_leader();
  CHECK(is_judged<verdict::SetAside>(own, {successor}));
  successor.report->declared.pop_back();
  CHECK(is_judged<verdict::Wait>(own, {successor}));
  successor.report->declared.clear();
  CHECK(is_judged<verdict::SetAside>(own, {successor}));
  std::get<origin::Recovered>(successor.report->copies[0].history.origin).parent.timeline = TimelineId(599);
  CHECK(is_judged<verdict::Wait>(own, {successor}));
  own.copy.successor_revision = {};
  own.copy.history.timeline = {};
  CHECK(is_judged<verdict::SetAside>(own, {declaring_leader()}));
}

TEST_CASE("a quorum that serves does not give up its data, even to a recovery") {
  OwnDirectory own = removed_member();
  std::vector answers{successors_leader()};
  PeerAnswer peer = declaring_leader();
  peer.name = "n2";
  SECTION("the member has a leader") { own.copy.serves = true; }
  SECTION("a peer leads") { answers.push_back(peer); }
  SECTION("it has lost its leader since it chose whom to probe") { own.voters = {"n1", "n2", "n4"}; }
  SECTION("a peer is too slow to respond") {
    own.voters = {"n1", "n2", "n4"};
    answers.push_back(test::timed_out("n2", peering::ProbeFailure::Kind::unresponsive));
  }
  SECTION("it is about to elect one") {
    peer.report->leads = false;
    peer.report->voters = {{{}, "n1", {}, {}}, {{}, "n2", {}, {}}, {{}, "n4", {}, {}}};
    answers.push_back(peer);
  }
  CHECK_FALSE(judge_succession(own, answers).has_value());
}

TEST_CASE("a member of a replaced timeline keeps its data if the successor may lack any of its writes") {
  OwnDirectory own = removed_member();
  own.copy.successor_revision = Revision(1000);
  PeerAnswer successor = successors_leader();
  test::set_branch(successor.report->copies[0], {Term(7), Index(95), Revision(1000)});
  CHECK(is_judged<verdict::SetAside>(own, {successor}));
  SECTION("a later entry that changed no key") { own.copy.index = Index(96); }
  SECTION("the successor began with the tail of a deposed leader") {
    test::set_branch(successor.report->copies[0], {Term(6), Index(200), Revision(1000)});
  }
  SECTION("a successor of version 0.3, and a later revision") {
    test::set_branch(successor.report->copies[0], {});
    own.copy.revision = Revision(51);
  }
  CHECK(is_judged<verdict::Wait>(own, {successor, declaring_leader()}));
}

TEST_CASE("a member joins a restored cluster only if its own has lost the quorum for good, and it has nothing newer") {
  OwnDirectory own = removed_member();
  own.voters = {"n1", "n2", "n4"};
  own.copy.revision = Revision(50);
  std::vector answers{successors_leader(), test::responding("n2", {.state = MemberState::empty})};
  test::set_recovered(answers[0].report->copies[0], false);
  CHECK(is_judged<verdict::SetAside>(own, answers));
  SECTION("a newer revision") { own.copy.revision = Revision(51); }
  SECTION("a silent voter") { answers[1] = test::timed_out("n2"); }
  SECTION("a directory that has not been read") { own.voters.clear(); }
  CHECK(is_judged<verdict::Wait>(own, answers));
}

TEST_CASE("a removed member asks the listed members, those that it knew, and the voters that they name") {
  PeerAnswer answer = declaring_leader();
  answer.report->voters.push_back({Incarnation(1), "s1", "s1:1", "s1:2"});
  const std::vector<ListedMember> known{{"n1", "n1:1"}, {"n1", "n1:1"}, {"n4", "n4:1"}, {"n5", "n5:1"}};
  CHECK(peering::peers_to_ask("n4", known, std::vector{answer}) ==
        std::vector<ListedMember>{{"n1", "n1:1"}, {"n5", "n5:1"}, {"s1", "s1:1"}});
}

}  // namespace conclave::evidence
