"""Installs the programs that Debian does not have, from conda-forge."""
import fcntl
import os
import pathlib
import shutil

from harness import cannot_run

from .commands import run

KUBERNETES = ("kubernetes-server=1.34.3", "kubernetes-client=1.34.3", "kubernetes-helm=4.2.0")
MINIO = ("minio-server=2025.01.20.14.49.07",)
INSTALL_SECONDS = 600


def provide(packages: tuple[str, ...], *programs: str) -> None:
    """Puts the packages' programs first on PATH. They are installed once, in the user's cache. Without micromamba, PATH must have them."""
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "conclave"
    prefix = cache / "+".join(packages).replace("=", "-")
    complete = prefix / "complete"
    if not complete.exists() and shutil.which("micromamba"):
        cache.mkdir(parents=True, exist_ok=True)
        with (cache / "lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not complete.exists():
                print(f"installing {' '.join(packages)} in {prefix}", flush=True)
                shutil.rmtree(prefix, ignore_errors=True)  # an installation that was interrupted
                run("micromamba", "create", "--quiet", "--yes", "--prefix", prefix, "--override-channels", "--channel", "conda-forge", *packages,
                    timeout=INSTALL_SECONDS)
                complete.touch()
    if complete.exists():
        os.environ["PATH"] = f"{prefix}/bin:{os.environ['PATH']}"
    if missing := [program for program in programs if shutil.which(program) is None]:
        cannot_run(f"not on PATH: {', '.join(missing)}; install micromamba, so that this test installs {' '.join(packages)} from conda-forge")


def provide_kubernetes() -> None:
    provide(KUBERNETES, "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "helm")


def provide_minio() -> None:
    provide(MINIO, "minio")
