"""Small file systems that only the test and its children see."""
import os
import pathlib
import subprocess
import sys

from harness import TestCase, skip

MIB = 1 << 20
UNSHARE = ["unshare", "--user", "--map-root-user", "--mount"]


def enter_mount_namespace() -> None:
    """Runs this script again in a mount namespace of its own, unless it is there already."""
    if "CONCLAVE_OWN_MOUNTS" in os.environ:
        return
    if subprocess.run([*UNSHARE, "true"], check=False).returncode != 0:
        skip("this system forbids user namespaces")
    os.execvpe(UNSHARE[0], [*UNSHARE, *sys.orig_argv], {**os.environ, "CONCLAVE_OWN_MOUNTS": "1"})


def mount_volume(test: TestCase, name: str, mebibytes: int) -> pathlib.Path:
    volume = pathlib.Path(test.folder, f"volume-{name}")
    volume.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mebibytes}m", "none", volume], check=True)
    test.addCleanup(subprocess.run, ["umount", "--lazy", volume], check=True)
    return volume


def resize_volume(volume: pathlib.Path, mebibytes: int) -> None:
    # Naming the source keeps mount from repeating the old options, whose user ids are invalid in this namespace.
    subprocess.run(["mount", "-o", f"remount,size={mebibytes}m", "none", volume], check=True)
