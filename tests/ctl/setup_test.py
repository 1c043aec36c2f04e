#!/usr/bin/env python3
"""setup_test.py BIN_DIR: the files of `conclavectl setup`. tests/project/docs/fleet.py runs a cluster on them."""
import contextlib
import re
import shutil
import socketserver
import ssl
import subprocess
import tomllib
from concurrent.futures import ThreadPoolExecutor

from harness import TIMEOUT, MemberGroup, TestCase, main

CREATE = ("create", "c", "n1=127.0.0.1", "n2=LocalHost", "n3=[0::1]", "--backup-to", '/mnt/a "b"')
TLS = "etc/conclave/tls/conclaved"


class Setup(TestCase):
    def setUp(self):
        super().setUp()
        self.setup(*CREATE)

    def call(self, *words, code=0):
        done = subprocess.run(words, cwd=self.folder, env={}, umask=0, capture_output=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, code, done)
        return (done.stdout + done.stderr).decode(errors="replace")

    def setup(self, *words, code=0):
        return self.call(self.programs / "conclavectl", "--timeout=50ms", "setup", *words, code=code)  # no cluster runs

    def revoke(self, name):
        return self.setup("revoke", "c", name, code=1)  # the files are written, but the cluster lacks the revocation

    def install(self, *flags):
        return self.setup("install", "c/machines/n1", "--root", "m", *flags)

    def files(self, pattern="**/*"):
        return {path: path.is_file() and path.read_bytes() for path in self.folder.glob(pattern)}

    def refuses(self, cause, *words, code=2):
        before = self.files()
        self.assertIn(cause, self.setup(*words, code=code))
        self.assertEqual(self.files(), before)

    def verify(self, bundle, *flags, code=0):
        return self.call("openssl", "verify", "-x509_strict", "-CAfile", "c/ca.pem", "-crl_check", "-CRLfile", f"c/machines/n1/{TLS}/crl.pem",
                         *flags, f"{bundle}/{TLS}/member.pem", code=code)

    def settings(self, root):
        return tomllib.loads((self.folder / root / "etc/conclave/conclaved.toml").read_text())

    def test_certificates_and_settings_fit_addresses_and_host_names(self):
        self.verify("c/machines/n1", "-verify_ip", "127.0.0.1", "-purpose", "sslserver")
        self.verify("c/machines/n2", "-verify_hostname", "localhost", "-purpose", "sslclient")
        self.verify("c/machines/n3", "-verify_ip", "::1")
        settings = self.settings("c/machines/n2")
        self.assertEqual([settings[name] for name in ("members", "listen-client", "advertise-client", "backup-to")],
                         ["n1=127.0.0.1:7401,n2=localhost:7401,n3=[::1]:7401", "0.0.0.0:7400", "localhost:7400", CREATE[-1]])

    def test_a_member_can_have_further_names(self):
        self.setup("add", "c", "n1", "n2", "--run", "member", "--alias", "All.Example.test,n2=192.0.2.7")
        self.setup("renew", "c")
        for machine, by_name, by_address in ("n1", 0, 2), ("n2", 0, 0), ("n3", 2, 2):
            self.verify(f"c/machines/{machine}", "-verify_hostname", "all.example.test", code=by_name)
            self.verify(f"c/machines/{machine}", "-verify_ip", "192.0.2.7", code=by_address)
        for cause, alias in ("none of the machines", "n3=a"), ("invalid", "a:7400"), ("invalid", "a b"):
            self.refuses(cause, "add", "c", "n1", "--run", "member", "--alias", alias)

    def test_a_new_or_returning_member_has_the_names_of_the_cluster_and_its_own(self):
        self.setup("add", "c", "n1", "n2", "n3", "--alias", "all.example.test,n2=own.example.test")
        self.revoke("n2")
        self.refuses("has no address", "add", "c", "n2")
        self.refuses("pass --run", "add", "c", "n4=127.0.0.4")
        self.setup("add", "c", "n2=127.0.0.2", "n4=127.0.0.4", "--run", "member")
        for machine, name, code in ("n2", "all", 0), ("n2", "own", 0), ("n4", "all", 0), ("n4", "own", 2):
            self.verify(f"c/machines/{machine}", "-verify_hostname", f"{name}.example.test", code=code)

    def test_a_data_volume_of_its_own_is_used(self):
        for root, own in ("m", "/var/lib/conclave/data"), ("ssd", "/srv/ssd/data"):
            (self.folder / f"{root}{own}/lost+found").mkdir(parents=True)
            (self.folder / root / "etc/conclave").mkdir(parents=True)
            (self.folder / root / "etc/conclave/conclaved.toml").write_text(f'name = "default"\ndata-dir = \'{own}\'\n')
            for flags in (), ("--replace",):
                self.setup("install", "c/machines/n1", "--root", root, *flags)
                self.assertEqual(self.settings(root), {**self.settings("c/machines/n1"), "data-dir": own})

    def test_no_bundle_shortens_the_revocation_list(self):
        shutil.copytree(self.folder / "c", self.folder / "copy")
        self.assertIn("the cluster was not reached", self.revoke("n3"))
        self.install()
        installed = self.folder / "m" / TLS / "crl.pem"
        self.assertRegex(self.call("openssl", "crl", "-in", installed, "-text"), r"(?s)Version 2.*Serial Number")
        revocations = installed.read_text()
        for _ in range(3):
            self.assertIn("They stay in force", self.setup("install", "copy/machines/n1", "--root", "m", "--replace"))
            self.assertIn(revocations, installed.read_text())
            self.setup("renew", "copy")

    def test_a_bundle_alone_refuses_a_revoked_key_with_any_certificate(self):
        """As after a restore from a snapshot file that is older than the revocation."""
        shutil.copytree(self.folder / "c", self.folder / "copy")
        self.revoke("n3")
        self.setup("renew", "copy")
        own = self.folder / "c/machines/n1" / TLS
        group = self.own(MemberGroup(self.programs))
        group.tls = ssl.create_default_context(cafile=own / "ca.pem")
        member = group.add("n1", f"--cert-file={own}/member.pem", f"--key-file={own}/member.key", f"--trusted-ca-file={own}/ca.pem",
                           f"--client-crl-file={own}/crl.pem")
        member.start()
        for machine, code, text in ("n2", 0, "OK"), ("n3", 1, "revoked"):
            login = f"copy/machines/{machine}/{TLS}/member"
            self.assertIn(text, self.call(self.programs / "conclavectl", "--endpoints", member.endpoint, "--cacert=c/ca.pem", f"--cert={login}.pem",
                                          f"--key={login}.key", "put", "k", "v", code=code))

    def test_a_daemon_may_read_runs_but_start_none_also_in_an_older_cluster(self):
        own = self.folder / "c/machines/n1" / TLS
        group = self.own(MemberGroup(self.programs))
        group.tls = ssl.create_default_context(cafile=own / "ca.pem")
        member = group.add("n1", f"--cert-file={own}/member.pem", f"--key-file={own}/member.key", f"--trusted-ca-file={own}/ca.pem",
                           f"--root-password-file={own}/root.password")
        member.start()

        def as_root(*words):
            file = self.folder / "c/connection.toml"  # `setup` writes the usual port into it
            file.write_text(re.sub(r"(?m)^endpoints = .*$", f'endpoints = "{member.endpoint}"', file.read_text()))
            return self.call(self.programs / "conclavectl", "--connection", file, *words)

        def as_daemon(*words, code=0):
            return self.call(self.programs / "conclavectl", "--endpoints", member.endpoint, "--connection",
                             "c/machines/n1/etc/conclave/tls/locksmithd/connection.toml", *words, code=code)

        def check_rights():
            as_daemon("get", "--prefix", "/conclave/action/")
            self.assertIn("permission denied", as_daemon("put", "/conclave/action/default", "{}", code=1))

        as_root("setup", "add", "c", "n1", "--run", "locksmith")
        check_rights()
        as_root("role", "revoke", "locksmith", "--prefix", "/conclave/action/")
        self.assertIn("permission denied", as_daemon("get", "--prefix", "/conclave/action/", code=1))
        self.assertIn("may now read /conclave/action/", as_root("setup", "renew", "c"))
        check_rights()
        self.assertNotIn("/conclave/action/", as_root("setup", "renew", "c"))

        as_root("role", "revoke", "locksmith", "--prefix", "/conclave/action/")
        as_root("role", "grant", "locksmith", "read", "--prefix", "own/")
        as_root("setup", "renew", "c")
        self.assertIn("permission denied", as_daemon("get", "--prefix", "/conclave/action/", code=1))

    def test_the_inventory_forgets_replaced_certificates_that_have_expired(self):
        file = self.folder / "c/cluster.json"
        for _ in range(4):
            file.write_text(re.sub(r'"expires_at": \d+', '"expires_at": 1', file.read_text()))
            self.setup("renew", "c")
        self.assertEqual(file.read_text().count("expires_at"), 2 * 3)

    def test_an_adoption_that_finds_no_data_says_so(self):
        self.assertIn("starts empty", self.install("--replace"))

    def test_a_missing_connection_file_in_the_environment_does_not_matter(self):
        self.call("env", "CONCLAVE_CONNECTION=new/connection.toml", self.programs / "conclavectl", "setup", "create", "new", *CREATE[2:])

    def test_secrets_are_private_and_no_bundle_has_the_key_of_the_ca(self):
        self.assertEqual({path.stat().st_mode & 0o77 for path in self.files()}, {0})
        key = (self.folder / "c/ca/1.key").read_bytes()
        self.assertEqual([path.name for path, content in self.files().items() if content and key in content], ["1.key"])
        self.install()
        public = {path.name for path in self.files("m/**/*") if path.stat().st_mode & 0o7}
        self.assertEqual(public, {"etc", "default", "conclave", "conclaved.toml", "connection.toml"})

    def test_bad_input_writes_nothing(self):
        for cause, *machines in (("invalid name", "../x=a"), ("invalid name", "..=a"), ("invalid name", "=a"), ("no address", "n1"),
                                 ("named twice", "n1=a", "n1=b"), ("same address", "n1=::1", "n2=0::1"), ("1 to 9", *(f"n{n}=h{n}" for n in range(10))),
                                 *(("invalid address", "n1=" + host) for host in ("10.0.0.256", "10.0.1", "0.0.0.0", "a:7401", "a..b", "a\nb", "*.a"))):
            self.refuses(cause, "create", "new", *machines, "--backup-to", "/mnt/b")
        for place in ("backup", "s3://", "/mnt/a\nb", b"/mnt/\xff"):
            self.refuses("location", "create", "new", "n1=a", "--backup-to", place)
        self.refuses("not empty", "create", ".", *CREATE[2:])
        self.refuses("other members", *CREATE[:3], "n2=127.0.0.2", *CREATE[-2:])
        self.refuses("name the directory first", "create", *CREATE[2:])
        self.refuses("loopback", "add", "c", "n4=other", "--run", "member")
        self.refuses("no cluster.json", "renew", "new")
        self.refuses("already has the address", "add", "c", "n1=other", "--run", "member")
        self.refuses("unknown program", "add", "c", "n1", "--run", "cron")
        self.refuses("no machine or user", "revoke", "c", "n4")
        self.refuses("next step is trust", "new-ca", "c", "retire")
        for cause, user in (("reserved", "root"), ("reserved", "scheduler"), ("cannot both", "n1"), ("invalid name", "conclave member")):
            self.refuses(cause, "user", "c", user)

    def test_a_repeated_command_changes_nothing(self):
        for words in (("add", "c", "n4=127.0.0.4", "--run", "member"), ("revoke", "c", "n4"), ("new-ca", "c", "trust"), CREATE,
                      ("install", "c/machines/n1", "--root", "m")):
            code = int(words[0] == "revoke")
            self.setup(*words, code=code)
            before = self.files()
            self.setup(*words, code=code)
            self.assertEqual(self.files(), before, words)

    def test_parallel_commands_lose_no_change(self):
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda n: self.setup("add", "c", f"n{n}=127.0.0.{n}", "--run", "member"), range(4, 8)))
        self.assertEqual(self.settings("c/machines/n1")["members"].count("="), 7)

    def test_a_renewal_changes_no_secret(self):
        before = self.files()
        self.setup("renew", "c", "--days", "730")
        self.assertEqual({path.name for path, content in self.files().items() if before[path] != content},
                         {"member.pem", "crl.pem", "bundle.json", "cluster.json"})
        self.call("openssl", "x509", "-in", f"c/machines/n1/{TLS}/member.pem", "-checkend", str(729 * 86400))

    def test_a_missing_secret_is_not_made_again(self):
        for secret in ("backup.key", "root.password", "ca/1.key"):
            (self.folder / "c" / secret).rename(self.folder / "aside")
            self.refuses(secret, "renew", "c", *CREATE[-2:], code=1)
            (self.folder / "aside").rename(self.folder / "c" / secret)

    def test_a_ca_whose_key_is_lost_can_be_replaced(self):
        shutil.copytree(self.folder / "c/machines/n2", self.folder / "old")
        (self.folder / "c/ca/1.key").unlink()
        for step in ("trust", "sign", "retire"):
            self.setup("new-ca", "c", step, "--force")
            self.verify("c/machines/n2")
        self.assertIn("unable to get local issuer", self.verify("old", code=2))

    def test_deleted_bundles_come_back_with_new_keys(self):
        self.install()
        old = self.files("c/**/member.key")
        shutil.rmtree(self.folder / "c/machines")
        self.setup("renew", "c")
        self.assertEqual([path for path, key in old.items() if path.read_bytes() == key], [])
        self.install()
        self.verify("m")

    def test_a_revocation_covers_earlier_certificates_and_the_key_is_not_used_again(self):
        shutil.copytree(self.folder / "c/machines/n2", self.folder / "old")
        self.setup("renew", "c")
        self.revoke("n2")
        self.setup("add", "c", "n2=localhost", "--run", "member")
        for bundle in ("old", "c/revoked/n2.1"):
            self.assertIn("certificate revoked", self.verify(bundle, code=2))
        self.verify("c/machines/n2")
        self.assertNotIn((self.folder / "old" / TLS / "member.key").read_bytes(), self.files("c/machines/**/*").values())

    def test_an_installation_keeps_the_machines_own_settings(self):
        self.install()
        file = self.folder / "m/etc/conclave/conclaved.toml"
        file.write_text('zone = "a"\nmembers = [\n  "n1=[::1]:1",\n]\nbackup-to = "/mnt/restored"')
        self.revoke("n3")
        self.assertIn("keeps its own backup-to", self.install())
        self.assertEqual(self.settings("m"), {**self.settings("c/machines/n1"), "zone": "a", "backup-to": "/mnt/restored"})

    def test_a_machine_can_get_a_new_address(self):
        self.install()
        file = self.folder / "c/cluster.json"
        file.write_text(file.read_text().replace("127.0.0.1", "127.0.0.9"))
        self.setup("renew", "c")
        self.install("--replace")
        self.verify("m", "-verify_ip", "127.0.0.9")
        self.assertNotIn("127.0.0.1", str(self.settings("m")))

    def test_risky_choices_get_warnings(self):
        self.assertRegex(self.setup("create", "two", *CREATE[2:4], "--backup-to", "/data"), "Warning: .*three members.*\nWarning: .*ReadWritePaths")

    def test_a_secret_on_a_machine_is_replaced_only_on_request_and_is_kept(self):
        self.install()
        old = (self.folder / "c/backup.key").rename(self.folder / "old.key").read_text()
        self.setup("renew", "c", "--backup-to", "/mnt/new")
        self.refuses("backup.key differs", "install", "c/machines/n1", "--root", "m")
        self.install("--replace")
        self.assertEqual((self.folder / "m/etc/conclave/replaced/backup.key.1").read_text(), old)
        self.assertEqual((self.folder / "m/etc/conclave/backup.key").read_text(), (self.folder / "c/backup.key").read_text())
        self.assertEqual(self.settings("m")["backup-to"], "/mnt/new")

    def test_only_a_refused_certificate_ends_a_command_that_works_offline(self):
        self.setup("create", "other", *CREATE[2:])
        foreign = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        foreign.load_cert_chain(*(self.folder / "other/machines/n1" / TLS / name for name in ("member.pem", "member.key")))
        peers = [(0, "was not reached", lambda peer: None), (0, "was not reached", lambda peer: peer.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")),
                 (1, "ca.pem accepts", lambda peer: foreign.wrap_socket(peer, server_side=True))]
        for code, said, respond in peers:
            class Handler(socketserver.BaseRequestHandler):
                def handle(self, respond=respond):
                    with contextlib.suppress(OSError):
                        respond(self.request)

            with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server, ThreadPoolExecutor() as pool:
                pool.submit(server.serve_forever, 0.01)
                try:
                    endpoint = f"127.0.0.1:{server.server_address[1]}"
                    self.assertIn(said, self.call(self.programs / "conclavectl", "--timeout=2s", "--endpoints", endpoint, "setup", "renew", "c", code=code))
                finally:
                    server.shutdown()

    def test_a_wrong_bundle_is_refused(self):
        for copy in ("old", "cut", "outer", "outer/n1"):
            shutil.copytree(self.folder / "c/machines/n1", self.folder / copy)
        (self.folder / "cut" / TLS / "member.pem").write_text("")
        self.revoke("n3")
        self.setup("create", "other", *CREATE[2:])
        self.install()
        for cause, bundle in (("newer bundle", "old"), ("is n1, not n2", "c/machines/n2"), ("another setup directory", "other/machines/n1"),
                              ("incomplete", "cut"), ("inside it", "outer"), ("not a bundle", "c")):
            self.refuses(cause, "install", bundle, "--root", "m")
        (self.folder / "used/var/lib/conclave/data/log").mkdir(parents=True)
        self.refuses("set up in another way", "install", "c/machines/n1", "--root", "used")


if __name__ == "__main__":
    main()
