#!/usr/bin/env python3
"""deployments_test.py BIN_DIR: what charts, packages and scripts do with etcd works with `conclaved --as-etcd`."""
import gzip
import json
import socket
import subprocess
import zipfile
import zlib

from harness import TIMEOUT, Certificates, http_get, main, require, wait_for
from like_etcd import LikeEtcd, etcdctl, local_urls, until_done

CONFIG = """# as a chart renders it
name: 'from-file'
data-dir:
snapshot-count: 10000
listen-peer-urls: {peer}
listen-client-urls: {client}
advertise-client-urls: {client}
discovery:
proxy: 'off'
force-new-cluster: no
experimental-watch-progress-notify-interval: 5000000000
client-transport-security:
  cert-file: {pki}/root.pem
  key-file: {pki}/root.key
  client-cert-auth: true
  trusted-ca-file: {pki}/ca.pem
  allowed-cn: [root, ann, revoked]
peer-transport-security:
  cert-file:
  auto-tls: false
log-outputs: [stderr]
colour: blue
"""


class Deployments(LikeEtcd):
    def refusal(self, *flags):
        member = self.spawn("refused", *flags)
        self.assertNotEqual(member.process.wait(TIMEOUT), 0)
        return member.output()

    def restore(self, source, *flags):
        return subprocess.run([self.programs / "conclave-restore", "--from", source, *flags], capture_output=True, text=True, timeout=TIMEOUT)

    def test_a_config_file_and_users_without_a_password(self):
        certificates = Certificates(self.folder, "root", "ann", "stranger", "revoked")
        (self.folder / "list.crl").write_bytes(certificates.revocation_list("revoked"))
        client, peer = local_urls(2)
        client = client.replace("http", "https")
        (self.folder / "etcd.yml").write_text("\ufeff" + CONFIG.format(client=client, peer=peer, pki=self.folder), newline="\r\n")
        member = self.start("a", "--name", "from-flag", "--client-crl-file", self.folder / "list.crl", ETCD_CONFIG_FILE=self.folder / "etcd.yml")
        self.assertRegex(member.output(), "(?s)--name is ignored.*etcd.yml:22: colour is ignored.*ready: from-file")

        def login(name):
            return [client, "--cacert", certificates.ca, "--cert", certificates.certificate(name), "--key", certificates.key(name)]

        for words in ("put k v", "user add root --no-password", "user add ann:", "role add root", "user grant-role root root", "auth enable", "get k"):
            until_done(*login("root"), *words.split())
        self.assertIn("permission denied", etcdctl(*login("ann"), "get", "k").stderr)
        for name in ("stranger", "revoked"):
            self.assertEqual(http_get(f"{client}/version", certificates.client_context(name))[0], 0)

    def test_a_wrong_config_file_is_named_with_its_line(self):
        file = self.folder / "etcd.yml"
        self.assertIn("No such file", self.refusal("--config-file", file))
        for text, message in (("", "has no settings"), ("name: a\ncors: [", "etcd.yml:"), ("ETCD_NAME=a", "etcd.yml:1: expected lines"),
                              ("name: a\nproxy: readonly", "etcd.yml:2: proxy: not supported"), ("name: {a: b}", "takes a value")):
            file.write_text(text)
            self.assertIn(message, self.refusal("--config-file", file))

    def test_the_output_is_json_and_says_in_etcds_words_when_the_member_serves(self):
        client, member = self.start_alone()
        wait_for("it serves", lambda: member.check_runs() and "ready to serve client requests" in member.output())
        self.assertEqual(json.loads(until_done(client, "get", "k", "--consistency=s", "-w", "json"))["header"]["revision"], 1)
        member.stop()
        for line in member.output().splitlines():
            self.assertIn("level", json.loads(line))

    def test_auto_tls_keeps_its_certificate(self):
        client, peer = (url.replace("http", "https") for url in local_urls(2))
        made, pinned = self.group.directory / "default.etcd/fixtures/client", self.folder / "pinned.pem"
        for _ in ("first start", "restart"):
            member = self.start("a", "--listen-client-urls", client, "--listen-peer-urls", peer, "--auto-tls", "--peer-auto-tls")
            if not pinned.exists():
                pinned.write_bytes((made / "cert.pem").read_bytes())
            until_done(client, "--cacert", pinned, "put", "k", "v")
            member.stop()
        self.assertEqual((made / "key.pem").stat().st_mode & 0o077, 0)

    def test_a_unix_socket_survives_a_crash_and_is_not_taken_from_a_running_member(self):
        url = f"unix://{self.folder}/etcd.sock"
        flags = ["--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", "http://127.0.0.1:0", "--http-threads=2"]
        for _ in ("first start", "restart"):
            member = self.start("a", *flags)
            self.assertIn("Address already in use", self.refusal(*flags, "--name", "b"))
            with socket.socket(socket.AF_UNIX) as idle:  # so that the next connection goes to the other thread
                idle.bind(f"\0{self.folder}/a client with a name that is longer than any IP address")
                idle.connect(url.removeprefix("unix://"))
                until_done(url, "put", "k", "v")
            wait_for("the socket is listed", lambda: f", {url}," in until_done(url, "member", "list"))
            self.group.kill(member)

    def test_the_advertised_url_may_be_the_plain_one_or_have_no_port(self):
        plain, secure, peer = local_urls(3)
        for advertised, listed in ((plain, plain), ("http://0.0.0.0:0", plain.replace("127.0.0.1", "0.0.0.0"))):
            member = self.start("a", "--listen-client-urls", f"{plain},{secure.replace('http', 'https')}", "--auto-tls",
                                "--advertise-client-urls", advertised, "--listen-peer-urls", peer)
            wait_for("it is listed", lambda: f", {listed}," in until_done(plain, "member", "list"))
            member.stop()

    def test_a_peer_that_hangs_up_does_not_end_the_first_start(self):
        with socket.create_server(("127.0.0.1", 0)) as proxy:
            proxy.settimeout(TIMEOUT)
            client, peer = local_urls(2)
            peers = {"a": peer.replace("http", "https"), "b": f"https://127.0.0.1:{proxy.getsockname()[1]}"}
            member = self.spawn("a", *self.flags_of("a", peers, client), "--peer-auto-tls")
            wait_for("a is ready", lambda: member.check_runs() and proxy.accept()[0].close() or "conclaved ready" in member.output())

    def test_two_of_three_founders_with_long_names_are_a_whole_cluster(self):
        peers = dict(zip(("a:1", "b" * 253, "c"), local_urls(3)))
        clients = local_urls(2)
        for name, client in zip(peers, clients):
            self.start(name[0], *self.flags_of(name, peers, client), "--data-dir", name[0])
        until_done(clients[0], "user", "add", "ann:secret")

        def status(client):
            return json.loads(until_done(client, "-w", "json", "endpoint", "status"))[0]["Status"]

        follower, leader = sorted(clients, key=lambda client: (seen := status(client))["leader"] == seen["header"]["member_id"])
        wait_for("the alarm", lambda: 'member-down"} 1' in http_get(f"{leader}/metrics")[1])
        self.assertNotIn("errors", status(leader))
        ids = {member["name"]: f"{member['ID']:x}" for member in json.loads(until_done(follower, "-w", "json", "member", "list"))["members"]}
        self.assertEqual(set(ids), set(peers))
        self.assertIn("begin with http://", etcdctl(follower, "member", "update", ids["c"], "--peer-urls", "https://127.0.0.1:1").stderr)
        self.assertIn("only one peer URL", etcdctl(follower, "member", "add", "d", "--peer-urls", "http://127.0.0.1:1,http://127.0.0.1:2").stderr)
        until_done(follower, "member", "remove", ids["c"])

    def test_an_import_with_other_peer_addresses_stops_the_start(self):
        self.save_snapshot()
        client, peer = local_urls(2)
        self.import_into("a")
        self.assertRegex(self.refusal(*self.flags_of("a", {"a": peer}, client)), f"127.0.0.1:7401 for a, but .*{peer.removeprefix('http://')}")
        self.import_into("b", "--initial-cluster", f"b={peer}")
        self.start("b", *self.flags_of("b", {"b": peer}, client))
        self.assertEqual(until_done(client, "get", "k"), "k\nv\n")

    def test_compressed_snapshots(self):
        self.save_snapshot()
        plain = (self.folder / "backup.db").read_bytes()
        (self.folder / "one.gz").write_bytes(gzip.compress(plain))
        for name, beside in (("one.zip", "etc/kubernetes/one.rkestate"), ("two.zip", "backup/two")):
            with zipfile.ZipFile(self.folder / name, "w", zipfile.ZIP_DEFLATED) as archive:
                archive.writestr(beside, "{}")
                archive.writestr("backup/one", plain)
        self.assertIn("several files", self.restore(self.folder / "two.zip").stderr)
        for name in ("one.gz", "one.zip"):
            client, peer = local_urls(2)
            ran = self.restore(self.folder / name, "--data-dir", self.group.directory / f"{name}.etcd", "--name", name, "--members", f"{name}={peer}")
            self.assertEqual(ran.returncode, 0, ran.stderr)
            self.start(name, *self.flags_of(name, {name: peer}, client))
            self.assertEqual(until_done(client, "get", "k"), "k\nv\n")
            (self.folder / "cut").write_bytes((self.folder / name).read_bytes()[:-30])
            self.assertIn("cut: the compressed data is truncated", self.restore(self.folder / "cut").stderr)
        # This one ends at a page of etcd's, and where zlib's buffer does.
        stream = zlib.compressobj(wbits=31)
        at_buffer = stream.compress(plain[:16384]) + stream.flush(zlib.Z_SYNC_FLUSH)
        within_magic = gzip.compress(plain[:-32]) + b"\x1f"  # only etcd's checksum is missing, which is optional
        for cut in (at_buffer, within_magic):
            (self.folder / "cut").write_bytes(cut)
            self.assertIn("cut: the compressed data is truncated", self.restore(self.folder / "cut").stderr)
        (self.folder / "parts.gz").write_bytes(gzip.compress(plain[:100]) + gzip.compress(plain[100:]) + bytes(512))
        self.assertIn("1 key", self.restore(self.folder / "parts.gz").stdout)


if __name__ == "__main__":
    require("etcdctl")
    main()
