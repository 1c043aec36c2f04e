#!/usr/bin/env python3
"""Builds the archive, checks its contents, and runs it in an empty root and among the libraries of Debian 12 and 13.

    archive.py BIN_DIR [TEST...]

It first downloads a few packages of both releases into the user's cache, and then moves into a network namespace.
"""
import http.server
import os
import pathlib
import re
import shutil
import socket
import socketserver
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import unittest

from harness import TIMEOUT, Certificates, Group, TestCase, cannot_run, free_ports, main, require, wait_for
from harness.cache import CACHE, locked

TOOLS = pathlib.Path(__file__).resolve().parents[3] / "deploy/archive"
ISOLATED = ["unshare", "--user", "--map-root-user", "--net", "--mount"]
PACKAGES = ("dash", "libc-bin", "libnss-myhostname", "libnss-systemd", "openssl")
DEBIAN = {release: CACHE / "+".join((release, *PACKAGES)) for release in ("bookworm", "trixie")}
PROGRAMS = ["conclave-discovery", "conclave-restore", "conclave-scheduler", "conclavectl", "conclaved", "locksmith-fleetlock", "locksmithctl", "locksmithd"]
USER_ID = 61234
# ROOT ARCHIVE USR COMMAND...
ENTER = f"""mount --rbind /proc "$1/proc" && mount --rbind /dev "$1/dev" && mount --bind "$2" "$1/opt" && mount --bind "$3" "$1/usr" &&
root=$1 && shift 3 && exec unshare --map-user {USER_ID} --map-group {USER_ID} --root "$root" "$@" """
LEGACY_PROVIDER_ONLY = "openssl_conf = init\n[init]\nproviders = providers\n[providers]\nlegacy = legacy\n[legacy]\nactivate = 1\n"
NO_AUTHORITIES = "found no CA certificates"


class NameServer(socketserver.BaseRequestHandler):
    """Knows only member.test, which is 127.0.0.1."""

    def handle(self):
        query, channel = self.request
        question = query[12:query.index(b"\0", 12) + 5]
        known = question.startswith(b"\6member\4test\0")
        answer = struct.pack("!HHHIH4B", 0xC00C, 1, 1, 0, 4, 127, 0, 0, 1) if known and question.endswith(b"\0\1\0\1") else b""
        channel.sendto(query[:2] + struct.pack("!5H", 0x8180 if known else 0x8183, 1, bool(answer), 0, 0) + question + answer, self.client_address)


class ClosedBucket(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = b"<Error><Code>AccessDenied</Code></Error>"
        self.wfile.write(b"HTTP/1.0 403 Forbidden\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


def serve(server):
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_address[1]


class Unpacked(TestCase):
    """setUpModule gives it `archive`, `top` (the unpacked folder), `certificates` and `bucket_port`."""


def setUpModule():
    scratch = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="conclave-archive-")))
    Unpacked.archive = pathlib.Path(subprocess.check_output([TOOLS / "build_archive.py", TestCase.programs.parent, scratch], text=True).strip())
    warnings = subprocess.check_output(["tar", "-xf", Unpacked.archive], cwd=scratch, stderr=subprocess.STDOUT)
    assert not warnings, warnings
    Unpacked.top = scratch / Unpacked.archive.name.removesuffix(".tar.gz")
    Unpacked.certificates = Certificates(scratch)
    Unpacked.certificates.issue("server", "DNS:member.test,DNS:localhost")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    serve(socketserver.UDPServer(("127.0.0.1", 53), NameServer))
    bucket = socketserver.TCPServer(("127.0.0.1", 0), ClosedBucket)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(scratch / "server.pem", scratch / "server.key")
    bucket.socket = context.wrap_socket(bucket.socket, server_side=True)
    Unpacked.bucket_port = serve(bucket)


