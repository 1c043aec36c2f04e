#!/usr/bin/env python3
"""partial_failures_test.py BIN_DIR [TEST...]: members that have moved, that only the operator reaches, or that respond but cannot store."""
import json
import re
import shlex
import shutil
import signal
import subprocess
import time

from harness import Certificates, MemberGroup, TestCase, free_ports, main, wait_for


class ThreeMembers(TestCase):
    def setUp(self):
        super().setUp()
        self.group = self.own(MemberGroup(self.programs, http_host=None))
        self.members = self.n1, self.n2, self.n3 = [self.group.add(name) for name in ("n1", "n2", "n3")]
        self.group.flags = ["--preallocate-bytes", "1MiB"]
        self.trusted = self.peer_tls("trusted")
        self.list_members(*self.members)

    def peer_tls(self, authority):
        (self.folder / authority).mkdir()
        return [flag for flag in Certificates(self.folder / authority, "member").member_flags("member") if flag.startswith("--peer-")]

    def list_members(self, *members):
        for member in members:
            member.flags = ["--members", self.group.member_list(self.members), *self.trusted]

    def found(self):
        self.group.start(*self.members)
        self.await_write("first", *self.members)
        self.group.ctl("health")

    def await_write(self, value, *members):
        self.group.ctl("put", "k", value)
        for member in members:
            self.assertEqual(self.group.ctl("get", "k", endpoints=member.endpoint).stdout, f"k\n{value}\n")


class Moves(ThreeMembers):
    def test_a_member_that_missed_a_move_finds_the_peer_without_a_new_list(self):
        self.found()
        self.group.kill(self.n3)
        self.n1.move()
        self.group.ctl("member", "update", "n1", "--peer", f"127.0.0.1:{self.n1.peer}")
        self.group.kill(self.n1)
        self.list_members(self.n1)
        self.n1.start()
        self.await_write("moved", self.n1)
        self.group.kill(self.n2)
        self.n3.start()
        self.await_write("returned", self.n1, self.n3)

    def test_all_members_move_at_once(self):
        self.found()
        self.group.kill()
        for member in self.members:
            member.move()
        self.list_members(*self.members)
        self.group.start()
        self.assertEqual(self.group.ctl("get", "k").stdout, "k\nfirst\n")
        for member in self.members:
            self.group.ctl("member", "update", member.name, "--peer", f"127.0.0.1:{member.peer}")
        self.await_write("moved", *self.members)


