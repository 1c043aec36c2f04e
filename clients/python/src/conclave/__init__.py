"""The client of conclave: keys, transactions, leases, watches, locks, elections and queues.

    with conclave.Client("10.0.0.1:7400") as client, client.lock("reports", timeout=10) as held:
        client.put("reports/last", "done", guard=held)

`conclave.aio` has the same names for asyncio.
"""
from . import _native
from ._blocking._admin import Access, ClusterAdmin
from ._blocking._barriers import Barrier, Counter, DoubleBarrier, Latch
from ._blocking._client import Client
from ._blocking._election import Campaign, Election, Leadership, Observation
from ._blocking._feed import Feed
from ._blocking._held import Held
from ._blocking._item import Item
from ._blocking._leases import Lease
from ._blocking._locks import Hold, Lock, MultiHold, MultiLock, ReadWriteLock, Semaphore
from ._blocking._mirrors import Discovery, View
from ._blocking._partitions import Part, Partitions
from ._blocking._queue import Items, Queue
from ._blocking._reboot import RebootLock
from ._blocking._registration import Registration
from ._blocking._runtime import Event
from ._blocking._watches import Watch
from ._recipe_types import (Holder, Instance, InstanceState, ItemLostError, ItemState, Leader, LeadershipLostError, Line,
                            LockLostError, NewItem, PartLostError, Pushed, QueueCounts, QueuedItem, RebootSlot, RebootStatus,
                            RegistrationState, ViewChange, ViewSnapshot, ViewStep)
from ._transactions import Compare, Delete, Get, Push, Put, Txn
from ._types import (KEEP, UNGUARDED, AccessRules, DeleteResult, EventKind, Grant, Guard, KeyValue, Keys, LeaseInfo, LeaseState,
                     Member, MemberStatus, PutResult, Quota, RangeResult, StateHash, Stats, TxnResult, User, WatchEvent, prefix)
from .errors import (AlreadyExistsError, ClosedError, CompactedError, ConditionFailedError, ConnectionLostError,
                     DeadlineExceededError, DefiniteError, Error, FencedError, FutureRevisionError, HeldError, InvalidArgumentError,
                     KeyNotFoundError, LeaseExistsError, LeaseNotFoundError, LostError, NoSpaceError, NotSentError,
                     OutcomeForgottenError, PermissionDeniedError, RequestTimeoutError, SessionExpiredError, TooLargeError,
                     UnauthenticatedError, UnavailableError, UnknownOutcomeError, UnsupportedError, WrongClusterError)

__all__ = [
    "Access", "AccessRules", "AlreadyExistsError", "Barrier", "Campaign", "Client", "ClosedError", "ClusterAdmin",
    "CompactedError", "Compare", "ConditionFailedError", "ConnectionLostError", "Counter", "DeadlineExceededError",
    "DefiniteError", "Delete", "DeleteResult", "Discovery", "DoubleBarrier", "Election", "Error", "Event", "EventKind", "Feed",
    "FencedError", "FutureRevisionError", "Get", "Grant", "Guard", "Held", "HeldError", "Hold", "Holder", "Instance",
    "InstanceState", "InvalidArgumentError", "Item", "ItemLostError", "ItemState", "Items", "KEEP", "KeyNotFoundError",
    "KeyValue", "Keys", "Latch", "Leader", "Leadership", "LeadershipLostError", "Lease", "LeaseExistsError", "LeaseInfo",
    "LeaseNotFoundError", "LeaseState", "Line", "Lock", "LockLostError", "LostError", "Member", "MemberStatus", "MultiHold",
    "MultiLock", "NewItem", "NoSpaceError", "NotSentError", "Observation", "OutcomeForgottenError", "Part", "PartLostError",
    "Partitions", "PermissionDeniedError", "Push", "Pushed", "Put", "PutResult", "Queue", "QueueCounts", "QueuedItem", "Quota",
    "RangeResult", "ReadWriteLock", "RebootLock", "RebootSlot", "RebootStatus", "Registration", "RegistrationState",
    "RequestTimeoutError", "Semaphore", "SessionExpiredError", "StateHash", "Stats", "TooLargeError", "Txn", "TxnResult",
    "UNGUARDED", "UnauthenticatedError", "UnavailableError", "UnknownOutcomeError", "UnsupportedError", "User", "View",
    "ViewChange", "ViewSnapshot", "ViewStep", "Watch", "WatchEvent", "WrongClusterError", "prefix",
]

__version__: str = _native.conclave_version().decode()
