"""The steps that the application takes beside its steady work. Each public method except `finish` is a verb of a script."""
import time

from clients import QUIET, SHARED, Client
from drivers import Call
from liveness import Liveness
from machines import VOLUME_BYTES
from world import NotPossible, World

LARGE_KEYS = 4
HISTORY_BYTES = VOLUME_BYTES // 8  # the default


class Loads:
    def __init__(self, world: World, liveness: Liveness) -> None:
        self.world, self.journal, self._liveness = world, world.journal, liveness
        self._history_bytes = 0

    def wait(self, seconds: str) -> None:
        self._liveness.wait(int(seconds))

    def burst(self, name: str, op: str, count: str, kilobytes: str) -> None:
        client = self._working(name)
        prefix = client.unique("large/") if op == "get" else "large/any"
        value = client.unique().ljust(1000 * int(kilobytes))
        keys = [f"{prefix}/{number % LARGE_KEYS}" for number in range(int(count))]
        if op == "put":
            self._history_bytes += 2 * len(value) * len(keys)  # an overwrite records the old value too
            if self._history_bytes > HISTORY_BYTES:
                self.journal.begin("history-full")
        with self.journal.period("burst", name):
            puts = self._await([client.driver.send("put", key=key, value=value) for key in (keys if op == "put" else set(keys))])
            if op == "get" and not any(put.error for put in puts):
                for read in self._await([client.driver.send("get", key=key) for key in keys]):
                    if read.response.pop("value", value) != value:
                        self.journal.report("wrong-history", name, f"a read of {read.request['key']} did not give the value that was put", puts[0].completed)

    def watch(self, name: str, count: str, own_connection: bool = False) -> None:
        client = self._working(name)
        self.journal.begin("crowd" if own_connection else "added-watches", name)
        for _ in range(int(count)):
            client.watch(op="follow", key=QUIET, own_connection=own_connection)

    def crowd(self, count: str) -> None:
        self.watch("etcd", count, own_connection=True)

    def publish(self, kilobytes: str) -> None:
        """Changes what the quiet watches watch. Each must deliver that, or end with an error."""
        def is_silent(watch: Call) -> bool:
            delivered = [update[2] if isinstance(update, list) else update for update in watch.updates]
            return value not in delivered and not watch.done.is_set()

        client = self._working("cpp", "python", "go", "js")
        value = client.unique()
        watches = {other: [watch for watch in other.open_watches() if QUIET in watch.request.values()] for other in self._liveness.working()}
        with self.journal.period("publish"):
            put, leader = self._await([client.driver.send("put", key=client.unique(QUIET), value=value.ljust(1000 * int(kilobytes))),
                                       client.driver.send("campaign", name=QUIET, value=value)])
            if not put.error and not leader.error:
                def silent() -> list[Client]:
                    return [other for other in self._liveness.working() if any(map(is_silent, watches.get(other, [])))]

                have_delivered = self._liveness.wait(self._liveness.limit, lambda: not silent())
                for other in [] if have_delivered else silent():
                    self.journal.report("silent-watch", other.name, f"a quiet watch has not delivered a change within {self._liveness.limit} s")
            if not leader.error:
                self._await([leader.send("release")])

    def finish(self) -> None:
        """Ends the work. A worker must then get every item that is left in the queue."""
        def items() -> list[str]:
            return list(self.world.read(f"/conclave/queue/{SHARED}//item/"))

        self.publish("1")
        self.world.shared.stopping.set()
        worker, deadline = self._working("go", "js"), time.monotonic() + self._liveness.limit
        while items() and time.monotonic() < deadline:
            item, = self._await([worker.driver.send("take", name=SHARED, cancel_after_ms=500)])
            if not item.error:
                worker.acknowledge(item)
        if stuck := items():
            self.journal.report("stuck-item", "cluster", f"no worker gets {stuck[0]}")

    def _working(self, *names: str) -> Client:
        for client in self._liveness.working():
            if client.name in names:
                return client
        raise NotPossible(f"no cluster serves {' or '.join(names)}")

    def _await(self, calls: list[Call]) -> list[Call]:
        if not self._liveness.wait(self._liveness.limit, lambda: all(call.done.is_set() for call in calls)):
            self.journal.report("stalled", calls[0].driver.name, f"a call of this step has not returned within {self._liveness.limit} s")
            raise NotPossible("a call has not returned")
        return calls
