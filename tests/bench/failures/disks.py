"""The members' disks. They are in memory, so that the machine's own disk plays no part."""
import pathlib
import subprocess

from harness import processes, wait_for

HANG_MS = 10**9


class Disk:
    def __init__(self, folder: pathlib.Path, slow_flushes: str | None) -> None:
        """Only a disk with the program `slow_flushes` can be slow. That costs processor time, so most scenarios do without."""
        folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=3g", "disk", folder], check=True)
        self.path, self._control = folder / "mount", folder / "control"
        self.path.mkdir()
        if slow_flushes:
            (folder / "files").mkdir()
            processes.start([slow_flushes, folder / "files", self.path, self._control])
            wait_for(f"{self.path} is mounted", self.path.is_mount)

    def set_flush_time(self, ms: int) -> None:
        """Applies to flushes under way too."""
        with self._control.open("a") as control:
            control.truncate(ms)
