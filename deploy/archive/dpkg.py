"""Reads what Debian's package manager knows about the builder, or about a root directory that apt.py has unpacked."""
import os
import pathlib
import re
import subprocess
from collections.abc import Collection
from typing import NamedTuple

BUILDER = pathlib.Path("/")
TRIPLETS = {"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}
GCC_RUNTIME = {"libstdc++.a", "libgcc.a", "libgcc_eh.a"}


class BuildError(Exception):
    pass


FAILURES = (BuildError, OSError, subprocess.SubprocessError)


class Package(NamedTuple):
    name: str
    version: str
    source: str
    source_version: str
    licence: str  # the path of Debian's copyright file


def run(*command: str | pathlib.Path, check: bool = True, cwd: pathlib.Path | None = None) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, cwd=cwd, env={**os.environ, "LC_ALL": "C"}, timeout=1800)
    if check and done.returncode != 0:
        raise BuildError(f"{' '.join(map(str, command))} failed: {(done.stderr or done.stdout).strip()}")
    return done.stdout


def own_architecture() -> str:
    return run("dpkg", "--print-architecture").strip()


def query(root: pathlib.Path, *words: str) -> str:
    command = ["env", "LC_ALL=C", "dpkg-query", f"--admindir={root / 'var/lib/dpkg'}", *words]
    # `./dev test` installs packages beside the build, and dpkg-query fails if dpkg removes its journal at that moment.
    for _ in range(5):
        done = subprocess.run(command, capture_output=True, text=True, timeout=600)
        if done.returncode in (0, 1):  # 1: a package or file was not found
            return done.stdout
    raise BuildError(f"dpkg-query failed: {done.stderr.strip()}")


def installed(root: pathlib.Path, *names: str) -> set[Package]:
    listing = query(root, "--show", "--showformat=${Package} ${Version} ${source:Package} ${source:Version} ${db:Status-Status}\n", *names)
    rows = [line.split() for line in listing.splitlines() if not line.endswith(("not-installed", "config-files"))]
    return {Package(name, version, source, source_version, str(root / "usr/share/doc" / name / "copyright"))
            for name, version, source, source_version, _ in rows}


def gcc_runtime(library: pathlib.Path) -> Package:
    """Describes a library of a GCC that is not Debian's. Every version has the same licence, so Debian's text serves."""
    found = re.search(r"/gcc/[^/]+/([\d.]+)/", str(library))
    version = found[1] if found else run("c++", "-dumpfullversion").strip()
    return Package("gcc", version, "gcc", version, "/usr/share/doc/libstdc++6/copyright")


def owners(root: pathlib.Path, files: Collection[pathlib.Path]) -> set[Package]:
    if not files:
        return set()
    # dpkg knows a file either below /lib or below /usr/lib, which are the same directory.
    names = {f"/{file.resolve().relative_to(root.resolve())}".removeprefix("/usr"): file for file in files}
    listing = query(root, "--search", *names, *(f"/usr{name}" for name in names))
    found = {name.removeprefix("/usr"): package for package, name in re.findall(r"^([^\s,]+)(?:, \S+)*: (/.*)$", listing, re.MULTILINE)}
    others = {file for name, file in names.items() if name not in found}
    runtime = {file for file in others if file.name in GCC_RUNTIME}
    if unknown := sorted(map(str, others - runtime)):
        raise BuildError(f"no Debian package has {', '.join(unknown)}, so the licence is unknown; build with Debian's libraries")
    return (installed(root, *found.values()) if found else set()) | set(map(gcc_runtime, runtime))
