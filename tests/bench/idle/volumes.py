"""ext4 on block devices of their own, so that the kernel counts one member's writes and nothing else."""
import contextlib
import os
import pathlib
from collections.abc import Iterator

from harness import Failure, processes, require

from ..common import run
from ..compare import sampling

MIB = 1 << 20
CLONE_NEWNS = 0x20000


def make_mounts_private() -> None:
    """Volumes and their loop devices then end with this process, however it dies. Call it before the first thread starts."""
    if processes.LIBC.unshare(CLONE_NEWNS) != 0:
        raise Failure("cannot create a mount namespace; run this as root, on a machine that allows mounts and loop devices")
    run("mount", "--make-rprivate", "/")


@contextlib.contextmanager
def volume(folder: pathlib.Path, mebibytes: int) -> Iterator[pathlib.Path]:
    """Mounts a new file system at `folder`. Its image is a sparse file beside that."""
    require("mkfs.ext4")
    image = folder.with_suffix(".img")
    folder.mkdir()
    try:
        run("truncate", "--size", mebibytes * MIB, image)
        # Lazy initialization would write in the background, and a small volume would get blocks of 1 KiB.
        run("mkfs.ext4", "-q", "-T", "default", "-E", "lazy_itable_init=0,lazy_journal_init=0", image)
        run("mount", "-o", "loop", image, folder)
        try:
            (folder / "lost+found").rmdir()
            yield folder
        finally:
            run("umount", "--lazy", folder)
    finally:
        image.unlink(missing_ok=True)


def flushes_and_bytes(folder: pathlib.Path) -> tuple[int, int]:
    """What the volume's device has been asked to do so far."""
    device = os.stat(folder).st_dev
    fields = sampling.read(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").split()
    return int(fields[15]), int(fields[6]) * sampling.SECTOR
