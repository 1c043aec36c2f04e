"""The load of one system, in a process of its own: load.py SYSTEM ENDPOINTS SECONDS WARM_UP. Prints puts per second by case, as JSON.

Every caller writes its own keys in turn, and waits for each response. Afterwards every key must have the last value that was written
to it, and a version that counts all its puts.
"""
import asyncio
import contextlib
import json
import random
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

VALUE_BYTES = 256
KEYS_PER_CALLER = 16
MANY = 64
SETTLE_SECONDS = 0.5  # of each case, not counted: threads start, and queues fill
PADDING = random.Random(1).randbytes(VALUE_BYTES - 8)


class Store(NamedTuple):
    """A connected client. `read` gives a key's value, and the number of puts since its creation."""

    create: Callable[[str, bytes], object]
    put: Callable[[str, bytes], object]
    read: Callable[[str], tuple[bytes, int]]


class Caller:
    def __init__(self, number: int) -> None:
        self.keys = [f"/bench-{number}-{key}" for key in range(KEYS_PER_CALLER)]
        self.written = 0
        self.counted = 0

    def put_number(self, number: int) -> tuple[str, bytes]:
        return self.keys[number % KEYS_PER_CALLER], number.to_bytes(8, "big") + PADDING

    def puts(self, begin: float, end: float) -> Iterator[tuple[str, bytes]]:
        """Yields puts until `end`, and counts those that complete after `begin`."""
        self.counted = 0
        while True:
            yield self.put_number(self.written)
            self.written += 1
            now = time.monotonic()
            if now >= end:
                return
            self.counted += now >= begin

    def check(self, store: Store) -> None:
        for index, key in enumerate(self.keys):
            numbers = range(index, self.written, KEYS_PER_CALLER)
            value, puts = store.read(key)
            if puts != len(numbers):
                sys.exit(f"{key} has {puts} puts, but {len(numbers)} were acknowledged")
            if value != (self.put_number(numbers[-1])[1] if numbers else b""):
                sys.exit(f"{key} does not have the last value that was written")


@contextlib.contextmanager
def open_conclave(endpoints: list[str]) -> Iterator[Store]:
    import conclave

    with conclave.Client(",".join(endpoints)) as client:
        def read(key: str) -> tuple[bytes, int]:
            found = client.get(key)
            assert found is not None, f"{key} is missing"
            return found.value, found.version - 1

        yield Store(client.put, client.put, read)


@contextlib.contextmanager
def open_etcd(endpoints: list[str]) -> Iterator[Store]:
    import etcd3

    def connect(endpoint: str) -> Any:
        host, port = endpoint.split(":")
        return etcd3.client(host, int(port))

    with connect(endpoints[0]) as first:
        leader = first.status().leader.client_urls[0].removeprefix("http://")
    with connect(leader) as client:
        def read(key: str) -> tuple[bytes, int]:
            value, metadata = client.get(key)
            return value, metadata.version - 1

        yield Store(client.put, client.put, read)


@contextlib.contextmanager
def open_zookeeper(endpoints: list[str]) -> Iterator[Store]:
    from kazoo.client import KazooClient

    for endpoint in endpoints:
        client = KazooClient(endpoint)
        client.start()
        try:
            if "Mode: leader" in client.command(b"srvr"):
                def read(key: str) -> tuple[bytes, int]:
                    value, stat = client.get(key)
                    return value, stat.version

                yield Store(client.create, client.set, read)
                return
        finally:
            client.stop()
            client.close()
    sys.exit("no server of ZooKeeper is the leader")


def rate(callers: list[Caller], seconds: float) -> float:
    return sum(caller.counted for caller in callers) / seconds


def with_threads(store: Store, callers: list[Caller], seconds: float) -> float:
    begin = time.monotonic() + SETTLE_SECONDS

    def work(caller: Caller) -> None:
        for key, value in caller.puts(begin, begin + seconds):
            store.put(key, value)

    if len(callers) == 1:
        work(callers[0])  # on the main thread, as in a script
    else:
        with ThreadPoolExecutor(len(callers)) as pool:
            list(pool.map(work, callers))
    return rate(callers, seconds)


async def with_tasks(endpoints: list[str], callers: list[Caller], seconds: float) -> float:
    import conclave.aio

    async with conclave.aio.Client(",".join(endpoints)) as client:
        begin = time.monotonic() + SETTLE_SECONDS

        async def work(caller: Caller) -> None:
            for key, value in caller.puts(begin, begin + seconds):
                await client.put(key, value)

        await asyncio.gather(*map(work, callers))
    return rate(callers, seconds)


def measure(system: str, endpoints: list[str], seconds: float, warm_up: float) -> dict[str, float]:
    callers = [Caller(number) for number in range(MANY)]
    opener = {"conclave": open_conclave, "etcd": open_etcd, "zookeeper": open_zookeeper}[system]
    with opener(endpoints) as store:
        with ThreadPoolExecutor(MANY) as pool:
            list(pool.map(lambda key: store.create(key, b""), [key for caller in callers for key in caller.keys]))
        with_threads(store, callers, warm_up)
        rates = {f"{MANY} threads": with_threads(store, callers, seconds), "1 thread": with_threads(store, callers[:1], seconds)}
        if system == "conclave":
            rates[f"{MANY} tasks"] = asyncio.run(with_tasks(endpoints, callers, seconds))
            rates["1 task"] = asyncio.run(with_tasks(endpoints, callers[:1], seconds))
        with ThreadPoolExecutor(MANY) as pool:
            list(pool.map(lambda caller: caller.check(store), callers))
    return rates


if __name__ == "__main__":
    print(json.dumps(measure(sys.argv[1], sys.argv[2].split(","), float(sys.argv[3]), float(sys.argv[4]))))
