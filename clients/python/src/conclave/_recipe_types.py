"""The values and exceptions of the recipes. Times are in UTC, by the clock of the program that recorded them."""
import enum
from collections.abc import Iterator, Mapping
from dataclasses import KW_ONLY, dataclass, field
from datetime import datetime

from ._checks import Data, Duration, to_bytes
from ._types import Guard, KeyValue
from .errors import LostError


class LockLostError(LostError):
    """A lock, the slots of a semaphore or a place in a double barrier was lost while it was in use."""


class LeadershipLostError(LostError):
    """The leadership was lost while it was in use."""


class ItemLostError(LostError):
    """A queue item was lost before it was acknowledged, so it will be handed out again."""


class PartLostError(LostError):
    """A part of a partition group was lost while it was in use."""


@dataclass(frozen=True, slots=True)
class Holder:
    """A program that holds something or waits for it. `token` is its fencing token, and `since` is when it queued up."""

    key: bytes
    token: int
    lease: int
    owner: str
    note: str
    since: datetime
    weight: int


@dataclass(frozen=True, slots=True)
class Line:
    """The holders of a lock and its waiters, in order.

    The numbers are those of a semaphore: its slots, how many are held, and how many of those exceed the slots after a resize.
    """

    holders: tuple[Holder, ...]
    waiters: tuple[Holder, ...]
    slots: int
    held: int
    over_committed: int


@dataclass(frozen=True, slots=True)
class Leader:
    """The leader of an election as others see it. `value` is what it proclaims."""

    key: bytes
    value: bytes
    token: int
    lease: int
    owner: str

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8."""
        return self.value.decode()


@dataclass(frozen=True, slots=True)
class NewItem:
    """An entry of `Queue.push_batch`, with the options of `Queue.push`."""

    body: Data
    _: KW_ONLY
    id: str | None = None
    priority: int = 0
    max_attempts: int | None = None
    delay: Duration | None = None


@dataclass(frozen=True, slots=True)
class Pushed:
    """The result of a push. `is_new` is false if an item with this id was in the queue already, and nothing was added."""

    id: str
    is_new: bool


class ItemState(enum.StrEnum):
    """An item is RETURNING from the loss of its consumer, or the end of its delay, until a consumer puts it back."""

    READY = "ready"
    TAKEN = "taken"
    DELAYED = "delayed"
    RETURNING = "returning"
    DEAD = "dead"


@dataclass(frozen=True, slots=True)
class QueuedItem:
    """An entry of `Queue.list`. `error` says why the item last came back."""

    id: str
    state: ItemState
    priority: int
    attempts: int
    max_attempts: int
    pushed_at: datetime
    pushed_by: str
    taken_by: str
    error: str


@dataclass(frozen=True, slots=True)
class QueueCounts:
    """The number of items in each state. `first_pushed_at` belongs to the next ready item."""

    ready: int
    delayed: int
    taken: int
    returning: int
    dead: int
    first_pushed_at: datetime | None


@dataclass(frozen=True, slots=True)
class RebootSlot:
    """The slot of a machine. `has_rebooted` is known only for this machine: its boot id has changed since it took the slot."""

    machine: str
    boot: str
    host: str
    reason: str
    since: datetime
    deadline: datetime | None
    is_overdue: bool
    has_rebooted: bool
    guard: Guard


@dataclass(frozen=True, slots=True)
class RebootStatus:
    """A reboot group. `over_committed` counts the holders that exceed the slots after a resize."""

    slots: int
    paused: bool
    over_committed: int
    holders: tuple[RebootSlot, ...]
    waiters: tuple[Holder, ...]


class InstanceState(enum.StrEnum):
    """Only an instance that is UP should get new work."""

    UP = "up"
    DRAINING = "draining"
    UNHEALTHY = "unhealthy"


@dataclass(frozen=True, slots=True)
class Instance:
    """An instance of a service. One with weight 0 is never picked by weight."""

    id: str
    address: str
    port: int
    weight: int
    version: str
    tags: tuple[str, ...]
    meta: Mapping[str, str] = field(hash=False)
    state: InstanceState


class RegistrationState(enum.StrEnum):
    """REPLACED is final: another process has registered under the same id."""

    WAITING = "waiting"
    REGISTERED = "registered"
    REPLACED = "replaced"
    ENDED = "ended"


@dataclass(frozen=True, slots=True)
class ViewChange:
    """The change of one key. `before` is None for a new key, and `after` for a deleted one."""

    key: bytes
    before: KeyValue | None
    after: KeyValue | None


@dataclass(frozen=True, slots=True)
class ViewStep:
    """The changes that lead a view to `revision`."""

    revision: int
    changes: tuple[ViewChange, ...]


class ViewSnapshot(Mapping[bytes, KeyValue]):
    """The keys of a view at one revision, in order. It never changes."""

    def __init__(self, revision: int, kvs: Mapping[bytes, KeyValue]) -> None:
        self.revision = revision
        self._kvs = kvs

    def __getitem__(self, key: Data) -> KeyValue:
        return self._kvs[to_bytes(key, "key")]

    def __iter__(self) -> Iterator[bytes]:
        return iter(self._kvs)

    def __len__(self) -> int:
        return len(self._kvs)

    def __repr__(self) -> str:
        return f"<ViewSnapshot of {len(self)} keys at revision {self.revision}>"
