#include <deque>
#include <iostream>
#include <map>
#include <thread>

#include "conclave/locksmith/groups.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/ports.hpp"
#include "fake_machine.hpp"
#include "raw_http.hpp"

using namespace conclave;
using namespace conclave::locksmith;
using namespace std::chrono_literals;

namespace {

/// Shorter than the intervals at which daemons read again anyway, so that a missed event fails the test.
constexpr milliseconds timeout = 45s;

using Settings = std::map<std::string, std::string>;
using Costs = std::map<std::string, double>;

struct Fleet {
  Fleet(std::size_t size, const Settings& settings) {
    REQUIRE(group.set("trial", "0s", "test"));
    for (const auto& [name, value] : settings) REQUIRE(group.set(name, value, "test"));
    for (std::size_t number = 0; number < size; ++number) machines.emplace_back(cluster, number);
    await_all([](const fleet::Shown& shown) { return shown.trouble.empty(); });
    REQUIRE(test::await(timeout, [&] {
      const GroupView view = group.status().value();
      return view.machines.size() == size && unhealthy_machines(view, 0) == 0;
    }));
  }

  void await_all(const std::function<bool(const fleet::Shown&)>& condition) {
    for (const FakeMachine& machine : machines) {
      const bool holds = test::await(timeout, [&] { return condition(machine.shown()); });
      const fleet::Shown shown = machine.shown();
      CAPTURE(name_of(shown.stage), shown.detail, shown.trouble);
      REQUIRE(holds);
    }
  }
  FakeMachine& await_drain() {
    auto found = machines.end();
    REQUIRE(test::await(timeout, [&] {
      found = std::ranges::find_if(machines, [](const FakeMachine& one) { return one.shown().stage == Stage::draining; });
      return found != machines.end();
    }));
    return *found;
  }
  [[nodiscard]] double sent_bytes() const {
    test::RawHttp http(metrics_port);
    const std::string page = http.ask(test::http_request("GET", "/metrics")).body;
    const std::string name = "\nconclave_sent_bytes_total ";
    REQUIRE(page.find(name) != std::string::npos);
    return std::stod(page.substr(page.find(name) + name.size()));
  }
  /// The bytes that the member sends meanwhile.
  [[nodiscard]] double cost_of(const std::function<void()>& work) const {
    const double before = sent_bytes();
    work();
    return sent_bytes() - before;
  }

  std::uint16_t metrics_port = test::free_port();
  test::Cluster cluster{1, {"--listen-metrics", "127.0.0.1:" + std::to_string(metrics_port)}};
  Client client = cluster.client();
  Group group{client};
  std::deque<FakeMachine> machines;
};

bool is_queued(const fleet::Shown& shown) {
  return shown.blocked_by == Cause::queue && !shown.trouble.empty() && shown.trouble.find("paused") == std::string::npos;
}

void await_cause(const FakeMachine& machine, Cause cause) {
  REQUIRE(test::await(timeout, [&] { return machine.shown().blocked_by == cause; }));
}

void reboot(FakeMachine& machine) {
  REQUIRE(test::await(timeout, [&] { return machine.finish_drain(); }));
  REQUIRE(test::await(timeout, [&] { return machine.wants_reboot(); }));
  machine.power_off();
  machine.boot();
  REQUIRE(test::await(timeout, [&] { return machine.shown().stage == Stage::idle; }));
}

Costs measure_rollout(std::size_t size, const Settings& settings) {
  Fleet fleet(size, settings);
  // All slots are taken by hand, so that each phase has a known number of grants.
  Claim holder;
  for (std::uint64_t slot = effective_slots(fleet.group.status().value()); slot > 0; --slot) {
    holder.machine = "holder-" + std::to_string(slot);
    REQUIRE(fleet.group.lock(holder).value().slot);
  }
  Costs costs;
  costs["all queue"] = fleet.cost_of([&] {
    for (std::size_t i = 0; i < size; ++i) fleet.machines[i].need_reboot(static_cast<std::int64_t>(i * 37 % 101));
    fleet.await_all(is_queued);
  });
  costs["pause and resume"] = fleet.cost_of([&] {
    REQUIRE(fleet.group.pause("test"));
    fleet.await_all([](const fleet::Shown& shown) { return shown.blocked_by == Cause::paused && shown.trouble.empty(); });
    REQUIRE(fleet.group.resume("test"));
    fleet.await_all(is_queued);
  });
  REQUIRE(fleet.group.evict(holder.machine, "test"));
  FakeMachine& first = fleet.await_drain();
  costs["one reboot"] = fleet.cost_of([&] {
    reboot(first);
    fleet.await_drain();
  });
  return costs;
}

}  // namespace

