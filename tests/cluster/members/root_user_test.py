#!/usr/bin/env python3
"""--root-password-file with real members, and what the doctor says about a member that is open.

    root_user_test.py BIN_DIR
"""
import shutil
import urllib.error

from harness import MemberGroup, TestCase, encode, main, wait_for

OFF = "access control is off"


class RootUserTest(TestCase):
    def password_file(self, name, content):
        (self.folder / name).write_bytes(content)
        return self.folder / name

    def group(self, password_file):
        return self.own(MemberGroup(self.programs, ["--preallocate-bytes", "1MiB"], environment={"CONCLAVED_ROOT_PASSWORD_FILE": str(password_file)}))

    def assert_closed(self, member):
        """Returns whether the member asks for a login, rather than being unavailable."""
        for path, body in (("/v3/kv/put", {"key": encode("open")}), ("/v3/kv/range", {"key": encode("open"), "serializable": True})):
            try:
                self.fail(f"{member.name} served {path} without a login: {member.group.call(member, path, body)}")
            except urllib.error.HTTPError as error:
                wants_login = "user name is empty" in error.read().decode()
            except OSError:
                return False
        return wants_login

    def await_ready_and_never_open(self, *members):
        def ready(member):
            is_ready = member.check_runs() and member.get("/readyz")[0] == 200
            wants_login = self.assert_closed(member)
            return is_ready and wants_login

        wait_for("all members are ready", lambda: all([ready(member) for member in members]))

    def test_a_new_cluster_is_never_open_and_admits_a_member_that_lost_its_directory(self):
        group = self.group(self.password_file("windows", b"\xef\xbb\xbfcorrect horse\r\n"))
        root = ["--user", "root", "--password-file", self.password_file("plain", b"correct horse")]
        members = [group.add(name) for name in ("n1", "n2", "n3")]
        group.flags += ["--members", group.member_list()]
        group.launch()
        self.await_ready_and_never_open(*members)
        group.ctl(*root, "put", "k", "v")
        group.kill("n3")
        shutil.rmtree(members[2].directory)
        group.launch("n3")
        self.await_ready_and_never_open(members[2])
        self.assertEqual(group.ctl(*root, "get", "k", endpoints=members[2].endpoint).stdout.split(), ["k", "v"])
        for member in members:
            self.assertNotIn(OFF, member.log())
            self.assertNotIn("horse", member.log())

    def test_status_with_a_login_explains_a_lost_majority(self):
        password = self.password_file("password", b"secret")
        group = self.group(password)
        members = [group.add(name) for name in ("n1", "n2")]
        group.flags += ["--members", group.member_list()]
        group.launch()
        self.await_ready_and_never_open(*members)
        group.kill("n2")
        status = ["--user", "root", "--password-file", password, "--timeout", "1s", "status"]
        wait_for("status says why", lambda: "no leader: writes" in group.ctl(*status, endpoints=members[0].endpoint, code=None).stdout)

    def test_neither_a_restart_nor_a_restore_undoes_what_an_operator_has_set(self):
        first, second = self.password_file("first", b"first\n"), self.password_file("second", b"second\n")
        root = ["--user", "root", "--password-file", first]
        group = self.group(first)
        member = group.add("n1")
        member.launch()
        member.await_output("conclaved ready")
        group.kill()  # most likely before root exists
        member.launch()
        self.await_ready_and_never_open(member)
        group.ctl(*root, "snapshot", "save", self.folder / "snapshot")
        group.ctl(*root, "auth", "disable")
        group.kill()
        member.start()
        member.await_output(OFF)
        group.ctl("put", "k", "v")

        restored = self.group(second)
        member = restored.add("n1", "--restore-from", self.folder / "snapshot")
        restored.flags += ["--members", restored.member_list()]
        member.launch()
        self.await_ready_and_never_open(member)
        restored.ctl(*root, "put", "k", "v")
        self.assertIn("authentication failed", restored.ctl("--user", "root", "--password-file", second, "get", "k", code=1).stderr)

    def test_a_cluster_that_is_restored_without_users_gets_root(self):
        source = self.group("")
        source.add("n1").start()
        source.await_ready()
        source.ctl("snapshot", "save", self.folder / "empty")
        source.ctl("put", "k", "v")
        source.ctl("snapshot", "save", self.folder / "used")
        source.kill()
        password = self.password_file("password", b"pw\n")
        for snapshot, names, expected in ("empty", ["n1"], []), ("used", ["n1", "n2", "n3"], ["k", "v"]):
            group = self.group(password)
            members = [group.add(name, "--restore-from", self.folder / snapshot) for name in names]
            group.flags += ["--members", group.member_list()]
            group.launch()
            self.await_ready_and_never_open(*members)
            self.assertEqual(group.ctl("--user", "root", "--password-file", password, "get", "k", code=None).stdout.split(), expected)
            self.assertGreater(members[0].metrics()["conclave_revision"], 10 ** 9)
            group.kill()

    def test_a_cluster_in_use_is_not_locked_by_a_new_option(self):
        group = self.group("")
        member = group.add("n1")
        member.start()
        group.await_ready()
        group.ctl("put", "k", "v")
        group.kill()
        member.flags += ["--root-password-file", self.password_file("password", b"pw\n")]
        member.start()
        member.await_output(OFF)
        self.assertEqual(group.ctl("get", "k").stdout.split(), ["k", "v"])
        self.assertNotIn("root", group.ctl("user", "list").stdout)

    def test_the_doctor_fails_an_open_member_beyond_loopback_unless_that_is_accepted(self):
        def problems(*flags):
            return group.json(*flags, "doctor", "--accept", "no-backup", code=None)["problems"]

        group = self.group("")
        member = group.add("n1")
        member.start()
        self.assertEqual(problems(), [])
        group.kill()
        group.http_host = "0.0.0.0"
        member.flags = ["--advertise-http", f"127.0.0.1:{member.http}"]
        member.start()
        self.assertRegex(" ".join(problems()), f"^n1 lets anybody who reaches 0.0.0.0:{member.http} read and write")
        self.assertEqual(group.json("doctor", "--accept", "no-backup", "--accept", "open-access")["accepted"], ["no-backup", "open-access"])
        password = self.password_file("password", b"pw\n")
        for words in (["user", "add", "root", "--password-file", password], ["user", "grant", "root", "root"], ["auth", "enable"]):
            group.ctl(*words)
        self.assertEqual(problems("--user", "root", "--password-file", password), [])

    def test_a_file_without_a_password_stops_the_start_before_anything_is_written(self):
        for file, reason in ((self.password_file("empty", b""), "is empty"), (self.password_file("blank", b"\r\n"), "is empty"),
                             (self.password_file("two", b"root\nsecret\n"), "several lines"), (self.folder / "missing", "No such file")):
            member = self.group(file).add("n1")
            member.launch()
            member.await_output("cannot start")
            self.assertEqual(member.process.wait(60), 1)
            for part in ("--root-password-file", str(file), reason):
                self.assertIn(part, member.output())
            self.assertFalse(member.directory.exists())


if __name__ == "__main__":
    main()
