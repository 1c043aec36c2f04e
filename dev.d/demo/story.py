"""The two rollouts, and what must hold during them. The story only installs updates and watches; the programs decide the rest."""
import contextlib
import time
from collections.abc import Callable

from . import DemoError
from .fleet import Fleet
from .machine import HOLD_SECONDS, Machine
from .narrator import Narrator

TICK_SECONDS, WAIT_SECONDS = 0.05, 180
GOOD_VERSION, BAD_VERSION = "2", "3-bad"


class Interrupted(Exception):
    def __init__(self, signal: int) -> None:
        super().__init__(signal)
        self.signal = signal


class Story:
    def __init__(self, fleet: Fleet, signals: list[int]) -> None:
        """The story raises Interrupted as soon as `signals` is not empty."""
        self._fleet, self._signals = fleet, signals
        self._narrator: Narrator | None = None

    def start(self) -> None:
        fleet = self._fleet
        print(f"Starting three pretend machines in {fleet.site.folder}", flush=True)
        fleet.start()
        self._wait("the machines to start", self._is_settled)
        self._wait("the scheduler's agents", lambda: fleet.run("conclave-scheduler", "agents").stdout.split().count("ready") == len(fleet.machines))
        fleet.requests.start()
        self._wait("the first requests and jobs", lambda: len(fleet.requests.versions) == len(fleet.machines) and fleet.jobs.ran_once(1) == 1)
        print(f"Requests and jobs are flowing. The dashboard is at {fleet.dashboard}", flush=True)
        self._narrator = Narrator(fleet)
        self._narrator.tick()

    def roll_out_good_update(self) -> None:
        fleet = self._fleet
        print(f"\nVersion {GOOD_VERSION} is installed on all machines, and needs a reboot.", flush=True)
        for machine in fleet.machines:
            machine.install(GOOD_VERSION)
        self._wait("the update to reach all machines", lambda: set(fleet.requests.versions.values()) == {GOOD_VERSION} and self._is_settled())
        counts = self._count()
        print(f"All machines run version {GOOD_VERSION}.\n{counts}", flush=True)

    def roll_out_bad_update(self) -> Machine:
        """Returns the machine at which the update has stopped."""
        fleet = self._fleet
        print(f"\nVersion {BAD_VERSION} is installed on all machines. It starts well, but fails its health check under traffic.", flush=True)
        boots = {machine: machine.boots for machine in fleet.machines}
        for machine in fleet.machines:
            machine.install(BAD_VERSION)

        def reached() -> list[Machine]:
            found = [machine for machine in fleet.machines if machine.boots != boots[machine] or not machine.is_up()]
            if len(found) > 1:
                raise DemoError(f"the bad update was not stopped: it reached {names(found)}")
            return found

        self._wait("the bad update to serve requests", lambda: reached() and BAD_VERSION in fleet.requests.versions.values())
        broken, = reached()
        others = [machine for machine in fleet.machines if machine is not broken]
        self._wait("locksmithd to report the bad update", lambda: reached() and fleet.in_balancer() == others and is_reported(broken))
        # A rollout that was only slow would give the slot to the next machine in this time.
        watch_until = time.monotonic() + HOLD_SECONDS
        counts = self._count()
        self._wait("the other machines to stay up", lambda: reached() and time.monotonic() >= watch_until)
        if fleet.in_balancer() != others or any(machine.status().get("slot") for machine in others):
            raise DemoError(f"the bad update was not stopped: another machine drains after {broken.name}")
        if (code := fleet.run("locksmithctl", "status", "--check").returncode) != 3:
            raise DemoError(f"`locksmithctl status --check` exited with code {code}, although {broken.name} is broken")
        print(f"The bad update stopped at {broken.name}; {names(others)} did not reboot.\n{counts}", flush=True)
        return broken

    def keep_running(self) -> None:
        """Failed requests and jobs are still printed, but are no error: the user may break things on purpose."""
        with contextlib.suppress(Interrupted):
            while True:
                self._tick()

    def _is_settled(self) -> bool:
        machines = self._fleet.machines
        return self._fleet.in_balancer() == machines and all(machine.status().get("stage") == "idle" for machine in machines)

    def _count(self) -> str:
        requests, jobs = self._fleet.requests, self._fleet.jobs
        submitted = jobs.submitted
        self._wait("the jobs to end", lambda: all(number > submitted for number in jobs.pending))
        failed, ran_once = requests.failed, jobs.ran_once(submitted)
        counts = f"{failed} of {requests.succeeded + failed:,} requests failed, and {ran_once} of {submitted} jobs ran exactly once."
        if failed or ran_once != submitted:
            raise DemoError(counts)
        return counts

    def _tick(self) -> None:
        time.sleep(TICK_SECONDS)
        if self._signals:
            raise Interrupted(self._signals[0])
        self._fleet.tick()
        if self._narrator:
            self._narrator.tick()

    def _wait(self, what: str, holds: Callable[[], object]) -> None:
        fleet, deadline = self._fleet, time.monotonic() + WAIT_SECONDS
        while time.monotonic() < deadline:
            self._tick()
            if fleet.requests.failed:
                raise DemoError(f"a request failed: {fleet.requests.last_failure}")
            if fleet.jobs.failed:
                raise DemoError(f"a job was lost: {fleet.jobs.last_failure}")
            if holds():
                return
        states = "".join(f"\n  {one.name}: {one.status().get('stage', 'down')} {one.status().get('detail', '')}" for one in fleet.machines)
        raise DemoError(f"waited {WAIT_SECONDS} s for {what}{states}")


def is_reported(machine: Machine) -> bool:
    """On a busy host the failure can come after the hold. The machine has then regressed, which stops the rollout too."""
    status = machine.status()
    # A machine that is stuck for another reason, such as a member that starts slowly, proves nothing about the update.
    names_instance = " of web " in status.get("detail", "") + status.get("failing", "")
    return names_instance and bool(status.get("needs_person") or status.get("regressed"))


def names(machines: list[Machine]) -> str:
    return " and ".join(machine.name for machine in machines)
