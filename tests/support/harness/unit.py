"""For tests that are written with unittest."""
import pathlib
import sys
import tempfile
import unittest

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


def main() -> None:
    """Runs the tests of a script whose command line is BIN_DIR [TEST...]. If one is skipped and none fails, ctest shows a skip."""
    TestCase.programs = pathlib.Path(sys.argv[1]).resolve()
    result = unittest.main(argv=[sys.argv[0], *sys.argv[2:]], exit=False).result
    # A class that is skipped as a whole runs no test.
    if not result.wasSuccessful() or not (result.testsRun or result.skipped):
        sys.exit(1)
    for reason in sorted({reason for _, reason in result.skipped}):
        report_skipped(reason)
    if result.skipped:
        sys.exit(SKIPPED)
