#!/usr/bin/env python3
"""help_test.py BIN_DIR: the examples in conclavectl's help work, and the help fits a terminal."""
import re
import shlex

from bench import Bench
from harness import free_ports, main, processes, wait_for

RUNS_UNTIL_INTERRUPTED = ("conclavectl watch ", "conclavectl register ", "conclavectl partition ")


class Help(Bench):
    def help_texts(self, *verb):
        """Yields the help of `verb` and of all verbs below it, in the order of the help."""
        text = self.ctl(*verb, "--help", check=True).stdout.decode()
        yield text
        if re.search(r"^Usage: .*SUBCOMMAND", text, re.M):
            for name in re.findall(r"^([a-z-]+)\t", self.ctl("__complete", *verb, "").stdout.decode(), re.M):
                yield from self.help_texts(*verb, name)

    def run_until_output(self, example):
        with (self.here / "output").open("wb") as output:
            process = self.start(*shlex.split(example)[1:], stdout=output)

        def has_printed():
            self.assertIsNone(process.poll(), example)
            self.ctl("put", "config/watched", "1")
            return self.text("output")

        wait_for(f"output of {example}", has_printed)
        processes.stop_all([process])  # not killed: the commands that it started would outlive the test

    def test_every_example_works(self):
        addresses = {"node1.example:7400": self.member.endpoint}
        for address, port in zip(("node1.example:8080", "node4.example:7401", "node5.example:7401"), free_ports(3)):
            addresses[address] = f"127.0.0.1:{port}"
        blocks = [block for text in self.help_texts() for block in re.findall(r"^Examples:\n((?:  .*\n)+)", text, re.M)]
        self.assertGreater(len(blocks), 30)
        for block in blocks:
            script = re.sub(r"\w+\.example:\d+", lambda found: addresses[found[0]], block).replace("=10.0.0.", "=127.0.10.")
            with self.subTest(block):
                if script.strip().startswith(RUNS_UNTIL_INTERRUPTED):
                    for example in script.splitlines():
                        self.run_until_output(example)
                elif script.strip().startswith("conclavectl setup "):  # of another cluster, whose members never start
                    ran = self.shell("export CONCLAVECTL_TIMEOUT=1s\n" + script)
                    if " revoke " in script:
                        self.assertEqual(ran.returncode, 1, ran.stderr)
                        self.assertIn(b"the keys of n5 still work", ran.stderr)
                    else:
                        self.assertEqual(ran.returncode, 0, ran.stderr)
                else:
                    # A member can take seconds to hash a password on a busy machine.
                    ran = self.shell("set -eo pipefail; export CONCLAVECTL_TIMEOUT=20s\n" + script)
                    self.assertEqual(ran.returncode, 0, ran.stderr)

    def test_no_line_is_wider_than_100_columns(self):
        self.assertEqual([line for text in self.help_texts() for line in text.splitlines() if len(line) > 100], [])


if __name__ == "__main__":
    main()
