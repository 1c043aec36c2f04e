/// The first actions of a member, in every way to start.
#include "conclave/lifecycle_core/lifecycle.hpp"

#include "conclave/test/catch.hpp"
#include "histories.hpp"

namespace conclave::lifecycle {
namespace {

/// The member n1, whose options know of nobody else, while its cluster has grown by n2.
class GrownMember {
 public:
  explicit GrownMember(StartMode mode, const std::string& recovery_id = {})
      : lifecycle_({.start = rules_of(mode),
                    .name = "n1",
                    .token = "etcd-cluster",
                    .members = {{"n1", "a:1"}},
                    .recovery_id = recovery_id},
                   log_),
        action_(lifecycle_.next(Begin{}, {})) {}

  template <class Request>
  [[nodiscard]] const Request& wants() const {
    REQUIRE(std::holds_alternative<Request>(action_));
    return std::get<Request>(action_);
  }
  template <class Request>
  void finish(typename Request::Outcome outcome) {
    static_cast<void>(wants<Request>());
    action_ = lifecycle_.next(Done<Request>{std::move(outcome)}, {});
  }
  [[nodiscard]] Lifecycle& lifecycle() { return lifecycle_; }

 private:
  NullLogSink log_;
  Lifecycle lifecycle_;
  Action action_;
};

std::vector<ListedMember> only_n2() { return {{"n2", "b:1"}}; }
std::string note_of_n1() { return encode_peers({"n1", "conclave", only_n2()}); }
action::Inspect::Contents data_of_n1() { return {.owner = Owner{"n1", "conclave", ClusterId(1), MemberId(1)}}; }
action::Load::Contents log_with_only_n2() { return {engine::founding_membership("conclave", only_n2()).value()}; }
std::vector<PeerAnswer> silence_of_n2() { return {test::timed_out("n2")}; }

}  // namespace

TEST_CASE("a member with data asks its stored peers, however it was started") {
  GrownMember member(static_cast<StartMode>(GENERATE(range(0, static_cast<int>(StartMode::discovery_srv) + 1))));
  action::Inspect::Contents contents = data_of_n1();

  SECTION("it serves without waiting for silent peers or for the backup") {
    member.finish<action::Inspect>(contents);
    CHECK(member.lifecycle().waiting().value().report.starting);
    member.finish<action::Load>(log_with_only_n2());
    CHECK(member.wants<action::Probe>().peers == only_n2());
    member.finish<action::Probe>(silence_of_n2());
    member.finish<action::FindSuccessors>(fail(Errc::timeout));
    member.finish<action::Serve>(Incarnation(2));
    CHECK_FALSE(member.wants<action::Observe>().has_rival);
  }
  SECTION("it does not serve beside a successor") {
    member.finish<action::Inspect>(contents);
    member.finish<action::Load>(log_with_only_n2());
    const StateCopy successor{.history = {{ClusterId(2)}, origin::Recovered{{.parent = {ClusterId(1)}}}}, .index = Index(1)};
    member.finish<action::Probe>(std::vector{test::responding("n2", {.copies = {successor}})});
    member.finish<action::FindSuccessors>({});
    member.finish<action::ReadData>({});
    CHECK(evidence::decode_rival(member.wants<action::Remember>().rival_note).value().value().replaces());
  }
  SECTION("it keeps its earlier peers until the log has brought a membership with itself") {
    const std::vector<ListedMember> earlier{{"n2", "b:1"}, {"n3", "c:1"}};
    contents.peers_note = encode_peers({"n1", "conclave", earlier});
    member.finish<action::Inspect>(contents);
    member.finish<action::Load>(log_with_only_n2());
    CHECK(member.wants<action::Probe>().peers == earlier);
  }
  SECTION("it finds them although its data is damaged") {
    contents.peers_note = note_of_n1();
    member.finish<action::Inspect>(contents);
    member.finish<action::Load>(fail(Errc::corruption));
    member.finish<action::InspectDamage>(DamagedDirectory{});
    CHECK(member.wants<action::Probe>().peers == only_n2());
  }
}

TEST_CASE("a timeline that was never committed is no second founding, if the peers know this data directory") {
  GrownMember member(StartMode::members);
  const Incarnation own(5);
  const std::vector<ListedMember> founders{{"n1", "a:1"}, {"n2", "b:1"}, {"n3", "c:1"}};
  raft::Membership membership = engine::founding_membership("conclave", founders).value();
  membership.timeline.id = TimelineId(7);
  member.finish<action::Inspect>(data_of_n1());
  member.finish<action::Load>(action::Load::Contents{membership, own});
  const StateCopy committed{.history = test::founded(1, 8), .index = Index(9), .open = true, .serves = true};
  const Incarnation known = GENERATE_COPY(own, own.next());
  PeerAnswer peer = test::responding("n2", {.copies = {committed}});
  peer.report->known_incarnation = known;
  member.finish<action::Probe>(std::vector{peer});
  member.finish<action::FindSuccessors>({});
  if (known == own) {
    CHECK(member.wants<action::Serve>().known_commit.is_zero());
  } else {
    CHECK_FALSE(member.wants<action::ReadData>().for_recovery);
  }
}

TEST_CASE("a member with a leader looks into the backup only while a peer refuses its key") {
  GrownMember member(StartMode::members);
  const raft::Membership membership = engine::founding_membership("conclave", only_n2()).value();
  member.finish<action::Inspect>(data_of_n1());
  member.finish<action::Load>(action::Load::Contents{membership});
  member.finish<action::Probe>(silence_of_n2());
  member.finish<action::FindSuccessors>({});
  member.finish<action::Serve>(Incarnation(2));
  const OwnView view{
      member.lifecycle().identity(), {.copies = {{.history = test::founded(1), .open = true, .serves = true}}}, membership};
  member.finish<action::Observe>({.view = view});
  member.finish<action::RecordPeers>({});
  member.finish<action::Pause>({});
  const bool refuses_key = GENERATE(false, true);
  using enum peering::ProbeFailure::Kind;
  const std::vector answers{peering::no_answer("n2", "TLS failed", refuses_key ? revoked_key : unresponsive)};
  member.finish<action::Probe>(answers);
  member.finish<action::Observe>({.view = view});
  member.finish<action::Pause>({});
  if (!refuses_key) {
    CHECK(member.wants<action::Probe>().peers == only_n2());
    return;
  }
  const StateCopy successor{.kind = StateCopy::Kind::backup,
                            .history = {{ClusterId(2)}, origin::Restored{{.parent = {ClusterId(1)}}}}};
  member.finish<action::FindSuccessors>(std::vector{successor});
  member.finish<action::Probe>(answers);
  member.finish<action::Observe>({.view = view});
  const evidence::Rival noted = evidence::decode_rival(member.wants<action::Remember>().rival_note).value().value();
  CHECK(noted.replaces());
  CHECK_FALSE(noted.is_unconfirmed);
}

TEST_CASE("a member that began alone founds no cluster after it has given up its data, even if its note is damaged") {
  GrownMember member(StartMode::alone);
  const bool is_sound = GENERATE(true, false);
  member.finish<action::Inspect>(action::Inspect::Contents{.peers_note = is_sound ? note_of_n1() : "garbage"});
  member.finish<action::ReserveIncarnation>(Incarnation(2));
  for (int round = 0; round < 3; ++round) {
    member.finish<action::Probe>(is_sound ? silence_of_n2() : std::vector<PeerAnswer>());
    member.finish<action::Pause>({});
  }
  CHECK(member.lifecycle().has_announced());
}

TEST_CASE("a member that knows no peer gives up its data only on an order, and then joins a leader that calls it") {
  GrownMember member(StartMode::alone);
  member.finish<action::Inspect>(data_of_n1());
  member.finish<action::Load>({});
  member.finish<action::Probe>({});
  member.finish<action::FindSuccessors>({});
  member.finish<action::Serve>(Incarnation(2));
  const bool is_ordered = GENERATE(false, true);
  if (is_ordered) member.lifecycle().take({.kind = Order::Kind::set_aside, .given_up = ClusterId(1)});
  OwnView view{.self = member.lifecycle().identity(), .report = {.copies = {{.history = test::founded(1), .open = true}}}};
  view.must_replace_log = !is_ordered;
  member.finish<action::Observe>({.view = view});
  member.finish<action::Stop>({.why = member.wants<action::Stop>().why.value(), .view = view});
  if (!is_ordered) {
    CHECK(member.wants<action::Exit>().kind == action::Exit::Kind::failed);
    return;
  }
  const std::string note = member.wants<action::RecordPeers>().peers_note;
  member.finish<action::RecordPeers>({});
  member.finish<action::GiveUp>({});
  member.finish<action::Inspect>(action::Inspect::Contents{.peers_note = note});
  member.finish<action::ReserveIncarnation>(Incarnation(3));
  member.finish<action::Probe>({});
  member.lifecycle().note_caller(only_n2().front(), ClusterId(2), {});
  member.finish<action::Pause>({});
  CHECK(member.wants<action::Probe>().peers == only_n2());
  const PeerReport leader{.leads = true, .asker_listed = true, .voters = {{Incarnation(4), "n2", "b:1", "b:2"}}};
  member.finish<action::Probe>(std::vector{test::responding("n2", leader, {ClusterId(2)})});
  CHECK_FALSE(member.wants<action::Serve>().bootstrap.timeline.founding);
}

TEST_CASE("a first member founds a cluster without its backup location, but not over a backup") {
  GrownMember member(StartMode::initial_cluster);
  member.finish<action::Inspect>({});
  member.finish<action::Probe>({});
  CHECK_FALSE(member.wants<action::CheckBackup>().needs_answer);
  SECTION("the location is empty or away") {
    member.finish<action::CheckBackup>({});
    member.finish<action::ReserveIncarnation>(Incarnation(2));
    CHECK(member.lifecycle().waiting().value().report.waits_for.starts_with("listening"));
  }
  SECTION("it holds a backup") {
    member.finish<action::CheckBackup>({"in use"});
    member.finish<action::ReserveIncarnation>(Incarnation(2));
    member.finish<action::Pause>({});
    member.finish<action::Probe>({});
    member.finish<action::Pause>({});
    CHECK(member.lifecycle().waiting().value().report.waits_for.starts_with("in use;"));
  }
}

TEST_CASE("--force-new-cluster acts once, and only on data that was there before it") {
  GrownMember member(StartMode::initial_cluster, forced_recovery_id);
  action::Inspect::Contents contents = data_of_n1();
  SECTION("at first") {
    member.finish<action::Inspect>(contents);
    member.finish<action::ReserveIncarnation>(Incarnation(2));
    CHECK(member.wants<action::ReadData>().for_recovery);
  }
  SECTION("later") {
    contents.is_recovery_id_used = true;
    member.finish<action::Inspect>(contents);
    member.finish<action::Load>({});
  }
  SECTION("without data") {
    member.finish<action::Inspect>({});
    member.finish<action::UseRecoveryId>({});
  }
}

TEST_CASE("the note of the peers survives its encoding, and no changed or shortened note is believed") {
  const std::string note = note_of_n1();
  CHECK(decode_peers(note) == PeersNote{"n1", "conclave", only_n2()});
  for (std::size_t at = 0; at < note.size(); ++at) {
    CHECK_FALSE(decode_peers(std::string(note).replace(at, 1, "#")).has_value());
    CHECK_FALSE(decode_peers(note.substr(0, at)).has_value());
  }
}

}  // namespace conclave::lifecycle
