#!/usr/bin/env python3
"""The ready templates in a real nginx and HAProxy: a request reaches its own service or gets an error.

    balancers.py BIN_DIRECTORY
"""
import contextlib
import http.client
import http.server
import json
import threading

from harness import Cluster, TestCase, main, require, wait_for
from live import World


class Named(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Service", self.server.service)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class BalancersTest(TestCase):
    def setUp(self):
        super().setUp()
        require("nginx", "haproxy")
        self.cluster = self.own(Cluster(self.programs, 1))
        self.cluster.start()
        self.cluster.await_ready()
        self.world = self.own(World(self.cluster))
        self.output = self.world.directory / "services.conf"

    def register(self, service):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Named)
        server.service = service
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.cluster.ctl("put", f"/conclave/service/{service}//a", json.dumps({"address": "127.0.0.1", "port": server.server_port}))

    def render(self, *words):
        return self.world.run("--timeout", "30s", "render", "--once", "--output", str(self.output), *words)

    def answer_to(self, host):
        """The service that answered, or else the status; nothing while the balancer starts."""
        self.world["balancer"].check_runs()
        with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.world.proxy_port, timeout=30)) as connection:
            connection.request("GET", "/", headers={"Host": host})
            response = connection.getresponse()
            return response.getheader("Service", response.status)

    def check(self, words, command, expected):
        rendered = self.render(*words)
        self.assertEqual(rendered.returncode, 0, rendered.stderr)
        self.world.spawn("balancer", command)
        for host, answer in expected.items():
            # A busy machine may make a service miss a health check, but nothing excuses an answer from another.
            found = wait_for(f"an answer for {host}", lambda: (got := self.answer_to(host)) and (got != 503 or answer == 503) and got)
            self.assertEqual(found, answer, host)
        self.world.kill("balancer")

    def test_nginx_gives_an_error_for_a_service_that_is_gone(self):
        place = self.world.directory
        (place / "nginx.conf").write_text(f"daemon off;\nmaster_process off;\npid {place}/nginx.pid;\nerror_log stderr;\nevents {{}}\n"
                                          f"http {{\n  access_log off;\n  include {self.output};\n}}\n")
        words = ["--template", "nginx", "--tag", "*", "--set", f"listen=127.0.0.1:{self.world.proxy_port}"]
        command = ["nginx", "-p", place, "-c", place / "nginx.conf"]
        self.check(words, command, {"shop.example.org": 503})
        self.register("admin")
        self.check(words, command, {"admin.example.org": "admin", "shop.example.org": 503, "127.0.0.1": 503})

    def test_haproxy_loads_while_its_default_service_is_gone(self):
        words = ["--template", "haproxy", "--tag", "*", "--set", f"bind=127.0.0.1:{self.world.proxy_port}", "--set", "default=shop"]
        command = ["haproxy", "-db", "-f", self.output]
        self.register("admin")
        self.check(words, command, {"admin.example.org": "admin", "shop.example.org": 503, "other.example.org": 503})
        self.register("shop")
        self.check(words, command, {"admin.example.org": "admin", "other.example.org": "shop"})

    def test_a_reload_that_failed_is_made_up_for_by_the_next_run(self):
        loaded = self.world.directory / "loaded"
        for _ in range(2):
            self.assertEqual(self.render("--template", "prometheus", "--reload", "exit 1").returncode, 1)
        self.assertEqual(self.render("--template", "prometheus", "--reload", f"touch {loaded}").returncode, 0)
        self.assertTrue(loaded.exists())


if __name__ == "__main__":
    main()
