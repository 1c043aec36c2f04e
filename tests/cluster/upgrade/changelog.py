#!/usr/bin/env python3
"""changelog.py CHANGELOG VERSION: every release before this build has upgrade tests.

The changelog's first heading is this build, released or not. Each release below it needs its recordings.
The newest of them must also be VERSION, whose members run beside new ones.
"""
import pathlib
import re
import sys

import archives

KINDS = ("directory", "backup", "cluster", "setup")
# The releases that have fewer recordings. Backups came with the second build, and `setup` with 0.4.0.
EXCEPTIONS = {"0.1.0": ("directory",), archives.SECOND_BUILD: ("directory", "backup", "cluster"),
              **dict.fromkeys(("0.2.0", "0.3.0"), ("directory", "backup")), **dict.fromkeys(("0.4.0", "0.5.0"), ("directory", "backup", "setup"))}


def missing_tests(changelog: str, running: str) -> list[str]:
    releases = re.findall(r"^## +(.*\S)", changelog, re.M)[1:]
    if not releases:
        return ["the changelog has no heading of the form '## VERSION'"]
    missing = [f"{release} has no recorded {kind}: see 'Upgrades' in docs/internals/testing.md"
               for release in releases for kind in EXCEPTIONS.get(release, KINDS) if not archives.path_of(kind, release).exists()]
    if releases[0] != running:
        missing.append(f"no test runs members of {releases[0]} beside new ones: name it in tests/cluster/upgrade/CMakeLists.txt")
    return missing


def main(path: str, running: str) -> None:
    changelog = pathlib.Path(path).read_text(encoding="utf-8")
    if missing := missing_tests(changelog, running):
        sys.exit("\n".join(missing))
    assert len(missing_tests(f"## Unreleased\n## 99.0.0\n{changelog}", running)) >= len(KINDS) + 1, "this test does not notice a release without tests"


if __name__ == "__main__":
    main(*sys.argv[1:])
