#!/usr/bin/python3
"""summary.py [--verb VERB] [--passed FILE] [--step SECONDS NAME]... RESULTS...: prints where the time went, lists the skipped and failed tests in these JUnit files of ctest,
and counts all. Fails unless all passed or were skipped.

A test gives each reason for a skip in a line of output that begins with "skipped: ", also if it skips only a part and passes.
"""
import argparse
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


def print_times(steps: list[tuple[float, str]], tests: list[ElementTree.Element]) -> None:
    total = round(sum(seconds for seconds, _ in steps))
    if total < 60:
        return
    durations = [(float(test.get("time", "0")), test.get("name", "")) for test in tests]
    for title, parts in ((f"The run took {total // 60} min {total % 60} s. Its largest parts:", steps), ("The longest tests in them:", durations)):
        print(title, *(f"{seconds:6.0f} s  {name}" for seconds, name in sorted(parts, reverse=True)[:10] if seconds >= 1), sep="\n")


def main(steps: list[tuple[float, str]], files: list[pathlib.Path], verb: str, passed: pathlib.Path | None) -> int:
    tests = [test for file in files if file.exists() for test in ElementTree.parse(file).iter("testcase")]
    if passed:
        with passed.open("a", encoding="utf-8") as names:
            names.writelines(f"{test.get('name')}\n" for test in tests if outcome_of(test) == "passed")
    skips = [f"  {test.get('name')}: {reason}" for test in tests for reason in reasons_of(test)]
    failures = [f"  ./dev {verb} '^{test.get('name')}$'" for test in tests if outcome_of(test) == "failed"]
    unfinished = [file.stem for file in files if not file.exists()]
    print()
    print_times(steps, tests)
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
    parser = argparse.ArgumentParser()
    parser.add_argument("--step", nargs=2, action="append", default=[])
    parser.add_argument("--verb", default="test", help="the verb of ./dev that ran the tests")
    parser.add_argument("--passed", type=pathlib.Path, help="a file to which the names of the tests that passed are added")
    parser.add_argument("results", nargs="+", type=pathlib.Path)
    options = parser.parse_args()
    sys.exit(main([(float(seconds), name) for seconds, name in options.step], options.results, options.verb, options.passed))
