#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <fstream>
#include <sstream>

#include "conclave/test/catch.hpp"
#include "park.hpp"

namespace conclave::test {

using nlohmann::json;

namespace {

std::string text_of(const std::filesystem::path& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

ParkOptions small() {
  ParkOptions options;
  options.members = 1;
  options.agents = 1;
  return options;
}

}  // namespace

TEST_CASE("what an agent left running goes on when it is started again, and is reported once") {
  ParkOptions options = small();
  options.agent_ttl = "10";  // what was left ends sooner than its next process comes up on a busy machine
  Park park(options);
  park.submit("job", "echo begin >> \"$PARK/said\"; sleep 2; echo end >> \"$PARK/said\"");
  REQUIRE(park.await_phase("job", "running"));
  park.kill_agent(0);
  park.start_agent(0);
  CHECK(park.await_phase("job", "succeeded"));
  CHECK(park.job("job")["epoch"] == 1);
  CHECK(text_of(park.directory() / "said") == "begin\nend\n");
}

TEST_CASE("a job runs once although its agent is killed and started again while it begins") {
  constexpr std::ptrdiff_t jobs = 200;
  ParkOptions options = small();
  options.agent_ttl = "10";
  options.slots = "20";
  Park park(options);
  const auto runs = [&] { return std::ranges::count(text_of(park.directory() / "ran"), '\n'); };
  park.submit("many", "echo $CONCLAVE_INDEX >> \"$PARK/ran\"", {"--array", std::to_string(jobs)});
  for (const std::ptrdiff_t begun : {1, 20, 60, 100}) {
    REQUIRE(await(std::chrono::seconds(60), [&] { return runs() >= begun; }));
    park.kill_agent(0);
    park.start_agent(0);
  }
  const auto succeeded = [](const auto& job) { return job.second.value("phase", "") == "succeeded"; };
  CHECK(await(std::chrono::seconds(90), [&] { return std::ranges::count_if(park.jobs(), succeeded) == jobs; }));
  CHECK(runs() == jobs);
}

TEST_CASE("what runs on an agent that is dead ends before its lease can", "[alone]") {
  Park park(small());
  park.submit("job", "while true; do date +%s%N > \"$PARK/alive\"; sleep 0.05; done", {"--attempts", "3"});
  REQUIRE(park.await_phase("job", "running"));
  park.kill_agent(0);
  CHECK(await(std::chrono::seconds(20), [&] { return park.look({"agents"})["agents"][0]["state"] == "lost"; }));
  const std::string last = text_of(park.directory() / "alive");
  CHECK_FALSE(await(std::chrono::milliseconds(300), [&] { return text_of(park.directory() / "alive") != last; }));
}

TEST_CASE("a job that is cancelled is asked to end, and what it left behind is killed") {
  Park park(small());
  park.submit("job", "trap 'echo asked > \"$PARK/asked\"; exit 0' TERM; setsid sleep 1000 & echo $! > \"$PARK/child\"; wait; wait");
  REQUIRE(await(std::chrono::seconds(20), [&] { return !text_of(park.directory() / "child").empty(); }));
  CHECK(park.verb({"cancel", "job"}).code == 0);
  CHECK(park.await_phase("job", "cancelled"));
  CHECK(text_of(park.directory() / "asked") == "asked\n");
  const pid_t child = std::stoi(text_of(park.directory() / "child"));
  CHECK(await(std::chrono::seconds(5), [&] { return ::kill(child, 0) != 0; }));
}

TEST_CASE("a run has its environment, its directory, its limits and a bounded output") {
  Park park(small());
  park.submit("env", "echo $CONCLAVE_JOB $CONCLAVE_EPOCH $CONCLAVE_AGENT $A; pwd", {"--env", "A=b", "--directory", "/"});
  CHECK(park.await_phase("env", "succeeded"));
  CHECK(park.verb({"logs", "env"}).out == "env 1 a0 b\n/\n");
  park.submit("home", "cd && pwd; echo $USER $LOGNAME $SHELL");
  CHECK(park.await_phase("home", "succeeded"));
  const passwd* const user = getpwuid(geteuid());
  const std::string name = user->pw_name;
  CHECK(park.verb({"logs", "home"}).out == std::string(user->pw_dir) + "\n" + name + " " + name + " /bin/sh\n");
  park.submit("big", "exec python3 -c 'x = bytes(1) * (400 << 20); import time; time.sleep(60)'",
              {"--memory-mib", "200", "--attempts", "1"});
  CHECK(park.await_phase("big", "dead"));
  CHECK(park.job("big")["reason"] == "the run exceeded its 200 MiB of memory");
  park.submit("reserves", "exec python3 -c 'import mmap; x = mmap.mmap(-1, 4 << 30); x[0] = 1'",
              {"--memory-mib", "200", "--attempts", "1"});
  CHECK(park.await_phase("reserves", "succeeded"));
  park.submit("long", "sleep 100", {"--timeout-ms", "300", "--attempts", "1"});
  CHECK(park.await_phase("long", "dead"));
  CHECK(park.job("long")["reason"] == "the run exceeded its time limit");
  park.submit("none", "true", {"--directory", "/nonexistent", "--attempts", "1"});
  CHECK(park.await_phase("none", "dead"));
  CHECK(park.job("none")["reason"] == "sh in /nonexistent cannot be started: No such file or directory");
}

TEST_CASE("an agent that is drained ends its work or gives it back, and one that is asked to end leaves nothing") {
  ParkOptions options = small();
  options.agents = 2;
  Park park(options);
  CHECK(park.verb({"drain", "a1"}).code == 0);
  park.submit("job", "sleep 30", {"--attempts", "3"});
  REQUIRE(park.await_phase("job", "running"));
  CHECK(park.job("job")["agent"] == "a0");
  CHECK(park.verb({"undrain", "a1"}).code == 0);
  CHECK(park.verb({"undrain", "a1"}).code == 3);
  CHECK(park.verb({"drain", "a0", "--within", "0.2"}).code == 0);
  CHECK(await(std::chrono::seconds(20), [&] { return park.job("job")["agent"] == "a1" && park.job("job")["phase"] == "running"; }));
  CHECK(park.verb({"undrain", "a0"}).code == 0);
  CHECK(park.agent(1).terminate(std::chrono::seconds(20)) == 0);
  CHECK(await(std::chrono::seconds(20), [&] { return park.job("job")["agent"] == "a0" && park.job("job")["phase"] == "running"; }));
}

TEST_CASE("work is submitted from files, once under a key, and refused with what is wrong and where") {
  Park park(small());
  const std::string two = R"({"idempotency_key": "k", "jobs": [{"id": "a", "command": ["true"]},
    {"id": "b", "command": ["true"], "after": ["a"]}]})";
  CHECK(park.verb({"submit", "-f", "-"}, two).out == "a\nb\n");
  const Ran again = park.verb({"submit", "-f", "-"}, two);
  CHECK(again.out == "a\nb\n");
  CHECK(again.code == 0);
  CHECK(park.await_phase("b", "succeeded"));
  const Ran other = park.verb({"submit", "-f", "-"}, R"({"idempotency_key": "k", "command": ["true"]})");
  CHECK(other.code == 3);
  CHECK(other.err.find("idempotency_key: already used for a different submission") != std::string::npos);
  const Ran taken = park.verb({"submit", "--id", "a", "--", "true"});
  CHECK(taken.code == 3);
  CHECK(taken.err.find("id: job 'a' already exists") != std::string::npos);
  const Ran unknown = park.verb({"submit", "--id", "c", "--after", "z", "--", "true"});
  CHECK(unknown.code == 3);
  CHECK(unknown.err.find("after: job 'z' not found") != std::string::npos);
  std::ofstream(park.directory() / "job.toml") << "id = \"t\"\ncommand = [\"true\"]\n[resources]\nslots = -1\n";
  const Ran negative = park.verb({"submit", "-f", (park.directory() / "job.toml").string()});
  CHECK(negative.code == 2);
  CHECK(negative.err.find("resources.slots: must not be negative") != std::string::npos);
  CHECK(park.verb({"discard", "b"}).code == 0);
  CHECK(park.verb({"show", "b"}).code == 3);
  CHECK(park.verb({"retry", "a"}).code == 3);
}

