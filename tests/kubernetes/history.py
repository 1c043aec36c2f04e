"""Clients of the real library that use a cluster all the time, and check what it tells them."""
import ctypes
import dataclasses
import importlib.util
import itertools
import pathlib
import threading
import time
from collections.abc import Callable, Iterator
from ctypes import POINTER, byref, c_bool, c_char_p, c_int, c_int64, c_size_t, c_uint64, c_void_p
from typing import Any

from harness import Failure

_spec = importlib.util.spec_from_file_location("conclave", pathlib.Path(__file__).parents[1] / "clients/c/conclave.py")
assert _spec and _spec.loader
c: Any = importlib.util.module_from_spec(_spec)
_spec.loader.exec_module(c)
c.RESULTS.update(conclave_reply_header=POINTER(c_uint64 * 5), conclave_reply_more=c_bool)

PREFIX = "history/"
WRITE_EVERY_SECONDS, CONNECT_EVERY_SECONDS = 0.05, 0.5
DEFAULT_TIMEOUT = c_int64(c.DEFAULT_TIMEOUT)  # 5 s
KEYS_RANGE = 1
UNAUTHENTICATED, PERMISSION_DENIED = 40, 41


class _Options(ctypes.Structure):
    _fields_ = [*c.ClientOptions._fields_, ("on_news", c_void_p), ("news_user", c_void_p), ("user", c_char_p), ("password", c_char_p),
                ("password_file", c_char_p), ("follow_restore", c_bool)]


class _Keys(ctypes.Structure):
    _fields_ = [("kind", c_int), ("begin", c.Bytes), ("end", c.Bytes)]


@dataclasses.dataclass(frozen=True)
class Login:
    """`files` is a directory with ca.crt, tls.crt and tls.key. The user, and that of the certificate, may use the keys below PREFIX."""
    library: pathlib.Path
    endpoints: str
    files: pathlib.Path
    user: str
    password: str
    # Held to change the files, and to open a client, which would fail if it read a certificate and the key of the next one.
    files_lock: threading.Lock = dataclasses.field(default_factory=threading.Lock)


class Client:
    """Has the library's default timeouts. A call that fails raises ConclaveError."""

    def __init__(self, login: Login, follow_restore: bool = False, by_password: bool = False) -> None:
        self._library = c.Library(str(login.library))
        ca, certificate, key = (bytes(login.files / name) for name in ("ca.crt", "tls.crt", "tls.key"))
        options = _Options(struct_size=ctypes.sizeof(_Options), endpoints=login.endpoints.encode(), tls=True, tls_ca_file=ca, tls_cert_file=certificate,
                           tls_key_file=key, follow_restore=follow_restore)
        if by_password:  # not for all clients, because checking a password costs a member 0.2 s
            options.user, options.password = login.user.encode(), login.password.encode()
        with login.files_lock:
            self._client = self._make("client_open", byref(options))

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self._library.call("client_free", self._client)

    def _make(self, name: str, *arguments: object) -> c_void_p:
        made = c_void_p()
        self._library.do(name, *arguments, byref(made))
        return made

    def put(self, key: bytes) -> int:
        """Stores the key as its own value, and returns the revision."""
        reply = self._make("put", self._client, c.of(key), c.of(key), None, DEFAULT_TIMEOUT)
        revision = self._library.call("reply_header", reply).contents[4]
        self._library.call("reply_free", reply)
        return revision

    def read(self, begin: bytes, end: bytes) -> Iterator[tuple[bytes, tuple[bytes, int, int]]]:
        """Each key of the range, with its value, revision and version. The reads are linearizable."""
        more = True
        while more:
            reply = self._make("range", self._client, _Keys(KEYS_RANGE, c.of(begin), c.of(end)), None, DEFAULT_TIMEOUT)
            kvs = [self._library.call("reply_kv", reply, c_size_t(position)).contents for position in range(self._library.call("reply_kvs", reply))]
            found = [(kv.key.value(), (kv.value.value(), kv.mod_revision, kv.version)) for kv in kvs]
            more = self._library.call("reply_more", reply)
            self._library.call("reply_free", reply)
            yield from found
            begin = found[-1][0] + b"\0" if more else begin


