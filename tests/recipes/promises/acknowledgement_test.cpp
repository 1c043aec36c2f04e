#include <atomic>
#include <thread>

#include "conclave/recipes/work_queue.hpp"
#include "members.hpp"

/// An item leaves its queue only together with its writes.
namespace conclave::test {

using namespace recipes;

namespace {

struct Payments : Members {
  Payments() { must(queue.push("5", {.id = "first"})); }

  std::string value_of(const std::string& key) {
    const auto found = must(client.range({.keys = Keys::one(key)}));
    return found.kvs.empty() ? "missing" : found.kvs[0].value;
  }
  /// Runs the worker loop for one call of `handler`.
  void work_once(const WorkQueue::Handler& handler, WorkerOptions options = {}) {
    std::stop_source stop;
    options.stop = stop.get_token();
    const auto once = [&](std::stop_token token, WorkItem& item) {
      Result<void> handled = handler(std::move(token), item);
      stop.request_stop();
      return handled;
    };
    must(queue.run(once, options));
  }

  WorkQueue queue{client, "payments"};
};

Txn put_if_missing(const std::string& key) { return Txn().when(Compare::missing(key)).then(PutOp{key, "1"}); }

}  // namespace

TEST_CASE_METHOD(Payments, "a condition covers the whole acknowledgement, and the item stays held") {
  must(client.put("total", "0"));
  WorkItem item = must(queue.take());
  Txn conditional = put_if_missing("total");
  if (GENERATE(false, true)) conditional.otherwise(RangeOp{.keys = Keys::one("total")});
  CHECK(code_of(item.acknowledge({conditional, PutOp{"receipt", "1"}, must(push_op("next", "step"))})) == "condition failed");
  CHECK(code_of(item.acknowledge()) == "condition failed");
  CHECK(code_of(queue.acknowledge_batch(std::vector{&item})) == "condition failed");
  CHECK(code_of(item.detach(10s)) == "invalid argument");
  CHECK(item.is_held());
  CHECK(value_of("receipt") == "missing");
  CHECK(must(WorkQueue(client, "next").counts()).ready == 0);

  SECTION("a retry brings new writes") {
    must(item.acknowledge({Txn().when(Compare::value_is("total", "0")).then(PutOp{"total", "5"})}));
    CHECK(value_of("total") == "5");
    CHECK(value_of("receipt") == "missing");
    CHECK(count("/conclave/queue/payments//item/") == 0);
  }
  SECTION("a later call without writes uses those that were given") {
    must(client.erase(Keys::one("total")));
    must(item.acknowledge());
    CHECK(value_of("receipt") == "1");
  }
  SECTION("the item can be rejected") {
    must(item.reject());
    CHECK(must(queue.counts()).ready == 1);
  }
}

TEST_CASE_METHOD(Payments, "a transaction with writes for both cases is a choice, not a condition") {
  must(client.put("total", "0"));
  must(must(queue.take()).acknowledge({put_if_missing("total").otherwise(PutOp{"seen", "1"})}));
  CHECK(value_of("seen") == "1");
}

TEST_CASE_METHOD(Payments, "the worker loop does not acknowledge without writes that were refused") {
  work_once([](const std::stop_token&, WorkItem& item) {
    CHECK(code_of(item.acknowledge({PutOp{"result", std::string(1'600'000, 'x')}})) == "too large");
    return Result<void>();
  });
  CHECK(must(queue.counts()).delayed == 1);
}

TEST_CASE_METHOD(Payments, "an acknowledgement and a commit push items, and tell which ids the queue had") {
  WorkQueue next(client, "next");
  const Op known = must(push_op("next", "old", {.id = "known"}));
  for (const bool is_new : {true, false})
    CHECK(std::get<TxnResult>(must(client.txn(Txn().then(known))).results.at(0).body).succeeded == is_new);
  WorkItem item = must(queue.take());
  CHECK(code_of(item.acknowledge({known, known})) == "invalid argument");
  CHECK(code_of(item.acknowledge({must(push_op("payments", "again", {.id = item.id()}))})) == "invalid argument");
  must(item.acknowledge({must(push_op("next", "dropped", {.id = "known"})), must(push_op("next", "urgent", {.priority = 9}))}));
  REQUIRE(item.pushes().size() == 2);
  CHECK(item.pushes()[0].id == "known");
  CHECK_FALSE(item.pushes()[0].is_new);
  CHECK(item.pushes()[1].is_new);
  const std::vector<WorkItem> pushed = must(next.take_batch(10));
  REQUIRE(pushed.size() == 2);
  CHECK(pushed[0].body() == "urgent");
  CHECK(pushed[1].body() == "old");
  CHECK(code_of(push_op("next", "late", {.delay = 5s})) == "invalid argument");
  CHECK(code_of(push_op("", "nowhere")) == "invalid argument");
}

TEST_CASE_METHOD(Payments, "extend takes the place of the worker loop's limit") {
  const bool extends = GENERATE(true, false);
  const auto handler = [extends](const std::stop_token&, WorkItem& item) {
    if (extends) item.extend(60s);
    static_cast<void>(item.wait_lost({.timeout = 1500ms}));
    return Result<void>();
  };
  work_once(handler, {.item_timeout = 500ms});
  CHECK(await(20s, [&] { return must(queue.counts()).delayed == (extends ? 0 : 1); }));
  CHECK(count("/conclave/queue/payments//item/") == (extends ? 0 : 1));
}

TEST_CASE_METHOD(Payments, "a backlog that has filled a quota is worked off, and pushes stay refused until then") {
  const AccessQuota quota =
      GENERATE(AccessQuota{.prefix = "/conclave/", .bytes = 20'000}, AccessQuota{.prefix = "/conclave/", .keys = 100});
  must(client.access_change({AccessChange::QuotaSet{quota}}));
  int pushed = 1;
  for (const std::size_t bytes : {100U, 0U})
    while (pushed < 1000 && queue.push(std::string(bytes, 'x'))) ++pushed;
  REQUIRE(code_of(queue.push("")) == "no space");
  static_cast<void>(client.put("/conclave/last", ""));

  Client consumer = another();
  std::stop_source stop;
  std::atomic<int> done = 0;
  const auto handler = [&](const std::stop_token&, WorkItem& item) {
    Result<void> acknowledged = item.acknowledge({PutOp{"/conclave/total", std::to_string(done)}});
    if (acknowledged && ++done == pushed) stop.request_stop();
    return acknowledged;
  };
  must(WorkQueue(consumer, "payments").run(handler, {.stop = stop.get_token(), .concurrency = 4}));
  CHECK(done == pushed);
  CHECK(code_of(queue.push("again")) == "ok");
}

}  // namespace conclave::test
