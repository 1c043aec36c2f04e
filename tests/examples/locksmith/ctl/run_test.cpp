#include <csignal>
#include <fstream>

#include "conclave/test/catch.hpp"
#include "live_group.hpp"

using namespace conclave::locksmith::test;
using conclave::locksmith::actions_version;

TEST_CASE("run refuses bad input, and writes nothing") {
  const Desk desk("run-input");
  add_daemon(desk, "a", "idle", {.version = actions_version});
  const auto before = revision();
  for (const auto& [cause, words] : std::vector<std::pair<std::string, std::vector<std::string>>>{
           {"ACTION", {"run"}},
           {"or use --all", {"run", "deploy"}},
           {"excludes", {"run", "deploy", "a", "--all"}},
           {"'typo'", {"run", "deploy", "a", "typo"}},
           {"machine id must be", {"run", "deploy", ""}},
           {"no path", {"run", "../deploy", "a"}},
           {"no path", {"run", "/bin/true", "a"}},
           {"--arg: the value is empty", {"run", "deploy", "a", "--arg", ""}},
           {"--arg: the value is empty", {"run", "deploy", "--arg=", "a"}},
           {"missing before --wait", {"run", "deploy", "a", "--arg", "--wait"}},
           {"--service: the value is empty", {"run", "deploy", "a", "--service", ""}},
           {"--arg", {"run", "deploy", "a", "--arg", "1", "--arg", "2"}},
           {"--service", {"run", "deploy", "a", "--service", "web", "--service", "db"}},
           {"valid text", {"run", "deploy", "a", "--arg", "\xff"}},
           {"no machines", {"-group", "run-typo", "run", "deploy", "--all"}},
           {"--all or --run", {"cancel"}},
           {"excludes", {"cancel", "--run", "--all"}},
           {"no group", {"-group", "run-typo", "cancel", "--run"}},
           {"no group", {"-group", "run-typo", "cancel", "--all"}}}) {
    const Ran ran = desk.run(words);
    CAPTURE(words, ran.err);
    CHECK(ran.code == 2);
    CHECK(has(ran.err, cause));
  }
  CHECK(revision() == before);
}

TEST_CASE("run --all is refused for each machine that cannot take it, and the others can be named") {
  const Desk desk("run-unfit");
  add_daemon(desk, "fit", "idle", {.version = actions_version});
  add_daemon(desk, "legacy", "idle");
  for (const char digit : std::string("123456")) add_daemon(desk, std::string("gone") + digit, "");
  const Ran refused = desk.run({"run", "deploy", "--all"});
  CHECK(refused.code == 3);
  CHECK(has(refused.err, "legacy cannot take the run: its daemon is older, and has no actions; upgrade it"));
  CHECK(has(refused.err, "`locksmithctl forget gone6`"));
  CHECK(desk.status().at("run").is_null());

  const Ran unanswered = desk.run({"run", "status", "fit", "id-fit"});
  CHECK(unanswered.code == 0);
  CHECK(unanswered.out == "started status on 1 machine of group run-unfit\n");
  CHECK(has(unanswered.err, "no answer yet from fit"));
  const Ran second = desk.run({"run", "deploy", "fit"});
  CHECK(second.code == 3);
  CHECK(has(second.err, "cancel --run"));
}

TEST_CASE("a run whose machine is forgotten, or that is replaced, does not count as a success") {
  const bool is_forgotten = GENERATE(true, false);
  const Desk desk(is_forgotten ? "run-lost" : "run-replaced");
  add_daemon(desk, "a", "idle", {.version = actions_version});
  Background waiting(desk, {"run", "deploy", "a", "--wait"});
  REQUIRE(waiting.prints("started"));
  if (is_forgotten) {
    REQUIRE(cluster().client().txn(
        conclave::Txn().then(conclave::DeleteOp{conclave::Keys::one("/conclave/reboot/run-lost//alive/id-a"), false})));
    CHECK(desk.run({"forget", "a"}).code == 0);
    CHECK(waiting.prints("may lack the change: id-a"));
  } else {
    REQUIRE(cluster().client().put("/conclave/action/run-replaced", R"({"run": 1, "name": "other"})"));
    CHECK(waiting.prints("the run was replaced"));
  }
  CHECK(waiting.exit_code() == 1);
}

