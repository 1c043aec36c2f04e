"""Schedules and finished jobs written straight into the store, for states that would take days to come about."""
import json
import time

from harness import encode

DIRECTORY = "/conclave/scheduler/main//"
HOUR_MS = 3600 * 1000
DAY_MS = 24 * HOUR_MS
NOW_MS = int(time.time() * 1000)
# Due once a year, last ten days ago: never while a test runs.
RARELY = time.strftime("0 0 %-d %-m *", time.gmtime((NOW_MS - 10 * DAY_MS) / 1000))


def schedule(name, command, **fields):
    return {f"schedule/{name}": {"cron": RARELY, "time_zone": "UTC", "job": {"command": command}, "done_ms": NOW_MS, **fields}}


def finished_job(name, command, at_ms, failure="", took_ms=20000, **spec):
    record = {"phase": "dead" if failure else "succeeded", "epoch": 1, "agent": "a0", "reason": failure, "failures": 1 if failure else 0,
              "submitted_ms": at_ms, "started_ms": at_ms, "changed_ms": at_ms + took_ms}
    return {f"spec/{name}": {"id": name, "command": command, **spec}, f"job/{name}": record}


def finished_run(name, command, at_ms, failure="", took_ms=20000):
    at_ms -= at_ms % 60000
    job = name + time.strftime("-%Y%m%dT%H%MZ", time.gmtime(at_ms / 1000))
    return finished_job(job, command, at_ms, failure, took_ms, env={"CONCLAVE_SCHEDULE": name, "CONCLAVE_SCHEDULED": str(at_ms // 1000)})


def write(park, records):
    """In the order given, a hundred keys in each transaction, so a spec and its job arrive together if they start at an even place."""
    puts = [{"request_put": {"key": encode(DIRECTORY + key), "value": encode(json.dumps(value))}} for key, value in records.items()]
    for first in range(0, len(puts), 100):
        park.cluster.call(0, "/v3/kv/txn", {"success": puts[first:first + 100]}, timeout=60)
