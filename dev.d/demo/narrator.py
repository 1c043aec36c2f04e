"""Prints a line for each change that it sees in locksmithd's status files, in the balancer and in the responses."""
import json
import time
from typing import Any

from .fleet import Fleet
from .machine import TRIAL_SECONDS


def describe(status: dict[str, Any]) -> tuple[str, str] | None:
    """The kind of a machine's state and a line about it, if that state is worth a line."""
    stage, detail, cause = status.get("stage"), status.get("detail", ""), status.get("blocked_by")
    if status.get("action", "").startswith("revert"):
        return "revert", f"has regressed, and begins the {status['action']}"
    if status.get("needs_person"):
        return "operator", f"needs an operator: {detail}"
    if stage == "draining" and "waiting for jobs" in detail:
        return "jobs", f"takes no new jobs, and waits for {detail.rpartition(': ')[2]}"
    if stage == "undoing":
        return "undo", f"undoes its drain: {detail}"
    if stage in ("waiting", "queueing") and cause in ("service", "paused", "frozen"):
        return cause, f"waits: {detail}"
    return None


class Narrator:
    def __init__(self, fleet: Fleet) -> None:
        self._fleet, self._start = fleet, time.monotonic()
        self._seen: dict[tuple[str, str], object] = {}

    def tick(self) -> None:
        fleet = self._fleet
        in_balancer = fleet.in_balancer()
        # A machine that releases the slot comes before the one that takes it.
        for machine, status in sorted(((one, one.status()) for one in fleet.machines), key=lambda pair: bool(pair[1].get("slot"))):
            name, listed = machine.name, machine in in_balancer
            if status:
                has_slot = bool(status["slot"])
                if self._changed(name, "slot", has_slot):
                    self._say(name, "takes the slot" if has_slot else "releases the slot")
                    if not has_slot and self._is_on_trial(name):
                        self._say(name, f"is on trial for {TRIAL_SECONDS} s, and the others wait")
            self._tell(name, "balancer", listed, "is back in the load balancer" if listed else "is out of the load balancer")
            self._tell(name, "state", *(describe(status) or ("", "")))
            self._tell(name, "power", machine.is_up(), "" if machine.is_up() else "reboots")
            if version := fleet.requests.versions.get(name):
                self._tell(name, "version", version, f"serves version {version}" + (", and is watched under traffic" if status.get("slot") else ""))
        # Failures come in bursts, so they get at most a line a second.
        if self._changed("load", "second", int(time.monotonic())):
            self._tell("requests", "failed", fleet.requests.failed, f"that failed: {fleet.requests.failed} ({fleet.requests.last_failure})")
            self._tell("jobs", "failed", fleet.jobs.failed, f"that failed: {fleet.jobs.failed} ({fleet.jobs.last_failure})")

    def _is_on_trial(self, name: str) -> bool:
        group = json.loads(self._fleet.run("locksmithctl", "-o", "json", "status").stdout or "{}")
        return any(trial["host"] == name for trial in group.get("trials", []))

    def _changed(self, subject: str, topic: str, value: object) -> bool:
        before = self._seen.get((subject, topic), value)
        self._seen[subject, topic] = value
        return value != before

    def _tell(self, subject: str, topic: str, value: object, line: str) -> None:
        if self._changed(subject, topic, value) and line:
            self._say(subject, line)

    def _say(self, subject: str, line: str) -> None:
        print(f"{time.monotonic() - self._start:4.0f}s  {subject} {line}", flush=True)
