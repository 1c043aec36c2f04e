"""Puts the recorded calls and one read of the store before the simulation's history checkers, in check_history.cpp."""
import bisect
import heapq
import json
import math
import pathlib
import re
import subprocess
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from drivers import UNKNOWN
from harness import TIMEOUT
from journal import Loss
from observer import Row

ORDER_VIOLATIONS_MAX = 50


class Operation(NamedTuple):
    """A read of a key, or a write that would create it."""

    who: str
    op: str  # get, swap, or any other write
    key: str
    value: str | None  # written or read
    invoked: float
    completed: float
    error: str | None = None
    revision: int = 0  # of the write, or of the key that was read; 0 if the client does not tell
    swapped: bool = True

    @property
    def outcome(self) -> str:
        return "ok" if not self.error else "unknown" if self.error == UNKNOWN else "failed"

    @property
    def writes(self) -> bool:
        return self.op != "get" and self.swapped


class Watch(NamedTuple):
    who: str
    prefix: str
    start: int
    events: list[tuple[str, int, str]]  # key, revision and value
    opened: float = 0
    ended: float = 0  # or the time of the check


class Violation(NamedTuple):
    rule: str
    who: str
    text: str
    at: float | None
    since: float | None = None  # the earliest time of its cause, if the oracle knows that


def may_be_lost(losses: Iterable[Loss], invoked: float, completed: float) -> bool:
    return any(completed >= loss.since and invoked <= loss.until for loss in losses)


class History:
    """`store` was read after all `operations` that have an outcome had completed, and after all events of `watches` had arrived."""

    def __init__(self, checker: pathlib.Path, store: dict[str, Row], operations: list[Operation], watches: list[Watch], losses: list[Loss]) -> None:
        self._checker, self._store, self._watches = checker, store, watches
        # Calls on these keys may have seen a history that the operator has given up.
        self._ignored = {one.key for one in operations if one.writes and one.outcome != "failed" and not self._is_stored(one)
                         and may_be_lost(losses, one.invoked, math.inf if one.error else one.completed)}
        self._operations = sorted(operations, key=lambda one: one.invoked)

    def violations(self) -> Iterator[Violation]:
        writes = [one for one in self._operations if one.op != "get"]
        for write, why in zip(writes, self._ask("once", writes=[self._as_request(write) for write in writes]), strict=True):
            if why:
                self._ignored.add(write.key)  # so that the other checkers go on to what else is wrong
                rule = "denied-write" if write.outcome == "failed" or not write.swapped else "repeated-write" if self._is_stored(write) else "lost-write"
                text = f"{write.op} of {write.key} ended with '{write.error or 'success'}'; {why}"
                yield Violation(rule, write.who, text, min(write.completed, write.invoked + TIMEOUT), write.invoked)
        watches = [{"prefix": watch.prefix, "start": watch.start, "events": [event for event in watch.events if event[0] not in self._ignored]}
                   for watch in self._watches]
        for watch, why in zip(self._watches, self._ask("watches", rows=self._rows(), watches=watches), strict=True):
            if why:
                yield Violation("wrong-watch", watch.who, f"the watch of {watch.prefix} from revision {watch.start}: {why}", watch.ended, watch.opened)
        yield from self._check_order()

    def _check_order(self) -> Iterator[Violation]:
        """The checker stops at the first wrong call. That one may have an excuse, so the check goes on without its key."""
        for _ in range(ORDER_VIOLATIONS_MAX):
            rows = self._rows()
            why, = self._ask("order", rows=rows, operations=list(self._in_order([revision for revision, _, _ in rows])))
            if not why:
                return
            words = set(re.split(r"[\s=,:[]+", why))
            call = next((one for one in self._operations if {str(round(one.invoked * 1e6)), one.key} <= words), None)
            if not call:
                break
            self._ignored.add(call.key)
            yield Violation("wrong-history", call.who, f"{call.op} of {call.key}: {why.partition(': client 0')[0]}", call.completed, call.invoked)
        yield Violation("wrong-history", "cluster", why, None)

    def _rows(self) -> list[tuple[int, str, str]]:
        return sorted((row.created, key, row.value) for key, row in self._store.items() if key not in self._ignored)

    def _is_stored(self, write: Operation) -> bool:
        return write.key in self._store and self._store[write.key].value == write.value

    def _as_request(self, write: Operation) -> dict[str, Any]:
        applied = [self._store[write.key].created, self._store[write.key].modified] if self._is_stored(write) else []
        return {"applied": applied, "outcome": write.outcome if write.swapped else "failed", "revision": write.revision or next(iter(applied), 0)}

    def _in_order(self, revisions: list[int]) -> Iterator[dict[str, Any]]:
        """The checker needs revisions without gaps, and one for each response. A read gets the earliest that it could have.

        That is the later of the key's revision and of all that had completed before, so a stale read meets a state in which the key exists.
        """
        floor, running = 0, list[tuple[float, int]]()
        for one in self._operations:
            if one.key in self._ignored:
                continue
            while running and running[0][0] < one.invoked:
                floor = max(floor, heapq.heappop(running)[1])
            row = self._store.get(one.key)
            created = bisect.bisect_right(revisions, row.created) if row and one.value is not None else 0
            revision = created if one.writes else max(floor, created)
            if not one.error:
                heapq.heappush(running, (one.completed, revision))
            yield {"op": one.op, "key": one.key, "value": one.value, "outcome": one.outcome, "swapped": one.swapped, "revision": revision,
                   "seen": bisect.bisect_right(revisions, one.revision), "invoked": round(one.invoked * 1e6),
                   "completed": 0 if one.error == UNKNOWN else round(one.completed * 1e6)}

    def _ask(self, check: str, **facts: object) -> list[str]:
        ran = subprocess.run([self._checker], input=json.dumps({"check": check, **facts}), stdout=subprocess.PIPE, text=True, timeout=TIMEOUT, check=True)
        return list(json.loads(ran.stdout))
