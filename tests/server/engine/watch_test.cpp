#include <ctime>

#include "bench.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;
using namespace conclave::engine::test;

namespace {

WatchCreate prefix_watch(std::uint64_t id, const std::string& prefix, Revision from = {}) {
  WatchCreate create;
  create.id = WatchId(id);
  create.spec.kind = mvcc::KeySelector::Kind::prefix;
  create.spec.begin = prefix;
  create.from = from;
  return create;
}

}  // namespace

TEST_CASE("events reach a live watch once, encoded once for its group") {
  Bench bench(1);
  bench.elect();
  bench.ask(0, prefix_watch(1, "a"));
  bench.ask(0, prefix_watch(2, "a"));
  bench.write(0, "put a1 x");
  bench.write(0, "put b1 x");
  bench.settle();
  CHECK(bench[0].clients.pushed == std::vector<std::string>{"1,2@1 +a1"});
  CHECK(bench[0].engine->counters().event_encodings == 1);
}

TEST_CASE("a watch from an old revision gets what was before and what comes after, in order") {
  Bench bench(1);
  bench.elect();
  for (int i = 1; i <= 3; ++i) {
    bench.write(0, "put a" + std::to_string(i) + " x");
    bench.settle();
  }
  bench.ask(0, prefix_watch(1, "a", Revision(2)));
  bench.write(0, "put a4 x");
  bench.settle();
  CHECK(bench[0].clients.pushed == std::vector<std::string>{"1@2 +a2", "1@3 +a3", "1@4 +a4"});
}

TEST_CASE("a connection that does not read loses nothing and holds up nobody") {
  Bench bench(1, [](Config& config) { config.watch_queue_bytes_max = 200; });
  bench.elect();
  bench.ask(0, prefix_watch(1, "a"));
  for (int i = 1; i <= 30; ++i) {
    bench.write(0, "put a x");
    bench.settle();
  }
  CHECK(bench[0].engine->machine().revision() == Revision(30));
  const std::size_t sent = bench[0].clients.pushed.size();
  CHECK(sent < 10);
  for (int i = 0; i < 30; ++i) {
    bench[0].engine->deliver(ClientWritten{Bench::connection, 200});
    bench.settle();
  }
  REQUIRE(bench[0].clients.pushed.size() == 30);
  for (int i = 0; i < 30; ++i) CHECK(bench[0].clients.pushed[static_cast<std::size_t>(i)] == "1@" + std::to_string(i + 1) + " +a");
}

TEST_CASE("a connection that has just read much gets a larger window, and loses it when it stops reading") {
  Bench bench(1, [](Config& config) { config.watch_queue_bytes_max = 200; });
  bench.elect();
  bench.ask(0, prefix_watch(1, "a"));
  bench.settle();
  bench[0].engine->deliver(ClientWritten{Bench::connection, 1'000'000});
  bench.settle();
  const bool has_stopped = GENERATE(false, true);
  if (has_stopped) bench.run(seconds(5));
  for (int i = 0; i < 200; ++i) bench.write(0, "put a x");
  bench.settle();
  const std::size_t sent = bench[0].clients.pushed.size();
  CHECK((has_stopped ? sent < 10 : sent > 20));
  CHECK(sent < 80);
}

TEST_CASE("a watch below the compacted revision is told so with the oldest there is") {
  Bench bench(1);
  bench.elect();
  for (int i = 1; i <= 5; ++i) bench.write(0, "put a x");
  bench.settle();
  bench.write(0, "compact 4");
  bench.settle();
  const RequestId watch = bench.ask(0, prefix_watch(1, "a", Revision(2)));
  bench.settle();
  CHECK(bench.refusal(0, watch) == Errc::compacted);
  CHECK(std::get<mvcc::Refused>(*bench.reply(0, watch)).compacted == Revision(4));
}

