/// When the operator's own view overrules a member's diagnosis.
#include "conclave/advice/last_word.hpp"

#include "conclave/test/catch.hpp"

namespace conclave::advice {
namespace {

using Seen = Report::Member::State;

/// n1 is the survivor of three voters, and advises a recovery. The operator calls each member at an address that equals its name.
struct Operator {
  Operator() { runs("n1"); }

  PeerReport& runs(const std::string& name) {
    PeerReport& peer =
        peers[name] = {.client_address = name, .copies = {{.history = {{ClusterId(5)}}, .index = Index(9)}}, .name = name};
    for (const char* voter : {"n1", "n2", "n3"}) peer.voters.push_back({Incarnation(), voter, "", voter});
    return peer;
  }

  [[nodiscard]] Word look(const std::optional<Report>& earlier = {}) const {
    Evidence evidence{endpoints, earlier};
    for (;;) {
      Word word = last_word(evidence);
      if (const auto* describe = std::get_if<Describe>(&word)) {
        REQUIRE_FALSE(describe->addresses.empty());
        for (const std::string& address : describe->addresses) {
          const auto peer = peers.contains(address) ? Result<PeerReport>(peers.at(address)) : fail(Errc::not_sent, "refused");
          REQUIRE(evidence.described.emplace(address, peer).second);
        }
      } else if (const auto* diagnose = std::get_if<Diagnose>(&word)) {
        const auto other = others.find(diagnose->address);
        REQUIRE(evidence.diagnosed.emplace(diagnose->address, other == others.end() ? report : other->second).second);
      } else {
        return word;
      }
    }
  }
  [[nodiscard]] Report second_look() const { return std::get<Report>(look(report)); }

  std::vector<std::string> endpoints{"n1"};
  std::map<std::string, PeerReport> peers;
  std::map<std::string, Report> others;
  Report report{.seen_by = "n1",
                .copies = {{.member = "n1", .history = {ClusterId(5)}, .index = Index(9), .newest = true}},
                .members = {{"n1", Seen::running, "", "n1"}, {"n2"}, {"n3"}},
                .step = Step::recover,
                .targets = {"n1"},
                .plan = "plan"};
};

}  // namespace

TEST_CASE_METHOD(Operator, "a recovery or a start is advised only if two looks find the members silent") {
  report.step = GENERATE(Step::recover, Step::start);
  CHECK(std::holds_alternative<LookAgain>(look()));
  CHECK(second_look() == report);
  Report earlier = report;
  earlier.members.push_back({"s1", Seen::running, "", "s1"});
  CHECK(std::holds_alternative<LookAgain>(look(earlier)));
}

TEST_CASE_METHOD(Operator, "no recovery is advised without a member that the operator reaches") {
  endpoints.emplace_back("s1");
  SECTION("a voter that is no endpoint") { runs("n2"); }
  SECTION("a member that is starting") { runs("s1") = {.state = MemberState::closed, .name = "s1", .starting = true}; }
  SECTION("a spare that the member does not know") { runs("s1"); }
  SECTION("a spare that has missed the probe") {
    runs("s1");
    report.members.push_back({"s1"});
  }
  SECTION("another quorum") { runs("s1").copies = {{.history = {{ClusterId(6)}}, .serves = true}}; }
  CHECK(second_look().step == Step::wait);
  CHECK(second_look().plan.empty());
}

TEST_CASE_METHOD(Operator, "a survivor is not taken for a dead member that had the same client address") {
  PeerReport& survivor = runs("n1");
  std::swap(survivor.voters.front(), survivor.voters.back());
  for (PeerReport::Voter& voter : survivor.voters) voter.client_address = "n1";
  CHECK(second_look().step == Step::recover);
}

TEST_CASE_METHOD(Operator, "no recovery is advised while a member recovers or restores the cluster") {
  report.members[0].state = Seen::recovering;
  CHECK(second_look().step == Step::wait);
}

TEST_CASE_METHOD(Operator, "a leader counts only while a quorum of its voters runs") {
  report.leader = "n1";
  report.step = Step::start;
  report.targets = {"n3"};
  CHECK(second_look().step == Step::wait);
  CHECK(second_look().leader.empty());
  report.members[1].state = Seen::running;
  CHECK(second_look() == report);
}

TEST_CASE_METHOD(Operator, "a member that is starting gives an error that invites a retry") {
  runs("n1").starting = true;
  CHECK(std::get<Error>(look()).code == Errc::no_leader);
}

TEST_CASE_METHOD(Operator, "two timelines at the endpoints are never healthy") {
  endpoints = {"s1", "n1"};
  runs("n1").copies[0].serves = true;
  runs("s1").copies = {{.history = {{ClusterId(6)}}, .serves = true}};
  others["s1"] = {.seen_by = "s1", .members = {{"s1", Seen::running, "", "s1"}}};
  SECTION("neither knows the other") { report.step = Step::none; }
  SECTION("the one to be evicted does not know the leader") {
    report.leader = "n1";
    report.step = Step::evict;
    report.targets = {"s1"};
    report.members.push_back(others["s1"].members[0]);
    report.choices = {{"s1", "all"}};
    CHECK(second_look().choices.empty());
  }
  CHECK(second_look().step == Step::configure);
}

TEST_CASE_METHOD(Operator, "a report survives its encoding, and an inconsistent one is refused") {
  report.choices = {{"n1", "all"}};
  report.copies[0].history.timeline = TimelineId(~std::uint64_t{0});
  report.missing_voters = 2;
  CHECK(decode_report(encode_report(report)).value() == report);
  SECTION("an unknown target") { report.targets = {"n9"}; }
  SECTION("no target") { report.targets.clear(); }
  CHECK_FALSE(decode_report(encode_report(report)).has_value());
  CHECK_FALSE(decode_report("[").has_value());
}

}  // namespace conclave::advice
