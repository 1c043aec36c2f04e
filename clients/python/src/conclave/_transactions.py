"""The conditions and operations of transactions."""
import uuid
from collections.abc import Iterable
from dataclasses import KW_ONLY, dataclass
from typing import Any, Literal

from . import _native as N
from . import _replies
from ._checks import Data, choice, flag, positive_or_none, required_text, several, to_bytes, unsigned
from ._convert import KeysLike, LeaseLike, c_bytes, c_keys, lease_id, new_options, to_keys
from ._handles import Handle
from ._recipe_convert import push_options
from ._recipe_types import NewItem, Pushed
from ._types import KEEP, DeleteResult, Keep, Keys, PutResult, RangeResult, TxnResult
from .errors import check

Relation = Literal["==", "!=", "<", ">"]
Sort = Literal["key", "version", "create_revision", "mod_revision", "value"]

_RELATIONS = {"==": N.CONCLAVE_EQUAL, "!=": N.CONCLAVE_NOT_EQUAL, "<": N.CONCLAVE_LESS, ">": N.CONCLAVE_GREATER}
_TARGETS = {"version": N.CONCLAVE_COMPARE_VERSION, "create_revision": N.CONCLAVE_COMPARE_CREATE, "mod_revision": N.CONCLAVE_COMPARE_MOD,
            "value": N.CONCLAVE_COMPARE_VALUE, "lease": N.CONCLAVE_COMPARE_LEASE, "existence": N.CONCLAVE_COMPARE_EXISTENCE}
_SORTS = {"key": N.CONCLAVE_SORT_KEY, "version": N.CONCLAVE_SORT_VERSION, "create_revision": N.CONCLAVE_SORT_CREATE,
          "mod_revision": N.CONCLAVE_SORT_MOD, "value": N.CONCLAVE_SORT_VALUE}


@dataclass(frozen=True, slots=True)
class Compare:
    """A condition that all of `keys` must meet. Make one with the static methods. A missing key has version and revisions 0."""

    keys: Keys
    target: str
    relation: Relation
    operand: int | bytes

    def __post_init__(self) -> None:
        choice(self.target, "target", _TARGETS)
        choice(self.relation, "relation", _RELATIONS)
        check_operand = to_bytes if self.target == "value" else unsigned
        object.__setattr__(self, "operand", check_operand(self.operand, self.target))

    @staticmethod
    def exists(keys: KeysLike) -> "Compare":
        return Compare(to_keys(keys), "existence", "==", 1)

    @staticmethod
    def missing(keys: KeysLike) -> "Compare":
        return Compare(to_keys(keys), "existence", "==", 0)

    @staticmethod
    def value(keys: KeysLike, relation: Relation, value: Data) -> "Compare":
        return Compare(to_keys(keys), "value", relation, to_bytes(value, "value"))

    @staticmethod
    def version(keys: KeysLike, relation: Relation, version: int) -> "Compare":
        return Compare(to_keys(keys), "version", relation, version)

    @staticmethod
    def create_revision(keys: KeysLike, relation: Relation, revision: int) -> "Compare":
        return Compare(to_keys(keys), "create_revision", relation, revision)

    @staticmethod
    def mod_revision(keys: KeysLike, relation: Relation, revision: int) -> "Compare":
        return Compare(to_keys(keys), "mod_revision", relation, revision)

    @staticmethod
    def lease(keys: KeysLike, relation: Relation, lease: LeaseLike) -> "Compare":
        return Compare(to_keys(keys), "lease", relation, lease_id(lease))


@dataclass(frozen=True, slots=True)
class Put:
    """`Client.put` as an operation of a transaction."""

    key: Data
    value: Data | Keep
    _: KW_ONLY
    lease: LeaseLike | None = None
    previous: bool = False
    sequence: bool = False
    keep_lease: bool = False

    def __post_init__(self) -> None:
        object.__setattr__(self, "key", to_bytes(self.key, "key"))
        object.__setattr__(self, "value", KEEP if self.value is KEEP else to_bytes(self.value, "value"))
        put_options(self)


@dataclass(frozen=True, slots=True)
class Get:
    """`Client.range` as an operation of a transaction."""

    keys: KeysLike
    _: KW_ONLY
    revision: int | None = None
    limit: int | None = None
    limit_bytes: int | None = None
    keys_only: bool = False
    count_only: bool = False
    sort: Sort = "key"
    descending: bool = False
    min_mod_revision: int | None = None
    max_mod_revision: int | None = None
    min_create_revision: int | None = None
    max_create_revision: int | None = None

    def __post_init__(self) -> None:
        object.__setattr__(self, "keys", to_keys(self.keys))
        range_options(self)


@dataclass(frozen=True, slots=True)
class Delete:
    """`Client.delete` as an operation of a transaction."""

    keys: KeysLike
    _: KW_ONLY
    previous: bool = False

    def __post_init__(self) -> None:
        object.__setattr__(self, "keys", to_keys(self.keys))
        flag(self.previous, "previous")


@dataclass(frozen=True, slots=True)
class Push:
    """`Queue.push` as an operation of a transaction or an acknowledgement. Without an `id` it gets a random one."""

    queue: str
    body: Data
    _: KW_ONLY
    id: str | None = None
    priority: int = 0
    max_attempts: int | None = None

    def __post_init__(self) -> None:
        object.__setattr__(self, "body", to_bytes(self.body, "body"))
        if self.id is None:
            object.__setattr__(self, "id", uuid.uuid4().hex)
        push_arguments(self)


