#!/usr/bin/python3 -B
"""Writes the manylinux wheel of the Python package, with the library of cmake/wheel.cmake and the licences of what that contains."""
import argparse
import json
import pathlib
import re
import sys

from dpkg import BUILDER, FAILURES, BuildError, Package, owners
from manylinux import platform_tag

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "clients/python/tools"))
from build_backend import HEADERS, pack  # noqa: E402


def contained_packages(build: pathlib.Path) -> set[Package]:
    root = pathlib.Path(json.loads((build / "static/build.json").read_text())["root"]).resolve()
    # The map begins with a line LIBRARY(MEMBER) for each object that was taken from a static library.
    names = set(re.findall(r"^(/.*?\.a)\(", (build / "static/lib/libconclave-wheel.map").read_text(), re.MULTILINE))
    files = {pathlib.Path(name).resolve() for name in names} - {build / "libconclave-client.a"}
    if not any(file.name == "libcrypto.a" for file in files):
        raise BuildError("the linker did not say which libraries it used, so their licences are unknown; link with GNU ld")
    files |= {root / "usr/include" / header for header in HEADERS.values()}
    of_root = {file for file in files if file.is_relative_to(root)}
    return owners(root, of_root) | owners(BUILDER, files - of_root)


def documents(packages: set[Package]) -> dict[str, bytes]:
    files = {f"licenses/{package.source}": pathlib.Path(package.licence).read_bytes() for package in sorted(packages)}
    # Debian's files refer to these instead of repeating them.
    files |= {f"licenses/common-licenses/{path.name}": path.read_bytes() for path in sorted(pathlib.Path("/usr/share/common-licenses").iterdir())
              if any(bytes(path) in text for text in files.values())}
    versions = ["# The libraries in libconclave.so: the source package and its version. licenses/ has the licence of each.\n",
                *sorted({f"{package.source} {package.source_version}\n" for package in packages})]
    return files | {"libraries.txt": "".join(versions).encode()}


def portable_library(build: pathlib.Path) -> pathlib.Path:
    library = build / "static/lib/libconclave-wheel.so"
    if not library.is_file():
        raise BuildError(f"{library} is missing; build the target static_wheel_library")
    return library


def write_wheel(build: pathlib.Path, directory: pathlib.Path) -> pathlib.Path:
    library = portable_library(build)
    return pack(library.read_bytes(), platform_tag(library), documents(contained_packages(build)), directory)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build_dir", type=pathlib.Path)
    parser.add_argument("output_dir", type=pathlib.Path)
    arguments = parser.parse_args()
    try:
        print(write_wheel(arguments.build_dir.resolve(), arguments.output_dir))
    except FAILURES as error:
        sys.exit(f"cannot make the wheel: {error}")
