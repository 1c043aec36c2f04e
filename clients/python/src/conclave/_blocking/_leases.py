# Generated from aio/_leases.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""Leases: keys that are attached to one are deleted when it ends."""
import ctypes
import dataclasses
import functools
from collections.abc import Iterator, Callable
from types import TracebackType

from .. import _native as N
from .. import _replies
from .._checks import flag, millis, positive_or_none
from .._connection import logger
from .._convert import Duration, LeaseLike, c_text, lease_id, new_options, request_timeout
from .._handles import Handle, finaliser
from .._statements import guarded_exit
from .._types import LeaseInfo, LeaseState
from ..errors import ClosedError, Error, LeaseNotFoundError, LostError, error_for
from ._base import ClientBase
from ._block_runtime import after_block
from ._held import warn_of_drop
from ._runtime import BlockGuard, Event, Runtime, opening


class Lease:
    """A lease that the client renews until it is revoked, detached or garbage collected, or the client is closed.

    As a context manager it is revoked at the end of the block, which raises LostError if the lease was lost or the client
    closed meanwhile. In asyncio the loss also cancels the block.
    """

    id: int
    ttl: float
    lost: Event
    """Set when the lease is lost, or the client is closed: stop the work that depends on it."""

    __del__ = finaliser
    _finalise: Callable[[], object] = int

    def __init__(self, runtime: Runtime) -> None:
        self.id, self.ttl, self.lost = 0, 0.0, Event()
        self._runtime = runtime
        self._handle = Handle(N.conclave_lease_free)
        self._block, self._was_entered = BlockGuard(), False
        self._ended = False  # the program has revoked or detached it, which is no loss
        self._subscription = runtime.listen(self._on_state, self.lost.set)

    def __repr__(self) -> str:
        return f"<Lease {self.id} {self.state.name}>"

    def _adopt(self, completion: N.conclave_completion) -> None:
        self._handle = self._runtime.adopt(completion, N.conclave_lease_free)
        self.id, self.ttl = N.conclave_lease_id_of(self._handle), N.conclave_lease_ttl_ms(self._handle) / 1000

    def _on_state(self, completion: N.conclave_completion) -> None:
        if completion.value == N.CONCLAVE_LEASE_LOST:
            self._finalise = int
            self.lost.set()
            self._block.interrupt()

    @property
    def state(self) -> LeaseState:
        """LOST also after `revoke` and `detach`."""
        return LeaseState.LOST if self._runtime.closed else LeaseState(N.conclave_lease_state_of(self._handle))

    @property
    def certain_for(self) -> float:
        """The seconds for which the lease is certainly alive, even if no member responds from now on."""
        return 0.0 if self._runtime.closed else max(0, int(N.conclave_lease_certain_for_ms(self._handle))) / 1000

    def revoke(self, *, timeout: Duration | None = None) -> None:
        """Ends the lease and deletes its keys. After an error it is no longer renewed, and the client tries once more."""
        try:
            self._revoke(request_timeout(timeout))
        except LeaseNotFoundError:
            pass

    def _revoke(self, timeout_ms: int) -> None:
        self._ended, self._finalise = self._ended or not self._runtime.closed, int
        with self._handle:
            self._subscription.close()
            self._runtime.call(N.conclave_lease_revoke_async, (self._runtime.client, self.id, timeout_ms))
            N.conclave_lease_release(self._handle)  # or freeing it would revoke it again

    def detach(self) -> None:
        """Stops renewing the lease. Its keys stay until it expires."""
        self._runtime.check()
        self._ended, self._finalise = True, int
        N.conclave_lease_release(self._handle)
        self._handle.close()
        self._subscription.close()

    def __enter__(self) -> "Lease":
        self._runtime.check()
        if self.state is LeaseState.LOST:
            raise LostError(f"lease {self.id} has ended")
        if self._was_entered:
            raise RuntimeError("a lease can be used in only one `with` block, whose end revokes it")
        after_block(self, self._handle.close)
        self._was_entered, self._finalise = True, int
        self._block.enter()
        return self

    @guarded_exit
    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        was_interrupted = self._block.exit(error)
        if not self._handle or self._runtime.closed:
            was_lost = was_interrupted or not (self._ended or self._runtime.forked)
        else:
            was_lost = self.state is LeaseState.LOST
            try:
                if not was_lost:
                    self._revoke(N.CONCLAVE_DEFAULT_TIMEOUT)
            except LeaseNotFoundError:
                was_lost = True
            except ClosedError:
                pass
            except Error as failure:
                logger.warning("cannot revoke lease %d, which will expire: %s", self.id, failure)
            finally:
                self._handle.close()
        if was_lost:
            self.lost.set()
            if error is None or was_interrupted:
                raise LostError(f"lease {self.id} was lost") from error


