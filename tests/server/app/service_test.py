#!/usr/bin/env python3
"""service_test.py BIN_DIR: what the member reports to systemd, and the unit's reload with a stand-in for systemctl.

./dev test-machines runs the same under a live systemd.
"""
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import threading

from harness import TIMEOUT, Certificates, MemberGroup, TestCase, free_ports, main, wait_for

HOOK = pathlib.Path(__file__).resolve().parents[3] / "deploy/systemd/reload-hook.sh"
SYSTEMCTL = '#!/bin/sh\ncd "${0%/*}" && case $1 in cat) cat unit ;; show) cat status ;; esac\n'


class ServiceTest(TestCase):
    def setUp(self):
        super().setUp()
        self.ready = threading.Event()
        self.systemd = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.systemd.bind(str(self.folder / "notify"))
        self.set_status("")
        listener = threading.Thread(target=self.listen)
        listener.start()
        self.addCleanup(listener.join)
        self.addCleanup(self.systemd.shutdown, socket.SHUT_RD)
        self.group = self.own(MemberGroup(self.programs, ["--preallocate-bytes", "1MiB"], environment={"NOTIFY_SOCKET": str(self.folder / "notify")}))

    def listen(self):
        while message := self.systemd.recv(4096).decode():
            assignments = dict(line.split("=", 1) for line in message.splitlines())
            if "STATUS" in assignments:
                self.set_status(assignments["STATUS"])
            if "READY" in assignments:
                self.ready.set()

    def set_status(self, text):
        (self.folder / "new-status").write_text(text)
        (self.folder / "new-status").replace(self.folder / "status")

    def status(self):
        return (self.folder / "status").read_text()

    def start(self, *flags):
        self.member = self.group.add("n1", *flags)
        self.member.launch()
        wait_for("the member reports that it is ready", lambda: self.member.check_runs() and self.ready.is_set())


