#!/usr/bin/env python3
"""members_test.py BIN_DIR: members are managed as etcd's tools and kubeadm do it, through any member."""
import json
import shutil
import urllib.error

from harness import TIMEOUT, MemberGroup, TestCase, encode, main, wait_for


class MembersTest(TestCase):
    def setUp(self):
        super().setUp()
        self.group = self.own(MemberGroup(self.programs))
        self.founders = [self.group.add(f"n{number}") for number in (1, 2, 3)]
        for member in self.founders:
            member.flags = ["--members", self.group.member_list(self.founders)]
        self.group.start()

    def call(self, member, verb, **request):
        return self.group.call(member, f"/v3/cluster/member/{verb}", request, TIMEOUT)

    def error_of(self, member, verb, **request):
        with self.assertRaises(urllib.error.HTTPError) as raised:
            self.call(member, verb, **request)
        return json.load(raised.exception)["message"]

    def id_of(self, member):
        return self.group.call(member, "/v3/maintenance/status")["header"]["member_id"]

    def leader(self):
        def find():
            leader = self.group.call(self.group.running()[0], "/v3/maintenance/status").get("leader")
            return next((member for member in self.group.running() if self.id_of(member) == leader), None)
        return wait_for("a leader", find)

    def follower(self):
        leader = self.leader()
        return next(member for member in self.founders if member.runs() and member is not leader)

    def listed(self):
        return {member["ID"]: member for member in self.call(self.follower(), "list", linearizable=True)["members"]}

    def announce(self, name, learner):
        member = self.group.add(name)
        added = self.call(self.follower(), "add", peerURLs=[f"http://127.0.0.1:{member.peer}"], isLearner=learner)["member"]
        self.assertEqual(added.get("isLearner", False), learner)
        self.assertNotIn("name", added)
        return member, added["ID"]

    def start(self, member, added):
        member.start()
        wait_for(f"{member.name} has its name", lambda: self.listed()[added].get("name") == member.name)
        self.assertEqual(self.id_of(member), added)

    def test_a_learner_keeps_its_id_however_it_starts_and_votes_only_when_promoted(self):
        ways = {"n4": lambda: ["--initial-cluster", self.group.member_list()], "n5": lambda: ["--join", self.founders[0].endpoint],
                "n6": lambda: ["--members", self.group.member_list()]}
        for name, flags in ways.items():
            member, added = self.announce(name, learner=True)
            self.assertIn("in sync with leader", self.error_of(self.follower(), "promote", ID=added))
            member.flags = flags()
            self.start(member, added)
            self.assertTrue(self.listed()[added]["isLearner"])
            self.call(self.follower(), "promote", ID=added)
            self.assertNotIn("isLearner", self.listed()[added])
            self.assertEqual(self.error_of(self.follower(), "promote", ID=added), "etcdserver: can only promote a learner member")
            self.group.kill(member)
            self.start(member, added)

    def test_a_member_with_a_drawn_id_is_refused_when_it_has_lost_its_directory(self):
        member, added = self.announce("n4", learner=False)
        member.flags = ["--initial-cluster", self.group.member_list()]
        self.start(member, added)
        wait_for("n4 votes", lambda: "isLearner" not in self.listed()[added])
        self.group.kill(member)
        shutil.rmtree(member.directory)
        member.launch()
        self.assertEqual(member.process.wait(TIMEOUT), 1)
        self.assertIn("another data directory", member.output())

    def test_a_follower_removes_itself_and_another_removes_the_leader(self):
        self.group.ctl("put", "k", "v")
        for pick, through_itself in ((self.follower, True), (self.leader, False)):
            leaving = pick()
            gone = self.id_of(leaving)
            through = leaving if through_itself else next(member for member in self.group.running() if member is not leaving)
            rest = self.call(through, "remove", ID=gone)["members"]
            self.assertNotIn(gone, [member["ID"] for member in rest])
            leaving.process.wait(TIMEOUT)
            self.assertIn("removed", leaving.output())
        last, = self.group.running()
        self.assertEqual(self.group.call(last, "/v3/kv/range", {"key": encode("k")})["count"], "1")
        self.assertIn("not enough started members", self.error_of(last, "remove", ID=self.id_of(last)))

    def test_the_leader_removes_itself(self):
        leader = self.leader()
        self.assertEqual(len(self.call(leader, "remove", ID=self.id_of(leader))["members"]), 2)
        leader.process.wait(TIMEOUT)
        self.assertEqual(len(self.listed()), 2)

    def test_the_permission_is_checked_before_the_member_is_looked_up(self):
        for path, request in (("user/add", {"name": "root", "password": "r"}), ("user/grant", {"user": "root", "role": "root"}),
                              ("user/add", {"name": "ann", "password": "a"}), ("enable", {})):
            self.group.call("n1", f"/v3/auth/{path}", request, TIMEOUT)
        for user, message in (("ann", "etcdserver: permission denied"), ("root", "etcdserver: member not found")):
            self.group.headers = {"Authorization": self.group.call("n2", "/v3/auth/authenticate", {"name": user, "password": user[0]}, TIMEOUT)["token"]}
            self.assertEqual(self.error_of("n2", "remove", ID=77), message)


if __name__ == "__main__":
    main()
