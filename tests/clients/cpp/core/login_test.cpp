#include "conclave/test/catch.hpp"
#include "fake_server.hpp"

/// Authentication: logins, and what happens when one has expired.
using namespace conclave;
using namespace conclave::client;
using namespace conclave::client::test;

namespace {

/// The password of ann; a test may change it while the client runs.
struct Ann {
  std::string password = "secret";
  std::optional<Error> unreadable;

  [[nodiscard]] SessionOptions options() {
    SessionOptions options = Bench::defaults();
    options.user = "ann";
    options.password = [this]() -> Result<std::string> {
      if (unreadable) return fail(*unreadable);
      return password;
    };
    return options;
  }
};

/// Logged in, with a session.
void begin(Bench& bench) {
  bench.hello();
  bench.answer_login(bench.last("login ann").id, "t1");
  const OperationId first = bench.put("first");
  bench.answer_opened(bench.last("open").id);
  bench.answer_put(bench.last("put first").id);
  REQUIRE(bench.outcome(first) != nullptr);
}

}  // namespace

TEST_CASE("nothing goes over a link before its login is answered") {
  Ann ann;
  Bench bench(ann.options());
  const OperationId put = bench.put("a");
  bench.core.watch({Keys::one("a")}, bench.now);
  bench.core.keep_alive(LeaseId(7), std::chrono::milliseconds(100), bench.now);
  bench.hello();
  bench.run(milliseconds(60));
  CHECK(bench.last("login").what == "login ann/secret");
  CHECK(bench.sent.size() == 2);  // hello, login
  bench.answer_login(bench.last("login").id, "t1");
  bench.answer_opened(bench.last("open").id);
  bench.answer_put(bench.last("put a").id);
  CHECK(bench.outcome(put)->has_value());
  CHECK(bench.count("watch") == 1);
}

TEST_CASE("a token logs in further links, and requests follow it at once") {
  Ann ann;
  Bench bench(ann.options());
  begin(bench);
  bench.lose_link();
  bench.run(seconds(1));
  bench.put("b");
  bench.hello();
  CHECK(bench.last("login").what == "login with t1");
  CHECK(bench.last("login").id < bench.last("put b").id);
  CHECK(bench.last("put b").link == bench.link);
}

TEST_CASE("an expired token is replaced without an error") {
  Ann ann;
  Bench bench(ann.options());
  begin(bench);
  bench.lose_link();
  bench.run(seconds(1));
  const OperationId put = bench.put("b");
  bench.hello();
  const Sent refused = bench.last("put b");
  SECTION("the login is refused first") {
    bench.answer_refused(bench.last("login with").id, Errc::unauthenticated);
    bench.answer_refused(refused.id, Errc::unauthenticated);
  }
  SECTION("what followed it is refused first") {
    bench.answer_refused(refused.id, Errc::unauthenticated);
    bench.run(milliseconds(100));
    CHECK(bench.count("put b") == 1);
    bench.answer_refused(bench.last("login with").id, Errc::unauthenticated);
  }
  CHECK(bench.last("login").what == "login ann/secret");
  bench.answer_login(bench.last("login").id, "t2");
  bench.run(milliseconds(100));
  REQUIRE(bench.count("put b") == 2);
  CHECK(bench.last("put b").sequence == refused.sequence);
  bench.answer_put(bench.last("put b").id);
  CHECK(bench.outcome(put)->has_value());
}

TEST_CASE("a changed password is read again, and the client continues without an error") {
  Ann ann;
  Bench bench(ann.options());
  begin(bench);
  const LocalWatchId watch = bench.core.watch({Keys::one("w")}, bench.now);
  bench.core.keep_alive(LeaseId(7), std::chrono::seconds(10), bench.now);
  bench.pump();
  bench.answer_watch(bench.last("watch").id, 6);
  ann.password = "changed";

  const OperationId put = bench.put("b");
  bench.answer_refused(bench.last("put b").id, Errc::unauthenticated);
  bench.end_watch(watch.value(), Errc::unauthenticated);
  CHECK(bench.last("login").what == "login ann/changed");
  bench.answer_login(bench.last("login").id, "t2");
  bench.run(milliseconds(100));
  bench.answer_put(bench.last("put b").id);
  CHECK(bench.outcome(put)->has_value());
  CHECK(bench.last("watch").what == "watch from 6");
  CHECK(bench.count("login") == 2);
  CHECK(bench.notices == std::vector<std::string>{"progress 5"});
}

TEST_CASE("an unauthenticated renewal is repeated after a login, before the lease is in danger") {
  Ann ann;
  Bench bench(ann.options());
  begin(bench);
  bench.core.keep_alive(LeaseId(7), std::chrono::seconds(5), bench.now);
  bench.run(seconds(1));
  bench.answer_refused(bench.last("renew").id, Errc::unauthenticated);
  bench.answer_login(bench.last("login ann").id, "t2");
  const std::size_t renewals = bench.count("renew");
  bench.run(milliseconds(150));
  REQUIRE(bench.count("renew") > renewals);
  bench.answer_renewed(bench.last("renew").id, 7, 5000);
  CHECK(bench.leases.empty());
}

