#!/usr/bin/env python3
"""cases_test.py BIN_DIR: the tests into which ALONE_CASES, RELEASE_CASES and SHARDS divide a script run each of its cases once."""
import subprocess
import sys

from harness import TIMEOUT, TestCase, main

SCRIPT = """
from harness import TestCase, main

class First(TestCase):
    def test_a(self):
        print(self.id())
    test_b = test_timed = test_a

class Second(First):
    test_c = First.test_a

main()
"""


class Cases(TestCase):
    def run_script(self, *words):
        return subprocess.run([sys.executable, "-c", SCRIPT, ".", *words], capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def test_each_case_is_in_one_test(self):
        selections = [["--only", "timed"], ["--only", "_b"], *(["--without", "timed", "--without", "_b", "--shard", number, "2"] for number in "12")]
        parts = [self.run_script(*words).stdout.split() for words in selections]
        self.assertEqual([len(part) for part in parts], [2, 2, 2, 1])
        self.assertCountEqual(sum(parts, []), self.run_script().stdout.split())

    def test_a_selection_without_cases_fails(self):
        self.assertEqual(self.run_script("--only", "renamed").returncode, 1)


if __name__ == "__main__":
    main()
