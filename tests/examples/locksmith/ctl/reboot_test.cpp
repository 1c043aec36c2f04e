#include <fstream>

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "fake_logind.hpp"
#include "fixture.hpp"

using namespace conclave::locksmith::test;

namespace {

Ran as(const char* user, const Desk& desk, const std::vector<std::string>& words, const std::string& variable = "LOCKSMITH=test") {
  std::vector<std::string> command{"/usr/bin/env", variable};
  for (const std::string& word : desk.command(words)) {
    command.push_back(command.size() == 2 ? conclave::test::program("locksmithctl_as") : word);
    if (command.size() == 3) command.emplace_back(user);
  }
  return conclave::test::run(command);
}

}  // namespace

TEST_CASE("a reboot takes a slot and keeps it; the command knows what it is for") {
  const Desk desk("rebooting");
  const auto file = cluster().directory() / "rebooted";
  const Ran ran = as("root", desk,
                     {"reboot", "-reason", "kernel", "-reboot-command",
                      "echo $LOCKSMITH_GROUP $LOCKSMITH_MACHINE $LOCKSMITH_BOOT $LOCKSMITH_REASON >" + file.string()});
  INFO(ran.err);
  CHECK(ran.code == 0);
  CHECK(has(ran.out, "own is rebooting"));
  CHECK(conclave::test::run({"/bin/cat", file.string()}).out == "rebooting own boot-1 kernel\n");
  const Json status = desk.status();
  REQUIRE(status["held"] == 1);
  CHECK(status["holders"][0]["boot"] == "boot-1");
  CHECK(status["holders"][0]["reason"] == "kernel");
}

TEST_CASE("a slot that was taken for a reboot that fails is given back; one that was there before stays") {
  const Desk desk("failing");
  const Ran ran = as("root", desk, {"reboot", "-reboot-command", "exit 7"});
  CHECK(ran.code == 1);
  CHECK(has(ran.err, "the slot was released: 'exit 7' exited with code 7"));
  CHECK(desk.holders().empty());
  CHECK(desk.json({"history"})["history"].back()["event"] == "unlocked");
  CHECK(desk.run({"lock"}).code == 0);
  const Ran again = as("root", desk, {"reboot", "-reboot-command", "false"});
  CHECK(again.code == 1);
  CHECK(has(again.err, "keeps the slot"));
  CHECK(desk.holders() == std::vector<std::string>{"own"});
}

TEST_CASE("without a daemon, a locked machine reboots with the operator's slot, which a refusal leaves alone") {
  const conclave::test::ScratchDir scratch;
  const conclave::test::PrivateBus bus(scratch.path());
  const Desk desk("locked-alone");
  const std::vector<std::string> words{"reboot", "-reboot-command", "touch " + (scratch.path() / "rebooted").string()};
  const Json locked = desk.json({"lock", "--reason", "disk swap"})["holder"];
  CHECK(desk.run({"pause"}).code == 0);
  CHECK(as("root", desk, words, bus.variable()).code == 3);
  CHECK_FALSE(std::filesystem::exists(scratch.path() / "rebooted"));
  CHECK(desk.status()["holders"].at(0)["reason"] == "disk swap");
  CHECK(desk.run({"resume"}).code == 0);
  CHECK(as("root", desk, words, bus.variable()).code == 0);
  CHECK(std::filesystem::exists(scratch.path() / "rebooted"));
  CHECK(desk.status()["holders"].at(0)["token"] == locked["token"]);
}

TEST_CASE("a machine that gets no slot does not reboot") {
  const Desk desk("no-slot");
  CHECK(desk.run({"lock", "other"}).code == 0);
  const auto file = cluster().directory() / "must-not-be";
  const Ran ran = as("root", desk, {"reboot", "-reboot-command", "touch " + file.string()});
  CHECK(ran.code == 3);
  CHECK(has(ran.err, "by other"));
  CHECK(as("root", desk, {"reboot", "-wait", "300ms", "-reboot-command", "touch " + file.string()}).code == 3);
  CHECK_FALSE(std::filesystem::exists(file));
}

