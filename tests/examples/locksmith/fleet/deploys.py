#!/usr/bin/env python3
"""Twenty machines go through a good and a bad deploy, under requests that nothing retries. deploys.py BIN_DIRECTORY"""
import socket
import sys
import threading
import time

from harness import TIMEOUT, Load, main, wait_for
from standin import FleetTest
from web_host import DEMO, WebHost

sys.path.append(str(DEMO.parent))
from demo.balancer import TEMPLATE, Balancer, get  # noqa: E402

MACHINES, SLOTS, TRIAL_SECONDS, RUN_SECONDS = 20, 4, 30, 600
# Each round of checks starts several programs. Twenty machines with shorter intervals saturate two processors.
TIMING = ["--health-hold=2s", "--health-interval=8s", "--check-interval=1m", "--retry-pause=5s", "--failure-pause=1m", "--presence-ttl=30s"]


class SlowHost(WebHost):
    """Its web server starts more slowly than locksmithd ends the drain, so only discovery's checks keep the traffic away."""

    start_seconds = 5
    drain_time = "2s"
    check_seconds = 2


class Deploys(FleetTest):
    def setUp(self):
        super().setUp()
        self.locksmithctl("group", "set", f"slots={SLOTS}", f"trial={TRIAL_SECONDS}s")
        self.hosts = [SlowHost(self, number, *TIMING).boot() for number in range(1, MACHINES + 1)]
        template, backends = self.folder / "backends.mustache", self.folder / "backends"
        template.write_text(TEMPLATE)
        self.spawn("render", "conclave-discovery", "render", "--template", template, "--output", backends, "--interval", "100ms")
        self.balancer = Balancer(socket.create_server(("127.0.0.1", 0)), backends)
        threading.Thread(target=self.balancer.serve_forever, daemon=True).start()
        self.addCleanup(self.balancer.server_close)
        self.addCleanup(self.balancer.shutdown)
        self.await_rest()

    def spawn(self, name, program, *words):
        return self.others.spawn(name, [self.cluster.program(program), "--endpoints", self.endpoints, *words])

    def await_rest(self):
        wait_for("all machines serve and are idle", lambda: len(self.balancer.backends()) == MACHINES
                 and self.locksmithctl("machines", code=None).stdout.split().count("idle") == MACHINES, 2 * TIMEOUT,
                 details=lambda: self.locksmithctl("machines").stdout)

    def request(self, _):
        """Returns the machine and its version."""
        status, text = get(f"127.0.0.1:{self.balancer.server_address[1]}")
        assert status == 200, f"{status} {text}"
        return tuple(text.strip().split(" runs version "))

    def deploy(self, version):
        """Returns the exit code of the run, and the machines that have served that version."""
        loads = [Load(self.request, 0.05) for _ in range(2)]
        for load in loads:
            self.addCleanup(load.stop)
        began = time.monotonic()
        run = self.spawn("run", "locksmithctl", "--group", "web", "run", "deploy", "--all", "--arg", version, "--service", "web", "--wait")
        code = run.process.wait(RUN_SECONDS)
        self.await_rest()
        seconds = time.monotonic() - began
        for load in loads:
            load.stop()
        responses, failures = [one for load in loads for one in load.values()], [one for load in loads for one in load.failures]
        print(f"{run.output()}version {version}: {len(responses) + len(failures)} requests, {len(failures)} failed, {seconds:.0f} s", flush=True)
        self.assertEqual(failures, [])
        return code, {host for host, served in responses if served == version}

    def check_all_run(self, version):
        self.assertEqual([get(f"127.0.0.1:{host.port}") for host in self.hosts], [(200, f"{host.name} runs version {version}\n") for host in self.hosts])

    def test_a_good_deploy_fails_no_request_and_a_bad_one_is_reverted_on_the_first_machine(self):
        self.assertEqual(self.deploy("2"), (0, {host.name for host in self.hosts}))
        self.check_all_run("2")
        good = self.events()
        self.assertEqual(sorted(good), sorted((host.name, event) for host in self.hosts for event in ("drain", "action", "return")))
        self.assertEqual(good[:3], [(good[0][0], event) for event in ("drain", "action", "return")], "the first machine goes alone")

        code, reached = self.deploy("3-bad")
        self.assertNotEqual(code, 0)
        self.assertEqual(len(reached), 1, reached)
        self.assertEqual({host for host, event in self.events()[len(good):] if event in ("drain", "action")}, reached)
        self.check_all_run("2")


if __name__ == "__main__":
    main()
