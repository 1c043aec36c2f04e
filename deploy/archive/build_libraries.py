#!/usr/bin/python3 -B
"""Builds static libraries from Debian's source packages into the user's cache, and makes DIRECTORY/NAME a link to each.

recipes/NAME.sh builds the source package NAME. Without names, it builds all for which Debian has no usable static library.
"""
import argparse
import concurrent.futures
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

from dpkg import BUILDER, FAILURES, TRIPLETS, BuildError, Package, installed, own_architecture, run
from mirror import Apt, own_release

RECIPES = pathlib.Path(__file__).resolve().parent / "recipes"
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache").resolve() / "conclave/libraries"
# For each source package, the package with the headers against which conclave is compiled.
HEADERS = {"systemd": "libsystemd-dev", "curl": "libcurl4-openssl-dev", "wiredtiger": "libwiredtiger-dev", "prometheus-cpp": "prometheus-cpp-dev"}
# The hardening flags are those of cmake/hardening.cmake.
FLAGS = ("-O2 -fPIC -ffunction-sections -fdata-sections "
         "-fstack-protector-strong -fstack-clash-protection -Wformat -Werror=format-security -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2")
BRANCH_PROTECTION = {"amd64": "-fcf-protection", "arm64": "-mbranch-protection=standard"}
JOBS = int(os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or len(os.sched_getaffinity(0)))


def built_package(prefix: pathlib.Path) -> Package:
    name, version = (prefix / "record").read_text().split()
    return Package(name, version, name, version, str(prefix / "copyright"))


class Library:
    def __init__(self, name: str, architecture: str, root: pathlib.Path) -> None:
        if name not in HEADERS:
            raise BuildError(f"there is no recipe for {name}, only for {', '.join(HEADERS)}")
        self.name, self._root, self._host = name, root, TRIPLETS[architecture]
        self._flags = f"{FLAGS} {BRANCH_PROTECTION[architecture]}"
        self._recipe = RECIPES / f"{name}.sh"
        # The installed version is known without a network, and the upgrade that renews Debian's static libraries renews this one too.
        version = min((package.source_version for package in installed(root, HEADERS[name])), default="")
        digest = hashlib.sha256(f"{own_release()} {version} {self._flags} ".encode() + self._recipe.read_bytes()).hexdigest()
        self.prefix = CACHE / f"{name}-{architecture}-{digest[:16]}"

    def _environment(self, prefix: pathlib.Path) -> dict[str, str]:
        """Has none of the user's compiler settings, which are not part of the cache's key."""
        root, host = self._root, self._host
        flags = f"{self._flags} --sysroot={root} -ffile-prefix-map={prefix.parent}/="
        return {"PATH": f"/usr/bin:/bin:{os.environ['PATH']}", "LC_ALL": "C.UTF-8", "PREFIX": str(prefix), "ROOT": str(root), "HOST": host,
                "JOBS": str(JOBS), "CC": f"{host}-gcc", "CXX": f"{host}-g++", "AR": f"{host}-ar",
                "CFLAGS": flags, "CXXFLAGS": flags, "LDFLAGS": f"--sysroot={root}",
                "PKG_CONFIG_SYSROOT_DIR": str(root), "PKG_CONFIG_LIBDIR": f"{root}/usr/lib/{host}/pkgconfig:{root}/usr/share/pkgconfig"}

    def build(self, apt: Apt, scratch: pathlib.Path) -> None:
        tree = apt.source(self.name, scratch / self.name)
        version = run("dpkg-parsechangelog", "--show-field", "Version", cwd=tree).strip()
        sys.stderr.write(f"building {self.name} {version} for {self._host} from Debian's source package\n")
        prefix = tree.parent / "prefix"
        (prefix / "lib").mkdir(parents=True)
        log = self.prefix.with_suffix(".log")
        with log.open("w") as output:
            done = subprocess.run(["bash", "-eu", self._recipe], cwd=tree, env=self._environment(prefix), stdin=subprocess.DEVNULL, stdout=output,
                                  stderr=output, timeout=7200)
        if done.returncode != 0:
            raise BuildError(f"{self._recipe} failed; {log} ends with:\n{run('tail', '-n', '30', log)}")
        shutil.copyfile(tree / "debian/copyright", prefix / "copyright")
        (prefix / "record").write_text(f"{self.name} {version}\n")
        prefix.rename(self.prefix)  # last, so that an interrupted build leaves nothing that looks complete
        log.unlink()


def provide(libraries: list[Library], architecture: str) -> None:
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{architecture}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        missing = [library for library in libraries if not library.prefix.exists()]
        if not missing:
            return
        # Side by side, because a configure script uses only one processor.
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch, concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
            apt = Apt(pathlib.Path(scratch, "apt"), "deb-src", architecture, own_release())
            for build in [pool.submit(library.build, apt, pathlib.Path(scratch)) for library in missing]:
                build.result()


def lacking(architecture: str, root: pathlib.Path) -> list[str]:
    # Debian's libcurl.a needs Kerberos, which has no static library. Its WiredTiger starts slowly.
    return [name for name in HEADERS if name in ("curl", "wiredtiger") or not (root / f"usr/lib/{TRIPLETS[architecture]}/lib{name}.a").exists()]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--architecture", choices=TRIPLETS, default=own_architecture())
    parser.add_argument("--root", type=pathlib.Path, default=BUILDER, help="the root directory with that architecture's packages")
    parser.add_argument("directory", type=pathlib.Path)
    parser.add_argument("names", nargs="*")
    arguments = parser.parse_args()
    architecture, root, directory = arguments.architecture, arguments.root.resolve(), arguments.directory
    libraries = [Library(name, architecture, root) for name in arguments.names or lacking(architecture, root)]
    provide(libraries, architecture)
    directory.mkdir(parents=True, exist_ok=True)
    for name in arguments.names or HEADERS:
        (directory / name).unlink(missing_ok=True)
    for library in libraries:
        (directory / library.name).symlink_to(library.prefix)
    if arguments.names:
        return
    # The programs are linked again when this file changes. The times of libraries would not do: dpkg gives a file the time at which its
    # package was built, so a security update can look older than the programs.
    packages = {*installed(root, "*-dev"), *(built_package(library.prefix) for library in libraries)}
    versions, text = directory / "versions", "".join(f"{' '.join(package)}\n" for package in sorted(packages))
    if not versions.exists() or versions.read_text() != text:
        versions.write_text(text)


if __name__ == "__main__":
    try:
        main()
    except FAILURES as error:
        sys.exit(f"cannot build the static libraries: {error}")
