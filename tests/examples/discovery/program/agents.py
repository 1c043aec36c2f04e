#!/usr/bin/env python3
"""Agents with a real cluster: restarts under traffic, services that never pass, two machines with one id, and HTTP checks.

    agents.py BIN_DIRECTORY [TEST...]
"""
import contextlib
import http.client
import http.server
import json
import signal
import ssl
import subprocess
import threading

from harness import Certificates, Cluster, TestCase, decode, encode, free_ports, http_get, main, require, wait_for
from live import World


class Site(http.server.BaseHTTPRequestHandler):
    """Rejects HTTP/1.0 and keeps connections open."""
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if self.path == "/endless":
            self.send_response(200)
            self.end_headers()
            self.close_connection = True
            for _ in range(1000):
                self.wfile.write(b"x" * 65536)
            return
        status = {"/moved": 302, "/loop": 302, "/broken": 503}.get(self.path, 200)
        body = f"<p>db is\n down \x1b[2J</p>{'.' * 999}" if status == 503 else f"{self.path} {self.headers['Host']} {self.headers['Token']}"
        self.send_response(status if self.request_version == "HTTP/1.1" else 426)
        self.send_header("Location", "/loop" if self.path == "/loop" else "/target")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def server_bind(self):
        self.socket.bind(self.server_address)  # the inherited one asks a name server for its own name
        self.server_port = self.socket.getsockname()[1]


