/// An empty member listens for the peers of a lost directory before it founds a cluster.
#include <functional>
#include <map>

#include "conclave/lifecycle_core/lifecycle.hpp"
#include "conclave/test/catch.hpp"
#include "histories.hpp"

namespace conclave::lifecycle {
namespace {

/// The empty member n1, with a disk and a network that take no time.
class EmptyFounder {
 public:
  explicit EmptyFounder(Config config) : lifecycle(std::move(config), log) {}

  NullLogSink log;
  Lifecycle lifecycle;
  Instant now{};
  std::map<std::string, PeerReport> reports;  ///< of the peers that respond
  std::function<void()> during_pause = [] {};

  /// When it begins to serve or to restore. Nothing: it still waits after a minute.
  std::optional<Duration> run() {
    Action action = lifecycle.next(Begin{}, now);
    while (now < Instant(seconds(60))) {
      if (std::holds_alternative<action::Serve>(action) || std::holds_alternative<action::Restore>(action))
        return now.time_since_epoch();
      const Event event = outcome_of(action);
      action = lifecycle.next(event, now);
    }
    return std::nullopt;
  }

 private:
  Event outcome_of(const Action& action) {
    if (std::holds_alternative<action::Inspect>(action)) return Done<action::Inspect>{};
    if (std::holds_alternative<action::ReserveIncarnation>(action)) return Done<action::ReserveIncarnation>{Incarnation(2)};
    if (std::holds_alternative<action::CheckBackup>(action)) return Done<action::CheckBackup>{};
    if (const auto* pause = std::get_if<action::Pause>(&action)) {
      now += pause->span;
      during_pause();
      return Done<action::Pause>{};
    }
    REQUIRE(std::holds_alternative<action::Probe>(action));
    std::vector<PeerAnswer> answers;
    for (const ListedMember& peer : std::get<action::Probe>(action).peers)
      answers.push_back(reports.contains(peer.name) ? test::responding(peer.name, reports.at(peer.name))
                                                    : test::timed_out(peer.name));
    return Done<action::Probe>{answers};
  }
};

Config founder_at(const std::string& address, StartMode mode) {
  return {.start = rules_of(mode), .name = "n1", .token = "conclave", .peer_address = address, .members = {{"n1", address}}};
}

Config first_of_three() {
  Config config = founder_at("a:1", StartMode::initial_cluster);
  config.members = {{"n1", "a:1"}, {"n2", "b:1"}, {"n3", "c:1"}};
  return config;
}

}  // namespace

TEST_CASE("a founder listens for as long as a peer may take to dial it again") {
  const auto time_of = [](Config config) { return EmptyFounder(std::move(config)).run().value(); };
  CHECK(time_of(founder_at("10.0.0.1:1", StartMode::alone)) == milliseconds(3500));
  CHECK(time_of(first_of_three()) == milliseconds(3500));
  CHECK(time_of(founder_at("a:1", StartMode::members)) >= milliseconds(3500));
  CHECK(time_of(founder_at("127.0.0.1:1", StartMode::alone)) == milliseconds(1500));
  CHECK(time_of(founder_at("localhost:1", StartMode::initial_cluster)) == milliseconds(1500));
  Config restoring = founder_at("[::1]:1", StartMode::members);
  restoring.restore_from = "backup";
  CHECK(time_of(restoring) >= milliseconds(1500));

  Config plain = founder_at("127.0.0.1:7401", StartMode::alone);
  plain.peer_address_given = false;
  CHECK(time_of(plain) == Duration());
  CHECK(time_of(founder_at("127.0.0.1:1", StartMode::members)) < milliseconds(100));
}

TEST_CASE("a founder that only listens does not tell the service manager that it is ready") {
  EmptyFounder founder(founder_at("a:1", StartMode::initial_cluster));
  founder.during_pause = [&] { CHECK_FALSE(founder.lifecycle.has_announced()); };
  CHECK(founder.run().has_value());
}

TEST_CASE("a member that is called founds nothing, even if it cannot reach the caller") {
  EmptyFounder founder(GENERATE(first_of_three(), founder_at("a:1", StartMode::alone), founder_at("a:1", StartMode::members)));
  founder.during_pause = [&] {
    if (founder.now >= Instant(seconds(3))) founder.lifecycle.note_caller({"n3", "c:1"}, ClusterId(7), founder.now);
  };
  CHECK_FALSE(founder.run().has_value());
}

TEST_CASE("a visitor keeps a member from founding only if its data counts on that member") {
  EmptyFounder founder(founder_at("a:1", GENERATE(StartMode::alone, StartMode::members, StartMode::initial_cluster)));
  founder.during_pause = [&] { founder.lifecycle.note_visitor({"n2", "b:1"}, founder.now); };
  const StateCopy closed{.history = test::founded(7)};
  const auto [report, founds] = GENERATE_COPY(table<PeerReport, bool>({
      {{.asker_listed = true}, false},
      {{.state = MemberState::closed, .voters = {{Incarnation(1), "n1", "a:1", ""}}, .copies = {closed}}, false},
      {{.state = MemberState::damaged}, false},
      {{.leads = true}, true},
      {{.asker_listed = true, .asker_connected = true}, true},
      {{.state = MemberState::closed, .voters = {{Incarnation(1), "n1", "elsewhere:1", ""}}, .copies = {closed}}, true},
      {{.state = MemberState::empty}, true},
  }));
  founder.reports["n2"] = report;
  CHECK(founder.run().has_value() == founds);
}

TEST_CASE("a majority of an initial cluster founds nothing beside a member that has had data") {
  EmptyFounder founder(first_of_three());
  founder.reports["n2"] = {.state = MemberState::blocked};
  const StateCopy set_aside{.kind = StateCopy::Kind::set_aside, .history = test::founded(7)};
  founder.reports["n3"] =
      GENERATE_COPY(PeerReport{.state = MemberState::damaged}, PeerReport{.state = MemberState::blocked, .copies = {set_aside}});
  CHECK_FALSE(founder.run().has_value());
}

TEST_CASE("the calls of another founder are no obstacle, and after the first election nobody listens") {
  const Config config = first_of_three();
  EmptyFounder founder(config);
  const ClusterId cluster = cluster_id(config, identity_of(config));
  const bool has_elected = GENERATE(false, true);
  founder.reports["n2"] = {
      .copies = {{.history = test::founded(cluster.value(), has_elected ? 5 : 0), .index = Index(1), .open = true}}};
  founder.during_pause = [&] { founder.lifecycle.note_caller({"n2", "b:1"}, cluster, founder.now); };
  CHECK(founder.run().value() == milliseconds(has_elected ? 0 : 3500));
}

}  // namespace conclave::lifecycle
