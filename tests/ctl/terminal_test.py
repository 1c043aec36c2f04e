#!/usr/bin/env python3
"""terminal_test.py BIN_DIR: conclavectl in a shell at a terminal: keys, jobs and pipelines work as they do without it."""
import os
import pty
import re
import select
import signal
import time

from bench import Bench
from harness import TIMEOUT, main, require, wait_for


class Terminal:
    """An interactive shell at a terminal of its own."""

    def __init__(self, environment, folder):
        self.pid, self.file = pty.fork()
        if self.pid == 0:
            os.chdir(folder)
            os.execvpe("bash", ["bash", "--norc", "--noprofile", "-i"], {**environment, "PS1": "READY> ", "TERM": "dumb"})
        self.seen = ""
        self.wait_for("READY> ")

    def wait_for(self, pattern):
        """What was shown up to there; it is not looked at again."""
        end = time.monotonic() + TIMEOUT
        while not (found := re.search(pattern, self.seen)):
            assert time.monotonic() < end, f"no {pattern!r} in {self.seen!r}"
            if select.select([self.file], [], [], 1)[0]:
                self.seen += os.read(self.file, 65536).decode(errors="replace").replace("\r\n", "\n")
        shown, self.seen = self.seen[:found.end()], self.seen[found.end():]
        return shown

    def type(self, text):
        os.write(self.file, text.encode())

    def run(self, line):
        """A command line to its end; what it showed."""
        self.type(line + "\n")
        self.wait_for(re.escape(line) + "\n")
        return self.wait_for("READY> ").removesuffix("READY> ")

    def close(self):
        os.close(self.file)
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)


class AtATerminal(Bench):
    def setUp(self):
        super().setUp()
        self.terminal = Terminal(self.environment, self.here)
        self.addCleanup(self.terminal.close)

    def test_a_pager_has_the_terminal(self):
        for command in ("seq 3", "conclavectl lock t -- seq 3"):  # without and with us
            with self.subTest(command):
                self.terminal.type(f"{command} | TERM=vt100 less\n")
                self.terminal.wait_for("3\n")
                self.terminal.type("q")
                self.terminal.wait_for("READY> ")
                self.assertEqual(self.terminal.run('echo "${PIPESTATUS[*]}"'), "0 0\n")

    def test_a_command_in_a_pipeline_can_ask_at_the_terminal(self):
        self.terminal.type("conclavectl lock t -- sh -c 'printf name?; read x </dev/tty; echo \"<$x>\"' | cat\n")
        self.terminal.wait_for(r"name\?$")
        self.terminal.type("me\n")
        self.terminal.wait_for("\n<me>\nREADY> ")

    def test_ctrl_z_stops_both_and_fg_goes_on(self):
        """The command is bash: sh uses vfork, and never stops if the key catches its child before the exec."""
        for how in ("", "</dev/null", "| cat"):
            with self.subTest(how):
                self.terminal.type(f"conclavectl lock t --ttl 10m -- bash -c 'echo begun; while [ ! -e over ]; do date +%N >beat; sleep 0.05; done; echo done' {how}\n")
                self.terminal.wait_for("begun\n")
                self.terminal.type("\x1a")
                self.terminal.wait_for("Stopped")
                self.terminal.wait_for("READY> ")
                beat = self.text("beat")
                self.assertIn("Stopped", self.terminal.run("jobs"))
                self.assertEqual(self.ctl("lock", "t", "--try", "--", "true").returncode, 3)
                self.assertEqual(self.text("beat"), beat)
                (self.here / "over").touch()
                self.terminal.type("fg\n")
                self.terminal.wait_for("done\nREADY> ")
                (self.here / "over").unlink()

    def test_ctrl_c_ends_the_script_around_it_and_reaches_the_command_once(self):
        (self.here / "job").write_text("trap 'echo told; exit 0' INT; echo begun; while :; do sleep 0.05; done\n")
        (self.here / "script").write_text("conclavectl lock t -- sleep 600\necho not reached\n")
        self.terminal.type("conclavectl lock t -- bash job\n")
        self.terminal.wait_for("begun\n")
        self.terminal.type("\x03")
        self.assertEqual(self.terminal.wait_for("READY> ").count("told"), 1)
        self.terminal.type("bash script\n")
        wait_for("the lock", lambda: b"holds" in self.ctl("lock", "t", "--show").stdout)
        self.terminal.type("\x03")
        self.assertNotIn("not reached", self.terminal.wait_for("READY> "))
        self.assertEqual(self.ctl("lock", "t", "--try", "--", "true").returncode, 0)

    def test_a_shell_under_a_lock_has_jobs(self):
        """The job ends in the foreground: after `kill %1`, bash 5.2 sometimes misses its end and refuses to exit."""
        self.terminal.type("conclavectl lock t -- bash --norc --noprofile -i\n")
        self.terminal.wait_for("READY> ")
        self.terminal.type("sh -c 'echo up; read x; echo \"<$x>\"'\n")
        self.terminal.wait_for("\nup\n")
        self.terminal.type("\x1a")
        self.terminal.wait_for("Stopped")
        self.terminal.wait_for("READY> ")
        self.terminal.type("fg\n")
        self.terminal.wait_for("fg\nsh -c .*\n")
        self.terminal.type("me\n")
        self.terminal.wait_for("<me>\nREADY> ")
        self.terminal.type("exit 7\n")
        self.terminal.wait_for("READY> ")
        self.assertEqual(self.terminal.run("echo $?"), "7\n")
        self.assertEqual(self.ctl("lock", "t", "--try", "--", "true").returncode, 0)


if __name__ == "__main__":
    require("less")
    main()
