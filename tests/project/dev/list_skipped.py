#!/usr/bin/env python3
"""list_skipped.py RESULTS...: lists what the tests in these JUnit files of ctest have skipped, and why.

A test gives each reason in a line of output that begins with "skipped: ", also if it skips only a part and passes.
"""
import pathlib
import re
import sys
from xml.etree import ElementTree


def reasons_of(test: ElementTree.Element) -> list[str]:
    # unittest's progress dots may precede the text on its line.
    reasons = re.findall(r"^[.sFE]*skipped: (.+)$", test.findtext("system-out") or "", re.M)
    not_run = test.find("skipped")
    if not reasons and not_run is not None:
        return [f"no reason given ({not_run.get('message')})"]
    return list(dict.fromkeys(reasons))


def main(files: list[pathlib.Path]) -> None:
    lines = []
    for file in filter(pathlib.Path.exists, files):  # an interrupted ctest writes none
        for test in ElementTree.parse(file).iter("testcase"):
            lines += [f"  {test.get('name')}: {reason}" for reason in reasons_of(test)]
    if lines:
        print("\nSkipped, wholly or in part:", *sorted(lines), sep="\n")


if __name__ == "__main__":
    main([pathlib.Path(word) for word in sys.argv[1:]])
