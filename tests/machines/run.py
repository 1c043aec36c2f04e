#!/usr/bin/env python3
"""run.py BUILD_DIR [WORD...]: runs the tests of this folder, or those with one of the words in their names. Needs root.

BUILD_DIR has the programs in bin and the Debian packages and the archive in packages. The images are kept in machines/images, and the logs of the last
run in machines/logs.
"""
import fcntl
import os
import pathlib
import shutil
import sys
import time
import unittest
from typing import Any

from fleet import network, packages
from fleet.case import MachineTest
from fleet.image import provide_image
from harness import require


class TimedResult(unittest.TextTestResult):
    """Prints each failure at once, because the run goes on for long."""

    def startTest(self, test: unittest.TestCase) -> None:
        super().startTest(test)
        self._began, self._earlier = time.monotonic(), (len(self.errors), len(self.failures))
        print(f"running {test.id()}", flush=True)

    def stopTest(self, test: unittest.TestCase) -> None:
        super().stopTest(test)
        problems = [text for _, text in self.errors[self._earlier[0]:] + self.failures[self._earlier[1]:]]
        print(*problems, f"{'FAILED' if problems else 'passed'} in {time.monotonic() - self._began:.0f} s: {test.id()}", sep="\n", flush=True)


def flatten(suite: Any) -> list[unittest.TestCase]:
    return [test for part in suite for test in flatten(part)] if isinstance(suite, unittest.TestSuite) else [suite]


def select(words: list[str]) -> list[unittest.TestCase]:
    loader = unittest.TestLoader()
    tests = flatten(loader.discover(str(pathlib.Path(__file__).parent), "*_test.py"))
    if loader.errors:
        sys.exit("\n".join(map(str, loader.errors)))
    if unknown := [word for word in words if not any(word in test.id() for test in tests)]:
        sys.exit("\n  ".join([f"no test matches {', '.join(unknown)}; the tests are:", *(test.id() for test in tests)]))
    return [test for test in tests if not words or any(word in test.id() for word in words)]


def prepare(tests: list[unittest.TestCase]) -> None:
    """Does what needs the machine's network."""
    require("qemu-system-x86_64", "qemu-img", "mmdebstrap", "mkfs.ext4", "ip", "haproxy", "prometheus")
    files = {file for test in tests if isinstance(test, MachineTest) for file in test.packages() if file.suffix == ".deb"}
    for release in sorted({release for test in tests if isinstance(test, MachineTest) for release in test.releases}):
        provide_image(MachineTest.images / release, release, packages.dependencies_of([*files, *MachineTest.new_packages]))
    shutil.rmtree(MachineTest.home, ignore_errors=True)
    MachineTest.home.mkdir()


def main() -> int:
    if len(sys.argv) < 2 or not os.path.isdir(sys.argv[1]):
        sys.exit(__doc__)
    build, tests = pathlib.Path(sys.argv[1]).resolve(), select(sys.argv[2:])
    MachineTest.programs, MachineTest.new_packages = build / "bin", packages.files_in(build / "packages")
    MachineTest.images, MachineTest.home = build / "machines/images", build / "machines/logs"
    if network.is_inside():
        network.make_bridge()
        result = unittest.TextTestRunner(sys.stdout, verbosity=0, resultclass=TimedResult).run(unittest.TestSuite(tests))
        print(f"the consoles and journals are in {MachineTest.home}")
        return 0 if result.wasSuccessful() else 1
    if os.geteuid() != 0:
        sys.exit("the guests need root, for their image and their network")
    (build / "machines").mkdir(exist_ok=True)
    with (build / "machines/lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"another run is using {build / 'machines'}")
        prepare(tests)
        try:
            return network.rerun_inside()
        finally:
            for disk in MachineTest.home.rglob("*.qcow2"):  # of an interrupted run
                disk.unlink()


if __name__ == "__main__":
    sys.exit(main())
