"""Background processes that never outlive their test. They are stopped by pid, never by name."""
import contextlib
import ctypes
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Generic, TypeVar

from .checks import TIMEOUT, Failure, wait_for

PR_SET_PDEATHSIG = 1
LIBC = ctypes.CDLL(None)
LOG_LINES = 25  # of each process, shown after a failure
SANITIZER_REPORT = re.compile(r"^(==\d+==ERROR: \w+Sanitizer|WARNING: ThreadSanitizer|\S+:\d+:\d+: runtime error: )", re.M)
Folder = str | pathlib.Path


class Interrupted(BaseException):
    """Raised by end_on_signals. It is no Exception, so that only the outermost handler catches it."""


def start(command: Iterable[object], preexec_fn: Callable[[], object] = int, **options: Any) -> subprocess.Popen[Any]:
    """Like Popen, but the child has its own process group and dies with this process, however this process dies."""
    # The kernel ties the death signal to the thread that started the child.
    assert threading.current_thread() is threading.main_thread(), "only the main thread may start processes"

    def prepare() -> None:
        LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
        if not options.get("start_new_session"):
            os.setpgid(0, 0)
        preexec_fn()

    options.setdefault("stdin", subprocess.DEVNULL)
    return subprocess.Popen([str(word) for word in command], preexec_fn=prepare, **options)


def kill_all(processes: list[subprocess.Popen[Any]]) -> None:
    """Kills processes of `start` at the same moment, with the children in their process groups."""
    for process in processes:
        if process.returncode is None:  # once a process has been collected, its pid may belong to another
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.kill()
    for process in processes:
        process.wait()


def stop_all(processes: list[subprocess.Popen[Any]], seconds: float = 20) -> None:
    """Sends SIGTERM, and kills the processes that still run after `seconds`."""
    for process in processes:
        process.terminate()
    for process in processes:
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(seconds)
    kill_all(processes)


def end_on_signals(seconds: float) -> None:
    """Turns terminating signals, and a timeout, into Interrupted, so that `with` blocks clean up."""
    numbers = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGALRM)

    def interrupt(number: int, _frame: object) -> None:
        for other in numbers:
            signal.signal(other, signal.SIG_IGN)
        raise Interrupted(f"timed out after {seconds:g} s" if number == signal.SIGALRM else signal.Signals(number).name)

    for number in numbers:
        signal.signal(number, interrupt)
    signal.alarm(int(seconds))


def output_of(command: list[str]) -> str:
    """The standard output of a short command, or "" if the command cannot run."""
    try:
        return subprocess.run(command, capture_output=True, text=True, timeout=10, check=False, env={**os.environ, "LC_ALL": "C"}).stdout
    except (OSError, subprocess.TimeoutExpired):
        return ""


def _stat(pid: int) -> list[str]:
    return pathlib.Path(f"/proc/{pid}/stat").read_text(errors="replace").rpartition(")")[2].split()


def state(pid: int) -> str:
    """The letter that ps shows for a process or thread, such as T for stopped. Z if it has exited."""
    try:
        return _stat(pid)[0]
    except (FileNotFoundError, ProcessLookupError):
        return "Z"


def processor_seconds(pid: int) -> float:
    return sum(map(int, _stat(pid)[11:13])) / os.sysconf("SC_CLK_TCK")


def resident(pid: int, peak: bool = False) -> int:
    """Resident memory in bytes: now, or the most so far."""
    status = pathlib.Path(f"/proc/{pid}/status").read_text(errors="replace")
    return 1024 * int(status.split("VmHWM:" if peak else "VmRSS:")[1].split()[0])


