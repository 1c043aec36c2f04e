#!/usr/bin/env python3
"""Logins at real members: the secret that signs tokens stays with the members, tokens do not cross a restore, a token in use outlasts
restarts, and failing logins do not delay good ones.

    logins_test.py BIN_DIR [NAMES OF TESTS]
"""
import base64
import hmac
import http.client
import json
import re
import select
import struct

from harness import TIMEOUT, Network, main, wait_for
from real import BackupTest

TOKEN_LIFETIME_MS = 70 * 60 * 1000
INVALID_TOKEN = "etcdserver: invalid auth token"


def send(cluster, member, path, token=None, /, **body):
    connection = http.client.HTTPConnection("127.0.0.1", cluster[member].http, timeout=TIMEOUT)
    connection.request("POST", "/v3/" + path, json.dumps(body), {"Authorization": token} if token else {})
    return connection


def receive(connection):
    try:
        return json.loads(connection.getresponse().read())
    finally:
        connection.close()


def call(*arguments, **body):
    return receive(send(*arguments, **body))


def signed(text, key):
    return text + "." + hmac.new(key, text.encode(), "sha256").hexdigest()


def heads_of_files(folder):
    """Members reserve large files; a new one has written only their beginnings."""
    for path in sorted(folder.rglob("*")):
        if path.is_file():
            with open(path, "rb") as file:
                yield file.read(1 << 20)


class Logins(BackupTest):
    def secured(self, **how):
        cluster = self.members("cluster", **how).serve()
        (self.folder / "password").write_text("root-secret\n")
        (self.folder / "password").chmod(0o600)
        self.root = ("--user", "root", "--password-file", self.folder / "password")
        cluster.ctl("put", "first", "write")
        for user in ("root", "ann"):
            cluster.ctl("user", "add", user, "--password-file", self.folder / "password")
        cluster.ctl("user", "grant", "root", "root")
        cluster.ctl("auth", "enable")
        return cluster

    def log_in(self, cluster, name="n1"):
        def attempt():
            try:
                return call(cluster, name, "auth/authenticate", name="root", password="root-secret").get("token")
            except OSError:
                return None

        return wait_for(f"a login at {name}", attempt)

    def accepts(self, cluster, name, token):
        answer = call(cluster, name, "kv/range", token, key="YQ==")
        self.assertEqual(answer.get("message", INVALID_TOKEN), INVALID_TOKEN)
        return "header" in answer

    def signing_key(self, cluster, token, verifiers=()):
        """The secret and root's verifier, from the log of n1. The secret is stored near the timeline's id."""
        text = token.rpartition(".")[0]
        timeline = re.escape(struct.pack("<Q", int(token.split(".")[1])))
        for data in heads_of_files(cluster.folder / "n1"):
            for verifier in {*verifiers, *re.findall(rb"scrypt[$0-9]{8}[0-9a-f]{32}[$][0-9a-f]{64}(?:[$]2a[$]12[$].{53})?", data)}:
                for found in re.finditer(timeline, data):
                    for at in range(max(0, found.start() - 256), found.start() + 256):
                        if signed(text, data[at:at + 32] + verifier) == token:
                            return data[at:at + 32], verifier
        self.fail("the member's directory has no key that signs this token")

    def test_no_backup_and_no_reply_holds_the_secret(self):
        backup = self.folder / "backup"
        cluster = self.secured(names=["n1"], flags=["--backup-to", backup, "--backup-copy-every", "1s"])
        token = self.log_in(cluster)
        secret, verifier = self.signing_key(cluster, token)
        self.assertGreater(len(set(secret)), 16, "the secret is not random")
        network = self.enterContext(Network(record=True))
        relayed = network.relay("n1", cluster["n1"].client)
        (self.folder / "settings.toml").write_text('history-retention = "2h"\n')
        for words in (("cluster", "apply", self.folder / "settings.toml"), ("status",), ("member", "list"), ("user", "list"),
                      ("snapshot", "save", self.folder / "copy")):
            cluster.ctl(*self.root, *words, endpoints=relayed)
        self.await_shipped(backup, int(call(cluster, "n1", "kv/put", token, key="YQ==")["header"]["revision"]))
        cluster.kill()
        stored = {"backup": b"".join(path.read_bytes() for path in backup.rglob("*") if path.is_file()),
                  "copy": (self.folder / "copy").read_bytes(), "replies": b"".join(connection.responses for connection in network.connections)}
        for where, data in stored.items():
            self.assertTrue(verifier in data, f"the search cannot read the {where}")
        for where, data in {**stored, "log": cluster["n1"].log().encode()}.items():
            for form in (secret, secret.hex().encode(), base64.b64encode(secret)):
                self.assertFalse(form in data, f"the secret is in the {where}")

    def test_tokens_do_not_cross_a_restore(self):
        original = self.secured(names=["n1"])
        token = self.log_in(original)
        original.ctl(*self.root, "snapshot", "save", self.folder / "copy")
        restored = self.members("restored", names=["n1"], token="after")
        self.restore(self.folder / "copy", restored)
        restored.start()
        other = self.log_in(restored)
        self.assertEqual([self.accepts(original, "n1", each) for each in (token, other)], [True, False])
        self.assertEqual([self.accepts(restored, "n1", each) for each in (token, other)], [False, True])
        secret, verifier = self.signing_key(original, token)
        self.assertNotEqual(self.signing_key(restored, other, [verifier])[0], secret)
        fields = token.split(".")[:-1]
        for text in (".".join(fields), ".".join(["conclave1", *fields[2:]])):
            self.assertFalse(self.accepts(original, "n1", signed(text, verifier)), "the verifier alone signs a login")

    def test_a_token_in_use_outlasts_its_expiry_and_a_restart_of_all_members(self):
        cluster = self.secured()
        fresh = self.log_in(cluster)
        cluster.headers = {"Authorization": fresh}
        cluster.settle()
        key = b"".join(self.signing_key(cluster, fresh))

        def about_to_expire(in_ms):
            """A token as it is shortly before its end, which the test cannot wait for."""
            fields = self.log_in(cluster).split(".")[:-1]
            fields[3] = str(int(fields[3]) - TOKEN_LIFETIME_MS + in_ms)
            return signed(".".join(fields), key), int(fields[3])

        unused, _ = about_to_expire(5000)
        used, expiry = about_to_expire(5001)
        self.assertTrue(self.accepts(cluster, "n2", used))
        wait_for("the expiry of both", lambda: int(self.log_in(cluster).split(".")[3]) - TOKEN_LIFETIME_MS > expiry + 1000)
        call(cluster, "n1", "kv/put", fresh, key="YQ==")  # puts the time into the log
        cluster.kill()
        cluster.start()
        for name in cluster.names:
            self.log_in(cluster, name)
            self.assertEqual([self.accepts(cluster, name, each) for each in (used, unused)], [True, False])

    def test_failing_logins_do_not_delay_the_first_login_of_root(self):
        cluster = self.secured(names=["n1"])
        for name in ("ann", "nobody{}"):
            cluster.kill()  # so that the member does not know root's password
            cluster.start()
            wait_for("a member that answers", lambda: "unauthenticated" in cluster.ctl("get", "a", code=None).stderr)
            failing = [send(cluster, "n1", "auth/authenticate", name=name.format(i), password=f"old{i}") for i in range(100)]
            self.log_in(cluster)
            answered = select.select([each.sock for each in failing], [], [], 0)[0]
            for each in failing:
                each.close()
            self.assertLess(len(answered), 20)


if __name__ == "__main__":
    main()
