"""The client of conclave: keys, transactions, leases, watches, locks, elections and queues.

    with conclave.Client("10.0.0.1:7400") as client, client.lock("reports", timeout=10) as held:
        client.put("reports/last", "done", guard=held)

`conclave.aio` has the same names for asyncio.
"""
from . import _native
from ._blocking._admin import Access, ClusterAdmin
from ._blocking._client import Client
from ._blocking._leases import Lease
from ._blocking._runtime import Event
from ._blocking._watches import Watch
from ._transactions import Compare, Delete, Get, Put, Txn
from ._types import (KEEP, AccessRules, DeleteResult, EventKind, Grant, Guard, KeyValue, Keys, LeaseInfo, LeaseState, Member,
                     MemberStatus, PutResult, Quota, RangeResult, StateHash, Stats, TxnResult, User, WatchEvent, prefix)
from .errors import (AlreadyExistsError, ClosedError, CompactedError, ConnectionLostError, DeadlineExceededError, DefiniteError,
                     Error, FencedError, FutureRevisionError, HeldError, InvalidArgumentError, KeyNotFoundError, LeaseExistsError,
                     LeaseNotFoundError, LostError, NoSpaceError, NotSentError, OutcomeForgottenError, PermissionDeniedError,
                     RequestTimeoutError, SessionExpiredError, TooLargeError, UnauthenticatedError, UnavailableError,
                     UnknownOutcomeError, UnsupportedError, WrongClusterError)

__all__ = [
    "Access", "AccessRules", "AlreadyExistsError", "Client", "ClosedError", "ClusterAdmin", "CompactedError", "Compare",
    "ConnectionLostError", "DeadlineExceededError", "DefiniteError", "Delete", "DeleteResult", "Error", "Event", "EventKind",
    "FencedError", "FutureRevisionError", "Get", "Grant", "Guard", "HeldError", "InvalidArgumentError", "KEEP",
    "KeyNotFoundError", "KeyValue", "Keys", "Lease", "LeaseExistsError", "LeaseInfo", "LeaseNotFoundError", "LeaseState",
    "LostError", "Member", "MemberStatus", "NoSpaceError", "NotSentError", "OutcomeForgottenError", "PermissionDeniedError",
    "Put", "PutResult", "Quota", "RangeResult", "RequestTimeoutError", "SessionExpiredError", "StateHash", "Stats",
    "TooLargeError", "Txn", "TxnResult", "UnauthenticatedError", "UnavailableError", "UnknownOutcomeError", "UnsupportedError",
    "User", "Watch", "WatchEvent", "WrongClusterError", "prefix",
]

__version__: str = _native.conclave_version().decode()
