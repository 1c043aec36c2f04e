#!/usr/bin/env python3
"""page_test.py BIN_DIR [TEST...]: page.py fails on a page that shows wrong output or wrong code."""
import subprocess
import sys

import page
from harness import TIMEOUT, TestCase, main


class Pages(TestCase):
    def check(self, block, error=None, mark=None, language="sh"):
        file = self.folder / "page.md"
        file.write_text((f"<!-- test: {mark} -->\n" if mark else "") + f"```{language}\n{block}\n```\n")
        ran = subprocess.run([sys.executable, page.__file__, self.programs, file], capture_output=True, text=True, timeout=TIMEOUT)
        self.assertEqual(ran.returncode, 1 if error else 0, ran)
        self.assertIn(error or "", ran.stderr)

    def test_right_output_passes(self):
        self.check("cd build; A=one\n# a comment\necho $A; echo; echo pid $$ ends >&2\n#> one\n#>\n#> pid ... ends")

    def test_a_different_missing_or_further_line_fails(self):
        for block in ("echo ab\n#> a", "echo a\n#> .", "echo a\n#> a\n#> b", "echo a; echo b >&2\n#> a...", "echo a\necho b\n#> b"):
            self.check(block, "but the command printed")

    def test_right_output_does_not_excuse_a_wrong_exit_code(self):
        self.check("echo a; false\n#> a", "exit code 1 instead of 0")

    def test_output_that_would_not_be_compared_is_refused(self):
        self.check("echo a\n#> a", "cannot be compared", mark="options")

    def test_first_runs_one_command_and_looks_up_the_others(self):
        self.check("true\nfalse", mark="first")
        self.check("false\ntrue", "exit code 1", mark="first")
        self.check("true\nconclavectl nonsense", "has no verb", mark="first")

    def test_an_excerpt_may_not_leave_out_a_line(self):
        source = self.folder / "source.cpp"
        source.write_text("{\n  a;\n  b;\n  c;\n}\n")
        self.check("a;\nb;", mark=f"part of {source}", language="cpp")
        self.check("a;\nc;", "is not part of", mark=f"part of {source}", language="cpp")


if __name__ == "__main__":
    page.check_namespaces()
    main()
