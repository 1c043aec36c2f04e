#!/usr/bin/env python3
"""commands_test.py BIN_DIR: commands that conclavectl runs while something is held, and what ends them."""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import time

from bench import Bench
from harness import MemberGroup, main, processes, wait_for

# All verbs that run a command while something is held, with what follows its name.
HOLDING = {"lock": [], "rwlock": [], "semaphore": [], "elect": ["me"], "double-barrier": ["1"], "queue pop": []}
# A job that says when it is told to end, and does not.
STUBBORN = "trap 'date +%s.%N >>told' TERM; echo $$ >pid; for i in $(seq 1200); do date +%s.%N >>beats; sleep 0.05; done"
UNTIL_OVER = "for i in $(seq 1200); do [ ! -e over ] || break; sleep 0.05; done"


def times_in(text):
    return [float(word) for word in re.findall(r"\d+\.\d+(?=\n)", text)]


def is_stopped(pid):
    """sh starts commands with vfork. If the child is stopped before its exec, sh waits for it in state D and never shows T."""
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children")
    state = processes.state(pid)
    return state == "T" or state == "D" and any(processes.state(int(child)) == "T" for child in children.read_text().split())


def kill_if_running(pidfd):
    with contextlib.suppress(ProcessLookupError):
        signal.pidfd_send_signal(pidfd, signal.SIGKILL)
    os.close(pidfd)