class Contents(Unpacked):
    def test_the_checksums_cover_every_file(self):
        self.assertRegex(self.archive.name, r"^conclave-\d+\.\d+\.\d+-linux-(amd64|arm64)\.tar\.gz$")
        subprocess.run(["sha256sum", "--quiet", "--check", f"{self.archive}.sha256"], cwd=self.archive.parent, check=True)
        subprocess.run(["sha256sum", "--quiet", "--check", "SHA256SUMS"], cwd=self.top, check=True)
        listed = {self.top / line.partition("  ")[2] for line in (self.top / "SHA256SUMS").read_text().splitlines()}
        self.assertEqual({path for path in self.top.rglob("*") if path.is_file()} - listed, {self.top / "SHA256SUMS"})

    def test_it_has_the_files_of_the_packages(self):
        self.assertEqual(sorted(os.listdir(self.top / "bin")), PROGRAMS)
        for pattern in ("lib/systemd/system/locksmithd.service", "etc/conclave/conclaved.toml", "share/bash-completion/completions/conclavectl",
                        "share/zsh/*/_conclavectl", "share/**/conclave.rules.yml", "share/man/man1/conclavectl.1"):
            self.assertTrue(list(self.top.glob(pattern)), pattern)
        for script in ("lib/locksmith/steps.d/10-scheduler", "share/conclave/actions/restart"):
            self.assertTrue(os.access(self.top / script, os.X_OK), script)

    def test_each_library_has_its_version_and_licence(self):
        documents = self.top / "share/doc/conclave"
        versions = dict(line.split() for line in (documents / "libraries.txt").read_text().splitlines()[1:])
        self.assertLessEqual({"asio", "curl", "glibc", "jemalloc", "openssl", "systemd", "wiredtiger"}, set(versions))
        self.assertEqual(set(os.listdir(documents / "licences")), {*versions, "common-licenses"})
        self.assertTrue(f"OpenSSL {versions['openssl'].partition('-')[0]} ".encode() in (self.top / "bin/conclaved").read_bytes())

    def test_the_server_allocates_with_jemalloc_and_its_own_settings(self):
        done = subprocess.run([self.top / "bin/conclaved", "--version"], env={"MALLOC_CONF": "stats_print:true"}, capture_output=True, text=True)
        self.assertIn("opt.narenas: 2\n", done.stderr)

    def test_no_program_calls_what_needs_a_module_of_the_machine(self):
        """Except for the calls that deploy/archive/runtime/names.cpp replaces. The dynamic programs show what conclave itself calls."""
        imported = subprocess.check_output(["nm", "--dynamic", "--undefined-only", *PROGRAMS], cwd=self.programs, text=True)
        calls = re.findall(r" (dlopen|iconv_open|initgroups|getgrouplist|gethostby\w+|get(?:pw|gr|sp)(?:nam|uid|gid|ent)\w*)@", imported)
        self.assertEqual(set(calls), {"getgrnam", "getpwuid", "getpwuid_r"})


