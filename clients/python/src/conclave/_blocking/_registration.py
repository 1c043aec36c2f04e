# Generated from aio/_registration.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""The registration of an instance of a service."""
import functools
from collections.abc import Callable, Iterable, Mapping
from types import TracebackType
from typing import Any

from .. import _native as N
from .._connection import logger
from .._convert import Duration, flag, from_text, request_timeout, required_text, wait_timeout
from .._handles import finaliser
from .._recipe_convert import REGISTRATION_STATES, Completion, instance_options, texts
from .._recipe_types import RegistrationState
from .._statements import guarded_exit
from ..errors import Error, check
from ._block_runtime import after_block
from ._feed import Feed, Feeds, Latest
from ._held import warn_of_drop
from ._runtime import Runtime


class Registration:
    """An instance that others find until it is deregistered, or no longer referenced. It registers again after an outage.

    `with registration:` waits until a healthy instance is visible, and deregisters it at the end of the block.
    """

    __del__ = finaliser
    _finalise: Callable[[], object] = int

    def __init__(self, runtime: Runtime, service: str, fields: dict[str, Any], options: N.conclave_registration_options,
                 timeout: Duration | None) -> None:
        self._runtime = runtime
        self._service = service
        self._timeout = timeout
        self._is_healthy = not options.unhealthy
        self._feeds: Feeds[RegistrationState] = Feeds()
        self._fields: dict[str, Any] = {**fields, "tags": texts(fields["tags"], "tags")}
        wait_timeout(timeout)
        self._subscription = runtime.listen(self._on_state, on_close=self._feeds.wake)
        options.on_state, options.user = N.conclave_complete_registration, self._subscription.tag
        arguments = (runtime.client, required_text(service, "service"), instance_options(**self._fields), options)
        self._handle = runtime.create(N.conclave_registration_new, arguments, N.conclave_registration_free)
        with runtime.borrow(self._handle):
            self.id = from_text(N.conclave_registration_id(self._handle))
        self._finalise = functools.partial(warn_of_drop, runtime, f"instance {self.id!r} of service {service!r}")

    @property
    def state(self) -> RegistrationState:
        """The state, as far as this program knows."""
        if self._runtime.closed:
            return RegistrationState.ENDED
        return REGISTRATION_STATES[N.conclave_registration_state_of(self._handle)]

    def states(self) -> Feed[RegistrationState]:
        """The present state and then each change, until the instance is deregistered. A slow reader gets only the newest."""
        feed = Latest(self._runtime, self, lambda: self.state)
        self._feeds.add(feed)
        if not self._handle:
            feed._end()
        return feed

    def ready(self, *, timeout: Duration | None = None) -> None:
        """Waits until others see the last update or health report. Raises AlreadyExistsError if the instance was replaced."""
        milliseconds = wait_timeout(self._timeout if timeout is None else timeout)
        self._runtime.call(N.conclave_registration_ready_async, (self._handle, milliseconds, None), None)

    def report_health(self, healthy: bool) -> None:
        """Reports whether the instance works, without waiting."""
        with self._runtime.borrow(self._handle):
            N.conclave_registration_report_health(self._handle, flag(healthy, "healthy"))
        self._is_healthy = healthy

    def update(self, *, address: str | None = None, port: int | None = None, weight: int | None = None, version: str | None = None,
               tags: Iterable[str] | None = None, meta: Mapping[str, str] | None = None) -> None:
        """Replaces the fields that are given, without waiting."""
        given = {"address": address, "port": port, "weight": weight, "version": version, "meta": meta,
                 "tags": None if tags is None else texts(tags, "tags")}
        fields = self._fields | {name: value for name, value in given.items() if value is not None}
        error = N.conclave_error()
        with self._runtime.borrow(self._handle):
            check(N.conclave_registration_update(self._handle, instance_options(**fields), error), error)
        self._fields = fields

    def drain(self, *, timeout: Duration | None = None) -> None:
        """Tells others to send no new work, and waits until they can see that."""
        self._runtime.call(N.conclave_registration_drain_async, (self._handle, request_timeout(timeout)), None)

    def resume(self, *, timeout: Duration | None = None) -> None:
        """Ends the draining."""
        self._runtime.call(N.conclave_registration_resume_async, (self._handle, request_timeout(timeout)), None)

    def deregister(self, *, timeout: Duration | None = None) -> None:
        """Removes the instance; a second call does nothing. After an error or a cancellation it is removed in the background."""
        milliseconds = request_timeout(timeout)
        try:
            if self._handle:
                self._runtime.call(N.conclave_registration_deregister_async, (self._handle, milliseconds), None)
        finally:
            self._drop()

    def __enter__(self) -> "Registration":
        after_block(self, self._drop)
        try:
            if self._is_healthy:
                self.ready()
        except BaseException:
            self._drop()
            raise
        return self

    @guarded_exit
    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        try:
            if not isinstance(error, GeneratorExit) and not self._runtime.closed:
                self.deregister()
        except Error as failure:
            logger.warning("instance %r of service %r is being deregistered in the background: %s", self.id, self._service, failure)
        finally:
            self._drop()

    def _on_state(self, completion: Completion) -> None:
        if completion.value == N.CONCLAVE_REGISTRATION_REPLACED:
            logger.warning("another process has replaced an instance of service %r by registering under its id", self._service)
        self._feeds.wake()

    def _drop(self) -> None:
        self._finalise = int
        self._handle.close()
        self._subscription.close()
        self._feeds.end()
