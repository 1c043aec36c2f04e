"""A test case with one cluster, native clients and streams. It needs the Python client, so `harness` does not export it."""
import contextlib
import http.client
import json
from typing import Any

import conclave

from .checks import TIMEOUT
from .cluster import Cluster, Member
from .unit import TestCase
from .web import Stream

PASSWORD = "correct horse"
LONG_TTL = 3600  # seconds; such a lease outlives its test


def status_of(member: Member, path: str, body: object = None, headers: dict[str, str] | None = None) -> int:
    """The status of a request on a new connection: a POST if there is a body. Does not wait for the end of a stream."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", member.http, timeout=TIMEOUT)) as connection:
        connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body), headers or {})
        with connection.getresponse() as response:
            return response.status


class JsonStream(Stream):
    def __init__(self, member: Member, path: str) -> None:
        super().__init__(member.http, path)
        self.socket.settimeout(TIMEOUT)

    def request(self, body: object) -> None:
        self.send(json.dumps(body).encode() + b"\n")

    def result(self) -> Any:
        line = self.read(1).splitlines()[-1]
        assert '"result"' in line, f"the stream failed: {line}"
        return json.loads(line)["result"]

    def close(self) -> None:
        self.file.close()
        self.socket.close()


class ClusterTest(TestCase):
    def start(self, members: int, **options: Any) -> None:
        self.cluster = self.own(Cluster(self.programs, members, ["--preallocate-bytes", "4MiB"], **options))
        self.cluster.start()
        self.cluster.await_ready()
        self.leader = self.cluster[self.cluster.await_leader()]
        self.followers = [member for member in self.cluster.members if member is not self.leader]

    def client(self, *members: Member, **options: Any) -> conclave.Client:
        endpoints = ",".join(member.endpoint for member in members or self.cluster.members)
        return self.enterContext(conclave.Client(endpoints, timeout=TIMEOUT, **options))

    def stream(self, member: Member, path: str) -> JsonStream:
        return self.enterContext(contextlib.closing(JsonStream(member, path)))

    def enable_access_control(self) -> None:
        """Adds root, and ann, who may use the keys that start with k."""
        (self.folder / "password").write_text(PASSWORD)
        self.cluster.ctl("role", "add", "writer")
        self.cluster.ctl("role", "grant", "writer", "readwrite", "--prefix", "k")
        for user, role in ("root", "root"), ("ann", "writer"):
            self.cluster.ctl("user", "add", user, "--password-file", self.folder / "password")
            self.cluster.ctl("user", "grant", user, role)
        self.cluster.ctl("auth", "enable")

    def login_flags(self, user: str) -> list[object]:
        return ["--user", user, "--password-file", self.folder / "password"]

    def login_headers(self, user: str) -> dict[str, str]:
        login = {"name": user, "password": PASSWORD}
        response = self.cluster.call(self.leader, "/v3/auth/authenticate", login)
        return {"Authorization": response["token"]}
