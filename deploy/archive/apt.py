#!/usr/bin/python3 -B
"""Unpacks Debian packages with their dependencies into a new directory, without running their scripts.

It uses the builder's mirrors with an apt state of its own, so it needs no root and changes nothing on the builder.
"""
import argparse
import os
import pathlib
import sys
import tempfile

from dpkg import FAILURES, BuildError, own_architecture, run
from mirror import Apt, own_release


def unpack(packages: list[pathlib.Path], root: pathlib.Path) -> None:
    for name in ("bin", "sbin", "lib", "lib64"):
        (root / "usr" / name).mkdir(parents=True)
        (root / name).symlink_to(f"usr/{name}")
    database = root / "var/lib/dpkg"
    (database / "info").mkdir(parents=True)
    status = ""
    for package in packages:
        files = run("bash", "-o", "pipefail", "-c", 'dpkg-deb --fsys-tarfile "$0" | tar -xv --keep-directory-symlink --no-same-owner -C "$1"', package, root)
        fields = run("dpkg-deb", "--field", package, "Package", "Version", "Source", "Architecture", "Maintainer", "Description")
        status += f"{fields}Status: install ok installed\n\n"
        (database / f"info/{fields.split()[1]}.list").write_text("".join(f"{file[1:]}\n" for file in files.splitlines() if not file.endswith("/")))
    (database / "status").write_text(status)
    # An absolute link would lead a linker to the builder's own files.
    for link in [pathlib.Path(folder, name) for folder, folders, names in os.walk(root) for name in folders + names]:
        if link.is_symlink() and (target := link.readlink()).is_absolute():
            link.unlink()
            link.symlink_to(os.path.relpath(root / target.relative_to("/"), link.parent))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--architecture", default=own_architecture())
    parser.add_argument("--release", default=own_release())
    parser.add_argument("root", type=pathlib.Path)
    parser.add_argument("packages", nargs="+")
    arguments = parser.parse_args()
    root = arguments.root.resolve()
    if root.exists():
        raise BuildError(f"{root} exists already")
    root.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=root.parent) as name:
        scratch = pathlib.Path(name)
        unpack(Apt(scratch / "apt", "deb", arguments.architecture, arguments.release).binaries(arguments.packages), scratch / "root")
        (scratch / "root").rename(root)


if __name__ == "__main__":
    try:
        main()
    except FAILURES as error:
        sys.exit(f"cannot unpack the packages: {error}")
