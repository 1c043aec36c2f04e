#include <atomic>
#include <thread>

#include "conclave/recipes/barrier.hpp"
#include "conclave/recipes/election.hpp"
#include "conclave/recipes/multi_lock.hpp"
#include "conclave/recipes/reboot_lock.hpp"
#include "conclave/recipes/rw_lock.hpp"
#include "conclave/recipes/semaphore.hpp"
#include "conclave/recipes/update.hpp"
#include "conclave/recipes/work_queue.hpp"
#include "members.hpp"

namespace conclave::test {

using namespace recipes;

TEST_CASE("a holder is lost by the time its guarded write is refused") {
  Members members;
  Hold lock = must(Mutex(members.client, "a").lock());
  must(members.client.erase(Keys::one(lock.key())));
  CHECK(code_of(members.client.put("data", "1", {}, {.guards = {lock.guard()}})) == "fenced");
  CHECK_FALSE(lock.is_held());
  CHECK(lock.stop_token().stop_requested());
}

TEST_CASE("a holder that writes nothing learns that its key was deleted") {
  Members members;
  WorkQueue queue(members.client, "a", {.ttl = 1h});
  must(queue.push("work"));
  WorkItem item = must(queue.take());
  Leadership leader = must(Election(members.client, "a", {.ttl = 1h}).campaign("me"));
  Hold slot = must(Semaphore(members.client, "a", {.slots = 3, .ttl = 1h}).acquire(2));
  Hold reader = must(RwLock(members.client, "a", {.ttl = 1h}).lock_shared());
  Hold untouched = must(Mutex(members.client, "a", {.ttl = 1h}).lock());
  const std::stop_token stop = leader.stop_token();
  for (const Guard& guard : {item.guard(), leader.guard(), slot.guard(), reader.guard()})
    must(members.another().erase(Keys::one(guard.key)));
  must(item.wait_lost({30s}));
  must(leader.wait_lost({30s}));
  must(slot.wait_lost({30s}));
  must(reader.wait_lost({30s}));
  CHECK(stop.stop_requested());
  CHECK_FALSE((item.is_held() || leader.is_leader() || slot.is_held() || reader.is_held()));
  CHECK(untouched.is_held());
}

TEST_CASE("waits without a limit outlive an outage that is longer than their leases") {
  Members members;
  Client waiter = members.another();
  Hold lock = must(Mutex(members.client, "a", {.ttl = 1h}).lock());
  Hold slot = must(Semaphore(members.client, "a", {.ttl = 1h}).acquire());
  Leadership leader = must(Election(members.client, "a", {.ttl = 1h}).campaign("first"));
  WorkQueue queue(waiter, "a", {.ttl = 2s});
  Later<Hold> next_lock, next_slot, inside;
  Later<Leadership> next_leader;
  Later<WorkItem> item;
  Mutex(waiter, "a", {.ttl = 2s}).lock(next_lock.callback());
  Semaphore(waiter, "a", {.ttl = 2s}).acquire(next_slot.callback());
  Election(waiter, "a", {.ttl = 2s}).campaign("second", next_leader.callback());
  DoubleBarrier(waiter, "a", 2, {.ttl = 2s}).enter(inside.callback());
  queue.take({}, item.callback());
  Later<void> opened, counted_down;
  must(Barrier(members.client, "a").close());
  Barrier(waiter, "a").wait(opened.callback());
  Latch(waiter, "a", 1).wait(counted_down.callback());
  Hold witness = must(Mutex(waiter, "witness", {.ttl = 2s}).lock());
  REQUIRE(await(20s, [&] { return members.count("/conclave/lock/a") == 2 && members.count("/conclave/queue/a//line/") == 1; }));

  must(members.cluster.kill(0));
  must(witness.wait_lost({30s}));
  must(members.cluster.restart(0));
  must(lock.release({30s}));
  must(slot.release({30s}));
  must(leader.resign({30s}));
  must(WorkQueue(members.client, "a").push("work", {}, {30s}));
  CHECK(must(next_lock.get()).guard().lease != witness.guard().lease);
  must(next_slot.get());
  must(next_leader.get());
  CHECK(must(item.get()).body() == "work");
  const Hold other_party = must(DoubleBarrier(members.client, "a", 2).enter({30s}));
  REQUIRE(await(30s, [&] { return inside.is_done() || members.count("/conclave/double-barrier/") == 2; }));
  must(inside.get());
  CHECK_FALSE((opened.is_done() || counted_down.is_done()));
  must(Barrier(members.client, "a").open({30s}));
  must(Latch(members.client, "a", 1).count_down(1, {30s}));
  must(opened.get());
  must(counted_down.get());
}

TEST_CASE("a timeout of zero takes what is free and waits for nobody; the longest timeout is no limit") {
  Members members;
  const Wait wait{GENERATE(0ms, std::chrono::milliseconds::max())};
  Mutex mutex(members.client, "a");
  const Hold lock = must(mutex.lock(wait));
  CHECK(code_of(mutex.lock({0ms})) == "deadline exceeded");
  must(RwLock(members.client, "a").lock_shared(wait));
  must(Semaphore(members.client, "a").acquire(1, wait));
  must(Election(members.client, "a").campaign("me", wait));
  must(MultiLock(members.client, {"b", "c"}).lock(wait));
  must(Barrier(members.client, "a").wait(wait));
  WorkQueue queue(members.client, "a");
  CHECK(code_of(queue.take({}, {0ms})) == "deadline exceeded");
  must(queue.push("work"));
  WorkItem item = must(queue.take({.hold_for = std::chrono::milliseconds::max()}, wait));
  item.extend(std::chrono::milliseconds::max());
  must(item.acknowledge());
  CHECK(await(20s, [&] { return members.count("/conclave/lock/") == 1; }));
}

TEST_CASE("one client holds more places than one lease has room for, and gives them all back when it closes") {
  Members members;
  std::optional<Client> client = members.another();
  Semaphore semaphore(*client, "a", {.slots = 20'000, .ttl = 1h});
  std::vector<Hold> holds;
  for (int i = 0; i < 105; ++i) holds.push_back(must(semaphore.acquire(100)));
  CHECK(members.count("/conclave/semaphore/a//") == 10'500);
  client.reset();
  CHECK(await(30s, [&] { return members.count("/conclave/semaphore/a//") == 0; }));
}

TEST_CASE("a client that closes with many requests under way gives back what it holds") {
  Members members;
  std::optional<Client> client = members.another();
  const Hold hold = must(Semaphore(*client, "a", {.slots = 1, .ttl = 1h}).acquire());
  must(members.cluster.pause(0));
  const int requests = 2000;  // more than a client sends without a response
  for (int i = 1; i < requests; ++i) client->execute(Write{PutOp{"key", "value"}, {}}, 30s, [](const Result<Reply>&) {});
  Later<Reply> last;
  client->execute(Write{PutOp{"key", "last"}, {}}, 30s, last.callback());
  std::jthread closing([&] { client.reset(); });
  CHECK_FALSE(last.get());
  must(members.cluster.resume(0));
  closing.join();
  CHECK(await(30s, [&] { return members.count("/conclave/semaphore/a//") == 0; }));
}

TEST_CASE("a semaphore warns of another number of slots, and can be removed when it is not in use") {
  Members members;
  std::atomic<int> warnings = 0;
  Client client = members.another({.on_news = [&](const ClientNews& news) { warnings += news.kind == ClientNews::Kind::warning; }});
  Hold first = must(Semaphore(client, "a", {.slots = 2}).acquire());
  CHECK(warnings == 0);
  Semaphore larger(client, "a", {.slots = 5});
  must(must(larger.acquire()).release());
  CHECK(warnings == 1);
  CHECK_FALSE(must(larger.remove()));
  must(first.release());
  CHECK(must(larger.remove()));
  CHECK(members.count("/conclave/semaphore/") == 0);
  must(larger.acquire(5));
}

TEST_CASE("a leader loop stops the work when it is deposed, leads again, and passes on an exception") {
  Members members;
  Election election(members.client, "a");
  std::vector<Revision> terms;
  must(election.run([&](const std::stop_token& stop, const Guard& guard) {
    terms.push_back(guard.create_revision);
    if (terms.size() == 3) return;
    if (terms.size() == 1) must(members.another().erase(Keys::one(guard.key)));
    if (terms.size() == 2) must(members.cluster.expire_lease(guard.lease));
    CHECK(await(30s, [&] { return stop.stop_requested(); }));
  }));
  REQUIRE(terms.size() == 3);
  CHECK((terms[0] < terms[1] && terms[1] < terms[2]));
  CHECK_THROWS_AS(election.run([](auto, auto) { throw std::range_error("no"); }), std::range_error);
  CHECK_FALSE(must(election.leader()));
  std::stop_source end;
  const auto until_stopped = [&](const std::stop_token& stop, const Guard&) {
    end.request_stop();
    CHECK(await(30s, [&] { return stop.stop_requested(); }));
  };
  CHECK(code_of(election.run(until_stopped, {.stop = end.get_token()})) == "ok");
}

TEST_CASE("programs that take the same locks in opposite orders do not deadlock, and updates lose nothing") {
  Members members;
  std::atomic<int> inside = 0, faults = 0;
  const auto increment = [](const Values& now) -> Result<std::vector<Op>> {
    return std::vector<Op>{PutOp{"count", std::to_string(now[0] ? std::stoi(now[0]->value) + 1 : 1)}};
  };
  const auto work = [&](Client client, std::vector<std::string> names) {
    MultiLock both(client, std::move(names));
    for (int round = 0; round < 25; ++round) {
      faults += !update(client, {{"count"}, increment}, {60s});
      const auto locks = both.lock({60s});
      faults += !locks || ++inside != 1 || !client.get("count");
      --inside;
    }
  };
  {
    const std::jthread one(work, members.another(), std::vector<std::string>{"a", "b", "c"});
    const std::jthread two(work, members.another(), std::vector<std::string>{"c", "b"});
    const std::jthread three(work, members.another(), std::vector<std::string>{"b", "a"});
  }
  CHECK(faults == 0);
  CHECK(must(members.client.get("count")).kv->value == "75");
  CHECK(code_of(MultiLock(members.client, {"a", "a"}).lock()) == "invalid argument");
  CHECK(code_of(update(members.client, {{"count"}, [](const Values&) { return fail(Errc::no_space); }})) == "no space");
  std::vector<std::string> most;
  for (int i = 0; i < 64; ++i) most.push_back("lock" + std::to_string(i));
  CHECK(must(MultiLock(members.client, most).lock()).size() == 64);
}

}  // namespace conclave::test
