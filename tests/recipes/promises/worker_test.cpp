#include <atomic>
#include <latch>
#include <stdexcept>
#include <thread>
#include <tuple>

#include "conclave/recipes/work_queue.hpp"
#include "members.hpp"

namespace conclave::test {

using namespace recipes;

namespace {

struct Worker {
  /// The loop runs until this goes, or until stop().
  void start(WorkQueue::Handler handler, WorkerOptions options = {}) {
    thread = std::jthread([this, handler, options](std::stop_token stop) mutable {
      options.stop = std::move(stop);
      outcome = queue.run(handler, options);
    });
  }
  Result<void> stop() {
    thread = {};
    return outcome;
  }
  QueuedItem await_item(ItemState state) {
    std::vector<QueuedItem> items;
    REQUIRE(await(30s, [&] {
      items = must(queue.list(state)).items;
      return items.size() == 1 && items[0].state == state;
    }));
    return items[0];
  }

  Members members;
  WorkQueue queue{members.client, "q"};
  Result<void> outcome;
  std::jthread thread;
};

/// Pauses the member while `call` runs, so that its write takes effect after its timeout.
template <class Call>
void with_late_response(Members& members, Call call) {
  must(members.cluster.pause(0));
  const auto outcome = call();
  must(members.cluster.resume(0));
  REQUIRE_FALSE(outcome);
  REQUIRE(outcome.error().certainty() == Certainty::unknown);
}

}  // namespace

TEST_CASE_METHOD(Worker, "a worker handles items side by side, and acknowledges them") {
  must(queue.push_batch(std::vector<NewItem>(4, {"x"})));
  std::latch together(4);
  std::atomic<int> handled = 0;
  start(
      [&](const std::stop_token&, WorkItem& item) -> Result<void> {
        together.arrive_and_wait();
        return ++handled % 2 == 0 ? item.acknowledge() : Result<void>();
      },
      {.concurrency = 4});
  CHECK(await(30s, [&] { return handled == 4 && must(queue.counts()).taken == 0; }));
  CHECK(stop());
  const QueueCounts counts = must(queue.counts());
  CHECK(counts.ready + counts.delayed + counts.returning + counts.dead == 0);
}

TEST_CASE_METHOD(Worker, "an item whose handler fails, throws or outlasts its time waits for the retry delay") {
  const std::string how = GENERATE("no route", "thrown", "not done within 200 ms");
  must(queue.push("x"));
  std::atomic<bool> may_return = false;
  start(
      [&](const std::stop_token& stop, WorkItem&) -> Result<void> {
        if (how == "thrown") throw std::runtime_error(how);
        if (how == "no route") return fail(Errc::io_error, how);
        std::ignore = await(30s, [&] { return may_return && stop.stop_requested(); });
        return {};
      },
      {.retry_delay = 1h, .item_timeout = how.starts_with("not") ? 200ms : 0ms});
  const QueuedItem item = await_item(ItemState::delayed);
  may_return = true;
  CHECK(stop());
  CHECK(item.attempts == 1);
  CHECK(item.error == how);
  CHECK(must(queue.counts()).delayed == 1);
}

TEST_CASE_METHOD(Worker, "a stop lets an item finish, or releases it after the stop timeout") {
  const bool finishes = GENERATE(true, false);
  must(queue.push_batch({{"first"}, {"second"}}));
  std::atomic<int> begun = 0;
  std::atomic<bool> is_stopping = false, was_told = false;
  start(
      [&](const std::stop_token& stop, WorkItem&) -> Result<void> {
        ++begun;
        std::ignore = await(30s, [&] { return finishes ? is_stopping.load() : stop.stop_requested(); });
        was_told = stop.stop_requested();
        return {};
      },
      {.stop_timeout = finishes ? 60s : 100ms});
  REQUIRE(await(30s, [&] { return begun == 1; }));
  thread.request_stop();
  is_stopping = true;
  CHECK(stop());
  CHECK(begun == 1);
  CHECK(was_told == !finishes);
  REQUIRE(await(30s, [&] { return must(queue.counts()).ready == (finishes ? 1U : 2U); }));
  CHECK(must(queue.take()).attempt() == 1);
}

TEST_CASE_METHOD(Worker, "a worker refuses options that cannot work") {
  const auto handler = [](const std::stop_token&, WorkItem&) { return Result<void>(); };
  CHECK(code_of(queue.run({})) == name_of(Errc::invalid_argument));
  CHECK(code_of(queue.run(handler, {.concurrency = 0})) == name_of(Errc::invalid_argument));
  CHECK(code_of(queue.run(handler, {.retry_delay = 25h})) == name_of(Errc::invalid_argument));
}

TEST_CASE_METHOD(Worker, "a repeated acknowledgement succeeds if the first took effect") {
  must(queue.push("x"));
  WorkItem item = must(queue.take());
  const std::vector<Op> result{PutOp{"result", "done"}};
  with_late_response(members, [&] { return item.acknowledge(result, {200ms}); });
  REQUIRE(await(30s, [&] { return members.count("result") == 1; }));
  SECTION("at once") {}
  SECTION("after the client has seen the claim go") {
    REQUIRE(await(30s, [&] { return !item.is_held(); }));
  }
  SECTION("after the id was used again") { must(queue.push("y", {.id = item.id()})); }
  CHECK(code_of(item.acknowledge(result, {30s})) == "ok");
  CHECK(must(members.client.get("result")).kv.value().version == 1);
  CHECK(code_of(item.acknowledge(result)) == name_of(Errc::fenced));  // nothing is in doubt now
}

TEST_CASE_METHOD(Worker, "a repeated acknowledgement is fenced if the item went to another consumer, and unknown without history") {
  must(queue.push("x"));
  WorkItem item = must(queue.take());
  // The revocation is sent first, so the acknowledgement's guard fails.
  with_late_response(members, [&] {
    members.client.execute(Write{Write::LeaseRevoke{item.guard().lease}}, 30s, [](const Result<Reply>&) {});
    return item.acknowledge({}, {200ms});
  });
  Client other = members.another();
  WorkItem again = must(WorkQueue(other, "q").take({}, {30s}));
  std::string expected(name_of(Errc::fenced));
  SECTION("which still has it") {}
  SECTION("which has acknowledged it") { must(again.acknowledge()); }
  SECTION("and the history is compacted") {
    must(again.acknowledge());
    must(other.compact(must(other.put("later", "")).header.revision));
    expected = name_of(Errc::unknown_outcome);
  }
  CHECK(code_of(item.acknowledge({}, {30s})) == expected);
}

TEST_CASE_METHOD(Worker, "no repeat of a batch, of a detached acknowledgement or of a rejection denies what happened") {
  must(queue.push_batch(std::vector<NewItem>(3, {"x"})));
  std::vector<WorkItem> items = must(queue.take_batch(3));
  REQUIRE(items.size() == 3);
  SECTION("a batch") {
    with_late_response(members, [&] { return queue.acknowledge_batch(items, {200ms}); });
    CHECK(must(queue.acknowledge_batch(items)).empty());
    CHECK(must(queue.counts()).taken == 0);
  }
  SECTION("a detached item") {
    const Guard guard = must(items[0].detach(1h));
    with_late_response(members, [&] { return queue.acknowledge(guard, {200ms}); });
    CHECK(code_of(queue.acknowledge(guard, {30s})) == "ok");
    const Guard released = must(items[1].detach(1h));
    must(queue.release(released));
    CHECK(code_of(queue.acknowledge(released)) == name_of(Errc::fenced));
  }
  SECTION("a detached item that is given back") {
    const std::chrono::milliseconds delay = GENERATE(0ms, 3'600'000ms);
    const Guard guard = must(items[0].detach(1h));
    must(queue.reject(guard, "no", delay));
    CHECK(code_of(queue.reject(guard, "no", delay)) == "ok");
    const Guard released = must(items[1].detach(1h));
    must(queue.release(released));
    WorkItem again = must(queue.take());
    CHECK(code_of(queue.release(released)) == "ok");
    CHECK(code_of(again.acknowledge()) == "ok");  // the repeat has left the next consumer's claim alone
    must(members.client.compact(must(members.client.put("later", "")).header.revision));
    CHECK(code_of(queue.release(released)) == name_of(Errc::unknown_outcome));
  }
  SECTION("a detached item that was not given back") {
    const Guard acknowledged = must(items[0].detach(1h));
    must(queue.acknowledge(acknowledged));
    CHECK(code_of(queue.reject(acknowledged)) == name_of(Errc::fenced));
    const Guard expired = must(items[1].detach(1h));
    must(members.cluster.expire_lease(expired.lease));
    CHECK(code_of(queue.reject(expired)) == name_of(Errc::fenced));
    must(must(queue.take({}, {30s})).acknowledge());
    CHECK(code_of(queue.release(expired)) == name_of(Errc::fenced));
    CHECK(code_of(queue.acknowledge(expired)) == name_of(Errc::fenced));
  }
  SECTION("a rejection") {
    with_late_response(members, [&] { return items[0].reject("no", {}, {200ms}); });
    CHECK(code_of(items[0].reject("no")) == name_of(Errc::unknown_outcome));
    CHECK(await(30s, [&] { return must(queue.counts()).ready == 1; }));
  }
}

}  // namespace conclave::test
