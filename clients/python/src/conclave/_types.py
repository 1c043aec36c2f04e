"""The values that calls take and return. Durations are seconds, and an id or revision of 0 means none."""
import enum
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal
from urllib.parse import unquote_to_bytes

from ._checks import Data, to_bytes, unsigned

if TYPE_CHECKING:
    from ._recipe_types import Pushed


@dataclass(frozen=True, slots=True, init=False)
class Keys:
    """A set of keys. Make one with `prefix`, `between`, `starting_at` or `all`; a plain str or bytes means one key."""

    kind: Literal["one", "between", "prefix", "starting_at"]
    begin: bytes
    end: bytes

    def __init__(self, kind: Literal["one", "between", "prefix", "starting_at"], begin: Data, end: Data = b"") -> None:
        if kind not in ("one", "between", "prefix", "starting_at"):
            raise ValueError(f"kind must be 'one', 'between', 'prefix' or 'starting_at', not {kind!r}")
        object.__setattr__(self, "kind", kind)
        object.__setattr__(self, "begin", to_bytes(begin, "prefix" if kind == "prefix" else "begin"))
        object.__setattr__(self, "end", to_bytes(end, "end"))

    @staticmethod
    def prefix(prefix: Data) -> "Keys":
        """The keys that start with `prefix`."""
        return Keys("prefix", prefix)

    @staticmethod
    def between(begin: Data, end: Data) -> "Keys":
        """The keys from `begin` up to, but without, `end`."""
        return Keys("between", begin, end)

    @staticmethod
    def starting_at(begin: Data) -> "Keys":
        """The key `begin` and all keys after it."""
        return Keys("starting_at", begin)

    @staticmethod
    def all() -> "Keys":
        """Every key."""
        return Keys("prefix", b"")


def prefix(prefix: Data) -> Keys:
    """The keys that start with `prefix`."""
    return Keys("prefix", prefix)


@dataclass(frozen=True, slots=True, init=False)
class Guard:
    """The server refuses a request that carries it unless `key` still has this create revision and this live lease."""

    key: bytes
    create_revision: int
    lease: int

    def __init__(self, key: Data, create_revision: int, lease: int = 0) -> None:
        object.__setattr__(self, "key", to_bytes(key, "key"))
        object.__setattr__(self, "create_revision", unsigned(create_revision, "create_revision"))
        object.__setattr__(self, "lease", unsigned(lease, "lease"))

    def __str__(self) -> str:
        """The form that `conclavectl --guard` and the header `conclave-guard` take. It is printable ASCII."""
        # A header would change these keys, or split them into two guards.
        if not re.search(rb"[^ -~]| \Z|, *(pct:)?\d+:\d+:", self.key):
            return f"{self.lease}:{self.create_revision}:{self.key.decode()}"
        key = re.sub(rb"[^!-~]|[,%]", lambda match: b"%%%02x" % ord(match[0]), self.key)
        return f"pct:{self.lease}:{self.create_revision}:{key.decode()}"

    @staticmethod
    def parse(text: str) -> "Guard":
        """Reads the form that `conclavectl lock` puts into CONCLAVE_GUARD."""
        if not isinstance(text, str):
            raise TypeError(f"text must be str, not {type(text).__name__}")
        parts = text.removeprefix("pct:").split(":", 2)
        if len(parts) != 3 or not parts[2] or not all(part.isascii() and part.isdigit() for part in parts[:2]):
            raise ValueError(f"text must be a guard of the form LEASE:REVISION:KEY, not {text!r}")
        key = parts[2].encode(errors="surrogateescape")
        if text.startswith("pct:"):
            if re.search(rb"%(?![0-9a-fA-F]{2})", key):
                raise ValueError(f"text has a '%' that is not followed by two hexadecimal digits: {text!r}")
            key = unquote_to_bytes(key)
        return Guard(key, int(parts[1]), int(parts[0]))


class Keep(enum.Enum):
    """The type of `KEEP`."""

    KEEP = enum.auto()


KEEP = Keep.KEEP
"""As the value of a put, leaves the key's value as it is."""


class Unguarded(enum.Enum):
    """The type of `UNGUARDED`."""

    UNGUARDED = enum.auto()


UNGUARDED = Unguarded.UNGUARDED
"""The default of `guard`. It is not None, because that is what a try returns when it gets nothing."""


