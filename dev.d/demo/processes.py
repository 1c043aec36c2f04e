"""Starts processes, and makes sure that neither they nor their descendants outlive the demo. Only the main thread may use this."""
import contextlib
import ctypes
import os
import pathlib
import signal
import subprocess
from collections.abc import Iterable, Mapping

PR_SET_CHILD_SUBREAPER = 36
Process = subprocess.Popen[bytes]


def child_pids() -> list[int]:
    found = []
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            if int(pathlib.Path("/proc", name, "stat").read_bytes().rpartition(b")")[2].split()[1]) == os.getpid():
                found.append(int(name))
    return found


class Processes:
    def __init__(self) -> None:
        self._started: dict[int, Process] = {}
        # Jobs are made to survive their agent. As orphans they become children of this process, where `kill_all` finds them.
        if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
            raise OSError(ctypes.get_errno(), "cannot adopt orphaned processes")

    def start(self, command: Iterable[object], environment: Mapping[str, str], log: pathlib.Path) -> Process:
        """The process runs in the directory of its log. It does not get the terminal's Ctrl-C, and dies if the demo is killed."""
        with log.open("ab") as output:
            process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *map(str, command)], env=environment, cwd=log.parent,
                                       stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)
        self._started[process.pid] = process
        return process

    def reap(self) -> None:
        """Collects the children that have exited, so that orphans do not pile up as zombies."""
        self._started = {pid: process for pid, process in self._started.items() if process.returncode is None}
        with contextlib.suppress(ChildProcessError):
            while exited := os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT):
                self._wait(exited.si_pid)

    def kill_all(self) -> None:
        self.reap()
        # Each round orphans the next generation. A child's pid cannot be reused before it is collected here.
        while children := child_pids():
            for pid in children:
                os.kill(pid, signal.SIGKILL)
            for pid in children:
                self._wait(pid)

    def _wait(self, pid: int) -> None:
        if pid in self._started:
            self._started.pop(pid).wait()
        else:
            os.waitpid(pid, 0)
