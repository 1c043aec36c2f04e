#!/usr/bin/env python3
"""A property of the ready templates: for a random registry, nginx, HAProxy and promtool load the file, each request reaches its own
service or gets an error, and every instance that is left out is named.

    [SEEDS=FIRST:END] registries.py BIN_DIRECTORY
"""
import base64
import contextlib
import http.client
import http.server
import json
import os
import random
import re
import socket
import subprocess
import threading

import yaml
from harness import Cluster, Group, TestCase, free_ports, main, require, wait_for

SEEDS = range(*map(int, os.environ.get("SEEDS", "0:8").split(":")))
DOMAIN = "example.org"
SERVICES_MAX = 12
# The C library then sends no query, so only the names in /etc/hosts resolve.
NO_NAME_SERVERS = {"RES_OPTIONS": "attempts:0"}
FAMILIES = [
    [b"shop", b"Shop", b"SHOP", b"shop2", b"shop-eu"],
    [b"api", b"api.v2", b"API.v2", b"api.v2.eu", b"api." + b"v" * 60, b"api-v2"],
    [b"n" * 34, b"n" * 35, b"n" * 46, b"n" * 47, b"n" * 253, b"n" * 254, b"n" * 5000],
    [b"db_01", b"db_5F01", b"a/b", b"A/b", b"a_2fb", b"_", b"-", b"-i", b"--"],
    [b"if", b"unless", b"services", b"backend", b"default", b"localhost", b"unix", b"8080", b"127.0.0.1"],
    [b".", b".a", b"a.", b"a..b", b"*", b"*.org", b"~^", b"$host", b"%[src]", b'a "b" {};\n#', "caf\u00e9".encode(), b"\xff\xfe", b"a\0b"],
]
IDS = [b"1", b"a", b"A", b"host:web", b"x y", b"-", b"i" * 300, b"i" * 301, b"\xc3", b'"\n\\', "\u2028\u0085".encode()]
HOSTS_THAT_DO_NOT_RESOLVE = ["gone.invalid", "unix", "a_b.invalid."]
NO_ADDRESSES = ["", "0.0.0.0", "::", "[::1]", "127.0.0.1:80", "127.0.0.1 ", "127.0.0.1\0x", "127.0.0.256", "127.1", "0x7f000001", "::1%lo",
                "http://127.0.0.1", "a..b", "-x", "h" * 300, "127.0.0.1;\n}", "$host"]
TEXTS = ["", "blue", "1.4", "a,b", "a-b", "a_b", "0", "true", 'q"\\', "\0\t\r\n\x7f", "\x85\x9f\u2028\ufeff\uffff", "\U0001f600", "{{x}}", "k" * 2000]


