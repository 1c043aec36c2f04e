"""conclavectl and etcdctl as a link, which also measures them."""
import contextlib
import dataclasses
import os
import pathlib
import signal
import subprocess

from harness import TIMEOUT, Failure, processes

from .links import Link
from .rows import Row


@dataclasses.dataclass(frozen=True)
class Command:
    words: list[str]
    input: bytes = b""
    is_endless: bool = False  # it is interrupted when it has printed the row's marker


class Tool(Link):
    def __init__(self, program: list[str], directory: pathlib.Path) -> None:
        self.program, self.directory = program, directory
        self.seconds, self.peak_bytes = 0.0, 0  # of the calls since `encode`
        # Without the user's settings, which may name another cluster.
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(directory), "ETCDCTL_API": "3"}

    def run(self, command: Command) -> str:
        ran = subprocess.run([*self.program, *command.words], input=command.input, capture_output=True, timeout=TIMEOUT, env=self.environment, cwd=self.directory)
        if ran.returncode != 0:
            raise Failure(f"{' '.join(command.words)} failed: {ran.stderr.decode()}")
        return ran.stdout.decode()

    def encode(self, row: Row, requests: list[Command]) -> list[Command]:
        self.seconds, self.peak_bytes = 0.0, 0
        return requests

    def send(self, row: Row, request: Command) -> None:
        given, errors = self.directory / "tool-input", self.directory / "tool-errors"
        given.write_bytes(request.input)
        # A child of this process would inherit its peak memory, so time(1) stands between them.
        with given.open("rb") as stdin, errors.open("wb") as stderr:
            process = subprocess.Popen(["/usr/bin/time", "--format=\\n%M", *self.program, *request.words], stdin=stdin, stdout=subprocess.PIPE, stderr=stderr,
                                       env=self.environment, cwd=self.directory, start_new_session=True)
        with contextlib.ExitStack() as cleanups:
            cleanups.callback(processes.kill_all, [process])
            output = cleanups.enter_context(process.stdout)
            found = request.is_endless and any(row.marker in line for line in output)
            if found:
                os.killpg(process.pid, signal.SIGINT)
            found |= row.marker in output.read()
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
        text, _, peak_kib = errors.read_text().rstrip().rpartition("\n")
        self.seconds += usage.ru_utime + usage.ru_stime
        self.peak_bytes = max(self.peak_bytes, int(peak_kib) << 10)
        self.check(row, process.returncode != 0 and not (request.is_endless and found) and text, found)
