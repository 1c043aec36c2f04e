#include "conclave/discovery_core/availability.hpp"

#include "conclave/discovery_core/maintenance.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::discovery {
namespace {

using recipes::core::ServiceState;

/// The service web, with a healthy instance on each of some machines. Machine "a" asks.
struct WebFleet {
  explicit WebFleet(const std::string& machines) {
    for (const char machine : machines) add(std::string(1, machine), std::string(1, machine));
  }
  void add(const std::string& machine, const std::string& id) {
    web().records[id].owner = machine + ":1/1";
    web().records[id].address = "192.0.2.1";
    web().roster[machine].ids.insert(id);
    if (machine == "a") own.push_back({{"web", id}, std::nullopt, true});
  }
  ServiceCensus& web() { return census.services["web"]; }
  [[nodiscard]] Assessment assess() const { return assess_reboot("a", own, census); }
  [[nodiscard]] std::string answer() const { return assess().refusal.value_or(Objection{"yes"}).text; }

  Census census;
  std::vector<LocalInstance> own;
};

}  // namespace

TEST_CASE("a minimum is a number, or a share that is rounded up") {
  CHECK(parse_minimum("2") == Minimum{2, false});
  CHECK(parse_minimum("50%") == Minimum{50, true});
  CHECK(Minimum{50, true}.of(3) == 2);
  CHECK(Minimum{50, true}.of(4) == 2);
  for (const char* const bad : {"", "%", "-1", "101%", "0.5", "2 ", "half", "99999999999999999999"})
    CHECK_FALSE(parse_minimum(bad));
}

TEST_CASE("the last instance that takes traffic may not reboot, whatever keeps the other from it") {
  WebFleet fleet("ab");
  REQUIRE(fleet.answer() == "yes");
  const std::string refusal = "service web needs 1 instance taking traffic, and would have 0: b ";
  auto& other = fleet.web().records.at("b");
  other.weight = 0;
  CHECK(fleet.answer() == refusal + "has weight 0");
  other.state = ServiceState::unhealthy;
  CHECK(fleet.answer() == refusal + "is unhealthy");
  other.state = ServiceState::draining;
  CHECK(fleet.answer() == refusal + "is draining");
  store_maintenance({.by_operator = "disk"}, other.meta);
  CHECK(fleet.answer() == refusal + "is in maintenance");
  fleet.web().records.erase("b");
  CHECK(fleet.answer() == refusal + "is absent; if b is gone for good, run `conclave-discovery forget b`");
  fleet.census.claims.insert("b");
  CHECK(fleet.answer() == refusal + "is drained for a rollout");
  fleet.add("b", "b");
  CHECK(fleet.answer() == refusal + "is drained for a rollout");
}

TEST_CASE("a claim for one service counts for that service only") {
  WebFleet fleet("ab");
  fleet.census.claims = {"b"};
  fleet.census.claimed_service["b"] = "web";
  CHECK(fleet.assess().refusal.value().is_planned);
  fleet.census.claimed_service["b"] = "db";
  CHECK(fleet.answer() == "yes");
  CHECK(fleet.assess().relied_machines.contains("b"));  // so that a wider claim defeats the consent
  fleet.web().records.erase("b");
  fleet.web().roster["b"].minimums = {Minimum{50, true}};
  CHECK_FALSE(fleet.assess().refusal.value().is_planned);
  CHECK(absent_from_shares(fleet.census).size() == 1);
}

TEST_CASE("a wait is planned only if the reboots of other machines are its whole cause") {
  WebFleet fleet("abc");
  const auto is_planned = [&] { return fleet.assess().refusal.value().is_planned; };
  fleet.web().records.at("c").state = ServiceState::unhealthy;
  fleet.census.claims = {"a", "b"};
  CHECK(is_planned());
  fleet.web().records.erase("b");
  CHECK(is_planned());
  SECTION("the machine is absent") { fleet.census.claims.erase("b"); }
  SECTION("its return is not enough") { fleet.own[0].minimum = Minimum{2}; }
  SECTION("it returns into maintenance") {
    fleet.add("b", "b");
    fleet.web().records.at("b").state = ServiceState::draining;
    store_maintenance({"disk", "kernel"}, fleet.web().records.at("b").meta);
  }
  SECTION("another service is short") {
    fleet.own.push_back({{"wiki", "a"}, std::nullopt, true});
    fleet.census.services["wiki"].roster["d"].ids.insert("d");
    CHECK(fleet.answer().starts_with("service wiki "));
  }
  CHECK_FALSE(is_planned());
}