TEST_CASE("only the superuser reboots, and nobody else gets so far as to take a slot") {
  const Desk desk("nobody");
  const auto before = revision();
  const Ran ran = as("nobody", desk, {"reboot", "-reboot-command", "true"});
  CHECK(ran.code == 1);
  CHECK(has(ran.err, "only the superuser"));
  CHECK(revision() == before);
}

TEST_CASE("without a command systemd-logind is asked, and the slot goes by its answer") {
  const conclave::test::ScratchDir scratch;
  const conclave::test::PrivateBus bus(scratch.path());
  conclave::test::FakeLogind logind(bus);
  const Desk desk("logind");
  SECTION("accepted") {
    const Ran ran = as("root", desk, {"reboot"}, bus.variable());
    INFO(ran.err);
    CHECK(ran.code == 0);
    CHECK(logind.reboots() == std::vector<bool>{false});
    CHECK(desk.holders() == std::vector<std::string>{"own"});
  }
  SECTION("refused") {
    conclave::test::Behaviour denied;
    denied.refusal = "Permission denied";
    logind.set(denied);
    const Ran ran = as("root", desk, {"reboot"}, bus.variable());
    CHECK(ran.code == 1);
    CHECK(has(ran.err, "the slot was released: systemd-logind: Permission denied"));
    CHECK(desk.holders().empty());
  }
  SECTION("blocked") {
    conclave::test::Behaviour blocked;
    blocked.inhibitors = {{"shutdown", "apt", "packages", "block"}};
    logind.set(blocked);
    const Ran ran = as("root", desk, {"reboot"}, bus.variable());
    CHECK(ran.code == 1);
    CHECK(has(ran.err, "'apt' (process 4711) blocks shutdowns: packages"));
    CHECK(logind.reboots().empty());
  }
  SECTION("refused, because the machine goes down already") {
    conclave::test::Behaviour under_way;
    under_way.refusal = "There's already a shutdown or sleep operation in progress";
    under_way.refusal_name = "org.freedesktop.login1.OperationInProgress";
    under_way.shuts_down = true;
    logind.set(under_way);
    CHECK(as("root", desk, {"reboot"}, bus.variable()).code == 0);
    CHECK(as("root", desk, {"reboot", "-reboot-command", "false"}, bus.variable()).code == 0);
    CHECK(desk.holders() == std::vector<std::string>{"own"});
  }
  SECTION("perhaps") {
    conclave::test::Behaviour lost;
    lost.refusal = "it died";
    lost.refusal_name = "org.freedesktop.DBus.Error.NoReply";
    logind.set(lost);
    const Ran ran = as("root", desk, {"reboot"}, bus.variable());
    CHECK(ran.code == 1);
    CHECK(has(ran.err, "the outcome of the reboot request is unknown, so the machine keeps the slot"));
    CHECK(desk.holders() == std::vector<std::string>{"own"});
  }
  CHECK(desk.run({"unlock"}).code == 0);
}

TEST_CASE("without an active daemon, a service that cannot spare the machine still prevents its reboot") {
  const conclave::test::ScratchDir scratch;
  const auto steps = scratch.path() / "steps";
  const auto rebooted = scratch.path() / "rebooted";
  const auto spare = scratch.path() / "spare";
  std::filesystem::create_directory(steps);
  std::ofstream(steps / "20-web") << "#!/bin/sh\n# locksmithd: monitor\ntest -e " << spare << " && exit\necho web needs it\nexit 75\n";
  std::filesystem::permissions(steps / "20-web", std::filesystem::perms::owner_all);
  std::ofstream(scratch.path() / "settings") << "LOCKSMITHD_STEPS_DIR=" << steps.string() << "\n";
  const Desk desk("minimum");
  const std::vector<std::string> words{"--environment-file", scratch.path() / "settings", "reboot", "-reboot-command",
                                       "touch " + rebooted.string()};
  const Ran refused = as("root", desk, words);
  CHECK(refused.code == 3);
  CHECK(has(refused.err, "web needs it"));
  CHECK(desk.holders().empty());
  CHECK_FALSE(std::filesystem::exists(rebooted));
  std::ofstream(spare) << "yes";
  CHECK(as("root", desk, words).code == 0);
  CHECK(std::filesystem::exists(rebooted));
}
