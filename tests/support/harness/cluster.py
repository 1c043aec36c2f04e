"""Members of conclave on the loopback interface."""
import contextlib
import json
import os
import pathlib
import re
import ssl
import subprocess
import urllib.request
from collections.abc import Iterable, Iterator
from typing import Any

from .checks import TIMEOUT, CommandFailed, retry, wait_for
from .disk import Disk
from .ports import free_ports
from .processes import Folder, Group, Process
from .refusals import TRANSFER_ABORTED
from .web import http_get

SHORT_ELECTIONS = ["--heartbeat-interval", "20ms", "--election-timeout", "100ms"]


class Member(Process):
    """One conclaved. Changes of its attributes take effect at its next start."""

    group: "MemberGroup"

    def __init__(self, group: "MemberGroup", name: str, flags: Iterable[object] = ()) -> None:
        super().__init__(group, name)
        self.directory = group.directory / name
        self.programs = group.programs
        self.flags = list(flags)  # beside those of the group
        self.is_named = True  # whether it gets --name
        self._disk = Disk(group.programs, group.directory / f"{name}.disk")
        self._probe_address: str | None = None
        self.move()

    def move(self) -> None:
        self.client, self.peer, self.http = free_ports(3)

    @property
    def endpoint(self) -> str:
        return f"127.0.0.1:{self.client}"

    @property
    def url(self) -> str:
        return f"{'https' if self.group.tls else 'http'}://{self.group.http_host}:{self.http}"

    @property
    def disk(self) -> Disk:
        assert self.group.slow_disks, "only a group with slow_disks=True controls its members' flushes"
        return self._disk

    def command(self) -> list[object]:
        name = ["--name", self.name] if self.is_named else []
        http = ["--listen-http", f"{self.group.http_host}:{self.http}"] if self.group.http_host else []
        if self._probe_address:
            http += ["--listen-metrics", self._probe_address]
        command = [pathlib.Path(self.programs, "conclaved"), *name, "--data-dir", self.directory, "--listen-client", self.endpoint,
                   "--listen-peer", f"127.0.0.1:{self.peer}", *http, *self.group.member_flags(), *self.flags]
        return [*self.disk.wrap(*command)] if self.group.slow_disks else command

    def start(self) -> None:
        self.group.start(self)

    def probe_url(self) -> str:
        """The URL of the health checks, which need no login. A member without any HTTP port gets a metrics port at its next start."""
        if "--listen-metrics" in self.flags:
            return f"http://{self.flags[self.flags.index('--listen-metrics') + 1]}"
        if self.group.http_host:
            return self.url
        self._probe_address = self._probe_address or f"127.0.0.1:{free_ports(1)[0]}"
        return f"http://{self._probe_address}"

    def await_caught_up(self) -> None:
        """Waits for a linearizable read at this very member. It has then applied every write that was acknowledged before."""
        def probe() -> tuple[int, str]:
            return http_get(f"{self.probe_url()}/readyz/linearizable_read", self.group.tls)

        wait_for(f"{self.name} catches up (use `launch` if it cannot)", lambda: self.check_runs() and probe()[0] == 200, details=probe)

    @contextlib.contextmanager
    def short_elections(self) -> Iterator[None]:
        """Launches this member anew with a short election timeout, for a step that waits for many, and stops it afterwards.

        A recovery beside silent members waits for 45. Only a sole voter is safe with this timeout on a busy machine.
        """
        self.group.kill(self)
        usual, self.flags = self.flags, [*self.flags, *SHORT_ELECTIONS]
        self.launch()
        self.flags = usual
        yield
        assert not self.runs() or self.stop() == 0, f"{self.name} did not stop in order"

    def is_healthy(self) -> bool:
        """A linearizable read succeeds."""
        return self.group.ctl("--timeout", "1s", "get", "health", endpoints=self.endpoint, code=None).returncode == 0

    def get(self, path: str) -> tuple[int, str]:
        return http_get(self.url + path, self.group.tls)

    def metrics(self) -> dict[str, float]:
        """Samples by name, with their labels as the page has them."""
        status, page = self.get("/metrics")
        assert status == 200, f"{self.name}: /metrics: {status} {page}"
        return {name: float(value) for name, value in re.findall(r"^([^#\s].*) (\S+)$", page, re.M)}


