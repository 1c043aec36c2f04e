"""The processor time and the peak memory of a server during some calls."""
import ctypes
import dataclasses
import os
import pathlib
import time

from harness import processes

LOOK_SECONDS, QUIET_LOOKS, LOOKS_MAX = 0.001, 2, 5000


@dataclasses.dataclass(frozen=True)
class Cost:
    seconds: float  # of one call
    peak_bytes: int


def processor_seconds(pid: int) -> float:
    """From the scheduler's own count in nanoseconds. /proc/PID/stat has steps of 10 ms."""
    clock = ctypes.c_int()
    if error := processes.LIBC.clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, os.strerror(error))
    return time.clock_gettime(clock.value)


class Meter:
    def __init__(self, pids: list[int]) -> None:
        self.pids = pids
        self.await_quiet()
        for pid in pids:
            pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")  # resets the peak; see proc(5)
        self.before = sum(map(processor_seconds, pids))

    def await_quiet(self) -> None:
        """Looks at the threads' states, because one that waits for a busy processor uses no time, but has work left."""
        quiet = 0
        for _ in range(LOOKS_MAX):
            works = any(processes.state(int(thread)) in "RD" for pid in self.pids for thread in os.listdir(f"/proc/{pid}/task"))
            quiet = 0 if works else quiet + 1
            if quiet == QUIET_LOOKS:
                return
            time.sleep(LOOK_SECONDS)

    def cost(self, calls: int) -> Cost:
        self.await_quiet()
        return Cost((sum(map(processor_seconds, self.pids)) - self.before) / calls, max(processes.resident(pid, peak=True) for pid in self.pids))
