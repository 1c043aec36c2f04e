#!/usr/bin/env python3
"""certificates_test.py BIN_DIR: renewals in a running cluster, who a certificate logs in, and the steps for a lost root password."""
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import time
import urllib.error
import urllib.request

from harness import ETCDCTL, TIMEOUT, Certificates, Cluster, Group, TestCase, encode, http_get, main, require, wait_for

ACCESS_PAGE = pathlib.Path(__file__).resolve().parents[3] / "docs/operate/access.md"
SMALL = ["--preallocate-bytes", "1MiB"]


class Renewal(TestCase):
    def start(self, members):
        self.old, self.new = (Certificates(tempfile.mkdtemp(dir=self.folder), "member") for _ in range(2))
        self.cluster = self.own(Cluster(self.programs, members, SMALL))
        self.cluster.tls = self.old.client_context("member")
        for member in self.cluster.members:
            self.install(member, [self.old], self.old)
            member.flags = [flag.replace(str(self.old.directory), str(self.folder / member.name)) for flag in self.old.member_flags("member")]
        self.cluster.start()
        self.cluster.await_ready()
        return self.cluster.members

    def install(self, member, trusted, issuer):
        """Replaces all files at once, as Kubernetes does."""
        files = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        (files / "ca.pem").write_text("".join(pathlib.Path(authority.ca).read_text() for authority in trusted))
        shutil.copy(issuer.certificate("member"), files)
        shutil.copy(issuer.key("member"), files)
        (self.folder / "link").symlink_to(files)
        (self.folder / "link").replace(self.folder / member.name)

    def reload(self, member, trusted, issuer, outcome="HTTP certificates reloaded"):
        known = len(member.output())
        self.install(member, trusted, issuer)
        member.process.send_signal(signal.SIGHUP)
        wait_for(outcome, lambda: re.search(outcome, member.output()[known:]), details=member.output)

    def assert_serves(self, member, issuer):
        for port in (member.client, member.peer, member.http):
            with issuer.client_context("member").wrap_socket(socket.create_connection(("127.0.0.1", port), TIMEOUT), server_hostname="localhost") as link:
                self.assertEqual(ssl.DER_cert_to_PEM_cert(link.getpeercert(True)), pathlib.Path(issuer.certificate("member")).read_text())

    def set_validity(self, begin, end):
        """Signs the member's certificate again, with dates in seconds from now."""
        directory = self.old.directory
        (directory / "index").write_text("")
        (directory / "conf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\nserial=serial\ndefault_md=sha256\npolicy=names\n"
                                        "copy_extensions=copy\n[names]\ncommonName=supplied\n")
        begin, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + offset)) for offset in (begin, end))
        for words in ("req -new -key member.key -subj /CN=member -addext subjectAltName=IP:127.0.0.1 -out request",
                      "ca -batch -notext -config conf -cert ca.pem -keyfile ca.key -rand_serial -outdir . -in request -out member.pem "
                      f"-startdate {begin} -enddate {end}"):
            subprocess.run(["openssl", *words.split()], cwd=directory, check=True, capture_output=True, timeout=TIMEOUT)

    def test_the_authority_changes_in_three_steps_and_no_step_can_come_early(self):
        n1, n2, n3 = self.start(3)
        n3.stop()  # a member that is down holds nobody up
        both = [self.old, self.new]
        refused = "not reloaded.*cannot connect to n2"
        self.reload(n1, [self.new], self.new, refused)
        self.reload(n1, both, self.old)
        self.reload(n1, both, self.new, refused)
        self.assert_serves(n1, self.old)
        self.reload(n1, both, self.old)
        self.reload(n2, both, self.old)
        self.reload(n1, both, self.new)
        self.reload(n1, [self.new], self.new, refused)
        self.reload(n2, both, self.new)
        for member in (n1, n2):
            self.reload(member, [self.new], self.new)
            self.assert_serves(member, self.new)
        self.install(n3, [self.new], self.new)
        n3.launch()
        self.cluster.ctl(*self.new.client_flags("member"), "put", "a", "1", endpoints=n3.endpoint)

    def test_the_doctor_reports_refused_files_and_a_certificate_that_expires(self):
        member, = self.start(1)
        self.old.issue("operator")

        def doctor():
            return " ".join(self.cluster.ctl(*self.old.client_flags("operator"), "doctor", code=None).stdout.split())

        day = 86400
        self.set_validity(day, 2 * day)
        self.reload(member, [self.old], self.old, "not reloaded.*is not valid before")
        self.assertRegex(doctor(), "n1 has refused its changed TLS files.*is not valid before")
        for begin, end, reports in ((-350 * day, 13 * day, 1), (-350 * day, 15 * day, 0), (-day, day, 0), (-60, 500, 1)):
            self.set_validity(begin, end)
            self.reload(member, [self.old], self.old)
            report = doctor()
            self.assertEqual(report.count("n1 needs a renewal: the certificate of CN=member expires on"), reports, report)
            self.assertNotIn("has refused", report)

    def test_the_doctor_names_a_member_without_the_newest_revocation_list(self):
        n1, _ = self.start(2)
        (self.folder / "crl.pem").write_bytes(self.new.revocation_list("member"))
        n1.stop()
        n1.flags.append(f"--client-crl-file={self.folder}/crl.pem")
        n1.start()
        wait_for("the doctor names n2", lambda: "n2 lacks the newest revocation list" in self.cluster.ctl(*self.old.client_flags("member"), "doctor", code=1).stdout)

    def test_the_health_checks_fail_while_the_certificate_has_expired(self):
        member, = self.start(1)
        unverified = self.old.client_context()
        unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE
        for seconds, status in (20, 503), (86400, 200):
            self.set_validity(-60, seconds)
            self.reload(member, [self.old], self.old)
            wait_for(f"status {status}", lambda status=status: {http_get(member.url + path, unverified)[0] for path in ("/health", "/readyz")} == {status})

    def test_a_member_asks_the_others_with_the_certificate_in_force_and_not_with_refused_files(self):
        n1, _, _ = self.start(3)
        self.reload(n1, [self.new], self.new, "not reloaded")
        report = self.cluster.ctl(*self.old.client_flags("member"), "doctor", endpoints=n1.endpoint, code=None).stdout
        self.assertRegex(report.partition("Problem: ")[2], "^n1 has refused its changed TLS files")
        self.assertNotIn("no response from", report)

    def test_an_abandoned_handshake_is_no_refusal(self):
        member, = self.start(1)
        hello = ssl.MemoryBIO()
        self.assertRaises(ssl.SSLWantReadError, self.old.client_context().wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake)
        with socket.create_connection(("127.0.0.1", member.client), TIMEOUT) as client:
            client.sendall(hello.read())
            self.assertEqual(client.recv(1), b"\x16")
            client.shutdown(socket.SHUT_WR)
            client.makefile("rb").read()
        self.assertEqual(sum(count for name, count in member.metrics().items() if "tls_failed" in name), 0)
        self.assertNotIn("link refused", member.output())


