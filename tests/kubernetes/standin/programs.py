"""Installs the programs that Debian does not have, from conda-forge."""
import os
import shutil

from harness import cannot_run
from harness.cache import MINIO, conda_programs

KUBERNETES = ("kubernetes-server=1.34.3", "kubernetes-client=1.34.3", "kubernetes-helm=4.2.0")


def provide(packages: tuple[str, ...], *programs: str) -> None:
    """Puts the packages' programs first on PATH. They are installed once, in the user's cache. Without micromamba, PATH must have them."""
    if folder := conda_programs(*packages):
        os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"
    if missing := [program for program in programs if shutil.which(program) is None]:
        cannot_run(f"not on PATH: {', '.join(missing)}; install micromamba, so that this test installs {' '.join(packages)} from conda-forge")


def provide_kubernetes() -> None:
    provide(KUBERNETES, "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "helm")


def provide_minio() -> None:
    provide(MINIO, "minio")
