"""The `with` block, `acquire` and `release` of locks and campaigns."""
import functools
from dataclasses import dataclass
from types import TracebackType
from typing import Generic

from .._convert import Duration, wait_timeout
from .._handles import Handle
from ._block_runtime import after_block, current_owner, guarded_exit
from ._held import HeldType
from ._runtime import Runtime


@dataclass(eq=False, slots=True)
class _Use(Generic[HeldType]):
    owner: object
    in_block: bool
    held: HeldType | None = None


class Acquirable(Generic[HeldType]):
    """Threads or tasks may share one object: each of them waits for its own turn. It is not reentrant."""

    def __init__(self, runtime: Runtime, handle: Handle, what: str, timeout: Duration | None) -> None:
        # What was acquired stays here until it is released, so a caller may ignore the result of acquire(). Only atomic list
        # operations are used: a mutex could stay locked after Ctrl-C.
        self._uses: list[_Use[HeldType]] = []
        self._runtime = runtime
        self._handle = handle
        self._what = what
        self._timeout = timeout
        wait_timeout(timeout)

    def __repr__(self) -> str:
        return f"<{type(self).__name__}: {self._what}>"

    async def acquire(self, *, timeout: Duration | None = None) -> HeldType:
        """Waits until it is held, or raises DeadlineExceededError. Without `timeout`, the one that this object was made with applies.

        It stays held until it is released, or until neither this object nor the result is referenced.
        """
        return await self._take(_Use(current_owner(), False), self._timeout if timeout is None else timeout)

    async def release(self, *, timeout: Duration | None = None) -> None:
        """Releases what this thread or task acquired last, or else the oldest result of `acquire`. See `Hold.release`."""
        owner = current_owner()
        unreleased = [use for use in self._uses.copy() if use.held is not None and not use.held._ended]
        candidates = [use for use in reversed(unreleased) if use.owner is owner] or [use for use in unreleased if not use.in_block]
        if not candidates:
            raise RuntimeError(f"cannot release {self._what}: it was not acquired through this object, or is already released")
        use = candidates[0]
        assert use.held is not None
        try:
            await use.held.release(timeout=timeout)
        finally:
            if use.held._ended and not use.in_block:
                self._forget(use)

    async def __aenter__(self) -> HeldType:
        use: _Use[HeldType] = _Use(current_owner(), True)
        after_block(self, functools.partial(self._forget, use))
        try:
            held = await self._take(use, self._timeout)
            held._begin_block()
            return held
        except BaseException:
            self._forget(use)
            raise

    @guarded_exit
    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        owner = current_owner()
        blocks = [use for use in self._uses.copy() if use.in_block]
        own = [use for use in blocks if use.owner is owner]
        # A generator or a test fixture may end its block in another thread or task than it began it in.
        if not own and len(blocks) != 1:
            raise RuntimeError(f"cannot tell which block of {self._what} is ending: it began in another thread or task")
        use = (own or blocks)[-1]
        try:
            assert use.held is not None
            await use.held._end_block(error)
        finally:
            self._forget(use)

    async def _wait(self, timeout: int) -> HeldType:
        raise NotImplementedError

    async def _take(self, use: _Use[HeldType], timeout: Duration | None) -> HeldType:
        try:
            use.held = await self._wait(wait_timeout(timeout))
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
