#!/usr/bin/env python3
"""tls_rules_test.py BIN_DIR: TLS versions, cipher suites, revocation lists and allowed names, in handshakes with every port."""
import http.client
import json
import re
import socket
import ssl

from harness import TIMEOUT, Certificates, MemberGroup, TestCase, encode, main, wait_for

TLS12, TLS13 = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
AES128, CHACHA = "ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"


class TlsRules(TestCase):
    def setUp(self):
        super().setUp()
        self.certificates = Certificates(self.folder, "n1", "ann", "bo")
        self.group = self.own(MemberGroup(self.programs, ["--client-cert-auth", "--preallocate-bytes", "1MiB"]))
        self.crl = self.folder / "revoked"

    def add(self, name, *flags):
        return self.group.add(name, *self.certificates.member_flags(name), *flags)

    def start(self, *flags):
        """Returns the ports for native clients, HTTP and peers."""
        self.member = self.add("n1", *flags)
        self.member.launch()
        wait_for("the ports are open", lambda: self.member.check_runs() and "conclaved ready" in self.member.output())
        return self.member.client, self.member.http, self.member.peer

    def connect(self, port, name="ann", version=TLS12, ciphers="DEFAULT"):
        context = self.certificates.client_context(name)
        context.minimum_version = context.maximum_version = version
        context.set_ciphers(ciphers)
        return context.wrap_socket(socket.create_connection(("127.0.0.1", port), TIMEOUT), server_hostname="localhost")

    def accepted(self, port, **how):
        """Returns the cipher suite. In TLS 1.2 the handshake ends only after the server has accepted the certificate."""
        with self.connect(port, **how) as connection:
            return connection.cipher()[0]

    def rejected(self, port, alert, **how):
        with self.assertRaisesRegex(ssl.SSLError, alert), self.connect(port, **how) as connection:
            connection.recv(1)

    def only_ann_is_accepted(self, ports, alert):
        for port in ports:
            self.accepted(port, name="ann")
            for version in (TLS12, TLS13):
                self.rejected(port, alert, name="bo", version=version)

    def replace_crl(self, content):
        (self.folder / "new").write_bytes(content)
        (self.folder / "new").replace(self.crl)

    def test_lowest_version_and_a_suite_of_tls13(self):
        for port in self.start("--tls-min-version", "TLS1.3", "--cipher-suites", "TLS_CHACHA20_POLY1305_SHA256"):
            self.assertEqual(self.accepted(port, version=TLS13), "TLS_CHACHA20_POLY1305_SHA256")
            self.rejected(port, "PROTOCOL_VERSION", version=TLS12)

    def test_highest_version_and_suites_of_tls12(self):
        suites = "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_ECDHE_ECDSA_WITH_RC4_128_SHA"
        for port in self.start("--tls-max-version", "TLS1.2", "--cipher-suites", suites):
            self.assertEqual(self.accepted(port), CHACHA)
            self.rejected(port, "HANDSHAKE_FAILURE", ciphers=AES128)
            self.rejected(port, "PROTOCOL_VERSION", version=TLS13)

    def test_only_suites_of_tls13_turn_tls12_off(self):
        for port in self.start("--cipher-suites", "TLS_AES_128_GCM_SHA256"):
            self.assertEqual(self.accepted(port, version=TLS13), "TLS_AES_128_GCM_SHA256")
            self.rejected(port, "PROTOCOL_VERSION", version=TLS12)

    def test_revocation_lists_are_reloaded(self):
        empty = self.certificates.revocation_list()
        self.replace_crl(empty)
        ports = self.start("--client-crl-file", self.crl, "--peer-crl-file", self.crl)
        for port in ports:
            self.accepted(port, name="bo")
        for content in (empty + self.certificates.revocation_list("bo"), self.certificates.revocation_list("bo", form="DER")):
            self.replace_crl(content)
            self.only_ann_is_accepted(ports, "CERTIFICATE_REVOKED")
        self.assertNotIn("not reloaded", self.member.output())
        self.member.await_output("the certificate of CN=bo is revoked")
        self.replace_crl(empty + empty[:100])
        self.only_ann_is_accepted(ports, "CERTIFICATE_REVOKED")
        self.member.await_output("incomplete or damaged")

    def test_a_revocation_closes_open_connections(self):
        self.replace_crl(self.certificates.revocation_list())
        self.start("--client-crl-file", self.crl)
        self.group.tls = self.certificates.client_context("ann")
        wait_for("the member is healthy", lambda: self.member.get("/health")[0] == 200)
        watches, sessions = {}, {}
        for name in ("ann", "bo"):
            login = ["--endpoints", self.member.endpoint, "--cacert", self.certificates.ca, "--cert", self.certificates.certificate(name),
                     "--key", self.certificates.key(name), "--timeout", "30s"]
            watches[name] = self.group.spawn(name, [self.group.program("conclavectl"), *login, "watch", "k", "--rev", "1"])
            sessions[name] = http.client.HTTPSConnection("localhost", self.member.http, timeout=TIMEOUT, context=self.certificates.client_context(name))
            self.addCleanup(sessions[name].close)

        def put(name, value):
            sessions[name].request("POST", "/v3/kv/put", json.dumps({"key": encode("k"), "value": encode(value)}))
            self.assertIn(b"revision", sessions[name].getresponse().read())

        for name in sessions:
            put(name, "before")
            watches[name].await_output("before")
        http2 = self.certificates.client_context("bo")
        http2.set_alpn_protocols(["h2"])
        with http2.wrap_socket(socket.create_connection(("127.0.0.1", self.member.http), TIMEOUT), server_hostname="localhost") as stream:
            stream.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0")
            self.assertTrue(stream.recv(1000))
            self.replace_crl(self.certificates.revocation_list("bo"))
            wait_for("both HTTP connections are refused", lambda: len(re.findall("HTTP client refused.*CN=bo is revoked", self.member.output())) == 2)
        wait_for("the native connection is refused", lambda: re.search("link refused.*CN=bo is revoked", self.member.output()))
        self.assertRaises(OSError, put, "bo", "revoked")
        put("ann", "after")
        watches["ann"].await_output("after")
        self.assertNotIn("after", watches["bo"].output().splitlines())

    def test_common_names_of_clients_and_hosts_of_peers(self):
        self.certificates.issue("ann", "DNS:*.members.example")
        ports = self.start("--client-cert-allowed-cn", "b,ann,boss", "--peer-cert-allowed-hostname", "bo,a.members.example")
        self.only_ann_is_accepted(ports, "BAD_CERTIFICATE")

    def test_hosts_of_clients_and_common_names_of_peers(self):
        self.certificates.issue("ann", "IP:127.0.0.9")
        ports = self.start("--client-cert-allowed-hostname", "127.0.0.9", "--peer-cert-allowed-cn", "ann")
        self.only_ann_is_accepted(ports, "BAD_CERTIFICATE")

    def test_an_allowed_common_name_does_not_admit_a_second_one(self):
        ports = self.start("--client-cert-allowed-cn", "ann", "--peer-cert-allowed-cn", "ann")
        for subject in ("/CN=root/CN=ann", "/CN=ann/CN=root"):
            self.certificates.issue("bo", subject=subject)
            self.only_ann_is_accepted(ports, "BAD_CERTIFICATE")

    def test_the_rules_of_one_side_leave_the_other_alone(self):
        self.replace_crl(self.certificates.revocation_list("ann"))
        *clients, peer = self.start("--client-cert-allowed-cn", "ann", "--peer-crl-file", self.crl)
        self.only_ann_is_accepted(clients, "BAD_CERTIFICATE")
        self.accepted(peer, name="bo")
        self.rejected(peer, "CERTIFICATE_REVOKED", name="ann")

    def test_a_member_does_not_connect_to_a_revoked_member(self):
        self.replace_crl(self.certificates.revocation_list("bo"))
        rules = ["--peer-crl-file", self.crl, "--peer-cert-allowed-cn", "ann,bo", "--tls-min-version", "TLS1.3"]
        ann, bo = self.add("ann", *rules), self.add("bo")
        self.group.flags += ["--members", self.group.member_list()]
        self.group.tls = self.certificates.client_context("ann")
        self.group.launch()
        # A waiting member reports why its own connections fail.
        wait_for("ann rejects bo", lambda: "CN=bo is revoked" in ann.get("/readyz")[1])
        self.replace_crl(self.certificates.revocation_list())
        wait_for("the two form a cluster", lambda: bo.get("/health")[0] == 200)

    def test_rules_that_cannot_be_used_stop_the_start(self):
        self.crl.write_text("no list")
        for flags, error in ((["--client-crl-file", self.crl], "has no revocation list"),
                             (["--peer-crl-file", self.folder / "missing"], "No such file"),
                             (["--cipher-suites", "TLS_RSA_WITH_RC4_128_SHA"], "none of the listed cipher suites")):
            member = self.add("n1", *flags)
            member.launch()
            self.assertEqual(member.process.wait(TIMEOUT), 1)
            self.assertIn(error, member.output())


if __name__ == "__main__":
    main()
