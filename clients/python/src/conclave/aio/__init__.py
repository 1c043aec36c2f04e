"""The client of conclave for asyncio. It has the same names as `conclave`, and shares its values and exceptions."""
from ._admin import Access, ClusterAdmin
from ._client import Client
from ._leases import Lease
from ._runtime import Event
from ._watches import Watch
from .._transactions import Compare, Delete, Get, Put, Txn
from .._types import (KEEP, AccessRules, DeleteResult, EventKind, Grant, Guard, KeyValue, Keys, LeaseInfo, LeaseState, Member,
                      MemberStatus, PutResult, Quota, RangeResult, StateHash, Stats, TxnResult, User, WatchEvent, prefix)
from ..errors import (AlreadyExistsError, ClosedError, CompactedError, ConnectionLostError, DeadlineExceededError, DefiniteError,
                      Error, FencedError, FutureRevisionError, HeldError, InvalidArgumentError, KeyNotFoundError,
                      LeaseExistsError, LeaseNotFoundError, LostError, NoSpaceError, NotSentError, OutcomeForgottenError,
                      PermissionDeniedError, RequestTimeoutError, SessionExpiredError, TooLargeError, UnauthenticatedError,
                      UnavailableError, UnknownOutcomeError, UnsupportedError, WrongClusterError)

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