class LeaseCalls(ClientBase):
    @opening
    def lease(self, ttl: Duration, *, owner: str | None = None, note: str | None = None, timeout: Duration | None = None) -> Lease:
        """Grants a lease of at least 2 seconds, and keeps it alive. Others see `owner` and `note`."""
        options = new_options(N.conclave_lease_options, owner=c_text(owner, "owner"), note=c_text(note, "note"))
        arguments = (self._runtime.client, millis(ttl, "ttl"), options, request_timeout(timeout))
        lease = Lease(self._runtime)
        options.on_state, options.user = N.conclave_complete_lease_state, lease._subscription.tag
        self._runtime.call(N.conclave_lease_open_async, arguments, lease._adopt)
        lease._finalise = functools.partial(warn_of_drop, self._runtime, f"lease {lease.id}, with its keys,")
        return lease

    def grant_lease(self, ttl: Duration, *, id: int | None = None, owner: str | None = None, note: str | None = None,
                          timeout: Duration | None = None) -> LeaseInfo:
        """Grants a lease that the client does not renew."""
        options = new_options(N.conclave_lease_options, id=positive_or_none(id, "id"), owner=c_text(owner, "owner"), note=c_text(note, "note"))
        arguments = (self._runtime.client, millis(ttl, "ttl"), options, request_timeout(timeout))
        granted = (self._runtime.request(N.conclave_lease_grant_async, arguments, _replies.leases))[0]
        return dataclasses.replace(granted, owner=owner or "", note=note or "")

    def renew_lease(self, lease: LeaseLike, *, timeout: Duration | None = None) -> float:
        """Renews a lease once, and returns the seconds that it has now. Raises LeaseNotFoundError if it has ended."""
        number = lease_id(lease)
        arguments = (self._runtime.client, ctypes.c_uint64(number), 1, request_timeout(timeout))
        renewed = (self._runtime.request(N.conclave_lease_renew_async, arguments, _replies.leases))[0]
        if not renewed.remaining:
            raise error_for(N.CONCLAVE_LEASE_NOT_FOUND, f"cannot renew lease {number}: it does not exist or has ended")
        return renewed.remaining

    def revoke_lease(self, lease: LeaseLike, *, timeout: Duration | None = None) -> int:
        """Ends a lease, and returns the number of keys that were deleted with it."""
        return self._runtime.request(N.conclave_lease_revoke_async, (self._runtime.client, lease_id(lease), request_timeout(timeout)),
                                           _replies.count)

    def lease_info(self, lease: LeaseLike, *, keys: bool = False, timeout: Duration | None = None) -> LeaseInfo:
        """The time that a lease has left, and with `keys` the keys attached to it. Raises LeaseNotFoundError if it has ended."""
        arguments = (self._runtime.client, lease_id(lease), flag(keys, "keys"), request_timeout(timeout))
        return (self._runtime.request(N.conclave_lease_time_to_live_async, arguments, _replies.leases))[0]

    def leases(self, *, timeout: Duration | None = None) -> Iterator[LeaseInfo]:
        """Iterates over all leases. `timeout` applies to each page."""
        start: int | None = 0
        while start is not None:
            page, start = self._runtime.request(N.conclave_lease_list_async, (self._runtime.client, start, request_timeout(timeout)),
                                                      _replies.lease_page)
            for lease in page:
                yield lease