class Backend(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Port", str(self.server.server_address[1]))
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


def serve(test, address, port):
    """Answers with its port until the test ends."""
    class Server(http.server.ThreadingHTTPServer):
        address_family = socket.AF_INET6 if ":" in address else socket.AF_INET
        request_queue_size = 128

        def server_bind(self):
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self.socket.bind(self.server_address)  # the inherited one asks a name server for its own name

        def handle_error(self, *_):
            pass  # health checks reset their connections

    server = Server((address, port), Backend)
    threading.Thread(target=server.serve_forever, args=[3600], daemon=True).start()
    test.addCleanup(server.server_close)


def answer_to(port, host):
    """The port of the backend that answered as a string, or else the status as a number."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request("GET", "/", headers={"Host": host})
        response = connection.getresponse()
        return response.getheader("Port", response.status)


def nginx_command(directory, included, options="master_process off;"):
    temporary = "".join(f"{kind}_temp_path {directory}/{kind};\n" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (directory / "nginx.conf").write_text(f"daemon off;\n{options}\npid {directory}/nginx.pid;\nerror_log stderr notice;\nevents {{}}\n"
                                          f"http {{\naccess_log off;\n{temporary}include {included};\n}}\n")
    return ["nginx", "-e", "stderr", "-p", directory, "-c", directory / "nginx.conf"]


def is_plain(name):
    return len(name) <= 253 and re.fullmatch(rb"[\w-]+(\.[\w-]+)*", name) is not None


def host_of(name):
    """As the README spells it; nothing if the service cannot have a host name."""
    word = name if is_plain(name) else re.sub(rb"[^\w.-]|_(?=[0-9A-F]{2})", lambda found: b"_%02X" % found[0][0], name)
    return word.decode().lower() if is_plain(word) else None


def is_utf8(text):
    return text.decode(errors="replace").encode() == text


class Registry:
    """Services that differ only in case share a backend's port; all others have their own."""

    def __init__(self, seed, ports, addresses):
        self.random = rng = random.Random(seed)
        self.known = [name for family in rng.sample(FAMILIES, 3) for name in family] + [rng.randbytes(rng.randint(1, 9)).replace(b"/", b"x")]
        names = rng.sample(self.known, rng.randint(1, SERVICES_MAX)) if seed else []
        self.ports = dict(zip(sorted({name.lower() for name in names}), ports))
        self.addresses = addresses
        self.records = {(name, one): self.record(name) for name in names for one in rng.sample(IDS, rng.randint(1, 3))}
        self.junk = {(name, b"junk"): rng.choice([b"", b"[]", b"{", b'{"address": "\xff"}']) for name in names[:1]}

    def record(self, name):
        rng = self.random
        return {"address": rng.choice(rng.choices([self.addresses, HOSTS_THAT_DO_NOT_RESOLVE, NO_ADDRESSES], [6, 1, 2])[0]),
                "port": rng.choices([self.ports[name.lower()], 0, 70000], [18, 1, 1])[0],
                "weight": rng.choice([0, 1, 1, 1, 2, 256, 257, 10**6, 10**12]),
                "state": rng.choices(["up", "draining", "unhealthy"], [10, 1, 1])[0],
                "version": rng.choice(TEXTS), "tags": rng.sample(TEXTS, rng.randint(0, 2)),
                "meta": {field: rng.choice(TEXTS) for field in rng.sample([*TEXTS, "failed"], rng.randint(0, 3))}}

    def store(self, cluster):
        def encoded(raw):
            return base64.b64encode(raw).decode()

        cluster.call(0, "/v3/kv/deleterange", {"key": encoded(b"/conclave/service/"), "range_end": encoded(b"/conclave/service0")}, timeout=60)
        values = {key: json.dumps(record).encode() for key, record in self.records.items()} | self.junk
        puts = [{"request_put": {"key": encoded(b"/conclave/service/%s//%s" % key), "value": encoded(value)}} for key, value in values.items()]
        cluster.call(0, "/v3/kv/txn", {"success": puts}, timeout=60)

    def wanted(self):
        return {key: record for key, record in self.records.items() if record["state"] == "up" and record["weight"]}

    def writable(self):
        return {key: record for key, record in self.wanted().items() if 0 < record["port"] < 65536 and record["address"] not in NO_ADDRESSES}

    def owners(self):
        """The service of each host name, in lower case."""
        owners = {}
        for name in sorted({name for name, _ in self.records}, key=lambda name: (not is_plain(name), name)):
            owners.setdefault(host_of(name), name.lower())
        owners.pop(None, None)
        return owners

    def expected(self, host, settings):
        """The port that must answer, or nothing if the request must fail."""
        host, owners = host.partition(":")[0].lower().rstrip("."), self.owners()
        if "domain" in settings:
            matches = [name for name in owners if host in (name, f"{name}.{DOMAIN}")]
        else:
            matches = [name for name in owners if f"{host}.".startswith(f"{name}.")]
        owner = owners.get(max(matches, key=len, default=settings.get("default", "").lower()))
        is_up = any(name.lower() == owner and record["address"] in self.addresses for (name, _), record in self.writable().items())
        return str(self.ports[owner]) if is_up else None

    def hosts_to_try(self):
        """Those of registered services and of services that are gone."""
        hosts = sorted({host_of(name) for name in self.known} - {None})
        other_forms = [self.random.choice([host, f"{host}.", f"{host.upper()}.{DOMAIN}.:80", f"{host}x", f"{host}.other.test"]) for host in hosts]
        return [f"{host}.{DOMAIN}" for host in hosts] + other_forms + ["unknown.test", "[::1]:80"]


class RegistriesTest(TestCase):
    def setUp(self):
        super().setUp()
        require("nginx", "haproxy", "promtool")
        self.cluster = self.own(Cluster(self.programs, 1))
        self.cluster.start()
        self.cluster.await_ready()
        self.group = self.own(Group(environment=NO_NAME_SERVERS))
        self.proxy_port, *self.ports = free_ports(1 + SERVICES_MAX)
        self.addresses = ["127.0.0.1", "localhost", "::1", "0:0:0:0:0:0:0:1"]
        for port in self.ports:
            serve(self, "127.0.0.1", port)
        try:
            for port in self.ports:
                serve(self, "::1", port)
        except OSError:
            print("this machine has no IPv6, so no instance has such an address")
            del self.addresses[2:]

    def render(self, template, output, settings):
        """Returns the warnings."""
        command = [self.cluster.program("conclave-discovery"), "--endpoints", self.cluster.endpoints(), "--timeout", "60s", "render", "--once",
                   "--strict", "--template", template, "--tag", "*", "--output", output, *(f"--set={name}={value}" for name, value in settings.items())]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False, env=os.environ | NO_NAME_SERVERS)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr

    def check_named(self, warnings, kind, count):
        # Long names are shortened in warnings, so two of them can be the same line.
        lines = [line for line in warnings.splitlines() if f"warning: left out {kind} " in line]
        if not any("...'" in line for line in lines):
            self.assertEqual(len(lines), count, warnings)
        self.assertEqual(bool(lines), count > 0, warnings)

    def check_balancer(self, registry, template, settings):
        output = self.group.directory / f"{template}.out"
        place = {"listen" if template == "nginx" else "bind": f"127.0.0.1:{self.proxy_port}"}
        warnings = self.render(template, output, settings | place)
        routed = {name for name, _ in registry.records if name.lower() in registry.owners().values() and host_of(name)}
        unresolved = [name for (name, _), record in registry.writable().items()
                      if template == "nginx" and name in routed and record["address"] in HOSTS_THAT_DO_NOT_RESOLVE]
        self.check_named(warnings, "instance", len(registry.wanted()) - len(registry.writable()) + len(unresolved))
        self.check_named(warnings, "service", len({name for name, _ in registry.records} - routed))
        self.check_named(warnings, "key", len(registry.junk))

        command = nginx_command(self.group.directory, output) if template == "nginx" else ["haproxy", "-db", "-f", output]
        balancer = self.group.spawn(template, command)
        wait_for(f"{template} listens", lambda: balancer.check_runs() and answer_to(self.proxy_port, "start"), ignore=OSError)
        for host in registry.hosts_to_try():
            expected = registry.expected(host, settings)
            if expected is None:
                self.assertIn(answer_to(self.proxy_port, host), (502, 503), f"{template} {settings}: {host}")
            else:
                # A busy machine may make a service miss a health check, but nothing excuses an answer from another.
                found = wait_for(f"{template} {settings} serves {host}", lambda: (got := answer_to(self.proxy_port, host)) not in (502, 503) and got)
                self.assertEqual(found, expected, f"{template} {settings}: {host}")
        self.group.kill(template)

    def check_targets(self, registry, seed):
        files = [self.group.directory / f"targets-{seed}.{ending}" for ending in ("json", "yml")]
        kept = {key: record for key, record in sorted(registry.writable().items()) if all(map(is_utf8, key))}
        for file in files:
            self.check_named(self.render("prometheus", file, {}), "instance", len(registry.wanted()) - len(kept))
        groups = json.loads(files[0].read_text())
        self.assertEqual(yaml.safe_load(files[1].read_text()) or [], groups)
        self.assertEqual(len(groups), len(kept))
        for group, ((name, one), record) in zip(groups, kept.items()):
            address = f"[{record['address']}]" if ":" in record["address"] else record["address"]
            labels = {"service": name.decode(), "service_id": one.decode(), "version": record["version"]}
            if record["tags"]:
                labels["__meta_conclave_tags"] = f",{','.join(record['tags'])},"
            for field in sorted(field.encode() for field in record["meta"] if field != "failed" and len(field) < 100):
                labels.setdefault("__meta_conclave_metadata_" + re.sub(rb"\W", b"_", field).decode(), record["meta"][field.decode()])
            self.assertEqual(group, {"targets": [f"{address}:{record['port']}"], "labels": labels})
        return files

    def test_each_request_reaches_its_own_service_or_gets_an_error(self):
        files = []
        for seed in SEEDS:
            print("seed", seed, flush=True)
            registry = Registry(seed, self.ports, self.addresses)
            registry.store(self.cluster)
            settings = {"domain": DOMAIN} if seed % 2 else {}
            default = {"default": registry.random.choice([name for name in registry.known if is_plain(name)]).decode()} if seed % 3 == 2 else {}
            self.check_balancer(registry, "nginx", settings)
            self.check_balancer(registry, "haproxy", settings | default)
            files += self.check_targets(registry, seed)
        config = self.group.directory / "prometheus.yml"
        config.write_text(json.dumps({"scrape_configs": [{"job_name": "services", "file_sd_configs": [{"files": list(map(str, files))}]}]}))
        checked = subprocess.run(["promtool", "check", "config", config], capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual((checked.returncode, "WARNING" in checked.stdout + checked.stderr), (0, False), checked)


if __name__ == "__main__":
    main()
