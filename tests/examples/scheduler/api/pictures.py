#!/usr/bin/env python3
"""Pictures of the scheduler's page for the documentation: wide and narrow, light and dark, with work in every state and a freeze.

    pictures.py BIN_DIRECTORY DIRECTORY
"""
import os
import sys

import stored
from harness import Browser
from page import phase_of, press
from park import Park


def fill(park):
    park.submit("backup-db", "pg_dump orders | zstd > /backup/orders.zst; sleep 600", priority=80, resources={"memory_mib": 512, "slots": 1})
    park.post("/v1/jobs", [{"id": "thumbnails", "command": ["sh", "-c", "echo resize $CONCLAVE_INDEX; sleep 600"], "count": 9},
                           {"id": "publish", "command": ["./publish", "--site", "gallery"], "after": ["thumbnails"]}])
    park.submit("flaky", "echo no such host: mail.example.org; exit 1", attempts_max=1)
    park.submit("nightly-report", "echo 1204 rows; echo done")
    park.post("/v1/jobs", {"id": "train", "command": ["./train", "--epochs", "40"], "labels": {"gpu": "a100"}, "priority": 60})
    for i in range(4):
        park.submit(f"rotate-logs-{i}", "true", priority=20)
    park.submit("reindex", "sleep 600")


def add_schedules(park):
    hour = stored.NOW_MS - stored.NOW_MS % stored.HOUR_MS
    backup, sync, train = ["./backup", "--to", "/dev/st0"], ["rsync", "-a", "/srv/", "mirror:"], ["./train", "--resume"]
    midnight = hour - hour % stored.DAY_MS
    skipped = {"at_ms": hour - 3 * stored.HOUR_MS, "what": "skipped: the run before was still running"}
    stored.write(park, {**stored.schedule("tape-backup", backup, cron="@daily"), **stored.schedule("mirror", sync, cron="@hourly", notes=[skipped]),
                        **stored.schedule("purge", ["./purge", "--older-than", "90d"], cron="@weekly", paused=True),
                        **stored.schedule("retrain", train, cron="@daily", job={"command": train, "labels": {"gpu": "h100"}})})
    for age in range(9, -1, -1):
        stored.write(park, stored.finished_run("tape-backup", backup, midnight - age * stored.DAY_MS, "exit code 2" if age < 2 else "", 190000))
        if age != 3:
            stored.write(park, stored.finished_run("mirror", sync, hour - age * stored.HOUR_MS))


def take(browser, directory, name, scheme):
    browser.command("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
    browser.picture(os.path.join(directory, f"{name}-{scheme}.png"))


def main(arguments):
    bin_dir, directory = arguments
    flags = ("--grace", "60", "--freeze-window", "10")
    with Park(bin_dir, agents=5, slots=3, scheduler_flags=flags, ttl=2) as park, Browser(size=(1240, 1460)) as browser:
        add_schedules(park)
        fill(park)
        for job, phase in (("flaky", "dead"), ("nightly-report", "succeeded"), ("reindex", "running"), ("thumbnails.8", "running")):
            park.await_phase(job, phase)
        park.post("/v1/jobs/reindex/cancel")
        park.await_phase("reindex", "cancelled")
        park.post("/v1/agents/a4/drain", {"within_ms": 600000, "reason": "new disk"})
        browser.open(f"http://127.0.0.1:{park.port}/")
        browser.until("it is live", lambda: browser.text("#link") == "live" and phase_of(browser, "reindex") == "cancelled")
        browser.until("the schedules", lambda: "tape-backup" in browser.text("#schedules"))
        for scheme in ("light", "dark"):
            take(browser, directory, "scheduler", scheme)
        browser.resize(400, 1400)
        for scheme in ("light", "dark"):
            take(browser, directory, "scheduler-narrow", scheme)
        browser.resize(1240, 1100)
        press(browser, "#schedules li[data-key='tape-backup'] summary")
        browser.until("its history", lambda: "exit code 2" in browser.text("#schedules li[data-key='tape-backup'] .history"))
        take(browser, directory, "scheduler-history", "dark")
        press(browser, "#schedules li[data-key='tape-backup'] summary")
        browser.resize(1240, 900)
        for name in ("a0", "a1"):
            park[name].pause()
        browser.until("the freeze", lambda: "unreachable" in browser.text("#freeze:not([hidden])"))
        take(browser, directory, "scheduler-frozen", "light")
        press(browser, "#jobs li[data-key='flaky'] .name")
        browser.until("its output", lambda: "mail.example.org" in browser.text("#detail-log"))
        take(browser, directory, "scheduler-detail", "light")
        press(browser, "#detail-close")
        park["scheduler"].stop()
        browser.until("no scheduler", lambda: "no scheduler" in browser.text("#schedules"))
        take(browser, directory, "scheduler-none", "light")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
