#!/usr/bin/env python3
"""start_modes_test.py BIN_DIR [TEST...]: a member with data lives the same life, however it was started."""
import shutil

from harness import TIMEOUT, MemberGroup, TestCase, main, wait_for
from harness.cluster import Member


class EtcdMember(Member):
    """It has only etcd's flags, so every client uses its client URL."""

    @property
    def endpoint(self):
        return f"127.0.0.1:{self.http}"

    def command(self):
        peers = self.group.member_list().replace("=", "=http://")
        return [self.programs / "conclaved", "--as-etcd", "--name", self.name, "--data-dir", self.directory, "--initial-cluster", peers,
                "--listen-client-urls", self.url, "--advertise-client-urls", self.url, "--listen-peer-urls", f"http://127.0.0.1:{self.peer}",
                *self.group.flags, *self.flags]


class ThreeMembers(TestCase):
    kind = Member

    def setUp(self):
        super().setUp()
        self.group = self.own(MemberGroup(self.programs, ["--preallocate-bytes", "1MiB"]))
        self.members = self.n1, self.n2, self.n3 = [self.kind(self.group, name) for name in ("n1", "n2", "n3")]

    def put(self, value, member):
        member.await_caught_up()
        return self.group.json("put", "k", value, endpoints=member.endpoint)["header"]

    def await_all_vote_with(self, value):
        for member in self.members:
            member.await_caught_up()
            self.assertEqual(self.group.ctl("get", "k", "--print-value-only", endpoints=member.endpoint).stdout.strip(), value)
        for member in self.members:
            wait_for("all vote", lambda: list(self.group.roles(endpoints=member.endpoint).values()) == ["voter"] * 3)


class GrownByJoin(ThreeMembers):
    def setUp(self):
        """No option names a peer address, and those of n1 say that it is alone."""
        super().setUp()
        self.n1.start()
        for count, member in enumerate((self.n2, self.n3), 2):
            member.flags = ["--join", self.n1.endpoint]
            member.start()
            wait_for("it votes", lambda: list(self.group.roles(endpoints=self.n1.endpoint).values()) == ["voter"] * count)
        self.put("old", self.n1)
        self.await_all_vote_with("old")

    def test_old_members_with_later_writes_serve_nothing_and_the_successor_reports_them(self):
        self.group.kill(self.n3)
        self.put("later", self.n1)
        self.group.kill()
        with self.n3.short_elections():
            self.n3.await_output("conclaved ready")
            self.group.recover(endpoints=self.n3.endpoint, timeout=3 * TIMEOUT)
        self.n3.start()
        self.put("new", self.n3)
        times = (self.n1.directory / "TIMES").read_bytes()
        self.group.launch(self.n1, self.n2)
        for member in self.n1, self.n2:
            member.await_output("keeps its data but does not serve it")
            self.assertNotIn("conclaved ready", member.output())
        self.assertEqual((self.n1.directory / "TIMES").read_bytes(), times, "the doctor would show this start as the last write")
        wait_for("the alarm", lambda: "split-cluster" in self.group.ctl("status", endpoints=self.n3.endpoint, code=None).stdout)
        self.assertIn("1 in all", self.group.recover(endpoints=self.n3.endpoint))
        self.await_all_vote_with("new")

    def test_the_first_member_loses_its_disk_and_serves_no_empty_store(self):
        self.group.kill(self.n1)
        shutil.rmtree(self.n1.directory)
        self.n1.launch()
        self.await_all_vote_with("old")

    def test_the_first_member_is_repaired_and_founds_nothing(self):
        wait_for("n1 has recorded its peers", lambda: "n3" in (self.n1.directory / "PEERS").read_text(), ignore=OSError)
        self.group.kill(self.n1)
        (self.n1.directory / "IDENTITY").write_text("garbage")
        self.n1.launch()
        self.await_all_vote_with("old")


class WithEtcdsFlags(ThreeMembers):
    kind = EtcdMember

    def test_force_new_cluster_recovers_once_and_never_beside_a_quorum(self):
        forced = ["--force-new-cluster"]
        self.group.start()
        old = self.put("old", self.n1)
        self.await_all_vote_with("old")
        self.group.kill(self.n1)
        self.n1.flags = forced
        self.n1.start()
        self.assertIn("recovery refused", self.n1.output())
        self.group.kill(self.n1)
        self.n1.flags = []
        self.n1.start()

        self.group.kill()
        self.n1.flags = [*forced, "--heartbeat-interval", 20, "--election-timeout", 100]
        self.n1.start()
        new = self.put("new", self.n1)
        self.assertGreater(int(new["revision"]), int(old["revision"]) + 10 ** 9)
        self.assertEqual(self.group.roles(endpoints=self.n1.endpoint), {"n1": "voter"})

        self.group.kill()
        self.n1.flags = forced
        self.n1.start()
        for member in self.n2, self.n3:  # as a majority of --initial-cluster, they could found a cluster
            shutil.rmtree(member.directory)
            member.launch()
        self.await_all_vote_with("new")
        self.group.kill()
        self.n1.launch()
        self.n1.await_output("--force-new-cluster is not used")
        self.group.start(self.n2, self.n3)
        self.assertEqual(self.put("last", self.n1)["cluster_id"], new["cluster_id"])

    def test_empty_members_with_etcds_default_token_rejoin_and_recover_an_imported_cluster(self):
        self.group.flags += ["--members", self.group.member_list()]
        for member in self.members:
            member.flags = ["--initial-cluster-token", "conclave"]
        self.group.start()
        self.put("old", self.n1)
        for lost in [self.n3], [self.n2, self.n3]:
            self.await_all_vote_with("old")
            self.group.kill(*lost)
            for member in lost:
                shutil.rmtree(member.directory)
                member.flags = []
                member.launch()
        self.n3.await_output("has no leader to admit this member")
        self.group.recover()
        self.await_all_vote_with("old")


class MistakenDrill(ThreeMembers):
    def test_a_member_that_has_believed_the_backup_stops_nobody_and_serves_again(self):
        backup = self.folder / "backup"
        self.group.flags += ["--members", self.group.member_list(), "--backup-to", backup]
        self.group.start()
        self.group.hand_over("n1")
        self.put("old", self.n1)
        wait_for("the backup is complete", lambda: self.group.ctl("doctor", code=None).returncode == 0)
        self.group.kill(self.n3)
        self.n1.pause()
        self.n2.pause()

        drill = self.own(MemberGroup(self.programs))
        machine = drill.add("t1")
        drill.flags = ["--members", drill.member_list(), "--backup-to", backup, "--preallocate-bytes", "1MiB"]
        with machine.short_elections():
            machine.await_output("waiting to start")
            drill.recover(timeout=3 * TIMEOUT)
            wait_for("the drill writes to the backup", lambda: any(backup.glob("timeline-*/*")))

        self.n3.launch()
        self.n3.await_output("keeps its data but does not serve it")
        self.n1.resume()
        self.n2.resume()
        self.await_all_vote_with("old")
        self.assertNotIn("a recovery has replaced", self.n1.log() + self.n2.log())


if __name__ == "__main__":
    main()