TEST_CASE("run --wait shows a window, a lock and the trial, outlasts an outage, and succeeds with the last machine") {
  LiveGroup live({"a", "b"});
  const Desk& desk = live.desk;
  CHECK(desk.run({"group", "set", "slots=2", "trial=3s", closed_window()}).code == 0);
  CHECK(desk.run({"lock", "b", "--reason", "disk swap"}).code == 0);
  live.machines[0].touch("hold-apply");
  Background waiting(desk, {"-timeout", "2s", "run", "deploy", "--all", "--arg", "1.4", "--wait"});
  REQUIRE(waiting.prints("host-of-a: waiting: the reboot window is closed"));
  REQUIRE(waiting.prints("disk swap"));
  const std::string status = desk.run({"status"}).out;
  CHECK(has(status.substr(0, status.find("\n\nMACHINE ID")), "Run:       deploy 1.4 is running, started"));
  CHECK(has(status, "Progress:  2 waiting\n\nMACHINE ID"));

  live.members.kill(0);
  REQUIRE(waiting.prints("cannot read the run"));
  live.members.start(0);
  REQUIRE(waiting.prints("responds again"));
  CHECK(desk.run({"group", "set", "windows=none"}).code == 0);
  REQUIRE(waiting.prints("host-of-a: applying"));
  CHECK(live.run_on(live.machines[1], {"unlock"}).code == 0);
  REQUIRE(waiting.prints("host-of-b: waiting: host-of-a goes first, and must pass its trial"));
  live.machines[0].remove("hold-apply");
  CHECK(waiting.exit_code() == 0);
  INFO(waiting.output());
  CHECK(has(waiting.output(), "host-of-a: applied, on trial until "));
  CHECK(waiting.output().ends_with("host-of-b: done\ndeploy 1.4 succeeded on 2 machines\n"));
  for (const auto& machine : live.machines) CHECK(machine.read("calls") == "apply 1.4\n");
  CHECK(has(desk.run({"status"}).out, "Run:       deploy 1.4 succeeded (2 done), started"));
  CHECK_FALSE(has(desk.run({"status"}).out, "Progress:"));
}

TEST_CASE("the argument stays text, --now passes the window, and a mistyped action or service fails without --wait") {
  const LiveGroup live({"a"});
  CHECK(live.desk.run({"group", "set", closed_window()}).code == 0);
  std::string calls;
  for (const std::string argument : {"-all", "--help", "--", "[a,b] $HOME 'c'"}) {
    const Json run = live.desk.json({"run", "deploy", "-arg", argument, "-all", "-now", "-wait"})["run"];
    CHECK(run["state"] == "succeeded");
    CHECK(run["argument"] == argument);
    calls += "apply " + argument + "\n";
  }
  const Ran action = live.desk.run({"run", "deplyo", "--all"});
  CHECK(action.code == 1);
  CHECK(has(action.err, "deplyo failed: host-of-a: there is no action"));
  CHECK(has(action.err, "no machine has the change"));
  const Json service = live.desk.json({"run", "deploy", "--all", "--service", "wbe"}, 1)["run"];
  CHECK(service["machines"][0]["progress"] == "refused");
  CHECK(live.machines[0].read("calls") == calls);
}

TEST_CASE("after a failure, run --wait waits for the revert, and names the machines that have the change") {
  const LiveGroup live({"a", "b", "c"});
  const Desk& desk = live.desk;
  for (const std::size_t late : {1U, 2U}) live.machines[late].touch("gate-closed");
  live.machines[1].touch("fail-apply");
  live.machines[1].touch("hold-revert");
  Background waiting(desk, {"run", "deploy", "--all", "--arg", "1.5", "--wait"});
  REQUIRE(waiting.prints("host-of-a: done"));
  live.machines[1].remove("gate-closed");
  REQUIRE(waiting.prints("host-of-b: reverting"));
  CHECK(desk.status()["run"]["changed"] == Json::array({"a", "b"}));
  live.machines[1].remove("hold-revert");
  CHECK(waiting.exit_code() == 1);
  INFO(waiting.output());
  CHECK(has(waiting.output(), "deploy 1.5 failed: host-of-b: apply "));
  CHECK(waiting.output().ends_with("machines that have the change: host-of-a\n"));
  CHECK(desk.holders().empty());
  const std::string status = desk.run({"status"}).out;
  INFO(status);
  CHECK(has(status, "Progress:  1 done, 1 reverted, 1 not begun\nFailure:   host-of-b: apply "));
  CHECK(has(status, "Changed:   host-of-a\n"));
  CHECK(desk.status()["run"]["counts"] == Json{{"waiting", 1}, {"done", 1}, {"reverted", 1}});
}

