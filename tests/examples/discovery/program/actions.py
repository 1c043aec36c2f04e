#!/usr/bin/env python3
"""The step around an action, which drains one service and reboots nothing: the packaged step with real agents.

    actions.py BIN_DIRECTORY [TEST...]
"""
import json
import signal
import socketserver
import sys
import threading

from harness import decode, encode, main, wait_for
from live import WEB
from maintenance import MachinesTest

ONLY_WEB = {"LOCKSMITH_SERVICE": "web", "LOCKSMITH_REASON": "deploy"}
WEB_DRAINED = "rollout: deploy (only web)"
# HAProxy retries a refused connection elsewhere, so this service answers with errors while its file says that it is starting.
SLOW_WEB = "import os" + WEB.replace("send_response(200)", "send_response(503 if os.path.exists(sys.argv[3]) else 200)")


class OneServiceTest(MachinesTest):
    def start_pair(self):
        alive = {f"{host}:{name}": self.write(host, name) for host in "ab" for name in ("web", "db")}
        for host in "ab":
            self.start_agent(host)
        for name in ("web", "db"):
            self.await_states(name, a="up", b="up")
        return alive

    def test_only_the_minimum_and_the_files_of_the_drained_service_count(self):
        alive = self.start_pair()
        alive["b:db"].unlink()
        self.await_states("db", a="up", b="unhealthy")
        self.assertIn("service db needs", self.step("a", "gate", code=75))
        self.write("a", "db", "wieght = 2")
        self.world["a"].await_output("wieght")
        self.step("a", "gate", **ONLY_WEB)
        self.step("a", "drain", **ONLY_WEB)
        self.assertEqual([self.states(name)["a"] for name in ("web", "db")], [WEB_DRAINED, "up"])
        self.assertIn("service web needs", self.step("b", "drain", code=76, LOCKSMITH_STEP_VERSION="3", **ONLY_WEB))
        self.assertIn("would not come back", self.step("a", "drain", code=75))
        self.assertEqual([self.states(name)["a"] for name in ("web", "db")], [WEB_DRAINED, "up"])
        self.step("a", "undrain", **ONLY_WEB)
        self.await_states("web", a="up", b="up")

    def test_a_reboot_widens_the_drain_and_keeps_the_first_record(self):
        alive = self.start_pair()
        self.step("a", "drain", **ONLY_WEB)
        self.world["a"].stop(signal.SIGTERM)
        self.start_agent("a")
        self.step("b", "drain", LOCKSMITH_SERVICE="db")
        self.assertIn("b:db is drained for a rollout", self.step("a", "drain", code=75))
        self.step("b", "undrain")
        self.await_states("db", a="up", b="up")
        alive["a:web"].unlink()
        self.world["a"].await_output("a:web: unhealthy")
        wait_for("b has given up its claim", lambda: "service-reboot/b" not in self.claims())
        for variables in ({}, ONLY_WEB):
            self.step("a", "drain", **variables)
            self.assertRegex(self.states("db")["a"], "^rollout: (kernel|deploy)$")
            self.assertNotIn("web", self.claims())
        self.step("a", "undrain", **ONLY_WEB)
        self.await_states("db", a="up", b="up")
        self.await_health("a", "an instance of web passed its checks before the drain, but fails now")

    def claims(self):
        found = self.cluster.call(0, "/v3/kv/range", {"key": encode("/conclave/service-reboot/"), "range_end": encode("/conclave/service-reboot0")}, timeout=60)
        return " ".join(decode(kv["key"]) + decode(kv["value"]) for kv in found.get("kvs", []))

    def test_serves(self):
        self.assertIn("no discovery agent is in use", self.step("a", "serves", code=1, **ONLY_WEB))
        self.write("a", "web").unlink()
        agent = self.start_agent("a")
        self.await_states("web", a="unhealthy")
        self.step("a", "serves", **ONLY_WEB)
        self.assertEqual(self.step("a", "serves", code=1, LOCKSMITH_SERVICE="we"), "this machine has no instance of we\n")
        for name in ("", "web\ndb"):
            self.step("a", "serves", code=2, LOCKSMITH_SERVICE=name)
        agent.stop(signal.SIGTERM)
        self.assertIn("agent is not running", self.step("a", "serves", code=75, **ONLY_WEB))

    def test_the_agent_of_version_0_6_0_cannot_drain_one_service_but_reports_maintenance(self):
        instance = {"file": "web.toml", "service": "web", "id": "a:web", "healthy": True, "passed": True, "published": True, "failing": "",
                    "drained_by_operator": False, "endpoint": "127.0.0.9:80"}
        status = {"started": True, "drains_for_reboot": False, "drain_time_ms": 0, "instances": [instance], "drained": [], "counted": [],
                  "in_maintenance": False, "answers_in_json": True, "invalid_files": {}}

        class OldAgent(socketserver.StreamRequestHandler):
            def handle(self):
                answers = {b"status\n": "+" + json.dumps(status), b"gate json\n": "+null", b"claim json\n": "+null"}
                self.wfile.write(answers.get(self.rfile.readline(), "-the agent does not know the request").encode() + b"\0")

        (self.folder / "a").mkdir()
        agent = socketserver.UnixStreamServer(str(self.folder / "a/agent.sock"), OldAgent)
        threading.Thread(target=agent.serve_forever, daemon=True).start()
        self.addCleanup(agent.server_close)
        self.addCleanup(agent.shutdown)
        for action in ("gate", "drain"):
            self.assertIn("too old to drain only web", self.step("a", action, code=1, **ONLY_WEB))
        self.assertFalse((self.folder / "a/reboot.json").exists())
        self.step("a", "serves", **ONLY_WEB)
        self.step("a", "gate")
        status["in_maintenance"] = True
        self.step("a", "gate", code=77, LOCKSMITH_STEP_VERSION="3")