TEST_CASE("what fell out of the window in memory comes from history on disk") {
  Bench bench(1, [](Config& config) { config.machine.history_window_bytes = 400; });
  bench.elect();
  for (int i = 1; i <= 40; ++i) {
    bench.write(0, "put a x");
    bench.settle();
  }
  const Revision window = bench[0].engine->machine().window_start();
  REQUIRE(window > Revision(2));
  bench.ask(0, prefix_watch(1, "a", Revision(1)));
  bench.settle();
  REQUIRE(bench[0].state.history_reads.size() == 1);
  CHECK(bench[0].state.history_reads[0].from == Revision(1));
  CHECK(bench[0].state.history_reads[0].to >= window.prev());
  HistoryRead read{bench[0].state.history_reads[0].token, Revision(1), {}, false};
  for (Revision revision(1); revision < window; revision = revision.next()) {
    const auto kv = mvcc::make_key_value("a", "x", mvcc::KeyValue::Versions{Revision(1), revision, revision.value(), {}});
    read.batches.push_back(std::make_shared<const mvcc::EventBatch>(
        mvcc::EventBatch{revision, {{mvcc::EventKind::put, mvcc::EventCause::request, kv, nullptr}}}));
  }
  bench[0].engine->deliver(std::move(read));
  bench.settle();
  CHECK(bench[0].clients.pushed.size() == 40);
}

TEST_CASE("what leaves the window while a watch reads history is not passed over") {
  Bench bench(
      1, [](Config& config) { config.machine.history_window_bytes = 400; }, 0, true);
  bench.elect();
  const auto put = [&] {
    bench.write(0, "put a x");
    bench.settle();
  };
  put();
  REQUIRE(bench[0].engine->machine().window_start() == Revision(2));  // nothing changed in the first
  bench.ask(0, prefix_watch(1, "a", Revision(1)));
  REQUIRE(bench[0].state.history_reads.size() == 1);
  while (bench[0].engine->machine().window_start() == Revision(2)) put();
  bench[0].engine->deliver(HistoryRead{bench[0].state.history_reads[0].token, Revision(1), {}, false});
  bench.settle();
  CHECK(bench[0].clients.pushed.empty());
  REQUIRE(bench[0].state.history_reads.size() == 2);
  CHECK(bench[0].state.history_reads[1].from == Revision(2));
}

TEST_CASE("a watch gets from the disk into the window although writes move the window") {
  Bench bench(1, [](Config& config) { config.machine.history_window_bytes = 8000; });
  bench.elect();
  for (int i = 0; i < 200; ++i) bench.write(0, "put b x");
  bench.settle();
  bench.ask(0, prefix_watch(1, "a", Revision(1)));
  REQUIRE(bench[0].state.history_reads.size() == 1);
  for (const char* write : {"put b x", "put b x", "put a x"}) bench.write(0, write);
  bench.settle();
  bench[0].engine->deliver(HistoryRead{bench[0].state.history_reads[0].token, Revision(1), {}, false});
  bench.settle();
  CHECK(bench[0].state.history_reads.size() == 1);
  CHECK(bench[0].clients.pushed == std::vector<std::string>{"1@203 +a"});
}

