#include <algorithm>
#include <fstream>
#include <memory>
#include <sstream>

#include "conclave/test/catch.hpp"
#include "fake_server.hpp"

namespace conclave::client::test {
namespace {

using Occupants = std::map<std::string, Lineage>;

constexpr Lineage original{ClusterId(1), TimelineId(11), {.first_revision = Revision(1)}};
constexpr Lineage its_successor{ClusterId(2), TimelineId(12), {ClusterId(1), TimelineId(11), Revision(2000)}};

SessionOptions following(bool follows = true) {
  SessionOptions options = Bench::defaults();
  options.follow_restore = follows;
  return options;
}

/// Answers the client's new connections until it keeps one, or for 20 s. Returns the cluster of that connection.
Lineage answer_connections(Bench& bench, const Occupants& occupants, LinkId answered = {}) {
  for (int step = 0; step < 2000; ++step) {
    bench.run(milliseconds(10));
    const LinkId link = bench.link;
    if (link == answered || !bench.links.contains(link)) continue;
    const auto found = occupants.find(bench.links.at(link));
    if (found == occupants.end()) {
      bench.lose_link("refused");
      continue;
    }
    bench.lineage = found->second;
    bench.hello();
    if (!bench.is_closed(link)) return bench.lineage;
  }
  return {};
}

Lineage reconnect_among(Bench& bench, const Occupants& occupants) {
  bench.lose_link();
  return answer_connections(bench, occupants);
}

template <class Value>
Value next_word(std::istream& words) {
  Value value{};
  words >> value;
  return value;
}

}  // namespace

TEST_CASE("the client chooses its cluster as the table of all clients says") {
  std::ifstream table(CONCLAVE_TEST_DIR "/../../timelines.txt");
  std::map<std::string, Lineage> clusters;
  std::unique_ptr<Bench> bench;
  std::string title;
  for (std::string line; std::getline(table, line);) {
    std::istringstream words(line);
    const auto word = [&] { return next_word<std::string>(words); };
    const auto number = [&] { return next_word<std::uint64_t>(words); };
    const std::string kind = word();
    if (kind == "cluster") {
      Lineage& lineage = clusters[word()];
      lineage = {ClusterId(number()), TimelineId(number()), {ClusterId(number()), TimelineId(number()), Revision(number())}};
    } else if (kind == "case") {
      title = line;
      bench = std::make_unique<Bench>(following());
    } else if (kind == "step") {
      CAPTURE(title, line);
      Occupants occupants;
      for (const std::string& endpoint : Bench::defaults().endpoints)
        if (const std::string name = word(); name != "-") occupants[endpoint] = clusters.at(name);
      CHECK(reconnect_among(*bench, occupants) == clusters[word()]);
      CHECK((bench->core.connected() || bench->core.last_link_error().find("belongs to cluster") != std::string::npos));
    }
  }
  CHECK(bench != nullptr);
}

TEST_CASE("a client that does not follow fails at a successor's first answer, and also when its old cluster returns") {
  Bench bench(following(false));
  REQUIRE(reconnect_among(bench, {{"a:1", original}}) == original);
  bench.core.keep_alive(LeaseId(7), std::chrono::hours(1), bench.now);
  for (const Occupants& occupants : {Occupants{{"b:2", its_successor}}, Occupants{{"a:1", original}}, Occupants{}}) {
    const OperationId read = bench.core.submit(Read{RangeOp{Keys::one("a")}}, Instant::max(), bench.now);
    CHECK(reconnect_among(bench, occupants) == Lineage{});
    REQUIRE(bench.outcome(read) != nullptr);
    CHECK(bench.outcome(read)->error().code == Errc::wrong_cluster);
    CHECK(bench.core.lease_health(LeaseId(7), bench.now) == LeaseHealth::lost);
  }
  CHECK(std::ranges::count(bench.outages, Errc::wrong_cluster, &OutageTold::lasting) == 1);
}

TEST_CASE("an idle client leaves an old member without a leader for a successor at an address that it has learned") {
  Bench bench(following());
  bench.answers_pings = true;
  bench.lineage = original;
  bench.hello(1, 0);
  const LinkId old = bench.link;
  bench.answer_members(bench.last("members").id, {{1, "a:1"}, {4, "learned:4"}});
  CHECK(answer_connections(bench, {{"learned:4", its_successor}}, old) == its_successor);
  CHECK(bench.is_closed(old));
}

TEST_CASE("a successor's answer ends the connection to an old member that still serves") {
  Bench bench(following(GENERATE(false, true)));
  bench.lineage = original;
  bench.hello();
  bench.core.keep_alive(LeaseId(7), std::chrono::hours(1), bench.now);
  CHECK(bench.is_closed(bench.move_to_leader([&] { bench.lineage = its_successor; })));
  CHECK(bench.core.lease_health(LeaseId(7), bench.now) == LeaseHealth::lost);
}

TEST_CASE("the client soon learns of the members that join a recovered cluster") {
  Bench bench;
  bench.answers_pings = true;
  bench.lineage = its_successor;
  bench.hello();
  bench.answer_members(bench.last("members").id, {{1, "a:1"}});
  bench.run(seconds(11));
  bench.answer_members(bench.last("members").id, {{1, "a:1"}, {4, "new:4"}});
  CHECK(reconnect_among(bench, {{"new:4", its_successor}}) == its_successor);
}

TEST_CASE("a client that knows its timeline neither uses nor follows a member that has none yet") {
  SessionOptions options = following();
  options.endpoints = {"a:1"};
  Bench bench(options);
  bench.lineage = original;
  bench.hello();
  bench.lose_link();
  bench.run(milliseconds(100));
  bench.lineage = {ClusterId(GENERATE(1U, 9U))};
  bench.hello();
  CHECK_FALSE(bench.core.connected());
  CHECK(bench.core.cluster() == original.cluster);
}

}  // namespace conclave::client::test
