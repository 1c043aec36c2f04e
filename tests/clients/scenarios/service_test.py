#!/usr/bin/python3
"""service_test.py BIN_DIR: the Go and JavaScript clients as a busy service uses them, with TLS and a connection file."""
import shutil

import proxies
from harness import TIMEOUT, Certificates, Load, encode, free_ports, http_get, main, wait_for
from stage import SCALE, THIN, Scenario

FAST = ["--preallocate-bytes", "1MiB"]


class Service(Scenario):
    languages = THIN

    def setUp(self):
        super().setUp()
        self.files = Certificates(self.folder, "member", "shop")
        self.start_cluster([*FAST, *self.files.encryption_flags("member")], tls=self.files.client_context())

    def check_bursts(self, ports, connections_max):
        count = 300 * SCALE
        for language in THIN:
            network = self.network()
            driver, = self.drivers(language, ca=self.files.ca, endpoints=",".join(network.relay(str(port), port) for port in ports))
            leader = driver.send("campaign", name=driver.name, value="v").wait()
            driver.send("burst", name=driver.name, count=count, slots=count).wait(timeout=2 * TIMEOUT)
            self.assertLess(len(network.connections), connections_max, language)
            name, prefix = f"{driver.name}/0", f"/conclave/lock/{driver.name}/0//"
            holder = driver.send("lock", name=name).wait()
            burst = driver.send("burst", name=driver.name, count=80, slots=1)
            wait_for("the waiters", lambda: len(self.cluster.read(prefix)) > 16)
            driver.send("lock", name=f"{name}-other").wait().send("release").wait()
            self.assertEqual(len(self.cluster.read(prefix)), 1 + 16, "the others wait in the client")
            holder.send("release").wait()
            burst.wait(timeout=2 * TIMEOUT)
            self.assertEqual(sum(map(len, self.cluster.read(f"{driver.name}/").values())), count + 80)
            self.assertTrue(leader.send("held")["held"])
            for megabytes in 2, 5:
                self.assertIn("too large", driver.send("put", key="k", value="x" * (megabytes << 20)).fails("invalid").response["message"])

    def test_a_burst_over_http2(self):
        self.check_bursts(self.cluster.http_ports, 20)  # two for each member, and more only after a member seemed frozen

    def test_a_burst_through_a_proxy_without_http2(self):
        port, = free_ports(1)
        command = proxies.haproxy(self.folder, port, [f"{member} ssl ca-file {self.files.ca}" for member in self.cluster.http_endpoints().split(",")])
        shutil.copy(self.files.key("member"), self.files.certificate("member") + ".key")
        command[-1].write_text(command[-1].read_text().replace(f":{port}\n", f":{port} ssl crt {self.files.certificate('member')} alpn http/1.1\n"))
        self.group.spawn("proxy", command)
        wait_for("the proxy", lambda: http_get(f"https://127.0.0.1:{port}/health", self.cluster.tls)[0] == 200)
        self.check_bursts([port], float("inf"))  # how many calls count as waits depends on the machine; the unit tests have the bound

    def test_no_call_fails_through_restarts_with_a_new_ca_and_through_frozen_members(self):
        def advance():
            for load, before in [(load, len(load.values())) for load in loads.values()]:
                wait_for("further bursts", lambda: load.failures or len(load.values()) > before + 1)

        (self.folder / "connection.toml").write_text(f"\ufeffendpoints = '{self.cluster.http_endpoints()}'\r\ncacert=\"ca.pem\" # relative\r\n")
        drivers = [self.start_driver(language).send("connect", connection=str(self.folder), ttl_ms=40_000, timeout_ms=1000 * TIMEOUT).wait().driver
                   for language in THIN]
        loads = {driver: Load(lambda _, driver=driver: driver.send("burst", name=driver.name, count=4, slots=2).wait(), 0.02) for driver in drivers}
        for load in loads.values():
            self.addCleanup(load.stop)
        (self.folder / "new").mkdir()
        new = Certificates(self.folder / "new", "member")
        (self.folder / "both.pem").write_text((self.folder / "ca.pem").read_text() + (self.folder / "new/ca.pem").read_text())
        (self.folder / "both.pem").rename(self.files.ca)
        self.cluster.tls = self.files.client_context()
        renewed = (f"--cert-file={new.certificate('member')}", f"--key-file={new.key('member')}")
        self.cluster.flags = [*(flag for flag in self.cluster.flags if not flag.startswith(("--cert-file", "--key-file"))), *renewed]
        for member in self.cluster.members:
            self.assertEqual(member.stop(), 0)
            member.start()
            advance()
        for member in self.cluster.members:
            member.pause()
            try:
                advance()
            finally:
                member.resume()
            member.await_caught_up()
        for driver, load in loads.items():
            load.stop()
            self.assertEqual(load.failures, [])
            self.assertEqual(sum(map(len, self.cluster.read(f"{driver.name}/").values())), 4 * len(load.values()))