TEST_CASE("a job has the time to end that was asked for, also when its own time is over") {
  Park park(small());
  const std::string saves = "trap 'echo saving; sleep 1; echo saved; exit 0' TERM; echo ready; while :; do sleep 0.05; done";
  park.submit("cancelled", saves);
  REQUIRE(await(std::chrono::seconds(20), [&] { return park.verb({"logs", "cancelled"}).out == "ready\n"; }));
  CHECK(park.verb({"cancel", "cancelled"}).code == 0);
  CHECK(park.await_phase("cancelled", "cancelled"));
  CHECK(park.verb({"logs", "cancelled"}).out.ends_with("saving\nsaved\n"));
  park.submit("late", saves, {"--time-limit", "0.5", "--attempts", "1"});
  CHECK(park.await_phase("late", "dead"));
  CHECK(park.job("late")["reason"] == "the run exceeded its time limit");
  CHECK(park.verb({"logs", "late"}).out.ends_with("saving\nsaved\n"));
  park.submit("stubborn", "trap '' TERM; while :; do sleep 0.05; done",
              {"--time-limit", "0.2", "--grace", "0.2", "--attempts", "1"});
  CHECK(park.await_phase("stubborn", "dead"));
}

TEST_CASE("an agent that is asked to end leaves its work to the next one") {
  Park park(small());
  park.kill_agent(0);
  park.set_agent_flags({"--restart-within", "30"});
  park.start_agent(0, false);
  REQUIRE(park.await_agents(1));
  park.submit("job", "echo begin >> \"$PARK/said\"; while [ ! -e \"$PARK/go\" ]; do sleep 0.05; done; echo end >> \"$PARK/said\"");
  REQUIRE(park.await_phase("job", "running"));
  CHECK(park.agent(0).terminate(std::chrono::seconds(20)) == 0);
  // Longer than its lease was: nobody else has the job, and it goes on.
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(3);
  CHECK(await(std::chrono::seconds(20), [&] { return std::chrono::steady_clock::now() > until; }));
  CHECK(park.job("job")["phase"] == "running");
  std::ofstream(park.directory() / "go") << "go";
  park.start_agent(0, false);
  CHECK(park.await_phase("job", "succeeded"));
  CHECK(park.job("job")["epoch"] == 1);
  CHECK(text_of(park.directory() / "said") == "begin\nend\n");
}

