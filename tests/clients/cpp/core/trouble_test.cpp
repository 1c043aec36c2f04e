#include "conclave/test/catch.hpp"
#include "fake_server.hpp"

/// The errors that a caller gets when servers reject requests or are unreachable.
using namespace conclave;
using namespace conclave::client;
using namespace conclave::client::test;

TEST_CASE("a session that is refused for good fails what waits for it, at once and with the reason") {
  for (const Errc code : {Errc::no_space, Errc::permission_denied, Errc::unsupported}) {
    Bench bench;
    bench.hello();
    const OperationId first = bench.put("a");
    const OperationId second = bench.put("b");
    bench.answer_refused(bench.last("open").id, code);
    for (const OperationId put : {first, second}) {
      REQUIRE(bench.outcome(put) != nullptr);
      CHECK(bench.outcome(put)->error().code == code);
      CHECK(bench.outcome(put)->error().certainty() == Certainty::definite);
    }
    CHECK(bench.count("put") == 0);
  }
}

TEST_CASE("after a refused session the next write asks for one again") {
  Bench bench;
  bench.hello();
  bench.put("a");
  bench.answer_refused(bench.last("open").id, Errc::no_space);
  const OperationId later = bench.put("b");
  bench.run(milliseconds(100));
  CHECK(bench.count("open") == 2);
  bench.answer_opened(bench.last("open").id);
  bench.answer_put(bench.last("put b").id);
  REQUIRE(bench.outcome(later) != nullptr);
  CHECK(bench.outcome(later)->has_value());
}

TEST_CASE("a session that is refused for now is asked for until the deadline, which then says why") {
  Bench bench;
  bench.hello();
  const OperationId put = bench.put("a", milliseconds(500));
  for (int tries = 0; tries < 4; ++tries) {
    bench.answer_refused(bench.last("open").id, Errc::overloaded);
    bench.run(milliseconds(100));
  }
  CHECK(bench.count("open") == 5);
  CHECK(bench.outcome(put) == nullptr);
  bench.run(milliseconds(110));
  REQUIRE(bench.outcome(put) != nullptr);
  CHECK(bench.outcome(put)->error().code == Errc::not_sent);
  CHECK(bench.outcome(put)->error().context == "the request timed out (cannot open a session: overloaded)");
}

TEST_CASE("a deadline holds without a connection, a member or a session") {
  const auto times_out = [](Bench& bench) {
    const OperationId put = bench.put("late", milliseconds(300));
    bench.run(milliseconds(290));
    CHECK(bench.outcome(put) == nullptr);
    bench.run(milliseconds(10));
    return bench.outcome(put) != nullptr && bench.outcome(put)->error().code == Errc::not_sent;
  };
  Bench unreachable;
  CHECK(times_out(unreachable));
  Bench silent;
  silent.core.on_connected(silent.link, silent.now);
  CHECK(times_out(silent));
  Bench refusing;
  refusing.hello();
  CHECK(times_out(refusing));  // the session is not answered
}

TEST_CASE("with fail_fast a request fails with the error of its connection") {
  SessionOptions options = Bench::defaults();
  options.endpoints = {"a:1"};
  options.fail_fast = true;
  Bench bench(options);
  const OperationId status = bench.core.submit(AdminRequest{AdminRequest::Status{}}, bench.now + seconds(60), bench.now);
  const auto code = [&] {
    bench.pump();
    REQUIRE(bench.outcome(status) != nullptr);
    return bench.outcome(status)->error().code;
  };
  SECTION("a rejected connection keeps its code") {
    bench.core.on_closed(bench.link, {Errc::unauthenticated, "TLS failed"}, bench.now);
    CHECK(code() == Errc::unauthenticated);
  }
  SECTION("a connect timeout is not_sent") {
    bench.run(options.connect_timeout + milliseconds(10));
    CHECK(code() == Errc::not_sent);
  }
  SECTION("a request that was sent has an unknown outcome") {
    bench.hello();
    bench.lose_link();
    CHECK(code() == Errc::unknown_outcome);
  }
}

