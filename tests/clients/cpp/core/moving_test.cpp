#include "conclave/test/catch.hpp"
#include "fake_server.hpp"

/// A client that leaves a living member for the leader: what is under way stays where it is.
using namespace conclave;
using namespace conclave::client;
using namespace conclave::client::test;

namespace {

/// At member 1, with a session; member 2 leads, but nobody has said so.
struct AtFollower : Bench {
  explicit AtFollower(SessionOptions options = defaults()) : Bench(std::move(options)) {
    hello(1, 1);
    put("warm");
    if (count("open") > 0) answer_opened(last("open").id);
    answer_put(last("put warm").id);
  }
  OperationId get(Duration timeout = seconds(5)) {
    const OperationId id = core.submit(Read{RangeOp{Keys::one("x")}}, now + timeout, now);
    pump();
    return id;
  }
};

}  // namespace

TEST_CASE("a write that is under way when the client moves is not sent again, and answered where it was asked") {
  AtFollower bench;
  OperationId put;
  const LinkId old = bench.move_to_leader([&] { put = bench.put("a"); });
  CHECK(bench.count("put a") == 1);
  CHECK_FALSE(bench.is_closed(old));
  bench.over(old, [&] { bench.answer_put(bench.last("put a").id, 42); });
  REQUIRE(bench.outcome(put) != nullptr);
  CHECK((*bench.outcome(put))->header.revision == Revision(42));
  CHECK(bench.is_closed(old));  // nothing else is asked there
  CHECK(bench.core.connected());
  CHECK(bench.count("put a") == 1);
}

TEST_CASE("without a session a client moves as well, and gets the responses to its writes") {
  SessionOptions options = Bench::defaults();
  options.use_session = false;
  AtFollower bench(options);
  OperationId put;
  const LinkId old = bench.move_to_leader([&] { put = bench.put("a"); });
  bench.over(old, [&] { bench.answer_put(bench.last("put a").id); });
  REQUIRE(bench.outcome(put) != nullptr);
  CHECK(bench.outcome(put)->has_value());
  CHECK(bench.count("put a") == 1);
}

TEST_CASE("what a moving client asks next goes to the leader at once, but writes keep their order") {
  AtFollower bench;
  const LinkId old = bench.move_to_leader([&] { bench.put("first"); });
  bench.get();
  CHECK(bench.last("get").link == bench.link);
  bench.put("second");
  CHECK(bench.count("put second") == 0);
  SECTION("they follow when those before them are done") {
    bench.over(old, [&] { bench.answer_put(bench.last("put first").id); });
    CHECK(bench.last("put second").link == bench.link);
  }
  SECTION("they do not wait for long") {
    bench.run(milliseconds(110));
    CHECK(bench.last("put second").link == bench.link);
    CHECK(bench.last("put second").first_outstanding == bench.last("put first").sequence);
    CHECK_FALSE(bench.is_closed(old));
  }
}

TEST_CASE("what was under way on a link that retired is sent again when that breaks") {
  AtFollower bench;
  OperationId put;
  const LinkId old = bench.move_to_leader([&] { put = bench.put("a"); });
  const Sent first = bench.last("put a");
  bench.over(old, [&] { bench.lose_link(); });
  CHECK(bench.count("put a") == 2);
  CHECK(bench.last("put a").link == bench.link);
  CHECK(bench.last("put a").sequence == first.sequence);
  bench.answer_put(bench.last("put a").id);
  CHECK(bench.outcome(put)->has_value());
}

