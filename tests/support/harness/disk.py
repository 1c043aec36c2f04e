"""Flushes that are slow or hang. faults/slow_disk.c delays them."""
import contextlib
import pathlib
from collections.abc import Iterator

ALL_FILES, LOG_FILES = "", ".segment"
FOREVER = 10**6  # seconds


class Disk:
    """Controls the flushes of the commands that `wrap` returns. A change also applies to flushes under way, and outlasts a restart."""

    def __init__(self, programs: pathlib.Path, control: pathlib.Path) -> None:
        self._program, self._control = programs / "conclave-slow-disk", control
        self._delay = 0.0, ALL_FILES

    def wrap(self, *command: object) -> list[str]:
        return [str(word) for word in (self._program, "--control", self._control, *command)]

    def delay(self, seconds: float, files: str = ALL_FILES) -> None:
        """Each flush of a file whose path contains `files` takes that much longer."""
        self._delay = seconds, files
        self._write_rule(seconds, files)

    def hang(self, files: str = LOG_FILES) -> None:
        self._write_rule(FOREVER, files)

    def release(self) -> None:
        """Ends a hang. The last `delay` applies again."""
        self._write_rule(*self._delay)

    def delayed_threads(self) -> list[str]:
        """The name of the thread of each flush that has waited since the last change."""
        return self._control.read_text().splitlines()[1:]

    def _write_rule(self, seconds: float, files: str) -> None:
        draft = self._control.with_name(self._control.name + ".new")
        draft.write_text(f"{round(seconds * 1e6)} {files}\n")
        draft.replace(self._control)


@contextlib.contextmanager
def hanging(*disks: Disk, files: str = LOG_FILES) -> Iterator[None]:
    for disk in disks:
        disk.hang(files)
    try:
        yield
    finally:
        for disk in disks:
            disk.release()
