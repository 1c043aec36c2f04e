"""The application: a program in each language, on a host of its own. Each works from the start of a run to its end."""
import dataclasses
import itertools
import random
import threading
import time
from collections.abc import Callable
from typing import Any

from drivers import UNKNOWN, Call
from hosts import Host
from machines import Machine
from program import Program

TTL_SECONDS = 10  # the clients' default
# Each key below CHECKED is written at most once. So one read of the store gives its whole history, whatever was compacted or restored.
CHECKED, BUSY, QUIET, DONE = "k/", "k/busy/", "k/quiet", "k/done/"  # QUIET also names an election
CHANGING = "changing/"  # these keys are overwritten and deleted
WRITES_PER_KEY = 20  # and then a key is changed only seldom, so that its last state must outlast the later faults
SHARED = "shared/東京"  # a guard contains the name, and travels in a header
SHARED_ACTIVITIES = ("shared lock", "election", "queue")  # another client can hold these up


@dataclasses.dataclass
class Shared:
    """What the programs tell each other outside of conclave."""

    stopping: threading.Event = dataclasses.field(default_factory=threading.Event)
    numbers: "itertools.count[int]" = dataclasses.field(default_factory=itertools.count)
    latest_key: str = f"{BUSY}none"  # of an acknowledged write
    slot: int = 0  # all try to create this key
    changes: int = 0  # about so many writes have gone to the changing keys
    due: float = 0  # the test waits for a round of each activity that begins after this time
    _hurry: threading.Condition = dataclasses.field(default_factory=threading.Condition)

    def ask_for_rounds(self) -> float:
        with self._hurry:
            self.due = time.monotonic()
            self._hurry.notify_all()
        return self.due

    def rest(self, seconds_max: float, last_round: float) -> None:
        """Leaves the processors to other runs, unless the test waits for a round."""
        self.stopping.wait(random.uniform(0.05, 0.3))
        with self._hurry:
            self._hurry.wait_for(lambda: last_round < self.due, random.uniform(0, seconds_max))


