"""Clients of the real library that use a cluster all the time, and check what it tells them."""
import dataclasses
import itertools
import os
import pathlib
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

from harness import Failure

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "clients/python/src"))
os.environ.setdefault("CONCLAVE_LIBRARY", str(pathlib.Path(*sys.argv[1:2]).resolve().parent / "lib/libconclave.so"))
import conclave  # noqa: E402

PREFIX = "history/"
WRITE_EVERY_SECONDS, CONNECT_EVERY_SECONDS = 0.05, 0.5


@dataclasses.dataclass(frozen=True)
class Login:
    """`files` is a directory with ca.crt, tls.crt and tls.key. The user, and that of the certificate, may use the keys below PREFIX."""
    endpoints: str
    files: pathlib.Path
    user: str
    password: str
    # Held to change the files, and to open a client, which would fail if it read a certificate and the key of the next one.
    files_lock: threading.Lock = dataclasses.field(default_factory=threading.Lock)

    def open(self, follow_restore: bool = False, by_password: bool = False) -> conclave.Client:
        """Has the library's default timeouts. Most clients use the certificate, because checking a password costs a member 0.2 s."""
        options: dict[str, Any] = {}
        with self.files_lock:
            if (self.files / "ca.crt").exists():
                options.update(ca_file=self.files / "ca.crt", cert_file=self.files / "tls.crt", key_file=self.files / "tls.key")
            if (self.files / "password").exists() and (by_password or not options):
                options.update(user=self.user, password=self.password)
            return conclave.Client(self.endpoints, follow_restore=follow_restore, **options)

    def read(self, prefix: bytes) -> dict[bytes, tuple[bytes, int, int]]:
        """The value, revision and version of each key, through a new client."""
        with self.open() as client:
            return {kv.key: (kv.value, kv.mod_revision, kv.version) for kv in client.scan(conclave.prefix(prefix))}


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
        stored = self._login.read(self._prefix)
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
        with self._login.open(follow_restore=self._restores, by_password=True) as client:
            for number in itertools.count():
                key, sent = self._prefix + b"%08d" % number, time.monotonic()
                try:
                    write = Write(key, client.put(key, key).revision, sent, time.monotonic())
                    if self.writes and write.revision <= self.writes[-1].revision:
                        self._violations.append(f"the revision went back: {write} after {self.writes[-1]}")
                    self.writes.append(write)
                except conclave.Error as error:
                    self._note_failure("a write", sent, error)
                if self._stopped.wait(WRITE_EVERY_SECONDS):
                    return

    def _connect(self) -> None:
        while not self._stopped.wait(CONNECT_EVERY_SECONDS):
            if not self.writes:
                continue
            write, began = self.writes[0 if self._restores else -1], time.monotonic()
            try:
                stored = self._login.read(write.key)
                if not write.is_in(stored):
                    self._violations.append(f"a new client read {stored} instead of {write}")
                self.reads.append(began)
            except conclave.Error as error:
                self._note_failure("a new client's read", began, error)
                if isinstance(error, (conclave.UnauthenticatedError, conclave.PermissionDeniedError)):
                    self._violations.append(f"a new client met a cluster without its user: {error}")
