#!/usr/bin/env python3
"""recovery_test.py BIN_DIR [TEST...]: members with unchanging options return after removal, a lost majority and the loss of all data."""
import json
import pathlib
import re
import shutil
import subprocess
import sys

from harness import TIMEOUT, MemberGroup, TestCase, free_ports, http_get, main, wait_for

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "server/backup"))
from minio_server import CREDENTIALS, s3_server  # noqa: E402

MARGIN = 1_000_000_000


def incarnation_of(member):
    return re.search(r"incarnation (\d+)", (member.directory / "IDENTITY").read_text())[1]


class RecoveryTest(TestCase):
    def deploy(self, *flags):
        """Three voters, a spare and a replica. They are not started yet."""
        self.group = group = self.own(MemberGroup(self.programs, http_host=None))
        self.password = group.directory / "password"
        self.password.write_text("secret\n")
        self.login = ()  # each login takes a password hash, so only one test has access control
        self.voters = [self.add(name) for name in ("n1", "n2", "n3")]
        self.spare, self.replica = self.add("s1", "--standby"), self.add("r1", "--replica")
        self.all = [*self.voters, self.spare, self.replica]
        group.flags = ["--members", group.member_list(self.voters), "--preallocate-bytes", "1MiB", *flags]
        return self.voters

    def add(self, name, *flags):
        port, = free_ports(1)
        member = self.group.add(name, "--listen-metrics", f"127.0.0.1:{port}", *flags)
        member.probe = lambda path: http_get(f"http://127.0.0.1:{port}{path}")
        (member.directory / "lost+found").mkdir(parents=True)
        return member

    def ctl(self, *words, at=None):
        endpoints = ",".join(member.endpoint for member in ([at] if at else self.group.running()))
        return self.group.ctl(*self.login, *words, endpoints=endpoints).stdout

    def put(self, value):
        return int(json.loads(self.ctl("-w", "json", "put", "k", value))["header"]["revision"])

    def declare(self, members):
        settings = {"members": [member.name for member in members], "spare-members": ["s1"], "replica-members": ["r1"]}
        path = self.group.directory / "cluster.toml"
        path.write_text("".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items()))
        self.ctl("cluster", "apply", "--wait", path)  # without --wait, a member with outdated or uncommitted settings may find nothing to change

    def await_serving(self, value, *members):
        for member in members:
            wait_for(f"{member.name} is ready", lambda: member.check_runs() and member.probe("/readyz")[0] == 200)
            self.assertEqual(self.ctl("get", "k", "--print-value-only", at=member).strip(), value)

    def await_waiting(self, member, reason):
        wait_for(f"{member.name} says '{reason}'", lambda: member.check_runs() and reason in member.probe("/readyz")[1])
        self.assertEqual((member.probe("/livez")[0], member.probe("/readyz")[0]), (200, 503))

    def await_roles(self, *voters, spares=("s1",), replicas=("r1",)):
        def roles():
            members = json.loads(self.ctl("-w", "json", "member", "list"))["members"]
            return {member["name"]: (not member["isLearner"], member.get("replica", False)) for member in members}

        wanted = {member.name: (True, False) for member in voters} | dict.fromkeys(spares, (False, False)) | dict.fromkeys(replicas, (False, True))
        wait_for(f"the members are {wanted}", lambda: roles() == wanted, details=roles)

    def lose(self, *members):
        self.group.kill(*members)
        for member in members:
            shutil.rmtree(member.directory)
            (member.directory / "lost+found").mkdir(parents=True)

    def await_backup(self, revision, *source):
        command = [self.programs / "conclave-restore", "--from", *source]
        wait_for(f"the backup has revision {revision}", lambda: f"of revision {revision}." in subprocess.run(
            command, capture_output=True, text=True, timeout=TIMEOUT, env=CREDENTIALS).stdout)

    def test_removed_members_wait_and_join_again_when_they_are_declared(self):
        n1, n2, n3 = self.deploy()
        self.group.launch(self.spare, self.replica)
        self.await_waiting(self.spare, "none of --members has a cluster")
        self.group.start(n1, n2, n3)
        self.declare(self.voters)
        self.put("first")
        n4, n5 = self.add("n4"), self.add("n5")
        five = [*self.voters, n4, n5]
        self.group.flags[1] = self.group.member_list(five)
        self.group.launch(n4, n5)
        self.await_waiting(n4, "n4 is not declared")
        self.declare(five)
        self.await_roles(*five)
        self.await_serving("first", n4, n5)

        incarnation = incarnation_of(n4)
        self.declare(self.voters)
        for member in (n4, n5):
            self.await_waiting(member, f"this member was removed, and {member.name} is not declared")
        self.assertEqual(n4.stop(), 0)
        n4.launch()
        self.await_waiting(n4, "n4 is not declared")
        self.assertEqual(incarnation_of(n4), incarnation)
        self.put("second")
        self.declare(five)
        self.await_roles(*five)
        self.await_serving("second", n4, n5)
        self.assertNotEqual(incarnation_of(n4), incarnation)
        self.assertEqual([(n4.directory / name).exists() for name in ("lost+found", "set-aside")], [True, False])

    def test_a_survivor_recovers_once_and_the_lost_zone_joins_later(self):
        n1, n2, n3 = self.deploy()
        backup = self.group.directory / "backup"
        self.group.flags += ["--backup-to", backup]
        self.group.start(n1, n2, n3)
        self.declare(self.voters)
        self.ctl("user", "add", "ann", "--password-file", self.password)
        before = self.put("old")
        self.await_serving("old", n1, n2, n3)
        self.await_backup(before, backup)

        self.group.kill(n2)
        n2.flags += ["--recover-from", "n2", "--recovery-id", "mistake"]
        n2.launch()
        n2.await_output("recovery refused")
        self.await_serving("old", n2)

        self.group.kill(n3)
        self.lose(n1)
        self.assertEqual(n2.stop(), 0)
        n1.launch()
        self.await_waiting(n1, "no response from")
        n2.flags[-1] = "1"
        n2.start()
        self.await_roles(n1, n2, spares=(), replicas=())
        self.await_serving("old", n1, n2)
        self.assertIn("ann", self.ctl("user", "list"))
        self.assertRegex(self.ctl("cluster", "show"), r"(?m)^members = .*n3")
        after = self.put("new")
        self.assertGreater(after, before + MARGIN)
        self.await_backup(after, backup)

        n3.start()
        self.await_roles(n1, n2, n3, spares=(), replicas=())
        self.await_serving("new", n3)
        self.assertTrue((n3.directory / "set-aside/IDENTITY").exists())

        # The option stays set while the survivor loses its directory, and later starts alone.
        self.lose(n2)
        n2.start()
        self.await_serving("new", n2)
        self.group.kill(n1, n2, n3)
        n2.launch()
        n2.await_output("has seen that --recovery-id before")
        self.group.start(n1, n3)
        self.assertLess(self.put("newest"), after + MARGIN)

    def test_old_members_that_return_as_a_quorum_keep_their_data_until_an_operator_decides(self):
        n1, n2, n3 = self.deploy()
        self.group.start(n1, n2, n3)
        self.put("old")
        self.await_serving("old", n1, n2, n3)
        self.group.kill(n2, n3)
        self.assertEqual(n1.stop(), 0)
        n1.flags += ["--recover-from", "n1", "--recovery-id", "1"]
        with n1.short_elections():
            n1.await_caught_up()
            self.put("new")
        self.group.start(n2, n3)
        self.await_serving("old", n2, n3)
        n1.launch()
        wait_for("the alarm", lambda: "split-cluster" in self.group.ctl("status", endpoints=n1.endpoint, code=None).stdout)
        for member in (n2, n3):
            self.await_waiting(member, "another history has replaced the timeline")
        self.assertIn("Done: n1 leads", self.group.recover())
        for member in (n2, n3):
            member.await_output("setting the data aside")
        self.await_serving("new", n1, n2, n3)

    def test_the_same_options_restore_from_a_bucket_after_every_total_loss(self):
        endpoint, _ = self.enterContext(s3_server())
        source = ("s3://backups/production", "--backup-endpoint", endpoint)
        n1, _, _ = self.deploy("--backup-to", *source)
        self.group.flags += ["--root-password-file", self.password]
        self.login = ("--user", "root", "--password-file", self.password)
        self.group.start_options["env"] = CREDENTIALS
        self.group.start(*self.all)
        self.declare(self.voters)
        revision = self.put("0")
        self.await_backup(revision, *source)
        wait_for("the spare is ready", lambda: self.spare.probe("/readyz")[0] == 200)
        self.lose(*self.voters, self.replica)
        self.group.flags += ["--standby-members", self.group.member_list([self.spare, self.replica])]
        self.group.launch(*self.voters)
        self.await_waiting(n1, "s1 belongs to cluster")
        self.lose(self.spare)
        self.await_waiting(n1, "holds the backup of a cluster")

        self.group.flags += ["--restore-from", source[0]]
        for number in range(2):
            self.lose(*self.all)
            self.group.start(*self.all)
            self.await_serving(str(number), self.all[-1 - number])
            self.assertNotEqual(self.group.ctl("get", "k", code=None).returncode, 0)
            earlier, revision = revision, self.put(str(number + 1))
            self.assertGreater(revision, earlier + MARGIN)
            self.await_backup(revision, *source)


if __name__ == "__main__":
    main()