TEST_CASE("all of a job's output comes from its agent, whatever bytes it has, and both ends of it when the agent is gone") {
  Park park(small());
  park.submit("loud", "echo first; head -c 3000000 /dev/zero | tr '\\0' x; echo; printf 'M\\374nchen\\n'");
  REQUIRE(park.await_phase("loud", "succeeded"));
  const std::string whole = "first\n" + std::string(3'000'000, 'x') + "\nM\xfcnchen\n";
  CHECK((park.verb({"logs", "loud"}).out == whole));
  CHECK((park.verb({"logs", "-f", "loud"}).out == whole));
  park.kill_agent(0);
  REQUIRE(await(std::chrono::seconds(20),
                [&] { return park.agent_row(0)["state"] != "ready"; }));
  const std::string ends = park.verb({"logs", "loud"}).out;
  CHECK(ends.starts_with("first\n"));
  CHECK(ends.find(" bytes left out ...]\n") != std::string::npos);
  CHECK(ends.ends_with("x\nM\xfcnchen\n"));
}

TEST_CASE("what a job wrote where it ran can be fetched, and nothing from elsewhere") {
  Park park(small());
  park.submit("maker", "mkdir out; echo 1,2 > out/result.csv; ln -s /etc/hostname away; pwd");
  REQUIRE(park.await_phase("maker", "succeeded"));
  CHECK(park.verb({"fetch", "maker", "out/result.csv", "-o", "-"}).out == "1,2\n");
  std::string where = park.verb({"logs", "maker"}).out;
  where.pop_back();
  CHECK(text_of(std::filesystem::path(where) / "out/result.csv") == "1,2\n");
  CHECK(park.verb({"fetch", "maker", "."}).err.find("the directory contains ") != std::string::npos);
  CHECK(park.verb({"fetch", "maker", "none", "-o", "-"}).code == 3);
  for (const char* const file : {"away", "/etc/hostname", "../../../../../../etc/hostname"}) {
    const Ran ran = park.verb({"fetch", "maker", file, "-o", "-"});
    CHECK(ran.code != 0);
    CHECK(ran.out.empty());
  }
}

TEST_CASE("conclavectl and conclave-scheduler in a job reach the cluster without flags") {
  Park park(small());
  park.submit("job", program("conclavectl") + " put from-job hello && conclave-scheduler list job", {"--attempts", "1"});
  REQUIRE(park.await_phase("job", "succeeded"));
  const Ran read = run({program("conclavectl"), "--endpoints", park.cluster().endpoints(), "get", "from-job"});
  CHECK(read.out.find("hello") != std::string::npos);
}

