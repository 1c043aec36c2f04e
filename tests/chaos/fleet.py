"""Locksmith, the scheduler and discovery on a site with fleet=on: jobs keep coming, users look the service up, and a rollout reboots all workers."""
import contextlib
import itertools
import json
import random
import socket
import struct
import subprocess
import threading
import time
from collections.abc import Callable

from fleet_oracles import Event, check_jobs, check_slots, check_traffic
from journal import DISTURBED, QUORUM_ROLLED_BACK, REPLACING
from liveness import Liveness
from script import WORKERS
from workers import DNS_PORT, EVENTS, Front, Worker
from world import NotPossible, World

SLOTS = 1
JOB_SECONDS_MAX = 4
SUBMIT_SECONDS, LOOKUP_SECONDS = 2, 0.25
REBOOT_SECONDS = 45  # for a machine's turn: its jobs, 15 s of draining, the reboot and the checks
QUERY = struct.pack("!6H", 1, 0, 1, 0, 0, 0) + b"\3web\7service\10conclave\0" + struct.pack("!2H", 1, 1)


class Fleet:
    def __init__(self, world: World, liveness: Liveness) -> None:
        self.world, self.journal, self._liveness = world, world.journal, liveness
        self._workers: list[Worker] = []
        self._events: list[Event] = []
        self._served: dict[str, set[str]] = {}  # the workers that DNS and the rendered file have named last
        self._log = world.others.directory / EVENTS
        self._resumed = 0.0

    def start(self) -> None:
        setting = self.world.others, self.world.programs.tools, self.world.cluster
        self._log.touch()
        self._front, self._workers = Front(*setting), [Worker(name, *setting) for name in WORKERS]
        self._set_policy()
        for fleet_host in self._front, *self._workers:
            self.world.fleet_hosts[fleet_host.name] = fleet_host
            fleet_host.boot()
        for activity in self._submit_jobs, self._look_up:
            threading.Thread(target=activity, daemon=True).start()
        self._await_service()

    def rollout(self) -> None:
        """Returns when the first machine drains, if the cluster is undisturbed. The rollout goes on during the next steps."""
        if self._rolling():
            raise NotPossible("the last rollout has not ended")
        began = time.monotonic()
        for worker in self._workers:
            worker.sentinel.touch()
        if DISTURBED not in self.journal.current():
            self._expect("a machine begins to drain", lambda: any(event.what == "drain" and event.at > began for event in self._events))

    def resume_if_due(self) -> None:
        """After a recovery or restore, the manual has the operator check the machines that were rebooting, repeat lost changes, and resume."""
        now = time.monotonic()
        if not self._workers or DISTURBED in self.journal.current() or self.journal.facts("", self._resumed, now).isdisjoint({REPLACING, QUORUM_ROLLED_BACK}):
            return
        self._resumed = now
        self._await_service()
        self._set_policy()
        for command in ("locksmithctl", "resume", "--all"), ("conclave-scheduler", "resume"):
            self._run(*command, code=None)  # each fails if nothing waits

    def finish(self) -> None:
        """The rollout must end, all instances must get traffic, and a new job must run."""
        if self._workers:
            self._expect("the rollout ends", lambda: not self._rolling(), REBOOT_SECONDS * len(self._rolling()))
            self._await_service()
            self._run("conclave-scheduler", *self._submission("last", 0))
            self._expect("a new job starts", lambda: any(event.detail == "last" for event in self._events))
            self.journal.note(f"checked {self._count('reboot')} reboots, {self._count('start')} jobs and {self._count('lookup')} lookups")

    def check(self) -> None:
        events = list(self._events)
        for violation in *check_slots(events, SLOTS), *check_jobs(events), *check_traffic(events):
            self.journal.report(*violation[:4], lookback=violation.at - violation.since)

    def _count(self, what: str) -> int:
        return sum(event.what == what for event in self._events)

    def _rolling(self) -> list[Worker]:
        return [worker for worker in self._workers if worker.needs_reboot() or self._state(worker).get("stage") != "idle"]

    def _state(self, worker: Worker) -> dict[str, str]:
        with contextlib.suppress(FileNotFoundError):
            return dict(json.loads((worker.folder / "state.json").read_text()))
        return {}

    def _await_service(self) -> None:
        began = time.monotonic()
        self._expect("all instances get traffic", lambda: self._events and self._events[-1].at > began and self._served.get("dns") == self._served.get("render") == set(WORKERS),
                     REBOOT_SECONDS)

    def _expect(self, what: str, condition: Callable[[], object], more_seconds: float = 0) -> None:
        seconds = self._liveness.limit + more_seconds
        if not self._liveness.wait(seconds, condition):
            states = "; ".join(f"{worker.name} is {state.get('stage')}: {state.get('detail')}" for worker in self._workers for state in [self._state(worker)])
            self.journal.report("stalled", "fleet", f"waited {seconds} s until {what}; {states}; served: {self._served}")

    def _set_policy(self) -> None:
        self._run("locksmithctl", "group", "set", f"slots={SLOTS}", "trial=0s")

    def _run(self, program: str, *words: object, code: int | None = 0) -> None:
        self.world.cluster.run(self.world.programs.tools / program, "--timeout", "30s", *words, code=code)

    def _submission(self, job: str, seconds: int) -> list[str]:
        return ["submit", "--id", job, "--env", f"EVENTS={self._log}", "--", f'echo "$CONCLAVE_AGENT start {job}" >>"$EVENTS"; sleep {seconds}']

    def _submit_jobs(self) -> None:
        """A submission may fail, and is not repeated."""
        for number in itertools.count(1):
            if self.world.shared.stopping.wait(SUBMIT_SECONDS):
                return
            subprocess.run([self.world.programs.tools / "conclave-scheduler", "--connection", self.world.cluster.connection,
                            *self._submission(f"job{number}", random.randint(0, JOB_SECONDS_MAX))], capture_output=True, check=False)

    def _look_up(self) -> None:
        """Also reads the machines' events before and after each lookup, which puts both into one order."""
        with self._log.open() as log:
            def read_events() -> None:
                self._events += [Event(time.monotonic(), *line.split()) for line in log.readlines()]

            while True:
                time.sleep(LOOKUP_SECONDS)
                read_events()
                self._events.append(Event(time.monotonic(), "front", "lookup"))
                served = {"dns": self._resolve(), "render": self._read_rendered()}
                read_events()
                self._served = served
                self._events += [Event(time.monotonic(), name, "traffic", source) for source, names in served.items() for name in names]

    def _resolve(self) -> set[str]:
        with socket.socket(type=socket.SOCK_DGRAM) as resolver, contextlib.suppress(OSError):
            resolver.settimeout(1)
            resolver.sendto(QUERY, (self._front.host.address, DNS_PORT))
            response = resolver.recv(512)
            return {worker.name for worker in self._workers if socket.inet_aton(worker.host.address) in response}
        return set()

    def _read_rendered(self) -> set[str]:
        text = self._front.rendered.read_text() if self._front.rendered.exists() else ""
        return {worker.name for worker in self._workers if f"{worker.host.address}:80" in text}
