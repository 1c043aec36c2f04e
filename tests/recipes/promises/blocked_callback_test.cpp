#include <atomic>
#include <mutex>
#include <semaphore>
#include <thread>

#include "conclave/client_loop.hpp"
#include "conclave/recipes/cached_view.hpp"
#include "conclave/recipes/election.hpp"
#include "conclave/recipes/mutex.hpp"
#include "conclave/recipes/own/run.hpp"
#include "conclave/recipes_core/waiting.hpp"
#include "members.hpp"

namespace conclave::test {

using namespace recipes;

namespace {

/// Keeps the client's thread in a callback until open() or its end.
class BlockedCallback {
 public:
  explicit BlockedCallback(Client& client) {
    client.execute(Ask{Ask::Status{}}, 30s, [gate = gate_](const Result<Reply>&) {
      gate->entered.release();
      gate->opened.acquire();
    });
    REQUIRE(gate_->entered.try_acquire_for(30s));
  }
  ~BlockedCallback() { open(); }
  BlockedCallback(const BlockedCallback&) = delete;
  BlockedCallback& operator=(const BlockedCallback&) = delete;
  void open() { gate_->opened.release(); }

 private:
  struct Gate {
    std::counting_semaphore<> entered{0}, opened{0};
  };
  std::shared_ptr<Gate> gate_ = std::make_shared<Gate>();
};

core::Task<Result<bool>> wait_for_key(core::HubPtr hub, core::Call call) {
  core::Waiting waiting(hub->store(), std::move(call));
  waiting.on_events({.keys = Keys::one("never")});
  Result<bool> changed = co_await waiting.wait();
  co_return changed;
}

}  // namespace

TEST_CASE("calls, timeouts and renewals go on while a callback is blocked, which is then reported") {
  Members members;
  std::promise<std::string> warning;
  Client client = members.another({.on_news = [&](const ConnectionEvent& event) {
    if (event.kind == ConnectionEvent::Kind::warning) warning.set_value(event.why);
  }});
  const Hold held = must(Mutex(client, "a", {.ttl = 2s}).lock());
  const Hold others = must(Mutex(members.client, "b").lock());
  BlockedCallback blocked(client);

  must(client.put("key", "value"));
  CHECK(must(client.get("key")).kv.value().value == "value");
  CHECK(code_of(Mutex(client, "b").lock({.timeout = 100ms})) == name_of(timed_out));
  must(must(Mutex(client, "c").lock()).release());
  CHECK(code_of(Mutex(members.client, "a").lock({.timeout = 5s})) == name_of(timed_out));  // for more than two TTLs
  CHECK(held.is_held());

  blocked.open();
  auto reported = warning.get_future();
  REQUIRE(reported.wait_for(30s) == std::future_status::ready);
  CHECK(reported.get().starts_with("a callback blocked for"));
}

TEST_CASE("a program's own recipe on the recipe loop times out while a callback is blocked") {
  Members members;
  const Base base(members.client.loop()->recipe_loop());
  const BlockedCallback blocked(members.client);
  const auto make = [hub = base.hub](core::Call call) { return wait_for_key(hub, std::move(call)); };
  const auto start = [&](std::function<void(Result<bool>)> done) { recipes::run<bool>(base.loop, {100ms}, make, std::move(done)); };
  CHECK(code_of(blocking<bool>(*base.loop, start)) == name_of(timed_out));
}

TEST_CASE("a leader whose mutex blocks a callback and a stop callback still learns of its loss") {
  Members members;
  std::mutex settings;
  CachedView view(members.client, "settings/", {.on_change = [&](const ViewStep&) { const std::lock_guard lock(settings); }});
  must(view.ready({30s}));
  const Hold hold = must(Mutex(members.client, "a", {.ttl = 1min}).lock());
  const std::stop_callback on_stop(hold.stop_token(), [&] { const std::lock_guard lock(settings); });
  std::stop_source done;
  bool was_stopped = false;
  const auto work = [&](const std::stop_token& stop, const Guard& guard) {
    const std::lock_guard lock(settings);
    must(members.client.put("settings/limit", "1"));
    must(members.cluster.expire_lease(hold.guard().lease));
    REQUIRE(await(30s, [&] { return !hold.is_held(); }));
    must(members.client.get("settings/limit"));
    must(members.cluster.expire_lease(guard.lease));
    was_stopped = await(30s, [&] { return stop.stop_requested(); });
    CHECK(code_of(view.sync({100ms})) == name_of(timed_out));
    done.request_stop();
  };
  CHECK(code_of(Election(members.client, "e").run(work, {.stop = done.get_token()})) == "ok");
  CHECK(was_stopped);
  must(view.sync({30s}));
  CHECK(view.get("settings/limit"));
}

TEST_CASE("a watch behind a blocked callback pauses, and then gets every revision once") {
  constexpr std::size_t count = 150;
  Members members;
  Client client = members.another();
  const Revision first = must(client.put("k", "")).header.revision;
  std::atomic<std::size_t> seen = 0;
  std::atomic<bool> is_in_order = true;
  const Watch watch = client.watch({.keys = Keys::one("k"), .from = first.next()}, [&](const WatchNotice& notice) {
    if (const auto* revision = std::get_if<WatchEvents>(&notice))
      is_in_order = is_in_order && revision->events.size() == 1 && revision->events[0].kv.value.size() == 500'000 + seen++;
  });
  const auto watches = [&] { return must(members.client.status()).watch_count; };
  REQUIRE(await(30s, [&] { return watches() == 1; }));
  BlockedCallback blocked(client);
  for (std::size_t number = 0; number < count; ++number) must(members.client.put("k", std::string(500'000 + number, 'v')));
  CHECK(await(30s, [&] { return watches() == 0; }));
  blocked.open();
  CHECK(await(30s, [&] { return seen == count; }));
  CHECK(is_in_order);
}

TEST_CASE("callbacks, posted work and timers keep one thread and never overlap, however slow they are") {
  constexpr int rounds = 40;
  Members members;
  std::atomic<int> inside = 0, ended = 0, faults = 0;
  std::thread::id thread;
  const auto check_thread = [&] {
    const std::thread::id before = std::exchange(thread, std::this_thread::get_id());
    if (inside != 1 || (before != std::thread::id() && before != thread)) ++faults;
  };
  const auto callback = [&] {
    ++inside;
    check_thread();
    // Every fourth lasts until the standby thread has had to serve a request.
    if (ended % 4 == 0 && members.client.submit(Ask{Ask::Status{}}).wait_for(30s) != std::future_status::ready) ++faults;
    --inside;
    ++ended;
  };
  const Revision first = must(members.client.put("k", "")).header.revision;
  const Watch watch = members.client.watch({.keys = Keys::one("k"), .from = first.next()}, [&](const WatchNotice& notice) {
    if (std::holds_alternative<WatchEvents>(notice)) callback();
  });
  const auto loop = members.client.loop();
  const auto quick = [&] {
    ++inside;
    check_thread();
    --inside;
    ++ended;
  };
  for (int round = 0; round < rounds; ++round) {
    members.client.execute(Write{PutOp{"k", "v"}}, 30s, [&](const Result<Reply>&) { callback(); });
    loop->post([&, round] {
      quick();
      loop->call_at(loop->now() + std::chrono::milliseconds(10 * round), quick);
    });
  }
  CHECK(await(60s, [&] { return ended == 4 * rounds; }));
  CHECK(faults == 0);
}

TEST_CASE("a view stands still during on_change, and ready() and sync() wait for it") {
  Members members;
  std::optional<CachedView> view;
  std::atomic<bool> is_made = false;
  std::atomic<int> steps = 0, ahead = 0;
  view.emplace(members.client, "v/", CachedViewOptions{.on_change = [&](const ViewStep& step) {
                 is_made.wait(false);
                 members.client.submit(Ask{Ask::Status{}}).wait();  // long enough for the standby thread
                 if (view->revision() != step.revision) ++ahead;
                 ++steps;
               }});
  is_made = true;
  is_made.notify_all();
  must(view->ready({30s}));
  CHECK(steps == 1);
  Client writer = members.another();
  for (int number = 0; number < 20; ++number) must(writer.put("v/key", "value"));
  must(view->sync({30s}));
  CHECK(steps == 21);
  CHECK(ahead == 0);
}

}  // namespace conclave::test
