#!/usr/bin/env python3
"""client_url_test.py BIN_DIR: conclavectl works at etcd's client URLs, under their TLS rules."""
import json
import os
import re
import socket
import struct
import subprocess
import urllib.error
import urllib.request

from harness import TIMEOUT, Certificates, CommandFailed, free_ports, http_get, main, retry, wait_for
from harness.refusals import ELECTION, STARTING
from like_etcd import LikeEtcd, local_urls

FAREWELL = 5


class ClientUrl(LikeEtcd):
    def attempt(self, endpoint: str, *words: object) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.programs / "conclavectl", "--endpoints", endpoint, "--timeout=20s", *map(str, words)],
                              capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def ctl(self, endpoint: str, *words: object) -> str:
        def once() -> str:
            ran = self.attempt(endpoint, *words)
            if ran.returncode != 0:
                raise CommandFailed(ran.stdout + ran.stderr)
            return ran.stdout

        return retry(f"conclavectl {words}", once, f"{STARTING}|{ELECTION}")

    def await_refusal(self, why: str, endpoint: str, *login: str) -> None:
        """A refused client tries until its timeout. A short one may end before the first answer."""
        def is_refused() -> bool:
            ran = self.attempt(endpoint, *login, "--timeout=1s", "get", "k")
            self.assertNotEqual(ran.returncode, 0)
            return why in ran.stderr

        wait_for(f"the refusal '{why}'", is_refused)

    def await_addresses(self, addresses: list[str], endpoint: str, *login: str) -> None:
        def recorded() -> list[str]:
            return [member["clientURLs"][0] for member in json.loads(self.ctl(endpoint, *login, "-w", "json", "member", "list"))["members"]]

        wait_for(f"{addresses} are recorded", lambda: sorted(recorded()) == sorted(addresses))

    @staticmethod
    def login(certificates: Certificates, name: str) -> list[str]:
        return ["--cacert", certificates.ca, "--cert", certificates.certificate(name), "--key", certificates.key(name)]

    def test_the_commands_reach_every_member_of_a_cluster_with_certificates(self) -> None:
        certificates = Certificates(self.folder, "server", "ann")
        peers = {name: url.replace("http", "https") for name, url in zip("abc", local_urls(3))}
        addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
        for name, address in zip(peers, addresses):
            member = self.start(name, *self.flags_of(name, peers, f"https://{address}"), *certificates.member_flags("server"),
                                "--client-cert-auth", "--http-threads=2")
            self.assertIn(f"ready: {name} clients {address} peers", member.output())
        ann = [f"https://{addresses[0]}", *self.login(certificates, "ann")]
        self.await_addresses(addresses, *ann)
        value = "v" * 100_000
        self.ctl(*ann, "put", "k", value)
        self.assertIn(value, self.ctl(*ann, "get", "k"))
        for command in ("health", "clients", "upgrade check", f"snapshot save {self.folder}/snapshot"):
            self.ctl(*ann, *command.split())
        status = self.ctl(*ann, "status", "--cluster")
        for address in addresses:
            self.assertIn(address, status)
        self.assertIn("Healthy", self.ctl(*ann, "doctor", "--accept", "no-backup"))

    def test_every_client_url_serves_and_the_metrics_url_does_not(self) -> None:
        plain, secure, http_only, metrics, peer = local_urls(5)
        secure = secure.replace("http", "https")
        unix, unixs = f"unix://{self.folder}/plain", f"unixs://{self.folder}/tls"
        self.start("a", "--listen-client-urls", f"{plain},{secure},{unix},{unixs}", "--listen-client-http-urls", http_only, "--auto-tls",
                   "--advertise-client-urls", unix, "--listen-metrics-urls", metrics, "--listen-peer-urls", peer)
        for url in (plain, http_only, unix):
            self.ctl(url, "health")
        for url in (secure, unixs):
            self.ctl(url, "--cacert", self.group.directory / "default.etcd/fixtures/client/cert.pem", "put", "k", "v")
        for url in (metrics, secure.replace("https", "http")):
            self.assertNotEqual(self.attempt(url, "--timeout=1s", "get", "k").returncode, 0, url)

    def test_the_rules_for_certificates_hold_and_follow_their_files(self) -> None:
        certificates = Certificates(self.folder, "server", "ann", "bob")
        certificates.issue("stranger", "DNS:elsewhere")
        revoked = self.folder / "list.crl"
        revoked.write_bytes(certificates.revocation_list())
        url, peer = (url.replace("http", "https") for url in local_urls(2))
        member = self.start("a", "--listen-client-urls", url, "--listen-peer-urls", peer, *certificates.member_flags("server"), "--client-cert-auth",
                            "--client-crl-file", revoked, "--client-cert-allowed-hostname", "localhost")
        ann, bob = (self.login(certificates, name) for name in ("ann", "bob"))
        self.ctl(url, *ann, "put", "k", "first")
        self.await_refusal("requires a client certificate", url, "--cacert", certificates.ca)
        self.await_refusal("rejected our certificate", url, *self.login(certificates, "stranger"))

        watch = self.group.spawn("watch", [self.programs / "conclavectl", "--endpoints", url, *ann, "watch", "k", "--rev", "1"])
        wait_for("the watch runs", lambda: watch.check_runs() and "first" in watch.output())
        revoked.write_bytes(certificates.revocation_list("ann"))
        wait_for("the open connection is closed", lambda: re.search("link refused.*revoked", member.output()))
        self.group.kill(watch)
        self.await_refusal("it is revoked", url, *ann)

        certificates.issue("server", "IP:127.0.0.1,DNS:localhost,DNS:renewed")
        wait_for("the renewal is loaded", lambda: self.attempt(url, *bob, "--server-name=renewed", "get", "k").returncode == 0)

    def test_a_waiting_member_answers_also_without_alpn(self) -> None:
        certificates = Certificates(self.folder, "server", "ann")
        client, peer, absent = free_ports(3)
        self.spawn("a", "--name=a", f"--listen-client-urls=https://127.0.0.1:{client}", f"--listen-peer-urls=https://127.0.0.1:{peer}",
                   f"--members=a=127.0.0.1:{peer},b=127.0.0.1:{absent}", *certificates.member_flags("server"))
        ann = [f"https://127.0.0.1:{client}", *self.login(certificates, "ann")]
        self.await_refusal("a is waiting to start", *ann)
        self.assertRegex(self.attempt(*ann, "doctor").stdout, r"\ba\b.*(empty|no data)")
        with certificates.client_context("ann").wrap_socket(socket.create_connection(("127.0.0.1", client), TIMEOUT), server_hostname="localhost") as link:
            for byte in struct.pack("<IB11x", 0, 1):  # an empty hello, in one TLS record for each byte
                link.sendall(bytes([byte]))
            self.assertEqual(link.recv(4096)[4], FAREWELL)

    def test_a_waiting_member_tells_json_clients_that_a_write_had_no_effect(self) -> None:
        client, peer, absent = local_urls(3)
        member = self.spawn("a", "--name=a", "--listen-client-urls", client, "--listen-peer-urls", peer, f"--members=a={peer},b={absent}")
        wait_for("a listens", lambda: member.check_runs() and http_get(f"{client}/livez")[0] == 200)
        with self.assertRaises(urllib.error.HTTPError) as refused:
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{client}/v3/kv/put", b"{}", TIMEOUT)
        with refused.exception as response:
            body = json.load(response)
        self.assertEqual((response.code, body["code"], body["message"]), (503, 14, "etcdserver: server stopped"))
        self.assertIn("waiting to start", body["reason"])

    def test_a_key_may_come_through_a_pipe(self) -> None:
        certificates = Certificates(self.folder, "server")
        url, peer = (url.replace("http", "https") for url in local_urls(2))
        pipe = self.folder / "pipe"
        os.mkfifo(pipe)
        for _ in ("first start", "restart"):
            self.group.spawn("writer", ["cp", certificates.key("server"), pipe])
            member = self.start("a", "--listen-client-urls", url, "--listen-peer-urls", peer, *certificates.member_flags("server"),
                                "--key-file", pipe, "--peer-key-file", pipe)
            self.ctl(url, *self.login(certificates, "server"), "put", "k", "v")
            member.stop()

    def test_the_pass_phrase_of_a_key_is_read_once(self) -> None:
        certificates = Certificates(self.folder, "server")
        url, peer = (url.replace("http", "https") for url in local_urls(2))
        key, phrase = self.folder / "encrypted", self.folder / "phrase"
        phrase.write_text("secret\n")
        subprocess.run(["openssl", "pkey", "-in", certificates.key("server"), "-aes128", "-passout", f"file:{phrase}", "-out", key],
                       check=True, timeout=TIMEOUT)
        for _ in ("first start", "restart"):
            with phrase.open() as typed:
                self.group.start_options.update(stdin=typed, start_new_session=True)  # OpenSSL would prefer a terminal
                member = self.start("a", "--listen-client-urls", url, "--listen-peer-urls", peer, *certificates.member_flags("server"),
                                    "--key-file", key, "--peer-key-file", key)
            self.ctl(url, *self.login(certificates, "server"), "put", "k", "v")
            member.stop()

    def test_ports_that_the_system_chose_are_recorded(self) -> None:
        ways = {"etcd": ["--as-etcd", "--listen-client-urls=http://127.0.0.1:0", "--listen-peer-urls=http://127.0.0.1:0"],
                "own": ["--listen-client=127.0.0.1:0", "--listen-peer=127.0.0.1:0", "--listen-http=127.0.0.1:0"]}
        self.program = [self.programs / "conclaved"]
        for name, flags in ways.items():
            for _ in ("first start", "restart"):
                member = self.start(name, *flags)
                native, http = re.findall(r"ready: \S+ clients (\S+) peers \S+ http (\S+)", member.output())[-1]
                self.await_addresses([native], http)
                self.assertNotRegex(self.ctl(native, "member", "list"), r":0\b")
                self.ctl(http, "health")
                member.stop()


if __name__ == "__main__":
    main()
