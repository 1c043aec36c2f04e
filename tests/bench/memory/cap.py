"""A bound for the memory of the processes that are measured: without one a mistake takes the machine with it."""
import contextlib
import os
import pathlib
import resource
from collections.abc import Callable, Iterator

ROOT = pathlib.Path("/sys/fs/cgroup")


def own_group(controller: str) -> str:
    """Where this process is among the control groups; "" names the one of version 2."""
    for line in pathlib.Path("/proc/self/cgroup").read_text(encoding="ascii").splitlines():
        _, controllers, path = line.split(":", 2)
        if controller in controllers.split(","):
            return path.lstrip("/")
    raise OSError(f"cannot find the cgroup for {controller or 'version 2'}")


def make_group(limit: int, name: str = "") -> pathlib.Path:
    """A group below our own, whose limit counts as well; in version 2 that one must not have processes, so there it is one of the root's."""
    name = name or f"conclave-memory-{os.getpid()}"
    if (ROOT / "memory").is_dir():
        group = ROOT / "memory" / own_group("memory") / name
        limit_file = "memory.limit_in_bytes"
    else:
        group = ROOT / name
        limit_file = "memory.max"
    group.mkdir()
    try:
        (group / limit_file).write_text(str(limit), encoding="ascii")
    except OSError:
        group.rmdir()
        raise
    return group


@contextlib.contextmanager
def capped(limit: int) -> Iterator[tuple[Callable[[], None], str]]:
    """What a child is to call before it becomes the program, and how it is bound. The children have ended when the context ends."""
    try:
        group = make_group(limit)
    except OSError:
        yield lambda: resource.setrlimit(resource.RLIMIT_AS, (4 * limit, 4 * limit)), "address space"
        return

    def enter() -> None:
        (group / "cgroup.procs").write_text(str(os.getpid()), encoding="ascii")

    try:
        yield enter, "control group"
    finally:
        group.rmdir()