TEST_CASE("a service on one machine reboots, unless its file sets a minimum") {
  WebFleet fleet("a");
  CHECK(fleet.answer() == "yes");
  fleet.add("a", "second");
  CHECK(fleet.answer() == "yes");
  fleet.own[0].minimum = Minimum{1};
  CHECK(fleet.answer().ends_with("(min_available = 1 on a), but other machines have only 0; add instances or lower min_available"));
}

TEST_CASE("a machine whose instance is sick may reboot once its record says so") {
  WebFleet fleet("ab");
  fleet.web().records.at("b").state = ServiceState::unhealthy;
  fleet.own[0].can_serve = false;
  CHECK(fleet.answer() != "yes");
  fleet.web().records.at("a").state = ServiceState::unhealthy;
  CHECK(fleet.answer() == "yes");
  CHECK(fleet.assess().relied_records == std::vector<InstanceName>{{"web", "a"}});
}

TEST_CASE("a drained machine is called back only if it could serve") {
  WebFleet fleet("ab");
  fleet.census.claims.insert("a");
  fleet.web().records.at("a").state = ServiceState::draining;
  CHECK(fleet.answer() == "yes");
  fleet.web().records.erase("b");
  CHECK(fleet.answer() != "yes");
  fleet.own[0].can_serve = false;
  CHECK(fleet.answer() == "yes");
}

TEST_CASE("a share counts absent instances for a time, and the strictest file wins") {
  WebFleet fleet("abcde");
  fleet.own[0].minimum = Minimum{0};
  fleet.web().roster.at("b").minimums.insert({50, true});
  fleet.web().records.erase("e");
  CHECK(fleet.assess().relied_machines == std::set<std::string>{"b", "c", "d"});
  fleet.web().records.erase("d");
  CHECK(fleet.answer().starts_with("service web needs 3 instances taking traffic (min_available = 50% on b), and would have 2"));
  fleet.census.long_absent = absent_from_shares(fleet.census);
  CHECK(fleet.answer() == "yes");
  fleet.census.claims.insert("d");
  CHECK(absent_from_shares(fleet.census) == std::set<InstanceName>{{"web", "e"}});
}

TEST_CASE("any one service holds the machine back") {
  WebFleet fleet("ab");
  fleet.own.push_back({{"wiki", "a"}, std::nullopt, true});
  fleet.census.services["wiki"].roster["c"].ids.insert("c");
  CHECK(fleet.answer().starts_with("service wiki "));
}

TEST_CASE("an id that has moved to this machine is not absent from its former one") {
  WebFleet fleet("a");
  fleet.web().roster["old"].ids.insert("a");
  CHECK(fleet.answer() == "yes");
}

TEST_CASE("a machine sets a minimum while it reboots, but not while it is absent") {
  WebFleet fleet("abc");
  fleet.web().roster.at("c").minimums.insert(Minimum{2});
  fleet.web().records.erase("c");
  CHECK(fleet.answer() == "yes");
  fleet.census.claims.insert("c");
  CHECK(fleet.answer() != "yes");
}

TEST_CASE("no absence is long enough to let the last instance reboot") {
  WebFleet fleet("ab");
  fleet.web().records.erase("b");
  fleet.census.long_absent.insert({"web", "b"});
  CHECK(fleet.answer() != "yes");
  fleet.own[0].minimum = Minimum{50, true};
  CHECK(fleet.answer() != "yes");
}

TEST_CASE("the roles of one server count as one instance") {
  WebFleet fleet("");
  for (const char* const id : {"a:primary", "a:replica", "b:primary", "b:replica"}) {
    fleet.add(std::string(1, id[0]), id);
    fleet.web().records.at(id).port = 5432;
  }
  for (LocalInstance& role : fleet.own) role.endpoint = "192.0.2.1:5432";
  CHECK(roster_of(fleet.own).at("web").ids.size() == 1);
  fleet.own[0].minimum = Minimum{2};
  CHECK(fleet.answer() != "yes");
  fleet.own[0].minimum = Minimum{50, true};
  fleet.web().records.at("b:primary").state = ServiceState::unhealthy;
  CHECK(fleet.assess().relied_records == std::vector<InstanceName>{{"web", "b:replica"}});
  fleet.web().records.at("b:replica").state = ServiceState::unhealthy;
  CHECK(fleet.answer() != "yes");
}

}  // namespace conclave::discovery
