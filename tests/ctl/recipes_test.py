#!/usr/bin/env python3
"""recipes_test.py BIN_DIR: the verbs for queues, locks, leaders and parts, where a script is cut short or runs for a moment."""
import json
import signal
import subprocess

from bench import Bench
from harness import MemberGroup, main, processes, wait_for


class Recipes(Bench):
    def out(self, *words, **how):
        ran = self.ctl(*words, **how)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        return ran.stdout.decode()

    def counts(self, queue):
        return json.loads(self.out("queue", "count", queue, "-w", "json"))

    def assert_says_it_ran(self, ran, code):
        errors = ran.stderr.decode()
        self.assertEqual(ran.returncode, code, errors)
        self.assertIn("the command ran", errors.splitlines()[-1])
        self.assertNotRegex(errors, "definite|not sent")

    def test_pops_that_time_out_kill_no_item(self):
        self.out("queue", "push", "mails", "--lines", "--attempts", "1", input=b"m\r\n\n" * 20)
        self.shell("for ms in $(seq 1 30); do conclavectl queue pop mails --wait ${ms}ms -- sh -c 'echo >>ran'; done")
        self.shell("while conclavectl queue pop mails --try -- sh -c 'echo >>ran'; do :; done")
        self.assertEqual((len(self.text("ran")), self.counts("mails")["dead"]), (20, 0))

    def test_a_try_gets_a_delayed_item(self):
        self.out("queue", "push", "jobs", "hello", "--delay", "2s")
        wait_for("the end of the delay", lambda: self.counts("jobs")["returning"] == 1)
        self.assertEqual(self.out("queue", "pop", "jobs", "--try", "--", "cat"), "hello")

    def test_a_worker_that_is_shut_down_uses_no_attempt(self):
        self.out("queue", "push", "long", "x", "--attempts", "1")
        worker = self.start("queue", "pop", "long", "--repeat", "--", "sh", "-c", "echo >begun; exec sleep 600")
        wait_for("the command", lambda: self.text("begun"))
        worker.send_signal(signal.SIGTERM)
        worker.wait(30)
        handle = self.out("queue", "pop", "long", "--try").splitlines()[0]
        self.out("queue", "reject", "long", handle, "--no-attempt")
        self.assertEqual(self.out("queue", "purge", "long"), "1\n")

    def test_an_idle_worker_outlives_an_outage(self):
        member = self.own(MemberGroup(self.programs, http_host=None)).add("flaky")
        member.start()
        there = ("--endpoints", member.endpoint, "--timeout", "30s")
        worker = self.start(*there, "queue", "pop", "idle", "--repeat", "--ttl", "2s", "--", "sh", "-c", "cat >done", stderr=subprocess.DEVNULL)
        witness = self.start(*there, "lock", "witness", "--ttl", "3s", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_for("both", lambda: self.out(*there, "get", "/conclave/", "--prefix", "--count-only").strip() == "3")
        member.stop(signal.SIGKILL)
        self.assertEqual(witness.wait(30), 1)
        member.start()
        self.out(*there, "queue", "push", "idle", "work")
        wait_for("the item", lambda: self.text("done") == "work")
        self.assertIsNone(worker.poll())

    def test_a_killed_waiter_holds_up_nobody_for_its_ttl(self):
        for kind, verb in (("lock", ("lock", "line")), ("semaphore", ("semaphore", "line", "--slots", "1")), ("election", ("elect", "line", "me"))):
            with self.subTest(kind):
                def keys():
                    return self.out("get", f"/conclave/{kind}/line//", "--prefix")

                holder = self.start(*verb, "--", "sleep", "600", stdout=subprocess.DEVNULL)
                wait_for("the holder", keys)
                dead = self.start(*verb, "--ttl", "1h", "--", "true")
                wait_for("the waiter's mark", lambda: "waiting_ttl_ms" in keys())
                dead.kill()
                living = self.start(*verb, "--", "true", stdout=subprocess.DEVNULL)
                holder.terminate()
                self.assertEqual(living.wait(30), 0)

    def test_endless_input_is_refused_at_the_limit(self):
        for words in ("put k", "txn", "queue push q"):
            with self.subTest(words):
                ran = self.shell(f"conclavectl {words} </dev/zero")
                self.assertEqual(ran.returncode, 1)
                self.assertIn(b"standard input has too many bytes; the limit is", ran.stderr)

    def test_a_wait_of_zero_takes_free_locks(self):
        self.assertEqual(self.out("lock", "free", "--wait", "0", "--", "echo", "mine"), "mine\n")
        inner = "conclavectl put both 1 --guard $CONCLAVE_GUARD --guard $CONCLAVE_GUARD_2; conclavectl lock c --also b --try -- true; echo $?"
        self.assertEqual(self.out("lock", "a", "--also", "b", "--", "sh", "-c", inner), "OK\n3\n")

    def test_each_lock_has_its_token_in_a_variable(self):
        token, guard = self.out("lock", "a", "--also", "Zürich", "--", "printenv", "CONCLAVE_TOKEN_2", "CONCLAVE_GUARD_2").split()
        self.assertRegex(guard, rf"^pct:\d+:{token}:")

    def test_a_semaphore_warns_only_of_slots_that_were_given(self):
        self.out("semaphore", "s", "--slots", "3", "--", "true")
        self.assertEqual(self.ctl("semaphore", "s", "--", "true").stderr, b"")
        self.assertIn(b"has 3 slots, not 1", self.ctl("semaphore", "s", "--slots", "1", "--", "true").stderr)
        self.assertEqual(self.ctl("semaphore", "s", "--", "conclavectl", "semaphore", "s", "--remove").returncode, 3)
        self.out("semaphore", "s", "--remove")
        self.assertEqual(self.out("get", "/conclave/semaphore/s"), "")

    def test_updates_from_many_processes_all_count(self):
        self.shell("for i in $(seq 8); do conclavectl update sum -- awk '{ n = $1 } END { print n + 1 }' & done; wait")
        self.assertEqual(self.ctl("update", "sum", "--", "sh", "-c", "echo 0; exit 7").returncode, 7)
        self.assertEqual(self.out("get", "sum", "--print-value-only"), "8\n")

    def test_a_deposed_leader_campaigns_again(self):
        self.start("elect", "svc", "me", "--repeat", "--", "sh", "-c", "echo $CONCLAVE_TOKEN >>terms; exec sleep 600", stderr=subprocess.DEVNULL)
        wait_for("a term", lambda: self.text("terms"))
        self.out("del", self.out("elect", "svc", "--show").splitlines()[0])
        wait_for("another term", lambda: len(set(self.text("terms").split())) == 2)

    def test_a_command_that_ends_right_after_the_loss_does_not_hide_it(self):
        depose = 'conclavectl del "${CONCLAVE_GUARD#*:*:}" >/dev/null'
        self.assert_says_it_ran(self.ctl("lock", "brief", "--", "sh", "-c", depose), 1)
        twice = f"test -e second && exit 7; touch second; {depose}"
        self.assertEqual(self.shell(f"conclavectl elect brief me --repeat -- sh -c '{twice}'").returncode, 7)

    def test_a_loss_counts_if_the_end_of_the_command_is_noticed_first(self):
        holder = self.start("lock", "paused", "--ttl", "3s", "--", "sh", "-c", "echo >begun; read line; echo >ran", stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)
        wait_for("the command", lambda: self.text("begun"))
        holder.send_signal(signal.SIGSTOP)
        wait_for("the stop", lambda: processes.state(holder.pid) == "T")
        holder.stdin.close()
        wait_for("the end of the lease", lambda: self.text("ran") and not self.out("get", "--prefix", "/conclave/lock/paused/"))
        holder.send_signal(signal.SIGCONT)
        self.assertEqual(holder.wait(30), 1)

    def test_an_outage_after_the_command_does_not_change_its_exit_code(self):
        with MemberGroup(self.programs, http_host=None) as group:
            member = group.add("default")
            member.start()
            ran = group.ctl("lock", "done", "--ttl", "10s", "--", "sh", "-c", f"kill -KILL {member.pid}; exit 7", code=7)
            self.assertNotRegex(ran.stderr, "definite|not sent")

    def test_no_failure_after_a_command_is_called_definite(self):
        self.assert_says_it_ran(self.ctl("update", "k", "--", "false"), 1)
        for flags, script, code in ((["--repeat", "--try"], "true", 3), (["--repeat", "--wait", "0"], "true", 3),
                                    ([], 'conclavectl lease revoke "${CONCLAVE_GUARD%%:*}"', 1)):
            self.out("queue", "push", "after", "x")
            self.assert_says_it_ran(self.ctl("queue", "pop", "after", *flags, "--", "sh", "-c", script), code)

    def test_an_acknowledgement_is_retried_while_its_claim_lasts(self):
        with MemberGroup(self.programs, http_host=None) as group:
            member = group.add("default")
            member.start()
            pop = ("--endpoints", member.endpoint, "--timeout", "1s", "queue", "pop", "q")
            group.ctl("queue", "push", "q", "x")
            worker = self.start(*pop, "--ttl", "5m", "--", "kill", "-KILL", member.pid, stderr=subprocess.PIPE)
            self.assertTrue(any(b"retrying while its claim lasts" in line for line in worker.stderr))
            member.process.wait()
            member.start()
            self.assertEqual(worker.wait(30), 0)
            self.assertEqual(group.json("queue", "list", "q")["items"], [])
            group.ctl("queue", "push", "q", "x")
            self.assert_says_it_ran(self.ctl(*pop, "--ttl", "2s", "--", "kill", "-KILL", str(member.pid)), 1)

    def test_del_and_undo_spare_locks_and_finished_work_unless_they_name_them(self):
        with MemberGroup(self.programs, http_host=None) as group:
            member = group.add("default")
            member.start()
            group.ctl("user", "add", "bo", "--no-password")
            group.ctl("user", "home", "bo", "blue/")

            def keys():
                return group.ctl("get", "", "--prefix", "--keys-only").stdout.split()

            group.ctl("queue", "push", "q", "x")
            first = group.json("put", "/a", "1")["header"]["revision"]
            group.ctl("queue", "pop", "q", "--", "true")
            self.start("--endpoints", member.endpoint, "lock", "held", "--ttl", "10m", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            wait_for("the lock", lambda: "holds" in group.ctl("lock", "held", "--show").stdout)
            group.ctl("put", "blue//conclave/counter/c", "1")
            spared = [key for key in keys() if key != "/a"]
            last = group.json("put", "z", "1")["header"]["revision"]
            undone = group.ctl("undo", f"{first}..{last}")
            self.assertEqual((undone.stdout, keys()), ("deleted /a\ndeleted z\n", spared))
            self.assertIn("left the keys under '/conclave/' alone", undone.stderr)
            for selection in (["--all"], ["/", "--from-key"], ["/", "{", "--if-revision", "0"]):
                for key in ("/a", "/conclave0", "blue/a", "z"):
                    group.ctl("put", key, "1")
                deleted = group.ctl("del", *selection)
                self.assertEqual((deleted.stdout, keys()), ("4\n", spared))
                self.assertIn("left the keys under 'blue//conclave/' alone", deleted.stderr)
            named = group.json("del", "/conclave/", "--prefix")["header"]["revision"]
            self.assertEqual(keys(), ["blue//conclave/counter/c"])
            group.ctl("undo", named, code=2)
            group.ctl("undo", last - 1, "--prefix", "blue//conclave/")
            self.assertEqual(keys(), [])

    def test_processes_that_end_while_proc_is_read_do_not_end_the_holder(self):
        """Each signal that is passed on makes conclavectl read /proc, where reading fails for a process that has just ended."""
        churn = "for i in $(seq 3000); do : & kill -CONT $PPID; done; wait"
        for _ in range(3):
            done = self.ctl("lock", "churn", "--", "bash", "-c", churn)
            self.assertEqual((done.returncode, done.stderr), (0, b""))

    def test_lines_lose_their_byte_order_mark_and_known_ids_are_reported(self):
        self.out("queue", "push", "text", "--lines", "--id", "x", input=b"\xef\xbb\xbfa\nb")
        self.assertIn(b"2 of 3 IDs are already", self.ctl("queue", "push", "text", "--lines", "--id", "x", input=b"c\nd\ne\n").stderr)
        self.assertIn(b"UTF-16", self.ctl("queue", "push", "text", "--lines", input="a\n".encode("utf-16")).stderr)
        self.assertEqual(self.out("queue", "pop", "text", "--", "cat"), "a")

    def test_a_missing_command_has_the_exit_code_of_a_shell(self):
        self.assertEqual(self.ctl("update", "k", "--", "/nonexistent").returncode, 127)
        self.assertEqual(self.ctl("partition", "p", "--count", "1", "--", "nonexistent").returncode, 127)

    def test_the_command_of_a_part_ends_before_its_next_one_begins(self):
        script = 'mkdir "$CONCLAVE_PART" || echo >>twice; trap \'rmdir "$CONCLAVE_PART"; exit\' TERM; echo $CONCLAVE_PART >>$0; sleep 600 & wait'

        def member(name):
            return self.start("partition", "shards", "--count", "6", "--", "sh", "-c", script, name)

        first = member("first")
        wait_for("all parts", lambda: len(self.text("first").split()) == 6)
        second = member("second")
        wait_for("half of them", lambda: len(self.text("second").split()) == 3)
        shown = json.loads(self.out("partition", "shards", "--show", "-w", "json"))
        self.assertEqual([len(one["parts"]) for one in shown["members"]], [3, 3])
        first.send_signal(signal.SIGTERM)
        self.assertEqual(first.wait(30), 0)
        wait_for("the rest", lambda: len(self.text("second").split()) == 6)
        second.send_signal(signal.SIGTERM)
        self.assertEqual((second.wait(30), self.text("twice")), (0, ""))

    def test_the_commands_of_parts_are_stopped_with_conclavectl(self):
        script = 'trap "" TSTP; echo $$ >pid; exec sleep 600'
        # The kernel discards SIGTSTP in an orphaned process group, which a new session would be.
        member = subprocess.Popen(["conclavectl", "partition", "stopped", "--count", "1", "--", "sh", "-c", script], env=self.environment, cwd=self.here, process_group=0)
        self.addCleanup(member.wait)
        self.addCleanup(member.kill)
        pid = int(wait_for("the command", lambda: self.text("pid")))
        member.send_signal(signal.SIGTSTP)
        wait_for("both are stopped", lambda: processes.state(pid) == processes.state(member.pid) == "T")
        member.send_signal(signal.SIGCONT)
        wait_for("it goes on", lambda: processes.state(pid) == "S")


if __name__ == "__main__":
    main()
