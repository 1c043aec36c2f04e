#!/usr/bin/env python3
"""Services that programs need not know about, with real processes: a cluster, web servers with an agent each, a DNS server that dig asks, and
HAProxy, whose configuration is rendered. Requests flow while one web server is killed, one drains, one comes, the leader dies, and at last the
whole cluster.

    live.py BIN_DIRECTORY
"""
import contextlib
import http.client
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.request

from harness import Cluster, Group, free_ports, require, wait_for

CALLERS = 2
WEB = """
import http.server, sys
class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        text = sys.argv[1].encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)
    def log_message(self, *_):
        pass
http.server.ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Page).serve_forever()
"""
SERVICE = """
name = "web"
id = "{address}"
address = "{address}"
port = {port}
[[check]]
http = "http://{address}:{port}/"
body = "{address}"
interval = 0.2
failures = 1
"""


class Callers:
    """Ask through HAProxy without a pause, each one request at a time; remember who answered and what failed."""

    def __init__(self, port):
        self.port, self.answers, self.failures, self.over = port, [], [], False
        self.threads = [threading.Thread(target=self.call) for _ in range(CALLERS)]
        for thread in self.threads:
            thread.start()

    def ask(self):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)
        try:
            connection.request("GET", "/", headers={"Host": "web"})
            answer = connection.getresponse()
            text = answer.read().decode()
            return text if answer.status == 200 else f"status {answer.status}"
        except (OSError, http.client.HTTPException) as error:
            return f"failed: {error!r}"
        finally:
            connection.close()

    def call(self):
        while not self.over:
            said = self.ask()
            (self.answers if said.startswith("127.") else self.failures).append(said)

    def stop(self):
        self.over = True
        for thread in self.threads:
            thread.join()


class World(Group):
    def __init__(self, cluster):
        super().__init__()
        self.command = [cluster.program("conclave-discovery"), "--endpoints", cluster.endpoints()]
        self.web_port, self.proxy_port, self.dns_port, self.metrics_port = free_ports(4)

    def run(self, *words):
        return subprocess.run([*self.command, *words], capture_output=True, text=True, timeout=60, check=False)

    def start_verb(self, name, *words):
        self.spawn(name, [*self.command, *words])

    def add_web(self, address):
        self.spawn("web " + address, [sys.executable, "-c", WEB, address, str(self.web_port)])
        wait_for(f"{address} listens", lambda: self.is_listening(address))
        services = self.directory / f"services {address}"
        services.mkdir()
        (services / "web.toml").write_text(SERVICE.format(address=address, port=self.web_port))
        self.start_verb("agent " + address, "agent", "--services", str(services), "--ttl", "2")

    def is_listening(self, address):
        with socket.socket() as tried:
            return tried.connect_ex((address, self.web_port)) == 0

    def dig(self, *words):
        asked = ["dig", "@127.0.0.1", "-p", str(self.dns_port), "+short", "+tries=1", "+time=2", *words]
        return sorted(subprocess.run(asked, capture_output=True, text=True, timeout=20, check=False).stdout.split("\n")[:-1])

    def say(self, *words):
        """All that dig prints."""
        asked = ["dig", "@127.0.0.1", "-p", str(self.dns_port), "+notcp", *words]
        return subprocess.run(asked, capture_output=True, text=True, timeout=20, check=False).stdout

    def await_names(self, what, *addresses):
        """dig finds exactly these."""
        begin = time.monotonic()
        wait_for(f"{what}: dig has {addresses}", lambda: self.dig("web.service.conclave.") == sorted(addresses),
                 details=lambda: self.dig("web.service.conclave."))
        print(f"{what}: dig was right after {time.monotonic() - begin:.2f} s")

    def metric(self, name):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.metrics_port}/metrics", timeout=10) as page:
            for line in page.read().decode().splitlines():
                if line.startswith(name + " "):
                    return float(line.split()[1])
        return None

    def close(self, failed=False):
        self.kill()  # first, or render could start another HAProxy
        pid_file = self.directory / "haproxy.pid"
        for pid in pid_file.read_text().split() if pid_file.exists() else ():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGTERM)
        super().close(failed)


