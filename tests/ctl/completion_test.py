#!/usr/bin/env python3
"""completion_test.py BIN_DIR: what bash and zsh offer while a command line is typed."""
import os
import pathlib
import re
import shlex
import subprocess

from bench import Bench
from harness import main, require

COMPLETIONS = pathlib.Path(__file__).resolve().parent.parent.parent / "common/command_line/completions"


def file_of(shell, program, folder):
    """As it is installed."""
    file = folder / program
    file.write_text((COMPLETIONS / f"{shell}.in").read_text().replace("@program@", program))
    return file


class Completion(Bench):
    def offered(self, *words):
        lines = self.ctl("__complete", *words).stdout.decode().splitlines()
        return [line.split("\t")[0] for line in lines]

    def test_verbs_flags_and_choices_are_those_of_the_help(self):
        self.assertEqual(self.offered("que"), ["queue"])
        self.assertEqual(self.offered("queue", "p"), ["push", "pop", "purge"])
        self.assertIn("--retry-after", self.offered("queue", "pop", "--"))
        self.assertIn("--endpoints", self.offered("queue", "pop", "--"))
        self.assertNotIn("--retry-after", self.offered("queue", "push", "--"))
        self.assertEqual(self.offered("-w", ""), ["json", "simple"])
        self.assertEqual(self.offered("get", "k", "--order", "d"), ["descend"])
        self.assertEqual(self.offered("lock", "x", "--", "l"), [])
        self.assertEqual(self.offered("lock", "x", "ls", "--"), [])

    def test_keys_members_and_names_are_those_of_the_cluster(self):
        self.ctl("put", "typed/a b", "1")
        self.ctl("put", "typed/[c]", "1")
        self.assertEqual(self.offered("get", "typed/"), ["typed/[c]", "typed/a b"])
        self.assertEqual(self.offered("move-leader", ""), ["default"])
        self.assertEqual(self.offered("member", "remove", "d"), ["default"])
        self.ctl("reboot", "pause", "racks/a")
        self.assertEqual(self.offered("reboot", "status", "ra"), ["racks/a"])
        self.ctl("reboot", "resume", "racks/a")
        endpoints = self.environment["CONCLAVECTL_ENDPOINTS"]
        self.assertEqual(self.offered("--endpoints", endpoints, "get", "rea"), ["ready"])

    def test_bash_completes(self):
        def typed(line):
            words = line.split(" ")
            script = f"""source /usr/share/bash-completion/bash_completion; source {file_of('bash', words[0], self.here)}
                COMP_LINE={shlex.quote(line)} COMP_POINT={len(line)} COMP_CWORD={len(words) - 1} COMP_WORDS=({shlex.join(words)}); _conclave
                printf '%s\\n' "${{COMPREPLY[@]}}" """
            return self.shell(script).stdout.decode().splitlines()

        self.ctl("put", "bash/a b", "1")
        self.assertEqual(typed("conclavectl get bash/"), ["bash/a\\ b"])
        self.assertEqual(typed("conclavectl lease g"), ["grant"])

    def test_every_program_completes_what_its_help_has(self):
        for program in ("conclaved", "conclave-scheduler", "conclave-discovery", "locksmithctl", "locksmithd", "locksmith-fleetlock"):
            said = subprocess.run([program, "--help"], capture_output=True, text=True, env=self.environment, check=True).stdout
            flags = set(re.findall(r"^  (?:-\w,)?(--[a-z][a-z-]*)", said, re.M))
            offered = subprocess.run([program, "__complete", "--"], capture_output=True, text=True, env=self.environment, check=True).stdout
            self.assertGreater(len(flags), 1, program)
            self.assertEqual({line.split("\t")[0] for line in offered.splitlines()}, flags, program)

    def test_zsh_reads_the_file(self):
        ran = self.shell(f"zsh -n {file_of('zsh', 'conclavectl', self.here)}")
        self.assertEqual((ran.returncode, ran.stderr), (0, b""))


if __name__ == "__main__":
    require("zsh")
    assert os.path.exists("/usr/share/bash-completion/bash_completion"), "install the Debian package bash-completion"
    main()