TEST_CASE("the bytes that a group costs grow in proportion to its size") {
  const Settings settings = GENERATE(Settings{}, Settings{{"order", "priority"}, {"unhealthy_max", "1"}, {"slots", "10%"}});
  const Costs small = measure_rollout(10, settings);
  const Costs large = measure_rollout(80, settings);
  for (const auto& [phase, bytes] : large) {
    CAPTURE(phase, settings.size());
    // Quadratic growth would make each machine cost eight times as much.
    CHECK(bytes / 80 < 3 * small.at(phase) / 10);
  }
}

TEST_CASE("a drain asks only five of the machines on probation for a report") {
  Fleet fleet(9, {});
  for (std::size_t i = 0; i < 8; ++i) {
    fleet.machines[i].need_reboot();
    reboot(fleet.await_drain());
  }
  const Revision before = fleet.group.status()->revision;
  fleet.machines.back().need_reboot();
  fleet.await_drain();
  const auto asked = fleet.client.range(recipes::core::rows_of("/conclave/reboot/default//ask/")).value();
  CHECK(std::ranges::count_if(asked.kvs, [&](const KeyValue& kv) { return kv.mod_revision > before; }) == 5);
}

TEST_CASE("a regression stops a drain, reaches every waiter, and lets the failing machine pass the queue") {
  Fleet fleet(5, {});
  FakeMachine& first = fleet.machines.front();
  first.need_reboot();
  reboot(fleet.await_drain());
  for (std::size_t i = 1; i < 5; ++i) fleet.machines[i].need_reboot();
  fleet.await_drain();
  first.set_failing(true);
  for (std::size_t i = 1; i < 5; ++i) await_cause(fleet.machines[i], Cause::frozen);
  REQUIRE(test::await(timeout, [&] { return fleet.group.status()->slots.empty(); }));

  first.power_off();
  REQUIRE(test::await(timeout, [&] {
    const GroupView view = fleet.group.status().value();
    return std::ranges::count_if(view.machines, &MachineView::is_healthy) == 4;
  }));
  CHECK(is_frozen(fleet.group.status().value(), 0));
  first.boot();

  REQUIRE(fleet.group.set_max(2, "test"));
  first.need_reboot();
  REQUIRE(&fleet.await_drain() == &first);
  CHECK(fleet.group.status()->slots.at(0).claim.regressed);
  first.set_failing(false);
  reboot(first);
  CHECK(&fleet.await_drain() != &first);
}

// The member competes with a thousand threads. On a small machine, give it a higher scheduling priority.
TEST_CASE("print the costs of a rollout to 100 and 1,000 machines", "[.measure]") {
  const auto size = GENERATE(as<std::size_t>{}, 100, 1000);
  Settings settings;
  using Setting = Settings::value_type;
  for (const Setting& added : {Setting{"slots", "1"}, {"order", "priority"}, {"unhealthy_max", "1"}, {"slots", "10%"}}) {
    settings[added.first] = added.second;
    std::cout << size << " machines, and " << added.first << "=" << added.second;
    for (const auto& [phase, bytes] : measure_rollout(size, settings)) std::cout << "; " << phase << " " << bytes / 1e6 << " MB";
    std::cout << std::endl;
  }
}

TEST_CASE("print the costs of 100 and 1,000 idle machines", "[.measure]") {
  const auto size = GENERATE(as<std::size_t>{}, 100, 1000);
  const Fleet idle(size, {});
  std::cout << size << " machines; an idle minute " << idle.cost_of([] { std::this_thread::sleep_for(60s); }) / 1e6 << " MB\n";
}
