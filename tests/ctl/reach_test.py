#!/usr/bin/env python3
"""reach_test.py BIN_DIR: conclavectl and clusters that cannot be reached, or do not take what they are given."""
import re
import subprocess
import time

from bench import Bench
from harness import MemberGroup, free_ports, main, wait_for

# What waits for something, and what goes on for ever.
WAITING = [["lock", "x"], ["rwlock", "x"], ["semaphore", "x"], ["elect", "x", "v"], ["double-barrier", "x", "1"], ["queue", "pop", "x"],
           ["barrier", "wait", "x"], ["latch", "wait", "x"], ["reboot", "take", "x"]]
ENDLESS = [["watch", "x"], ["elect", "-l", "x"], ["discover", "x", "--watch"]]
QUOTA = 1 << 20


class Reach(Bench):
    def test_who_goes_on_trying_says_so_once_and_when_it_is_over(self):
        member = self.own(MemberGroup(self.programs)).add("late")
        port = member.client
        heard = [(self.here / f"heard.{number}").open("wb") for number in range(len(ENDLESS))]
        for words, file in zip(ENDLESS, heard):
            self.start("--endpoints", f"127.0.0.1:{port}", "--timeout", "60s", *words, stdout=subprocess.DEVNULL, stderr=file)
            file.close()

        def lines(number):
            return self.text(f"heard.{number}").splitlines()

        refused = f"conclavectl: no member is reachable, retrying: cannot connect to 127.0.0.1:{port}: Connection refused"
        for number, words in enumerate(ENDLESS):
            with self.subTest(words):
                wait_for("a word about it", lambda number=number: lines(number))
                self.assertEqual(lines(number), [refused])
        member.start()
        for number, words in enumerate(ENDLESS):
            with self.subTest(words):
                wait_for("a word about its end", lambda number=number: len(lines(number)) > 1)
                self.assertEqual(lines(number)[:2], [refused, "conclavectl: reconnected to the cluster"])

    def test_a_watch_takes_new_endpoints_from_its_connection_file(self):
        port, = free_ports(1)
        file = self.here / "connection.toml"
        file.write_text(f"endpoints = '127.0.0.1:{port}'")
        self.assertEqual(self.ctl("put", "moved", "here").returncode, 0)
        environment = {name: value for name, value in self.environment.items() if name != "CONCLAVECTL_ENDPOINTS"}
        with (self.here / "watch").open("wb") as output:
            self.start("--connection", file, "--timeout", "60s", "watch", "moved", "--rev", "1", env=environment, stdout=output, stderr=output)
        wait_for("the old endpoint fails", lambda: f"cannot connect to 127.0.0.1:{port}" in self.text("watch"))
        file.write_text(f"endpoints = '{self.member.endpoint}'")
        wait_for("the watch delivers", lambda: "moved\nhere" in self.text("watch"), details=lambda: self.text("watch"))

    def test_a_connection_file_can_be_a_pipe(self):
        ran = self.shell(f"""unset CONCLAVECTL_ENDPOINTS; mkfifo pipe; echo "endpoints = '{self.member.endpoint}'" >pipe &
                             conclavectl --connection pipe get ready --print-value-only""")
        self.assertEqual((ran.returncode, ran.stdout), (0, b"1\n"), ran.stderr)

    def test_who_would_wait_a_second_does_not_wait_longer_for_a_member(self):
        port, = free_ports(1)
        for words in WAITING:
            with self.subTest(words):
                began = time.monotonic()
                ran = self.ctl("--endpoints", f"127.0.0.1:{port}", "--timeout", "25s", *words, "--wait", "1s")
                self.assertEqual(ran.returncode, 1)
                self.assertIn(b"Connection refused (definite)", ran.stderr)
                self.assertLess(time.monotonic() - began, 20)

    def test_what_is_too_large_is_refused_at_once_with_the_limit(self):
        for size, limit in ((11_000_000, 10485760), (2_000_000, 1638400), (1_600_000, 1572864)):
            with self.subTest(size):
                ran = self.ctl("--timeout", "25s", "put", "large", input=bytes(size))
                self.assertEqual(ran.returncode, 1)
                self.assertIn(b"the limit is %d (definite)" % limit, ran.stderr)

    def test_without_room_everything_that_adds_is_refused_at_once_and_the_rest_goes_on(self):
        member = self.own(MemberGroup(self.programs)).add("full", "--quota-bytes", "1MiB")
        port = member.client
        member.start()

        def ctl(*words, **how):
            return self.ctl("--endpoints", f"127.0.0.1:{port}", "--timeout", "25s", *words, **how)

        lease = ctl("lease", "grant", "600").stdout.split()[1].decode()
        # To the last byte: a key takes more than its name and value.
        would_take = int(re.search(rb"would take (\d+) bytes", ctl("put", "a", input=bytes(QUOTA)).stderr).group(1))
        self.assertEqual(ctl("put", "a", input=bytes(2 * QUOTA - would_take)).returncode, 0)
        for words in (["put", "b", "1"], ["lock", "x", "--", "true"], ["lock", "x", "--wait", "25s", "--", "true"], ["rwlock", "x", "--", "true"],
                      ["semaphore", "x", "--", "true"], ["elect", "x", "v", "--", "true"], ["double-barrier", "x", "1", "--", "true"],
                      ["queue", "push", "q", "1"], ["counter", "add", "c", "1"], ["barrier", "close", "b"], ["latch", "count-down", "l"],
                      ["reboot", "take", "g"], ["lease", "grant", "60"], ["register", "s", "i", "--address", "h:1"]):
            with self.subTest(words):
                ran = ctl(*words)
                self.assertEqual(ran.returncode, 1)
                self.assertIn(b"no space", ran.stderr)
                self.assertIn(b"(definite)", ran.stderr)
        for words in (["get", "a", "--count-only"], ["lease", "revoke", lease], ["compact", "1"], ["del", "a"], ["put", "b", "1"]):
            with self.subTest(words):
                self.assertEqual(ctl(*words).returncode, 0)


if __name__ == "__main__":
    main()