class Process:
    """A program that can be started repeatedly. Its output is appended to NAME.log in the directory of its group."""

    def __init__(self, group: "Group[Any]", name: str, command: Iterable[object] = ()) -> None:
        self.group, self.name, self._command = group, name, list(command)
        self.log_file = group.directory / f"{name}.log"
        self._log_start = 0
        self._process: subprocess.Popen[bytes] | None = None
        group.nodes[name] = self

    def command(self) -> list[object]:
        return self._command

    def is_healthy(self) -> bool:
        """Subclasses send a request. An OSError counts as false."""
        return True

    @property
    def process(self) -> subprocess.Popen[bytes]:
        assert self._process is not None, f"{self.name} was never started"
        return self._process

    @property
    def pid(self) -> int:
        return self.process.pid

    def runs(self) -> bool:
        return self._process is not None and self._process.poll() is None

    def start(self) -> None:
        """Subclasses also wait until the program serves."""
        self.launch()

    def launch(self) -> None:
        """Returns as soon as the process exists: for one that cannot serve yet, or whose start the test observes."""
        assert not self.runs(), f"{self.name} is already running"
        with self.log_file.open("ab") as log:
            self._log_start = log.tell()
            options: dict[str, Any] = {"env": {**os.environ, **self.group.environment}, **self.group.start_options}
            self._process = start(self.command(), stdout=log, stderr=log, **options)

    def stop(self, how: signal.Signals = signal.SIGTERM) -> int:
        """Signals the process alone, not its children, and returns its exit code."""
        self.process.send_signal(how)
        return self.process.wait(TIMEOUT)

    def pause(self) -> None:
        """Returns when all threads have stopped; sending the signal does not wait for that."""
        self.process.send_signal(signal.SIGSTOP)
        wait_for(f"{self.name} stops", lambda: all(state(int(thread)) in "TZ" for thread in os.listdir(f"/proc/{self.pid}/task")))

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)

    def log(self, offset: int = 0) -> str:
        """The output of all runs."""
        return self.log_file.read_bytes()[offset:].decode(errors="replace") if self.log_file.exists() else ""

    def output(self) -> str:
        """The output since the last start."""
        return self.log(self._log_start)

    def await_output(self, text: str) -> None:
        wait_for(f"{self.name} logs '{text}'", lambda: text in self.output())

    def check_runs(self) -> bool:
        """Raises instead of returning false, so that a wait for a dead process ends at once."""
        if not self.runs():
            raise Failure(f"{self.name} exited with code {self.process.returncode}: {self.output()[-1000:]}")
        return True


P = TypeVar("P", bound=Process)
G = TypeVar("G", bound="Group[Any]")


class Group(Generic[P]):
    """Processes that share a directory. `with` starts them and waits until they are ready; leaving it kills them.

    Without `directory` the group makes a temporary one, below `parent` if given, and removes it in `close`.
    Methods select a process by its name, by its position, or by the object itself.
    """

    def __init__(self, directory: Folder | None = None, parent: Folder | None = None, environment: Mapping[str, str] | None = None) -> None:
        self._temporary = directory is None
        self.directory = pathlib.Path(directory or tempfile.mkdtemp(prefix="conclave-", dir=parent)).absolute()
        self.nodes: dict[str, P] = {}
        self.environment = dict(environment or {})  # added to that of this process
        self.start_options: dict[str, Any] = {}  # for Popen

    def __getitem__(self, which: int | str | P) -> P:
        if isinstance(which, int):
            return list(self.nodes.values())[which]
        return self.nodes[which] if isinstance(which, str) else which

    def __enter__(self: G) -> G:
        try:
            self.start()
            self.await_ready()
        except BaseException:
            self.close(failed=True)
            raise
        return self

    def __exit__(self, error: object, *_: object) -> None:
        self.close(failed=error is not None)

    def spawn(self, name: str, command: Iterable[object]) -> Process:
        """Starts a further program. It replaces an earlier one of that name, which must have exited."""
        assert name not in self.nodes or not self[name].runs(), f"{name} is already running"
        node = Process(self, name, command)
        node.start()
        return node

    def running(self) -> list[P]:
        return [node for node in list(self.nodes.values()) if node.runs()]

    def pids(self) -> list[int]:
        return [node.pid for node in self.nodes.values()]

    def start(self, *which: int | str | P) -> None:
        """Starts these processes, or all."""
        for one in which or self.nodes:
            self[one].start()

    def launch(self, *which: int | str | P) -> None:
        """Launches these processes, or all, and waits for nothing."""
        for one in which or self.nodes:
            self[one].launch()

    def await_ready(self) -> None:
        for node in self.nodes.values():
            wait_for(f"{node.name} is healthy", lambda: node.check_runs() and node.is_healthy(), ignore=OSError)

    def stop(self) -> None:
        stop_all([node.process for node in self.running()])

    def kill(self, *which: int | str | P) -> None:
        """Kills these processes, or all, at the same moment, as a power failure does."""
        kill_all([self[one].process for one in which or self.nodes if self[one].runs()])

    def close(self, failed: bool = False) -> None:
        """Shows the logs after a failure. Fails on a sanitizer's report, which a test that tolerates dying processes would miss."""
        self.kill()
        logs = {name: node.log() for name, node in self.nodes.items()}
        if self._temporary:
            shutil.rmtree(self.directory, ignore_errors=True)
        for name, log in logs.items():
            if failed and log:
                print(f"--- the log of {name}", *log.splitlines()[-LOG_LINES:], sep="\n", flush=True)
        for name, log in logs.items():
            if report := SANITIZER_REPORT.search(log):
                raise Failure(f"a sanitizer reported an error in {name}:\n{log[report.start():][:20000]}")
