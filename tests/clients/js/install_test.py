#!/usr/bin/python3
"""Installs the JavaScript client outside the checkout, and runs the programs of its page in the manual."""
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import tarfile
import threading

from harness import TIMEOUT, Certificates, Cluster, TestCase, free_ports, main, require
from harness.manual_service import check_service

TREE = pathlib.Path(__file__).resolve().parents[3]
PAGE = (TREE / "docs/use/javascript.md").read_text()
PROGRAMS = re.findall(r"^```js\n(?!//)(.*?)^```$", PAGE, re.M | re.S)
SERVICE_FILES = re.findall(r"^```js\n// (\S+)\n(.*?)^```$", PAGE, re.M | re.S)
[INSTALL] = re.findall(r"^npm install .*", PAGE, re.M)
PASSWORD = "a password"


def contents(package):
    with tarfile.open(package) as archive:
        return {entry.name: archive.extractfile(entry).read() for entry in archive if entry.isfile()}


class FailingAcquire(http.server.BaseHTTPRequestHandler):
    """A proxy to `server.cluster` that answers each acquisition with the next of `server.failures`, and notes all calls."""

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        verb = self.path.split("/")[-1]
        if verb in ("acquire", "take") and "timeout_ms" not in body:
            self.server.calls.append("acquire")
            status, response = self.server.failures.pop(0)
        else:
            self.server.calls.append(verb)
            status, response = 200, self.server.cluster.call(0, self.path, body, timeout=TIMEOUT)
        if status:
            self.send_response(status)
            self.end_headers()
            self.wfile.write(json.dumps(response).encode())

    def log_message(self, *_):
        pass


class Install(TestCase):
    def setUp(self):
        super().setUp()
        require("node", "npm", "git")
        self.project = self.folder / "project"
        self.project.mkdir()
        (self.project / "package.json").write_text("{}")
        self.cluster = self.own(Cluster(self.programs, members=1))
        self.cluster.start()
        self.cluster.await_ready()

    def command(self, *words, cwd=None, code=0):
        environment = {**os.environ, "GIT_CONFIG_GLOBAL": "/dev/null", "SHOP_PASSWORD": PASSWORD, "npm_config_cache": str(self.folder / "cache"),
                       "npm_config_offline": "true", **{f"npm_config_{name}": "false" for name in ("audit", "fund", "update_notifier")}}
        done = subprocess.run(words, cwd=cwd or self.project, env=environment, capture_output=True, text=True, timeout=2 * TIMEOUT)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def npm(self, *words, cwd=None):
        self.command("npm", *words, cwd=cwd)

    def node(self, program, endpoint, code=0):
        self.assertIn("127.0.0.1:7402", program)
        (self.project / "example.mjs").write_text(program.replace("127.0.0.1:7402", endpoint))
        return self.command("node", "example.mjs", code=code)

    def value(self, key):
        return self.cluster.ctl("get", key).stdout

    def test_the_package_runs_every_program_of_the_page(self):
        self.npm("pack", "--pack-destination", self.folder, cwd=TREE / "clients/js")
        version = re.search(r"project\(conclave VERSION (\S+)", (TREE / "CMakeLists.txt").read_text())[1]
        package = self.folder / f"conclave-client-{version}.tgz"
        self.assertTrue(package.exists(), "clients/js/package.json must have the version of CMakeLists.txt")
        (self.folder / "release").mkdir()
        self.command("bash", "-ec", '. dev.d/artifacts.sh; package_thin_clients "$0"', self.folder / "release", cwd=TREE)
        self.assertEqual(contents(self.folder / "release" / package.name), contents(package), "./dev package differs from npm pack")
        self.npm("install", package)
        self.assertTrue((self.project / "node_modules/conclave-client/index.d.ts").exists())
        for program in PROGRAMS:
            with self.subTest(program):
                done = self.node(program, self.start_tls_member() if "tls:" in program else self.cluster.http_endpoints())
                self.assertEqual((done.stdout.splitlines(), done.stderr), (re.findall(r"// prints: (.*)", program), ""))
        for key, value in {"author": "javascript", "renders/last": "scene 7", "color": "red", "sent/mail-1": "yes"}.items():
            self.assertIn(value, self.value(key))
        self.cluster.ctl("lock", "report", "--try", "--", "true")

        [port] = free_ports(1)
        for name, text in SERVICE_FILES:
            (self.project / name).write_text(text.replace("8080", str(port)))
        self.assertIn("pass 1", self.command("node", "--test").stdout)
        check_service(self.cluster, ["node", self.project / "service.mjs"], port)

    def start_tls_member(self):
        certificates = Certificates(self.project, "member")
        flags = ["--cert-file", certificates.certificate("member"), "--key-file", certificates.key("member")]
        cluster = self.own(Cluster(self.programs, members=1, flags=flags))
        cluster.tls = certificates.client_context()
        cluster.start()
        cluster.await_ready()
        cluster.call(0, "/v3/auth/role/add", {"name": "root"})
        for user in ("root", "shop"):
            cluster.call(0, "/v3/auth/user/add", {"name": user, "password": PASSWORD}, timeout=TIMEOUT)
            cluster.call(0, "/v3/auth/user/grant", {"user": user, "role": "root"})
        cluster.call(0, "/v3/auth/enable")
        return cluster.http_endpoints()

    def install_from_clone(self):
        """The origin is a copy, so that the clone also has what is not committed yet."""
        origin, clone = self.folder / "origin", self.folder / "clone"
        shutil.copytree(TREE / "clients/js", origin / "clients/js")
        shutil.copy(TREE / ".gitignore", origin)
        for words in (["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-m", "test"], ["clone", ".", clone]):
            self.command("git", *words, cwd=origin)
        self.command("sh", "-c", INSTALL.replace("PATH_OF_CLONE", str(clone)))
        shutil.rmtree(clone)
        self.npm("ci")

    def test_a_clone_installs_and_no_program_writes_after_a_failed_acquisition(self):
        self.install_from_clone()
        self.node(PROGRAMS[0], self.cluster.http_endpoints())
        self.assertIn("javascript", self.value("author"))

        acquiring = [program for program in PROGRAMS if re.search(r"\.(\w*lock|semaphore|campaign|\w*take)\(", program, re.I)]
        self.assertGreaterEqual(len(acquiring), 5)
        for program in acquiring:
            with self.subTest(program), http.server.ThreadingHTTPServer(("127.0.0.1", 0), FailingAcquire) as proxy:
                proxy.cluster, proxy.calls, proxy.daemon_threads = self.cluster, [], False
                proxy.failures = [(409, {"code": 10, "message": "conclave: not acquired"}), (None, "the connection breaks"), (504, "timeout"),
                                  *10 * [(403, {"code": 7, "message": "conclave: permission denied"})]]
                threading.Thread(target=proxy.serve_forever, args=[0.01]).start()
                try:
                    done = self.node(program, f"127.0.0.1:{proxy.server_port}", code=1)
                finally:
                    proxy.shutdown()
                self.assertIn("permission denied", done.stderr)
                self.assertEqual(done.stdout, "")
                withdrawal_and_lease = {"acquire", "release", "take", "reject", "grant", "keepalive", "revoke"}
                self.assertLessEqual(set(proxy.calls[proxy.calls.index("acquire"):]), withdrawal_and_lease)


if __name__ == "__main__":
    main()
