#!/usr/bin/env python3
"""pipes_test.py BIN_DIR: conclavectl in pipes and scripts: whole values, output that cannot be written, readers that go."""
import base64
import json
import os
import signal
import subprocess

from bench import Bench
from harness import main, wait_for

BINARY = bytes(range(256)) + b"\0\n\n"
PRINTING = [
    ["get", "ready"], ["get", "ready", "--raw"], ["get", "ready", "-w", "json"], ["get", "ready", "--count-only"], ["put", "k", "v"], ["del", "nothing"],
    ["status"], ["hash"], ["member", "list"], ["lease", "grant", "5"], ["lease", "list"], ["lock", "x", "--show"], ["semaphore", "x", "--show"],
    ["queue", "push", "pipes", "1"], ["queue", "list", "pipes"], ["queue", "count", "pipes"], ["queue", "pop", "pipes"], ["counter", "add", "c", "1"],
    ["barrier", "close", "b"], ["barrier", "release", "b"], ["latch", "count-down", "l"], ["discover", "s"], ["reboot", "status", "g"], ["compact", "1"],
    ["--help"], ["--version"], ["get", "--help"], ["lock", "x"], ["elect", "x", "v"], ["register", "s", "i", "--address", "h:1"],
]


class Pipes(Bench):
    def test_output_that_cannot_be_written_is_an_error(self):
        for words in PRINTING:
            with self.subTest(words), open("/dev/full", "wb") as full:
                ran = self.ctl(*words, capture_output=False, stdout=full, stderr=subprocess.PIPE)
                self.assertEqual(ran.returncode, 1)
                self.assertIn(b"No space left on device", ran.stderr)

    def test_writers_end_when_their_reader_has_gone(self):
        for words, change in ((["watch", "gone"], ["put", "gone", "1"]), (["elect", "-l", "gone"], ["elect", "gone", "v", "--", "true"]),
                              (["discover", "gone", "--watch"], ["register", "gone", "i", "--address", "h:1"])):
            with self.subTest(words):
                writer = self.start(*words, stdout=subprocess.PIPE)
                writer.stdout.close()

                def ended(writer=writer, change=change):
                    if change[0] == "register":
                        self.start(*change, stdout=subprocess.DEVNULL).terminate()
                    else:
                        self.ctl(*change)
                    return writer.poll() is not None

                wait_for("its end", ended)
                self.assertEqual(writer.returncode, -signal.SIGPIPE)

    def test_a_command_inherits_the_callers_files_and_none_of_the_clients(self):
        with open(os.devnull, "rb") as file:
            ran = self.ctl("lock", "files", "--", "sh", "-c", "ls /proc/$$/fd; true", pass_fds=[file.fileno()])
            self.assertEqual(sorted(map(int, ran.stdout.split())), [0, 1, 2, file.fileno()])

    def test_json_has_the_flag_of_the_other_programs(self):
        self.assertEqual(json.loads(self.ctl("get", "ready", "--json").stdout)["kvs"], json.loads(self.ctl("get", "ready", "-w", "json").stdout)["kvs"])

    def test_an_unset_variable_stores_nothing(self):
        self.ctl("put", "kept", "value")
        for line in ("put kept $UNSET", "queue push unset $UNSET"):
            self.assertEqual(self.shell(f"conclavectl {line} </dev/null").returncode, 2)
        self.assertEqual(self.ctl("get", "kept", "--raw").stdout, b"value")
        self.assertEqual(self.ctl("queue", "pop", "unset", "--try").returncode, 3)
        self.assertEqual(self.ctl("queue", "push", "unset", "").returncode, 0)

    def test_a_key_may_have_the_name_of_a_verb(self):
        self.ctl("put", "lock", "status")
        self.assertEqual(self.ctl("-w", "simple", "get", "lock", "--raw").stdout, b"status")

    def test_values_come_back_byte_for_byte(self):
        for value in (BINARY, b"\n", b"text", os.urandom(1_000_000)):
            self.ctl("put", "binary", input=value)
            self.assertEqual(self.ctl("get", "binary", "--raw").stdout, value)
        self.ctl("put", "empty", "")
        self.assertEqual(self.ctl("get", "empty").stdout, b"empty\n\n")
        self.assertEqual(self.ctl("get", "ready", "--print-value-only").stdout, b"1\n")

    def test_watch_gives_its_command_the_whole_event(self):
        large = os.urandom(1_000_000)
        script = 'cat >"value.$CONCLAVE_WATCH_REVISION"; printf "%s\\n" "${CONCLAVE_WATCH_VALUE-none}" >"variable.$CONCLAVE_WATCH_REVISION"'
        revision = json.loads(self.ctl("put", "event", "", "-w", "json").stdout)["header"]["revision"] + 1
        self.start("watch", "event", "--rev", str(revision), "--", "sh", "-c", script)
        for value, variable in ((b"small", "small"), (b"ab\0cd", "none"), (b"a" * 140_000, "none"), (large, "none"), (b"", "")):
            self.ctl("put", "event", *([] if value else [""]), input=value)
            wait_for("the command", lambda revision=revision: self.text(f"variable.{revision}"))
            self.assertEqual((self.here / f"value.{revision}").read_bytes(), value)
            self.assertEqual(self.text(f"variable.{revision}"), variable + "\n")
            revision += 1
        self.start("-w", "json", "watch", "event", "--rev", str(revision), "--prev-kv", "--", "sh", "-c", "cat >json; mv json event.json")
        self.ctl("put", "event", input=BINARY)
        event = json.loads(wait_for("the command", lambda: self.text("event.json")))
        self.assertEqual(base64.b64decode(event["kv"]["value"]), BINARY)
        self.assertIn("prev_kv", event)

    def test_large_numbers_are_there_as_texts(self):
        status = json.loads(self.ctl("status", "-w", "json").stdout)[0]
        for name in ("member_id", "cluster_id", "leader"):
            self.assertEqual(status[name + "_str"], str(status[name]))
        lease = json.loads(self.ctl("lease", "grant", "60", "-w", "json").stdout)
        self.assertEqual(lease["ID_str"], str(lease["ID"]))
        self.ctl("put", "leased", "1", "--lease", lease["ID_str"])
        kv = json.loads(self.ctl("get", "leased", "-w", "json").stdout)["kvs"][0]
        self.assertEqual(kv["lease_str"], lease["ID_str"])

    def test_scripts_can_ask_whether_a_key_is_there(self):
        self.assertEqual((self.ctl("get", "nothing").returncode, self.ctl("get", "nothing").stdout), (0, b""))
        for flags in ([], ["--count-only"], ["-w", "json"], ["--raw"]):
            self.assertEqual(self.ctl("get", "nothing", "--exists", *flags).returncode, 3)
            self.assertEqual(self.ctl("get", "ready", "--exists", *flags).returncode, 0)

    def test_mistakes_are_named(self):
        for words, text in ((["--endpoints", f"ftp://{self.member.endpoint}", "get", "a"], "expected HOST:PORT"), (["lease", "revoke", ""], "invalid value ''"),
                            (["lock", "x", "-l", "ls"], "unknown option '-l'"), (["put", "a", "b", "--lease", "-1"], "invalid value '-1': expected a non-negative"),
                            (["lock", "x", "--show", "--", "true"], "excludes"), (["del", "a", "b", "--prefix"], "excludes"),
                            (["del", "", "--prefix"], "run `del --all`"), (["del", "", "--from-key"], "run `del --all`"), (["del", "a", "--all"], "excludes"),
                            (["elect", "x", "./deploy", "--version", "1.4"], "unknown option '--version'"),
                            (["gte", "a"], "unknown command 'gte'")):
            ran = self.ctl(*words)
            self.assertEqual(ran.returncode, 2)
            self.assertIn(text, ran.stderr.decode())

    def test_shared_variables_apply_unless_its_own_or_a_flag_override_them(self):
        def code(*flags, **variables):
            return self.ctl(*flags, "get", "ready", "--exists", env={**self.environment, "CONCLAVECTL_ENDPOINTS": "", **variables}).returncode

        good, bad = self.member.endpoint, "no port"
        self.assertEqual(code(CONCLAVE_ENDPOINTS=bad), 2)
        self.assertEqual(code(CONCLAVE_ENDPOINTS=good), 0)
        self.assertEqual(code(CONCLAVE_ENDPOINTS=bad, CONCLAVECTL_ENDPOINTS=good), 0)
        self.assertEqual(code(CONCLAVE_ENDPOINTS=good, CONCLAVECTL_ENDPOINTS=bad), 2)
        self.assertEqual(code("--endpoints", f"http://{good}", CONCLAVECTL_ENDPOINTS=bad), 0)

    def test_days_are_durations(self):
        self.assertEqual(self.ctl("lease", "grant", "1d").stdout.split()[-1], b"TTL(86400s)")


if __name__ == "__main__":
    main()
