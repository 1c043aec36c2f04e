"""The load: etcd's Go client (../etcdload/failures.go), and conclave's native client through the Python package."""
import asyncio
import itertools
import json
import logging
import pathlib
import subprocess
import threading
import time
from collections.abc import AsyncIterable, Awaitable

import conclave
import conclave.aio
from harness import TIMEOUT, Failure, processes, wait_for

from ..systems import ETCDLOAD
from .figures import Record

NATIVE_LEASES = 20
COUNT_OPTIONS = {"fill": "--keys", "steady": "--leases", "many": "--leases", "flood": "--clients", "list": "--clients"}


class GoClients:
    def __init__(self, endpoints: dict[str, str], logs: pathlib.Path) -> None:
        self._endpoints, self._logs = endpoints, logs
        self._running: dict[str, subprocess.Popen[bytes]] = {}

    def run(self, mode: str, roles: str, count: int, size: int) -> bytes:
        return subprocess.check_output(self._command(mode, roles, count, size), env={"GOMAXPROCS": "1", "GOGC": "400"})

    def start(self, mode: str, roles: str, count: int, size: int = 0) -> None:
        log = self._logs / f"{mode}.log"
        with (self._logs / f"{mode}.jsonl").open("w") as records, log.open("w") as errors:
            process = processes.start(self._command(mode, roles, count, size), stdin=subprocess.PIPE, stdout=records, stderr=errors,
                                      env={"GOMAXPROCS": "1", "GOGC": "400" if mode == "steady" else "100"})
        self._running[mode] = process
        wait_for(f"the load '{mode}' is ready", lambda: "ready\n" in log.read_text() or process.poll() is not None, 2 * TIMEOUT)
        self._check(mode)

    def stop(self, *modes: str) -> None:
        for mode, process in self._running.items():
            if mode in modes and process.stdin:
                process.stdin.close()

    def finish(self) -> list[Record]:
        self.stop(*self._running)
        records = []
        for mode, process in self._running.items():
            process.wait(TIMEOUT)
            self._check(mode)
            records += [Record(*json.loads(line)) for line in (self._logs / f"{mode}.jsonl").read_text().splitlines()]
        return records

    def _check(self, mode: str) -> None:
        if self._running[mode].poll():
            raise Failure(f"the load '{mode}' failed; see {self._logs}/{mode}.log")

    def _command(self, mode: str, roles: str, count: int, size: int) -> list[str]:
        return [str(ETCDLOAD), "--workload", f"failures-{mode}", COUNT_OPTIONS[mode], str(count), "--value-size", str(size),
                "--roles", roles, "--endpoints", ",".join(self._endpoints[role] for role in roles)]


class NativeClient:
    """Runs on a thread of its own until the process ends."""

    def __init__(self, endpoints: str, logs: pathlib.Path) -> None:
        logging.basicConfig(filename=logs / "native.log", level=logging.INFO, format="%(asctime)s %(message)s")
        self._logs = logs
        self._records: list[Record] = []
        self._thread = threading.Thread(target=lambda: asyncio.run(self._run(endpoints)), daemon=True)
        self._thread.start()
        wait_for("the native client has its leases", lambda: sum(record.kind == "lease" for record in self._records) == NATIVE_LEASES)

    def finish(self) -> list[Record]:
        if not self._thread.is_alive():
            raise Failure("the native client ended early")
        records = list(self._records)
        (self._logs / "native.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
        return records

    async def _run(self, endpoints: str) -> None:
        async with conclave.aio.Client(endpoints) as client, asyncio.TaskGroup() as tasks:
            tasks.create_task(self._watch(await client.watch(conclave.prefix("w/n"))))
            for number in range(NATIVE_LEASES):
                tasks.create_task(self._hold_lease(client, number))
            start = time.time()
            for number in itertools.count():
                await asyncio.sleep(start + number / 10 - time.time())
                key = f"w/n{number}"
                tasks.create_task(self._request("write", key, client.put(key, "x" * 100)))
                tasks.create_task(self._request("read", "r", client.get("r")))

    async def _request(self, kind: str, key: str, call: Awaitable[object]) -> None:
        start, error = time.time(), ""
        try:
            await call
        except conclave.Error as raised:
            error = type(raised).__name__
        self._records.append(Record(kind, "native", start, time.time(), error, key))

    async def _hold_lease(self, client: conclave.aio.Client, number: int) -> None:
        await asyncio.sleep(number / NATIVE_LEASES)  # spreads the renewals
        lease = await client.lease(5 + number % 6)
        self._note("lease")
        await lease.lost.wait()
        self._note("lost")

    async def _watch(self, events: AsyncIterable[conclave.WatchEvent]) -> None:
        async for event in events:
            self._note("event", event.key.decode())

    def _note(self, kind: str, key: str = "") -> None:
        now = time.time()
        self._records.append(Record(kind, "native", now, now, "", key))
