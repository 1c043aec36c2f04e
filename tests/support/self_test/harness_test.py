#!/usr/bin/env python3
"""harness_test.py BIN_DIR [TEST...]: the control of flushes, and which failures the harness repeats."""
import contextlib
import io
import subprocess
import time
from unittest import mock

from harness import TIMEOUT, CommandFailed, TestCase, eventually, hanging, main, processes, retry, wait_for
from harness.disk import Disk


class Flushes(TestCase):
    def setUp(self) -> None:
        super().setUp()
        self.disk = Disk(self.programs, self.folder / "control")

    def flush(self, name: str) -> subprocess.Popen[bytes]:
        (self.folder / name).touch()
        process = processes.start(self.disk.wrap("sync", self.folder / name))
        self.addCleanup(processes.kill_all, [process])
        return process

    def test_a_hang_holds_only_the_log_until_it_is_released(self) -> None:
        with hanging(self.disk):
            log = self.flush("1.segment")
            self.assertEqual(wait_for("the flush hangs", self.disk.delayed_threads), ["sync"])
            self.assertEqual(self.flush("other").wait(TIMEOUT), 0)
            self.assertIsNone(log.poll())
        self.assertEqual(log.wait(TIMEOUT), 0)

    def test_a_delay_outlasts_a_hang(self) -> None:
        self.disk.delay(0.2)
        self.disk.hang()
        self.disk.release()
        began = time.monotonic()
        self.assertEqual(self.flush("other").wait(TIMEOUT), 0)
        self.assertGreaterEqual(time.monotonic() - began, 0.2)


class Repetitions(TestCase):
    def test_retry_prints_each_named_refusal_and_raises_any_other(self) -> None:
        attempt = mock.Mock(side_effect=[CommandFailed("busy"), CommandFailed("busy"), CommandFailed("broken")])
        with contextlib.redirect_stderr(io.StringIO()) as output:
            self.assertRaisesRegex(CommandFailed, "broken", retry, "a put", attempt, "busy")
        self.assertEqual(output.getvalue().count("repeating a put"), 2)

    def test_eventually_repeats_an_assertion_but_no_failed_command(self) -> None:
        self.assertRaises(CommandFailed, eventually, "a state", mock.Mock(side_effect=[AssertionError(), CommandFailed(), None]))


if __name__ == "__main__":
    main()