class LiveQuorum(ThreeMembers):
    def check_advice(self, endpoints, cause="cannot reach"):
        def doctor():
            return json.loads(self.group.ctl("--timeout", "5s", "-w", "json", "doctor", endpoints=endpoints, code=1).stdout or "{}")

        report = wait_for("the doctor names the link", lambda: "a quorum serves, but" in str(found := doctor()) and cause in str(found) and found, details=doctor)
        self.assertIsNone(report["next"])

    def test_no_recovery_beside_a_quorum_that_only_the_operator_reaches(self):
        self.found()
        # Each side gets peer ports that the other does not know. The client addresses stay.
        self.group.kill()
        old = self.n1.peer
        self.n1.peer, = free_ports(1)
        self.list_members(self.n1)
        self.n1.launch()
        self.n1.peer, self.n2.peer, self.n3.peer = old, *free_ports(2)
        self.list_members(self.n2, self.n3)
        self.group.start(self.n2, self.n3)
        self.await_write("majority", self.n2, self.n3)
        for endpoints in (self.group.endpoints(), self.n1.endpoint):
            self.check_advice(endpoints)
            self.assertIn("a quorum serves", self.group.ctl("--timeout", "5s", "recover", "--yes", endpoints=endpoints, code=1).stderr)
        self.assertFalse((self.n1.directory / "set-aside").exists())

    def test_the_doctor_does_not_advise_starting_a_member_with_a_wrong_certificate(self):
        self.found()
        self.group.kill(self.n3)
        self.n3.flags[2:] = self.peer_tls("foreign")
        self.n3.launch()
        self.check_advice(self.group.endpoints(), "peer certificate")

    def test_the_doctor_names_a_clone_that_has_taken_a_client_address(self):
        self.n3.flags.append("--never-lead")
        self.found()
        self.group.kill(self.n3)
        clone = self.group.add("clone", "--name", "n3", *self.n3.flags)
        clone.is_named = False
        shutil.copytree(self.n3.directory, clone.directory)
        self.n3.start()

        def doctor():
            return self.group.ctl("doctor", "--accept", "no-backup", endpoints=self.n1.endpoint, code=None).stdout

        def is_named_after_a_start():
            # The address is that of the process that reported last, which may be the real n3.
            self.group.kill(clone)
            clone.launch()
            wait_for("the clone runs", lambda: self.group.ctl("status", endpoints=clone.endpoint, code=None).returncode == 0)
            return any(f"sends its clients to {clone.endpoint}; stop the clone" in doctor() for _ in range(10))

        wait_for("the doctor names the clone", is_named_after_a_start, details=doctor)
        self.group.kill(clone, self.n3)
        self.n3.start()
        wait_for("the doctor is content", lambda: "Healthy" in doctor(), details=doctor)

    def test_copied_options_recover_nothing_while_the_backup_grows(self):
        self.group.flags += ["--backup-to", self.folder / "backup", "--recover-after", "5s"]
        self.found()
        wait_for("the backup has begun", lambda: list(self.folder.glob("backup/log-*")))
        copy = self.group.add("d4")
        copy.flags = ["--members", self.group.member_list([copy])]
        copy.launch()

        def write():
            self.assertNotIn("recovered the cluster", copy.output())
            return self.group.ctl("put", "k", "live", endpoints=self.n1.endpoint)

        wait_for("d4 says why it waits", lambda: write() and "the recovery is postponed" in copy.output())
        overdue = time.monotonic() + 12
        wait_for("--recover-after has passed twice", lambda: write() and time.monotonic() > overdue)
        recover = self.group.spawn("recover", [self.group.program("conclavectl"), "--endpoints", copy.endpoint, "recover", "--yes"])
        wait_for("the command ends", lambda: write() and not recover.runs())
        # The backup may already grow between the diagnosis and the order.
        self.assertEqual(recover.process.returncode, 2 if "not those that you accepted" in recover.output() else 1)


