#!/usr/bin/python3
"""needs.py packages|targets BUILD_DIR: prints what the tests need whose names are on standard input.

The answer comes from tests/needs.txt, and from the file of the same format in which CMake lists the targets in each test's command.
"""
import fnmatch
import pathlib
import re
import shutil
import sys
from collections.abc import Iterator
from typing import NamedTuple

# Debian's package conflicts with that of Docker, which brings its own.
UNLESS_ON_PATH = {"runc"}


class Rule(NamedTuple):
    section: str
    needs: list[str]
    patterns: list[str]


def read_rules(file: pathlib.Path) -> Iterator[Rule]:
    section = ""
    text = re.sub(r"#.*", "", file.read_text(encoding="utf-8"))
    for line in filter(None, map(str.strip, re.split(r"\n(?! )", text))):
        if line in ("[packages]", "[targets]"):
            section = line.strip("[]")
            continue
        needs, colon, patterns = line.partition(":")
        if not section or not colon:
            sys.exit(f"{file}: expected [packages], [targets] or 'NEEDS: TESTS', but found: {line}")
        yield Rule(section, needs.split(), patterns.split())


def main(section: str, build: str) -> None:
    tests = [name for test in sys.stdin.read().split() for name in (test, test.partition(".")[0])]
    rules = [rule for folder in ("tests", build) for rule in read_rules(pathlib.Path(folder, "needs.txt")) if rule.section == section]
    needs = {need for rule in rules if any(fnmatch.filter(tests, pattern) for pattern in rule.patterns) for need in rule.needs}
    print(*sorted(needs - set(filter(shutil.which, UNLESS_ON_PATH))))


if __name__ == "__main__":
    main(*sys.argv[1:])