TEST_CASE("quiet watches cross the window in few passes, and become live while others write") {
  constexpr std::uint64_t watches = 2000;
  Bench bench(1);
  bench.elect();
  for (int i = 1; i <= 40'000; ++i) {
    bench.write(0, i == 20'000 ? "put a7/k x" : "put b" + std::to_string(i) + " x");
    if (i % 1000 == 0) bench.settle();
  }
  REQUIRE(bench[0].engine->machine().revision() == Revision(40'000));
  for (std::uint64_t id = 1; id <= watches; ++id) {
    WatchCreate create = prefix_watch(id, "a" + std::to_string(id) + "/", Revision(1));
    create.bookmark_when_caught_up = true;
    bench[0].engine->deliver(ClientAsked{Bench::connection, RequestId(100'000 + id), create});
  }
  // A look at each batch for each watch would take 80,000 passes.
  for (int round = 0; round < 150 && bench[0].clients.bookmarks.size() < watches; ++round) {
    bench.write(0, "put b x");
    bench.settle();
  }
  CHECK(bench[0].clients.bookmarks.size() == watches);
  CHECK(bench[0].clients.pushed == std::vector<std::string>{"7@20000 +a7/k"});
}

TEST_CASE("a cancelled watch gets nothing more") {
  Bench bench(1);
  bench.elect();
  bench.ask(0, prefix_watch(1, "a"));
  bench.ask(0, WatchCancel{WatchId(1)});
  bench.write(0, "put a x");
  bench.settle();
  CHECK(bench[0].clients.pushed.empty());
  CHECK(bench[0].engine->status().watch_count == 0);
}

TEST_CASE("a turn watch fires once, when its key is the oldest") {
  Bench bench(1);
  bench.elect();
  bench.write(0, "put q/1 x");
  bench.write(0, "put q/2 x");
  bench.settle();
  bench.ask(0, TurnWatch{WatchId(5), {"q/", "q/2", 1}});
  bench.write(0, "put q/3 x");
  bench.settle();
  CHECK(bench[0].clients.turns.empty());
  bench.write(0, "del q/1");
  bench.settle();
  REQUIRE(bench[0].clients.turns.size() == 1);
  CHECK(bench[0].clients.turns[0].first == WatchId(5));
  CHECK_FALSE(bench[0].clients.turns[0].second.gone);
}

TEST_CASE("who queues up behind others that wait needs no round of a quorum; who might have its turn does") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  for (const std::string key : {"q/1", "q/2", "q/3"}) bench.write(leader, "put " + key + " x");
  bench.settle();
  bench.ask(leader, TurnWatch{WatchId(2), {"q/", "q/2", 1}});
  bench.run(milliseconds(100));
  const std::uint64_t rounds = bench[leader].engine->counters().read_rounds;
  const RequestId queued = bench.ask(leader, TurnWatch{WatchId(3), {"q/", "q/3", 1}});
  bench.settle();
  CHECK(std::holds_alternative<WatchCreated>(*bench.reply(leader, queued)));
  CHECK(bench[leader].engine->counters().read_rounds == rounds);
  bench[leader].cut_off = true;
  bench.ask(leader, TurnWatch{WatchId(4), {"q/", "q/1", 1}});
  bench.settle();
  CHECK(bench[leader].clients.turns.empty());
}

TEST_CASE("bookmarks tell how far a quiet watch is") {
  Bench bench(1);
  bench.elect();
  bench.ask(0, prefix_watch(1, "zzz"));
  bench.write(0, "put a x");
  bench.run(seconds(11));
  REQUIRE_FALSE(bench[0].clients.bookmarks.empty());
  CHECK(bench[0].clients.bookmarks.back() == Revision(1));
}

TEST_CASE("a member without a leader says so after an election timeout, and when there is one again") {
  Bench bench(3);
  const std::size_t follower = (bench.elect() + 1) % 3;
  bench.run(milliseconds(300));
  bench[follower].clients.leader_news.clear();  // there was none at the very start
  bench[follower].cut_off = true;
  bench.run(seconds(5));
  CHECK(bench[follower].clients.leader_news == std::vector<bool>{false});
  bench[follower].cut_off = false;
  bench.run(seconds(3));
  CHECK(bench[follower].clients.leader_news == std::vector<bool>{false, true});
}

TEST_CASE("a watch that asks for it gets a bookmark as soon as it has caught up") {
  const bool asks = GENERATE(false, true);
  Bench bench(1);
  bench.elect();
  for (const char* write : {"put a x", "put b x"}) bench.write(0, write);
  bench.settle();
  WatchCreate create = prefix_watch(1, "a");
  create.from = Revision(1);
  create.bookmark_when_caught_up = asks;
  bench.ask(0, create);
  bench.settle();
  CHECK(bench[0].clients.pushed.size() == 1);
  CHECK(bench[0].clients.bookmarks == std::vector<Revision>(asks ? 1 : 0, bench[0].engine->machine().revision()));
}

TEST_CASE("progress is told when nothing before it is still to come") {
  Bench bench(1, [](Config& config) { config.watch_queue_bytes_max = 200; });
  bench.elect();
  bench.ask(0, prefix_watch(1, "a"));
  const RequestId at_rest = bench.ask(0, WatchProgressRequest{});
  CHECK(bench[0].clients.replies.contains({Bench::connection, at_rest}));
  for (int i = 1; i <= 30; ++i) {
    bench.write(0, "put a x");
    bench.settle();
  }
  const RequestId behind = bench.ask(0, WatchProgressRequest{});
  CHECK_FALSE(bench[0].clients.replies.contains({Bench::connection, behind}));
  for (int i = 0; i < 30; ++i) {
    bench[0].engine->deliver(ClientWritten{Bench::connection, 200});
    bench.settle();
  }
  CHECK(bench[0].clients.pushed.size() == 30);
  CHECK(bench[0].clients.replies.contains({Bench::connection, behind}));
}

TEST_CASE("a watch that has more to catch up than fits into a pass goes on in the next, which comes at once") {
  Bench bench(1);
  bench.elect();
  for (int i = 1; i <= 3000; ++i) bench.write(0, "put a x");
  bench.settle();
  bench.ask(0, prefix_watch(1, "a", Revision(1)));
  std::size_t passes = 1;
  for (; bench[0].engine->next_deadline() <= bench.now && passes < 100; ++passes) bench[0].engine->run_once(bench.now);
  CHECK(bench[0].clients.pushed.size() == 3000);
  CHECK(passes > 2);
  CHECK(passes < 10);
}

TEST_CASE("watches that cannot get any further cost a pass nothing") {
  constexpr std::uint64_t many = 20'000;
  Bench bench(1, [](Config& config) { config.watch_queue_bytes_max = 50; });
  bench.elect();
  for (int i = 1; i <= 10; ++i) bench.write(0, "put a x");
  bench.settle();
  for (std::uint64_t id = 1; id <= many; ++id)
    bench[0].engine->deliver(
        ClientAsked{Bench::connection, RequestId(10'000 + id), prefix_watch(id, "a", Revision(1 + id % 2 * 1000))});
  const auto rest = [&] {
    for (int pass = 0; pass < 100; ++pass) bench[0].engine->run_once(bench.now);
    return bench[0].engine->next_deadline() > bench.now;
  };
  CHECK(rest());
  const std::clock_t before = std::clock();
  for (int round = 0; round < 100; ++round) CHECK(rest());
  CHECK(std::clock() - before < 2 * CLOCKS_PER_SEC);  // going through all of them 10,000 times takes ten times as long
}

TEST_CASE("a watch from a revision to come gets that one and what follows") {
  Bench bench(1);
  bench.elect();
  bench.write(0, "put a1 x");
  bench.settle();
  bench.ask(0, prefix_watch(1, "a", Revision(4)));
  bench.ask(0, prefix_watch(2, "a", Revision(3)));
  bench.ask(0, prefix_watch(3, "a", Revision(3)));
  bench.ask(0, WatchCancel{WatchId(3)});
  const RequestId progress = bench.ask(0, WatchProgressRequest{});
  CHECK(bench[0].clients.replies.contains({Bench::connection, progress}));
  for (int i = 2; i <= 5; ++i) {
    bench.write(0, "put a" + std::to_string(i) + " x");
    bench.settle();
  }
  CHECK(bench[0].clients.pushed == std::vector<std::string>{"2@3 +a3", "2,1@4 +a4", "2,1@5 +a5"});
}

TEST_CASE("a follower that does not have a waiter's key yet does not report it as gone") {
  Bench bench(3);
  const std::size_t leader = bench.elect();
  const std::size_t follower = (leader + 1) % 3;
  bench.run(milliseconds(200));
  bench[follower].cut_off = true;
  bench.write(leader, "put q/1 x");
  bench.run(milliseconds(20));
  bench.ask(follower, TurnWatch{WatchId(5), {"q/", "q/1", 1}});
  bench[follower].cut_off = false;
  bench.run(seconds(1));
  REQUIRE(bench[follower].clients.turns.size() == 1);
  CHECK_FALSE(bench[follower].clients.turns[0].second.gone);
}
