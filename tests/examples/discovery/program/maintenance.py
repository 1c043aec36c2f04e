#!/usr/bin/env python3
"""Maintenance of a machine, by an operator and by locksmithd's step, with real agents as stand-ins for machines.

    maintenance.py BIN_DIRECTORY [TEST...]
"""
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

from harness import Cluster, TestCase, encode, free_ports, http_get, main, require, wait_for
from live import WEB, Callers, World

STEP = pathlib.Path(__file__).resolve().parents[4] / "examples/discovery/deploy/20-discovery"


class MachinesTest(TestCase):
    """A cluster, and helpers to run agents and their steps."""

    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, 1))
        self.cluster.start()
        self.cluster.await_ready()
        self.world = self.own(World(self.cluster))
        self.world.command += ["--timeout", "50s"]

    def write(self, host, name, more="", address="127.0.0.9", service=None):
        """The instance passes while the file HOST/NAME.alive exists."""
        (self.folder / host / "services").mkdir(parents=True, exist_ok=True)
        alive = self.folder / host / f"{name}.alive"
        alive.touch()
        (self.folder / "new").write_text(f'name = "{service or name}"\naddress = "{address}"\nport = {self.world.web_port}\n{more}\n'
                                         f'[check]\nheartbeat = "{alive}"\nwithin = "1h"\ninterval = 0.05\nfailures = 1\n')
        (self.folder / "new").rename(self.folder / host / "services" / f"{name}.toml")
        return alive

    def start_agent(self, host, drain_time="0", ttl="10m", flags=()):
        agent = self.world.spawn(host, ["env", f"CONCLAVE_DISCOVERY_STATE_DIR={self.folder / host}", *self.world.command, "agent", "--host", host,
                                        "--services", self.folder / host / "services", "--ttl", ttl, "--leave-after", "0", "--drain-time", drain_time,
                                        *flags])
        agent.await_output("watching service files")
        return agent

    def step_environment(self, host):
        return {"PATH": f"{self.programs}:{os.environ['PATH']}", "CONCLAVE_DISCOVERY_STATE_DIR": str(self.folder / host), "LOCKSMITH_REASON": "kernel"}

    def step(self, host, action, code=0, **variables):
        done = subprocess.run([STEP, action], env=self.step_environment(host) | variables, capture_output=True, text=True, timeout=150, check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stderr

    def spawn_step(self, host, action, **variables):
        return self.world.spawn("step", ["env", *(f"{name}={value}" for name, value in (self.step_environment(host) | variables).items()), STEP, action])

    def await_health(self, host, problem=""):
        def last_line():
            done = subprocess.run([STEP, "health"], env=self.step_environment(host), capture_output=True, text=True, timeout=60, check=False)
            return done.stderr.splitlines()[-1] if done.returncode else ""
        wait_for(f"health says '{problem}'", lambda: problem in last_line() if problem else not last_line(), details=last_line)

    def states(self, service):
        """By machine: the reason of its maintenance, or else the state."""
        shown = json.loads(self.world.run("--json", "show", service).stdout or '{"instances": []}')
        return {one["owner"].split(":")[0]: one.get("maintenance", one["state"]) for one in shown["instances"]}

    def await_states(self, service, **expected):
        wait_for(f"{service} is {expected}", lambda: self.states(service) == expected, details=lambda: self.states(service))

    def operate(self, *words, code=0):
        done = self.world.run(*words)
        self.assertEqual(done.returncode, code, done)
        return done.stdout + done.stderr

    def start_traffic(self):
        """Calls `web` on the machines a and b through HAProxy. Returns the rendered file and the callers."""
        require("haproxy")
        world = self.world
        output, pid_file = world.directory / "haproxy.cfg", world.directory / "haproxy.pid"
        self.await_states("web", a="up", b="up")
        world.start_verb("render", "render", "--template", "haproxy", "--tag", "*", "--output", output, "--interval", "0", "--set", f"bind=127.0.0.1:{world.proxy_port}",
                         "--reload", f'haproxy -D -f "$FILE" -p "{pid_file}" -sf $(cat "{pid_file}" 2>/dev/null)')
        world["render"].await_output(": written")
        callers = Callers(world.proxy_port)
        self.addCleanup(callers.stop)
        wait_for("both answer", lambda: len(set(callers.answers)) == 2)
        callers.failures.clear()
        return output, callers


class MaintenanceTest(MachinesTest):
    def test_an_operator_and_a_reboot_end_only_their_own_maintenance_with_the_smallest_role(self):
        password = self.folder / "password"
        password.write_text("secret")
        self.cluster.ctl("role", "add", "discovery")
        for user in ("root", "discovery"):
            self.cluster.ctl("user", "add", user, "--password-file", password)
            self.cluster.ctl("user", "grant", user, user)
        for prefix in ("/conclave/service", "/conclave/gone/conclave/service", "/conclave/drain/"):
            self.cluster.ctl("role", "grant", "discovery", "readwrite", prefix, "--prefix")
        self.cluster.ctl("auth", "enable")
        self.world.command += ["--user", "discovery", "--password-file", password]
        for host in "ab":
            self.write(host, "web")
            self.start_agent(host)
        self.await_states("web", a="up", b="up")
        for action in ("start", "end"):
            self.assertIn("the machines are: a, b", self.operate("maintenance", action, "c", code=3))

        self.operate("maintenance", "start", "a", "--reason", "new disk")
        self.assertEqual(self.states("web"), {"a": "new disk", "b": "up"})
        self.write("a", "db")
        self.await_states("db", a="new disk")
        self.step("a", "drain", LOCKSMITH_OVERRIDE="1")
        self.await_states("web", a="new disk; rollout: kernel", b="up")
        self.assertRegex(self.operate("ls"), r"web +1 +1 +0  \(1 in maintenance\)\n\nmachine a is in maintenance: new disk; rollout: kernel\n")
        self.assertIn("machine a is in maintenance: new disk; rollout: kernel", self.operate("show", "web"))
        self.step("a", "undrain")
        self.await_states("web", a="new disk", b="up")
        self.await_health("a")

        self.world["a"].stop(signal.SIGINT)
        self.assertEqual(json.loads(self.operate("--json", "ls"))["maintenance"], [{"machine": "a", "reason": "new disk"}])
        self.start_agent("a")
        self.step("a", "drain", LOCKSMITH_OVERRIDE="1")
        self.assertIn("stays drained until its reboot or action is over", self.operate("maintenance", "end", "a"))
        self.assertEqual(self.states("web"), {"a": "rollout: kernel", "b": "up"})
        self.operate("drain", "db", "a:db")
        self.step("a", "undrain")
        self.await_states("web", a="up", b="up")
        self.await_states("db", a="draining")

    def test_maintenance_keeps_a_machine_up_unless_the_operator_overrides_it(self):
        def assert_refused():
            for action in ("gate", "drain"):
                for version, code in (("2", 75), ("3", 77)):
                    said = self.step("a", action, code=code, LOCKSMITH_STEP_VERSION=version)
                    self.assertEqual(said.splitlines()[-1], "in maintenance: firmware flash")
            self.step("a", "gate", code=77, LOCKSMITH_STEP_VERSION="3", LOCKSMITH_SERVICE="web")
            self.assertNotIn("rollout", self.operate("ls"))
            for action in ("gate", "drain", "undrain"):
                self.step("a", action, LOCKSMITH_OVERRIDE="1")

        self.write("a", "web")
        agent = self.start_agent("a")
        self.await_states("web", a="up")
        self.operate("maintenance", "start", "a", "--reason", "firmware flash")
        assert_refused()
        (self.folder / "a/services/web.toml").unlink()
        self.await_states("web")
        agent.stop(signal.SIGTERM)
        self.start_agent("a")
        assert_refused()
        self.operate("maintenance", "end", "a")
        self.step("a", "gate")
        self.step("a", "drain")

    def test_only_a_revert_goes_on_without_the_agent(self):
        self.write("a", "web")
        agent = self.start_agent("a", ttl="2s")
        self.await_states("web", a="up")
        self.step("a", "drain")
        self.step("a", "undrain")
        agent.stop(signal.SIGKILL)
        self.assertIn("cannot tell whether", self.step("a", "gate", code=75))
        self.step("a", "gate", LOCKSMITH_REVERT="1")
        self.step("a", "drain", LOCKSMITH_REVERT="1")
        self.assertEqual(self.states("web"), {})
        self.start_agent("a")
        self.await_states("web", a="rollout: kernel")
        self.step("a", "undrain")
        self.await_states("web", a="up")

    def test_maintenance_outlasts_a_stop_of_the_agent(self):
        self.write("a", "web")
        agent = self.start_agent("a")
        self.await_states("web", a="up")
        self.operate("maintenance", "start", "a")
        agent.stop(signal.SIGINT)
        for action in ("gate", "drain"):
            self.assertIn("stopped during a maintenance", self.step("a", action, code=77, LOCKSMITH_STEP_VERSION="3"))
        self.step("a", "gate", LOCKSMITH_OVERRIDE="1")
        self.operate("maintenance", "end", "a")
        agent = self.start_agent("a")
        self.await_states("web", a="up")
        agent.stop(signal.SIGINT)
        self.step("a", "gate")

    def test_maintenance_that_begins_during_a_drain_fails_it(self):
        self.write("a", "web")
        self.start_agent("a", drain_time="3s")
        self.await_states("web", a="up")
        step = self.spawn_step("a", "drain", LOCKSMITH_STEP_VERSION="3")
        step.await_output("waiting for --drain-time")
        step.pause()
        self.operate("maintenance", "start", "a")
        step.resume()
        self.assertEqual(step.process.wait(60), 77)

    def test_an_agent_that_is_cut_off_cannot_rule_out_maintenance_even_without_instances(self):
        (self.folder / "a/services").mkdir(parents=True)
        agent = self.start_agent("a")
        self.step("a", "drain")
        self.step("a", "undrain")
        self.cluster[0].pause()
        self.assertIn("cannot read /conclave/drain/", self.step("a", "gate", code=75))
        agent.stop(signal.SIGKILL)
        self.start_agent("a")
        self.assertIn("has not reached the cluster", self.step("a", "gate", code=75))
        self.assertIn("has not reached the cluster", self.step("a", "serves", code=75, LOCKSMITH_SERVICE="web"))
        self.cluster[0].resume()
        self.step("a", "drain")

    def test_ls_lists_a_drain_request_that_outlives_its_instance(self):
        self.write("a", "web")
        self.start_agent("a")
        self.await_states("web", a="up")
        self.operate("drain", "web", "a:web")
        self.assertIn("drained with `conclave-discovery drain`", self.operate("show", "web"))
        self.assertNotIn("undrain", self.operate("ls"))
        (self.folder / "a/services/web.toml").unlink()
        self.await_states("web")
        self.assertIn("run `conclave-discovery undrain web a:web`", self.operate("ls"))
        self.assertEqual(json.loads(self.operate("--json", "ls"))["unmatched_drains"], [{"service": "web", "id": "a:web"}])
        self.operate("undrain", "web", "a:web")
        self.assertNotIn("undrain", self.operate("ls"))

    def test_maintenance_that_no_agent_acts_on_is_withdrawn(self):
        record = json.dumps({"address": "127.0.0.9", "port": 81, "owner": "old:7/1"})
        self.cluster.call(0, "/v3/kv/put", {"key": encode("/conclave/service/web//old:web"), "value": encode(record)}, timeout=60)
        self.world.command[-1] = "2s"
        wait_for("the request is withdrawn", lambda: "was withdrawn" in self.operate("maintenance", "start", "old", code=1))

    def test_the_drain_lasts_through_a_reboot_and_health_waits_for_what_passed_before(self):
        web, _, _ = (self.write("a", name) for name in ("web", "removed", "mistyped"))
        self.write("a", "broken").unlink()
        for action in ("gate", "drain", "undrain", "health", "of-a-later-version"):
            self.step("a", action)
        agent = self.start_agent("a")
        self.step("a", "drain")
        self.assertEqual([self.states(name) for name in ("web", "broken")], [{"a": "rollout: kernel"}] * 2)
        web.unlink()
        agent.await_output("a:web: unhealthy")
        self.step("a", "drain")
        agent.stop(signal.SIGINT)
        self.await_health("a", "the discovery agent is not running")
        (self.folder / "a/services/removed.toml").unlink()
        self.write("a", "mistyped", "wieght = 2")
        agent.start()
        self.await_states("web", a="rollout: kernel")
        self.step("a", "undrain")
        self.await_health("a", "mistyped.toml is invalid: wieght")
        self.write("a", "mistyped")
        self.await_health("a", "an instance of web passed its checks before the drain, but fails now: heartbeat")
        web.touch()
        self.await_states("web", a="up")
        self.await_states("mistyped", a="up")
        self.step("a", "drain", LOCKSMITH_PROBATION="1")
        self.step("a", "undrain")
        self.assertEqual(self.step("a", "health", code=1), "an instance of removed is missing, because its file is gone or names another service\n")
        self.step("a", "accept")
        self.await_health("a")
        self.assertEqual(self.states("web"), {"a": "up"})

        self.step("a", "drain")
        self.world.kill("a")
        self.step("a", "undrain")
        agent.start()
        self.await_states("web", a="up")

    def test_maintenance_and_retirement_are_no_regression_and_hide_none(self):
        web = self.write("a", "web")
        agent = self.start_agent("a")
        self.step("a", "drain")
        self.step("a", "undrain")
        web.unlink()
        self.await_health("a", "fails now")
        self.operate("maintenance", "start", "a")
        self.step("a", "health", code=1, LOCKSMITH_STEP_VERSION="2")
        web.touch()
        self.await_health("a")
        for version, code in (("1", 0), ("x", 0), ("2", 76), ("10", 76)):
            self.step("a", "health", code=code, LOCKSMITH_STEP_VERSION=version)
        (self.folder / "a/services/web.toml").unlink()
        self.await_states("web")
        self.step("a", "health")
        agent.stop(signal.SIGINT)
        self.step("a", "health")
        self.write("a", "web")
        agent.start()
        self.await_states("web", a="no reason given")
        self.world.kill("a")
        self.assertIn("agent is not running", self.step("a", "health", code=1))

    def test_the_files_of_version_0_5_0_are_read(self):
        name = {"service": "web", "id": "a:web"}
        web = self.write("a", "web", "drain = true")
        web.unlink()
        record = self.folder / "a/reboot.json"
        record.write_text(json.dumps({"had_agent": True, "reason": "kernel", "passing": [name | {"file": "web.toml"}]}))
        (self.folder / "a/regressed.json").write_text(json.dumps([name]))
        self.start_agent("a")
        self.await_states("web", a="rollout: kernel")
        self.step("a", "undrain")
        self.assertEqual(json.loads(record.read_text())["passing"], [name])
        self.await_health("a", "fails now")
        web.touch()
        self.await_health("a")

    def test_a_primary_returns_as_a_replica_and_is_promoted_again(self):
        alive = {f"{host}:{role}": self.write(host, role, 'min_available = "50%"', service="db") for host in "ab" for role in ("primary", "replica")}

        def up():
            shown = json.loads(self.world.run("--json", "show", "db").stdout or '{"instances": []}')
            return {one["id"] for one in shown["instances"] if one["state"] == "up"}

        def assign(*roles):
            for role, file in alive.items():
                if role in roles:
                    file.touch()
                else:
                    file.unlink(missing_ok=True)
            wait_for(f"{roles} are up", lambda: up() == set(roles), details=up)

        metrics = f"127.0.0.1:{free_ports(1)[0]}"
        self.start_agent("a", flags=["--metrics", metrics])
        self.start_agent("b")
        assign("a:primary", "b:replica")
        wait_for("one idle role", lambda: re.findall(r"_idle_role\{.*(primary|replica).*\} 1", http_get(f"http://{metrics}/metrics")[1]) == ["replica"])
        self.step("a", "check")
        self.step("a", "drain")
        self.step("b", "gate", code=75)
        assign("b:primary")
        self.step("a", "undrain")
        self.await_health("a", "fails now in every role")
        for roles in (("a:replica", "b:primary"), ("a:primary",)):
            assign(*roles)
            self.await_health("a")

    def test_a_drain_waits_for_the_cluster(self):
        self.write("a", "web")
        self.start_agent("a")
        self.await_states("web", a="up")
        self.cluster[0].pause()
        step = self.spawn_step("a", "drain")
        self.assertIn("cannot tell whether the services can spare this machine", self.step("a", "gate", code=75))
        step.await_output("waiting: cannot tell whether")
        self.assertNotIn("draining", self.world["a"].output())
        self.assertTrue(step.runs())
        self.cluster[0].resume()
        self.assertEqual(step.process.wait(60), 0)

    def test_a_machine_in_maintenance_leaves_a_shared_id_to_the_other(self):
        for host in "ab":
            self.write(host, "db", 'id = "primary"')
            self.start_agent(host)
            self.await_states("db", **{host: "up"})
        self.step("b", "drain")
        self.await_states("db", a="up")
        self.world["b"].stop(signal.SIGINT)
        self.start_agent("b").await_output("id clash")
        self.assertEqual(self.states("db"), {"a": "up"})

    def test_no_request_fails_when_a_drained_machine_goes_down(self):
        require("dig")
        world = self.world
        for host, address in (("a", "127.0.0.2"), ("b", "127.0.0.3")):
            world.spawn("web " + host, [sys.executable, "-c", WEB, address, world.web_port])
            wait_for(f"{address} listens", lambda: world.is_listening(address))
            self.write(host, "web", address=address)
            self.start_agent(host, drain_time="2s")
        world.start_verb("dns", "dns", "--listen", f"127.0.0.1:{world.dns_port}")
        output, callers = self.start_traffic()
        began = time.monotonic()
        self.step("a", "drain")
        self.assertGreaterEqual(time.monotonic() - began, 2)
        world.kill("web a", "a")
        answered = len(callers.answers)
        wait_for("more requests are answered", lambda: len(callers.answers) > answered + 50)
        self.assertEqual(callers.failures, [])
        world.await_names("one machine is drained", "127.0.0.3")
        wait_for("the file lacks the machine", lambda: "127.0.0.2" not in output.read_text())


if __name__ == "__main__":
    main()
