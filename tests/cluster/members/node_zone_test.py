#!/usr/bin/env python3
"""--kubernetes-node against a stand-in for the API server on the loopback interface.

    node_zone_test.py BIN_DIR
"""
import http.server
import json
import socket
import ssl
import threading

from harness import Certificates, MemberGroup, TestCase, free_ports, main, wait_for

LABEL = "topology.kubernetes.io/zone"
FAILED = "cannot read the zone from Kubernetes"


def node(labels):
    return 200, json.dumps({"kind": "Node", "metadata": {"name": "node-1", **({"labels": labels} if labels else {})}})


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append((self.path, self.headers["Authorization"]))
        status, body = self.server.responses.pop(0) if len(self.server.responses) > 1 else self.server.responses[0]
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


class NodeZoneTest(TestCase):
    def setUp(self):
        super().setUp()
        self.certificates = Certificates(self.folder)
        self.certificates.issue("api", "IP:127.0.0.1,IP:::1")
        (self.folder / "ca.crt").symlink_to("ca.pem")
        (self.folder / "token").write_text("the.token\n")
        self.group = self.own(MemberGroup(self.programs, ["--preallocate-bytes", "1MiB", "--kubernetes-account-dir", self.folder]))
        self.group.environment = {"CONCLAVED_KUBERNETES_NODE": "node-1", "https_proxy": f"http://127.0.0.1:{free_ports(1)[0]}"}
        self.member = self.group.add("n1")

    def point_at(self, host, port):
        self.group.environment.update(KUBERNETES_SERVICE_HOST=host, KUBERNETES_SERVICE_PORT=str(port))

    def serve(self, *responses, host="127.0.0.1"):
        """The last response repeats."""
        class Server(http.server.HTTPServer):
            address_family = socket.AF_INET6 if ":" in host else socket.AF_INET

            def server_bind(self):  # the inherited one looks up the host's name
                self.socket.bind(self.server_address)

        server = Server((host, 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificates.certificate("api"), self.certificates.key("api"))
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.responses, server.requests = list(responses), []
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.point_at(host, server.socket.getsockname()[1])
        return server

    def zone_after_restart(self):
        """The zone is recorded together with the client address, so a new address shows that the record is of this start."""
        if not self.member.runs():  # a founder's first record has its address, but no zone yet
            self.member.start()
            self.group.ctl("put", "k", "v")
        self.group.kill()
        self.member.client = free_ports(1)[0]
        self.member.start()
        self.member.await_output("conclaved ready")

        def record():
            listed = self.group.json("member", "list")["members"][0]
            return listed if self.member.endpoint in json.dumps(listed) else None

        zone = wait_for("the member's record is updated", record).get("zone", "")
        self.group.ctl("put", "k", "v")  # the record is durable now
        return zone

    def test_the_label_is_the_zone_and_a_failure_keeps_the_recorded_one(self):
        server = self.serve((403, "{}"), node({LABEL: "eu-1a"}))
        self.assertEqual(self.zone_after_restart(), "eu-1a")
        self.assertEqual(set(server.requests), {("/api/v1/nodes/node-1", "Bearer the.token")})
        for response, reason in (((403, "{}"), "`get` on nodes"), ((200, "<html>"), "not a Node"), (node({LABEL: 7}), "invalid value")):
            server.responses = [response]
            self.assertEqual(self.zone_after_restart(), "eu-1a")
            self.assertIn(FAILED, self.member.output())
            self.assertIn(reason, self.member.output())
        server.responses = [node({})]
        self.assertEqual(self.zone_after_restart(), "")
        self.assertIn("this member has no zone", self.member.output())

    def test_the_flag_wins_and_the_server_is_not_asked(self):
        server = self.serve(node({LABEL: "eu-1a"}))
        self.member.flags += ["--zone", "own"]
        self.assertEqual(self.zone_after_restart(), "own")
        self.assertEqual(server.requests, [])

    def test_an_ipv6_address(self):
        try:
            self.serve(node({LABEL: "six"}), host="::1")
        except OSError:  # a machine without IPv6 still shows the address that was tried
            self.point_at("::1", free_ports(1)[0])
            self.assertEqual(self.zone_after_restart(), "")
            self.assertIn("https://[::1]:", self.member.output())
        else:
            self.assertEqual(self.zone_after_restart(), "six")

    def test_a_member_starts_without_a_server_that_it_can_trust(self):
        def starts_with(reason):
            self.assertEqual(self.zone_after_restart(), "")
            self.assertRegex(self.member.output(), f"{FAILED}.*{reason}")

        server = self.serve(node({LABEL: "eu-1a"}))
        (self.folder / "other").mkdir()
        (self.folder / "ca.crt").unlink()
        (self.folder / "ca.crt").symlink_to(Certificates(self.folder / "other").ca)
        starts_with("certificate")
        self.assertEqual(server.requests, [])
        (self.folder / "token").unlink()
        starts_with("cannot read .*token")
        self.point_at("", "")
        starts_with("KUBERNETES_SERVICE_HOST")


if __name__ == "__main__":
    main()
