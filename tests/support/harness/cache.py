"""Installs the programs that Debian does not have, once for all clones, into the user's cache."""
import contextlib
import fcntl
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterator

from .checks import require

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "conclave"
INSTALL_SECONDS = 600
MINIO = ("minio-server=2025.01.20.14.49.07",)


@contextlib.contextmanager
def locked(path: pathlib.Path) -> Iterator[None]:
    """For a file or folder that several tests may want to make at the same time."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{path}.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _install(installer: list[str], *packages: str) -> pathlib.Path | None:
    prefix = CACHE / "+".join(packages).replace("=", "-")
    complete = prefix / "complete"
    with locked(prefix):
        if not complete.exists() and shutil.which(installer[0]):
            print(f"installing {' '.join(packages)} in {prefix}", flush=True)
            shutil.rmtree(prefix, ignore_errors=True)  # an installation that was interrupted
            subprocess.run([*installer, "--prefix", prefix, *packages], timeout=INSTALL_SECONDS, check=True)
            complete.touch()
    return prefix if complete.exists() else None


def conda_programs(*packages: str) -> pathlib.Path | None:
    """The folder with the programs of these packages of conda-forge, or None if there is no micromamba to install them."""
    prefix = _install(["micromamba", "create", "--quiet", "--yes", "--override-channels", "--channel", "conda-forge"], *packages)
    return prefix / "bin" if prefix else None


def node_modules(package: str) -> pathlib.Path:
    """A folder node_modules that has NAME@VERSION."""
    require("node", "npm")
    prefix = _install(["npm", "install", "--no-audit", "--no-fund"], package)
    assert prefix
    return prefix / "node_modules"
