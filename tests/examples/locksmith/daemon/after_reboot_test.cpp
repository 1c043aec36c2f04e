#include <fstream>

#include "bench.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::locksmith;
using namespace conclave::test;
using namespace std::chrono_literals;

/// Machines that come back from their reboot otherwise than they went.

TEST_CASE("a machine whose need outlives its reboot reboots once, says so, and tries again only when somebody wishes it") {
  Bench bench;
  FakeMachine machine = bench.machine("m", {"--need-command", "true"});
  machine.start();
  REQUIRE(await(20s, [&] { return machine.reboot_if_asked(); }));
  REQUIRE(await(20s, [&] {
    const auto view = bench.group.status();
    const MachineView* const seen = view ? machine_of(*view, "m") : nullptr;
    return seen != nullptr && seen->presence && seen->presence->needs_person &&
           seen->presence->detail.starts_with("'true' says so, even after a reboot; remove the cause");
  }));
  CHECK(machine.read("state.json").find("\"needs_person\": true") != std::string::npos);
  CHECK(machines_that_need_a_person(*bench.group.status()) == 1);
  machine.kill();  // the next daemon knows it, too
  machine.start();
  REQUIRE(await(20s, [&] { return machine.stage() == "waiting"; }));
  CHECK_FALSE(bench.has_slot("m"));
  CHECK_FALSE(machine.asked_to_reboot());
  REQUIRE(bench.group.need_reboot("m", "once more", "test"));
  REQUIRE(await(20s, [&] { return machine.reboot_if_asked(); }));
  CHECK(await(20s, [&] { return machine.stage() == "waiting" && !bench.has_slot("m"); }));
}

TEST_CASE("a command gets the variables that the environment file exports") {
  Bench bench;
  FakeMachine machine = bench.machine("m");
  const std::string file = machine.directory() / "default";
  std::ofstream(file) << "export HOOK_SETTING=/from/the/file\n";
  machine.set_flags({"--environment-file", file, "--need-command", "test \"$HOOK_SETTING\" = /from/the/file"});
  machine.start();
  CHECK(await(20s, [&] { return machine.asked_to_reboot(); }));
}

TEST_CASE("a slot goes back where it was taken, though its machine has another group or another id by then") {
  Bench bench;
  FakeMachine machine = bench.machine("m");
  FakeMachine next = bench.machine("next");
  machine.touch("reboot-required");
  machine.start();
  REQUIRE(await(20s, [&] { return machine.asked_to_reboot(); }));
  next.touch("reboot-required");
  next.start();
  REQUIRE(await(20s, [&] { return bench.waits("next"); }));
  machine.go_down();
  SECTION("another group") { machine.set_flags({"--group", "other"}); }
  SECTION("another id") { std::ofstream(machine.directory() / "machine-id") << "m-renamed\n"; }
  machine.touch("unwell");
  machine.come_back();
  REQUIRE(await(20s, [&] { return machine.stage() == "checking"; }));
  CHECK(bench.has_slot("m"));
  machine.remove("unwell");
  REQUIRE(await(20s, [&] { return next.reboot_if_asked(); }));
  CHECK_FALSE(bench.has_slot("m"));
  const auto forgotten = [&] {
    const auto view = bench.group.status();
    return view && machine_of(*view, "m") == nullptr;
  };
  CHECK(await(20s, forgotten));
}

TEST_CASE("a machine that changed its group leaves the former one together with its slot") {
  Bench bench;
  FakeMachine machine = bench.machine("m", {"--presence-ttl", "5m"});  // its old presence outlasts the reboot
  machine.touch("reboot-required");
  machine.start();
  REQUIRE(await(20s, [&] { return machine.asked_to_reboot(); }));
  machine.go_down();
  machine.set_flags({"--group", "other"});
  machine.come_back();
  REQUIRE(await(20s, [&] { return !bench.has_slot("m"); }));
  machine.kill();
  CHECK(bench.group.status().value().machines.empty());
  CHECK(bench.group.history(1).value().at(0).deed == Deed::forgot);
}

TEST_CASE("a machine that moved and stays unhealthy says that its fix needs a reboot by hand") {
  Bench bench;
  FakeMachine machine = bench.machine("m");
  machine.touch("reboot-required");
  machine.start();
  REQUIRE(await(20s, [&] { return machine.asked_to_reboot(); }));
  machine.go_down();
  std::ofstream(machine.directory() / "machine-id") << "m-renamed\n";
  machine.touch("unwell");
  machine.come_back();
  REQUIRE(bench.group.need_reboot("m-renamed", "a fix", "test"));
  REQUIRE(await(20s, [&] { return machine.read("state.json").find("reboot the machine by hand") != std::string::npos; }));
  machine.go_down();
  machine.remove("unwell");
  machine.come_back();
  CHECK(await(20s, [&] { return !bench.has_slot("m") && bench.group.status().value().wishes.empty(); }));
}

TEST_CASE("a machine that changed its id leaves the former id to another machine that uses it") {
  Bench bench;
  FakeMachine machine = bench.machine("m");
  machine.touch("reboot-required");
  machine.start();
  REQUIRE(await(20s, [&] { return machine.asked_to_reboot(); }));
  machine.go_down();
  FakeMachine clone(bench.cluster, bench.cluster.directory() / "elsewhere", "m", {"--host", "clone", "--presence-ttl", "5m"});
  clone.set_boot(9);
  clone.start();
  const auto is_clone_present = [&] {
    const auto view = bench.group.status();
    const MachineView* const seen = view ? machine_of(*view, "m") : nullptr;
    return seen != nullptr && seen->presence && seen->presence->host == "clone";
  };
  REQUIRE(await(20s, is_clone_present));
  clone.kill();  // or it would register again
  std::ofstream(machine.directory() / "machine-id") << "m-renamed\n";
  machine.come_back();
  REQUIRE(await(20s, [&] { return !bench.has_slot("m"); }));
  CHECK(is_clone_present());
}

TEST_CASE("a machine that moved and has lost its journal leaves the slot alone, and says where it is") {
  Bench bench;
  FakeMachine machine = bench.machine("m");
  machine.touch("reboot-required");
  machine.start();
  REQUIRE(await(20s, [&] { return machine.asked_to_reboot(); }));
  machine.go_down();
  std::filesystem::remove_all(machine.directory() / "state");
  machine.set_flags({"--group", "other"});
  machine.come_back();
  REQUIRE(
      await(20s, [&] { return machine.read("state.json").find("locksmithctl -group web evict m --force") != std::string::npos; }));
  CHECK(bench.has_slot("m"));
}
