#!/usr/bin/python3 -B
"""Writes libconclave-VERSION-linux-ARCH.tar.gz: the wheel's C library, the files to compile against it, and the schemas.

The name does not begin with "conclave-", because the manual and users' scripts find the programs' archive as conclave-*.tar.gz.
"""
import argparse
import json
import pathlib
import sys

from build_archive import archive_of, write_compressed
from build_wheel import contained_packages, documents, portable_library
from dpkg import FAILURES
from manylinux import platform_tag
from static_build import TREE

SONAME = "libconclave.so.0"


def files_below(source: str, pattern: str, destination: str) -> dict[str, bytes]:
    return {f"{destination}/{path.relative_to(TREE / source)}": path.read_bytes() for path in (TREE / source).rglob(pattern)}


def descriptions(build: pathlib.Path, version: str) -> dict[str, bytes]:
    """The files for pkg-config and CMake. Those of the install rules would have the builder's library directory, such as lib64."""
    pkg_config = (TREE / "cmake/conclave-c.pc.in").read_text()
    for name, value in {"pc_to_prefix": "../..", "CMAKE_INSTALL_LIBDIR": "lib", "CMAKE_INSTALL_INCLUDEDIR": "include", "PROJECT_VERSION": version}.items():
        pkg_config = pkg_config.replace(f"@{name}@", value)
    cmake = (TREE / "cmake/conclaveConfig.cmake", TREE / "deploy/archive/conclaveTargetsC.cmake", build / "conclaveConfigVersion.cmake")
    return {"lib/pkgconfig/conclave-c.pc": pkg_config.encode(), **{f"lib/cmake/conclave/{path.name}": path.read_bytes() for path in cmake}}


def schemas() -> dict[str, bytes]:
    files = files_below("common/protocol/schema", "*.fbs", "share/conclave/flatbuffers")
    del files["share/conclave/flatbuffers/disk.fbs"]  # no part of the protocol
    return files | files_below("server/gateway/messages", "*.proto", "share/conclave/protobuf")


def write_c_library(build: pathlib.Path, directory: pathlib.Path) -> pathlib.Path:
    library = portable_library(build)
    platform_tag(library)  # refuses a library that needs more of a machine than glibc
    settings = json.loads((build / "static/build.json").read_text())
    texts = {"copyright": (TREE / "deploy/debian/copyright").read_bytes(), **documents(contained_packages(build))}
    files = {f"lib/{SONAME}": library.read_bytes(), **files_below("clients/c/include", "*.h", "include"),
             **descriptions(build, settings["version"]), **schemas(),
             **{f"share/doc/libconclave/{name}": text for name, text in texts.items()}}
    top = f"libconclave-{settings['version']}-linux-{settings['architecture']}"
    archive = archive_of(top, files, {f"lib/{SONAME}"})
    archive.add_link(f"{top}/lib/libconclave.so", SONAME)
    return write_compressed(archive, directory / f"{top}.tar.gz")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build_dir", type=pathlib.Path)
    parser.add_argument("output_dir", type=pathlib.Path)
    arguments = parser.parse_args()
    try:
        print(write_c_library(arguments.build_dir.resolve(), arguments.output_dir))
    except FAILURES as error:
        sys.exit(f"cannot make the archive of the C library: {error}")
