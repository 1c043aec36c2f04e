#!/usr/bin/env python3
"""stale_member_test.py BIN_DIR [TEST...]: what a member serves while it joins, after a rollback of its disk, and without a leader."""
import shutil
import urllib.error

from harness import MemberGroup, TestCase, free_ports, main, wait_for


class StaleMemberTest(TestCase):
    def deploy(self, count, option, *flags):
        self.group = group = self.own(MemberGroup(self.programs))
        self.password = group.directory / "password"
        self.password.write_text("secret\n")
        self.root = ("--user", "root", "--password-file", self.password)
        members = [group.add(f"n{i + 1}") for i in range(count)]
        group.flags = ["--preallocate-bytes", "1MiB", *flags]
        for member in members:
            member.flags = [option, group.member_list(members)]
        return members

    def status(self, member):
        return next((row for row in self.group.statuses() if row.get("name") == member.name), {})

    def roll_back(self, members):
        """Repeats the rollback if an election has hidden it."""
        def detected():
            leader = wait_for("a leader", lambda: [member for member in members if self.status(member).get("role") == "leader"])[0]
            member = next(member for member in members if member is not leader)
            image = self.group.directory / "image"
            self.group.kill(member)
            shutil.copytree(member.directory, image)
            self.group.start(member)
            self.group.ctl("put", "k", "new", endpoints=leader.endpoint)
            member.await_caught_up()
            self.group.kill(member)
            shutil.rmtree(member.directory)
            image.rename(member.directory)
            self.group.launch(member)
            wait_for("the member finds the loss or catches up", lambda: found(member) or member.is_healthy())
            if not found(member):
                print("repeating the rollback, which the leader did not notice", flush=True)
            return found(member) and member

        def found(member):
            return "acknowledged log entries are lost" in member.log()

        self.group.start(*members)
        self.group.ctl("put", "k", "old")
        return wait_for("a rollback under one leader", detected)

    def value_at(self, member):
        return self.group.ctl("get", "k", "--print-value-only", endpoints=member.endpoint).stdout.strip()

    def test_a_rolled_back_member_joins_again(self):
        member = self.roll_back(self.deploy(3, "--initial-cluster"))
        wait_for("the member serves", lambda: member.check_runs() and member.is_healthy())
        self.assertEqual(self.value_at(member), "new")
        self.assertTrue((member.directory / "set-aside").is_dir())
        wait_for("the member votes", lambda: self.group.roles().get(member.name) == "voter")

    def test_a_joining_member_gives_nothing_to_a_client_without_a_user(self):
        n1, = self.deploy(1, "--members")
        self.group.start(n1)
        self.group.ctl("put", "k", "protected")
        for words in (("user", "add", "root", "--password-file", self.password), ("user", "grant", "root", "root"), ("auth", "enable")):
            self.group.ctl(*words)
        unused, = free_ports(1)
        n2 = self.group.add("n2", "--advertise-peer", f"127.0.0.1:{unused}", "--join", n1.endpoint,
                            "--join-user", "root", "--join-password-file", self.password)
        for _ in range(2):
            self.group.launch(n2)
            wait_for("n2 reports its status", lambda: "is joining" in self.status(n2).get("step", ""))
            self.assertIn("is joining", self.group.ctl("member", "list", endpoints=n2.endpoint, code=None).stderr)
            with self.assertRaises(urllib.error.HTTPError) as refused:
                self.group.call(n2, "/v3/kv/range", {"key": "aw==", "serializable": True})
            self.assertEqual(refused.exception.code, 503)
            both = f"{n2.endpoint},{n1.endpoint}"
            self.assertIn("protected", self.group.ctl(*self.root, "get", "k", "--consistency", "serializable", endpoints=both).stdout)
            self.assertIn("unauthenticated", self.group.ctl("member", "list", endpoints=both, code=None).stderr)
            self.group.kill(n2)
        self.group.launch(n2)
        self.group.ctl(*self.root, "member", "update", "n2", "--peer", f"127.0.0.1:{n2.peer}", endpoints=n1.endpoint)
        watch = self.group.ctl("watch", "k", endpoints=n2.endpoint, code=None)
        self.assertNotIn("protected", watch.stdout)
        self.assertIn("unauthenticated", watch.stderr)

    def test_root_reads_a_survivor_without_a_quorum(self):
        n1, n2 = self.deploy(2, "--members")
        self.group.flags += ["--root-password-file", self.password]
        self.group.start(n1, n2)
        self.group.ctl(*self.root, "put", "k", "kept", endpoints=n1.endpoint)
        self.group.ctl(*self.root, "get", "k", endpoints=n1.endpoint)
        self.group.kill(n2)
        read = ("get", "k", "--consistency", "serializable")
        wait_for("n1 has no leader", lambda: self.status(n1).get("leader") == 0)
        self.assertIn("kept", self.group.ctl(*self.root, *read, endpoints=n1.endpoint).stdout)
        self.assertIn("unauthenticated", self.group.ctl(*read, endpoints=n1.endpoint, code=None).stderr)


if __name__ == "__main__":
    main()