class ManyWaits(Scenario):
    """More waits than nginx has connections."""
    languages = THIN

    def check(self, count, files=None):
        self.start_cluster(FAST)
        port, = free_ports(1)
        command = proxies.nginx(self.folder, port, self.cluster.http_endpoints().split(","))
        if files:
            tls = f"ssl http2; ssl_certificate {files.certificate('proxy')}; ssl_certificate_key {files.key('proxy')};"
            command[-1].write_text(command[-1].read_text().replace(f":{port};", f":{port} {tls}"))
        proxy, url = self.group.spawn("proxy", command), f"{'https' if files else 'http'}://127.0.0.1:{port}"
        wait_for("the proxy", lambda: http_get(f"{url}/health", files and files.client_context())[0] == 200)
        for language in THIN:
            holder, = self.drivers("js", ttl=300)
            driver, = self.drivers(language, ttl=60, timeout=TIMEOUT, endpoints=url, **({"ca": files.ca} if files else {}))
            for call in [holder.send("lock", name=f"{language}/{number}") for number in range(count)]:
                call.wait()
            leader = driver.send("campaign", name=language, value="v").wait()
            burst = driver.send("burst", name=language, count=count, slots=count)
            places = {"key": encode(f"/conclave/lock/{language}/"), "range_end": encode(f"/conclave/lock/{language}0"), "count_only": True}
            wait_for("a place for each wait", lambda: int(self.cluster.call(0, "/v3/kv/range", places)["count"]) == 2 * count or "[alert]" in proxy.log(),
                     3 * SCALE * TIMEOUT, ignore=OSError)
            self.assertNotIn("[alert]", proxy.log(), "nginx ran out of connections")
            driver.send("lock", name=f"free-{language}").wait()
            holder.send("close").wait()
            burst.wait(timeout=3 * SCALE * TIMEOUT)
            self.assertEqual(sum(map(len, self.cluster.read(f"{language}/").values())), count)
            observers = [driver.send("observe", name=language) for _ in range(100)]
            for value in "first", "second":
                leader.send("proclaim", value=value).wait()
                for observer in observers:
                    observer.await_update(value)
            driver.send("close").wait()

    def test_over_http1(self):
        self.check(270 * SCALE)

    def test_over_http2(self):
        self.check(520 * SCALE, Certificates(self.folder, "proxy"))


class ConnectionFiles(Scenario):
    languages = THIN

    def test_a_mistake_is_named(self):
        endpoints = b'endpoints = "127.0.0.1:1"\n'
        for driver in map(self.start_driver, THIN):
            for cause, content in (("endpoints is missing", b""), (":2: expected NAME", endpoints + b"user = shop"), ("set twice", 2 * endpoints),
                                   ("cacart is unknown", b'cacart = "a"'), ("UTF-8", endpoints.decode().encode("utf-16")),
                                   ("cert requires key", endpoints + b'cert = "a"'), ("missing.pem", endpoints + b'cacert = "missing.pem"'),
                                   ("secret", endpoints + b'user = "a"\npassword-file = "secret"')):
                (self.folder / "connection.toml").write_bytes(content)
                self.assertIn(cause, driver.send("connect", connection=str(self.folder)).fails("invalid").response["message"])


if __name__ == "__main__":
    main()
