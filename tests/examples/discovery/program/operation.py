#!/usr/bin/env python3
"""What operators do to a running installation: revoke rights, restore the cluster, restart a large agent, and mistype.

    [SERVICES=NUMBER] operation.py BIN_DIRECTORY [TEST...]
"""
import json
import os
import shutil
import subprocess

from harness import Cluster, TestCase, decode, encode, free_ports, http_get, main, require, wait_for
from live import World

SERVICES = int(os.environ.get("SERVICES", "150"))


class OperationTest(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, 1))
        self.cluster.start()
        self.cluster.await_ready()
        self.world = self.own(World(self.cluster))
        self.world.command += ["--timeout", "50s"]
        (self.folder / "services").mkdir()
        (self.folder / "template").write_text("{{#instances}}{{service_name}} {{/instances}}{{#keys}}{{value}}{{/keys}}")

    def write(self, name, more=""):
        (self.folder / "new").write_text(f'name = "{name}"\naddress = "127.0.0.9"\nport = 81\n{more}\n')
        (self.folder / "new").rename(self.folder / "services" / f"{name}.toml")

    def start(self, name, *words):
        self.world.start_verb(name, *words)
        return self.world[name]

    def start_agent(self):
        return self.start("agent", "agent", "--host", "a", "--services", self.folder / "services", "--ttl", "10m")

    def start_render(self, name, *more):
        return self.start(name, "render", "--template", self.folder / "template", "--output", self.folder / name, "--keys", "/app/",
                          "--interval", "0", "--settle", "0", *more)

    def start_dns(self, *more):
        require("dig")
        return self.start("dns", "dns", "--listen", f"127.0.0.1:{self.world.dns_port}", *more)

    def await_text(self, name, text):
        file = self.folder / name
        wait_for(f"{name} is '{text}'", lambda: file.read_text() == text, ignore=FileNotFoundError)

    def await_address(self, service):
        wait_for(f"DNS serves {service}", lambda: self.world.dig(f"{service}.service.conclave.") == ["127.0.0.9"])

    def await_gauge(self, name, value):
        line = f"conclave_discovery_render_{name} {value}"
        wait_for(line, lambda: line in http_get(f"http://127.0.0.1:{self.world.metrics_port}/metrics")[1].splitlines())

    def records(self):
        found = self.cluster.call(0, "/v3/kv/range", {"key": encode("/conclave/service/"), "range_end": encode("/conclave/service0")}, timeout=60)
        return [json.loads(decode(kv["value"])) for kv in found.get("kvs", [])]

    def register(self, service, *login):
        self.cluster.ctl(*login, "put", f"/conclave/service/{service}//1", json.dumps({"address": "127.0.0.9", "port": 81}))

    def test_revoked_rights_are_logged_and_their_return_is_noticed(self):
        password = self.folder / "password"
        password.write_text("secret")
        root = ["--user", "root", "--password-file", password]
        prefixes = ("/conclave/service", "/conclave/drain/", "/app/")
        self.cluster.ctl("role", "add", "reader")
        for user, role in (("root", "root"), ("guest", "reader")):
            self.cluster.ctl("user", "add", user, "--password-file", password)
            self.cluster.ctl("user", "grant", user, role)
        for prefix in prefixes:
            self.cluster.ctl("role", "grant", "reader", "readwrite", prefix, "--prefix")
        self.cluster.ctl("auth", "enable")
        self.world.command += ["--user", "guest", "--password-file", password]
        self.write("ldap")
        agent, dns = self.start_agent(), self.start_dns()
        render = self.start_render("out", "--metrics", f"127.0.0.1:{self.world.metrics_port}", "--check", '! grep -q bad "$FILE"')
        self.await_text("out", "ldap ")
        self.await_address("ldap")
        self.await_gauge("stale", 0)
        self.await_gauge("failing", 0)
        views = ((agent, "drain requests"), (dns, "services"), (render, "services"), (render, "keys"))
        for prefix in prefixes:
            self.cluster.ctl(*root, "role", "revoke", "reader", prefix, "--prefix")
        for program, subject in views:
            program.await_output(f"cannot read the {subject}")
            self.assertRegex(program.output(), f"cannot read the {subject}.*(?i:permission)")
        self.await_gauge("stale", 1)
        self.register("mail", *root)
        self.cluster.ctl(*root, "put", "/app/a", "good")
        self.cluster.ctl(*root, "put", "/conclave/drain/ldap//a:ldap", "{}")
        for prefix in prefixes:
            self.cluster.ctl(*root, "role", "grant", "reader", "readwrite", prefix, "--prefix")
        for program, subject in views:
            program.await_output(f"can read the {subject} again")
        self.await_text("out", "mail good")
        self.await_address("mail")
        self.await_gauge("stale", 0)
        for value, failing in (("bad", 1), ("better", 0)):
            self.cluster.ctl(*root, "put", "/app/a", value)
            self.await_gauge("failing", failing)

    def test_the_daemons_follow_a_restored_and_an_empty_cluster(self):
        member, snapshot = self.cluster[0], self.folder / "snapshot"
        self.write("early")
        agent = self.start_agent()
        agent.await_output("a:early: registered")
        self.cluster.ctl("snapshot", "save", snapshot)
        agent.stop()  # so that the backup has the record of another process
        self.write("late")
        agent.start()
        self.start_dns("--restore-grace", "10m")
        self.start_render("patient", "--restore-grace", "10m")
        self.start_render("hasty", "--restore-grace", "100ms")
        for marker, restored in (("restored", "early "), ("empty", "")):
            agent.await_output("a:early: registered")
            self.await_text("hasty", "early late ")
            wait_for("both are rendered", lambda: "early late " in (self.folder / "patient").read_text(), ignore=FileNotFoundError)
            self.await_address("late")
            agent.pause()
            self.cluster.stop()
            shutil.rmtree(member.directory)
            if restored:
                subprocess.run([self.cluster.program("conclave-restore"), "--from", snapshot, "--data-dir", member.directory, "--name", member.name,
                                "--members", self.cluster.member_list()], check=True, capture_output=True, timeout=60)
            self.cluster.start()
            self.cluster.await_ready()
            self.register(marker)
            self.await_text("hasty", f"{restored}{marker} ")
            wait_for("the new cluster is rendered", lambda: marker in (self.folder / "patient").read_text())
            self.assertLessEqual({"early", "late"}, set((self.folder / "patient").read_text().split()))
            self.await_address(marker)
            self.await_address("late")
            self.cluster.ctl("del", f"/conclave/service/{marker}//1")
            wait_for("a new instance goes at once", lambda: marker not in (self.folder / "patient").read_text())
            agent.resume()
            wait_for("the agent is back", lambda: [one["owner"].split("/")[0] for one in self.records()] == [f"a:{agent.pid}"] * 2, details=self.records)
        self.assertNotIn("id clash", agent.output())

    def test_a_large_agent_hands_all_services_over(self):
        for number in range(SERVICES):
            self.write(f"s{number}")
        agent = self.start_agent()
        wait_for("all are registered", lambda: agent.output().count(": registered") == SERVICES)
        self.assertEqual(agent.stop(), 0)
        self.assertIn("stay registered", agent.output())
        self.assertEqual([one.get("restarting") for one in self.records()], [True] * SERVICES)

    def test_typos_and_instances_without_traffic_are_pointed_out(self):
        run = self.world.run
        self.write("Shop", "weight = 0")
        self.start_agent().await_output("registered")
        self.assertRegex(run("ls").stdout, r"Shop +1 +0 +0  \(1 up with weight 0: no traffic\)")
        self.assertEqual(json.loads(run("--json", "ls").stdout)["services"][0]["weight_zero"], 1)
        self.assertIn("did you mean 'Shop'?", run("show", "SHOP").stderr)
        self.cluster.ctl("put", "/conclave/drain/gone//1", "{}")
        for service, instance, code in (("Shop", "a:Shop", 0), ("Shop", "a:Shp", 3), ("Shp", "a:Shop", 3), ("gone", "1", 0), ("gone", "1", 3)):
            done = run("undrain", service, instance)
            self.assertEqual((done.returncode, "has no instance" in done.stderr), (code, code == 3), done)
        self.world.command[1:] = ["--endpoints", f"127.0.0.1:{free_ports(1)[0]}", "--timeout", "200ms"]
        self.assertIn("the cluster did not answer within --timeout", run("ls").stderr)


if __name__ == "__main__":
    main()