class FreshChecksTest(MachinesTest):
    def write_check(self, host, name, check, address="127.0.0.9"):
        (self.folder / host / "services").mkdir(parents=True, exist_ok=True)
        (self.folder / host / f"services/{name}.toml").write_text(f'name = "{name}"\naddress = "{address}"\nport = {self.world.web_port}\n[check]\n{check}\n')

    def start_rarely_checked(self, name):
        """The check reads its result from a file, and then waits while NAME.slow exists. Only an undrain runs it again."""
        base = self.folder / name
        base.with_suffix(".alive").touch()
        script = f"test -e {base}.alive; result=$?; touch {base}.began; while test -e {base}.slow; do sleep 0.05; done; exit $result"
        self.write_check("a", name, f'command = ["sh", "-c", "{script}"]\ninterval = "1h"\ntimeout = "5m"')
        return (base.with_suffix(suffix) for suffix in (".alive", ".slow", ".began"))

    def test_a_cancelled_drain_returns_the_traffic_at_once(self):
        self.start_rarely_checked("web")
        self.start_agent("a")
        for variables in ({}, ONLY_WEB):
            self.step("a", "drain", **variables)
            self.step("a", "undrain", **variables)
            self.await_states("web", a="up")
            self.await_health("a")

    def test_results_from_before_the_undrain_do_not_count(self):
        alive, slow, _ = self.start_rarely_checked("web")
        agent = self.start_agent("a")
        for is_agent_down in (False, True):
            self.step("a", "drain", **ONLY_WEB)
            alive.unlink()
            slow.touch()
            if is_agent_down:
                agent.stop(signal.SIGTERM)
            self.step("a", "undrain", **ONLY_WEB)
            if is_agent_down:
                self.start_agent("a")
            self.await_health("a", "no clear result yet")
            self.assertEqual(self.states("web"), {"a": WEB_DRAINED})
            slow.unlink()
            self.await_states("web", a="unhealthy")
            self.step("a", "health", code=1)
            alive.touch()
            self.await_states("web", a="up")
            self.await_health("a")

    def test_a_run_that_began_before_the_undrain_does_not_count(self):
        alive, slow, began = self.start_rarely_checked("web")
        agent = self.start_agent("a")
        self.step("a", "drain")
        agent.stop(signal.SIGTERM)
        slow.touch()
        began.unlink()
        agent = self.start_agent("a")
        wait_for("a run has seen the old service", began.exists)
        alive.unlink()
        self.step("a", "undrain")
        slow.unlink()
        self.await_states("web", a="unhealthy")
        self.assertNotIn("a:web: healthy", agent.output().partition("no longer draining")[2])

    def test_another_service_keeps_its_traffic_but_must_pass_again(self):
        self.write("a", "web")
        _, slow, _ = self.start_rarely_checked("db")
        self.start_agent("a")
        self.step("a", "drain", **ONLY_WEB)
        slow.touch()
        self.step("a", "undrain", **ONLY_WEB)
        self.await_states("web", a="up")
        self.assertIn("an instance of db", self.step("a", "health", code=75))
        self.assertEqual(self.states("db"), {"a": "up"})
        slow.unlink()
        self.await_health("a")

    def test_no_request_fails_while_a_slow_service_restarts_on_both_machines(self):
        world, addresses = self.world, {"a": "127.0.0.2", "b": "127.0.0.3"}

        def start_web(host):
            world.spawn("web " + host, [sys.executable, "-c", SLOW_WEB, addresses[host], world.web_port, self.folder / f"starting-{host}"])
            wait_for(f"{host} listens", lambda: world.is_listening(addresses[host]))

        for host, address in addresses.items():
            start_web(host)
            self.write_check(host, "web", f'http = "http://{address}:{world.web_port}/"', address)
            self.start_agent(host, drain_time="2s")
        _, callers = self.start_traffic()
        for host, address in addresses.items():
            self.step(host, "drain", **ONLY_WEB)
            world.kill("web " + host)
            (self.folder / f"starting-{host}").touch()
            start_web(host)
            self.step(host, "undrain", **ONLY_WEB)
            self.await_health(host, "fails now")
            answered = len(callers.answers)
            wait_for("more requests are answered", lambda: len(callers.answers) > answered + 50)
            (self.folder / f"starting-{host}").unlink()
            self.await_health(host)
            answered = len(callers.answers)
            wait_for(f"{host} answers again", lambda: address in callers.answers[answered:])
        self.assertEqual(callers.failures, [])


if __name__ == "__main__":
    main()