class AgentsTest(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, 1))
        self.cluster.start()
        self.cluster.await_ready()
        self.world = self.own(World(self.cluster))
        self.world.command += ["--timeout", "50s"]
        self.metrics_ports = {}

    def serve(self, tls=None):
        server = Server(("127.0.0.1", 0), Site)
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_port

    def write(self, host, name, text, port=80, address="127.0.0.1"):
        (self.folder / host).mkdir(exist_ok=True)
        (self.folder / "new").write_text(f'name = "{name.split(".")[0]}"\naddress = "{address}"\nport = {port}\n{text}\n')
        (self.folder / "new").rename(self.folder / host / name)

    def start_agent(self, host, *more):
        self.metrics_ports[host] = free_ports(1)[0]
        self.world.start_verb(host, "agent", "--host", host, "--services", self.folder / host, "--ttl", "10m", "--leave-after", "0",
                              "--metrics", f"127.0.0.1:{self.metrics_ports[host]}", *more)
        return self.world[host]

    def await_gauge(self, host, name, value):
        def values():
            lines = http_get(f"http://127.0.0.1:{self.metrics_ports[host]}/metrics")[1].splitlines()
            return [float(line.split()[-1]) for line in lines if line.startswith("conclave_discovery_agent_" + name)]
        wait_for(f"{name} of {host} is {value}", lambda: values() == [value], details=values)

    def stored(self, prefix):
        return self.cluster.call(0, "/v3/kv/range", {"key": encode(prefix), "range_end": encode(prefix[:-1] + "0")}).get("kvs", [])

    def record(self, service):
        return next((json.loads(decode(kv["value"])) for kv in self.stored(f"/conclave/service/{service}//")), {})

    def await_record(self, service, **fields):
        return wait_for(f"{service} has {fields}", lambda: fields.items() <= (record := self.record(service)).items() and record,
                        details=lambda: self.record(service))

    def request(self):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.world.proxy_port, timeout=60)) as connection:
            connection.request("GET", "/", headers={"Host": "shop"})
            return connection.getresponse().status

    @contextlib.contextmanager
    def traffic(self):
        """Looks the service up and sends it requests. Gives the set of outcomes."""
        outcomes, is_over = set(), threading.Event()

        def call():
            while not is_over.is_set():
                try:
                    outcomes.add((*self.world.dig("+tcp", "+time=15", "shop.service.conclave."), self.request()))
                except (OSError, http.client.HTTPException, subprocess.TimeoutExpired) as error:
                    outcomes.add(repr(error))
        thread = threading.Thread(target=call)
        thread.start()
        try:
            wait_for("the traffic flows", lambda: len(outcomes) > 0)
            yield outcomes
        finally:
            is_over.set()
            thread.join()

    def test_a_restart_fails_no_request_and_sigint_leaves_for_good(self):
        require("dig", "haproxy")
        world, hold = self.world, self.folder / "hold"
        self.write("a", "shop.toml", f'[check]\ncommand = ["sh", "-c", "while test -e {hold}; do sleep 1; done"]\ntimeout = "5m"', self.serve())
        agent = self.start_agent("a")
        first = self.await_record("shop", state="up")
        created = self.stored("/conclave/service/")[0]["create_revision"]
        pid_file, reloads = world.directory / "haproxy.pid", world.directory / "reloads"
        world.start_verb("dns", "dns", "--listen", f"127.0.0.1:{world.dns_port}")
        world.start_verb("render", "render", "--template", "haproxy", "--tag", "*", "--output", world.directory / "haproxy.cfg", "--settle", "0",
                         "--interval", "0", "--set", f"bind=127.0.0.1:{world.proxy_port}",
                         "--reload", f'echo reload >>"{reloads}"; haproxy -D -f "$FILE" -p "{pid_file}" -sf $(cat "{pid_file}" 2>/dev/null)')
        wait_for("HAProxy serves it", lambda: self.request() == 200, ignore=OSError)
        wait_for("DNS serves it", lambda: world.dig("shop.service.conclave.") == ["127.0.0.1"])  # dig prints its errors too
        hold.touch()  # the first check of each new agent does not end
        with self.traffic() as outcomes:
            for _ in range(2):
                self.assertEqual(agent.stop(), 0)
                self.assertEqual(self.record("shop")["state"], "up")
                self.assertIn("its agent is restarting", world.run("show", "shop").stdout)
                agent.start()
                agent.await_output("a:shop: registered")
                record = self.record("shop")
                self.assertEqual((record["state"], record["meta"], "restarting" in record), ("up", first["meta"], False))
        self.assertEqual(outcomes, {("127.0.0.1", 200)})
        self.assertEqual(reloads.read_text(), "reload\n")
        self.assertEqual(self.stored("/conclave/service/")[0]["create_revision"], created)
        self.assertEqual(agent.stop(signal.SIGINT), 0)
        wait_for("the service is gone", lambda: self.record("shop") == {})

    def test_services_end_after_restart_within(self):
        for host, within in (("a", "2s"), ("b", "0")):
            self.write(host, f"{host}.toml", "")
            self.start_agent(host, "--restart-within", within)
            self.await_record(host, state="up")
            self.assertEqual(self.world[host].stop(), 0)
        self.assertNotIn("stay registered", self.world["b"].output())
        wait_for("the records go long before --ttl", lambda: not self.stored("/conclave/service/"))

    def test_a_service_that_never_passed_is_shown_with_its_output(self):
        well = self.folder / "well"
        script = f"seq 50000; echo replica lags >&2; echo; test -e {well}"
        self.write("a", "db.TOML", f'[[check]]\ncommand = ["sh", "-c", "{script}"]\ninterval = "100ms"\ntimeout = "1m30s"\nfailures = 1000')
        self.write("a", "bad.toml", "", address="0.0.0.0")
        self.write("a", "cache.yaml", "")
        agent = self.start_agent("a")
        first = self.await_record("db", state="unhealthy")
        failure = "never passed: command sh: exited with code 1: replica lags\n"
        self.assertIn(failure, self.world.run("show", "db").stdout)
        self.assertIn("db a:db: " + failure, self.world.run("top", "--rounds", "1").stdout)
        self.assertRegex(self.world.run("ls").stdout, r"db +0 +0 +1  \(1 never passed\)")
        self.await_gauge("a", "never_passed", 1)
        self.await_gauge("a", "invalid_files", 1)
        agent.await_output("bad.toml: address: '0.0.0.0' must be")
        agent.await_output("cache.yaml: skipped")
        agent.stop()
        agent.start()
        agent.await_output("a:db: registered")
        self.assertEqual(self.await_record("db", state="unhealthy")["meta"], first["meta"])
        agent.process.send_signal(signal.SIGHUP)
        agent.await_output("SIGHUP")
        well.touch()
        self.assertEqual(set(self.await_record("db", state="up")["meta"]), {"checks", "failed"})
        self.await_gauge("a", "never_passed", 0)

    def test_the_first_machine_returns_when_its_id_is_free(self):
        well = self.folder / "well"
        self.write("a", "mail.toml", 'id = "mx"', 25)
        self.write("b", "mail.toml", f'id = "mx"\n[check]\ncommand = ["test", "-e", "{well}"]\ninterval = 0.1\ntimeout = 60', 26)
        self.start_agent("a")
        self.await_record("mail", port=25)

        def await_clash(holder, waiting):
            text = f"id clash: {holder} holds the id, {waiting} waits for it\n"
            wait_for(text, lambda: text in self.world.run("show", "mail").stdout)
            self.assertIn(text, self.world.run("top", "--rounds", "1").stdout)
            self.assertIn("(1 with an id clash)", self.world.run("ls").stdout)
            self.await_gauge(waiting[0], "id_clash", 1)

        second = self.start_agent("b")
        await_clash("a (127.0.0.1:25)", "b (127.0.0.1:26)")  # an unhealthy instance does not replace a healthy one
        well.touch()
        for how in (signal.SIGTERM, signal.SIGINT):
            await_clash("b (127.0.0.1:26)", "a (127.0.0.1:25)")
            second.stop(how)
            self.await_record("mail", port=25, state="up")
            self.await_gauge("a", "id_clash", 0)
            wait_for("the clash is gone", lambda: not self.stored("/conclave/service-clash/"))
            second.start()

    def test_http_checks(self):
        certificates = Certificates(self.folder, "client")
        certificates.issue("site", "DNS:shop.test")
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=certificates.ca)
        tls.load_cert_chain(certificates.certificate("site"), certificates.key("site"))
        tls.verify_mode = ssl.CERT_REQUIRED
        plain, secure = f'http = "http://127.0.0.1:{self.serve()}', f'http = "https://127.0.0.1:{self.serve(tls)}/"\n'
        secure += f'cert = "{certificates.certificate("client")}"\nkey = "{certificates.key("client")}"\n'
        closed = free_ports(1)[0]
        cases = {  # the check, and a part of its error
            "query": (plain + '?x=1"\nbody = "/?x=1 "', None),
            "headers": (plain + '/"\nheaders = {Host = "shop.test", Token = "t 1"}\nbody = "/ shop.test t 1"', None),
            "moved": (plain + '/moved"\nbody = "/target"', None),
            "expected": (plain + '/moved"\nstatus = 302', None),
            "unfollowed": (plain + '/moved"\nfollow_redirects = false', "status 302"),
            "loop": (plain + '/loop"', "redirects"),
            "broken": (plain + '/broken"', "status 503: <p>db is down \ufffd[2J</p>..."),
            "large": (plain + '/endless"', None),
            "lacking": (plain + '/endless"\nbody = "y"', "the first 256 KiB"),
            "closed": (f'http = "http://127.0.0.1:{closed}/"', "Connection refused"),
            "tls": (secure + f'cacert = "{certificates.ca}"\nserver_name = "shop.test"\nbody = "/ shop.test:"', None),
            "misnamed": (secure + f'cacert = "{certificates.ca}"', "subject name"),
            "untrusted": (secure + 'server_name = "shop.test"', "certificate"),
            "unverified": (secure + "verify = false", None),
        }
        for name, (check, _) in cases.items():
            self.write("a", f"{name}.toml", f"[[check]]\n{check}\ntimeout = 60")
        self.world.environment.update({f"{scheme}_proxy": f"http://127.0.0.1:{closed}" for scheme in ("http", "https", "all")}, no_proxy="", NO_PROXY="")
        self.start_agent("a")
        for name, (_, error) in cases.items():
            failing = self.await_record(name, state="unhealthy" if error else "up")["meta"].get("failing", "")
            self.assertIn(error or "", failing, name)
            self.assertLess(len(failing), 350, name)

    def test_missing_permissions_are_logged_and_dns_serves_once_it_may_read(self):
        require("dig")
        world, password = self.world, self.folder / "password"
        password.write_text("secret")
        self.cluster.ctl("put", "/conclave/service/ldap//a", json.dumps({"address": "127.0.0.6", "port": 389}))
        for user in ("root", "guest"):
            self.cluster.ctl("user", "add", user, "--password-file", password)
        self.cluster.ctl("role", "add", "reader")
        self.cluster.ctl("role", "grant", "reader", "read", "/conclave/service", "--prefix")
        self.cluster.ctl("user", "grant", "root", "root")
        self.cluster.ctl("auth", "enable")
        world.command += ["--user", "guest", "--password-file", password]
        (self.folder / "a").mkdir()
        self.start_agent("a").await_output("cannot read the drain requests")
        world.start_verb("dns", "dns", "--listen", f"127.0.0.1:{world.dns_port}")
        world["dns"].await_output("cannot read the services")
        self.cluster.ctl("--user", "root", "--password-file", password, "user", "grant", "guest", "reader")
        wait_for("DNS serves it", lambda: world.dig("ldap.service.conclave.") == ["127.0.0.6"])

    def test_the_environment_file_gives_the_flags(self):
        self.write("a", "ntp.toml", "")
        file = self.folder / "default"
        file.write_text(f'export GLOBAL_FLAGS="--endpoints {self.cluster.endpoints()}"\r\nexport DNS_FLAGS="--rate 5"\r\n'
                        f'export AGENT_FLAGS="--services {self.folder / "a"} --host clock"\r\n')
        self.world.spawn("a", [self.cluster.program("conclave-discovery"), "--environment-file", file, "agent"])
        self.assertRegex(self.await_record("ntp", state="up")["owner"], r"^clock:\d+/1$")


if __name__ == "__main__":
    main()