class Commands(Bench):
    def with_each_verb(self, check):
        for verb, rest in HOLDING.items():
            with self.subTest(verb):
                self.setUp()
                thing = self.here.name  # nobody else's
                if verb == "queue pop":
                    self.ctl("queue", "push", thing, "work")
                check([*verb.split(), thing, *rest])

    def test_words_arrive_as_they_were_given(self):
        words = ["--version", "1.4", "--timeout", "30", "--json", "[a,b]", "[ -f x ]", "", "++", "%%", "{}", "--", "-x", "--show", "a b"]
        for dashes in (["--"], []):
            def check(verb, dashes=dashes):
                ran = self.ctl(*verb, *dashes, "printf", "%s\\n", *words)
                self.assertEqual(ran.stdout.decode(), "".join(word + "\n" for word in words))

            self.with_each_verb(check)

    def test_a_name_that_reads_like_a_subcommand_needs_dashes(self):
        for line in ("lock release touch ran", "lock show touch -- ran", "lock list", "semaphore status", "elect resign x touch ran"):
            with self.subTest(line):
                ran = self.ctl(*line.split(), cwd=self.here, timeout=20)
                self.assertEqual(ran.returncode, 2)
                self.assertIn(b"has no subcommand", ran.stderr)
        self.assertFalse((self.here / "ran").exists())
        self.assertEqual(self.ctl("lock", "release", "--", "echo", "mine").stdout, b"mine\n")
        self.assertEqual(self.ctl("lock", "release", "--show").returncode, 0)

    def test_a_command_dies_with_conclavectl_and_its_daemon_does_not(self):
        # timeout(1) makes a process group of its own, and the subshell leaves an orphan.
        script = ("setsid sh -c 'echo $$ >daemon; exec sleep 600' >/dev/null 2>&1 & (sleep 600 & echo $! >orphan); "
                  "timeout 600 sh -c 'echo $$ >work; exec sleep 600'; true")

        def check(verb, kill=os.kill):
            holder = self.start(*verb, "--", "sh", "-c", script)
            daemon, *others = (int(wait_for(name, lambda name=name: self.text(name))) for name in ("daemon", "orphan", "work"))
            for pid in (daemon, *others):
                self.addCleanup(kill_if_running, os.pidfd_open(pid))
            kill(holder.pid, signal.SIGKILL)
            wait_for("the end of the work", lambda: all(processes.state(pid) == "Z" for pid in others), 10)
            self.assertNotEqual(processes.state(daemon), "Z")

        self.with_each_verb(check)
        for verb in ("partition dies --count 1", "update dies", "watch ready --rev 1", "register dies i --address h:1"):
            with self.subTest(verb):
                self.setUp()
                check(verb.split())
        self.setUp()
        check(["lock", self.here.name], os.killpg)

    def test_the_work_of_a_killed_keeper_keeps_the_lock(self):
        holder = self.start("lock", "keeper", "--", "sh", "-c", f"({UNTIL_OVER}) & echo $PPID >keeper; wait", stderr=subprocess.PIPE)
        keeper = int(wait_for("the command", lambda: self.text("keeper")))
        self.assertEqual(pathlib.Path(f"/proc/{keeper}/cmdline").read_text().rstrip("\0"), "conclave-keeper")
        os.kill(keeper, signal.SIGKILL)
        self.assertIn(b"stays held", holder.stderr.readline())
        self.assertEqual(self.ctl("lock", "keeper", "--try", "--", "true").returncode, 3)
        (self.here / "over").touch()
        self.assertEqual(holder.wait(30), 128 + signal.SIGKILL)

    def test_the_command_of_a_nested_lock_is_stopped_too(self):
        inner = ("conclavectl", "lock", "inner", "--", "sh", "-c", "trap '' TSTP; echo $$ >pid; exec sleep 600")
        holder = self.start("lock", "outer", "--", "sh", "-c", 'trap "" TSTP; exec "$@"', "sh", *inner)
        pid = int(wait_for("the command", lambda: self.text("pid")))
        holder.send_signal(signal.SIGTSTP)
        wait_for("both stopped", lambda: is_stopped(holder.pid) and is_stopped(pid), 10)

    def test_a_signal_to_the_parent_reaches_conclavectl(self):
        self.assertEqual(self.ctl("partition", "parent", "--count", "1", "--", "sh", "-c", "kill $PPID; exec sleep 600").returncode, 0)

    def test_a_process_substitution_is_not_waited_for(self):
        self.assertEqual(self.shell("exec conclavectl lock x -- echo through > >(cat)").stdout, b"through\n")

    def test_cut_off_commands_end_before_another_can_begin(self):
        """Each verb has a member of its own, so that all of them wait for their leases at the same time."""
        group = self.own(MemberGroup(self.programs, http_host=None))
        members = {verb.split()[0]: group.add(verb.split()[0]) for verb in HOLDING}
        group.start()
        group.await_ready()
        holders = []

        def cut_off(verb):
            member = members[verb[0]]
            if verb[0] == "queue":
                group.ctl("queue", "push", verb[2], "work", endpoints=member.endpoint)
            holder = self.start("--endpoints", member.endpoint, *verb, "--ttl", "4s", "--grace", "1s", "--", "sh", "-c", STUBBORN)
            wait_for("the command", lambda: self.text("beats"))
            holders.append((verb, self.here, holder, time.time()))
            member.pause()

        self.with_each_verb(cut_off)
        for verb, self.here, holder, cut_off_at in holders:
            with self.subTest(verb):
                self.assertEqual(holder.wait(30), 1)
                told, last = times_in(self.text("told"))[0], times_in(self.text("beats"))[-1]
                self.assertLess(last, cut_off_at + 4.0, "it ran when another could hold it")
                self.assertGreater(last - told, 0.7, "it had its grace")
        for member in members.values():
            member.resume()
        group.await_ready()

    def test_what_the_command_left_running_is_waited_for(self):
        def check(verb):
            holder = self.start(*verb, "--", "sh", "-c", f"sh -c 'echo begun >begun; {UNTIL_OVER}; echo last >>log' & exit 5")
            wait_for("the command", lambda: self.text("begun"))
            self.assertEqual(self.ctl(*verb, "--try", "--", "true").returncode if verb[0] == "lock" else 3, 3)
            (self.here / "over").touch()
            self.assertEqual(holder.wait(30), 5)
            self.assertEqual(self.text("log"), "last\n")

        self.with_each_verb(check)

    def test_a_daemon_is_not_waited_for(self):
        ran = self.ctl("lock", "x", "--", "sh", "-c", "setsid sleep 30 >/dev/null 2>&1 & echo $!")
        self.assertEqual(ran.returncode, 0)
        os.kill(int(ran.stdout), signal.SIGKILL)

    def test_what_stops_conclavectl_stops_the_command(self):
        def check(verb):
            holder = self.start(*verb, "--ttl", "10m", "--", "sh", "-c", STUBBORN, stdin=subprocess.DEVNULL)
            pid = int(wait_for("the command", lambda: self.text("pid")))
            holder.send_signal(signal.SIGTSTP)
            wait_for("both stopped", lambda: is_stopped(holder.pid) and is_stopped(pid))
            beats = self.text("beats")
            holder.send_signal(signal.SIGCONT)
            wait_for("the command goes on", lambda: self.text("beats") != beats)
            holder.send_signal(signal.SIGTERM)
            wait_for("the command is told", lambda: self.text("told"))
            os.kill(pid, signal.SIGKILL)
            self.assertEqual(holder.wait(30), 128 + signal.SIGKILL)

        self.with_each_verb(check)

    def test_who_slept_longer_than_the_lease_does_not_go_on(self):
        holder = self.start("lock", "x", "--ttl", "2s", "--", "sh", "-c", STUBBORN)
        pid = int(wait_for("the command", lambda: self.text("pid")))
        holder.send_signal(signal.SIGTSTP)
        wait_for("both stopped", lambda: is_stopped(holder.pid) and is_stopped(pid))
        self.assertEqual(self.ctl("lock", "x", "--", "true").returncode, 0)  # after the TTL
        beats = len(times_in(self.text("beats")))
        holder.send_signal(signal.SIGCONT)
        self.assertEqual(holder.wait(30), 1)
        self.assertLess(len(times_in(self.text("beats"))) - beats, 3)
        self.assertEqual(processes.state(pid), "Z")

    def test_a_queue_goes_on_after_a_worker_that_crashed(self):
        for body in ("1", "2", "3"):
            self.ctl("queue", "push", "crash", body, "--id", body, "--attempts", "1")
        script = 'read x; echo "$x" >>seen; [ "$x" != 1 ] || kill -SEGV $$'
        worker = self.start("queue", "pop", "crash", "--repeat", "--", "bash", "-c", script)
        wait_for("all items", lambda: self.text("seen") == "1\n2\n3\n")
        self.assertIn(b"exit code 139", self.ctl("queue", "dead", "crash").stdout)
        worker.terminate()
        self.assertEqual(worker.wait(30), 128 + signal.SIGTERM)

    def test_a_queue_is_not_used_up_by_a_command_that_is_not_there(self):
        for body in ("1", "2", "3"):
            self.ctl("queue", "push", "typo", body)
        ran = self.ctl("queue", "pop", "typo", "--repeat", "--", "no-such-command")
        self.assertEqual(ran.returncode, 127)
        self.assertIn(b"command not found", ran.stderr)
        self.assertEqual(len(self.ctl("queue", "list", "typo").stdout.splitlines()), 4)

    def test_an_interrupted_worker_ends_though_its_command_ended_well(self):
        self.ctl("queue", "push", "end", "1")
        worker = self.start("queue", "pop", "end", "--repeat", "--", "sh", "-c", "trap 'exit 0' TERM; echo >begun; for i in $(seq 1200); do sleep 0.05; done")
        wait_for("the command", lambda: self.text("begun"))
        worker.terminate()
        self.assertEqual(worker.wait(30), 0)


if __name__ == "__main__":
    main()
