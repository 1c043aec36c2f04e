#!/usr/bin/env python3
"""Schedules over HTTP and in the metrics, against a real member, scheduler and agent.

    schedules.py BIN_DIRECTORY
"""
import json
import pathlib
import re
import sys

import stored
from calls import refused
from harness import free_ports, http_get, wait_for
from park import Park

RULES = pathlib.Path(__file__).resolve().parents[4] / "deploy/prometheus/scheduler.rules.yml"


def metric(park, name, schedule, **labels):
    wanted = {f'{label}="{value}"' for label, value in {"name": "main", "schedule": schedule, **labels}.items()}
    for found, value in re.findall(rf"^conclave_scheduler_schedule_{name}{{(.*)}} (\S+)$", park.ask("GET", "/metrics")[2], re.M):
        if set(found.split(",")) == wanted:
            return float(value)
    return None


def await_result(park, schedule, job, result):
    def ended():
        return next((run for run in park.get(f"/v1/schedules/{schedule}")["runs"] if run["job"] == job and run["result"] == result), None)
    return wait_for(f"{job} is listed as {result}", ended)


def conflict(park, path, words):
    status, _, text = park.ask("POST", path)
    assert status == 409 and json.loads(text)["kind"] == "conflict" and words in json.loads(text)["error"], (path, status, text)


def pause_and_resume(park):
    park.verb("schedule", "add", "purge", "--cron", stored.RARELY, "--", "true")
    assert [park.post("/v1/schedules/purge/pause") for _ in range(2)] == [{"changed": 1}, {"changed": 0}]
    shown = park.get("/v1/schedules/purge")
    assert shown["paused"] and shown["next"] == [] and metric(park, "paused", "purge") == 1, shown
    conflict(park, "/v1/schedules/purge/run", "paused")
    assert park.get("/v1/jobs")["total"] == 0
    assert [park.post("/v1/schedules/purge/resume") for _ in range(2)] == [{"changed": 1}, {"changed": 0}]
    assert park.get("/v1/schedules/purge")["next"] and metric(park, "paused", "purge") == 0


def overlap_holds(park):
    gate = pathlib.Path(park.path("gate"))
    for overlap in ("skip", "queue"):
        park.verb("schedule", "add", overlap, "--cron", stored.RARELY, "--overlap", overlap, "--", "sh", "-c", f"until [ -e {gate} ]; do sleep 0.1; done")
    status, headers, text = park.ask("POST", "/v1/schedules/skip/run")
    job = json.loads(text)["job"]
    assert status == 201 and headers["Location"] == f"/v1/jobs/{job}" and park.job(job)["job"] == job, text
    conflict(park, "/v1/schedules/skip/run", job)
    first, second = (park.post("/v1/schedules/queue/run") for _ in range(2))
    assert "waits_for" not in first and second["waits_for"] == first["job"], (first, second)
    park.await_phase(first["job"], "running")
    assert park.job(second["job"])["phase"] == "pending"
    wait_for("it is counted", lambda: metric(park, "pending_runs", "queue") == 1)
    gate.touch()
    await_result(park, "queue", second["job"], "succeeded")
    await_result(park, "skip", job, "succeeded")
    assert {job["schedule"] for job in park.get("/v1/jobs")["jobs"]} == {"skip", "queue"}


def show_results(park):
    tape = pathlib.Path(park.path("tape"))
    park.verb("schedule", "add", "backup", "--cron", stored.RARELY, "--attempts", "1", "--", "sh", "-c", f"test -e {tape} || exit 7")
    run = await_result(park, "backup", park.post("/v1/schedules/backup/run")["job"], "failed")
    assert "exit code 7" in run["reason"] and run["by_hand"], run
    assert metric(park, "last_result", "backup", result="failed") == 1 and metric(park, "last_success_timestamp_seconds", "backup") == 0
    tape.touch()
    run = await_result(park, "backup", park.post("/v1/schedules/backup/run")["job"], "succeeded")
    assert [metric(park, "last_result", "backup", result=result) for result in ("failed", "succeeded")] == [0, 1]
    assert abs(metric(park, "last_success_timestamp_seconds", "backup") - run["ended_ms"] / 1000) < 1


