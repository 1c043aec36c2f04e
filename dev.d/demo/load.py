"""The requests and jobs that flow during the demo, and their counts."""
import collections
import threading
import time

from .balancer import get
from .processes import Process, Processes
from .site import Site

REQUEST_INTERVAL_SECONDS, JOB_INTERVAL_SECONDS, JOB_SECONDS = 0.02, 0.5, 3
PENDING_JOBS_MAX = 24


class Requests(threading.Thread):
    """Sends one request after the other through the balancer, and retries none."""

    def __init__(self, site: Site) -> None:
        super().__init__(daemon=True)
        self.succeeded = self.failed = 0
        self.last_failure = ""
        self.versions: dict[str, str] = {}  # by machine, from its latest response
        self._address, self._stopping = site.address("balancer"), threading.Event()

    def run(self) -> None:
        while not self._stopping.wait(REQUEST_INTERVAL_SECONDS):
            status, text = get(self._address)
            if status == 200:
                machine, _, version = text.strip().partition(" runs version ")
                self.versions = self.versions | {machine: version}  # a new dict, because the main thread iterates over the old one
                self.succeeded += 1
            else:
                self.last_failure = f"{status} {text.strip()}"
                self.failed += 1

    def stop(self) -> None:
        self._stopping.set()
        if self.is_alive():
            self.join()


class Jobs:
    """Submits jobs that get no second attempt. Each records its own start and end, so the count does not rest on the scheduler's word."""

    def __init__(self, site: Site, processes: Processes) -> None:
        self.submitted = self.failed = 0
        self.last_failure = ""
        self.pending: dict[int, Process] = {}  # by the job's number
        self._site, self._processes = site, processes
        self._submit_at = 0.0
        self._ledger = site.folder / "jobs.ledger"
        self._ledger.touch()

    def tick(self) -> None:
        for number, process in list(self.pending.items()):
            if process.poll() is not None:
                del self.pending[number]
                if process.returncode != 0:
                    self.last_failure = f"`submit --wait` of job-{number} exited with code {process.returncode}; see submit.log"
                    self.failed += 1
        if time.monotonic() >= self._submit_at and len(self.pending) < PENDING_JOBS_MAX:
            self._submit()

    def ran_once(self, count: int) -> int:
        """How many of the first `count` jobs have started once and ended once."""
        lines = collections.Counter(self._ledger.read_text().splitlines())
        return sum(lines[f"start job-{number}"] == lines[f"end job-{number}"] == 1 for number in range(1, count + 1))

    def _submit(self) -> None:
        self.submitted += 1
        self._submit_at = time.monotonic() + JOB_INTERVAL_SECONDS
        script = f'echo start $CONCLAVE_JOB >>"$LEDGER" && sleep {JOB_SECONDS} && echo end $CONCLAVE_JOB >>"$LEDGER"'
        command = ["conclave-scheduler", "submit", "--wait", "--id", f"job-{self.submitted}", "--attempts", "1", "--env", f"LEDGER={self._ledger}",
                   "--", "sh", "-c", script]
        self.pending[self.submitted] = self._processes.start(command, self._site.environment(), self._site.folder / "submit.log")