class InRoot:
    """Cases for any root. The archive is in /opt there, and its programs run as a user that /etc/passwd does not have."""

    def setUp(self):
        super().setUp()
        self.root = self.folder / "root"
        for name in ("dev", "opt", "proc", "usr", "run/systemd/journal"):
            (self.root / name).mkdir(parents=True)
        self.usr = self.root / "usr"
        self.variables = []
        self.processes = self.own(Group(self.folder))
        self.port, self.peer_port = free_ports(2)

    def write(self, path, content):
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content if isinstance(content, bytes) else content.encode())
        return file

    def trust(self, path="etc/ssl/certs/ca-certificates.crt"):
        return self.write(path, pathlib.Path(self.certificates.ca).read_bytes())

    def command(self, program, *words):
        return ["env", "-i", "LANG=C.UTF-8", f"CONCLAVE_ENDPOINTS=https://member.test:{self.port}", f"CONCLAVE_TIMEOUT={TIMEOUT:g}s", *self.variables,
                "unshare", "--mount", "sh", "-c", ENTER, "sh", self.root, self.top, self.usr, f"/opt/bin/{program}", *words]

    def call(self, *words, succeeds=True):
        done = subprocess.run(self.command(*words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=3 * TIMEOUT)
        self.assertTrue(done.returncode == 0 if succeeds else done.returncode > 0, done)
        return done.stdout

    def listen(self, path):
        channel = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        channel.bind(str(self.root / path))
        channel.settimeout(TIMEOUT)
        return channel

    def start_member(self, *flags):
        for file in (self.certificates.certificate("server"), self.certificates.key("server")):
            shutil.copy(file, self.root)
        command = self.command("conclaved", "--data-dir=/data", "--preallocate-bytes=1MiB", f"--listen-client=127.0.0.1:{self.port}",
                               f"--advertise-client=member.test:{self.port}", f"--listen-peer=127.0.0.1:{self.peer_port}",
                               "--cert-file=/server.pem", "--key-file=/server.key", *flags)
        with self.listen("run/notify") as manager:
            member = self.processes.spawn("member", [*command[:2], "NOTIFY_SOCKET=/run/notify", *command[2:]])
            wait_for("the member tells systemd that it is ready", lambda: b"READY=1" in manager.recv(4096))
        return member

    def read_bucket(self):
        self.variables += ["AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_REGION=test", "AWS_EC2_METADATA_DISABLED=true"]
        return self.call("conclave-restore", "--from=s3://bucket/backup", f"--backup-endpoint=https://member.test:{self.bucket_port}", succeeds=False)

    def start_scheduler(self):
        self.trust()
        self.start_member()
        self.processes.spawn("scheduler", self.command("conclave-scheduler", "scheduler"))
        self.processes.spawn("agent", self.command("conclave-scheduler", "agent", "--agent=m1", "--state=/agent"))

    def run_job(self, *command):
        self.call("conclave-scheduler", "submit", "--wait", "--id=job", "--", *command)
        return self.call("conclave-scheduler", "logs", "job")

    def test_every_program_starts(self):
        for program in PROGRAMS:
            self.assertRegex(self.call(program, "--version"), r"\A.*\d+\.\d+\.\d+.*\n\Z")

    def test_a_member_is_found_by_name_speaks_tls_and_writes_to_the_journal(self):
        self.trust()
        journal = self.listen("run/systemd/journal/socket")
        member = self.start_member("--audit-log=journald")
        self.call("conclavectl", "put", "greeting", "grüß dich")
        wait_for("the journal has the write", lambda: b"greeting" in journal.recv(65536))
        self.assertEqual(self.call("conclavectl", f"--endpoints=https://localhost:{self.port}", "get", "greeting"), "greeting\ngrüß dich\n")
        self.assertNotRegex(pathlib.Path(f"/proc/{member.pid}/maps").read_text(), r"\.so\b")
        self.assertEqual(member.stop(), 0)

    def test_a_bucket_is_reached_over_https(self):
        self.trust()
        self.assertIn("AccessDenied", self.read_bucket())


class EmptyRoot(InRoot, Unpacked):
    def test_a_job_runs(self):
        self.start_scheduler()
        self.assertEqual(self.run_job("conclavectl", "--version"), self.call("conclavectl", "--version"))

    def test_it_finds_the_authorities_of_each_distribution(self):
        self.start_member()
        for path in ("etc/pki/tls/certs/ca-bundle.crt", "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "etc/ssl/ca-bundle.pem", "etc/ssl/cert.pem", "own.pem"):
            with self.subTest(path):
                self.variables = ["SSL_CERT_FILE=/own.pem"] if path == "own.pem" else []
                bundle = self.trust(path)
                self.assertNotIn(NO_AUTHORITIES, self.call("conclavectl", "put", "k", "v"))
                self.assertIn("AccessDenied", self.read_bucket())
                bundle.unlink()

    def test_it_says_that_authorities_are_missing_only_where_it_needs_them(self):
        member = self.start_member()
        self.assertEqual(self.call("conclavectl", "--timeout=1s", "put", "k", "v", succeeds=False).count(NO_AUTHORITIES), 1)
        refused = self.read_bucket()
        self.assertEqual((NO_AUTHORITIES in refused, "AccessDenied" in refused), (True, False), refused)
        self.trust("own.pem")
        self.assertNotIn(NO_AUTHORITIES, self.call("conclavectl", "--cacert=/own.pem", "put", "k", "v") + member.log())

    def test_it_finds_time_zones_or_says_that_they_are_missing(self):
        def add_schedule(name, zone, **how):
            return self.call("conclave-scheduler", "schedule", "add", name, "--cron=0 2 * * *", f"--time-zone={zone}", "--", "true", **how)

        self.trust()
        self.start_member()
        add_schedule("utc", "UTC")
        self.assertIn("install tzdata", add_schedule("missing", "Europe/Berlin", succeeds=False))
        for number, folder in enumerate(("etc", "usr/lib", "usr/share")):
            zone = self.write(f"{folder}/zoneinfo/Europe/Berlin", pathlib.Path("/usr/share/zoneinfo/Europe/Berlin").read_bytes())
            add_schedule(f"found{number}", "Europe/Berlin")
            self.assertIn("use a name such as", add_schedule("wrong", "Europe/Atlantis", succeeds=False))
            shutil.rmtree(zone.parents[1])


class Debian12(InRoot, Unpacked):
    release = "bookworm"

    def setUp(self):
        super().setUp()
        self.usr = DEBIAN[self.release] / "usr"
        for name in ("bin", "lib", "lib64"):
            (self.root / name).symlink_to(f"usr/{name}")
        self.write("etc/nsswitch.conf", "passwd: files systemd\ngroup: files [SUCCESS=merge] systemd\nhosts: files myhostname dns\n")
        self.write("etc/passwd", "root:x:0:0::/root:/bin/sh\n")
        self.write("etc/ssl/openssl.cnf", LEGACY_PROVIDER_ONLY)

    def test_a_job_gets_the_name_and_home_of_a_user_that_only_a_name_service_knows(self):
        self.write(f"etc/userdb/{USER_ID}.user", f'{{"userName": "remote", "uid": {USER_ID}, "gid": {USER_ID}, "homeDirectory": "/home/remote"}}')
        self.start_scheduler()
        self.assertEqual(self.run_job("sh", "-c", "echo $USER $HOME"), "remote /home/remote\n")


class Debian13(Debian12):
    release = "trixie"


if __name__ == "__main__":
    if "CONCLAVE_TEST_ISOLATED" not in os.environ:
        require("ip")
        if subprocess.run([*ISOLATED, "true"]).returncode != 0:
            cannot_run("this system forbids user namespaces")
        for release, folder in DEBIAN.items():
            with locked(folder):
                if not folder.exists():
                    subprocess.run([TOOLS / "apt.py", "--release", release, folder, *PACKAGES], check=True)
        os.execvpe(ISOLATED[0], [*ISOLATED, sys.executable, *sys.argv], {**os.environ, "CONCLAVE_TEST_ISOLATED": "1"})
    main()