TEST_CASE("an unauthenticated session request is repeated") {
  Ann ann;
  Bench bench(ann.options());
  bench.hello();
  bench.answer_login(bench.last("login").id, "");  // access control is off, and nobody knows ann yet
  const OperationId put = bench.put("a");
  bench.answer_refused(bench.last("open").id, Errc::unauthenticated);
  bench.answer_login(bench.last("login").id, "t1");
  bench.run(milliseconds(200));
  bench.answer_opened(bench.last("open").id);
  bench.answer_put(bench.last("put a").id);
  CHECK(bench.outcome(put)->has_value());
  CHECK(bench.count("login") == 2);
}

TEST_CASE("a rejected login fails the waiting requests, and the next request tries again") {
  Ann ann;
  Bench bench(ann.options());
  const OperationId put = bench.put("a");
  bench.core.watch({Keys::one("a")}, bench.now);
  SECTION("by the members") {
    bench.hello();
    bench.answer_refused(bench.last("login").id, Errc::unauthenticated);
    CHECK(bench.outcome(put)->error().code == Errc::unauthenticated);
    CHECK(bench.notices == std::vector<std::string>{"ended unauthenticated"});
  }
  SECTION("because the password cannot be read") {
    ann.unreadable = Error{Errc::io_error, "the password file is gone"};
    bench.hello();
    CHECK(bench.outcome(put)->error() == *ann.unreadable);
    ann.unreadable.reset();
  }
  const std::size_t logins = bench.count("login");
  bench.run(seconds(1));
  CHECK(bench.count("login") == logins);  // nobody needs one
  const OperationId next = bench.put("b");
  bench.run(milliseconds(100));
  CHECK(bench.count("login") == logins + 1);
  bench.answer_login(bench.last("login").id, "t1");
  bench.answer_opened(bench.last("open").id);
  bench.answer_put(bench.last("put b").id);
  CHECK(bench.outcome(next)->has_value());
}

TEST_CASE("a login that a member cannot judge at the moment is tried again within the deadline") {
  Ann ann;
  Bench bench(ann.options());
  const OperationId put = bench.put("a");
  bench.hello();
  bench.answer_refused(bench.last("login").id, Errc::overloaded);
  bench.run(milliseconds(100));
  CHECK(bench.count("login") == 2);
  CHECK(bench.outcome(put) == nullptr);
}

TEST_CASE("without a user, unauthenticated and permission_denied reach the caller") {
  Bench bench;
  bench.hello();
  const OperationId first = bench.put("a");
  bench.answer_refused(bench.last("open").id, Errc::unauthenticated);
  CHECK(bench.outcome(first)->error().code == Errc::unauthenticated);
  CHECK(bench.count("login") == 0);
}

TEST_CASE("a write that may have been carried out is no definite error when a login is refused") {
  Ann ann;
  Bench bench(ann.options());
  begin(bench);
  const OperationId put = bench.put("b");
  bench.lose_link();
  bench.run(seconds(1));
  bench.hello();
  bench.answer_refused(bench.last("login with").id, Errc::unauthenticated);
  bench.answer_refused(bench.last("put b").id, Errc::unauthenticated);
  bench.answer_refused(bench.last("login ann").id, Errc::unauthenticated);
  CHECK(bench.outcome(put)->error().code == Errc::unknown_outcome);
}

TEST_CASE("keys get the user's namespace, and programs do not see it") {
  Ann ann;
  Bench bench(ann.options());
  bench.hello();
  bench.answer_login(bench.last("login").id, "t1", "team/");
  const OperationId put =
      bench.core.submit(Write{PutOp{"job-", "v", {}, false, false, false, true}, {}}, bench.now + seconds(5), bench.now);
  const LocalWatchId watch = bench.core.watch({Keys::all()}, bench.now);
  bench.pump();
  bench.answer_opened(bench.last("open").id);
  bench.answer_put(bench.last("put team/job-").id, 5, "team/job-1");
  CHECK(std::get<PutResult>((*bench.outcome(put))->body).key == "job-1");
  CHECK(bench.last("watch").keys == "team/");
  bench.answer_watch(bench.last("watch").id, 6);
  bench.push_events(watch.value(), 6, "team/a");
  CHECK(bench.notices.back() == "events 6 a");

  // The client keeps it: what it holds has its keys there.
  bench.lose_link();
  bench.run(seconds(1));
  bench.hello();
  bench.answer_login(bench.last("login").id, "t1", "other/");
  bench.put("b");
  CHECK(bench.count("put team/b") == 1);
}
