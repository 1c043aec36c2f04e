"""One server with its data, and the preparations that rows need. What a round adds is removed after that round."""
import contextlib
import functools
import itertools
import random
import socket
from collections.abc import Callable, Iterable
from typing import Any

from harness import wait_for

from .links import Grpc, Http, Json, Link, Native, ignoring_refusals, methods
from .rows import END
from .tools import Tool

KEYS, VALUE_BYTES = 20_000, 256  # the store at the usual size
LEASES, USERS = 100, 20  # each user has a role of the same name
LIST_KEYS = 1000  # of the keys, below LIST
OBJECTS, OBJECT_BYTES, CHANGES = 6000, 2048, 2000  # below PAST; at the larger size their history does not fit in memory
LIST, PAST, SCRATCH = b"list/", b"past/", b"tmp/"
PASSWORD = "password-of-the-benchmark"
TXN_OPERATIONS = 100


def prefix(key: bytes) -> dict[str, bytes]:
    return {"key": key, "range_end": key[:-1] + bytes([key[-1] + 1])}


def text(size: int) -> bytes:
    return random.randbytes(size // 2).hex().encode()


def per_round(make: Callable[..., Any]) -> Callable[..., Any]:
    """The calls of one round share the result."""
    @functools.wraps(make)
    def shared(world: "World", *arguments: Any) -> Any:
        if (make, arguments) not in world.shared:
            world.shared[make, arguments] = make(world, *arguments)
        return world.shared[make, arguments]

    return shared


class World:
    def __init__(self, members: Any, times: int, tool: list[str]) -> None:
        self.members, self.times = members, times
        self.addresses = members.http_endpoints().split(",")
        self.rpc, self.json, self.http = Grpc(self.addresses[0]), Json(self.addresses[0]), Http(self.addresses[0])
        self.tool = Tool(tool, members.directory)
        self.serials = itertools.count(10_000)
        self.shared: dict[Any, Any] = {}
        self.leases: list[int] = []
        self.cleanups = contextlib.ExitStack()
        (members.directory / "password").touch(0o600)
        (members.directory / "password").write_text(PASSWORD)

    def fill(self) -> None:
        self.put_list(LIST, LIST_KEYS * self.times)
        # One transaction is encoded and then numbered, because encoding all would take longer than the server needs for them.
        puts = [{"request_put": {"key": b"store/########%011d" % number, "value": text(VALUE_BYTES)}} for number in range(TXN_OPERATIONS)]
        batch = methods()["KV/Txn"].request(success=puts).SerializeToString()
        self.rpc.call_all("KV/Txn", (batch.replace(b"########", b"%08d" % number) for number in range((KEYS - LIST_KEYS) * self.times // TXN_OPERATIONS)), at_once=8)
        self.rpc.call_all("Lease/LeaseGrant", ({"ID": lease, "TTL": 36_000} for lease in self.stored_leases()))
        names = [f"stored{number}" for number in range(USERS * self.times)]
        self.rpc.call_all("Auth/RoleAdd", ({"name": name} for name in names))
        self.rpc.call_all("Auth/UserAdd", ({"name": name, "options": {"no_password": True}} for name in names))
        self.rpc.call_all("Auth/UserGrantRole", ({"user": name, "role": name} for name in names))

    def link(self, interface: str) -> Link:
        return self.native() if interface == "native" else {"grpc": self.rpc, "json": self.json, "http": self.http, "ctl": self.tool}[interface]

    def sweep(self) -> None:
        self.cleanups.close()
        self.shared.clear()
        for first in range(0, len(self.leases), 64):
            for call in [self.rpc.start("Lease/LeaseRevoke", {"ID": lease}) for lease in self.leases[first:first + 64]]:
                call.exception()  # a row may have revoked it
        self.leases.clear()

    def later(self, operation: str, **request: Any) -> None:
        """A call after the round. It may be refused, because the row has done the same."""
        self.cleanups.callback(lambda: self.rpc.start(operation, request).exception())

    def start(self, operation: str, *requests: dict[str, Any]) -> Any:
        call = self.rpc.start(operation, *requests)
        self.cleanups.callback(call.cancel)
        return call

    def reconnect(self) -> None:
        self.shared[Native] = self.cleanups.enter_context(contextlib.closing(Native(self.members[0].endpoint)))

    def native(self) -> Native:
        """The connection of this round. Its watches end with it."""
        if Native not in self.shared:
            self.reconnect()
        return self.shared[Native]

    def name(self) -> str:
        return f"n{next(self.serials)}"

    # --- Keys

    @per_round
    def scratch(self) -> bytes:
        self.later("KV/DeleteRange", **prefix(SCRATCH))
        return SCRATCH

    def new_key(self) -> bytes:
        return self.scratch() + self.name().encode()

    def stored_key(self) -> bytes:
        return LIST + b"%019d" % random.randrange(LIST_KEYS * self.times - 1)

    def put_all(self, puts: Iterable[dict[str, Any]]) -> None:
        operations = ({"request_put": put} for put in puts)
        self.rpc.call_all("KV/Txn", ({"success": batch} for batch in iter(lambda: list(itertools.islice(operations, TXN_OPERATIONS)), [])), at_once=8)

    def put_list(self, start: bytes, count: int, size: int = VALUE_BYTES, lease: int = 0) -> bytes:
        """The last key is written last, and its value starts with END."""
        self.put_all({"key": start + b"%019d" % number, "value": text(size), "lease": lease} for number in range(count - 1))
        self.rpc.call("KV/Put", key=start + b"%019d" % (count - 1), value=END.ljust(size, b"x"), lease=lease)
        return start

    def new_list(self, count: int, lease: int = 0) -> bytes:
        return self.put_list(self.new_key() + b"/", count, lease=lease)

    def revision(self) -> int:
        return self.rpc.call("KV/Range", key=LIST).header.revision

    @per_round
    def changes(self, count: int) -> tuple[bytes, int]:
        """A prefix, and the first revision of so many puts below it."""
        first = self.revision() + 1
        return self.new_list(count), first

    @functools.cached_property
    def past(self) -> int:
        """A revision after which a third of the objects have changed."""
        count = OBJECTS * self.times
        self.put_list(PAST, count, OBJECT_BYTES)
        revision = self.revision()
        self.put_all({"key": PAST + b"%019d" % number, "value": text(OBJECT_BYTES)} for number in random.sample(range(count), CHANGES * self.times))
        return revision

    # --- Leases

    def stored_leases(self) -> list[int]:
        return list(range(1000, 1000 + LEASES * self.times))

    def lease_id(self) -> int:
        self.leases.append(next(self.serials))
        return self.leases[-1]

    def new_leases(self, count: int) -> list[int]:
        leases = [self.lease_id() for _ in range(count)]
        self.rpc.call_all("Lease/LeaseGrant", ({"ID": lease, "TTL": 3600} for lease in leases))
        return leases

    def new_lease(self, keys: int = 0) -> int:
        lease, = self.new_leases(1)
        if keys:
            self.new_list(keys, lease)
        return lease

    lease = per_round(new_lease)

    # --- Users and roles

    def user_name(self) -> str:
        self.later("Auth/UserDelete", name=(name := self.name()))
        return name

    def role_name(self) -> str:
        self.later("Auth/RoleDelete", role=(name := self.name()))
        return name

    def new_role(self, grants: int = 0) -> str:
        self.rpc.call("Auth/RoleAdd", name=(name := self.role_name()))
        self.rpc.call_all("Auth/RoleGrantPermission", ({"name": name, "perm": {"key": b"key%d" % number}} for number in range(grants)))
        return name

    def new_user(self, *roles: str) -> str:
        self.rpc.call("Auth/UserAdd", name=(name := self.user_name()), options={"no_password": True})
        self.rpc.call_all("Auth/UserGrantRole", ({"user": name, "role": role} for role in roles))
        return name

    role = per_round(new_role)

    @functools.cached_property
    def root(self) -> str:
        with ignoring_refusals():  # conclave has this role from the start
            self.rpc.call("Auth/RoleAdd", name="root")
        self.rpc.call("Auth/UserAdd", name="root", password=PASSWORD)
        self.rpc.call("Auth/UserGrantRole", user="root", role="root")
        return "root"

    @functools.cached_property
    def writer(self) -> str:
        """A user who may write below SCRATCH. It stays, because a password takes long to hash."""
        self.rpc.call("Auth/RoleAdd", name="writer")
        self.rpc.call("Auth/UserAdd", name="writer", password=PASSWORD)
        self.rpc.call("Auth/UserGrantRole", user="writer", role="writer")
        starts = [SCRATCH, *(b"other%d/" % number for number in range(10 * self.times - 1))]
        self.rpc.call_all("Auth/RoleGrantPermission", ({"name": "writer", "perm": {"permType": "READWRITE", **prefix(start)}} for start in starts))
        return "writer"

    def disable_auth(self) -> None:
        with ignoring_refusals():  # a row may have done it
            self.log_in(self.root)
            self.rpc.call("Auth/AuthDisable")
        self.rpc.token = self.json.token = ""

    @per_round
    def allow_auth(self) -> str:
        self.cleanups.callback(self.disable_auth)
        return self.root

    def log_in(self, user: str) -> None:
        self.rpc.token = ""
        self.rpc.token = self.json.token = self.rpc.call("Auth/Authenticate", name=user, password=PASSWORD).token

    @per_round
    def enable_auth(self, user: str = "root") -> None:
        self.allow_auth()
        self.rpc.call("Auth/AuthEnable")
        self.log_in(user)
        if self.members.name == "conclave":
            self.native().call("Ask.LoginAsk", token=self.rpc.token)

    # --- Members

    def unused_address(self) -> str:
        """The members will dial it, so this process holds the port, and does not listen."""
        holder = self.cleanups.enter_context(socket.socket())
        holder.bind(("127.0.0.1", 0))
        self.cleanups.callback(self.remove_learners)
        return f"127.0.0.1:{holder.getsockname()[1]}"

    def remove_learners(self) -> None:
        for member in self.rpc.call("Cluster/MemberList").members:
            if member.isLearner:
                self.rpc.call("Cluster/MemberRemove", ID=member.ID)

    def new_learner(self) -> int:
        return self.rpc.call("Cluster/MemberAdd", peerURLs=[f"http://{self.unused_address()}"], isLearner=True).member.ID

    def next_leader(self) -> int:
        """Makes the first member the leader, and returns the ID of the second."""
        links = [Grpc(address) for address in self.addresses]
        statuses = [link.call("Maintenance/Status") for link in links]
        ids = [status.header.member_id for status in statuses]
        if statuses[0].leader != ids[0]:
            links[ids.index(statuses[0].leader)].call("Maintenance/MoveLeader", targetID=ids[0])
        wait_for("the first member leads", lambda: all(link.call("Maintenance/Status").leader == ids[0] for link in links))
        return ids[1]