class MemberGroup(Group[Member]):
    """Members that a test adds, configures and starts one by one. `programs` is the folder of conclaved, or conclaved itself."""

    def __init__(self, programs: Folder, flags: Iterable[object] = (), http_host: str | None = "127.0.0.1", slow_disks: bool = False,
                 **group: Any) -> None:
        super().__init__(**group)
        path = pathlib.Path(programs).absolute()
        self.programs = path.parent if path.is_file() else path
        self.flags = list(flags)  # of every member
        self.http_host = http_host  # None: the members serve no HTTP
        self.slow_disks = slow_disks  # whether the members that start have a `disk`
        self.tls: ssl.SSLContext | None = None  # for HTTP requests to the members
        self.headers: dict[str, str] = {}  # of every `call`, such as Authorization

    def add(self, name: str, *flags: object) -> Member:
        return Member(self, name, flags)

    def start(self, *which: int | str | Member) -> None:
        """Starts these members, or all, and returns when each has caught up. Start a quorum in one call, or use `launch`."""
        members = [self[one] for one in which or self.nodes]
        for member in members:
            member.probe_url()  # may add a port to its command
            member.launch()
        for member in members:
            member.await_caught_up()

    def member_flags(self) -> list[object]:
        return self.flags

    def member_list(self, members: Iterable[Member] | None = None) -> str:
        """The value of --members and --initial-cluster."""
        return ",".join(f"{member.name}=127.0.0.1:{member.peer}" for member in members or self.nodes.values())

    def program(self, name: str) -> str:
        return os.path.join(self.programs, name)

    def client_addresses(self) -> list[str]:
        return [member.endpoint for member in self.nodes.values()]

    def endpoints(self) -> str:
        return ",".join(self.client_addresses())

    def ctl(self, *words: object, endpoints: str | None = None, code: int | None = 0, **options: Any) -> subprocess.CompletedProcess[Any]:
        """Runs conclavectl, which must exit with `code` unless that is None. `options` are for subprocess.run."""
        environment = {**os.environ, "CONCLAVECTL_ENDPOINTS": endpoints or self.endpoints(), "CONCLAVECTL_TIMEOUT": "20s"}
        options = {"capture_output": True, "text": True, "timeout": 2 * TIMEOUT, "env": environment, **options}
        ran = subprocess.run([self.program("conclavectl"), *map(str, words)], **options)
        if code not in (None, ran.returncode):
            raise CommandFailed(f"conclavectl {words} exited with {ran.returncode}: {ran.stdout[-1000:]}{ran.stderr}")
        return ran

    def json(self, *words: object, **how: Any) -> Any:
        return json.loads(self.ctl("-w", "json", *words, **how).stdout)

    def statuses(self) -> list[dict[str, Any]]:
        """The rows of `conclavectl status` for the running members. It would wait a whole timeout for each of the others."""
        running = ",".join(member.endpoint for member in self.running())
        return json.loads(self.ctl("-w", "json", "status", endpoints=running, code=None).stdout or "[]")

    def roles(self, **how: Any) -> dict[str, str]:
        """voter, learner or spare by name, as the member that responds sees it. A follower may be behind."""
        members = self.json("member", "list", **how)["members"]
        return {member["name"]: "voter" if not member["isLearner"] else "spare" if member["standby"] else "learner" for member in members}

    def hand_over(self, to: str) -> None:
        retry(f"move-leader {to}", lambda: self.ctl("move-leader", to), TRANSFER_ABORTED)
        wait_for(f"{to} leads", lambda: any(row.get("name") == to and row.get("role") == "leader" for row in self.statuses()), details=self.statuses)

    def recover(self, *words: object, **how: Any) -> str:
        return str(self.ctl("recover", "--yes", *words, **how).stdout)

    def call(self, which: int | str | Member, path: str, body: object = None, timeout: float = 10) -> Any:
        """The response to a JSON request of etcd's API. Raises urllib.error.HTTPError for an error response."""
        request = urllib.request.Request(self[which].url + path, json.dumps(body or {}).encode(), self.headers)
        with urllib.request.urlopen(request, timeout=timeout, context=self.tls) as response:
            return json.load(response)


class Cluster(MemberGroup):
    """A fixed list of members, n1, n2, ... unless `members` has names. Lists and results go by a member's position.

    With --members, the cluster exists only once all of them have started. `list_option` may name --initial-cluster instead.
    """

    def __init__(self, programs: Folder, members: int | Iterable[str] = 3, flags: Iterable[object] = (), list_option: str = "--members",
                 **group: Any) -> None:
        super().__init__(programs, flags, **group)
        self.list_option = list_option
        self.names = [f"n{i + 1}" for i in range(members)] if isinstance(members, int) else list(members)
        self.members = [self.add(name) for name in self.names]

    def member_flags(self) -> list[object]:
        return [self.list_option, self.member_list(), *self.flags]

    @property
    def http_ports(self) -> list[int]:
        return [member.http for member in self.members]

    def http_endpoints(self) -> str:
        """For etcd's clients."""
        return ",".join(f"{self.http_host}:{port}" for port in self.http_ports)

    def status(self, which: int | str | Member) -> Any:
        return self.call(which, "/v3/maintenance/status")

    def leader(self) -> int | None:
        """The running member that all running members follow, if there is one."""
        try:
            statuses = {i: self.status(i) for i, member in enumerate(self.members) if member.runs()}
        except OSError:
            return None
        leaders = {status.get("leader") for status in statuses.values()}
        return next((i for i, status in statuses.items() if leaders == {status["header"]["member_id"]}), None)

    def await_leader(self, timeout: float = TIMEOUT) -> int:
        return wait_for("a leader", lambda: None if (leader := self.leader()) is None else [leader], timeout)[0]

    def move_leader(self, to: int) -> None:
        def transfer() -> None:
            if (leader := self.await_leader()) != to:
                self.call(leader, "/v3/maintenance/transfer-leadership", {"targetID": self.status(to)["header"]["member_id"]})

        # etcd's API reports an aborted transfer as a timeout.
        retry(f"the transfer to {self.names[to]}", transfer, f"{TRANSFER_ABORTED}|etcdserver: request timed out")
        wait_for(f"{self.names[to]} leads", lambda: self.leader() == to)

    def settle(self) -> None:
        """Waits until every running member has applied all that any has applied so far. Local reads then see every acknowledged write."""
        def applied() -> list[int]:
            return [int(self.status(member).get("raftAppliedIndex", 0)) for member in self.running()]

        index = max(applied())
        wait_for(f"all members apply entry {index}", lambda: min(applied()) >= index)

    def await_ready(self, timeout: float = TIMEOUT) -> None:
        """Waits until there is a leader and every member knows the client addresses of all."""
        def ready() -> bool:
            return all(member.check_runs() for member in self.members) and self.leader() is not None and all(
                "clientURLs" in listed for member in self.members for listed in self.call(member, "/v3/cluster/member/list")["members"])

        if self.http_host:
            wait_for("a leader, and members that know each other's addresses", ready, timeout, ignore=OSError)
        else:
            super().await_ready()
