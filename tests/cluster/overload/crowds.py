"""Members under a real memory limit, and crowds of clients for them. The program in crowd/ plays the clients."""
import dataclasses
import functools
import json
import os
import re
import signal
import urllib.error
import uuid

from bench.memory.cap import make_group
from harness import TIMEOUT, Certificates, Cluster, Group, Process, TestCase, native, processor_seconds, resident, skip, wait_for
from harness.cache import locked
from harness.golang import TREE, build_go_program

MIB = 1 << 20
TIMES = int(os.environ.get("TIMES", 1))


@dataclasses.dataclass(frozen=True)
class Call:
    protocol: str
    path: str = ""
    request: bytes = b""


def http_call(path, body=None):
    text = json.dumps(body) if body else ""
    return Call("http", request=f"{'POST' if body else 'GET'} {path} HTTP/1.1\r\nHost: x\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())


def native_call(table, fields):
    return Call("native", request=native.frame("ClientHello", native.HELLO) + native.frame(table, fields))


def value(number, size):
    """crowd/values.go explains the form."""
    return f"MARKER{number:06}".rjust(size - size % 3, "v")


@functools.cache
def crowd_program():
    program = TREE / "build/client_programs/crowd"
    with locked(program):
        return build_go_program("tests/cluster/overload/crowd", program)


class CrowdTest(TestCase):
    memory_mib = 256  # of each member

    def start(self, members=1, tls=False):
        # Cleanups run backwards, and only a control group without processes can be removed.
        cgroups = [self.make_cgroup() for _ in range(members)]
        self.cluster = self.own(Cluster(self.programs, members, ["--preallocate-bytes", "4MiB"]))
        self.member, self.ca, self.tls_flags = self.cluster[0], None, []
        if tls:
            certificates = Certificates(self.folder, "member")
            self.cluster.flags += ["--cert-file", certificates.certificate("member"), "--key-file", certificates.key("member")]
            self.cluster.tls, self.ca, self.tls_flags = certificates.client_context(), certificates.ca, ["--cacert", certificates.ca]
        for member, cgroup in zip(self.cluster.members, cgroups):
            self.cluster.start_options["preexec_fn"] = functools.partial((cgroup / "cgroup.procs").write_text, "0")
            member.launch()
        for member in self.cluster.members:
            member.await_caught_up()
        self.clients = Group()
        self.addCleanup(self.clients.close)
        self.addCleanup(self.report_memory)

    def make_cgroup(self):
        try:
            cgroup = make_group(self.memory_mib * MIB, f"conclave-crowds-{uuid.uuid4().hex}")
        except OSError as error:
            skip(f"a memory limit needs root and a writable /sys/fs/cgroup: {error.strerror}")
        self.addCleanup(cgroup.rmdir)
        return cgroup

    def report_memory(self):
        for member in self.cluster.members:
            try:
                used = f"peak {resident(member.pid, peak=True) // MIB} MiB, {processor_seconds(member.pid):.1f} s of processor time"
            except (OSError, IndexError):  # a process that is exiting has no figures
                code = member.process.wait(TIMEOUT)
                used = f"killed at its limit of {self.memory_mib} MiB" if code == -signal.SIGKILL else f"exited with code {code}"
            print(f"{self.id().partition('.')[2]}: {member.name}: {used}", flush=True)
        self.assertEqual(len(self.cluster.running()), len(self.cluster.members), "a member has died")

    def post(self, path, body):
        try:
            return self.cluster.call(self.member, path, body, TIMEOUT)
        except urllib.error.HTTPError as error:
            error.add_note(error.read().decode())
            raise

    def crowd(self, call, until="open", **options):
        """Starts a crowd with these options of crowd/main.go."""
        name = f"crowd-{len(self.clients.nodes)}"
        (self.folder / name).write_bytes(call.request)
        endpoints = self.cluster.endpoints() if call.protocol == "native" else self.cluster.http_endpoints()
        options.update(protocol=call.protocol, path=call.path, request=self.folder / name, endpoints=endpoints)
        crowd = self.clients.spawn(name, [crowd_program(), *self.tls_flags, *(f"--{key.replace('_', '-')}={one}" for key, one in options.items())])
        self.outcomes(crowd, until)
        return crowd

    def outcomes(self, crowd: Process, phase="done"):
        """Waits for the end of the phase, and returns the number of calls by outcome: "served", "refused: REASON" or an error."""
        def line():
            for member in self.cluster.members:
                self.assertTrue(member.runs(), f"{member.name} has died")
            self.assertIn(crowd.process.poll(), (None, 0), crowd.output()[:2000])
            return re.search(rf"^{phase} (.*)\n", crowd.output(), re.M)

        return json.loads(wait_for(f"{crowd.name} is {phase}", line, 2 * TIMEOUT * TIMES, details=crowd.output)[1])

    def check_served(self, outcomes, at_least, refusal="too many connections"):
        """Each call has received everything, or was refused with a reason that matches `refusal`."""
        self.assertEqual({text: calls for text, calls in outcomes.items() if not re.match(f"served|refused: .*({refusal})", text)}, {})
        self.assertGreaterEqual(outcomes.get("served", 0), at_least, outcomes)