class Start(ServiceTest):
    def test_the_first_of_three_members_is_ready_while_it_waits(self):
        member = self.group.add("n1")
        others = free_ports(2)
        member.flags = ["--members", f"n1=127.0.0.1:{member.peer},n2=127.0.0.1:{others[0]},n3=127.0.0.1:{others[1]}"]
        member.launch()
        self.assertTrue(self.ready.wait(TIMEOUT))
        self.assertRegex(self.status(), "^waiting to start: .*n2")

    def test_a_slow_start_is_ready_before_it_serves(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.start("--join", f"127.0.0.1:{silent.getsockname()[1]}")
        self.assertEqual(self.status(), "starting")

    def test_unusable_settings_fail_before_any_wait(self):
        taken = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        missing = self.folder / "missing/file"
        for number, (flags, error) in enumerate(((["--backup-to", self.folder / "backup", "--backup-key-file", missing], str(missing)),
                                                 (["--audit-log", missing], str(missing)),
                                                 (["--peer-cert-file", missing, "--peer-key-file", missing, "--peer-trusted-ca-file", missing], str(missing)),
                                                 ([], "cannot listen"))):
            member = self.group.add(f"n{number}", "--join", f"127.0.0.1:{taken.getsockname()[1]}", *flags)
            member.http = member.http if flags else taken.getsockname()[1]
            member.launch()
            self.assertEqual(member.process.wait(TIMEOUT), 1)
            self.assertIn(error, member.output())
        self.assertFalse(self.ready.is_set())


class Reload(ServiceTest):
    def setUp(self):
        super().setUp()
        self.certificates = Certificates(self.folder, "n1", "ann", "bo")
        self.keys, self.credentials = self.folder / "keys", self.folder / "credentials"
        self.keys.mkdir()
        self.credentials.mkdir()
        (self.folder / "crl.pem").write_bytes(self.certificates.revocation_list())
        files = {"cert-file": "n1.pem", "key-file": "n1.key", "trusted-ca-file": "ca.pem", "client-crl-file": "crl.pem"}
        for name in files.values():
            shutil.copy(self.folder / name, self.keys)
            shutil.copy(self.folder / name, self.credentials / f"tls_{name}")
        self.config = self.folder / "conclaved.toml"
        self.config.write_text("".join(f'{key} = "{self.credentials}/tls_{name}"\n' for key, name in files.items()))
        self.unit = self.folder / "unit"
        self.unit.write_text(f"[Service]\nLoadCredential=tls:{self.keys}\nSetCredential=tls:none\n")
        (self.folder / "systemctl").write_text(SYSTEMCTL)
        (self.folder / "systemctl").chmod(0o755)
        self.group.environment["CREDENTIALS_DIRECTORY"] = str(self.credentials)
        self.start("--config", self.config)

    def reload(self, error=""):
        environment = {"PATH": f"{self.folder}:{os.environ['PATH']}", "MAINPID": str(self.member.pid)}  # as under systemd 257
        ran = subprocess.run([HOOK, "conclaved.service"], env=environment, capture_output=True, text=True, timeout=2 * TIMEOUT, check=False)
        self.assertEqual(ran.returncode, 1 if error else 0, ran.stderr)
        self.assertIn(error, ran.stderr)

    def served(self, name="ann"):
        """The member's certificate. In TLS 1.2 the handshake ends only after the member has accepted the client's."""
        context = self.certificates.client_context(name)
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        with context.wrap_socket(socket.create_connection(("127.0.0.1", self.member.client), TIMEOUT), server_hostname="localhost") as connection:
            return ssl.DER_cert_to_PEM_cert(connection.getpeercert(True))

    def renew(self, *names):
        self.certificates.issue("n1")
        for name in names:
            shutil.copy(self.folder / name, self.keys)

    def test_nothing_new_is_reported_as_unchanged(self):
        self.reload()
        self.reload()
        self.assertEqual(self.status(), "running; reload 2 succeeded: certificates unchanged")
        self.assertIn("certificates unchanged", self.member.output())
        self.assertNotIn("certificates reloaded", self.member.output())

    def test_a_new_certificate_and_revocation_list_are_in_force(self):
        self.renew("n1.pem", "n1.key")
        (self.keys / "crl.pem").write_bytes(self.certificates.revocation_list("bo"))
        self.reload()
        self.assertEqual(self.served(), (self.keys / "n1.pem").read_text())
        self.assertRaisesRegex(ssl.SSLError, "REVOKED", self.served, "bo")

    def test_files_that_cannot_be_used_fail_every_reload(self):
        before = self.served()
        self.renew("n1.pem")
        for _ in range(2):
            self.reload("the key does not match the certificate")
        self.assertEqual(self.served(), before)
        shutil.copy(self.folder / "n1.key", self.keys)
        self.reload()
        (self.keys / "crl.pem").unlink()
        self.reload("tls_crl.pem: No such file")

    def test_a_revocation_is_in_force_although_the_new_certificate_is_refused(self):
        before = self.served("bo")
        self.certificates.issue("n1", "DNS:elsewhere.test")
        for name in ("n1.pem", "n1.key"):
            shutil.copy(self.folder / name, self.keys)
        (self.keys / "crl.pem").write_bytes(self.certificates.revocation_list("bo"))
        self.reload("is not valid for 127.0.0.1")
        self.assertEqual(self.served(), before)
        self.assertRaisesRegex(ssl.SSLError, "REVOKED", self.served, "bo")

    def test_a_member_that_was_started_without_its_credentials_fails(self):
        self.member.stop()
        del self.group.environment["CREDENTIALS_DIRECTORY"]
        self.ready.clear()
        self.member.launch()
        self.assertTrue(self.ready.wait(TIMEOUT))
        self.reload("started without credentials")

    def test_the_files_of_a_drop_in_are_reloaded(self):
        shared = (self.keys / "crl.pem").replace(self.folder / "shared.pem")
        self.unit.write_text(self.unit.read_text() + f"LoadCredential=tls_crl.pem:{shared}\nSetCredential=tls_crl.pem:none\n")
        shared.write_bytes(self.certificates.revocation_list("bo"))
        self.reload()
        self.assertRaisesRegex(ssl.SSLError, "REVOKED", self.served, "bo")
        shutil.copy(self.folder / "crl.pem", self.keys)
        self.reload("both are the credential tls_crl.pem")

    def test_a_credential_that_cannot_be_read_again_fails(self):
        self.unit.write_text(self.unit.read_text() + "LoadCredentialEncrypted=key:/etc/key.cred\n")
        self.reload("restart the member")

    def test_settings_that_are_not_in_force_fail(self):
        before = self.config.read_text()
        self.config.write_text(before + "client-cert-auth = true\n")
        self.reload("the TLS settings have changed")
        self.config.write_text(before + 'bakup-to = "/mnt/x"\n')
        self.reload("bakup-to")

    def test_a_member_that_is_still_starting_cannot_reload(self):
        self.member.pause()
        self.set_status("starting: loading the data")
        self.reload("cannot reload yet")


if __name__ == "__main__":
    main()
