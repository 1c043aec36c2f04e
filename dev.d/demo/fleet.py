"""Everything that runs in the demo: the machines, and beside them the balancer, the scheduler's page and the load."""
import pathlib
import subprocess
import threading

from . import DemoError
from .balancer import TEMPLATE, Balancer
from .load import Jobs, Requests
from .machine import Machine
from .processes import Process, Processes
from .site import MACHINES, Site, reserve_ports


class Fleet:
    def __init__(self, programs: pathlib.Path, folder: pathlib.Path, machine: type[Machine] = Machine) -> None:
        listener = reserve_ports()
        self.site = Site(programs, folder, listener.getsockname()[1])
        self.dashboard = f"http://{self.site.address(f'{MACHINES[0]}-http')}/ui#/machines"
        self._processes = Processes()
        self._daemons: dict[str, Process] = {}
        self._balancer = Balancer(listener, folder / "backends")
        self.machines = [machine(name, self.site, self._processes) for name in MACHINES]
        self.requests, self.jobs = Requests(self.site), Jobs(self.site, self._processes)
        (folder / "backends.mustache").write_text(TEMPLATE)
        (folder / "locksmithctl.default").touch()
        threading.Thread(target=self._balancer.serve_forever, daemon=True).start()

    def start(self) -> None:
        commands = {"render": ["conclave-discovery", "render", "--template", "./backends.mustache", "--output", "backends", "--interval", "100ms"],
                    "scheduler-api": ["conclave-scheduler", "api", "--listen", self.site.address("scheduler-api")]}
        for name, command in commands.items():
            self._daemons[name] = self._processes.start(command, self.site.environment(), self.site.folder / f"{name}.log")

    def tick(self) -> None:
        """Boots and shuts down the machines that are due. Jobs flow once the requests do."""
        self._processes.reap()
        for name, process in self._daemons.items():
            if process.poll() is not None:
                raise DemoError(f"{name} exited with code {process.returncode}; see {name}.log")
        for machine in self.machines:
            machine.tick()
        if self.requests.is_alive():
            self.jobs.tick()

    def in_balancer(self) -> list[Machine]:
        backends = self._balancer.backends()
        return [machine for machine in self.machines if machine.web_address in backends]

    def run(self, *command: str) -> subprocess.CompletedProcess[str]:
        """Runs an operator's command, which has a request timeout of its own."""
        return subprocess.run(command, env=self.site.environment(), capture_output=True, text=True, start_new_session=True, check=False)

    def run_in_background(self, log: str, *command: str) -> Process:
        return self._processes.start(command, self.site.environment(), self.site.folder / log)

    def close(self) -> None:
        self._processes.kill_all()
        self.requests.stop()
        self._balancer.shutdown()
        self._balancer.server_close()