@dataclasses.dataclass(frozen=True)
class Write:
    key: bytes
    revision: int
    sent: float
    acknowledged: float

    def is_in(self, stored: dict[bytes, tuple[bytes, int, int]]) -> bool:
        """Whether it was carried out exactly once, at its revision."""
        return stored.get(self.key) == (self.key, self.revision, 1)


class History:
    """From `start` to `stop`, one long-lived client writes new keys, and new clients connect and read an acknowledged one.

    The new clients would see an empty or second cluster, which the long-lived one refuses to talk to. They read the latest write, or with
    `restores`, which may cost the last second, the first. Times are those of time.monotonic.
    """

    _numbers = itertools.count(1)

    def __init__(self, login: Login, restores: bool = False) -> None:
        self._login, self._restores = login, restores
        self._prefix = f"{PREFIX}{next(self._numbers)}/".encode()
        self._stopped = threading.Event()
        self._threads = [threading.Thread(target=self._guarded, args=(work,), daemon=True) for work in (self._write, self._connect)]
        self._began = time.monotonic()
        self.writes: list[Write] = []
        self.reads: list[float] = []  # when each successful read began
        self.failed_calls: list[str] = []
        self._violations: list[str] = []

    def start(self) -> None:
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    def served_since(self, moment: float) -> bool:
        """Whether both a write and a new client's read have succeeded that began after `moment`."""
        self._raise_violations()
        return bool(self.writes and self.reads) and min(self.writes[-1].sent, self.reads[-1]) > moment

    def longest_pause(self) -> float:
        """The longest time between two acknowledgements, without the writer's own wait."""
        return max(later.acknowledged - earlier.acknowledged for earlier, later in itertools.pairwise(self.writes)) - WRITE_EVERY_SECONDS

    def lost_writes(self) -> list[Write]:
        """The acknowledged writes that the store does not have now. Raises Failure if a client has seen something wrong."""
        self._raise_violations()
        writes = list(self.writes)
        with Client(self._login) as client:
            stored = dict(client.read(self._prefix, self._prefix + b"\xff"))
        return [write for write in writes if not write.is_in(stored)]

    def summary(self) -> str:
        return (f"{len(self.writes)} writes, {len(self.reads)} new clients, {len(self.failed_calls)} failed calls, "
                f"longest pause {self.longest_pause():.2f} s")

    def _raise_violations(self) -> None:
        if self._violations:
            raise Failure("\n".join(self._violations[:10]))

    def _guarded(self, work: Callable[[], None]) -> None:
        try:
            work()
        except Exception as error:
            self._violations.append(f"a client has ended: {error!r}")

    def _note_failure(self, what: str, began: float, error: Exception) -> None:
        self.failed_calls.append(f"{what} from {began - self._began:.1f} s to {time.monotonic() - self._began:.1f} s: {error}")

    def _write(self) -> None:
        with Client(self._login, follow_restore=self._restores, by_password=True) as client:
            for number in itertools.count():
                key, sent = self._prefix + b"%08d" % number, time.monotonic()
                try:
                    write = Write(key, client.put(key), sent, time.monotonic())
                    if self.writes and write.revision <= self.writes[-1].revision:
                        self._violations.append(f"the revision went back: {write} after {self.writes[-1]}")
                    self.writes.append(write)
                except c.ConclaveError as error:
                    self._note_failure("a write", sent, error)
                if self._stopped.wait(WRITE_EVERY_SECONDS):
                    return

    def _connect(self) -> None:
        while not self._stopped.wait(CONNECT_EVERY_SECONDS):
            if not self.writes:
                continue
            write, began = self.writes[0 if self._restores else -1], time.monotonic()
            try:
                with Client(self._login) as client:
                    stored = dict(client.read(write.key, write.key + b"\0"))
                if not write.is_in(stored):
                    self._violations.append(f"a new client read {stored} instead of {write}")
                self.reads.append(began)
            except c.ConclaveError as error:
                self._note_failure("a new client's read", began, error)
                if error.code in (UNAUTHENTICATED, PERMISSION_DENIED):
                    self._violations.append(f"a new client met a cluster without its user: {error}")
