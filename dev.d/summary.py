#!/usr/bin/python3
"""summary.py RESULTS...: lists the skipped and failed tests in these JUnit files of ctest, and counts all. Fails unless all passed or were skipped.

A test gives each reason for a skip in a line of output that begins with "skipped: ", also if it skips only a part and passes.
"""
import collections
import pathlib
import re
import sys
from xml.etree import ElementTree


def outcome_of(test: ElementTree.Element) -> str:
    if test.get("status") == "run":
        return "passed"
    # ctest also records a test as skipped if its program is missing or its fixture failed.
    not_run = test.find("skipped")
    return "skipped" if not_run is not None and not_run.get("message", "").startswith("SKIP_") else "failed"


def reasons_of(test: ElementTree.Element) -> list[str]:
    # unittest's progress dots may precede the text on its line.
    reasons = re.findall(r"^[.sFE]*skipped: (.+)$", test.findtext("system-out") or "", re.M)
    if not reasons and outcome_of(test) == "skipped":
        return ["no reason given"]
    return list(dict.fromkeys(reasons))


def main(files: list[pathlib.Path]) -> int:
    tests = [test for file in files if file.exists() for test in ElementTree.parse(file).iter("testcase")]
    skips = [f"  {test.get('name')}: {reason}" for test in tests for reason in reasons_of(test)]
    failures = [f"  ./dev test '^{test.get('name')}$'" for test in tests if outcome_of(test) == "failed"]
    unfinished = [file.stem for file in files if not file.exists()]
    print()
    if skips:
        print("Skipped, wholly or in part:", *sorted(skips), sep="\n")
    if failures:
        print("To repeat the tests that failed:", *sorted(failures), sep="\n")
    if unfinished:
        print("The run is incomplete. These groups did not finish and are not counted:", *unfinished)
    count = collections.Counter(map(outcome_of, tests))
    print(f"{count['passed']} passed, {count['failed']} failed, {count['skipped']} skipped")
    return 1 if failures or unfinished else 0


if __name__ == "__main__":
    sys.exit(main([pathlib.Path(word) for word in sys.argv[1:]]))
