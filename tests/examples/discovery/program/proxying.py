#!/usr/bin/env python3
"""What the ready templates let through a real HAProxy and nginx: tagged services, headers, uploads, and connections that outlive a reload.

    proxying.py BIN_DIRECTORY [TEST...]
"""
import base64
import contextlib
import hashlib
import http.client
import http.server
import json
import pathlib
import signal
import socket
import threading

from agents import Server
from harness import Certificates, Cluster, TestCase, encode, main, require, wait_for
from live import World
from registries import nginx_command

WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
FORGED = {"X-Forwarded-For": "192.0.2.1, 192.0.2.2", "X-Real-IP": "192.0.2.1", "X-Forwarded-Proto": "gopher", "X-Forwarded-Host": "other",
          "X-Forwarded-Port": "70", "Forwarded": "for=192.0.2.1"}


class Echo(http.server.BaseHTTPRequestHandler):
    """Answers with the request, and echoes lines after an upgrade to a WebSocket."""
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if (self.headers["Upgrade"], str(self.headers["Connection"]).lower()) == ("websocket", "upgrade"):
            accept = base64.b64encode(hashlib.sha1((self.headers["Sec-WebSocket-Key"] + WEBSOCKET_GUID).encode()).digest()).decode()
            self.wfile.write(f"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nPath: {self.path}\r\n"
                             f"Sec-WebSocket-Accept: {accept}\r\n\r\n".encode())
            for line in self.rfile:
                self.wfile.write(line)
            self.close_connection = True
            return
        size = len(self.rfile.read(int(self.headers["Content-Length"] or 0)))
        headers = {name.lower(): self.headers.get_all(name) for name in self.headers}
        body = json.dumps({"version": self.request_version, "size": size, **headers}).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    do_POST = do_GET

    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()


