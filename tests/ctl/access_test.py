#!/usr/bin/env python3
"""access_test.py BIN_DIR: users, roles and quotas on the command line."""
import json
import os
import pty

from bench import Bench
from harness import TIMEOUT, main


class AccessControl(Bench):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.environment = {**cls.environment, "CONCLAVECTL_TIMEOUT": f"{TIMEOUT - 1:g}s"}  # passwords take their time on purpose
        for name in ("root", "ann", "bo"):
            with open(f"{cls.home}/{name}", "w", encoding="utf-8") as file:
                file.write(f"the one of {name}\n")
        cls.member.group.ctl("role", "add", "team")
        cls.add_user("root")
        for words in (("user", "grant", "root", "root"), ("role", "grant", "team", "readwrite", "--prefix", "team/"),
                      ("role", "grant", "team", "read", "a", "c")):
            cls.succeed(*words)
        for name in ("ann", "bo"):
            cls.add_user(name)
            cls.succeed("user", "grant", name, "team")
        cls.succeed("user", "home", "bo", "team/bo/")
        cls.succeed("auth", "enable")

    @classmethod
    def add_user(cls, name):
        cls.succeed("user", "add", name, "--password-file", f"{cls.home}/{name}")

    @classmethod
    def succeed(cls, *words, **how):
        done = cls.ctl(*words, **how)
        assert done.returncode == 0, done
        return done.stdout.decode()

    def as_user(self, name, *words, **how):
        return self.ctl("--user", name, "--password-file", f"{self.home}/{name}", *words, **how)

    def test_a_user_may_do_what_the_roles_grant(self):
        self.assertEqual(self.as_user("ann", "put", "team/a", "1").returncode, 0)
        denied = self.as_user("ann", "put", "other", "1")
        self.assertEqual(denied.returncode, 1)
        self.assertIn(b"other", denied.stderr)
        self.assertEqual(self.as_user("ann", "get", "b").returncode, 0)
        self.assertEqual(self.as_user("ann", "put", "b", "1").returncode, 1)
        nobody = self.ctl("get", "team/a")
        self.assertEqual((nobody.returncode, nobody.stdout), (1, b""))
        self.assertIn(b"unauthenticated", nobody.stderr)

    def test_the_environment_says_who_asks(self):
        environment = {**self.environment, "CONCLAVECTL_USER": "root", "CONCLAVECTL_PASSWORD_FILE": f"{self.home}/root"}
        self.assertEqual(self.ctl("put", "anything", "1", env=environment).returncode, 0)
        self.assertIn(b"on", self.ctl("auth", "status", env=environment).stdout)

    def test_lists_are_complete_for_root_and_cut_for_others(self):
        users = json.loads(self.as_user("root", "-w", "json", "user", "list").stdout)["users"]
        self.assertEqual([user["user"] for user in users if user["user"] in ("ann", "bo", "root")], ["ann", "bo", "root"])
        own = json.loads(self.as_user("ann", "-w", "json", "user", "list").stdout)["users"]
        self.assertEqual([user["user"] for user in own], ["ann"])
        shown = self.as_user("ann", "user", "show", "ann").stdout.decode()
        self.assertIn("team/...", shown)
        self.assertIn("readwrite", shown)
        self.assertEqual(self.as_user("ann", "user", "remove", "bo").returncode, 1)

    def test_a_home_is_not_seen(self):
        self.assertEqual(self.as_user("bo", "put", "greeting", "hello").returncode, 0)
        self.assertEqual(self.as_user("bo", "get", "--prefix", "").stdout, b"greeting\nhello\n")
        self.assertEqual(self.as_user("ann", "get", "team/bo/greeting").stdout, b"team/bo/greeting\nhello\n")

    def test_a_quota_is_listed_beside_its_use(self):
        self.assertEqual(self.as_user("root", "quota", "set", "team/q/", "--keys", "1").returncode, 0)
        self.assertEqual(self.as_user("ann", "put", "team/q/1", "1").returncode, 0)
        full = self.as_user("ann", "put", "team/q/2", "1")
        self.assertEqual(full.returncode, 1)
        self.assertIn(b"team/q/", full.stderr)
        self.assertIn("1 of 1", self.as_user("root", "quota", "list").stdout.decode())

    def test_a_password_is_asked_for_at_the_terminal_and_not_shown(self):
        pid, terminal = pty.fork()
        if pid == 0:
            os.execvpe("conclavectl", ["conclavectl", "--user", "ann", "put", "team/typed", "1"], self.environment)
        shown = b""
        typed = False
        while True:
            try:
                shown += os.read(terminal, 1000)
            except OSError:  # it has ended
                break
            if b"Password of ann: " in shown and not typed:
                typed = True
                os.write(terminal, b"the one of ann\n")
        os.close(terminal)
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), 0, shown)
        self.assertIn(b"OK", shown)
        self.assertNotIn(b"the one", shown)

    def test_without_a_terminal_nobody_waits_for_a_password(self):
        asked = self.ctl("--user", "ann", "put", "team/x", "1", start_new_session=True)
        self.assertEqual(asked.returncode, 2)
        self.assertIn(b"--password-file", asked.stderr)


if __name__ == "__main__":
    main()
