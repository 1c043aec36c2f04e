#!/usr/bin/env python3
"""--listen-metrics: probes and metrics in plain HTTP, from the first moment of a start, whatever protects the other ports.

    metrics_port_test.py BIN_DIR
"""
import http.client
import json
import re
import shutil
import socket
import ssl
import subprocess

from harness import TIMEOUT, Certificates, Cluster, MemberGroup, TestCase, encode, http_get, main, wait_for
from monitored import add_metrics_port, probe, scrape


def expiry_of(certificate):
    end = subprocess.run(["openssl", "x509", "-noout", "-enddate", "-in", certificate], check=True, capture_output=True, text=True, timeout=TIMEOUT)
    return ssl.cert_time_to_seconds(end.stdout.strip().removeprefix("notAfter="))


class MetricsPortTest(TestCase):
    def check_starting(self, member, reason):
        for path in ("/livez", "/livez/serializable_read", "/livez?verbose"):
            self.assertEqual(probe(member, path), (200, "ok\n"))
        for path in ("/readyz", "/readyz/linearizable_read", "/readyz?exclude=running", "/health", "/health?serializable=true"):
            status, body = probe(member, path)
            self.assertEqual(status, 503, path)
            self.assertIn(reason, body)
        self.assertEqual(json.loads(probe(member, "/health")[1])["health"], "false")
        self.assertEqual(scrape(member)["etcd_server_has_leader"], 0)
        self.assertEqual(probe(member, "/ui")[0], 404)

    def await_ready_without_gap(self, member):
        def ready():
            self.assertEqual(probe(member, "/livez")[0], 200)
            self.assertIn("etcd_server_has_leader", scrape(member))
            status, body = probe(member, "/readyz")
            self.assertIn(status, (200, 503), body)
            return status == 200

        wait_for(f"{member.name} is ready", ready)

    def test_answers_while_waiting_for_peers_and_after_losing_them(self):
        group = self.own(MemberGroup(self.programs, http_host=None))
        first, second = group.add("n1"), group.add("n2")
        group.flags += ["--members", group.member_list()]
        add_metrics_port(first)
        first.launch()
        first.await_output("waiting to start")
        self.check_starting(first, "waiting to start")
        second.launch()
        self.await_ready_without_gap(first)
        wait_for("n1 is healthy", lambda: probe(first, "/health") == (200, '{"health":"true","reason":""}'))
        group.kill(second)
        wait_for("n1 has no leader", lambda: scrape(first)["etcd_server_has_leader"] == 0)
        self.assertEqual(probe(first, "/health"), (503, '{"health":"false","reason":"RAFT NO LEADER"}'))
        self.assertEqual(probe(first, "/readyz/linearizable_read")[0], 503)
        for path in ("/livez", "/health?serializable=true&exclude=NOSPACE", "/readyz/serializable_read", "/readyz/non_learner",
                     "/readyz/data_corruption", "/readyz?exclude=leader&exclude=linearizable_read"):
            self.assertEqual(probe(first, path)[0], 200, path)
        self.assertIn("[+]serializable_read ok\n", probe(first, "/livez?verbose")[1])
        self.assertEqual(probe(first, "/readyz/nothing")[0], 404)

    def test_answers_while_loading_and_keeps_connections_open(self):
        cluster = self.own(Cluster(self.programs, 1, http_host=None, slow_disks=True))
        member = cluster[0]
        add_metrics_port(member)
        member.start()
        cluster.ctl("put", "k", "v")
        cluster.kill()
        member.disk.hang()
        member.launch()
        wait_for("the start hangs in a flush", member.disk.delayed_threads)
        self.check_starting(member, "loads its data")
        host, port = member.metrics_address.split(":")
        connection = http.client.HTTPConnection(host, int(port), timeout=TIMEOUT)
        self.addCleanup(connection.close)

        def status_of_readyz():
            connection.request("GET", "/readyz")
            response = connection.getresponse()
            response.read()
            self.assertFalse(response.will_close)
            return response.status

        self.assertEqual(status_of_readyz(), 503)
        member.disk.release()
        wait_for("the same connection says ready", lambda: status_of_readyz() == 200)
        member.await_output(f" metrics {member.metrics_address} ")
        self.assertEqual(member.stop(), 0)

    def test_needs_no_credentials_and_shows_no_keys(self):
        certificates = Certificates(self.folder, "member", "root")
        cluster = self.own(Cluster(self.programs, 1, [*certificates.member_flags("member"), "--client-cert-auth"]))
        cluster.tls = certificates.client_context("root")
        member = cluster[0]
        add_metrics_port(member)
        member.start()
        cluster.await_ready()
        cluster.call(member, "/v3/kv/put", {"key": encode("secret-key"), "value": encode("secret-value")})
        cluster.call(member, "/v3/auth/user/add", {"name": "root", "options": {"no_password": True}})
        cluster.call(member, "/v3/auth/user/grant", {"user": "root", "role": "root"})
        cluster.call(member, "/v3/auth/enable")
        self.assertEqual(http_get(member.url + "/livez", certificates.client_context())[0], 0)
        for path in ("/livez", "/readyz?verbose", "/readyz/linearizable_read", "/health", "/metrics"):
            wait_for(f"{path} succeeds", lambda: probe(member, path)[0] == 200, details=lambda: probe(member, path))
            self.assertNotIn("secret", probe(member, path)[1])
        for path in ("/", "/ui", "/ui/state", "/version", "/v2/keys/", "/v3/kv/range"):
            self.assertEqual(probe(member, path)[0], 404, path)

        def expiries():
            samples = scrape(member).items()
            return {re.search(r'port="(\w+)",kind="(\w+)",subject="(.*?)"', name).groups(): value for name, value in samples if "expiry" in name}

        def expected(leaf):
            files = {("leaf", f"CN={leaf}"): certificates.certificate("member"), ("ca", "CN=ca"): certificates.ca}
            return {(port, *labels): expiry_of(file) for port in ("client", "peer") for labels, file in files.items()}

        self.assertEqual(expiries(), expected("member"))
        shutil.copy(certificates.key("root"), certificates.key("member"))
        shutil.copy(certificates.certificate("root"), certificates.certificate("member"))
        self.assertEqual(expiries(), expected("root"))

    def test_a_port_in_use_stops_the_start_before_it_touches_the_disk(self):
        member = self.own(Cluster(self.programs, 1))[0]
        add_metrics_port(member)
        host, port = member.metrics_address.split(":")
        with socket.create_server((host, int(port))):
            member.launch()
            self.assertEqual(member.process.wait(TIMEOUT), 1)
        self.assertIn(f"--listen-metrics: cannot listen on {member.metrics_address}", member.output())
        self.assertFalse(member.directory.exists())


if __name__ == "__main__":
    main()