TEST_CASE("the files of jobs are private, also those that an earlier agent left open") {
  using std::filesystem::perms;
  Park park(small());
  const auto runs = park.directory() / "a0/runs";
  // The working directory has the usual mode, which a job needs after it has changed to another user.
  park.submit("job", "mkdir usual && test $(stat -c %a .) = $(stat -c %a usual) && echo secret > file", {"--attempts", "1"});
  REQUIRE(park.await_phase("job", "succeeded"));
  CHECK(std::filesystem::status(runs).permissions() == perms::owner_all);
  park.kill_agent(0);
  std::filesystem::permissions(runs, static_cast<perms>(0755));
  park.start_agent(0);
  REQUIRE(park.verb({"submit", "--wait", "--", "true"}).code == 0);
  CHECK(std::filesystem::status(runs).permissions() == perms::owner_all);
  CHECK(park.verb({"fetch", "job", "file", "-o", "-"}).out == "secret\n");
}

TEST_CASE("every duration option accepts units, and a bare number keeps its unit") {
  ParkOptions options = small();
  options.grace = "1m";
  options.agent_ttl = "10s";
  options.agent_flags = {"--restart-within", "1m30s", "--keep-hours", "99999999"};
  Park park(options);
  // A bare --keep-hours is not seconds, and a huge one does not overflow: the file outlasts the clean-up at an agent's start.
  park.submit("job", "echo kept > file");
  REQUIRE(park.await_phase("job", "succeeded"));
  const auto mark = park.directory() / "a0/runs/job@1/kept";
  REQUIRE(await(std::chrono::seconds(20), [&] { return std::filesystem::exists(mark); }));
  std::filesystem::last_write_time(mark, std::filesystem::last_write_time(mark) - std::chrono::minutes(30));
  for (const auto& [keep, stays] : {std::pair("99999999", true), std::pair("1", true), std::pair("10m", false)}) {
    CAPTURE(keep);
    park.kill_agent(0);
    park.set_agent_flags({"--keep-hours", keep});
    park.start_agent(0);
    REQUIRE(park.verb({"submit", "--wait", "--", "true"}).code == 0);
    CHECK(std::filesystem::exists(mark) == stays);
  }
  CHECK(park.verb({"top", "--every", "10ms", "--rounds", "2"}).code == 0);
  CHECK(park.verb({"drain", "a0", "--within", "soon"}).code == 2);
  const auto connected = [&](std::vector<std::string> words) {
    words.insert(words.begin(), {program("conclave-scheduler"), "--endpoint", "http://" + park.cluster().endpoints()});
    return run(words).code;
  };
  CHECK(connected({"--timeout", "1m", "list"}) == 0);
  for (const char* const within : {"90", "1m30s"}) {
    CHECK(connected({"drain", "a0", "--within", within}) == 0);
    const Ran stored =
        run({program("conclavectl"), "--endpoints", park.cluster().endpoints(), "get", "/conclave/scheduler/main//drain/a0"});
    CHECK(stored.out.find("\"within_ms\":90000") != std::string::npos);
    CHECK(connected({"undrain", "a0"}) == 0);
  }
}

TEST_CASE("numbers are decimal, and a negative one does not wrap around") {
  Park park(small());
  park.submit("job", "true", {"--priority", "010"});
  CHECK(park.look({"show", "job"})["spec"]["priority"] == 10);
  CHECK(park.verb({"logs", "job", "--attempt", "-1"}).code == 2);
  CHECK(park.verb({"agent", "--state", (park.directory() / "a0").string(), "--slots", "-1"}).code == 2);
}

TEST_CASE("scripts get the exit code of a job") {
  Park park(small());
  const auto code = [&](const std::string& shell) {
    return park.verb({"submit", "--wait", "--attempts", "1", "--", "sh", "-c", shell}).code;
  };
  CHECK(code("exit 0") == 0);
  CHECK(code("exit 7") == 7);
  CHECK(code("kill -9 $$") == 128 + 9);
  park.submit("job", "echo out; exit 5", {"--attempts", "1"});
  const Ran logs = park.verb({"logs", "-f", "job"});
  CHECK(logs.out == "out\n");
  CHECK(logs.code == 5);
}

