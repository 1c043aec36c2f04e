"""The two rollouts, and what must hold during them. The story only begins them and watches; the programs decide the rest."""
import contextlib
import time
from collections.abc import Callable

from . import DemoError
from .fleet import Fleet
from .machine import TRIAL_SECONDS, Machine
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
        self._locksmithctl = "locksmithctl"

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

    def shorten_trial(self) -> None:
        if (ran := self._fleet.run(self._locksmithctl, "group", "set", f"trial={TRIAL_SECONDS}s")).returncode != 0:
            raise DemoError(f"cannot set the trial: {ran.stderr.strip()}")
        print(f"The first machine of a rollout gets a trial of {TRIAL_SECONDS} seconds; the default is 15 minutes.", flush=True)

    def roll_out_good_update(self) -> None:
        fleet = self._fleet
        print(f"\nVersion {GOOD_VERSION} is installed on all machines, and needs a reboot.", flush=True)
        for machine in fleet.machines:
            machine.install(GOOD_VERSION)
        self._wait("the update to reach all machines", lambda: set(fleet.requests.versions.values()) == {GOOD_VERSION} and self._is_settled())
        counts = self._count()
        print(f"All machines run version {GOOD_VERSION}.\n{counts}", flush=True)

    def roll_out_bad_deploy(self) -> None:
        fleet, reached = self._fleet, set[Machine]()
        words = ["run", "deploy", "--all", "--arg", BAD_VERSION, "--service", "web", "--wait"]
        print(f"\nVersion {BAD_VERSION} starts well, but fails its health check under traffic.\n$ locksmithctl {' '.join(words)}", flush=True)
        run = fleet.run_in_background("deploy.log", self._locksmithctl, *words)

        def is_contained() -> bool:
            reached.update(machine for machine in fleet.machines if machine.installed() == BAD_VERSION)
            if len(reached) > 1:
                raise DemoError(f"the bad deploy was not stopped: it reached {names(reached)}")
            return True

        self._wait("the deploy to end", lambda: is_contained() and run.poll() is not None)
        if run.returncode == 0 or not reached:
            raise DemoError(f"`locksmithctl run` exited with code {run.returncode}, and reached {names(reached) or 'no machine'}; see deploy.log")
        broken, = reached
        self._wait(f"{broken.name} to revert", lambda: is_contained() and self._is_settled() and fleet.requests.versions[broken.name] != BAD_VERSION)
        # A run that was only slow would give the slot to the next machine in this time.
        counts = self._count()
        if not (is_contained() and self._is_settled()):
            raise DemoError(f"the bad deploy was not stopped: it goes on after the revert of {broken.name}")
        print(f"The bad deploy stopped at {broken.name}, which is back on version {broken.installed()}.\n{counts}", flush=True)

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


def names(machines: set[Machine]) -> str:
    return " and ".join(sorted(machine.name for machine in machines))
