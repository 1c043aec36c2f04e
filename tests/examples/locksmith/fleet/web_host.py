"""A stand-in machine with both agents and their steps, and with the demo's web server and its action `deploy`."""
import json
import sys

from harness import free_ports
from service_host import TREE, ServiceHost

DEMO = TREE / "dev.d/demo"


class WebHost(ServiceHost):
    start_seconds = 0  # of the web server
    check_seconds = 0.5

    def __init__(self, test, number, *flags):
        super().__init__(test, number, "--pre-hook", 'touch "$HERE/pre-hook"', *flags)
        self.port, = free_ports(1)
        self.environment |= {"CONCLAVE_SCHEDULER_STATE": self.folder / "jobs", "DEMO_MACHINE": self.folder}
        (self.steps / "10-scheduler").symlink_to(TREE / "examples/scheduler/deploy/10-scheduler")
        (self.actions / "deploy").symlink_to(DEMO / "deploy")
        (self.folder / "version").write_text("1")
        (self.services / "web.toml").write_text(f'name = "web"\naddress = "127.0.0.1"\nport = {self.port}\n'
                                                f'[check]\nhttp = "http://127.0.0.1:{self.port}/health"\ninterval = {self.check_seconds}\ntimeout = 20\n')

    def boot(self):
        self.programs = [self.spawn("web", "env", "-C", self.folder, sys.executable, "-I", DEMO / "web.py", self.port, self.start_seconds),
                         self.spawn("scheduler", "conclave-scheduler", "--endpoints", self.test.endpoints, "agent", "--agent", self.name,
                                    "--host", self.name, "--state", self.folder / "jobs", "--label", f"name={self.name}")]
        return super().boot()

    def go_down(self):
        super().go_down()
        self.test.others.kill(*self.programs)

    def agent_state(self):
        agents = json.loads(self.test.call("conclave-scheduler", "--json", "agents").stdout)["agents"]
        return next((agent["state"] for agent in agents if agent["agent"] == self.name), None)