class Logins(TestCase):
    def start(self, members, tls):
        self.certificates = Certificates(self.folder, "member", "root", "ann")
        self.password = self.folder / "password"
        self.password.write_text("secret\n")
        settings = [flag.removeprefix("--").split("=") for flag in self.certificates.member_flags("member") if tls]
        (self.folder / "conclaved.toml").write_text("".join(f'{key} = "{value}"\n' for key, value in settings))
        self.cluster = self.own(Cluster(self.programs, members, [*SMALL, "--config", self.folder / "conclaved.toml", "--root-password-file", self.password]))
        self.trust = ["--cacert", self.certificates.ca] if tls else []
        self.cluster.launch(*self.cluster.members)
        self.as_root("put", "a", "1")

    def as_root(self, *words, **how):
        return self.cluster.ctl("--timeout", f"{TIMEOUT}s", *self.trust, "--user", "root", "--password-file", self.password, *words, **how)

    def certificate_of(self, name):
        return self.certificates.client_flags(name)

    def assert_logs_in(self, name, expected):
        member, shown = self.cluster[0], self.certificate_of(name)
        self.cluster.tls = self.certificates.client_context(name)
        # `clients` is authorized like `doctor` and `recover`.
        served = {words: self.cluster.ctl(*shown, *words.split(), code=None).returncode == 0
                  for words in ("get a", "put a 1", f"--user {name} get a", "user list", "clients")}
        served |= {path: member.get(path)[0] == 200 for path in ("/ui/state", "/ui/clients", "/v2/keys/")}
        served["gRPC"] = subprocess.run(["etcdctl", "--endpoints", member.url, *shown, "put", "a", "1"], env={**os.environ, **ETCDCTL},
                                        capture_output=True, timeout=TIMEOUT, check=False).returncode == 0
        try:
            served["JSON"] = "kvs" in self.cluster.call(member, "/v3/kv/range", {"key": encode("a")})
        except urllib.error.HTTPError:
            served["JSON"] = False
        self.assertEqual(served, dict.fromkeys(served, expected))

    def test_a_certificate_replaces_a_password_only_with_client_cert_auth(self):
        require("etcdctl")
        self.start(1, tls=True)
        self.assert_logs_in("root", False)
        self.assertIn("has a password", self.cluster.ctl(*self.certificate_of("root"), "get", "a", code=1).stderr)
        self.as_root("user", "add", "ann", "--no-password")
        self.as_root("user", "grant", "ann", "root")
        self.assert_logs_in("ann", True)
        command = [self.cluster.program("conclavectl"), "--endpoints", self.cluster.endpoints(), "--timeout", "30s", *self.certificate_of("ann")]
        watch = self.own(Group(self.folder)).spawn("watch", [*command, "watch", "a", "--rev", "1"])
        watch.await_output("PUT")
        self.as_root("user", "password", "ann", "--password-file", self.password)
        self.assertEqual(watch.process.wait(TIMEOUT), 1)
        self.assert_logs_in("ann", False)
        self.cluster[0].stop()
        self.cluster[0].flags = ["--client-cert-auth"]
        self.cluster[0].launch()
        self.assert_logs_in("root", True)

    def served_without_certificate(self, password):
        """Which protocols serve a client that has no certificate, and logs in as root unless `password` is None."""
        member, login, headers = self.cluster[0], [], {}
        if password is not None:
            (self.folder / "given").write_text(password)
            login = ["--user", "root", "--password-file", self.folder / "given"]
            headers = {"Authorization": "Basic " + encode(f"root:{password}")}

        def is_served(path, body=None):
            request = urllib.request.Request(member.url + path, body and json.dumps(body).encode(), headers)
            try:
                with urllib.request.urlopen(request, timeout=TIMEOUT, context=self.certificates.client_context()) as response:
                    return response.status == 200
            except urllib.error.HTTPError as refusal:
                refusal.close()
                return False

        served = {words: self.cluster.ctl(*self.trust, *login, *words.split(), code=None).returncode == 0
                  for words in ("get a", "put a 1", "member list", "clients")}
        served |= {path: is_served(path) for path in ("/ui/state", "/ui/clients", "/v2/keys/", "/v2/members", "/v2/keys/w?wait=true&waitIndex=1")}
        served |= {path: is_served(path, body) for path, body in (("/v3/kv/range", {"key": encode("a")}), ("/recipes/v1/lock/show", {"name": "a"}))}
        command = ["etcdctl", "--endpoints", member.url, *self.trust, *([] if password is None else [f"--user=root:{password}"]), "put", "a", "1"]
        served["gRPC"] = subprocess.run(command, env={**os.environ, **ETCDCTL}, capture_output=True, timeout=TIMEOUT, check=False).returncode == 0
        return served

    def test_a_stranger_gets_nothing_while_access_control_is_off(self):
        require("etcdctl")
        self.start(1, tls=True)
        self.as_root("auth", "disable")
        member = self.cluster[0]
        self.cluster.tls = self.certificates.client_context("ann")
        with urllib.request.urlopen(urllib.request.Request(member.url + "/v2/keys/w", b"value=1", method="PUT"), timeout=TIMEOUT, context=self.cluster.tls):
            pass
        for password, expected in (None, False), ("guess", False), ("secret", True):
            served = self.served_without_certificate(password)
            self.assertEqual(served, dict.fromkeys(served, expected), password)
        self.assertIn("requires a client certificate or a password", self.cluster.ctl(*self.trust, "get", "a", code=1).stderr)
        self.cluster.ctl(*self.trust, "--user", "nobody", "--password-file", self.password, "get", "a", code=1)
        self.cluster.tls = self.certificates.client_context()
        self.assertEqual({member.get(path)[0] for path in ("/livez", "/readyz", "/health", "/metrics", "/version")}, {200})
        self.cluster.ctl(*self.trust, "status")
        self.assert_logs_in("ann", True)
        self.certificates.issue("nameless", subject="/O=shop")
        self.assert_logs_in("nameless", True)
        self.assertEqual(member.get("/v2/keys/w?wait=true&waitIndex=1")[0], 200)
        served = self.served_without_certificate(None)  # a stranger shares nothing with that client
        self.assertEqual(served, dict.fromkeys(served, False))
        self.as_root("user", "remove", "root")  # as in an open cluster that `setup` has adopted
        member.stop()  # it would keep the removed user's token for Basic logins for five seconds
        member.start()
        for password, expected in ("guess", False), ("secret", True):
            served = self.served_without_certificate(password)
            self.assertEqual(served, dict.fromkeys(served, expected), password)
        for words in (["user", "add", "root", "--password-file", self.password], ["user", "grant", "root", "root"], ["auth", "enable"]):
            self.as_root(*words)
        self.assert_logs_in("ann", False)
        self.assert_logs_in("nameless", False)

    def reset_password(self):
        """Runs the manual's commands, and does itself what they ask of systemd."""
        section = ACCESS_PAGE.read_text().split("## A lost root password")[1].split("\n## ")[0]
        prepare, _, change, _ = re.findall(r"```sh\n(.*?)```", section, re.S)
        member = self.cluster[0]

        def run(block):
            ran = subprocess.run(["bash", "-ec", f"address=127.0.0.1 port={member.client} reset={self.folder}/reset\n{block}"], cwd=self.folder, text=True,
                                 env={"PATH": f"{self.cluster.programs}:{os.environ['PATH']}"}, capture_output=True, timeout=2 * TIMEOUT, check=False)
            self.assertEqual(ran.returncode, 0, ran.stderr)

        def restart(environment):
            member.stop()
            self.cluster.environment = environment
            member.launch()

        run(prepare.split("\n", 1)[1])
        restart(dict(line.split("=") for line in (self.folder / "reset/options").read_text().splitlines()))
        run(change)
        restart({})
        self.assertIn("unauthenticated", self.as_root("get", "a", code=1).stderr)
        self.password = self.folder / "new-root.password"
        self.as_root("get", "a", endpoints=member.endpoint)

    def test_a_lost_root_password_is_reset_in_a_cluster_with_tls(self):
        self.start(3, tls=True)
        self.reset_password()

    def test_a_lost_root_password_is_reset_without_tls(self):
        self.start(1, tls=False)
        self.reset_password()


if __name__ == "__main__":
    main()
