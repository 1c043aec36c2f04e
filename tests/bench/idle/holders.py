"""Many holders of one lease each, on one thread. They use etcd's JSON API, which both systems serve."""
import asyncio
import contextlib
import json
import random
import re
import resource
import threading
import time
from typing import Any

from harness import TIMEOUT, Failure, wait_for

RENEWALS_PER_TTL = 5
RETRY_SECONDS = 0.2


class Connection:
    """One HTTP connection that is kept. After an error it goes to the next member."""

    def __init__(self, addresses: list[str], position: int) -> None:
        self.addresses, self.position = addresses, position
        self.streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    def move_on(self) -> None:
        if self.streams:
            self.streams[1].close()
        self.streams, self.position = None, self.position + 1

    async def post(self, path: str, request: object) -> Any:
        address, text = self.addresses[self.position % len(self.addresses)], json.dumps(request)
        host, port = address.split(":")
        reader, writer = self.streams = self.streams or await asyncio.open_connection(host, int(port))
        writer.write(f"POST {path} HTTP/1.1\r\nHost: {address}\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())
        head = (await reader.readuntil(b"\r\n\r\n")).lower()
        if length := re.search(rb"content-length: (\d+)", head):
            body = await reader.readexactly(int(length[1]))
        else:  # Sizes and chunks alternate, since this JSON has no carriage return.
            body = b"".join((await reader.readuntil(b"\r\n\r\n")).split(b"\r\n")[1::2])
        if not head.startswith(b"http/1.1 200") or b'"error"' in body:
            raise ConnectionError(f"{address}: {head[:12]!r} {body!r}")
        return json.loads(body)


class Holders:
    """`with` returns when each holder has renewed twice. A lease counts as lost once its holder cannot be sure of it."""

    def __init__(self, addresses: list[str], count: int, ttl: int) -> None:
        self.addresses, self.count, self.ttl, self.period = addresses, count, ttl, ttl / RENEWALS_PER_TTL
        self.latencies: list[float] = []  # of the renewals, with their repetitions
        self.repetitions = 0
        self._warm = 0
        self._error: Exception | None = None
        self._loop = asyncio.new_event_loop()
        self._task = self._loop.create_task(self._hold_all())
        self._thread = threading.Thread(target=self._loop.run_until_complete, args=[self._task], daemon=True)

    def __enter__(self) -> "Holders":
        self._thread.start()
        try:
            wait_for("every holder has renewed twice", lambda: self.check() and self._warm == self.count, TIMEOUT + self.ttl)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._loop.call_soon_threadsafe(self._task.cancel)
        self._thread.join(TIMEOUT)
        self._loop.close()

    def check(self) -> bool:
        if self._error:
            raise Failure(f"a holder failed: {self._error!r}")
        return True

    async def _hold_all(self) -> None:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.gather(*map(self._hold, range(self.count)), return_exceptions=True)

    async def _hold(self, number: int) -> None:
        connection = Connection(self.addresses, number)
        try:
            phase = random.uniform(0, self.period)
            await asyncio.sleep((phase - time.monotonic()) % self.period)
            sent, renewals = time.monotonic(), 0
            lease = (await connection.post("/v3/lease/grant", {"TTL": self.ttl}))["ID"]
            while not self._error:
                # Each keeps its own moment. Pauses that began at the responses would bring the holders into step.
                await asyncio.sleep((phase - time.monotonic()) % self.period)
                began = time.monotonic()
                sent = await self._renew(connection, lease, sent + self.ttl)
                self.latencies.append(time.monotonic() - began)
                renewals += 1
                self._warm += renewals == 2
        except Exception as error:
            self._error = self._error or error
        finally:
            connection.move_on()

    async def _renew(self, connection: Connection, lease: str, deadline: float) -> float:
        """Returns when the successful request was sent."""
        last = None
        while (sent := time.monotonic()) < deadline:
            try:
                async with asyncio.timeout(min(self.period, deadline - sent)):
                    response = await connection.post("/v3/lease/keepalive", {"ID": lease})
            except (OSError, EOFError) as error:
                last = error
                self.repetitions += 1
                connection.move_on()
                await asyncio.sleep(RETRY_SECONDS)
                continue
            if int(response["result"].get("TTL", 0)) <= 0:
                raise Failure(f"lease {lease} has expired")
            return sent
        raise Failure(f"no renewal of lease {lease} succeeded for {self.ttl} s; the last error: {last!r}")


def allow_many_connections() -> None:
    """The usual limit of 1,024 open files is too low. Members that start later inherit the new one."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
