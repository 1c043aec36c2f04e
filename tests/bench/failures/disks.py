"""The members' disks. They are in memory, so that the machine's own disk plays no part."""
import pathlib
import subprocess

from harness.disk import Disk


class MemoryDisk(Disk):
    def __init__(self, programs: pathlib.Path, folder: pathlib.Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=3g", "disk", folder], check=True)
        super().__init__(programs, folder / "control")
        self.path = folder