def show_runs_that_did_not_start(park):
    stored.write(park, {**stored.schedule("late", ["true"], done_ms=stored.NOW_MS - 12 * stored.DAY_MS),
                        **stored.schedule("mars", ["true"], time_zone="Mars/Olympus")})
    wait_for("the missed run is counted", lambda: metric(park, "missed_runs_total", "late", cause="no_scheduler") == 1)
    due = park.get("/v1/schedules/late")["notes"][0]["at_ms"]
    assert metric(park, "last_missed_timestamp_seconds", "late", cause="no_scheduler") == due / 1000
    assert metric(park, "missed_runs_total", "late", cause="overlap") == 0
    wait_for("the unknown zone is reported", lambda: metric(park, "blocked", "mars", cause="unknown_time_zone") == 1)
    assert "Mars/Olympus" in park.get("/v1/schedules/mars")["why"]


def refuse_bad_calls(park):
    refused(park, 404, "", "schedule 'nobody' not found", "GET", "/v1/schedules/nobody")
    refused(park, 400, "Idempotency-Key", "not supported", "POST", "/v1/schedules/purge/run", headers={"Idempotency-Key": "k"})
    for verb in ("pause", "resume", "run"):
        path = f"/v1/schedules/purge/{verb}"
        refused(park, 404, "", "schedule 'nobody' not found", "POST", f"/v1/schedules/nobody/{verb}")
        refused(park, 400, "schedule", "must not begin with a dot", "POST", f"/v1/schedules/.x/{verb}")
        refused(park, 400, "force", "unknown field", "POST", path, {"force": True})
        refused(park, 403, "Origin", "not an allowed origin", "POST", path, headers={"Origin": "https://other.example"})
        assert park.ask("GET", path)[0] == 405
    shown = park.get("/v1/schedules/purge")
    assert "paused" not in shown and shown["runs"] == [], shown


def export_what_the_alerts_use(park, port):
    used = set(re.findall(r"conclave_scheduler_\w+", RULES.read_text()))
    assert len(used) >= 8, used
    wait_for("the api and the leader export them", lambda: all(
        used <= set(re.findall(r"^\w+", http_get(f"http://127.0.0.1:{at}/metrics")[1], re.M)) for at in (park.port, port)))


def show_the_leader(park):
    def scheduler():
        return park.get("/v1/status")["scheduler"]
    assert scheduler()["running"] and str(park["scheduler"].pid) in scheduler()["leader"] and scheduler()["standby"] == 0, scheduler()
    park.start_verb("second", "scheduler", "--ttl", park.ttl)
    wait_for("one stands by", lambda: scheduler()["standby"] == 1)
    assert park.metric('conclave_scheduler_schedulers{name="main"}') == 2
    park["scheduler"].stop()
    wait_for("the second leads", lambda: str(park["second"].pid) in (scheduler()["leader"] or ""))
    park["second"].stop()
    wait_for("none leads", lambda: scheduler() == {"running": False, "leader": None, "standby": 0})
    assert park.metric('conclave_scheduler_schedulers{name="main"}') == 0
    park.submit("waits", "true")
    assert park.get("/v1/queue")["queue"][0]["why"].startswith("no scheduler is running")
    shown = park.get("/v1/schedules/purge")
    assert shown["blocker"] == "no_scheduler" and shown["next"] == [], shown


def main(arguments):
    port = free_ports(1)[0]
    with Park(arguments[0], scheduler_flags=("--metrics", f"127.0.0.1:{port}")) as park:
        park.await_leader()
        for part in (pause_and_resume, overlap_holds, show_results, show_runs_that_did_not_start, refuse_bad_calls):
            part(park)
            print(part.__name__)
        export_what_the_alerts_use(park, port)
        show_the_leader(park)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
