"""Steady writes through etcd's JSON API, with a record of what was acknowledged."""
import dataclasses
import functools
import http.client
import itertools
import time
import urllib.error
from collections.abc import Callable, Sequence
from typing import Any

from .checks import wait_for
from .cluster import Member, MemberGroup
from .load import Load
from .web import decode, encode

PREFIX = "load/"
RECONNECT_SECONDS = 0.01
# The key and value of a thread's nth write. The value None deletes the key.
Choice = Callable[[int, int], tuple[str, str | None]]


def new_key(thread: int, number: int) -> tuple[str, str]:
    return f"{PREFIX}{thread}/{number:06}", str(number * number)


@dataclasses.dataclass(frozen=True)
class Write:
    member: str
    key: str
    value: str | None
    revision: int
    sent: float  # time.time()
    acknowledged: float


class Writer:
    """Threads that write through each running member in turn, from now until `stop` or the end of `with`. No write is repeated."""

    def __init__(self, group: MemberGroup, threads: int = 3, choose: Choice = new_key, timeout: float = 20, pause_seconds: float = 0) -> None:
        self._group, self._choose, self._timeout = group, choose, timeout
        self._started = time.time()
        self.writes: list[Write] = []  # those that were acknowledged and changed something
        self.refused: list[str] = []  # the error responses
        self.uncertain: set[str] = set()  # the keys of writes that were sent but not acknowledged
        # The first thread avoids this member. If all waited there for its snapshot, that would count as a pause of the cluster.
        self.joining = ""
        self._loads = [Load(functools.partial(self._write, thread), pause_seconds) for thread in range(threads)]

    def __enter__(self) -> "Writer":
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def stop(self) -> None:
        for load in self._loads:
            load.stop()
        failures = [failure for load in self._loads for failure in load.failures]
        assert not failures, f"the writer failed: {failures[:5]}"

    def await_writes(self, count: int = 50, through: Sequence[Member] = ()) -> None:
        """Waits for that many further writes: in all, or through each of these members."""
        def enough() -> bool:
            names = [write.member for write in self.writes[start:]]
            return min((names.count(member.name) for member in through), default=len(names)) >= count

        start = len(self.writes)
        wait_for("writes go on", enough, details=lambda: self.refused[-5:])

    def longest_pause(self) -> float:
        """The longest time, in seconds, in which no thread got an acknowledgement."""
        times = sorted([self._started, *(write.acknowledged for write in self.writes)])
        return max(later - earlier for earlier, later in itertools.pairwise(times))

    def state_at(self, revision: float) -> dict[str, str]:
        """The keys that the store must have had at that revision, except the uncertain ones."""
        state = {write.key: write.value for write in sorted(self.writes, key=lambda write: write.revision) if write.revision <= revision}
        return {key: value for key, value in state.items() if value is not None and key not in self.uncertain}

    def check(self) -> None:
        """After `stop`: each running member has every acknowledged write. The keys must begin with PREFIX."""
        expected = self.state_at(float("inf"))
        for member in self._group.running():
            stored = self._read(member)
            lost = [key for key, value in expected.items() if stored.get(key) != value]
            assert not lost, f"{member.name} lacks {len(lost)} of {len(expected)} acknowledged writes: {lost[:5]}"
        print(f"  {len(self.writes)} writes, longest pause {self.longest_pause():.1f} s, {len(self.refused)} refused {self.refused[:3]}", flush=True)

    def _read(self, member: Member) -> dict[str, str]:
        found: dict[str, str] = {}
        page: dict[str, Any] = {"more": True}
        while page.get("more"):
            after = max(found, default=PREFIX) + "\0"
            page = self._group.call(member, "/v3/kv/range", {"key": encode(after), "range_end": encode(PREFIX + "\x7f"), "limit": 500})
            found |= {decode(kv["key"]): decode(kv["value"]) for kv in page.get("kvs", [])}
        return found

    def _write(self, thread: int, number: int) -> None:
        members = [member for member in self._group.running() if thread or member.name != self.joining] or list(self._group.nodes.values())
        member = members[(thread + number) % len(members)]
        key, value = self._choose(thread, number)
        verb, fields = ("deleterange", {}) if value is None else ("put", {"value": encode(value)})
        sent = time.time()
        try:
            response = self._group.call(member, f"/v3/kv/{verb}", {"key": encode(key), **fields}, self._timeout)
        except urllib.error.HTTPError as error:
            self.uncertain.add(key)
            self.refused.append(f"{member.name}: {error.code} {error.read().decode()}")
        except (OSError, http.client.HTTPException) as error:
            if not isinstance(getattr(error, "reason", None), ConnectionRefusedError):
                self.uncertain.add(key)
            time.sleep(RECONNECT_SECONDS)
        else:
            if value is not None or response.get("deleted"):
                self.writes.append(Write(member.name, key, value, int(response["header"]["revision"]), sent, time.time()))
