#include <map>
#include <set>

#include "conclave/test/catch.hpp"
#include "fake_server.hpp"

/// Three members in whose hands the client is while links break, leaders change and answers come in any order.
using namespace conclave;
using namespace conclave::client;
using namespace conclave::client::test;

namespace {

struct Cluster {
  explicit Cluster(std::uint64_t seed) : prng(seed), bench(options()) {}

  static SessionOptions options() {
    SessionOptions options = Bench::defaults();
    options.session_ttl = std::chrono::hours(1);
    options.silence_max = seconds(1'000);
    return options;
  }
  static std::uint64_t member_of(const std::string& endpoint) { return endpoint == "a:1" ? 1 : endpoint == "b:2" ? 2 : 3; }
  [[nodiscard]] bool one_in(std::uint64_t chances) { return prng.below(chances) == 0; }

  /// What left since the last look is under way. A write may leave again only if nobody can answer its last try any more.
  void collect() {
    for (; looked < bench.sent.size(); ++looked) {
      const Sent& one = bench.sent[looked];
      if (one.kind == protocol::FrameKind::ping || one.what == "hello" || one.what == "cancel") continue;
      if (one.sequence != 0) {
        const auto before = tries.find(one.sequence);
        if (before != tries.end()) CHECK((refused.contains(before->second.id) || !bench.links.contains(before->second.link)));
        tries[one.sequence] = one;
      }
      under_way.push_back(one);
    }
    std::erase_if(under_way, [&](const Sent& one) { return !bench.links.contains(one.link); });
    std::erase_if(feeds, [&](const auto& feed) { return !bench.links.contains(feed.first); });
  }

  void answer(const Sent& asked, bool may_refuse) {
    const std::uint64_t id = asked.id;
    if (asked.what == "open") return bench.answer_opened(id, 900, 3'600'000);
    if (asked.what == "renew") return bench.answer_renewed(id, 900, 3'600'000);
    if (asked.what == "check") return bench.answer_refused(id, Errc::lease_not_found, std::max<std::uint64_t>(revision, 5));
    if (asked.what == "members") return bench.answer_members(id, {{1, "a:1"}, {2, "b:2"}, {3, "c:3"}});
    if (asked.what.starts_with("watch")) {
      const std::uint64_t from = std::stoull(asked.what.substr(std::string("watch from ").size()));
      feeds[asked.link] = from == 0 ? revision + 1 : from;
      return bench.answer_watch(id, feeds[asked.link]);
    }
    if (may_refuse && one_in(8)) {
      refused.insert(id);
      return bench.answer_refused(id, one_in(2) ? Errc::no_leader : Errc::dropped);
    }
    const auto [outcome, is_new] = outcomes.try_emplace(asked.sequence, revision + 1);
    if (is_new) ++revision;
    bench.answer_put(id, outcome->second);
  }

  void answer_one(bool may_refuse) {
    if (under_way.empty()) return;
    const auto at = under_way.begin() + static_cast<std::ptrdiff_t>(prng.below(under_way.size()));
    const Sent asked = std::move(*at);
    under_way.erase(at);
    bench.over(asked.link, [&] { answer(asked, may_refuse); });
  }

  void feed() {
    for (auto& [link, next] : feeds)
      if (next <= revision) bench.over(link, [&, now = next++] { bench.push_events(watch.value(), now, "k"); });
  }

  /// Links that have not said hello do so.
  void greet() {
    for (const auto& [link, endpoint] : std::map(bench.links))
      if (greeted.insert(link).second) bench.over(link, [&] { bench.hello(member_of(endpoint), leader); });
  }

  void cause_trouble() {
    if (one_in(10)) leader = 1 + prng.below(3);
    bench.leader = leader;
    if (!one_in(15) || bench.links.empty()) return;
    const auto victim = std::next(bench.links.begin(), static_cast<std::ptrdiff_t>(prng.below(bench.links.size())));
    bench.over(LinkId(victim->first), [&] { bench.lose_link(); });
  }

  void step(bool calm) {
    if (!calm) cause_trouble();
    if (calm || one_in(3)) greet();
    collect();
    answer_one(!calm);
    collect();
    feed();
    bench.run(milliseconds(10) * static_cast<std::int64_t>(1 + prng.below(5)));
    collect();
  }

  Prng prng;
  Bench bench;
  LocalWatchId watch;
  std::size_t looked = 0;
  std::uint64_t leader = 1;
  std::uint64_t revision = 100;
  std::vector<Sent> under_way;
  std::set<LinkId> greeted;
  std::set<std::uint64_t> refused;                  ///< numbers on the wire
  std::map<std::uint64_t, Sent> tries;              ///< by sequence
  std::map<std::uint64_t, std::uint64_t> outcomes;  ///< by sequence
  std::map<LinkId, std::uint64_t> feeds;            ///< over which links the watch is served, and what comes next there
};

}  // namespace

TEST_CASE("no write leaves again while it may be answered, all succeed, and a watch misses and repeats nothing") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    Cluster cluster(seed);
    Bench& bench = cluster.bench;
    cluster.watch = bench.core.watch({Keys::all()}, bench.now);
    std::vector<OperationId> asked;
    for (int round = 0; round < 150; ++round) {
      if (cluster.one_in(2)) asked.push_back(bench.put("k", seconds(3'000)));
      cluster.step(false);
    }
    for (int round = 0; round < 600; ++round) cluster.step(true);
    for (const OperationId put : asked) {
      REQUIRE(bench.outcome(put) != nullptr);
      REQUIRE(bench.outcome(put)->has_value());
    }
    CHECK(cluster.outcomes.size() == asked.size());
    REQUIRE_FALSE(bench.notices.empty());
    std::uint64_t next = std::stoull(bench.notices.front().substr(std::string("progress ").size())) + 1;
    for (std::size_t at = 1; at < bench.notices.size(); ++at)
      REQUIRE(bench.notices[at] == "events " + std::to_string(next++) + " k");
    CHECK(next == cluster.revision + 1);
  }
}