TEST_CASE("a refused certificate is reported once, also after the outage was reported with another reason") {
  Bench bench;
  bench.run(milliseconds(1100));
  REQUIRE(bench.outages.size() == 1);
  for (int round = 0; round < 3; ++round) {
    bench.core.on_closed(bench.link, {Errc::unauthenticated, "it is revoked"}, bench.now);
    bench.run(seconds(1));
  }
  REQUIRE(bench.outages.size() == 2);
  CHECK(bench.outages.back().why == "it is revoked");
  CHECK_FALSE(bench.outages.back().over);
}

TEST_CASE("a member that does not answer holds up a client for a moment only") {
  Bench bench;
  const LinkId dead = bench.link;
  bench.run(milliseconds(240));
  CHECK(bench.connects.size() == 1);
  bench.run(milliseconds(20));
  REQUIRE(bench.connects.size() == 2);
  CHECK(bench.connects[0] != bench.connects[1]);
  SECTION("the next one serves") {
    bench.hello(2, 2);
    CHECK(bench.core.connected());
    CHECK(bench.is_closed(dead));
  }
  SECTION("unless the first one comes round") {
    const LinkId second = bench.link;
    bench.over(dead, [&] { bench.hello(1, 1); });
    CHECK(bench.core.connected());
    CHECK(bench.is_closed(second));
  }
  SECTION("and the third is tried when the second refuses") {
    bench.lose_link("refused");
    bench.run(milliseconds(100));
    REQUIRE(bench.connects.size() == 3);
    CHECK(bench.connects[2] != bench.connects[0]);
    bench.hello(3, 3);
    CHECK(bench.core.connected());
  }
}

TEST_CASE("a member whose every handshake outlasts the connect timeout is reached") {
  SessionOptions options = Bench::defaults();
  options.endpoints.resize(GENERATE(1U, 3U));
  Bench bench(options);
  const LinkId first = bench.link;
  bench.run(seconds(12));
  REQUIRE_FALSE(bench.is_closed(first));
  bench.over(first, [&] { bench.hello(); });
  CHECK(bench.core.connected());
  CHECK(bench.links.size() == 1);
}

TEST_CASE("handshakes that never end neither pile up nor hold up new ones") {
  SessionOptions options = Bench::defaults();
  options.endpoints = {"a:1", "b:1", "c:1", "d:1", "e:1", "f:1", "g:1", "h:1", "i:1"};
  Bench bench(options);
  const LinkId first = bench.link;
  for (int round = 0; round < 10; ++round) {
    const std::size_t before = bench.connects.size();
    bench.run(seconds(4));
    CHECK(bench.connects.size() > before);
    CHECK(bench.links.size() <= 8 + options.endpoints.size());
  }
  CHECK(bench.is_closed(first));
}

TEST_CASE("an outage is reported once when it has lasted a second, and once when it is over") {
  SessionOptions options = Bench::defaults();
  options.endpoints = {"a:1"};
  Bench bench(options);
  const Instant began = bench.now;
  bench.lose_link("refused");
  bench.run(milliseconds(980));
  CHECK(bench.outages.empty());
  for (int tries = 0; tries < 5; ++tries) {
    bench.run(seconds(1));
    bench.lose_link("refused");
  }
  REQUIRE(bench.outages.size() == 1);
  CHECK_FALSE(bench.outages[0].over);
  CHECK(bench.outages[0].since == began);
  CHECK(bench.outages[0].why.find("refused") != std::string::npos);
  bench.run(seconds(1));
  bench.hello();
  REQUIRE(bench.outages.size() == 2);
  CHECK(bench.outages[1].over);
  CHECK(bench.core.last_link_error().empty());
}

TEST_CASE("a broken link that is replaced soon is no outage, members without a leader are one") {
  Bench bench;
  bench.hello();
  for (int times = 0; times < 5; ++times) {
    bench.run(milliseconds(900));
    bench.lose_link();
    bench.run(milliseconds(900));
    bench.hello();
  }
  CHECK(bench.outages.empty());
  bench.lose_link();
  bench.run(milliseconds(100));
  bench.hello(1, 0);
  bench.run(seconds(1));
  REQUIRE(bench.outages.size() == 1);
  CHECK(bench.outages[0].why.find("has no leader") != std::string::npos);
  bench.say_leader();
  CHECK(bench.outages.size() == 1);  // nobody leads
  bench.leader = 1;
  bench.say_leader();
  CHECK(bench.outages.size() == 2);
}

