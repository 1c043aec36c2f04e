"""The base of tests that run Python programs against a cluster, and inspect the result with conclavectl alone."""
import base64
import json
import pathlib
import sys

from harness import TIMEOUT, Cluster, Group, TestCase, wait_for

HERE = pathlib.Path(__file__).resolve().parent
TREE = HERE.parents[2]


def printed_lines(output):
    """Without the warning of an outage, which is what a stall of the machine looks like."""
    return [line for line in output.splitlines() if not line.startswith("no member is reachable")]


class Scenario(TestCase):
    members = 1

    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, self.members))
        self.cluster.start()
        self.cluster.await_ready()
        self.endpoints = self.cluster.endpoints()
        settings = {"ENDPOINTS": self.endpoints, "TIMEOUT": f"{TIMEOUT:g}s"}
        environment = {prefix + name: value for prefix in ("CONCLAVE_", "CONCLAVECTL_") for name, value in settings.items()}
        self.clients = self.own(Group(environment={**environment, "PYTHONUNBUFFERED": "1", "PYTHONFAULTHANDLER": "1"}))
        self.conclavectl = self.cluster.program("conclavectl")

    def python(self, name, *arguments):
        return self.clients.spawn(name, [sys.executable, *arguments])

    def await_output(self, process, text):
        wait_for(f"{process.name} prints '{text}'", lambda: not process.runs() or text in process.output(), details=process.output)
        self.assertIn(text, process.output())

    def await_exit(self, process, code=0, timeout=TIMEOUT):
        """Returns the output of the process."""
        self.assertEqual(process.process.wait(timeout), code, process.output())
        return process.output()

    def stored(self, prefix):
        """Values by key, as text."""
        def text(field):
            return base64.b64decode(field).decode()

        return {text(kv["key"]): text(kv.get("value", "")) for kv in self.cluster.json("get", prefix, "--prefix").get("kvs", [])}

    def item_records(self, queue, state):
        return [json.loads(record) for record in self.stored(f"/conclave/queue/{queue}//{state}/").values()]

    def await_keys(self, prefix, count):
        wait_for(f"{count} keys under {prefix}", lambda: len(self.stored(prefix)) == count, details=lambda: self.stored(prefix))
