#!/usr/bin/env python3
"""A reboot never takes a service below its minimum: the packaged step with real agents.

    availability.py BIN_DIRECTORY [TEST...]
"""
import concurrent.futures
import json
import shutil
import signal
import socket
import subprocess

from harness import decode, encode, main, wait_for
from maintenance import STEP, MachinesTest

CLAIMS, ROSTER = "/conclave/service-reboot/", "/conclave/service-roster/"


class AvailabilityTest(MachinesTest):
    def start_web(self, hosts, more=""):
        alive = [self.write(host, "web", more) for host in hosts]
        for host in hosts:
            self.start_agent(host)
        self.await_states("web", **dict.fromkeys(hosts, "up"))
        self.await_keys(ROSTER, *(f"web//{host}" for host in hosts))
        return alive

    def keys(self, prefix):
        found = self.cluster.call(0, "/v3/kv/range", {"key": encode(prefix), "range_end": encode(prefix[:-1] + "0")}, timeout=60)
        return [decode(kv["key"]).removeprefix(prefix) for kv in found.get("kvs", [])]

    def await_keys(self, prefix, *names):
        wait_for(f"{prefix} has {names}", lambda: self.keys(prefix) == list(names), details=lambda: self.keys(prefix))

    def await_step(self, host, action, code):
        def run():
            return subprocess.run([STEP, action], env=self.step_environment(host), capture_output=True, timeout=150, check=False)
        wait_for(f"{action} exits with {code}", lambda: run().returncode == code)

    def register(self, host, **more):
        record = json.dumps({"address": "127.0.0.9", "port": 81, "owner": f"{host}:7/1", **more})
        self.cluster.call(0, "/v3/kv/put", {"key": encode(f"/conclave/service/web//{host}:web"), "value": encode(record)}, timeout=60)

    def race(self, hosts, winners):
        def drain(host):
            return subprocess.run([STEP, "drain"], env=self.step_environment(host), capture_output=True, timeout=150, check=False).returncode
        # The paused member makes the agents' requests arrive together.
        with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
            self.cluster[0].pause()
            codes = pool.map(drain, hosts)
            wait_for("all ask", lambda: all((self.folder / host / "reboot.json").exists() for host in hosts))
            self.cluster[0].resume()
            self.assertEqual(sorted(codes), [0] * winners + [75] * (len(hosts) - winners))
        self.assertEqual(list(self.states("web").values()).count("rollout: kernel"), winners)

    def test_machines_that_ask_together_leave_the_minimum(self):
        self.start_web("abcd", 'min_available = "50%"')
        self.race("abcd", winners=2)

    def test_the_same_with_more_instances_than_a_transaction_can_compare(self):
        self.start_web("abc", "min_available = 132")
        for number in range(130):
            self.register(f"m{number}")
        self.race("abc", winners=1)

    def test_the_last_healthy_instance_waits_and_the_sick_one_may_reboot(self):
        _, alive = self.start_web("ab")
        self.step("a", "drain")
        self.step("a", "gate")
        self.step("b", "check")
        alive.unlink()
        self.await_states("web", a="rollout: kernel", b="unhealthy")
        refusal = "service web needs 1 instance taking traffic, and would have 0: b:web is unhealthy\n"
        self.assertIn(refusal, self.step("a", "gate", code=75))
        self.step("a", "undrain")
        self.assertIn(refusal, self.step("a", "drain", code=75))
        self.await_states("web", a="up", b="unhealthy")
        self.await_keys(CLAIMS)
        self.assertIn("instance b:web of web fails its checks: heartbeat", self.step("b", "check", code=1))
        self.step("b", "drain")
        self.step("b", "undrain")
        self.operate("maintenance", "start", "b")
        self.step("b", "check")

    def test_a_machine_counts_while_it_is_down_until_it_is_forgotten(self):
        self.start_web("ab")
        self.step("b", "drain")
        self.world["b"].stop(signal.SIGINT)
        self.assertIn("b:web is drained for a rollout", self.step("a", "drain", code=75))
        for action in ("gate", "drain"):
            self.assertIn("b:web is drained for a rollout", self.step("a", action, code=76, LOCKSMITH_STEP_VERSION="2"))
        self.world["b"].start()
        self.await_states("web", a="up", b="rollout: kernel")
        self.assertEqual(self.keys(CLAIMS), ["b"])
        self.step("b", "undrain")
        self.await_keys(CLAIMS)
        self.cluster.ctl("put", CLAIMS + "b", "{}")  # as a delayed write would
        self.await_keys(CLAIMS)

        self.assertIn("still has registered instances", self.operate("forget", "b", code=2))
        self.world["b"].stop(signal.SIGINT)
        self.assertIn("conclave-discovery forget b", self.step("a", "gate", code=75, LOCKSMITH_STEP_VERSION="2"))
        self.assertIn("machine b is absent from: web", self.operate("ls"))
        self.assertIn("left on one machine, which may reboot unless the service sets min_available: web on a\n", self.operate("forget", "b"))
        self.operate("forget", "b", code=3)
        self.step("a", "drain")

    def test_the_step_forgets_a_machine_with_or_without_a_local_agent(self):
        self.start_web("abc")
        self.assertIn("still has registered instances", self.step("a", "forget", code=1, LOCKSMITH_HOST="b"))
        self.world["b"].stop(signal.SIGINT)
        self.assertEqual(self.step("a", "forget", LOCKSMITH_HOST="b"), "forgot the service instances of b\n")
        self.assertEqual(self.step("a", "forget", LOCKSMITH_HOST="b"), "no service has an instance on b\n")
        self.world["c"].stop(signal.SIGINT)
        self.assertIn(": web on a\n", self.step("a", "forget", LOCKSMITH_HOST="c"))
        self.world["a"].stop(signal.SIGINT)
        self.step("a", "forget", LOCKSMITH_HOST="a", CONCLAVE_ENDPOINTS=self.cluster.endpoints(), CONCLAVE_TIMEOUT="50s")
        self.assertEqual(self.keys(ROSTER), [])

    def test_a_file_that_a_reboot_removes_shrinks_the_service_only_once_it_is_accepted(self):
        self.start_web("ab")
        self.step("b", "drain")
        self.world["b"].stop(signal.SIGINT)
        (self.folder / "b/services/web.toml").unlink()
        self.write("b", "db")
        self.world["b"].start()
        self.await_keys(ROSTER, "db//b", "web//a", "web//b")
        self.step("b", "undrain")
        self.await_keys(CLAIMS)
        self.assertIn("b:web is absent", self.step("a", "gate", code=75))
        self.step("b", "accept")
        self.await_keys(ROSTER, "db//b", "web//a")
        self.step("a", "drain")
        self.step("a", "undrain")
        (self.folder / "a/services/web.toml").unlink()
        self.await_keys(ROSTER, "db//b")

    def test_a_renamed_file_and_a_deploy_are_no_regression_and_leave_nothing_absent(self):
        def await_only(instance):
            def listed():
                return json.loads(decode(self.cluster.call(0, "/v3/kv/range", {"key": encode(ROSTER + "web//b")}, timeout=60)["kvs"][0]["value"]))["ids"]
            self.await_keys("/conclave/service/web//", "a:web", instance)
            self.await_health("b")
            wait_for(f"the roster has only {instance}", lambda: listed() == [instance], details=listed)
            self.await_step("a", "gate", 0)

        services = self.folder / "b/services"
        self.start_web("ab", 'min_available = "50%"')
        self.step("b", "drain")
        self.world["b"].stop(signal.SIGINT)
        (services / "web.toml").rename(services / "blue.toml")
        self.world["b"].start()
        self.step("b", "undrain")
        await_only("b:blue")

        self.write("b", "green", address="127.0.0.10", service="web")
        self.write("b", "blue", "drain = true", service="web")
        self.world["b"].await_output("b:blue: definition changed")
        (services / "blue.toml").unlink()
        await_only("b:green")

        self.operate("drain", "web", "b:green")
        (services / "green.toml").unlink()
        self.await_keys(ROSTER, "web//a")
        self.step("b", "health", LOCKSMITH_STEP_VERSION="2")

    def test_a_removed_file_shrinks_the_service_and_an_invalid_one_does_not(self):
        self.start_web("ab")
        self.world["b"].stop(signal.SIGINT)
        self.write("b", "web", "wieght = 2")
        self.write("b", "db")
        self.world["b"].start()
        self.await_keys(ROSTER, "db//b", "web//a", "web//b")
        self.step("a", "gate", code=75)
        (self.folder / "b/services/web.toml").unlink()
        self.await_keys(ROSTER, "db//b", "web//a")
        self.step("a", "gate")

    def test_an_agent_that_is_down_or_an_invalid_file_closes_the_gate(self):
        self.start_web("a")
        self.world["a"].stop(signal.SIGTERM)
        self.assertIn("agent is not running", self.step("a", "gate", code=75))
        self.world["a"].start()
        self.await_step("a", "gate", 0)
        self.write("a", "web", "min_available = 50%")
        self.await_step("a", "gate", 75)
        self.assertIn("would not come back", self.step("a", "drain", code=75))
        self.world["a"].stop(signal.SIGINT)
        self.step("a", "gate")

    def test_the_roster_returns_to_a_cluster_that_was_replaced(self):
        self.start_web("a")
        self.cluster.stop()
        shutil.rmtree(self.cluster[0].directory)
        self.cluster.start()
        self.cluster.await_ready()
        self.await_keys(ROSTER, "web//a")

    def test_the_agent_answers_the_step_of_version_0_6_0(self):
        self.start_web("a")
        path = next(file for file in (self.folder / "a").iterdir() if file.is_socket())

        def ask(request):
            with socket.socket(socket.AF_UNIX) as agent, agent.makefile("rb") as stream:
                agent.settimeout(60)
                agent.connect(str(path))
                agent.sendall(request)
                response = b""
                while not response.endswith(b"\0") and (more := stream.read1()):
                    response += more
            self.assertEqual(response[:1], b"+", response)
            return json.loads(response[1:-1])

        self.assertIs(ask(b"status\n")["answers_in_json"], True)
        self.assertIsNone(ask(b"gate json\n"))


if __name__ == "__main__":
    main()