TEST_CASE("flags beside submit are refused where they would mean something else, and count beside a file") {
  Park park(small());
  const Ran name = park.verb({"submit", "--name", "nightly", "--", "true"});
  CHECK(name.code == 2);
  CHECK(name.err.find("--id") != std::string::npos);
  const Ran timeout = park.verb({"submit", "--timeout", "60", "--", "true"});
  CHECK(timeout.code == 2);
  CHECK(timeout.err.find("--time-limit") != std::string::npos);
  CHECK(park.verb({"submit", "-f", "-", "--priority", "90", "--env", "X=1"}, R"({"id": "f", "command": ["true"]})").code == 0);
  const auto spec = park.look({"show", "f"})["spec"];
  CHECK(spec["priority"] == 90);
  CHECK(spec["env"]["X"] == "1");
  std::string utf16 = "\xff\xfe";  // as PowerShell's ">" writes it
  for (const char c : std::string("{\"id\": \"w\", \"command\": [\"true\"]}\r\n")) utf16 += {c, '\0'};
  std::ofstream(park.directory() / "job.json", std::ios::binary) << utf16;
  CHECK(park.verb({"submit", "-f", (park.directory() / "job.json").string()}).out == "w\n");
  std::ofstream(park.directory() / "wrong.json") << "{\"command\": [\"true\"],\n}";
  CHECK(park.verb({"submit", "-f", (park.directory() / "wrong.json").string()})
            .err.find("wrong.json: invalid JSON: line 2: trailing comma") != std::string::npos);
}

TEST_CASE("a schedule's run is started once, and a command runs when a job has failed for good") {
  ParkOptions options = small();
  options.schedulers = 2;
  Park park(options);
  CHECK(park.verb({"schedule", "add", "often", "--cron", "* * * * *", "--time-zone", "UTC", "--", "sh", "-c",
                   "echo $CONCLAVE_SCHEDULE"})
            .code == 0);
  CHECK(park.verb({"schedule", "add", "often", "--cron", "* * * * *", "--", "true"}).code == 3);
  CHECK(park.verb({"schedule", "add", "wrong", "--cron", "61 * * * *", "--", "true"}).code == 2);
  CHECK(park.verb({"schedule", "run", "often"}).code == 0);
  const auto runs = [&] {
    std::map<std::string, nlohmann::json> found;
    for (const auto& [name, job] : park.jobs())
      if (name.starts_with("often-") && name.ends_with("Z") && job["phase"] == "succeeded") found[name] = job;
    return found;
  };
  CHECK(await(std::chrono::seconds(90), [&] { return !runs().empty(); }));
  CHECK(park.verb({"logs", runs().begin()->first}).out == "often\n");
  CHECK(park.verb({"schedule", "remove", "often"}).code == 0);
  park.submit("broken", "exit 3", {"--attempts", "1", "--on-failure", "echo $CONCLAVE_FAILED_JOB: $CONCLAVE_FAILED_REASON"});
  CHECK(park.await_phase("broken-failed-1", "succeeded"));
  CHECK(park.verb({"logs", "broken-failed-1"}).out == "broken: exit code 3\n");
}

TEST_CASE("what tells of a failure may finish in the background, as mail does") {
  Park park(small());
  park.submit("broken", "exit 3", {"--attempts", "1", "--on-failure", "setsid -f sh -c 'sleep 1; echo delivered'"});
  REQUIRE(park.await_phase("broken-failed-1", "succeeded"));
  CHECK(park.verb({"logs", "broken-failed-1"}).out == "delivered\n");
}

TEST_CASE("an array of thousands is one submission, runs in its order, and is called off as one") {
  Park park(small());
  park.submit("large", "sleep 60", {"--array", "1500"});
  REQUIRE(await(std::chrono::seconds(60), [&] { return park.jobs().size() == 1500; }));
  for (const char* const first : {"large.0", "large.1", "large.2", "large.3"}) CHECK(park.await_phase(first, "running"));
  CHECK(park.job("large.4")["why"].get<std::string>().starts_with("1 slot needed, "));
  CHECK(park.verb({"cancel", "large"}).code == 0);
  CHECK(await(std::chrono::seconds(60), [&] {
    const auto all = park.jobs();
    return std::all_of(all.begin(), all.end(), [](const auto& job) { return job.second["phase"] == "cancelled"; });
  }));
  CHECK(park.verb({"discard", "large"}).code == 0);
  CHECK(park.jobs().empty());
}

}  // namespace conclave::test