def check_questions(world):
    """Each type over UDP and TCP, and what is refused."""
    assert world.dig("+tcp", "web.service.conclave.") == ["127.0.0.2", "127.0.0.3", "127.0.0.4"]
    assert len(world.dig("web.service.conclave.", "SRV")) == 3
    assert world.dig("-x", "127.0.0.2") == ["web.service.conclave."]
    assert len(world.dig("conclave.", "SOA")) == 1
    assert "status: REFUSED" in world.say("example.org.")
    assert "status: REFUSED" in world.say("web.service.conclave.", "ANY")


def tour(world, cluster):
    for address in ("127.0.0.2", "127.0.0.3", "127.0.0.4"):
        world.add_web(address)
    world.start_verb("dns", "dns", "--listen", f"127.0.0.1:{world.dns_port}", "--metrics", f"127.0.0.1:{world.metrics_port}")
    world.await_names("three servers", "127.0.0.2", "127.0.0.3", "127.0.0.4")
    check_questions(world)

    pid_file, reloads = world.directory / "haproxy.pid", world.directory / "reloads"
    world.start_verb("render", "render", "--template", "haproxy", "--tag", "*", "--output", str(world.directory / "haproxy.cfg"), "--interval", "0.5",
                     "--set", f"bind=127.0.0.1:{world.proxy_port}", "--check", 'haproxy -c -f "$FILE"',
                     "--reload", f'date +%s.%N >>"{reloads}"; haproxy -D -f "$FILE" -p "{pid_file}" -sf $(cat "{pid_file}" 2>/dev/null)')
    wait_for("HAProxy listens", pid_file.exists)
    callers = Callers(world.proxy_port)
    try:
        wait_for("all answer", lambda: len(set(callers.answers)) == 3)
        assert len(callers.failures) == 0, callers.failures

        world.kill("web 127.0.0.2")
        world.await_names("one killed", "127.0.0.3", "127.0.0.4")
        wait_for("a reload of its own", lambda: len(reloads.read_text().split()) > 1)  # or it would share one with the next changes
        assert len(callers.failures) <= CALLERS, callers.failures
        failed = len(callers.failures)

        drained = world.run("drain", "web", "127.0.0.3")
        assert drained.returncode == 0, drained
        world.await_names("one drains", "127.0.0.4")
        world.add_web("127.0.0.5")
        world.await_names("one more", "127.0.0.4", "127.0.0.5")
        wait_for("the new one answers", lambda: "127.0.0.5" in callers.answers[-20:])
        wait_for("the drained one rests", lambda: "127.0.0.3" not in callers.answers[-200:])
        shown = world.run("show", "web").stdout
        assert "draining" in shown and "unhealthy" in shown and f"http://127.0.0.2:{world.web_port}/: " in shown, shown

        cluster.kill(cluster.await_leader())
        begin = time.monotonic()
        while time.monotonic() < begin + 5:  # longer than the leases last
            found = world.dig("web.service.conclave.")
            assert found == ["127.0.0.4", "127.0.0.5"], f"{time.monotonic() - begin:.1f} s after the leader died: {found}"
        assert len(callers.failures) == failed, callers.failures

        assert world["agent 127.0.0.4"].stop(signal.SIGINT) == 0
        world.await_names("one left in order", "127.0.0.5")
        wait_for("a reload for it", lambda: len(reloads.read_text().split()) > 3)
        cluster.kill()
        wait_for("the answers are known to be stale", lambda: world.metric("conclave_discovery_dns_stale") == 1)
        assert world.dig("web.service.conclave.") == ["127.0.0.5"]
        assert len(callers.failures) == failed, callers.failures
    finally:
        callers.stop()
    times = [float(line) for line in reloads.read_text().split()]
    assert len(times) > 3 and all(after - before > 0.5 for before, after in zip(times, times[1:])), times
    print(f"{len(callers.answers)} requests, {len(callers.failures)} failed: {callers.failures}")


def main(bin_dir):
    require("dig", "haproxy")
    with Cluster(bin_dir) as cluster, World(cluster) as world:
        tour(world, cluster)


if __name__ == "__main__":
    main(sys.argv[1])