TEST_CASE("run --wait does not hang behind a revert that is blocked") {
  const LiveGroup live({"a"});
  live.machines[0].touch("breaks");
  live.machines[0].touch("hold-apply");
  Background waiting(live.desk, {"run", "deploy", "a", "--wait"});
  REQUIRE(waiting.prints("applying"));
  CHECK(live.desk.run({"pause", "--reason", "incident"}).code == 0);
  live.machines[0].remove("hold-apply");
  CHECK(waiting.exit_code() == 1);
  const std::string output = waiting.output();
  INFO(output);
  REQUIRE(has(output, "host-of-a has not finished: revert-due"));
  CHECK(has(output.substr(output.find("has not finished")), "incident"));
  CHECK(has(output, "machines that have the change: host-of-a (revert-due)"));
}

TEST_CASE("an interrupt ends only the wait, and cancel --run ends the run") {
  const LiveGroup live({"a", "b"});
  const Desk& desk = live.desk;
  CHECK(desk.json({"cancel", "--run"})["cancelled"] == false);
  live.machines[1].touch("gate-closed");
  Background waiting(desk, {"run", "deploy", "--all", "--wait"});
  REQUIRE(waiting.prints("host-of-a: done"));
  SECTION("interrupted") {
    waiting.signal(SIGINT);
    CHECK(waiting.exit_code() == 1);
    CHECK(has(waiting.output(), "does not stop the run"));
    live.machines[1].remove("gate-closed");
    CHECK(conclave::test::await(patience, [&] { return desk.status()["run"]["state"] == "succeeded"; }));
  }
  SECTION("cancelled") {
    const Ran cancelled = desk.run({"cancel", "--run"});
    CHECK(cancelled.code == 0);
    CHECK(has(cancelled.out, "Changed:   host-of-a\n"));
    CHECK(waiting.exit_code() == 1);
    CHECK(has(waiting.output(), "deploy was cancelled by "));
    CHECK(live.reaches(live.machines[1], "idle", nullptr));
    CHECK_FALSE(live.machines[1].exists("calls"));
    CHECK(desk.json({"cancel", "--run"})["cancelled"] == false);
  }
}

TEST_CASE("a run needs one writable key, which a daemon's login lacks") {
  const conclave::test::Cluster members(1);
  const Desk desk("web", members);
  const std::string password = members.directory() / "password";
  std::ofstream(password) << "only for this test\n";
  const auto ctl = [&](const std::vector<std::string>& words) { REQUIRE(members.ctl(words).code == 0); };
  const std::string presence = to_json(conclave::locksmith::Presence{.host = "a", .state = "idle", .version = actions_version});
  for (const std::string part : {"known", "alive"}) ctl({"put", "/conclave/reboot/web//" + part + "/a", presence});
  for (const std::string user : {"root", "deployer", "daemon", "older"}) {
    ctl({"user", "add", user, "--password-file", password});
    if (user != "root") ctl({"role", "add", user});
    ctl({"user", "grant", user, user});
  }
  ctl({"role", "grant", "deployer", "readwrite", "/conclave/action/web"});
  ctl({"role", "grant", "deployer", "read", "/conclave/reboot/web"});
  ctl({"role", "grant", "deployer", "read", "--prefix", "/conclave/reboot/web//"});
  for (const char* const role : {"daemon", "older"})
    for (const char* const prefix : {"/conclave/reboot/", "/conclave/gone/conclave/reboot/"})
      ctl({"role", "grant", role, "readwrite", "--prefix", prefix});
  ctl({"role", "grant", "daemon", "read", "--prefix", "/conclave/action/"});
  ctl({"auth", "enable"});
  const auto as = [&](const char* user, std::vector<std::string> words) {
    words.insert(words.end(), {"--user", user, "--password-file", password});
    return desk.run(words);
  };

  for (const char* const user : {"daemon", "older"}) {
    const Ran denied = as(user, {"run", "deploy", "--all"});
    CHECK(denied.code == 1);
    CHECK(has(denied.err, "readwrite on the key /conclave/action/web"));
    CHECK(has(denied.err, "--connection FILE"));
  }
  CHECK(as("deployer", {"run", "deploy", "--all"}).code == 0);
  CHECK(has(as("daemon", {"status"}).out, "deploy is running"));
  const Ran blind = as("older", {"status"});
  CHECK(blind.code == 0);
  CHECK(blind.err.empty());
  CHECK_FALSE(has(blind.out, "Run:"));
  CHECK_FALSE(Json::parse(as("older", {"status", "--json"}).out).contains("run"));
  CHECK(has(as("daemon", {"cancel", "--run"}).err, "an operator's login"));
  CHECK(has(as("deployer", {"cancel", "--run"}).out, "deploy was cancelled"));
}