TEST_CASE("a member that accepts and closes at once is retried with a backoff") {
  SessionOptions options = Bench::defaults();
  options.endpoints = {"a:1"};
  Bench bench(options);
  LinkId last{};
  for (const Instant until = bench.now + seconds(10); bench.now < until; bench.run(milliseconds(10))) {
    if (bench.link == last) continue;
    last = bench.link;
    bench.hello();
    bench.lose_link();
  }
  CHECK(bench.connects.size() < 25);
  CHECK(bench.connects.size() > 8);
}

TEST_CASE("a client with a write to send sleeps while there is nobody to send it to") {
  Bench bench;
  bench.put("a", seconds(60));
  for (int step = 0; step < 300; ++step) {
    bench.run(milliseconds(10));
    REQUIRE(bench.core.next_deadline().value() > bench.now);
    if (step % 40 == 39) bench.lose_link("refused");
  }
  CHECK(bench.connects.size() > 3);
}

TEST_CASE("an answer that cannot be read ends its request, and the link") {
  Bench bench;
  bench.hello();
  const OperationId get = bench.core.submit(Read{RangeOp{Keys::one("a")}}, bench.now + seconds(5), bench.now);
  bench.pump();
  bench.answer_nonsense(bench.last("get").id);
  REQUIRE(bench.outcome(get) != nullptr);
  CHECK(bench.outcome(get)->error().certainty() == Certainty::unknown);
  CHECK(bench.disconnects.size() == 1);
}

TEST_CASE("no_space is definite, unless the write was sent before") {
  Bench bench;
  bench.hello();
  const OperationId once = bench.put("once");
  bench.answer_opened(bench.last("open").id);
  bench.answer_refused(bench.last("put once").id, Errc::no_space);
  REQUIRE(bench.outcome(once) != nullptr);
  CHECK(bench.outcome(once)->error().code == Errc::no_space);
  const OperationId twice = bench.put("twice");
  bench.lose_link();
  bench.run(milliseconds(100));
  bench.hello(2);
  bench.answer_refused(bench.last("put twice").id, Errc::no_space);
  REQUIRE(bench.outcome(twice) != nullptr);
  CHECK(bench.outcome(twice)->error().code == Errc::unknown_outcome);
}

TEST_CASE("an idle session is no longer renewed, unless something depends on it") {
  const std::string reason = GENERATE(as<std::string>(), "none", "a write without a response", "a lease", "the program");
  SessionOptions options = Bench::defaults();
  options.session_idle_max = seconds(5);
  options.may_end_session = [&] { return reason != "the program"; };
  Bench bench(options);
  bench.answers_pings = true;
  bench.hello();
  bench.put("a", seconds(60));
  bench.answer_opened(bench.last("open").id);
  if (reason != "a write without a response") bench.answer_put(bench.last("put a").id);
  if (reason == "a lease") bench.core.keep_alive(LeaseId(7), seconds(600), bench.now);
  bench.run(seconds(10));
  CHECK(bench.count("renew") == (reason == "none" ? 1 : 3));
  CHECK(bench.count("close") == (reason == "none" ? 1 : 0));
  bench.put("b");
  CHECK(bench.count("open") == (reason == "none" ? 2 : 1));
}

TEST_CASE("a session that opens late is not idle at once") {
  SessionOptions options = Bench::defaults();
  options.session_idle_max = seconds(30);
  Bench bench(options);
  bench.answers_pings = true;
  bench.hello();
  bench.put("a", seconds(1));
  bench.run(seconds(4));
  bench.answer_opened(bench.last("open").id);
  bench.run(seconds(1));
  CHECK(bench.count("close") == 0);
  CHECK(bench.count("renew") == 1);
}

TEST_CASE("leases that began at different moments come to be renewed together") {
  Bench bench;
  bench.answers_pings = true;
  bench.hello();
  for (std::uint64_t id = 1; id <= 100; ++id) {
    bench.core.keep_alive(LeaseId(id), seconds(10), bench.now);
    bench.run(milliseconds(20));
  }
  bench.run(seconds(4));
  CHECK(bench.count("renew") >= 2);
  CHECK(bench.count("renew") <= 5);
}
