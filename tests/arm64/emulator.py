"""Runs arm64 programs on another processor. The kernel needs no binfmt_misc entry for that."""
import pathlib
import shlex
import tarfile

# As in cmake/arm64_toolchain.cmake.
QEMU = ("qemu-aarch64", "-cpu", "neoverse-n1")


def only_file(folder: pathlib.Path, pattern: str) -> pathlib.Path:
    found = list(folder.glob(pattern))
    assert len(found) == 1, f"{folder} must have one {pattern}, but has {found}; run ./dev package arm64"
    return found[0]


def emulated_programs(build: pathlib.Path, folder: pathlib.Path) -> pathlib.Path:
    """Unpacks the archive of the cross build into `folder`. Returns a directory with a wrapper for each of its programs."""
    with tarfile.open(only_file(build / "packages", "conclave-*-linux-arm64.tar.gz")) as archive:
        archive.extractall(folder)
    wrappers = folder / "wrappers"
    wrappers.mkdir()
    for program in only_file(folder, "conclave-*/bin").iterdir():
        wrapper = wrappers / program.name
        wrapper.write_text(f'#!/bin/sh\nexec {shlex.join([*QEMU, str(program)])} "$@"\n')
        wrapper.chmod(0o755)
    return wrappers
