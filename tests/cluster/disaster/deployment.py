"""Real members, the machines they run on, and the programs that an operator has."""
import base64
import hashlib
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "cluster/members"))
from fleet import Fleet, Node  # noqa: E402

TIMEOUT = 60  # seconds that anything may take on a busy machine
ROOT_PASSWORD = "root's secret"


def wait_for(what, holds):
    """Returns the first true value of `holds`."""
    deadline = time.monotonic() + TIMEOUT
    while not (found := holds()):
        assert time.monotonic() < deadline, f"not within {TIMEOUT} s: {what}"
        time.sleep(0.05)
    return found


def encode(text):
    return base64.b64encode(text.encode()).decode()


def decode(text):
    return base64.b64decode(text).decode()


def fingerprint(folder):
    """Changes when any file of the backup in `folder` does."""
    return {path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in folder.iterdir()
            if not path.name.startswith("restored-as-cluster-")}


class Member(Node):
    """A node that can run another build than the others, and tells its last run's output from earlier ones'."""

    def __init__(self, fleet, name):
        super().__init__(fleet, name, [])
        self.programs = fleet.programs
        self.endpoint = f"127.0.0.1:{self.client}"
        self.log_start = 0
        self.connection = None  # kept open, because TLS handshakes would take most of a round

    def command(self):
        return [os.path.join(self.programs, "conclaved"), *super().command()[1:]]

    def start(self):
        self.log_start = len(self.log())
        self.disconnect()
        super().start()

    def disconnect(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def output(self):
        return self.log()[self.log_start:]

    def request(self, path, body=None, token=None, timeout=20):
        """HTTP status and text of the response to a GET, or with `body` to a POST. The status is 0 if there was no response."""
        try:
            if not self.connection:
                tls = self.fleet.tls
                self.connection = http.client.HTTPSConnection("127.0.0.1", self.http, context=tls) if tls else http.client.HTTPConnection("127.0.0.1", self.http)
            self.connection.timeout = timeout
            if self.connection.sock:
                self.connection.sock.settimeout(timeout)
            method, content = ("GET", None) if body is None else ("POST", json.dumps(body).encode())
            self.connection.request(method, path, content, {"Authorization": token} if token else {})
            response = self.connection.getresponse()
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self.disconnect()
            return 0, str(error)

    def answer(self, path, body, token=None):
        """Like `request`, but waits out elections. Only for requests that may be repeated."""
        def attempt():
            assert self.runs(), f"{self.name} has exited: {self.output().splitlines()[-1:]}"
            status, text = self.request(path, body, token)
            return status not in (0, 503, 504) and (status, text)

        return wait_for(f"{self.name} answers {path}", attempt)

    def call(self, path, body, token=None):
        status, text = self.answer(path, body, token)
        assert status == 200, f"{self.name}: {path} {body}: {status} {text}"
        return json.loads(text)

    def login(self, user="root", password=ROOT_PASSWORD):
        """A token, or None if the login is refused."""
        return json.loads(self.answer("/v3/auth/authenticate", {"name": user, "password": password})[1]).get("token")

    def is_ready(self):
        return self.runs() and self.request("/readyz")[0] == 200

    def metrics(self):
        return {name: float(value) for name, value in re.findall(r"(?m)^(conclave_\S+) (\S+)$", self.answer("/metrics", None)[1])}

    def status(self):
        return json.loads(self.fleet.ctl("-w", "json", "status", at=[self], login=False))[0]


class Deployment(Fleet):
    """`programs` has the operator's tools; `scheduler` is the path of conclave-scheduler."""

    def __init__(self, programs, count=3, tls=False, scheduler=None):
        super().__init__(str(programs))
        self.folder = pathlib.Path(self.directory)
        self.scheduler = scheduler or os.path.join(programs, "conclave-scheduler")
        self.nodes = {f"n{number}": Member(self, f"n{number}") for number in range(1, count + 1)}
        self.all = list(self.nodes.values())
        self.flags = ["--election-timeout", "500ms", "--heartbeat-interval", "50ms"]
        self.root_password = self.write_file("root.password", ROOT_PASSWORD)
        self.join_login = ["--join-user", "root", "--join-password-file", self.root_password]
        self.has_root = False  # whether the tools log in
        self.journal = []  # what was started and restored, for the report of a failure
        self.tls, self.tls_flags = None, []
        if tls:
            self.use_tls()

    def use_tls(self):
        certificate, key = str(self.folder / "tls.pem"), str(self.folder / "tls.key")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "1",
                        "-subj", "/CN=member", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
                       check=True, capture_output=True, timeout=TIMEOUT)
        for side in ("--", "--peer-"):
            self.flags += [f"{side}cert-file", certificate, f"{side}key-file", key, f"{side}trusted-ca-file", certificate]
        self.tls, self.tls_flags = ssl.create_default_context(cafile=certificate), ["--cacert", certificate]

    def write_file(self, name, text):
        (self.folder / name).write_text(text + "\n")
        return str(self.folder / name)

    def member_list(self, members=None):
        return ",".join(f"{member.name}=127.0.0.1:{member.peer}" for member in members or self.all)

    def running(self):
        return [member for member in self.all if member.runs()]

    def start(self, member, *flags):
        member.flags = [str(flag) for flag in flags]
        self.journal.append(f"start {member.name} {' '.join(member.flags)}")
        member.start()

    def await_listening(self, members):
        wait_for("the members listen", lambda: all("conclaved ready" in member.output() for member in members))

    def kill(self, members):
        """All at the same moment, as a power failure does."""
        members = [member for member in members if member.runs()]
        for member in members:
            member.process.send_signal(signal.SIGKILL)
        for member in members:
            member.process.wait()

    def wipe(self, members):
        self.journal.append(f"kill and wipe {' '.join(member.name for member in members)}")
        self.kill(members)
        for member in members:
            if os.path.exists(member.directory):
                shutil.rmtree(member.directory)

    def client_flags(self, at=None, login=True):
        user = ["--user", "root", "--password-file", self.root_password] if login and self.has_root else []
        return ["--endpoints", ",".join(member.endpoint for member in at or self.running()), *self.tls_flags, *user]

    def ctl_command(self, *words, at=None, login=True, programs=None):
        return [os.path.join(programs or self.programs, "conclavectl"), "--timeout", "30s", *self.client_flags(at, login), *map(str, words)]

    def run(self, *words, **how):
        return run(self.ctl_command(*words, **how))

    def ctl(self, *words, **how):
        return succeeded(self.run(*words, **how)).stdout

    def scheduler_ctl(self, verb, *words, at=None):
        return succeeded(run([self.scheduler, verb, *self.client_flags(at), *words])).stdout

    def restore(self, source, *flags, programs=None):
        return run([os.path.join(programs or self.programs, "conclave-restore"), "--from", str(source), *map(str, flags)])

    def restorable_revision(self, source, *flags, **how):
        """The revision that a restore gives now, or 0 if it fails."""
        ran = self.restore(source, *flags, **how)
        return int(re.search(r"state is that of revision (\d+)", ran.stdout)[1]) if ran.returncode == 0 else 0

    def await_leader(self):
        return wait_for("a leader", lambda: next((member for member in self.running() if member.metrics().get("conclave_raft_is_leader")), None))

    def move_leader(self, member):
        """Repeats the command, which fails while an election is under way or `member` is catching up."""
        self.journal.append(f"move the leadership to {member.name}")

        def moved():
            self.run("move-leader", member.name)
            return self.await_leader() is member

        wait_for(f"{member.name} leads", moved)


def run(command):
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT, check=False)


def succeeded(ran):
    assert ran.returncode == 0, f"{' '.join(ran.args)} exited with {ran.returncode}: {ran.stdout}{ran.stderr}"
    return ran
