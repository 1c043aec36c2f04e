#include "conclave/discovery_core/outage_filter.hpp"

#include "conclave/discovery_core/services.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::discovery {
namespace {

/// Each machine is a letter and has one instance. The calls return the machines whose records they keep or drop.
struct FilteredFleet {
  void add(const std::string& service, const std::string& machines, const std::string& rest = R"(:1/1"})") {
    for (const char machine : machines) {
      records[machine].key = key_of({service, std::string(1, machine)});
      records[machine].value = std::string(R"({"owner":")").append(1, machine).append(rest);
      filter.add(records[machine]);
    }
  }
  std::string lose(const std::string& machines) {
    OutageFilter::Changes kept;
    for (const char machine : machines) filter.lose(records.at(machine), now, kept);
    std::string names;
    for (const auto& [key, record] : kept) names += key.back();
    return names;
  }
  std::string wait(int count) {
    std::string names;
    for (int i = 0; i < count; ++i)
      for (const auto& [key, record] : filter.expire(now += seconds(1))) names += key.back();
    return names;
  }

  std::string settle() {
    OutageFilter::Changes changes;
    filter.settle(changes);
    std::string names;
    for (const auto& [key, record] : changes) names += key.back();
    return names;
  }

  OutageFilter filter{seconds(300)};
  std::map<char, KeyValue> records;
  Instant now{};
};

}  // namespace

TEST_CASE("the first machine of an outage leaves, returns with the second, and all stay for the grace period") {
  FilteredFleet fleet;
  fleet.add("web", "abc");
  CHECK(fleet.lose("a").empty());
  fleet.wait(4);
  CHECK(fleet.lose("b") == "ab");
  CHECK(fleet.lose("c") == "c");
  CHECK(fleet.wait(295).empty());
  CHECK(fleet.filter.kept() == 3);
  CHECK(fleet.wait(5) == "abc");
  CHECK(fleet.filter.is_idle());
}

TEST_CASE("machines that die one by one, or are at most half, are no outage") {
  FilteredFleet fleet;
  fleet.add("web", "abcd");
  for (const char* const machines : {"ab", "c", "d"}) {
    CHECK(fleet.lose(machines).empty());
    CHECK(fleet.wait(30).empty());
  }
  CHECK(fleet.filter.is_idle());
}

TEST_CASE("an outage of one service keeps that service, and one of most machines keeps all") {
  FilteredFleet fleet;
  fleet.add("api", "ab");
  fleet.add("db", "c");
  fleet.add("web", "defg");
  CHECK(fleet.lose("cab") == "ab");
  CHECK(fleet.lose("d") == "cd");
}

TEST_CASE("a machine that does not return with the others is dropped early") {
  FilteredFleet fleet;
  fleet.add("web", "abc");
  REQUIRE(fleet.lose("abc") == "abc");
  fleet.wait(60);
  fleet.add("web", "ab");
  CHECK(fleet.wait(29).empty());
  CHECK(fleet.wait(1) == "c");
}

TEST_CASE("instances that drained, or that have no agent, are never kept") {
  FilteredFleet fleet;
  fleet.add("web", "ab", R"(:1/1","state":"draining"})");
  fleet.add("web", "cd", R"(:1"})");
  CHECK(fleet.lose("abcd").empty());
  CHECK(fleet.filter.is_idle());
}

TEST_CASE("kept instances are needed while the live ones are none, or fewer than the minimum") {
  FilteredFleet fleet;
  fleet.add("web", "abcde");
  fleet.filter.set_minimums({"web", "replaced"}, {Minimum{5}});
  REQUIRE(fleet.lose("abc") == "abc");
  CHECK(fleet.settle().empty());
  CHECK(fleet.filter.standing_of(key_of({"web", "a"})) == Standing::spare);
  CHECK(fleet.filter.standing_of(key_of({"web", "d"})) == Standing::live);
  SECTION("none") { fleet.lose("de"); }
  SECTION("a number") { fleet.filter.set_minimums({"web", "a"}, {Minimum{3}}); }
  SECTION("a share") { fleet.filter.set_minimums({"web", "d"}, {Minimum{50, true}}); }
  CHECK(fleet.settle().starts_with("abc"));
  CHECK(fleet.filter.standing_of(key_of({"web", "a"})) == Standing::needed);
  fleet.add("web", "f", R"(:1"})");
  CHECK(fleet.settle().starts_with("abc"));
  CHECK(fleet.filter.standing_of(key_of({"web", "a"})) == Standing::spare);
}

TEST_CASE("a primary that has a successor gets no traffic again, even if the successor is lost too") {
  FilteredFleet fleet;
  fleet.add("db", "a");
  fleet.add("db", "b", R"(:1/1","state":"unhealthy"})");
  REQUIRE(fleet.lose("a").empty());
  KeyValue promoted = fleet.records.at('b');
  promoted.value = R"({"owner":"b:1/1"})";
  OutageFilter::Changes changes;
  fleet.filter.change(fleet.records.at('b'), promoted, changes);
  CHECK(changes.empty());
  fleet.filter.lose(promoted, fleet.now, changes);
  for (const auto& [key, kept] : changes)
    CHECK(accepts_traffic(recipes::core::service_from_json(kept.value().value).value()) == (key == promoted.key));
  CHECK(fleet.wait(300) == "ab");
}

TEST_CASE("a forgotten machine is not kept, whether the reader learns that before or after the loss") {
  FilteredFleet fleet;
  fleet.add("web", "abcd");
  OutageFilter::Changes changes;
  fleet.filter.retire({"web", "a"}, fleet.now, changes);
  CHECK(fleet.lose("abcd") == "bcd");
  fleet.filter.retire({"web", "b"}, fleet.now, changes);
  CHECK(changes == OutageFilter::Changes{{key_of({"web", "b"}), std::nullopt}});
  CHECK(fleet.wait(300) == "cd");
  CHECK(fleet.filter.is_idle());
}

TEST_CASE("a balancer gets all kept instances, except a single one beside live ones") {
  Services services{{"db", {{"a", {}}, {"b", {}}, {"c", {}}}}};
  CHECK(without_lone_kept(services, {{"db", "a"}, {"db", "b"}}) == services);
  services["db"]["b"].state = recipes::core::ServiceState::unhealthy;
  CHECK_FALSE(without_lone_kept(services, {{"db", "a"}, {"db", "b"}}).at("db").contains("a"));
  services["db"]["c"].state = recipes::core::ServiceState::unhealthy;
  CHECK(without_lone_kept(services, {{"db", "a"}, {"db", "b"}}) == services);
}

}  // namespace conclave::discovery
