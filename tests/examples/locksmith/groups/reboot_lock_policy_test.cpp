#include <future>

#include "cluster.hpp"
#include "conclave/locksmith/groups.hpp"
#include "conclave/recipes/reboot_lock.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::locksmith;
using namespace conclave::test;
using namespace std::chrono_literals;

namespace {

/// A daily window of two hours that opens at the time of day that UTC has after `delay`.
std::string window_after(std::chrono::hours delay) {
  const auto minute = std::chrono::floor<std::chrono::minutes>(std::chrono::system_clock::now().time_since_epoch() + delay) % 24h;
  return time_of_day_text(static_cast<std::uint32_t>(minute.count())) + " 2h";
}

struct ManagedGroup {
  recipes::RebootLock lock(const std::string& id, const std::string& boot = "1") {
    return {client, "web", {.machine = id, .boot = boot}};
  }
  Result<recipes::RebootSlot> acquire(const std::string& id) { return lock(id).acquire("kernel", {}, {.timeout = 60s}); }
  void check_refused(const std::string& id, const std::string& cause, Errc code = recipes::timed_out) {
    const auto slot = lock(id).acquire("kernel", {}, {.timeout = 0s});
    REQUIRE_FALSE(slot);
    INFO(slot.error().message());
    CHECK(slot.error().code == code);
    CHECK(slot.error().context.find(cause) != std::string::npos);
  }
  void set(const std::string& field, const std::string& value) { REQUIRE(group.set(field, value, "anna")); }
  bool await_waiters(std::size_t count) {
    return await(60s, [&] { return group.status().value().waiters.size() == count; });
  }

  Cluster cluster{1};
  Client client = cluster.client();
  Group group{client, "web"};
};

}  // namespace

TEST_CASE_METHOD(ManagedGroup, "RebootLock: the window counts in the group's zone, and no option turns it off") {
  set("windows", window_after(8h));
  check_refused("a", "the reboot window is closed");
  recipes::RebootLock disobedient(client, "web", {.machine = "b", .boot = "1", .obey_policy = false});
  CHECK(disobedient.acquire("kernel", {}, {.timeout = 60s}).error().code == Errc::invalid_argument);
  set("zone", "Asia/Tokyo");
  const auto slot = acquire("a");
  REQUIRE(slot);
  CHECK(client.put("guarded", "1", {}, {.guards = {slot->guard}}));

  set("zone", "UTC");
  const auto again = lock("a", "2").acquire("kernel", {}, {.timeout = 60s});
  REQUIRE(again);
  CHECK(again->token() == slot->token());
  CHECK(again->has_rebooted);
}

TEST_CASE_METHOD(ManagedGroup, "RebootLock: a waiter leaves the queue while the window is closed") {
  REQUIRE(acquire("a"));
  auto waiter = std::async(std::launch::async, [&] { return acquire("b"); });
  REQUIRE(await_waiters(1));
  set("windows", window_after(8h));
  REQUIRE(lock("a", "2").release());
  REQUIRE(await_waiters(0));
  CHECK(group.status()->slots.empty());
  set("windows", window_after(-1h));
  CHECK(waiter.get());
}

TEST_CASE_METHOD(ManagedGroup, "RebootLock: a pause, a freeze and the spacing hold a machine back") {
  set("spacing", "1h");
  REQUIRE(group.pause("anna", "release day"));
  check_refused("a", "paused by anna");
  REQUIRE(group.resume("anna"));

  Presence presence;
  presence.failing = "web fails";
  presence.regressed = true;
  REQUIRE(client.put("/conclave/reboot/web//known/bad", "{}"));
  REQUIRE(client.put("/conclave/reboot/web//alive/bad", to_json(presence)));
  check_refused("a", "web fails");
  REQUIRE(client.put("/conclave/reboot/web//alive/bad", to_json(Presence{})));

  REQUIRE(acquire("a"));
  CHECK_FALSE(lock("a").release());
  REQUIRE(lock("a", "2").release());
  CHECK(group.history()->back().deed == Deed::released);
  check_refused("b", "spacing");
}

TEST_CASE_METHOD(ManagedGroup, "RebootLock: a policy or a zone that cannot be read gives no slot") {
  Policy policy = with_field({}, "windows", window_after(-1h)).value();
  for (const char* const zone : {"Mars/Olympus", "Europe"}) {
    policy.zone = zone;
    REQUIRE(client.put("/conclave/reboot/web", to_json(policy)));
    check_refused("a", zone, Errc::invalid_argument);
  }
  REQUIRE(client.put("/conclave/reboot/web", R"({"slots": 1, "holidays": true})"));
  check_refused("a", "holidays", Errc::invalid_argument);
}

TEST_CASE_METHOD(ManagedGroup, "RebootLock: only a new group gets the slots of the options") {
  recipes::RebootLock first(client, "web", {.slots = 2, .machine = "a", .boot = "1", .obey_policy = true});
  REQUIRE(first.acquire("kernel", {}, {.timeout = 60s}));
  REQUIRE(acquire("b"));
  check_refused("c", "2 of 2 slots");
}
