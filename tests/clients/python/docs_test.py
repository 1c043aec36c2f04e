#!/usr/bin/env python3
"""Runs every Python block of docs/use/python.md, with pytest if it defines a test.

A comment after a `print` is what that must print, and a comment "logs: TEXT" is a warning that must come first.
"""
import re

from harness import main, require_modules
from scenario import TREE, Scenario, printed_lines

PAGE_ENDPOINT = "127.0.0.1:7400"


class Docs(Scenario):
    def test_every_block_prints_what_its_comments_say(self):
        page = (TREE / "docs/use/python.md").read_text(encoding="utf-8")
        blocks = list(re.finditer(r"^```python\n(.*?)^```$", page, re.M | re.S))
        self.assertEqual(2 * len(blocks), page.count("```"), "the page has a block that this test does not run")
        self.clients.environment.update(CONCLAVED=self.cluster.program("conclaved"), PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
        for block in blocks:
            line = page.count("\n", 0, block.start()) + 1
            script = self.folder / f"line_{line}.py"
            script.write_text(block[1].replace(PAGE_ENDPOINT, self.endpoints), encoding="utf-8")
            with self.subTest(line=line):
                if "\ndef test_" in block[1]:
                    output = self.await_exit(self.python(script.stem, "-m", "pytest", "-p", "conclave.pytest_plugin", "-p", "no:cacheprovider", script))
                    self.assertIn("1 passed", output)
                else:
                    output = self.await_exit(self.python(script.stem, script))
                    self.assertEqual(printed_lines(output), re.findall(r"  # logs: (.*)", block[1]) + re.findall(r"print\(.*\)  # (.*)", block[1]))
        self.assertEqual(self.stored("reports/"), {"reports/last": "done"})


if __name__ == "__main__":
    require_modules(pytest="python3-pytest")
    main()
