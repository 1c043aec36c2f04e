#include <set>

#include "conclave/recipes/work_queue.hpp"
#include "members.hpp"

namespace conclave::test {

using namespace recipes;

TEST_CASE("a take that times out while its claim is under way uses no attempt, even if its client closes at once") {
  Members members;
  WorkQueue queue(members.client, "a");
  must(queue.push_batch({{"first"}, {"second", {.attempts_max = 1}}}));
  std::optional<Client> client = members.another();
  {
    WorkQueue consumer(*client, "a", {.ttl = 1h});
    must(must(consumer.take()).acknowledge());  // it knows of the second item now, so its next request is the claim
    must(members.cluster.pause(0));
    CHECK(code_of(consumer.take({}, {200ms})) != "ok");
    must(members.cluster.resume(0));
  }
  client.reset();
  const WorkItem item = must(queue.take({}, {20s}));
  CHECK(item.body() == "second");
  CHECK(item.attempt() == 1);
}

TEST_CASE("a client that closes while it takes or releases a large batch uses no attempt") {
  constexpr std::size_t count = 3000;
  Members members;
  WorkQueue queue(members.client, "a");
  must(queue.push_batch(std::vector<NewItem>(count, {"x", {.attempts_max = 1}}), {120s}));
  {
    Client client = members.another();
    WorkQueue consumer(client, "a", {.ttl = 1h});
    if (GENERATE(false, true)) {
      for (WorkItem& item : must(consumer.take_batch(count))) item.release([](const Result<void>&) {});
    } else {
      consumer.take_batch(count, {}, [](Result<std::vector<WorkItem>> items) {
        if (items) give_back_unseen(*items);
      });
      REQUIRE(await(30s, [&] { return must(queue.counts()).ready < count - 600 || client.stats().requests > 50; }));
    }
  }
  CHECK(must(queue.counts()).ready == count);
}

TEST_CASE("items on their last attempt do not hide one that is due from a try") {
  Members members;
  WorkQueue queue(members.client, "a");
  must(queue.push_batch(std::vector<NewItem>(3000, {"doomed", {.attempts_max = 1}}), {120s}));
  {
    Client client = members.another();
    const std::vector<WorkItem> items = must(WorkQueue(client, "a", {.ttl = 1h}).take_batch(3000));
    must(members.cluster.expire_lease(items.front().guard().lease));
  }
  must(queue.push("living", {.delay = 2s}));
  REQUIRE(await(20s, [&] { return must(queue.counts()).delayed == 0; }));
  CHECK(must(queue.counts()).returning > 2500);
  const auto item = must(queue.try_take({}, {60s}));
  CHECK(item.body() == "living");
}

TEST_CASE("a batch with an item that is too large pushes nothing") {
  Members members;
  WorkQueue queue(members.client, "a");
  CHECK(code_of(queue.push_batch({{"small"}, {std::string(2'000'000, 'x')}})) == "too large");
  CHECK(must(queue.counts()).ready == 0);
}

TEST_CASE("a released item comes back at its place with its attempts as they were") {
  Members members;
  WorkQueue queue(members.client, "a");
  must(queue.push_batch({{"first", {.attempts_max = 1}}, {"second"}}));
  must(must(queue.take()).release());
  must(queue.release(must(must(queue.take()).detach(60s))));
  const WorkItem item = must(queue.take());
  CHECK(item.body() == "first");
  CHECK(item.attempt() == 1);
}

TEST_CASE("a consumer that tries once gets an item that is due, before less urgent ones") {
  Members members;
  WorkQueue queue(members.client, "a");
  must(queue.push("due", {.priority = 9, .delay = 2s}));
  if (GENERATE(false, true)) must(queue.push("backlog"));
  REQUIRE(await(20s, [&] { return must(queue.counts()).returning == 1; }));
  Client once = members.another();
  const auto item = must(WorkQueue(once, "a").try_take());
  CHECK(item.body() == "due");
}

TEST_CASE("dead consumers at the head of the line hold up neither ready nor delayed items") {
  Members members;
  const LeaseId dead = must(members.client.lease_grant(1h)).id;
  for (const char* const key : {"line/1", "line/2", "line/3", "sweep/1"})
    must(members.client.put(std::string("/conclave/queue/a//") + key, "{}", {.lease = dead}));
  WorkQueue queue(members.client, "a");
  Later<WorkItem> item;
  queue.take({}, item.callback());
  REQUIRE(await(20s, [&] { return members.count("/conclave/queue/a//line/") == 4; }));
  must(queue.push("work", {.delay = GENERATE(0s, 2s)}));
  CHECK(must(item.get()).body() == "work");
}

TEST_CASE("batches keep order and identity across writes, with bodies of any size") {
  Members members;
  WorkQueue queue(members.client, "a", {.ttl = 1h});
  must(queue.push("there before", {.id = "70"}));
  std::vector<NewItem> items;
  for (int i = 0; i < 200; ++i)
    items.push_back({std::string(i < 10 ? 1'000'000 : 10, 'x') + std::to_string(i), {std::to_string(i)}});
  items.push_back({"twice", {"5"}});
  const std::vector<Pushed> pushed = must(queue.push_batch(items));
  REQUIRE(pushed.size() == 201);
  for (std::size_t i = 0; i < pushed.size(); ++i) CHECK(pushed[i].is_new == (i != 70 && i != 200));

  std::vector<WorkItem> taken = must(queue.take_batch(150));
  REQUIRE(taken.size() == 150);
  CHECK(taken[0].body() == "there before");
  for (std::size_t i = 1; i < taken.size(); ++i) CHECK((taken[i].body() == items[i <= 70 ? i - 1 : i].body));
  must(members.client.erase(Keys::one(taken[100].guard().key)));
  CHECK(must(queue.acknowledge_batch(taken)) == std::vector<std::string>{"100"});
  CHECK(await(20s, [&] { return must(queue.counts()).ready == 51; }));
  const std::vector<WorkItem> lost = must(queue.take_batch(1000));
  CHECK(lost.size() == 1);  // an item whose taker lost it comes alone
  CHECK(must(queue.take_batch(1000)).size() == 50);
  CHECK(code_of(queue.take_batch(0)) == "invalid argument");
}

TEST_CASE("a purge deletes the waiting or the dead items, and leaves those that are taken") {
  Members members;
  WorkQueue queue(members.client, "a");
  must(queue.push("dies", {.attempts_max = 1}));
  must(must(queue.take()).reject());
  std::vector<NewItem> items(100, NewItem{"ready"});
  items.resize(170, {"delayed", {.delay = 1h}});
  const std::size_t leases = must(members.client.lease_list()).leases.size();
  must(queue.push_batch(items));
  CHECK(must(members.client.lease_list()).leases.size() == leases + 1);
  WorkItem taken = must(queue.take());
  CHECK(must(queue.purge()) == 169);
  must(taken.acknowledge());
  CHECK(must(queue.purge(Purge::dead)) == 1);
  CHECK(members.count("/conclave/queue/a//") == members.count("/conclave/queue/a//sweep/"));
}

}  // namespace conclave::test
