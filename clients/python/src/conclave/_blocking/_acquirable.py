# Generated from aio/_acquirable.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""The `with` block, `acquire` and `release` of locks and campaigns."""
import functools
from collections.abc import Callable
from dataclasses import dataclass, field
from types import TracebackType
from typing import Generic

from .._convert import Duration, wait_timeout
from .._handles import Handle
from .._statements import current_generator, guarded_exit
from ._base import RecipeBase
from ._block_runtime import after_block, current_owner
from ._held import HeldType
from ._runtime import Runtime


@dataclass(eq=False, slots=True)
class _Use(Generic[HeldType]):
    in_block: bool
    has_statement: bool = False  # which ends this use and no other
    owner: object = field(default_factory=current_owner)
    generator: object = field(default_factory=current_generator)
    held: HeldType | None = None


def _callers_own(uses: list[_Use[HeldType]]) -> list[_Use[HeldType]]:
    """The uses that the calling generator, or else the calling thread or task, began; the last one first."""
    owner, generator = current_owner(), current_generator()
    own = [use for use in reversed(uses) if use.owner is owner or (generator is not None and use.generator == generator)]
    return sorted(own, key=lambda use: (use.generator != generator, use.owner is not owner))


class Acquirable(RecipeBase, Generic[HeldType]):
    """Threads or tasks may share one object: each of them waits for its own turn. It is not reentrant."""

    def __init__(self, runtime: Runtime, handle: Handle, what: str, timeout: Duration | None) -> None:
        # What was acquired stays here until it is released, so a caller may ignore the result of acquire(). Only atomic list
        # operations are used: a mutex could stay locked after Ctrl-C.
        self._uses: list[_Use[HeldType]] = []
        self._ending: dict[_Use[HeldType], object] = {}
        super().__init__(runtime, handle)
        self._what = what
        self._timeout = timeout
        wait_timeout(timeout)

    def __repr__(self) -> str:
        return f"<{type(self).__name__}: {self._what}>"

    def acquire(self, *, timeout: Duration | None = None) -> HeldType:
        """Waits until it is held, or raises DeadlineExceededError. Without `timeout`, the one that this object was made with applies.

        It stays held until it is released, or until neither this object nor the result is referenced.
        """
        return self._take(_Use(in_block=False), self._timeout if timeout is None else timeout)

    def release(self, *, timeout: Duration | None = None) -> None:
        """Releases what the calling generator, thread or task acquired last, or else the oldest result of `acquire`.

        To pass one of several holds to another thread or task, pass the result of `acquire`, and call `release` on that.
        """
        def end(use: _Use[HeldType]) -> None:
            assert use.held is not None
            try:
                use.held.release(timeout=timeout)
            finally:
                if use.held._ended and not use.in_block:
                    self._forget(use)

        unreleased = [use for use in self._uses.copy() if use.held is not None and not use.held._ended]
        uses = [use for use in unreleased if use.held is not None and not use.held._runtime.forked] or unreleased
        by_hand, generator = [use for use in uses if not use.in_block], current_generator()
        # The block of another generator may only have begun on this thread.
        own = _callers_own([use for use in uses if not (by_hand and use.in_block and use.generator != generator)])
        self._end_one(own, by_hand, end)

    def __enter__(self) -> HeldType:
        use: _Use[HeldType] = _Use(in_block=True)
        use.has_statement = after_block(self, functools.partial(self._forget, use), lambda _self, _kind, error, _traceback: self._end_block(use, error))
        try:
            held = self._take(use, self._timeout)
            held._begin_block()
            return held
        except BaseException:
            self._forget(use)
            raise

    @guarded_exit
    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        """Runs only if it is called by hand, as by a wrapper: a `with` statement or an ExitStack ends its own block directly."""
        blocks = [use for use in self._uses.copy() if use.in_block]
        blocks = [use for use in blocks if not use.has_statement] or blocks
        self._end_one(_callers_own(blocks), blocks, lambda use: self._end_block(use, error))

    def _end_one(self, own: list[_Use[HeldType]], others: list[_Use[HeldType]], end: Callable[[_Use[HeldType]], None]) -> None:
        """Ends the first use that no concurrent call is ending: two calls that chose the same one would leak another."""
        call = object()
        for use in own + others:
            try:
                if self._ending.setdefault(use, call) is call and use in self._uses:
                    if use not in own and len(others) > 1 and use.held is not None:
                        use.held._lost.set()  # its holder may be another caller, who still works
                    return end(use)
            finally:
                if self._ending.get(use) is call:
                    del self._ending[use]
        raise RuntimeError(f"cannot release {self._what}: it was not acquired through this object, or is already released")

    def _end_block(self, use: _Use[HeldType], error: BaseException | None) -> None:
        try:
            assert use.held is not None
            use.held._end_block(error)
        finally:
            self._forget(use)

    def _wait(self, timeout: int) -> HeldType:
        raise NotImplementedError

    def _take(self, use: _Use[HeldType], timeout: Duration | None) -> HeldType:
        try:
            use.held = self._wait(wait_timeout(timeout))
            self._keep(use)
            return use.held
        except BaseException:
            self._forget(use)
            raise

    def _keep(self, use: _Use[HeldType]) -> None:
        for old in self._uses.copy():
            if old.held is not None and not old.in_block and not any(old.held._handles):
                self._forget(old)
        self._uses.append(use)
        if use.held is not None and not use.in_block:
            use.held._warn_if_dropped()

    def _forget(self, use: _Use[HeldType]) -> None:
        if use.held is not None:
            use.held._drop()
        try:
            self._uses.remove(use)
        except ValueError:
            pass