@dataclass(frozen=True, slots=True, init=False)
class Txn:
    """`Client.txn` as an operation of another transaction. Four levels are allowed."""

    when: tuple[Compare, ...]
    then: tuple["Operation", ...]
    otherwise: tuple["Operation", ...]

    def __init__(self, when: "Conditions" = (), then: "Operations" = (), otherwise: "Operations" = ()) -> None:
        object.__setattr__(self, "when", several(when, "when", (Compare,)))
        object.__setattr__(self, "then", several(then, "then", _OPERATIONS))
        object.__setattr__(self, "otherwise", several(otherwise, "otherwise", _OPERATIONS))


Operation = Put | Get | Delete | Push | Txn
Operations = Operation | Iterable[Operation]
Conditions = Compare | Iterable[Compare]
_OPERATIONS: tuple[type[Operation], ...] = (Put, Get, Delete, Push, Txn)


def put_options(put: Put) -> N.conclave_put_options:
    if flag(put.keep_lease, "keep_lease") and put.lease is not None:
        raise ValueError("only one of lease and keep_lease may be given")
    return new_options(N.conclave_put_options, lease=0 if put.lease is None else lease_id(put.lease), ignore_lease=put.keep_lease,
                       want_previous=flag(put.previous, "previous"), sequence=flag(put.sequence, "sequence"), ignore_value=put.value is KEEP)


def put_arguments(put: Put) -> tuple[N.conclave_bytes, N.conclave_bytes, N.conclave_put_options]:
    return c_bytes(put.key, "key"), c_bytes(b"" if put.value is KEEP else put.value, "value"), put_options(put)


def push_arguments(push: Push) -> tuple[bytes, N.conclave_bytes, N.conclave_push_options]:
    item = NewItem(push.body, id=push.id, priority=push.priority, max_attempts=push.max_attempts)
    return required_text(push.queue, "queue"), c_bytes(push.body, "body"), push_options(item)


def range_options(get: Get) -> N.conclave_range_options:
    return new_options(
        N.conclave_range_options, at=positive_or_none(get.revision, "revision"), limit=positive_or_none(get.limit, "limit"),
        limit_bytes=positive_or_none(get.limit_bytes, "limit_bytes"), keys_only=flag(get.keys_only, "keys_only"),
        count_only=flag(get.count_only, "count_only"), sort=choice(get.sort, "sort", _SORTS), descending=flag(get.descending, "descending"),
        min_mod=0 if get.min_mod_revision is None else unsigned(get.min_mod_revision, "min_mod_revision"),
        max_mod=positive_or_none(get.max_mod_revision, "max_mod_revision"),
        min_create=0 if get.min_create_revision is None else unsigned(get.min_create_revision, "min_create_revision"),
        max_create=positive_or_none(get.max_create_revision, "max_create_revision"))


def only_reads(txn: Txn) -> bool:
    return all(isinstance(each, Get) or isinstance(each, Txn) and only_reads(each) for each in txn.then + txn.otherwise)


def c_txn(txn: Txn) -> Handle:
    """A `conclave_txn`, which the caller closes."""
    built = Handle(N.conclave_txn_free)
    built.fill(N.conclave_txn_new)
    if not built:
        raise MemoryError
    for condition in txn.when:
        number, value = (0, condition.operand) if isinstance(condition.operand, bytes) else (condition.operand, b"")
        check(N.conclave_txn_compare(built, c_keys(condition.keys), _TARGETS[condition.target], _RELATIONS[condition.relation], number,
                                     c_bytes(value, "value")))
    for branch, operations in ((N.CONCLAVE_THEN, txn.then), (N.CONCLAVE_ELSE, txn.otherwise)):
        for operation in operations:
            _add(built, branch, operation)
    return built


def _add(built: Handle, branch: int, operation: Operation) -> None:
    if isinstance(operation, Put):
        check(N.conclave_txn_put(built, branch, *put_arguments(operation)))
    elif isinstance(operation, Get):
        check(N.conclave_txn_range(built, branch, c_keys(operation.keys), range_options(operation)))
    elif isinstance(operation, Delete):
        options = new_options(N.conclave_delete_options, want_previous=operation.previous)
        check(N.conclave_txn_delete(built, branch, c_keys(operation.keys), options))
    elif isinstance(operation, Push):
        check(N.conclave_txn_push(built, branch, *push_arguments(operation)))
    else:
        with c_txn(operation) as inner:
            check(N.conclave_txn_nest(built, branch, inner))


def txn_result(reply: Any, txn: Txn) -> TxnResult:
    succeeded = N.conclave_reply_succeeded(reply)
    ran = txn.then if succeeded else txn.otherwise
    results = tuple(_result(N.conclave_reply_result(reply, position), operation) for position, operation in enumerate(ran))
    return TxnResult(_replies.revision(reply), succeeded, results)


def _result(reply: Any, operation: Operation) -> PutResult | RangeResult | DeleteResult | Pushed | TxnResult:
    if isinstance(operation, Put):
        return _replies.put_result(reply, to_bytes(operation.key, "key"))
    if isinstance(operation, Get):
        return _replies.range_result(reply)
    if isinstance(operation, Delete):
        return _replies.delete_result(reply)
    if isinstance(operation, Push):
        return Pushed(str(operation.id), N.conclave_reply_succeeded(reply))
    return txn_result(reply, operation)
