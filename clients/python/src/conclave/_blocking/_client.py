# Generated from aio/_client.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""The client."""
from collections.abc import Iterable
from types import TracebackType
from typing import Self

from .. import _native as N
from .._convert import Duration, from_text, new_options
from .._settings import Path, client_options
from .._types import Stats
from ..errors import check
from ._admin import Access, ClusterAdmin
from ._leases import LeaseCalls
from ._recipes import Recipes
from ._runtime import Runtime
from ._watches import WatchCalls


class Client(WatchCalls, LeaseCalls, Recipes):
    """A client of a conclave cluster. It finds the leader, and retries requests so that each write takes effect once.

    One client serves a whole program: the blocking one any number of threads, the asyncio one all tasks of one event loop. It
    connects in the background, and reports outages to the logger "conclave". In a forked child it connects anew, and holds
    nothing of what the parent holds.

    Arguments that are None come from the environment, as for conclavectl:

    - `endpoints` (CONCLAVE_ENDPOINTS): HOST:PORT of any members, as a list or with commas between; by default 127.0.0.1:7400.
    - `user` (CONCLAVE_USER), with `password` or `password_file` (CONCLAVE_PASSWORD_FILE).
    - `ca_file` (CONCLAVE_CACERT), `cert_file` (CONCLAVE_CERT), `key_file` (CONCLAVE_KEY) and `server_name` (CONCLAVE_SERVER_NAME).
      The files and https endpoints turn TLS on; `tls=True` alone uses the system's trust store.
    - `connection_file` (CONCLAVE_CONNECTION): from `conclavectl setup`; has the endpoints, CA and login that the above leave unset.
    - `zone` (CONCLAVE_ZONE): prefer the members of this zone.
    - `timeout` (CONCLAVE_TIMEOUT): of requests that give none; by default 5 seconds.

    `name` is shown in the servers' logs. `follow_leader=False` uses only the given endpoints, and `follow_restore=True` continues with a
    cluster that has replaced the known one. With `exactly_once=False`, a write whose response is lost has an unknown outcome.
    """

    access: Access
    cluster: ClusterAdmin

    def __init__(self, endpoints: str | Iterable[str] | None = None, *, user: str | None = None, password: str | None = None,
                 password_file: Path | None = None, tls: bool | None = None, ca_file: Path | None = None, cert_file: Path | None = None,
                 key_file: Path | None = None, server_name: str | None = None, zone: str | None = None, name: str | None = None,
                 timeout: Duration | None = None, connect_timeout: Duration | None = None, session_ttl: Duration | None = None,
                 exactly_once: bool = True, follow_leader: bool = True, follow_restore: bool = False,
                 connection_file: Path | None = None) -> None:
        self._origin = Runtime(client_options(
            endpoints, user=user, password=password, password_file=password_file, tls=tls, ca_file=ca_file, cert_file=cert_file,
            key_file=key_file, server_name=server_name, zone=zone, name=name, timeout=timeout, connect_timeout=connect_timeout,
            session_ttl=session_ttl, exactly_once=exactly_once, follow_leader=follow_leader, follow_restore=follow_restore,
            connection_file=connection_file))
        self.access = Access(self._runtime)
        self.cluster = ClusterAdmin(self._runtime)

    @property
    def closed(self) -> bool:
        return self._origin.newest().is_closed_for_good

    @property
    def session(self) -> int:
        """The id of the client's session; 0 until the first write."""
        self._runtime.check()
        return int(N.conclave_client_session(self._runtime.client))

    def stats(self) -> Stats:
        """The client's counters. This asks no server."""
        row = new_options(N.conclave_stats)
        with self._runtime.borrow(self._runtime.client):
            check(N.conclave_client_stats(self._runtime.client, row))
        return Stats(row.requests, row.failures, row.pending, row.retries, row.reconnects, row.latency_sum_us / 1e6, row.latency_max_us / 1e6,
                     row.member, from_text(row.endpoint))

    def close(self) -> None:
        """Gives back everything that is held, and disconnects. It may be repeated.

        Calls that are under way end with ClosedError, or with UnknownOutcomeError if they are writes that were already sent.
        """
        runtime = self._origin.newest()
        runtime.may_reopen = False
        runtime.close()

    def __enter__(self) -> Self:
        self._runtime.check()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        self.close()
