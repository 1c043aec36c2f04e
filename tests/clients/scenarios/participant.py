"""What each client does during the drill, and what must hold for it afterwards."""
from drivers import UNKNOWN
from harness import Load, wait_for
from stage import THIN

WRITE_PAUSE = 0.03  # seconds


class Participant:
    """Holds one lock, waits for another that `rival` holds, writes and reads under its lock, and watches. It repeats no call."""

    def __init__(self, driver, rival):
        self.driver, self.prefix = driver, f"drill/{driver.name}/"
        self.hold = driver.send("lock", name=f"own/{driver.name}").wait()
        self.rivals_hold = rival.send("lock", name=f"wanted/{driver.name}").wait()
        self.waiter = driver.send("lock", name=f"wanted/{driver.name}")
        if driver.language in THIN:  # they watch elections and services, but no keys
            self.leadership = driver.send("campaign", name=driver.name, value="before").wait()
            self.watch = driver.send("observe", name=driver.name)
            self.watch.await_update("before")
        else:
            self.watch = driver.send("follow", key=self.prefix)
        self.acknowledged, self.unknown = [], []
        self.load = Load(self._write, WRITE_PAUSE)

    def _write(self, number):
        key = f"{self.prefix}{number:06}"
        put = self.hold.send("put", key=key, value=str(number)).wait(UNKNOWN)
        if put.error:
            self.unknown.append(put)
            return
        read = self.driver.send("get", key=key)
        assert read["value"] == str(number), read
        self.acknowledged.append(key)

    def check_running(self):
        assert not self.load.failures, self.load.failures[:3]
        assert not self.watch.done.is_set(), f"the watch has ended: {self.watch}"
        assert not self.waiter.done.is_set(), f"the wait has ended: {self.waiter}"
        return True

    def finish(self, read, unknown_max):
        """`read` returns the keys with a prefix. `unknown_max` writes may have had an unknown outcome."""
        self.load.stop()
        self.check_running()
        assert len(self.unknown) <= unknown_max, self.unknown
        assert self.hold.send("held")["held"], f"{self.driver.name} has given up its lock"
        stored = sorted(read(self.prefix))
        assert self._certain(stored) == self.acknowledged, f"{self.driver.name}: stored {stored}, acknowledged {self.acknowledged}"
        self._check_watch(stored)
        self.rivals_hold.send("release").wait()
        self.waiter.wait().send("release").wait()
        # A place that an earlier attempt had left in the queue would block the next caller.
        self.rivals_hold.driver.send("lock", name=self.waiter.request["name"]).wait()

    def _certain(self, keys):
        unknown = {put.request["key"] for put in self.unknown}
        return [key for key in keys if key not in unknown]

    def _check_watch(self, stored):
        updates = self.watch.updates
        if self.driver.language in THIN:
            self.leadership.send("proclaim", value="after").wait()
            self.watch.await_update("after")
            assert updates == ["before", "after"], (self.watch, updates)
        else:
            wait_for(f"{self.driver.name} sees each write once", lambda: sorted(key for key, *_ in updates) == stored, details=lambda: (self.watch, updates, stored))
            assert self._certain(key for key, *_ in updates) == self.acknowledged, f"{self.driver.name} saw another order: {updates}"
