"""Real members, the machines they run on, and the programs that an operator has."""
import hashlib
import http.client
import json
import os
import re
import shutil
import subprocess

from harness import TIMEOUT, Certificates, CommandFailed, Member, MemberGroup, retry, wait_for
from harness.refusals import ELECTION, STARTING, TRANSFER_ABORTED

ROOT_PASSWORD = "root's secret"


def fingerprint(folder):
    """Changes when any file of the backup in `folder` does."""
    return {path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in folder.iterdir()
            if path.is_file() and not path.name.startswith(("restored-as-cluster-", "successor-"))}


class Machine(Member):
    """A member whose requests wait out elections."""

    connection = None  # kept open, because TLS handshakes would take most of a round

    def launch(self):
        self.disconnect()
        super().launch()

    def disconnect(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def request(self, path, body=None, token=None, timeout=20):
        """HTTP status and text of the response to a GET, or with `body` to a POST. The status is 0 if there was no response."""
        try:
            if not self.connection:
                tls = self.group.tls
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
            if status in (0, 503, 504):
                raise CommandFailed(f"{status} {text}")
            return status, text

        return retry(f"{path} at {self.name}", attempt, f"{STARTING}|{ELECTION}")

    def call(self, path, body, token=None):
        status, text = self.answer(path, body, token)
        assert status == 200, f"{self.name}: {path} {body}: {status} {text}"
        return json.loads(text)

    def login(self, user="root", password=ROOT_PASSWORD):
        """A token, or None if the login is refused."""
        return json.loads(self.answer("/v3/auth/authenticate", {"name": user, "password": password})[1]).get("token")

    def is_ready(self):
        return self.runs() and self.request("/readyz")[0] == 200

    def get(self, path):
        return self.answer(path, None)

    def status(self):
        return self.group.json("status", at=[self], login=False)[0]


class Deployment(MemberGroup):
    """`programs` has the operator's tools; `scheduler` is the path of conclave-scheduler."""

    def __init__(self, programs, count=3, tls=False, scheduler=None):
        super().__init__(programs)
        self.folder = self.directory
        self.scheduler = scheduler or os.path.join(programs, "conclave-scheduler")
        self.all = [Machine(self, f"n{number}") for number in range(1, count + 1)]
        self.root_password = self.write_file("root.password", ROOT_PASSWORD)
        self.join_login = ["--join-user", "root", "--join-password-file", self.root_password]
        self.has_root = False  # whether the tools log in
        self.journal = []  # what was started and restored, for the report of a failure
        self.tls_flags = []
        if tls:
            self.use_tls()

    def __enter__(self):
        return self  # each round starts the members with its own flags

    def use_tls(self):
        certificates = Certificates(self.folder, "member", "guest")
        self.flags += certificates.member_flags("member")
        self.tls, self.tls_flags = certificates.client_context("guest"), certificates.client_flags("guest")

    def write_file(self, name, text):
        (self.folder / name).write_text(text + "\n")
        return str(self.folder / name)

    def start_with(self, member, *flags):
        member.flags = [str(flag) for flag in flags]
        self.journal.append(f"start {member.name} {' '.join(member.flags)}")
        member.launch()

    def await_listening(self, members):
        wait_for("the members listen", lambda: all("conclaved ready" in member.output() for member in members))

    def wipe(self, members):
        self.journal.append(f"kill and wipe {' '.join(member.name for member in members)}")
        if members:  # without arguments, kill means all
            self.kill(*members)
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

    def ctl(self, *words, code=0, **how):
        ran = self.run(*words, **how)
        return ran if code is None else succeeded(ran)

    def statuses(self):
        return json.loads(self.run("-w", "json", "status").stdout or "[]")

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
        self.journal.append(f"move the leadership to {member.name}")
        retry(f"move-leader {member.name}", lambda: self.ctl("move-leader", member.name), TRANSFER_ABORTED)
        wait_for(f"{member.name} leads", lambda: self.await_leader() is member)


def run(command):
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT, check=False)


def succeeded(ran):
    assert ran.returncode == 0, f"{' '.join(ran.args)} exited with {ran.returncode}: {ran.stdout}{ran.stderr}"
    return ran
