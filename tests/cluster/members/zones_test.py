#!/usr/bin/env python3
"""zones_test.py BIN_DIR: zones, read replicas and declared members, as conclavectl, the metrics and a client see them."""
import json
import urllib.error

from harness import Group, MemberGroup, TestCase, eventually, free_ports, main, wait_for


class RunningMembers(MemberGroup):
    """conclavectl gets only the members that run, since `status` waits for each of the others."""

    def client_addresses(self):
        return [member.endpoint for member in self.running() or self.nodes.values()]


class ZonesTest(TestCase):
    def setUp(self):
        super().setUp()
        self.group = self.own(RunningMembers(self.programs))
        self.tools = self.own(Group())

    def settings(self, text):
        path = self.folder / "cluster.toml"
        path.write_text(text)
        return path

    def listed(self):
        members = self.group.json("member", "list")["members"]
        return {member["name"]: (member["kind"], member["zone"], member["never_leads"]) for member in members}

    def leader(self):
        """The status of the leader."""
        return wait_for("a leader", lambda: next((status for status in self.group.statuses() if status["role"] == "leader"), None))

    def test_invalid_settings_are_refused_without_a_cluster(self):
        nobody = f"127.0.0.1:{free_ports(1)[0]}"
        for text, cause in (("members = 3", "list of quoted names"), ('members = "n1"', "list of quoted names"),
                            ("members = [1, 2]", "list of quoted names"), ('members = ["a b"]', "invalid member name"),
                            ('members = ["a"]\nspare-members = ["a"]', ":2: spare-members: the member a is declared twice"),
                            ('replica-members = ["a"]', "need `members`"), ('voters = 3\nmembers = ["a"]', "remove `voters`"),
                            ('leader-zone = ["a", "b"]', "not a list")):
            with self.subTest(text):
                self.assertIn(cause, self.group.ctl("cluster", "apply", "--wait", self.settings(text), endpoints=nobody, code=2).stderr)
        ran = self.group.ctl("--timeout", "200ms", "cluster", "apply", "--wait", self.settings('members = ["a"]'), endpoints=nobody, code=1)
        self.assertIn("gave up after 200ms", ran.stderr)

    def test_a_replica_is_added_and_replaced_by_hand(self):
        self.group.add("n1").start()
        self.group.ctl("cluster", "apply", "--wait", self.settings('leader-zone = "a"'))
        self.assertIn('leader-zone = "a"\n', self.group.ctl("cluster", "show").stdout)
        added = ("member", "add", f"r1=127.0.0.1:{free_ports(1)[0]}", "--replica")
        self.group.ctl(*added, "--standby", code=2)
        self.assertIn("becomes a read replica", self.group.ctl(*added).stdout)
        self.assertIn("becomes a read replica", self.group.ctl("member", "replace", "r1").stdout)
        self.assertEqual(self.listed()["r1"], ("replica", "", False))

    def test_a_cluster_over_zones(self):
        group = self.group
        n1, n2, n3 = group.add("n1", "--zone", "a"), group.add("n2", "--zone", "b"), group.add("n3", "--zone", "a", "--never-lead")
        group.flags = ["--members", group.member_list()]
        self.declaration = 'members = ["n1", "n2", "n3"]\nreplica-members = ["r1"]\n'
        hook = self.tools.spawn("hook", [self.programs / "conclavectl", "--endpoints", group.endpoints(), "--timeout", "1m",
                                         "cluster", "apply", "--wait", self.settings(self.declaration)])
        group.start(n1, n2, n3)
        self.assertEqual(hook.process.wait(70), 0, hook.output())
        self.assertIn('members: (not set) -> ["n1", "n2", "n3"]', hook.output())
        self.assertIn("nothing changes", group.ctl("cluster", "apply", "--wait", self.settings(self.declaration)).stdout)

        self.check_alarm(n3)
        # The leader moves while the next checks run.
        wanted = n2 if self.leader()["name"] == "n1" else n1
        self.declaration += f'leader-zone = "{wanted.flags[1]}"\n'
        group.ctl("cluster", "apply", "--wait", self.settings(self.declaration))
        r1 = self.check_replica(n1)
        self.check_zone_preference(r1)
        wait_for(f"{wanted.name} leads", lambda: self.leader()["name"] == wanted.name)
        self.check_never_lead(n3)
        self.check_replica_takes_no_vote(n3)
        self.check_waiting_for_removal(r1)

    def check_alarm(self, n3):
        wait_for("the alarm", lambda: "zone-at-risk: " in self.group.ctl("status", "--cluster", code=None).stdout)
        alarm = 'conclave_alarm{alarm="zone-at-risk"}'
        wait_for("the alarm's metric", lambda: any(member.metrics().get(alarm) for member in self.group.running()))
        n3.stop()
        n3.flags = ["--zone", "c", "--never-lead"]
        n3.start()
        wait_for("n3 is in zone c", lambda: self.listed()["n3"] == ("voter", "c", True))
        wait_for("the alarm ends", lambda: "zone-at-risk" not in self.leader()["alarms"])

    def check_replica(self, n1):
        group = self.group
        wait_for("r1 is missing", lambda: n1.metrics().get("conclave_declared_members_missing") == 1)
        wait_for("health misses r1", lambda: "r1 is unhealthy: it is declared" in group.ctl("--timeout", "600ms", "health", code=1).stdout)
        r1 = group.add("r1", "--zone", "d", "--replica")
        r1.flags += ["--advertise-peer", f"127.0.0.1:{r1.peer}"]
        r1.launch()
        self.assertIn("r1 is healthy", group.ctl("--timeout", "1m", "health").stdout)
        everybody = {"n1": ("voter", "a", False), "n2": ("voter", "b", False), "n3": ("voter", "c", True), "r1": ("replica", "d", False)}
        wait_for("all zones are listed", lambda: self.listed() == everybody, details=self.listed)
        eventually("the table", lambda: self.assertRegex(group.ctl("member", "list").stdout, r"KIND +ZONE +LEADS\n(.*\n)*.* replica +d +never"))
        wait_for("the replica's metric", lambda: n1.metrics().get('conclave_zone_members{zone="d",role="replica"}') == 1)
        self.assertEqual(n1.metrics()["conclave_declared_members_missing"], 0)
        self.assertIn(("r1", "replica", "d"), [(one["name"], one["kind"], one.get("zone")) for one in json.loads(n1.get("/ui/state")[1])["members"]])

        listed = next(one for one in group.call(n1, "/v3/cluster/member/list")["members"] if one["name"] == "r1")
        self.assertTrue(listed["isLearner"])

        def promotion_is_refused():
            with self.assertRaises(urllib.error.HTTPError) as refused:
                group.call(n1, "/v3/cluster/member/promote", {"ID": listed["ID"]})
            return "read replica" in refused.exception.read().decode()

        wait_for("etcd's promote is refused", promotion_is_refused)
        return r1

    def check_zone_preference(self, r1):
        group = self.group
        replica_id = next(member["ID"] for member in group.json("member", "list")["members"] if member["name"] == "r1")
        # The preference is not waited for if the member is slow to answer.
        wait_for("r1 passes a write on", lambda: group.json("--zone", "d", "put", "k", "0", endpoints=r1.endpoint)["header"]["member_id"] == replica_id)
        wait_for("r1 serves a read", lambda: group.json("--zone", "d", "get", "k", endpoints=group["n1"].endpoint)["header"]["member_id"] == replica_id)
        wait_for("status names r1", lambda: "clients of zone d are served by r1\n" in group.ctl("--zone", "d", "status", code=None).stdout)

        revision = group.json("put", "w", "1")["header"]["revision"]
        watcher = self.tools.spawn("watcher", [self.programs / "conclavectl", "--endpoints", group.endpoints(), "--zone", "d",
                                               "watch", "w", "--rev", revision])

        def values():
            return [line for line in watcher.output().splitlines() if line.isdigit()]

        wait_for("the watch is at r1", lambda: values() == ["1"] and r1.metrics()["conclave_watches"] == 1)
        group.kill(r1)
        group.ctl("put", "w", "2")
        wait_for("the watch goes on elsewhere", lambda: values() == ["1", "2"], details=watcher.output)
        r1.start()
        wait_for("the watch is back at r1", lambda: r1.metrics().get("conclave_watches") == 1)
        group.ctl("put", "w", "3")
        wait_for("each event, once", lambda: values() == ["1", "2", "3"], details=watcher.output)

    def check_never_lead(self, n3):
        wait_for("n3 is refused as leader", lambda: "never" in self.group.ctl("move-leader", n3.name, code=None).stderr)

    def check_replica_takes_no_vote(self, n3):
        self.group.ctl("cluster", "apply", "--wait", self.settings(self.declaration + 'replace-after = "1s"\nreplace-after-start = "1s"\n'))
        self.group.kill(n3)
        wait_for("the leader finds no spare", lambda: "no spare is ready" in self.leader()["step"], details=self.group.statuses)
        wait_for("r1 is a replica", lambda: self.listed()["r1"][0] == "replica")
        self.assertIn("n3 is unhealthy", wait_for("health reports", lambda: self.group.ctl("--timeout", "600ms", "health", code=1).stdout))

    def check_waiting_for_removal(self, r1):
        """The command begins at a member that it removes, and the leader is removed, too."""
        group = self.group
        survivor = "n2" if self.leader()["name"] == "n1" else "n1"
        path = self.settings(f'members = ["{survivor}"]\n')
        ran = group.ctl("--timeout", "1m", "cluster", "apply", "--wait", path, endpoints=f"{r1.endpoint},{group[survivor].endpoint}")
        self.assertIn("no undeclared member is left", ran.stdout)
        self.assertEqual(group.roles(endpoints=group[survivor].endpoint), {survivor: "voter"})

        path = self.settings('members = ["other"]\n')

        def gives_up():
            return group.ctl("--timeout", "1s", "cluster", "apply", "--wait", path, endpoints=group[survivor].endpoint, code=1).stderr

        wait_for("the leader's step", lambda: f"undeclared members remain: {survivor}; the leader says: " in gives_up(), details=gives_up)


if __name__ == "__main__":
    main()