TEST_CASE("a link that retired does not stay for ever, and meanwhile the client does not move again") {
  AtFollower bench;
  bench.answers_pings = true;
  const LinkId old = bench.move_to_leader([&] { bench.get(seconds(100)); });
  const std::size_t connects = bench.connects.size();
  for (int second = 0; second < 29; ++second) {
    bench.run(seconds(1));
    bench.over(old, [&] { bench.say_leader(); });
    bench.leader = 1;
    bench.say_leader();
  }
  CHECK_FALSE(bench.is_closed(old));
  CHECK(bench.count("get") == 1);
  CHECK(bench.connects.size() == connects);
  bench.run(milliseconds(1'100));
  CHECK(bench.is_closed(old));
  CHECK(bench.count("get") == 2);
  CHECK(bench.connects.size() == connects + 1);
}

TEST_CASE("a request that reached its deadline holds no link") {
  AtFollower bench;
  const LinkId old = bench.move_to_leader([&] { bench.put("a", milliseconds(200)); });
  bench.run(milliseconds(250));
  CHECK(bench.is_closed(old));
}

TEST_CASE("a session that is being opened, and a renewal, are answered where they were asked") {
  Bench bench;
  bench.hello(1, 1);
  bench.core.keep_alive(LeaseId(7), milliseconds(10'000), bench.now - seconds(2));
  const LinkId old = bench.move_to_leader([&] { bench.put("a"); });
  CHECK(bench.count("open") == 1);
  CHECK(bench.count("renew") == 1);
  const Instant asked = bench.now;
  bench.run(milliseconds(20));
  bench.over(old, [&] { bench.answer_renewed(bench.last("renew").id, 7, 10'000); });
  CHECK(*bench.core.lease_deadline(LeaseId(7)) == asked + milliseconds(9'930));
  bench.over(old, [&] { bench.answer_opened(bench.last("open").id); });
  CHECK(bench.count("open") == 1);
  CHECK(bench.last("put a").link == bench.link);
  CHECK(bench.is_closed(old));
}

TEST_CASE("a watch goes on at the leader from the first revision it has not delivered") {
  AtFollower bench;
  const LocalWatchId watch = bench.core.watch({Keys::all()}, bench.now);
  bench.pump();
  bench.answer_watch(bench.last("watch").id, 5);
  bench.push_events(watch.value(), 5, "a");
  const LinkId old = bench.move_to_leader([&] { bench.put("p"); });
  CHECK(bench.last("watch").what == "watch from 6");
  CHECK(bench.last("watch").link == bench.link);
  bench.over(old, [&] { bench.push_events(watch.value(), 6, "b"); });  // it comes again
  bench.answer_watch(bench.last("watch").id, 6);
  bench.push_events(watch.value(), 6, "b");
  bench.push_events(watch.value(), 7, "c");
  CHECK(bench.notices == std::vector<std::string>{"progress 4", "events 5 a", "events 6 b", "events 7 c"});
}

TEST_CASE("a watch that is being made begins where the member that was asked says") {
  AtFollower bench;
  const LinkId old = bench.move_to_leader([&] { bench.core.watch({Keys::all()}, bench.now); });
  CHECK(bench.count("watch") == 1);
  bench.over(old, [&] { bench.answer_watch(bench.last("watch").id, 5); });
  CHECK(bench.notices == std::vector<std::string>{"progress 4"});
  CHECK(bench.last("watch").what == "watch from 5");
  CHECK(bench.last("watch").link == bench.link);
  CHECK(bench.is_closed(old));
}

TEST_CASE("a turn watch moves to the leader") {
  AtFollower bench;
  const LocalWatchId turn = bench.core.watch_turn({"q/", "q/me", 1}, bench.now);
  bench.pump();
  bench.answer_watch(bench.last("turn").id, 5);
  bench.move_to_leader([&] { bench.put("p"); });
  CHECK(bench.count("turn q/me") == 2);
  CHECK(bench.last("turn q/me").link == bench.link);
  bench.push_turn(turn.value());
  CHECK(bench.notices == std::vector<std::string>{"turn"});
}

TEST_CASE("a pending queue_up keeps its turn watch, which moves to the leader") {
  AtFollower bench;
  QueuedUp both;
  const LinkId old = bench.move_to_leader([&] {
    both = bench.core.queue_up(Write{PutOp{"q/", "v"}, {}}, bench.now + seconds(5), {"q/", "", 1}, bench.now);
    bench.pump();
  });
  CHECK(bench.count("put q/") == 1);
  const std::uint64_t asked = bench.last("turn").id;
  bench.over(old, [&] {
    bench.answer_put(bench.last("put q/").id, 5, "q/0007");
    CHECK(bench.last("turn").what == "turn q/0007");
    CHECK(bench.last("turn").link != old);
    bench.answer_watch(asked, 5);
    bench.push_turn(both.turn.value());
  });
  CHECK(bench.notices.empty());
  bench.answer_watch(bench.last("turn").id, 5);
  bench.push_turn(both.turn.value());
  CHECK(bench.notices == std::vector<std::string>{"turn"});
  CHECK(bench.is_closed(old));
}

TEST_CASE("a member without a leader is left, and its pending requests wait briefly for a response") {
  AtFollower bench;
  bench.core.keep_alive(LeaseId(7), milliseconds(10'000), bench.now - seconds(2));
  const OperationId refused = bench.put("refused");
  const OperationId kept = bench.put("kept");
  const LinkId old = bench.link;
  bench.run(milliseconds(10));
  bench.answer_refused(bench.last("put refused").id, Errc::no_leader);
  bench.run(milliseconds(200));
  REQUIRE(bench.link != old);
  bench.hello(2, 2);
  bench.run(milliseconds(200));
  CHECK(bench.count("put refused") == 2);
  CHECK(bench.count("put kept") == 1);
  CHECK(bench.count("renew") == 2);  // leases do not wait
  bench.answer_put(bench.last("put refused").id);
  CHECK(bench.outcome(refused)->has_value());
  SECTION("an answer counts") {
    bench.over(old, [&] { bench.answer_put(bench.last("put kept").id); });
    CHECK(bench.outcome(kept)->has_value());
    CHECK(bench.is_closed(old));
  }
  SECTION("without one it is asked elsewhere") {
    bench.run(milliseconds(2'800));
    CHECK(bench.count("put kept") == 2);
    CHECK(bench.is_closed(old));
  }
}

TEST_CASE("a leader that is reached while the other link is broken serves") {
  AtFollower bench;
  bench.answer_members(bench.last("members").id, {{1, "a:1"}, {2, "leader:9"}});
  const LinkId old = bench.link;
  bench.put("a");
  bench.leader = 2;
  bench.say_leader();
  REQUIRE(bench.connects.back() == "leader:9");
  const LinkId leader = bench.link;
  bench.over(old, [&] { bench.lose_link(); });
  bench.over(leader, [&] { bench.hello(2, 2); });
  CHECK(bench.core.connected());
  CHECK(bench.last("put a").link == leader);
}

TEST_CASE("a client that was stopped for long does not take its members for dead") {
  AtFollower bench;
  bench.put("a");
  bench.now += seconds(20);  // SIGSTOP, SIGCONT
  bench.core.on_time(bench.now);
  bench.pump();
  CHECK(bench.disconnects.empty());
  CHECK(bench.count("ping") == 1);
  bench.run(milliseconds(2'100));
  CHECK(bench.disconnects.size() == 1);  // it is dead indeed
}
