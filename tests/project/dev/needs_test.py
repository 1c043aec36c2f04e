#!/usr/bin/env python3
"""needs_test.py BUILD_DIR: tests/needs.txt names tests that exist, and a plain ./dev test needs only small packages."""
import fnmatch
import pathlib
import re
import runpy
import subprocess

from harness import TestCase, main

TREE = pathlib.Path(__file__).resolve().parents[3]
NEEDS = TREE / "dev.d/needs.py"


class Needs(TestCase):
    def names(self, *selection):
        # In the build's own folder ctest would overwrite the log of the run that this test is a part of.
        (self.folder / "CTestTestfile.cmake").write_text(f'subdirs("{self.programs}/tests")\n')
        return re.findall(r"Test +#\d+: (\S+)", subprocess.check_output(["ctest", "--show-only", *selection], cwd=self.folder, text=True))

    def needs(self, section, names):
        return subprocess.check_output([NEEDS, section, self.programs], cwd=TREE, input=" ".join(names), text=True).split()

    def test_every_pattern_matches_a_test(self):
        names = [name.partition(".")[0] for name in self.names()]
        patterns = [pattern for rule in runpy.run_path(str(NEEDS))["read_rules"](TREE / "tests/needs.txt") for pattern in rule.patterns]
        self.assertIn("lint", patterns)
        self.assertEqual([pattern for pattern in patterns if not fnmatch.filter(names, pattern)], [])

    def test_every_duration_belongs_to_a_test(self):
        listed = re.findall(r"^\d+ (.+)", (TREE / "tests/durations.txt").read_text(), re.M)
        self.assertEqual(set(listed) - set(self.names()), set())

    def test_a_part_of_a_script_needs_what_the_script_needs(self):
        self.assertIn("procps", self.needs("packages", ["scheduler.alone"]))

    def test_the_quick_suite_installs_no_server(self):
        self.assertEqual(self.needs("packages", self.names("-L", "unit|smoke")), ["tzdata"])

    def test_a_unit_test_needs_only_its_own_program(self):
        self.assertEqual((self.needs("packages", ["raft"]), self.needs("targets", ["raft"])), ([], ["raft_test"]))


if __name__ == "__main__":
    main()