class Client:
    """Each activity repeats in a thread of its own, and goes on after any error. The driver records every call."""

    def __init__(self, driver: Program, host: Host, shared: Shared) -> None:
        self.driver, self.host, self.shared, self.name = driver, host, shared, driver.name
        self._ended: list[Program] = []
        self.endpoints: list[Machine] | None = None  # None: the present members, from a connection file or a balancer
        self.successes: dict[str, list[tuple[float, float]]] = {}  # by activity: when each successful round began and ended
        self.witness: Call | None = None  # a lock that it never releases
        self.lost_holds: list[float] = []
        self._watches: list[tuple[dict[str, Any], Call | None]] = []

    @property
    def watches_keys(self) -> bool:
        return self.name not in ("go", "js")

    def start(self) -> None:
        activities: dict[str, Callable[[], bool]] = {
            "keys": self._use_keys, "changes": self._change_keys, "own lock": lambda: self._hold("lock", f"own/{self.name}"),
            "claims lock": self._keep_witness, "watch": self._keep_watching, "election": lambda: self._hold("campaign", self._election())}
        if self.name != "etcd":  # its recipes have other keys, and it has no queue
            activities |= {"shared lock": lambda: self._hold("lock", SHARED), "queue": self._work}
        if self.watches_keys:
            activities["registration"] = self._register  # the others register to see their watch of the service deliver
            self.watch(op="follow", key=BUSY)
            self.watch(op="follow", key=QUIET)
            self.watch(op="follow", key=CHANGING)
        else:
            self.watch(op="watch", name=self.name)
            self.watch(op="observe", name=QUIET)
        self.successes = {name: [] for name in activities}
        for name, activity in activities.items():
            threading.Thread(target=self._repeat, args=(name, activity), daemon=True).start()

    def restart(self, driver: Program) -> None:
        """The activities go on with this program, whose predecessor must have ended."""
        self._ended.append(self.driver)
        self.driver = driver

    def calls(self) -> list[Call]:
        return [call for driver in (*self._ended, self.driver) for call in driver.calls()]

    def watch(self, **request: Any) -> None:
        self._watches.append((request, None))

    def open_watches(self) -> list[Call]:
        return [call for _, call in self._watches if call and not call.done.is_set()]

    def behind(self, since: float) -> list[str]:
        """The activities without a successful round that began after this time."""
        return [name for name, rounds in self.successes.items() if not rounds or rounds[-1][0] < since]

    def unique(self, prefix: str = "") -> str:
        return f"{prefix}{self.name}-{next(self.shared.numbers)}"

    def call(self, op: str, hold: Call | None = None, **fields: Any) -> Call:
        call = (hold or self.driver).send(op, **fields)
        call.done.wait()  # the oracle of liveness bounds this wait
        return call

    def _repeat(self, name: str, activity: Callable[[], bool]) -> None:
        while not self.shared.stopping.is_set():
            began = time.monotonic()
            if activity():
                self.successes[name].append((began, time.monotonic()))
                self.shared.rest({"keys": 0.6, "changes": 1, "claims lock": 1, "queue": 0}.get(name, 4), began)
            else:
                self.shared.rest(0.6, began)

    def _election(self) -> str:
        return "etcd" if self.name == "etcd" else SHARED

    def _succeeds(self, attempt: Callable[[], Call]) -> bool:
        """etcd's client sends its calls to the members in turn, so with sick members no two calls in a row need succeed."""
        return any(not attempt().error for _ in range(3 if self.name == "etcd" else 1))

    def _use_keys(self) -> bool:
        read = self.call("get", key=self.shared.latest_key)
        return self._succeeds(self._write) and not read.error

    def _write(self) -> Call:
        slot = self.shared.slot
        if random.random() < 0.3:
            write = self.call("swap", key=f"{BUSY}slot-{slot}", revision="0", value=self.unique())
        else:
            write = self.call("put", key=self.unique(BUSY), value=self.unique())
        if write.response.get("swapped") is False:
            self.shared.slot = slot + 1
        if not write.error:
            self.shared.latest_key = write.request["key"]
        return write

    def _change_keys(self) -> bool:
        def key() -> str:
            newest = self.shared.changes // WRITES_PER_KEY
            return f"{CHANGING}{newest if random.random() < 0.8 else random.randint(0, newest)}"

        def write() -> Call:
            self.shared.changes += 1
            return self.call("delete", key=key()) if random.random() < 0.3 else self.call("put", key=key(), value=self.unique())

        return self._succeeds(write) and self._succeeds(lambda: self.call("get", key=key()))

    def _hold(self, op: str, name: str) -> bool:
        gives_up = {"cancel_after_ms": random.uniform(0, 40)} if not self.watches_keys and random.random() < 0.1 else {}
        hold = self.call(op, None, name=name, value=self.name, **gives_up)
        if hold.error:
            return False
        has_written = self._succeeds(lambda: self.call("put", hold, key=self.unique(BUSY), value=self.unique()))
        self.call("held", hold)
        return self._succeeds(lambda: self.call("release", hold)) and has_written

    def _keep_witness(self) -> bool:
        if self.witness and self.call("held", self.witness).response.get("held"):
            return True
        if self.witness and not self.witness.driver.has_ended:
            self.lost_holds.append(time.monotonic())
            self.call("release", self.witness)
        hold = self.call("lock", name=f"witness/{self.name}")
        self.witness = None if hold.error else hold
        return not hold.error

    def _register(self) -> bool:
        registration = self.call("register", name=self.name, instance=self.unique(), address=self.host.address, port=80)
        return not registration.error and self._succeeds(lambda: self.call("release", registration))

    def _work(self) -> bool:
        """A push comes before each take, so only a lost or stuck item makes a take wait for long."""
        began = time.monotonic()
        if self.call("push", name=SHARED, body=self.unique("item-") + ";").error:
            return False
        item = self.driver.send("take", name=SHARED)
        while not item.done.wait(TTL_SECONDS) and not self.shared.stopping.is_set():  # a restore can take the pushed item away
            self.call("push", name=SHARED, body=self.unique("item-") + ";")
        item.done.wait()
        if item.error:
            return False
        self.shared.rest(2, began)  # the work
        return self.acknowledge(item)

    def acknowledge(self, item: Call) -> bool:
        result = {"key": self.unique(DONE), "value": item["body"]}
        call = self.call("acknowledge", item, **result)
        if call.error == UNKNOWN and self.driver.is_native:  # their documentation says to call again
            call = self.call("acknowledge", item, **result)
        if call.error:
            self.call("release", item)
        return not call.error

    def _keep_watching(self) -> bool:
        """Starts the watches that have ended anew, at the present revision. Succeeds if the busy one delivers."""
        ended = [index for index, (_, call) in enumerate(self._watches) if not call or call.done.is_set()]
        start = {}
        if ended and self.watches_keys:
            now = self.call("put", key=self.unique(BUSY), value=self.unique())
            if now.error:
                return False
            start = {"revision": str(int(now["revision"]) + 1)}
        for index in ended:
            request = self._watches[index][0]
            self._watches[index] = request, self.driver.send(**request, **start)
        busy = self._watches[0][1]
        assert busy
        delivered = len(busy.updates)
        if not self.watches_keys and not self._register():
            return False
        for _ in range(20):
            if len(busy.updates) > delivered or busy.done.wait(0.2):
                break
        return len(busy.updates) > delivered
