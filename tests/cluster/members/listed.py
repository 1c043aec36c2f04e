#!/usr/bin/env python3
"""listed.py BIN_DIR [TEST...]: how members start with --members, and what happens when two histories meet."""
import json
import os
import shutil
import signal
import subprocess

from fleet import Fleet
from harness import TIMEOUT, TestCase, Writer, main, wait_for


class ListedTest(TestCase):
    def cluster(self, *flags, count=3, option="--members"):
        """Members that are not started yet."""
        self.fleet = self.own(Fleet(self.programs))
        self.folder = self.fleet.directory
        nodes = [self.fleet.add(f"n{number + 1}") for number in range(count)]
        self.list(option, *flags)
        return nodes

    def list(self, option, *flags):
        self.fleet.flags = [option, self.fleet.member_list(), *map(str, flags)]

    def serve(self, *nodes):
        self.fleet.start(*nodes)
        for node in nodes:
            wait_for(f"{node.name} is ready", lambda: node.get("/readyz")[0] == 200)

    def lose(self, *nodes):
        for node in nodes:
            if node.runs():
                node.stop(signal.SIGKILL)
            shutil.rmtree(node.directory)
            os.truncate(node.log_file, 0)

    def await_waiting(self, node, reason):
        wait_for(f"{node.name} waits with '{reason}'", lambda: reason in node.get("/readyz")[1])
        self.assertEqual(node.get("/readyz")[0], 503)
        self.assertEqual(node.get("/livez")[0], 200)
        self.assertFalse((node.directory / "IDENTITY").exists())

    def await_exit(self, node, *words):
        self.assertEqual(node.process.wait(TIMEOUT), 1)
        for word in words:
            self.assertIn(word, node.log().splitlines()[-1])

    def at(self, node, *words, timeout="20s"):
        return self.fleet.ctl("--timeout", timeout, *words, endpoints=node.endpoint, code=None)

    def value(self, node, key="k", *login):
        ran = self.at(node, *login, "get", key, "--print-value-only")
        self.assertEqual(ran.returncode, 0, ran.stderr)
        return ran.stdout.strip()

    def test_only_a_wait_that_lasts_is_a_warning_and_the_log_names_the_leader(self):
        first, *others = self.cluster()
        first.launch()
        first.await_output("warning n1: waiting to start")
        self.assertRegex(first.log(), "(?s)^[^\n]*info n1: waiting to start")
        self.serve(*others)
        first.await_output("leader leader=")
        self.assertRegex(first.log(), r"leader leader=\d+ name=n[123] ")
        offset = len(first.log())
        others[0].stop()
        first.await_output("warning n1: cannot connect to peer, trying on peer=n2")
        self.assertRegex(first.log()[offset:], "(?s)info n1: cannot connect to peer, trying on peer=n2.*warning n1: cannot connect")
        self.assertNotIn("warning n1: connection to peer lost", first.log())
        self.assertNotIn("n1: no leader", first.log()[offset:])
        others[1].stop()
        first.await_output("warning n1: no leader")

    def identity(self, node):
        self.value(node)  # a linearizable read, after which the member has applied its timeline
        status = json.loads(self.at(node, "-w", "json", "status").stdout)[0]
        return status["cluster_id"], status["timeline_id"]

    def restore(self, source, *flags):
        ran = subprocess.run([self.programs / "conclave-restore", "--from", source, *map(str, flags)], capture_output=True, text=True, timeout=TIMEOUT)
        return ran

    def await_backup(self, place):
        revision = self.fleet.json("get", "k")["header"]["revision"]
        wait_for("the backup has everything", lambda: f"revision {revision}" in self.restore(place).stdout)

    def test_a_cluster_is_founded_only_when_every_member_has_answered(self):
        n1, n2, n3 = self.cluster()
        self.fleet.launch(n1, n2)
        self.await_waiting(n1, "no response from n3")
        n1.await_output("no response from n3")
        wait_for("n2 listens", lambda: n2.get("/livez")[0] == 200)
        refused = self.at(n2, "put", "k", "v", timeout="1s")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("n2 is waiting to start", refused.stderr)
        self.assertEqual(n2.stop(), 0)
        self.serve(n2, n3)
        self.fleet.ctl("put", "k", "v")
        self.assertEqual(self.value(n1), "v")

    def test_each_life_has_its_own_identity_and_keeps_it(self):
        for count, option in ((3, "--members"), (1, "--members"), (3, "--initial-cluster"), (1, None)):
            with self.subTest(count=count, option=option):
                nodes = self.cluster(count=count, option=option)
                if option is None:
                    self.fleet.flags = []
                self.serve(*nodes)
                self.fleet.ctl("put", "k", "v")
                first = self.identity(nodes[0])
                for node in nodes:
                    node.stop()
                self.serve(*nodes)
                self.assertEqual({self.identity(node) for node in nodes}, {first})
                self.lose(*nodes)
                self.serve(*nodes)
                self.fleet.ctl("put", "k", "v")
                second = self.identity(nodes[0])
                self.assertNotIn(second[1], (0, first[1]))
                self.assertEqual(second[0] == first[0], option == "--initial-cluster")
                self.lose(*nodes)

    def test_a_client_of_the_lost_cluster_is_not_served_by_the_next(self):
        nodes = self.cluster(option="--initial-cluster")
        self.serve(*nodes)
        self.fleet.ctl("put", "k", "old")
        output = self.folder / "watch"
        with open(output, "w") as file:
            watch = subprocess.Popen([self.programs / "conclavectl", "--endpoints", self.fleet.endpoints(), "watch", "k", "--rev", "1"], stdout=file, stderr=file)
        self.addCleanup(watch.wait)
        self.addCleanup(watch.kill)
        wait_for("the watch runs", lambda: "old" in output.read_text())
        self.lose(*nodes)
        self.serve(*nodes)
        for _ in range(3):
            self.fleet.ctl("put", "k", "new")
        wait_for("the client is refused", lambda: "recreated or restored" in output.read_text())
        self.assertNotIn("new", output.read_text().splitlines())

    def test_a_majority_that_lost_its_disks_founds_nothing(self):
        n1, n2, n3 = self.cluster()
        self.serve(n1, n2, n3)
        self.fleet.ctl("put", "k", "old")
        self.value(n3)
        n3.stop()
        self.lose(n1, n2)
        self.fleet.launch(n1, n2)
        self.await_waiting(n1, "no response from n3")
        n3.launch()
        for node in (n1, n2):
            self.await_waiting(node, "no leader to admit")
        n3.stop()
        alone = f"n3=127.0.0.1:{n3.peer}"
        os.rename(n3.directory, f"{n3.directory}.old")
        ran = self.restore(f"{n3.directory}.old", "--to", self.folder, "--cluster-token", "conclave", "--initial-cluster", alone)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        self.serve(n3)
        self.fleet.await_members(n1="voter", n2="voter", n3="voter")
        self.assertEqual(self.value(n1), "old")

    def test_lost_members_take_their_places_again_under_load(self):
        nodes = self.cluster()
        self.serve(*nodes)
        with Writer(self.fleet) as load:
            for node in nodes:
                load.await_writes()
                self.lose(node)
                self.serve(node)
                self.fleet.await_members(n1="voter", n2="voter", n3="voter")
                wait_for(f"{node.name} has its client address", lambda: [[node.endpoint]] == [
                    member["clientURLs"] for member in self.fleet.json("member", "list")["members"] if member["name"] == node.name])
        load.check()

    def test_a_member_that_missed_a_replacement_stops_nobody_and_catches_up(self):
        n1, n2, n3, n4, n5 = nodes = self.cluster(count=5)
        self.serve(*nodes)
        n5.stop()
        self.lose(n4)
        self.serve(n4)
        self.fleet.await_members(**{node.name: "voter" for node in nodes})
        self.fleet.hand_over("n4")
        self.fleet.ctl("put", "k", "v")
        self.serve(n5)
        self.assertEqual(self.value(n5), "v")
        self.assertTrue(all(node.runs() for node in nodes))

    def test_a_longer_list_adds_a_member_and_a_second_of_one_name_waits(self):
        nodes = self.cluster()
        self.serve(*nodes)
        self.fleet.ctl("put", "k", "v")
        n4, s1 = self.fleet.add("n4"), self.fleet.add("s1", "--standby")
        self.list("--members")
        self.serve(n4)
        s1.start()
        self.fleet.await_members(n1="voter", n2="voter", n3="voter", n4="voter", s1="spare")
        self.assertEqual(self.value(n4), "v")
        for node in nodes:  # leader or follower
            twin = self.fleet.add(f"twin-{node.name}", "--name", node.name, f"--advertise-peer=127.0.0.1:{node.peer}")
            twin.is_named = False
            twin.launch()
            self.await_waiting(twin, f"another member named {node.name} is running")

    def test_access_control_demands_a_login_for_a_lost_place(self):
        n1, n2, n3 = self.cluster()
        self.serve(n1, n2, n3)
        (self.folder / "pw").write_text("secret\n")
        root = ("--user", "root", "--password-file", str(self.folder / "pw"))
        for words in (("put", "k", "v"), ("user", "add", "root", *root[2:]), ("user", "grant", "root", "root"), ("auth", "enable")):
            self.fleet.ctl(*words)
        self.lose(n3)
        n3.launch()
        self.await_waiting(n3, "--join-user")
        self.fleet.ctl(*root, "member", "replace", "n3")
        wait_for("n3 is ready", lambda: n3.get("/readyz")[0] == 200)
        self.lose(n2)
        n2.flags = ["--join-user", "root", "--join-password-file", root[3]]
        self.serve(n2)
        self.assertEqual(self.value(n2, "k", *root), "v")

    def test_founders_must_share_their_options(self):
        n1, n2, n3 = self.cluster()
        n3.flags = ["--restore-from", str(self.folder / "nothing")]
        self.fleet.launch(n1, n2, n3)
        self.await_waiting(n1, "n3 was started with different --members or --restore-from")
        n3.stop()
        n3.flags = ["--cluster-token", "other"]
        n3.launch()
        self.await_waiting(n1, "tokens differ")

    def test_a_backup_prevents_an_empty_cluster_and_founds_the_next(self):
        nodes = self.cluster()
        first, second = self.folder / "backup", self.folder / "backup-2"
        self.list("--members", "--backup-to", first)
        self.serve(*nodes)
        self.fleet.apply(quota_bytes="64MiB", backup_to=str(first))
        self.fleet.ctl("put", "k", "old")
        self.await_backup(first)
        self.lose(*nodes)
        self.fleet.launch(*nodes)
        self.await_waiting(nodes[0], "holds the backup of a cluster")
        for source, reason in ((self.folder / "mistyped", "cannot restore from"), (first, None)):
            for node in nodes:
                self.assertEqual(node.stop(), 0)
            self.list("--members", "--backup-to", second, "--restore-from", source)
            if reason:
                self.fleet.launch(*nodes)
                self.await_waiting(nodes[0], reason)
        self.serve(*nodes)
        self.assertEqual([self.value(node) for node in nodes], ["old"] * 3)
        settings = self.fleet.ctl("cluster", "show").stdout
        self.assertRegex(settings, r"(?m)^quota-bytes = \"64 ?MiB\"")
        self.assertNotIn(str(first), settings)

        self.fleet.ctl("put", "k", "new")
        self.await_backup(second)
        nodes[1].stop()
        nodes[2].stop()
        self.lose(nodes[0])
        self.serve(*nodes)
        self.assertEqual([self.value(node) for node in nodes], ["new"] * 3, "a second start restores nothing")
        self.lose(*nodes)
        self.fleet.launch(*nodes)
        self.await_waiting(nodes[0], f"{second} holds the backup of a cluster")

    def test_a_backup_that_is_source_and_location_is_never_restored_to_an_older_timeline(self):
        node, = self.cluster(count=1)
        place = self.folder / "share/backup"
        self.list("--members", "--backup-to", place)
        node.launch()
        self.await_waiting(node, "its parent directory is missing")
        place.parent.mkdir()
        self.fleet.ctl("put", "k", "old")
        self.await_backup(place)
        self.lose(node)
        self.list("--members", "--backup-to", place, "--restore-from", place)
        self.serve(node)
        self.assertEqual(self.value(node), "old")
        self.fleet.ctl("put", "k", "new")
        self.await_backup(place)
        self.assertIn("of revision 2.", self.restore(place, "--skip", "successor-").stdout)
        self.check_revisions_rise(place, "--skip", "successor-")
        middle, = (path for path in place.glob("timeline-*") if path.is_dir())
        self.lose(node)
        successor, = place.glob("successor-*")
        successor.rename(self.folder / "hidden")  # as if the restored cluster had never reached its backup
        node.launch()
        self.await_waiting(node, "was restored before")
        (self.folder / "hidden").rename(successor)
        wait_for("it is ready", lambda: node.get("/readyz")[0] == 200)
        self.assertEqual(self.value(node), "new")
        self.await_backup(place)
        self.check_revisions_rise(middle)

    def check_revisions_rise(self, place, *words):
        """A restore of an earlier timeline begins above the running one, whatever its margin."""
        member = ["--data-dir", self.folder / f"above-{place.name}", "--name", "n1", "--members", "n1=127.0.0.1:7401"]
        said = self.restore(place, *words, *member, "--revision-margin", 1000).stdout
        first = int(said.partition("begins at revision ")[2].split()[0])
        self.assertGreater(first, int(self.fleet.json("get", "k")["header"]["revision"]) + 10**8)

    def test_a_backup_that_was_moved_away_points_to_its_successor(self):
        node, = self.cluster(count=1)
        first, second = self.folder / "first", self.folder / "second"
        self.list("--members", "--backup-to", first)
        self.serve(node)
        self.await_backup(first)
        for number, place in enumerate((second, first, second)):
            self.fleet.apply(backup_to=str(place))
            self.fleet.ctl("put", "k", str(number))
            self.await_backup(place)
            self.assertNotIn("was moved", self.restore(place).stderr)
        self.lose(node)
        self.assertIn(f"was moved to {second}", self.restore(first).stderr)
        self.list("--members", "--restore-from", first)
        node.launch()
        self.await_waiting(node, f"was moved to {second}")

    def test_the_founder_does_not_restore_an_older_backup_than_another_member_sees(self):
        nodes = self.cluster()
        self.serve(*nodes)
        for name in ("early", "late"):
            self.fleet.ctl("put", "k", name)
            self.fleet.ctl("snapshot", "save", str(self.folder / name))
        self.lose(*nodes)
        for node, name in zip(nodes, ("early", "late", "absent")):
            node.flags = ["--restore-from", str(self.folder / name)]
        self.fleet.launch(*nodes)
        self.await_waiting(nodes[0], "that of n2")
        shutil.copy(self.folder / "late", self.folder / "early")
        for node in nodes:
            wait_for("it is ready", lambda: node.get("/readyz")[0] == 200)
            self.assertEqual(self.value(node), "late")

    def test_members_restored_from_different_moments_refuse_each_other(self):
        n1, n2, n3 = nodes = self.cluster(option="--initial-cluster")
        self.serve(*nodes)
        for name, puts in (("early", 1), ("late", 30)):
            for _ in range(puts):
                self.fleet.ctl("put", "k", name)
            self.fleet.ctl("snapshot", "save", str(self.folder / name))
        self.lose(*nodes)
        for name, only in (("early", ("--only", "n1", "--only", "n2")), ("late", ("--only", "n3"))):
            ran = self.restore(self.folder / name, "--to", self.folder, "--cluster-token", "conclave", *self.fleet.flags, *only)
            self.assertEqual(ran.returncode, 0, ran.stderr)
        n1.launch()
        n3.launch()
        wait_for("n3 names both revisions", lambda: any("revision 2;" in line and "revision 32;" in line for line in n3.log().splitlines()))
        n2.launch()
        wait_for("n1 and n2 serve", lambda: self.at(n1, "put", "k", "newest", timeout="3s").returncode == 0)
        self.assertRegex(self.at(n3, "get", "k", timeout="3s").stderr, "no leader|split-cluster")  # the latter once it has heard of the timeline
        self.lose(n3)
        self.fleet.ctl("member", "replace", "n3")
        self.serve(n3)
        self.assertEqual(self.value(n3), "newest")

    def test_founders_under_initial_cluster_stop_when_an_older_history_calls(self):
        for first_option in ("--initial-cluster", "--members"):
            with self.subTest(first_option):
                n1, n2, n3 = self.cluster(option=first_option)
                self.serve(n1, n2, n3)
                self.fleet.ctl("put", "k", "old")
                timeline = self.identity(n1)[1]
                n1.stop()
                self.lose(n2, n3)
                self.list("--initial-cluster")
                self.serve(n2, n3)
                self.fleet.ctl("put", "k", "new")
                usurper = self.identity(n2)[1]
                n1.move()  # it calls the others, who cannot reach it
                n1.launch()
                self.await_exit(n2, "older history", str(timeline), str(usurper))
                self.await_exit(n3, "older history")
                self.assertEqual(self.at(n1, "get", "k", "--consistency", "serializable", "--print-value-only").stdout, "old\n")
                self.lose(n1, n2, n3)

    def test_founders_under_initial_cluster_found_nothing_while_a_member_with_data_calls(self):
        n1, n2, n3 = nodes = self.cluster(option="--initial-cluster")
        self.serve(*nodes)
        self.lose(n2, n3)
        n1.stop()
        os.truncate(n1.log_file, 0)
        n1.move()  # it calls the others, who cannot reach it
        n1.launch()
        n1.await_output("cannot connect to peer")
        self.fleet.launch(n2, n3)
        for node in n2, n3:
            self.await_waiting(node, f"is running and connects to {node.name}")

    def test_a_stale_directory_does_not_stop_a_working_cluster(self):
        n1, n2, n3 = nodes = self.cluster(option="--initial-cluster")
        self.serve(*nodes)
        wait_for("all directories are known", lambda: "with_known_directory=3" in n1.log())
        n1.stop()
        os.rename(n1.directory, f"{n1.directory}.stale")
        self.lose(n2, n3)
        self.serve(*nodes)
        self.fleet.ctl("put", "k", "new")
        wait_for("all directories are known", lambda: all("with_known_directory=3" in node.log() for node in (n2, n3)))
        self.lose(n1)
        os.rename(f"{n1.directory}.stale", n1.directory)
        n1.launch()
        wait_for("the histories have met", lambda: all("link refused" in node.log() for node in nodes))
        self.assertEqual([self.value(n2), self.value(n3)], ["new", "new"])
        # The client also tries the members that n1 names, so the last error may be their refusal.
        stale = self.at(n1, "get", "k", timeout="3s")
        self.assertEqual((stale.returncode, stale.stdout), (1, ""))
        self.assertRegex(stale.stderr, "no leader|recreated or restored")

    def test_a_member_is_added_only_with_a_valid_name_and_a_free_address(self):
        node, = self.cluster(count=1)
        self.serve(node)
        for member, words in (("a b=127.0.0.1:1", "invalid member name"), (f"n9=127.0.0.1:{node.peer}", "is already used by member n1")):
            ran = self.fleet.run("member", "add", member)
            self.assertNotEqual(ran.returncode, 0)
            self.assertIn(words, ran.stderr)
        self.assertEqual(self.fleet.roles(), {"n1": "voter"})


if __name__ == "__main__":
    main()
