#include <fcntl.h>

#include <atomic>
#include <csignal>
#include <filesystem>
#include <set>

#include "conclave/range_scan.hpp"
#include "conclave/recipes/watch_stream.hpp"
#include "members.hpp"

namespace conclave::test {
namespace {

std::set<int> inheritable_descriptors() {
  std::set<int> found;
  for (int descriptor = 0; descriptor < 1024; ++descriptor)
    if (::fcntl(descriptor, F_GETFD) == 0) found.insert(descriptor);
  return found;
}

void put_many(Client& client, int count, const std::string& value) {
  std::vector<std::future<Result<Reply>>> puts;
  for (int i = 0; i < count; ++i) puts.push_back(client.submit(Write{PutOp{"many/" + std::to_string(10'000 + i), value}}));
  for (auto& put : puts) must(put.get());
}

}  // namespace

TEST_CASE("a client leaves no descriptor to child processes, and takes no signal") {
  const std::set<int> before = inheritable_descriptors();
  Members members;
  must(members.client.put("a", "1"));
  CHECK(inheritable_descriptors() == before);
  Later<bool> blocked;
  members.client.execute(Read{RangeOp{Keys::one("a")}}, {}, [tell = blocked.callback()](const Result<Reply>&) {
    sigset_t mask;
    pthread_sigmask(SIG_SETMASK, nullptr, &mask);
    tell(sigismember(&mask, SIGTERM) == 1 && sigismember(&mask, SIGINT) == 1 && sigismember(&mask, SIGCHLD) == 1);
  });
  CHECK(must(blocked.get()));
}

TEST_CASE("a plain request ends when it is cancelled, and says whether it may have happened") {
  Members members;
  constexpr auto forever = std::chrono::milliseconds::max();
  must(members.client.put("a", "1", {}, {.timeout = forever}));
  must(members.cluster.pause(0));
  std::stop_source stop;
  auto read = members.client.submit(Read{RangeOp{Keys::one("a")}}, forever, stop.get_token());
  auto write = members.client.submit(Write{PutOp{"a", "2"}}, forever, stop.get_token());
  REQUIRE(await(10s, [&] { return members.client.stats().pending == 2; }));
  stop.request_stop();
  CHECK(code_of(read.get()) == "cancelled");
  CHECK(code_of(write.get()) == "unknown outcome");
  CHECK(code_of(members.client.put("b", "1", {}, {.stop = stop.get_token()})) == "cancelled");
  CHECK(code_of(members.client.lease(10s, {}, {}, {.stop = stop.get_token()})) == "cancelled");
  must(members.cluster.resume(0));
  CHECK_FALSE(must(members.client.get("b")).kv);
}

TEST_CASE("the longest spans in the client's options mean no limit") {
  Members members;
  constexpr auto forever = std::chrono::milliseconds::max();
  Client client = must(members.cluster.client({.request_timeout = forever, .connect_timeout = forever}));
  must(client.put("a", "1"));
}

TEST_CASE("a scan sees one revision across its pages, and ends with its error") {
  Members members;
  put_many(members.client, 300, std::string(10'000, 'v'));
  std::size_t count = 0;
  RangeScan scan(members.client, Keys::prefix("many/"));
  for (const Result<KeyValue>& kv : scan) {
    if (count == 0) must(members.client.erase(Keys::from("many/10200")));
    CHECK(must(kv).key == "many/" + std::to_string(10'000 + count++));
  }
  CHECK(count == 300);
  std::string last;
  for (const Result<KeyValue>& kv : RangeScan(members.client, Keys::all())) {
    if (!std::exchange(last, code_of(kv)).empty()) continue;
    must(members.client.put("x", "1"));
    must(members.client.compact(must(members.client.put("x", "2")).header.revision));
  }
  CHECK(last == "compacted");
}

TEST_CASE("a watch stream gives a slow reader every revision once, also across timeouts") {
  Members members;
  recipes::WatchStream stream(members.client, {.keys = Keys::prefix("many/")});
  must(stream.ready());
  CHECK(code_of(stream.next({.timeout = 10ms})) == "deadline exceeded");
  put_many(members.client, 3000, "v");
  std::set<std::string> keys;
  for (Revision last; keys.size() < 3000;) {
    const recipes::StreamEvents next = must(stream.next({.timeout = 30s}));
    REQUIRE(std::exchange(last, next.revision) < next.revision);
    for (const Event& event : next.events) REQUIRE(keys.insert(event.kv.key).second);
  }
}

TEST_CASE("the wait for a lease's loss ends with the loss, a stop, or the handle") {
  Members members;
  Lease lease = must(members.client.lease(4s)), dropped = must(members.client.lease(60s));
  Later<void> lost, stopped, let_go;
  std::stop_source stop;
  lease.wait_lost(lost.callback());
  lease.wait_lost(stopped.callback(), stop.get_token());
  dropped.wait_lost(let_go.callback());
  stop.request_stop();
  dropped = Lease();
  CHECK(code_of(stopped.get()) == "cancelled");
  CHECK(code_of(let_go.get()) == "cancelled");
  must(members.cluster.expire_lease(lease.id()));
  must(lost.get());
}

TEST_CASE("a new lease is alive, however long its TTL") {
  Members members;
  for (const auto ttl : {std::chrono::hours(1), std::chrono::hours(24 * 365 * 100)})
    CHECK(must(members.client.lease(ttl)).state() == LeaseState::alive);
}

TEST_CASE("a test cluster outlives its leader, takes it back, and says why a member cannot start") {
  Members members(3);
  must(members.client.put("a", "1"));
  REQUIRE(await(30s, [&] {  // a client that is still at a follower would have no need to reconnect
    return members.client.put("a", "1") &&
           members.client.stats().endpoint == members.cluster.endpoints()[must(members.cluster.leader())];
  }));
  const std::uint64_t reconnects = members.client.stats().reconnects;
  const std::size_t killed = must(members.cluster.kill_leader());
  CHECK(must(members.cluster.leader()) != killed);
  CHECK(must(members.client.get("a")).kv->value == "1");
  CHECK(members.client.stats().reconnects > reconnects);
  CHECK(code_of(members.cluster.pause(killed)) == "invalid argument");
  must(members.cluster.restart(killed));
  CHECK(testing::Cluster::start({1, "no-such-program"}).error().context.find("cannot run 'no-such-program'") != std::string::npos);
  CHECK(testing::Cluster::start({3, program("conclaved"), {"--no-such-flag"}}).error().context.find("such-flag") !=
        std::string::npos);
}

}  // namespace conclave::test
