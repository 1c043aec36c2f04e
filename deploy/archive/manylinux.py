"""Derives a wheel's platform tag (PEP 600) from its library. It only reads the file, so it also works for another architecture."""
import pathlib
import re

from dpkg import BuildError, run

MACHINES = {"Advanced Micro Devices X86-64": "x86_64", "AArch64": "aarch64"}
SYSTEM_LIBRARIES = {"libc.so.6", "libm.so.6", "libgcc_s.so.1", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}
# Every distribution with glibc 2.28 or later has the symbols of GCC 7 in its libgcc_s.
OLDEST_GLIBC_MINOR = 28
LIBGCC_VERSION = re.compile(r"GCC_[3-7]\.[\d.]+")
GLIBC_VERSION = re.compile(r"GLIBC_2\.(\d+)(\.\d+)?")


def platform_tag(library: pathlib.Path) -> str:
    elf = run("readelf", "--wide", "--file-header", "--dynamic", "--version-info", library)
    machine = re.findall(r"Machine: +(.*)", elf)[0]
    if machine not in MACHINES:
        raise BuildError(f"{library} is for {machine}, but wheels are made only for x86-64 and arm64")
    versions = set(re.findall(r"Name: (\S+) +Flags:", elf.partition("Version needs section")[2]))
    minors = {version: int(found[1]) for version in versions if (found := GLIBC_VERSION.fullmatch(version))}
    other_libraries = set(re.findall(r"\(NEEDED\).*\[(.*)\]", elf)) - SYSTEM_LIBRARIES
    other_versions = {version for version in versions - minors.keys() if not LIBGCC_VERSION.fullmatch(version)}
    if unportable := other_libraries or other_versions:
        raise BuildError(f"{library} needs {', '.join(sorted(unportable))}, which this wheel must not expect of a machine")
    if not minors:
        raise BuildError(f"{library} is not linked with glibc, so no manylinux tag describes it")
    return f"manylinux_2_{max(OLDEST_GLIBC_MINOR, *minors.values())}_{MACHINES[machine]}"
