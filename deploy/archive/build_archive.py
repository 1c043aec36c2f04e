#!/usr/bin/python3 -B
"""Writes conclave-VERSION-linux-ARCH.tar.gz: the files of the programs' Debian packages, but with the static programs.

The same build gives the same archive, byte for byte.
"""
import argparse
import gzip
import hashlib
import pathlib
import sys
import tempfile

from dpkg import FAILURES, run
from static_build import TREE, StaticBuild
from tar import Tar, write_whole

COMPONENTS = ("server", "client", "locksmith", "scheduler", "discovery", "archive")
DOCUMENTS = "share/doc/conclave"
# GNU tar warns of the time 0 when it unpacks a file.
JANUARY_2000 = 946_684_800


def installed_files(build: StaticBuild, scratch: pathlib.Path) -> dict[str, pathlib.Path]:
    for component in COMPONENTS:
        run("env", f"DESTDIR={scratch}", "cmake", "--install", build.directory, "--prefix", "/usr", "--component", component)
    files = {str(path.relative_to(scratch)).removeprefix("usr/"): path for path in scratch.rglob("*") if path.is_file()}
    # Each package has its own copy of the changelog and the copyright file.
    return {name: build.programs[path.name] if name.startswith("bin/") else path for name, path in files.items() if not path.match("share/doc/*/*")}


def documents(build: StaticBuild) -> dict[str, bytes]:
    packages = sorted(build.packages())
    files = {"copyright": TREE / "deploy/debian/copyright", "CHANGELOG.md": TREE / "CHANGELOG.md",
             **{f"licences/{package.source}": pathlib.Path(package.licence) for package in packages},
             **{f"licences/common-licenses/{path.name}": path for path in pathlib.Path("/usr/share/common-licenses").iterdir()}}
    versions = ["# The libraries in the programs: the source package and its version. licences/ has the licence of each.\n",
                *sorted({f"{package.source} {package.source_version}\n" for package in packages})]
    return {f"{DOCUMENTS}/libraries.txt": "".join(versions).encode(), **{f"{DOCUMENTS}/{name}": path.read_bytes() for name, path in files.items()}}


def checksums(files: dict[str, bytes]) -> bytes:
    return "".join(f"{hashlib.sha256(files[name]).hexdigest()}  {name}\n" for name in sorted(files)).encode()


def archive_of(top: str, files: dict[str, bytes], executable: set[str]) -> Tar:
    archive = Tar(JANUARY_2000)
    for name, content in {**files, "SHA256SUMS": checksums(files)}.items():
        archive.add_file(f"{top}/{name}", content, 0o755 if name in executable else 0o644)
    return archive


def write_compressed(archive: Tar, path: pathlib.Path) -> pathlib.Path:
    packed = gzip.compress(archive.to_bytes(), compresslevel=6, mtime=0)
    path.parent.mkdir(parents=True, exist_ok=True)
    write_whole(path, packed)
    write_whole(path.with_name(f"{path.name}.sha256"), checksums({path.name: packed}))
    return path


def write_archive(build: StaticBuild, directory: pathlib.Path) -> pathlib.Path:
    with tempfile.TemporaryDirectory() as scratch:
        paths = installed_files(build, pathlib.Path(scratch))
        executable = {name for name, path in paths.items() if path.stat().st_mode & 0o100}
        files = {**{name: path.read_bytes() for name, path in paths.items()}, **documents(build)}
    top = f"conclave-{build.version}-linux-{build.architecture}"
    return write_compressed(archive_of(top, files, executable), directory / f"{top}.tar.gz")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build_dir", type=pathlib.Path)
    parser.add_argument("output_dir", type=pathlib.Path)
    arguments = parser.parse_args()
    try:
        print(write_archive(StaticBuild(arguments.build_dir), arguments.output_dir))
    except FAILURES as error:
        sys.exit(f"cannot make the archive: {error}")
