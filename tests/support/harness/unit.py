"""For tests that are written with unittest."""
import argparse
import pathlib
import re
import sys
import tempfile
import unittest
from collections.abc import Iterator

from .checks import SKIPPED, report_skipped
from .processes import G


class TestCase(unittest.TestCase):
    """`programs` is the folder of the built programs, and `folder` is a new directory for each test."""

    programs = pathlib.Path()

    def run(self, result: unittest.TestResult | None = None) -> unittest.TestResult | None:
        self._result = result or self.defaultTestResult()
        self._earlier_failures = self._failures()
        return super().run(self._result)

    def _failures(self) -> int:
        return len(self._result.failures) + len(self._result.errors)

    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="conclave-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def own(self, group: G) -> G:
        """Closes the group when the test ends."""
        self.addCleanup(lambda: group.close(failed=self._failures() > self._earlier_failures))
        return group


def _cases_in(test: unittest.TestSuite | unittest.TestCase) -> Iterator[unittest.TestCase]:
    if isinstance(test, unittest.TestSuite):
        for part in test:
            yield from _cases_in(part)
    else:
        yield test


def _select(test: unittest.TestSuite | unittest.TestCase, options: argparse.Namespace) -> unittest.TestSuite:
    named = [(case.id().partition(".")[2], case) for case in _cases_in(test)]
    cases = [case for name, case in named if re.search(options.only, name) and not any(re.search(without, name) for without in options.without)]
    number, count = options.shard
    return unittest.TestSuite(cases[number - 1::count])


def main() -> None:
    """Runs the cases of a script whose command line is BIN_DIR [TEST...] [--only REGEX] [--without REGEX]... [--shard NUMBER COUNT].

    The expressions are searched for in CLASS.METHOD. An empty selection fails. If a case is skipped and none fails, ctest shows a skip.
    """
    TestCase.programs = pathlib.Path(sys.argv[1]).resolve()
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--only", default="")
    parser.add_argument("--without", action="append", default=[])
    parser.add_argument("--shard", nargs=2, type=int, default=(1, 1))
    options, words = parser.parse_known_args(sys.argv[2:])

    class Runner(unittest.TextTestRunner):
        def run(self, test: unittest.TestSuite | unittest.TestCase) -> unittest.TestResult:
            return super().run(_select(test, options))

    result = unittest.main(argv=[sys.argv[0], *words], testRunner=Runner, exit=False).result
    # A class that is skipped as a whole runs no test.
    if not result.wasSuccessful() or not (result.testsRun or result.skipped):
        sys.exit(1)
    for reason in sorted({reason for _, reason in result.skipped}):
        report_skipped(reason)
    if result.skipped:
        sys.exit(SKIPPED)