class Advice(ThreeMembers):
    def doctor(self, *words, **how):
        return self.group.json("doctor", "--accept", "no-backup", *words, **how)

    def test_a_leader_that_has_just_lost_its_quorum_is_no_success(self):
        self.found()
        self.group.hand_over("n1")
        self.group.kill(self.n2, self.n3)
        self.assertIn("the cluster has no quorum", self.group.ctl("recover", code=3, stdin=subprocess.DEVNULL).stdout)

    def test_members_that_are_starting_need_no_recovery(self):
        self.found()
        self.group.kill()
        self.group.launch()
        self.assertIn("Nothing was changed", self.group.recover())

    def test_a_recovered_cluster_regains_its_size_and_then_forgets_a_retired_member(self):
        self.found()
        self.group.kill(self.n2, self.n3)
        with self.n1.short_elections():
            self.assertIn("member add NEW_NAME=NEW_HOST:", self.group.recover())
        self.n1.start()
        self.assertEqual(self.doctor("--accept", "fewer-voters")["accepted"], ["fewer-voters", "no-backup"])
        for name, missing in ("n4", 2), ("n5", 1):
            report = self.doctor(code=1)
            self.assertEqual((report["missing_voters"], report["next_on"]), (missing, ["n2", "n3"]))
            new = self.group.add(name)
            steps = json.dumps(report["if_lost"]).replace("NEW_NAME", name)
            self.follow(json.loads(re.sub(r"NEW_HOST:\d+", f"127.0.0.1:{new.peer}", steps)))
        wait_for("all vote", lambda: list(self.group.roles().values()) == ["voter"] * 3)
        self.group.hand_over("n5")
        self.group.ctl("member", "remove", "n1")
        self.group.kill(self.n1)
        self.assertEqual([member["name"] for member in self.doctor()["members"]], ["n4", "n5"])

    def follow(self, steps):
        change, start = steps
        self.group.ctl(*shlex.split(change["command"])[1:])
        member = self.group[start["on"]]
        member.is_named, member.flags = False, [*shlex.split(start["flags"]), *self.trusted]
        member.start()

    def test_an_emptied_member_of_an_initial_cluster_is_replaced_as_advised(self):
        for member in self.members:
            member.flags[0] = "--initial-cluster"
        self.found()
        self.assertRegex(self.group.ctl("doctor", "--accept", "no-backup").stdout, "Note: .*member replace.*\nHealthy")
        self.group.kill(self.n3)
        shutil.rmtree(self.n3.directory)
        self.follow(self.doctor(code=1)["if_emptied"])
        self.assertTrue(self.doctor()["healthy"])

    def test_emptied_members_of_an_initial_cluster_are_added_as_advised_after_a_recovery(self):
        for member in self.members:
            member.flags[0] = "--initial-cluster"
        self.found()
        self.group.kill(self.n2, self.n3)
        with self.n1.short_elections():
            self.group.recover()
        self.n1.start()
        for member in self.n2, self.n3:
            shutil.rmtree(member.directory)
        for voters in 2, 3:
            self.follow(self.doctor(code=1)["if_emptied"])
            wait_for("all vote", lambda: list(self.group.roles().values()) == ["voter"] * voters)
        self.assertTrue(self.doctor()["healthy"])

    def test_the_doctor_keeps_its_timeout_beside_members_that_hang(self):
        self.found()
        for member in self.n1, self.n2:
            member.process.send_signal(signal.SIGSTOP)
            self.addCleanup(member.process.send_signal, signal.SIGCONT)
        self.group.ctl("--timeout", "2s", "doctor", "--accept", "no-backup", code=1, timeout=10)

    def test_endpoints_of_two_timelines_are_not_healthy(self):
        for member in self.n1, self.n2:
            member.flags = []
            member.start()
        self.group.ctl("health", endpoints=self.n1.endpoint)
        self.assertIn("two timelines", self.group.ctl("--timeout", "5s", "health", code=1).stdout)
        self.assertIn("two timelines", str(self.doctor("--timeout", "5s", code=1)["problems"]))


class HungDisk(ThreeMembers):
    def setUp(self):
        super().setUp()
        self.group.slow_disks = True
        self.found()
        self.group.hand_over("n1")

    def test_no_removal_relies_on_it(self):
        self.n2.disk.hang()
        self.assertRegex(self.group.ctl("member", "remove", "n3", endpoints=self.n1.endpoint, code=2).stderr, "n2 did not store a new log entry")
        self.assertRegex(self.group.ctl("--timeout", "3s", "upgrade", "check", endpoints=self.n1.endpoint, code=3).stdout, "^no: n2 is down")
        self.assertEqual(set(self.group.roles(endpoints=self.n1.endpoint)), {"n1", "n2", "n3"})
        self.group.ctl("put", "k", "still served", endpoints=self.n1.endpoint)

    def test_no_upgrade_relies_on_it_even_before_it_has_an_alarm(self):
        before = self.group.ctl("-w", "json", "get", "k").stdout
        self.group.ctl("upgrade", "check")
        self.assertEqual(*(json.loads(text)["header"]["revision"] for text in (before, self.group.ctl("-w", "json", "get", "k").stdout)))
        self.n2.disk.hang()
        self.assertRegex(self.group.ctl("--timeout", "3s", "upgrade", "check", endpoints=self.n1.endpoint, code=3).stdout, "^no: n2 is down")

    def test_a_spare_replaces_it(self):
        self.group.add("s4", "--members", self.group.member_list(self.members), "--standby", *self.trusted).start()
        (self.folder / "cluster.toml").write_text('replace-after = "10s"\n')
        self.group.ctl("cluster", "apply", self.folder / "cluster.toml")
        self.n2.disk.hang()
        self.group.ctl("put", "k", "not on n2", endpoints=self.n1.endpoint)
        wait_for("s4 votes instead of n2", lambda: self.group.roles(endpoints=self.n1.endpoint) == dict.fromkeys(("n1", "n3", "s4"), "voter"))


if __name__ == "__main__":
    main()
