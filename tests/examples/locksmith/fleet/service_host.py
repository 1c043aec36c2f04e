"""A stand-in machine that also runs discovery's agent, with the step that its package installs."""
import json
import pathlib

from harness import wait_for
from standin import Machine

TREE = pathlib.Path(__file__).resolve().parents[4]


class ServiceHost(Machine):
    drain_time = "200ms"

    def __init__(self, test, number, *flags):
        # Each round of checks starts programs.
        super().__init__(test, f"m{number}", "--health-interval=500ms", "--check-interval=1s", *flags)
        self.address, self.services = f"127.0.0.{number + 1}", self.folder / "services"
        self.environment["CONCLAVE_DISCOVERY_STATE_DIR"] = self.folder / "discovery"
        (self.steps / "20-discovery").symlink_to(TREE / "examples/discovery/deploy/20-discovery")
        (self.folder / "discovery").mkdir()
        self.services.mkdir()

    def boot(self):
        self.agent = self.spawn("discovery", "conclave-discovery", "--endpoints", self.test.endpoints, "agent", "--host", self.name,
                                "--address", self.address, "--services", self.services, "--drain-time", self.drain_time, "--leave-after", 0)
        return self.start_daemon()

    def go_down(self):
        super().go_down()
        self.test.others.kill(self.agent)

    def reboot(self, update=lambda: None):
        """`update` runs while the machine is down."""
        self.await_reboot_request()
        self.go_down()
        update()
        self.boot()

    def await_instance(self, service, file, state):
        def states():
            shown = json.loads(self.test.call("conclave-discovery", "--json", "show", service, code=None).stdout or "{}")
            return {instance["id"]: instance["state"] for instance in shown.get("instances", [])}

        wait_for(f"{self.name}:{file} is {state}", lambda: states().get(f"{self.name}:{file}") == state, details=states)
