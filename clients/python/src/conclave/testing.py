"""A throw-away cluster for the tests of a program. For pytest, the fixture `conclave_cluster` makes one."""
import ctypes
import os
import shutil
import threading
import weakref
from collections.abc import Callable
from typing import Any, Self

from . import Client
from . import _native as N
from ._checks import integer
from ._convert import lease_id
from .errors import ClosedError, check

__all__ = ["Cluster", "find_conclaved"]

_MEMBERS_MAX = 9


def find_conclaved(program: str | os.PathLike[str] | None = None) -> str:
    """The absolute path of the server: `program`, else the variable CONCLAVED, else conclaved in PATH.

    Raises FileNotFoundError if that is not an executable file.
    """
    variable = os.environ.get("CONCLAVED")
    wanted = os.fspath(program) if program is not None else variable or "conclaved"
    if found := shutil.which(wanted):
        return os.path.abspath(found)  # members are restarted later, when the current directory may have changed
    problem = "is not an executable file" if os.sep in wanted else "is not in PATH"
    source = " (from the variable CONCLAVED)" if program is None and variable else ""
    raise FileNotFoundError(f"cannot start a test cluster: {wanted!r}{source} {problem}; "
                            "install the Debian package conclave-server, or set CONCLAVED to the path of conclaved")


def _free(handle: ctypes.c_void_p, lock: threading.Lock, owner: int) -> None:
    if os.getpid() != owner:  # the members belong to the parent, and the lock may have been copied while held
        return
    with lock:
        pointer, handle.value = handle.value, None
        N.conclave_test_cluster_free(pointer)


class Cluster:
    """Real members on free ports of 127.0.0.1, numbered from 0. They accept writes when the constructor returns.

    Closing the cluster kills them and removes their data. They also die with this process.
    All methods block, for at most 30 s; from asyncio, call them through `asyncio.to_thread`.
    """

    def __init__(self, members: int = 1, *, program: str | os.PathLike[str] | None = None) -> None:
        """`members`: 1 to 9. `program`: see `find_conclaved`."""
        self._size = integer(members, "members", 1, _MEMBERS_MAX)
        path = os.fsencode(find_conclaved(program))
        self._handle, self._lock, self._owner = ctypes.c_void_p(), threading.Lock(), os.getpid()
        self._clients: weakref.WeakSet[Client] = weakref.WeakSet()
        self._finalizer = weakref.finalize(self, _free, self._handle, self._lock, self._owner)
        error = N.conclave_error()
        check(N.conclave_test_cluster_start(members, path, ctypes.byref(self._handle), ctypes.byref(error)), error)
        self._endpoints: str = N.conclave_test_cluster_endpoints(self._handle).decode()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def endpoints(self) -> str:
        """The members' addresses in their order, separated by commas: for `Client`, `aio.Client` and CONCLAVE_ENDPOINTS."""
        return self._endpoints

    def client(self, **options: Any) -> Client:
        """A blocking client with these options of `Client`. It is closed with the cluster at the latest.

        The variables for a user, TLS, a zone and a connection file are ignored, because they are meant for another cluster.
        """
        self._check_open()
        defaults: dict[str, Any] = {"user": "", "tls": False, "zone": "", "connection_file": "",
                                    "password_file": "" if options.get("password") is None else None}
        client = Client(self._endpoints, **defaults | options)
        self._clients.add(client)
        return client

    def leader(self) -> int:
        """Waits until a member that runs and is not paused is the leader, and returns its number."""
        member = ctypes.c_size_t()
        self._call(N.conclave_test_cluster_leader, ctypes.byref(member))
        return member.value

    def pause(self, member: int) -> None:
        """Stops the member's process (SIGSTOP). Its connections stay open and silent."""
        self._call(N.conclave_test_cluster_pause, self._member(member))

    def resume(self, member: int) -> None:
        """Lets a paused member continue."""
        self._call(N.conclave_test_cluster_resume, self._member(member))

    def kill(self, member: int) -> None:
        """Kills the member (SIGKILL). Its data stays."""
        self._call(N.conclave_test_cluster_kill, self._member(member))

    def kill_leader(self) -> int:
        """Kills the leader, and returns its number."""
        member = ctypes.c_size_t()
        self._call(N.conclave_test_cluster_kill_leader, ctypes.byref(member))
        return member.value

    def restart(self, member: int) -> None:
        """Starts a killed member again, and waits until it responds."""
        self._call(N.conclave_test_cluster_restart, self._member(member))

    def expire_lease(self, lease: int) -> None:
        """Ends a lease now, without telling its holder: its keys are deleted and its guards fail. For a lock, pass `held.guard.lease`."""
        self._call(N.conclave_test_cluster_expire_lease, lease_id(lease))

    def close(self) -> None:
        """Closes the clients from `client`, kills the members and removes their data. Does nothing in a forked child."""
        if os.getpid() != self._owner:
            return
        try:
            for client in list(self._clients):
                client.close()
        finally:
            self._finalizer()

    def _member(self, member: int) -> int:
        return integer(member, "member", 0, self._size - 1)

    def _check_open(self) -> None:
        if os.getpid() != self._owner:
            raise ClosedError("the test cluster belongs to the parent of this forked process; connect to it with Client(cluster.endpoints)")
        if not self._handle:
            raise ClosedError("the test cluster is closed")

    def _call(self, function: Callable[..., int], argument: object) -> None:
        self._check_open()
        error = N.conclave_error()
        with self._lock:  # the C object serves one thread at a time
            self._check_open()
            check(function(self._handle, argument, ctypes.byref(error)), error)