@dataclass(frozen=True, slots=True)
class KeyValue:
    """A key as it was at one revision. `version` counts its changes from 1."""

    key: bytes
    value: bytes
    create_revision: int
    mod_revision: int
    version: int
    lease: int

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8."""
        return self.value.decode()


@dataclass(frozen=True, slots=True)
class PutResult:
    """`key` includes the suffix of a put with `sequence`. `previous` is set only if it was asked for and the key existed."""

    revision: int
    key: bytes
    previous: KeyValue | None


@dataclass(frozen=True, slots=True)
class RangeResult:
    """One page of keys. `count` ignores the limits; if these cut the page, `more` is true and `next_key` is where it continues."""

    revision: int
    kvs: tuple[KeyValue, ...]
    count: int
    more: bool
    next_key: bytes

    def __iter__(self) -> Iterator[KeyValue]:
        return iter(self.kvs)

    def __len__(self) -> int:
        return len(self.kvs)


@dataclass(frozen=True, slots=True)
class DeleteResult:
    """`count` keys were deleted. `previous` has them if that was asked for."""

    revision: int
    count: int
    previous: tuple[KeyValue, ...]


@dataclass(frozen=True, slots=True)
class TxnResult:
    """True if the conditions held. `results` has one entry for each operation of the branch that ran."""

    revision: int
    succeeded: bool
    results: tuple["PutResult | RangeResult | DeleteResult | Pushed | TxnResult", ...]

    def __bool__(self) -> bool:
        return self.succeeded


class LeaseState(enum.Enum):
    """How safe a lease is, judged by this machine's clock."""

    ALIVE = 0
    JEOPARDY = 1
    """No renewal was acknowledged for half a TTL."""
    LOST = 2


@dataclass(frozen=True, slots=True)
class LeaseInfo:
    """A lease as the servers see it. `keys` is filled only if it was asked for."""

    id: int
    ttl: float
    remaining: float
    owner: str
    note: str
    is_session: bool
    key_count: int
    keys: tuple[bytes, ...]


class EventKind(enum.Enum):
    """What happened to a key. All kinds but PUT are deletions."""

    PUT = 0
    DELETE = 1
    LEASE_EXPIRED = 2
    LEASE_REVOKED = 3


@dataclass(frozen=True, slots=True)
class WatchEvent:
    """One change of one key. After a deletion, `kv` has only the key and the revision. `user` made the request, if anyone had logged in."""

    kind: EventKind
    kv: KeyValue
    previous: KeyValue | None
    created: bool
    user: str

    @property
    def key(self) -> bytes:
        return self.kv.key

    @property
    def value(self) -> bytes:
        return self.kv.value

    @property
    def revision(self) -> int:
        return self.kv.mod_revision

    @property
    def deleted(self) -> bool:
        return self.kind is not EventKind.PUT


@dataclass(frozen=True, slots=True)
class Stats:
    """A client's counters since it was opened, including the requests of recipes, and the member it is connected to."""

    requests: int
    failures: int
    pending: int
    retries: int
    reconnects: int
    latency_sum: float
    latency_max: float
    member: int
    endpoint: str


@dataclass(frozen=True, slots=True)
class Member:
    """A member of the cluster."""

    id: int
    name: str
    peer_address: str
    client_address: str
    is_voter: bool


@dataclass(frozen=True, slots=True)
class MemberStatus:
    """The state of one member. `index`, `committed`, `applied` and `durable` are positions in its log."""

    name: str
    role: str
    version: str
    member: int
    leader: int
    cluster: int
    term: int
    index: int
    committed: int
    applied: int
    durable: int
    revision: int
    compacted: int
    db_size: int
    data_bytes: int
    key_count: int
    lease_count: int
    watch_count: int
    connection_count: int
    cluster_time: float
    machine_version: int
    alarms: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class StateHash:
    """A checksum that is equal on all members at the same applied index."""

    applied: int
    revision: int
    hash: int


Permission = Literal["read", "write", "readwrite"]


@dataclass(frozen=True, slots=True)
class User:
    """A user. `rate` is in requests a second, 0 for no limit. Without a password, only a certificate identifies the user."""

    name: str
    roles: tuple[str, ...]
    home: bytes
    rate: int
    has_password: bool


@dataclass(frozen=True, slots=True)
class Grant:
    """The permission of a role on some keys."""

    role: str
    keys: Keys
    permission: Permission


@dataclass(frozen=True, slots=True)
class Quota:
    """The limits of a prefix (0: none) and its current use."""

    prefix: bytes
    max_bytes: int
    max_keys: int
    max_leases: int
    max_watches: int
    used_bytes: int
    used_keys: int
    used_leases: int
    used_watches: int


@dataclass(frozen=True, slots=True)
class AccessRules:
    """The users, roles, grants and quotas that the client's user may see."""

    enabled: bool
    users: tuple[User, ...]
    roles: tuple[str, ...]
    grants: tuple[Grant, ...]
    quotas: tuple[Quota, ...]