class ProxyingTest(TestCase):
    def setUp(self):
        super().setUp()
        require("nginx", "haproxy")
        self.cluster = self.own(Cluster(self.programs, 1))
        self.cluster.start()
        self.cluster.await_ready()
        self.world = self.own(World(self.cluster))
        self.world.directory.chmod(0o755)  # for nginx's workers, which keep uploads there
        self.output, self.tls = self.world.directory / "services.conf", None
        self.server = Server(("127.0.0.1", 0), Echo)
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)
        self.register("web", "public")
        self.register("admin", "internal")

    def register(self, service, tag, instance="a", **more):
        record = json.dumps({"address": "127.0.0.1", "port": self.server.server_port, "tags": [tag], **more})
        self.cluster.call(0, "/v3/kv/put", {"key": encode(f"/conclave/service/{service}//{instance}"), "value": encode(record)}, timeout=60)

    def render(self, template, *words):
        setting = "listen" if template == "nginx" else "bind"
        done = self.world.run("--timeout", "30s", "render", "--once", "--strict", "--template", template, "--output", self.output,
                              "--set", f"{setting}=127.0.0.1:{self.world.proxy_port}", *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr

    def start(self, template, *words):
        self.assertNotIn("warning", self.render(template, "--tag", "public", *words))
        command = nginx_command(self.world.directory, self.output, options="") if template == "nginx" else ["haproxy", "-W", "-db", "-f", self.output]
        balancer = self.world.spawn(template, command)
        self.await_served("web")
        return balancer

    def connect(self):
        if not self.tls:
            return contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.world.proxy_port, timeout=30))
        return contextlib.closing(http.client.HTTPSConnection("127.0.0.1", self.world.proxy_port, timeout=30, context=self.tls))

    def request(self, service, headers=None, body=None, over=None):
        """What the service saw, or else the status."""
        with self.connect() as new:
            connection = over or new
            connection.request("POST" if body else "GET", "/", body, {"Host": f"{service}.example.org", **(headers or {})})
            response = connection.getresponse()
            text = response.read()
            return json.loads(text) if response.status == 200 else response.status

    def await_served(self, service):
        wait_for(f"{service} is served", lambda: isinstance(self.request(service), dict), ignore=OSError)

    def check_plain(self, template, reload):
        balancer = self.start(template)
        self.assertEqual(self.request("admin"), 503)
        expected = {"version": "HTTP/1.1", "host": ["web.example.org"], "x-forwarded-for": ["127.0.0.1"], "x-real-ip": ["127.0.0.1"],
                    "x-forwarded-proto": ["http"], "x-forwarded-host": ["web.example.org"], "x-forwarded-port": None, "forwarded": None}
        for headers, chain in (({}, "127.0.0.1"), (FORGED, "192.0.2.1, 192.0.2.2, 127.0.0.1")):
            seen = self.request("web", headers)
            self.assertEqual({name: seen.get(name) for name in expected}, expected | {"x-forwarded-for": [chain]})
        self.assertEqual(self.request("web", body=b"x" * 20_000_000)["size"], 20_000_000)

        with socket.create_connection(("127.0.0.1", self.world.proxy_port), 30) as tunnel, tunnel.makefile("rwb") as stream, self.connect() as idle:
            stream.write(b"GET /a%2Fb?c=d HTTP/1.1\r\nHost: web\r\nUpgrade: websocket\r\nConnection: keep-alive, Upgrade\r\n"
                         b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n")
            stream.flush()
            self.assertIn(b" 101 ", stream.readline())
            self.assertEqual(http.client.parse_headers(stream)["Path"], "/a%2Fb?c=d")
            self.register("shop", "public")
            self.render(template, "--tag", "public")
            self.assertNotIn("hard-stop-after", self.output.read_text())
            self.request("web", over=idle)
            # HAProxy's master ignores the signal while it starts.
            wait_for("the balancer has reloaded", lambda: balancer.process.send_signal(reload) or isinstance(self.request("shop"), dict), ignore=OSError)
            stream.write(b"still open\n")
            stream.flush()
            self.assertEqual(stream.readline(), b"still open\n")
            if template == "haproxy":
                self.assertEqual(self.request("web", body=b"x", over=idle)["size"], 1)
        self.assertNotRegex(balancer.output(), r"could not build|config ?:")
        self.world.kill(template)

    def check_settings(self, template, *words):
        self.tls = self.certificates.client_context()
        self.start(template, *words)
        self.assertEqual(self.request("web", FORGED)["x-forwarded-proto"], ["https"])
        self.world.kill(template)
        self.tls = None

    def test_haproxy(self):
        self.check_plain("haproxy", signal.SIGUSR2)

    def test_nginx(self):
        self.check_plain("nginx", signal.SIGHUP)

    def test_settings(self):
        self.certificates = Certificates(self.folder, "site")
        both = self.folder / "both.pem"
        both.write_text("".join(pathlib.Path(path).read_text() for path in (self.certificates.certificate("site"), self.certificates.key("site"))))
        self.check_settings("haproxy", "--set", f"tls={both}")
        self.check_settings("nginx", "--set", f"certificate={both}")
        for template, limit in (("haproxy", "hard_stop_after=1h"), ("nginx", "max_body_size=1k")):
            self.start(template, *(f"--set={setting}" for setting in (limit, "behind_proxy=true", "timeout=5m", "websocket_timeout=2h")))
            seen = self.request("web", FORGED)
            self.assertEqual({name: seen[name.lower()][0] for name in FORGED}, FORGED | {"X-Forwarded-For": "192.0.2.1, 192.0.2.2, 127.0.0.1"})
            if template == "nginx":
                self.assertEqual(self.request("web", body=b"x" * 2000), 413)
            self.world.kill(template)
        self.assertIn("is not true", self.world.run("render", "--template", "nginx", "--tag", "public", "--set", "behind_proxy=false").stderr)

    def test_nginx_soon_gives_up_on_a_dead_machine(self):
        # A listener whose backlog is full drops connection requests, as a dead machine does.
        with socket.create_server(("127.0.0.1", 0), backlog=0) as dead, socket.create_connection(dead.getsockname()):
            self.register("shop", "public", "dead", port=dead.getsockname()[1], weight=100)
            self.register("shop", "public")
            self.start("nginx")
            self.assertIsInstance(self.request("shop"), dict)  # within 30 s, half of nginx's default

    def test_tags(self):
        refused = self.world.run("render", "--once", "--template", "haproxy", "--output", self.output)
        self.assertIn("would publish every service", refused.stderr)
        self.assertFalse(self.output.exists())
        self.assertNotIn("warning", self.render("haproxy", "--tag", "*"))
        self.assertIn("backend admin", self.output.read_text())
        self.assertIn("no instance has the tag pubilc", self.render("haproxy", "--tag", "pubilc"))
        self.register("web", "canary", "b")
        self.register("down", "Public", state="unhealthy")
        own = self.folder / "own"
        own.write_text("{{#services}}{{#has_tag.public}}{{name}}({{#instances}}{{id}}{{^has_tag.public}}!{{/has_tag.public}}{{/instances}}) {{/has_tag.public}}{{/services}}")
        self.assertEqual(self.world.run("--timeout", "30s", "render", "--strict", "--template", own).stdout, "down() web(ab!) ")


if __name__ == "__main__":
    main()
