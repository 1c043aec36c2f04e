#!/usr/bin/env python3
"""What the scheduler's services say and do when they lack rights, when runs take too long, and when the cluster is replaced.

    troubles.py BIN_DIRECTORY
"""
import datetime
import json
import shutil
import sys
import time

from harness import TIMEOUT, Browser, free_ports, wait_for
from page_schedules import row
from park import Park

STATE, RUNS, GONE = "/conclave/scheduler/main/", "/conclave/scheduler-run/main/", "/conclave/gone/conclave/scheduler/main/"


def overruns_and_failed_hooks_are_shown(park, browser):
    due = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(hours=1)
    when = ("--cron", f"{due.minute} {due.hour} * * *", "--time-zone", "UTC")
    park.verb("schedule", "add", "slow", *when, "--overlap", "kill", "--catch-up", "last", "--", "sleep", "600")
    park.verb("schedule", "add", "mute", *when, "--attempts", "1", "--on-failure", "exit 9", "--", "false")
    park.verb("schedule", "run", "mute")
    park.await_phase(park.verb("schedule", "run", "slow").strip(), "running")
    overruns = 'conclave_scheduler_schedule_overruns{name="main",schedule="slow"}'
    assert park.metric(overruns) == 0
    # Makes the time an hour ago due.
    record = dict(park.get("/v1/schedules/slow"), done_ms=int((time.time() - 7200) * 1000))
    park.cluster.ctl("put", STATE + "/schedule/slow", json.dumps(record))
    wait_for("the overrun is counted", lambda: park.metric(overruns) == 1)
    problem = "the last run did not finish before the next was due"
    assert problem in park.verb("schedule", "list") and problem in park.verb("schedule", "show", "slow")
    browser.open(f"http://127.0.0.1:{park.port}/")
    browser.until("the page shows the overrun", lambda: problem in browser.text(row("slow") + " .problem"))
    assert browser.text(row("slow") + " .status") == "runs too long"
    browser.until("the page shows the hook", lambda: "failed too: exit code 9" in browser.text(row("mute") + " .problem"))
    assert "exit code 1; its --on-failure job mute-" in park.verb("schedule", "show", "mute")


def services_go_on_when_the_cluster_is_replaced(park, browser):
    park.submit("long", f"trap 'touch {park.path('stopped')}; exit' TERM; touch {park.path('started')}; sleep 600 & wait")
    wait_for("the job has started", (park.directory / "started").exists)
    park.cluster.kill(0)
    shutil.rmtree(park.cluster[0].directory)
    park.cluster.start()
    park.cluster.await_ready()
    for name in ("scheduler", "a0", "api"):
        park[name].await_output("the cluster was replaced")
    wait_for("the job is stopped", (park.directory / "stopped").exists)
    park.submit("afterwards", "true")
    park.await_phase("afterwards", "succeeded")
    browser.until("the page shows the new cluster", lambda: "afterwards" in browser.text("body"))
    for name in ("a0", "scheduler", "api"):
        park[name].process.terminate()
        assert park[name].process.wait(TIMEOUT) == 0, park[name].log()
    browser.until("the page is not live", lambda: "Connection lost" in browser.text("#link") and browser.text("#leader") == "")


def missing_rights_are_reported(park, browser):
    (park.directory / "password").write_text("a long password\n")
    password = ("--password-file", park.path("password"))

    def as_root(*words):
        park.cluster.ctl("--user", "root", *password, *words)

    def start(name, user, *words):
        park.start_verb(name, "--user", user, *password, *words)

    def agents():
        return json.loads(park.verb("--user", "root", *password, "--json", "agents"))

    for words in (("user", "add", "root", *password), ("user", "grant", "root", "root"), ("user", "add", "guest", *password),
                  ("user", "add", "ops", *password), ("role", "add", "ops"), ("user", "grant", "ops", "ops"),
                  ("role", "grant", "ops", "readwrite", "--prefix", STATE), ("role", "grant", "ops", "readwrite", "--prefix", GONE),
                  ("role", "grant", "ops", "read", "--prefix", RUNS), ("auth", "enable")):
        park.cluster.ctl(*words)
    park.port = free_ports(1)[0]
    start("guest-api", "guest", "api", "--listen", f"127.0.0.1:{park.port}")
    start("ops-scheduler", "ops", "scheduler")
    start("ops-agent", "ops", "agent", "--agent", "b", "--state", park.path("b"), "--ttl", "2")
    for name in ("guest-api", "ops-scheduler", "ops-agent"):
        park[name].await_output("permission denied")
    assert "b" not in [agent["agent"] for agent in agents()["agents"]] and not agents()["leader"]
    status, _, text = park.ask("GET", "/readyz")
    assert status == 503 and "permission denied" in text, text
    browser.open(f"http://127.0.0.1:{park.port}/")
    browser.until("the page names the cause", lambda: "permission denied" in browser.text("#link.down"))

    as_root("role", "grant", "ops", "readwrite", "--prefix", RUNS)
    as_root("user", "grant", "guest", "ops")
    park["ops-agent"].await_output("the user now has the rights")
    wait_for("the scheduler leads", lambda: agents()["leader"])
    wait_for("the api is ready", lambda: park.answers("/readyz"))
    as_root("user", "revoke", "ops", "ops")
    park["ops-agent"].await_output("exiting: permission denied")
    assert park["ops-agent"].process.wait(TIMEOUT) == 1


def main(arguments):
    with Park(arguments[0]) as park, Browser() as browser:
        park.await_leader()
        for part in (overruns_and_failed_hooks_are_shown, services_go_on_when_the_cluster_is_replaced, missing_rights_are_reported):
            part(park, browser)
            print(part.__name__)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
