"""Real members, a scheduler, agents and the HTTP interface, for the tests in this directory."""
import http.client
import json
import os
import subprocess

from harness import TIMEOUT, Cluster, Group, free_ports, wait_for


class Park(Group):
    """Starts everything on entering. `ttl` is that of all leases, in seconds; only a test that waits for an expiry needs a short one."""

    def __init__(self, bin_dir, members=1, agents=1, slots=4, scheduler_flags=(), api_flags=(), ttl=30, slow_disks=False):
        super().__init__()
        self.cluster = Cluster(bin_dir, members, slow_disks=slow_disks)
        self.program = self.cluster.program("conclave-scheduler")
        self.port = free_ports(1)[0]
        self.agents_wanted = agents
        self.slots = slots
        self.ttl = str(ttl)
        self.scheduler_flags = list(scheduler_flags)
        self.api_flags = list(api_flags)

    def await_ready(self):
        self.cluster.start()
        self.cluster.await_ready()
        self.start_verb("scheduler", "scheduler", "--ttl", self.ttl, "--agent-ttl", self.ttl, *self.scheduler_flags)
        self.start_api()
        for number in range(self.agents_wanted):
            self.start_agent(f"a{number}")
        wait_for("the interface is ready", lambda: self.answers("/readyz"))
        wait_for("the agents are ready", lambda: len([a for a in self.agents().values() if a["state"] == "ready"]) == self.agents_wanted)

    def await_leader(self):
        wait_for("a scheduler leads", lambda: self.get("/v1/status")["scheduler"]["running"])

    def close(self, failed=False):
        try:
            super().close(failed)
        finally:
            self.cluster.close(failed)

    def path(self, name):
        return os.path.join(self.directory, name)

    def start_verb(self, name, *words):
        self.spawn(name, [self.program, "--endpoints", self.cluster.endpoints(), *words])

    def verb(self, *words):
        """Runs a verb of the program to its end; what it prints."""
        return subprocess.run([self.program, "--endpoints", self.cluster.endpoints(), *words], capture_output=True, text=True, timeout=TIMEOUT, check=True).stdout

    def start_agent(self, name):
        self.start_verb(name, "agent", "--agent", name, "--state", self.path(name), "--ttl", self.ttl, "--slots", str(self.slots),
                        "--leave-within", "1", "--label", "zone=" + name)

    def start_api(self):
        self.start_verb("api", "api", "--listen", f"127.0.0.1:{self.port}", *self.api_flags)

    def ask(self, method, path, body=None, headers=None, timeout=20):
        """Status, headers and text. A body that is no text is sent as JSON."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=timeout)
        headers = dict(headers or {})
        if body is not None and not isinstance(body, (str, bytes)):
            body = json.dumps(body)
        if body is not None:
            headers.setdefault("Content-Type", "application/json")
        try:
            connection.request(method, path, body, headers)
            answer = connection.getresponse()
            return answer.status, answer.headers, answer.read().decode("utf-8", "replace")
        finally:
            connection.close()

    def get(self, path):
        status, _, text = self.ask("GET", path)
        assert status == 200, (path, status, text)
        return json.loads(text)

    def post(self, path, body=None, wanted=(200, 201)):
        status, _, text = self.ask("POST", path, body)
        assert status in wanted, (path, status, text)
        return json.loads(text)

    def answers(self, path):
        try:
            return self.ask("GET", path)[0] == 200
        except OSError:
            return False

    def agents(self):
        return {agent["agent"]: agent for agent in self.get("/v1/agents")["agents"]}

    def job(self, name):
        return self.get(f"/v1/jobs/{name}")["jobs"][name]

    def await_phase(self, name, phase):
        wait_for(f"{name} is {phase}", lambda: self.job(name)["phase"] == phase)

    def submit(self, name, shell, **more):
        return self.post("/v1/jobs", {"id": name, "command": ["sh", "-c", shell], **more})

    def metric(self, name):
        """The value of a sample, as it is written there, with its labels."""
        for line in self.ask("GET", "/metrics")[2].splitlines():
            if line.rsplit(" ", 1)[0] == name:
                return float(line.rsplit(" ", 1)[1])
        return None
