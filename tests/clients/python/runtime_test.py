#!/usr/bin/env python3
"""How calls end when members fail, when the client closes and when they are interrupted; the client's settings; the generator."""
import asyncio
import contextlib
import gc
import os
import pickle
import signal
import subprocess
import sys
import threading
import unittest.mock

import conclave
import conclave.aio
from conclave import _native, _settings
from harness import TIMEOUT, TestCase, free_ports, main, wait_for
from two_clients import TOOLS, SharedMember, twins, with_both_clients


def descriptors():
    return len(os.listdir("/proc/self/fd"))


def open_tags(client):
    return _native.conclave_completions_open_tags(client._runtime._connection.calls.handle)


@with_both_clients
class Endings:
    async def test_a_write_that_was_never_sent_is_definite_and_the_outage_is_logged(self, _):
        with self.assertLogs("conclave", "WARNING") as logs:
            async with self.connect(f"127.0.0.1:{free_ports(1)[0]}") as client:
                with self.assertRaises(conclave.NotSentError) as raised:
                    await client.put("k", "v", timeout=0.05)
                await self.until("the outage is logged", lambda: "no member is reachable" in "".join(logs.output))
        for error in raised.exception, pickle.loads(pickle.dumps(raised.exception)):
            self.assertIsInstance(error, TimeoutError)
            self.assertEqual((error.definite, error.code, str(error)), (True, _native.CONCLAVE_NOT_SENT, str(raised.exception)))

    async def test_a_write_without_a_response_is_unknown(self, client):
        with self.assertRaises(conclave.RequestTimeoutError) as raised:
            for _ in range(20):
                await client.put("k", "first")
                self.cluster[0].pause()
                try:
                    with contextlib.suppress(conclave.NotSentError):  # this process stalled
                        await client.put("k", "second", timeout=0.05)
                finally:
                    self.cluster[0].resume()
        self.assertIsInstance(raised.exception, TimeoutError)
        self.assertFalse(raised.exception.definite)

    async def test_closing_never_calls_an_applied_write_definitely_failed(self, observer):
        async def write(client, name):
            for number in range(1_000_000):
                key = f"{name}/{number}"
                try:
                    await (client.update(key, lambda _: "") if name % 3 == 0 else client.put(key, "", previous=name % 3 == 1))
                    written.add(key)
                except conclave.UnknownOutcomeError:
                    return
                except conclave.ClosedError:
                    return refused.add(key)

        for first in range(0, 36, 12):
            written, refused = set(), set()
            client = self.connect()
            writers = [self.start(write, client, name) for name in range(first, first + 12)]
            await self.until("writes succeed", lambda: len(written) > 30)
            await client.close()
            for writer in writers:
                await self.result(writer)
            stored = {kv.key.decode() async for kv in observer.scan(conclave.Keys.all())}
            self.assertEqual((written - stored, refused & stored), (set(), set()))

    async def test_closing_ends_what_waits_and_refuses_what_follows(self, client):
        async def read(watch):
            return [event async for event in watch]

        first, second, lease = await client.watch("k"), await client.watch("k"), await client.lease(600)
        readers = [self.start(read, watch) for watch in (first, second)]
        waiter = self.start(lease.lost.wait)
        await client.get("k")
        await first.close()
        self.assertEqual(await self.result(readers[0]), [])
        await client.close()
        self.assertTrue(await self.result(waiter))
        for call in (lambda: self.result(readers[1]), lambda: client.put("k", ""), second.next, first.next, lease.revoke, lease.detach, client.stats,
                     lambda: client.lease(5), lambda: client.watch("k", start_revision=1), lambda: client.update("k", str), client.cluster.status):
            with self.assertRaises(conclave.ClosedError):
                await call()
        await client.close()
        await second.close()
        self.assertEqual((client.closed, lease.state), (True, conclave.LeaseState.LOST))

    async def test_a_closed_client_keeps_no_descriptor(self, client):
        await client.get("k")
        gc.collect()
        before = descriptors()
        async with self.connect() as other:
            await other.put("k", "")
            watch = await other.watch("k")
        await self.until("its descriptors are closed", lambda: descriptors() <= before)  # the first client may be reconnecting
        await watch.close()

    async def test_what_is_dropped_is_given_back(self, observer):
        async def is_gone():
            return not await observer.get("k")

        for drop_client in False, True:
            client = self.connect()
            lease = await client.lease(600)
            await client.put("k", "", lease=lease)
            del lease
            if drop_client:
                del client
            await self.until("the lease is revoked", is_gone)
        await self.until("the threads end", lambda: sum(thread.name == "conclave" for thread in threading.enumerate()) <= 1)


class Interruptions(SharedMember):
    def on_alarm(self, handler, seconds):
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, handler))
        gc.collect()  # Python drops an exception that a signal raises in a finaliser
        signal.setitimer(signal.ITIMER_REAL, seconds)

    def test_ctrl_c_ends_every_kind_of_wait(self):
        with conclave.Client(self.endpoints, timeout=600) as client, client.watch("k") as watch, client.lease(600) as lease:
            tags = open_tags(client)
            self.cluster[0].pause()
            try:
                for call in (lambda: client.put("l", ""), lambda: client.update("l", str), lambda: list(client.scan("l")), lambda: client.lease(5),
                             watch.next, lease.lost.wait):
                    with self.assertRaises(KeyboardInterrupt):
                        self.on_alarm(signal.default_int_handler, 0.02)
                        call()
            finally:
                self.cluster[0].resume()
            client.put("k", "after")
            self.assertEqual(watch.next(TIMEOUT).value, b"after")
            wait_for("the tags are closed", lambda: open_tags(client) <= tags + 1)

    def test_a_signal_handler_may_close_the_client_that_it_interrupts(self):
        for delay in range(1, 20, 2):
            with conclave.Client(self.endpoints, timeout=TIMEOUT) as client:
                client.txn(then=[conclave.Put(f"k{number}", "v") for number in range(100)])
                with self.assertRaises(conclave.ClosedError):
                    self.on_alarm(lambda *_: client.close(), delay / 3000)
                    while True:
                        self.assertEqual({kv.value for kv in client.range(conclave.Keys.all())}, {b"v"})

    def test_an_asyncio_client_refuses_a_second_loop_but_outlives_its_first(self):
        async def first():
            await client.put("k", "v")
            with self.assertRaisesRegex(RuntimeError, "another event loop"):
                await asyncio.to_thread(asyncio.run, client.get("k"))

        client = conclave.aio.Client(self.endpoints, timeout=TIMEOUT)
        asyncio.run(first())
        self.assertEqual(asyncio.run(client.get("k")).text, "v")
        asyncio.run(client.close())

    def test_a_cancelled_reader_of_a_watch_loses_no_event(self):
        async def read():
            async with conclave.aio.Client(self.endpoints, timeout=TIMEOUT) as client, client.watch("k") as watch:
                for turns in range(40):
                    reader, writer = asyncio.create_task(watch.next()), asyncio.create_task(client.put("k", str(turns)))
                    await (writer if turns % 2 else asyncio.sleep(0))
                    event = await (watch.next(TIMEOUT) if reader.cancel() else reader)
                    self.assertEqual(event.revision, (await writer).revision)

        asyncio.run(read())


class Settings(TestCase):
    def test_bad_settings_are_named(self):
        endpoint = f"127.0.0.1:{free_ports(1)[0]}"
        for kind, name, options in (
                (TypeError, "endpoints", {"endpoints": 7400}), (ValueError, "endpoints", {"endpoints": []}), (ValueError, "endpoints", {"endpoints": ""}),
                (ValueError, "endpoints", {"endpoints": f"http://{endpoint}/v3"}), (ValueError, "endpoint", {"endpoints": "127.0.0.1:port"}),
                (ValueError, "mix", {"endpoints": f"http://{endpoint},https://{endpoint}"}), (ValueError, "timeout", {"timeout": 0}),
                (ValueError, "key_file", {"cert_file": "a.pem"}), (ValueError, "tls", {"tls": False, "ca_file": "ca.pem"}),
                (ValueError, "password_file", {"password": "a", "password_file": "b"}), (TypeError, "user", {"user": 0}),
                (conclave.DefiniteError, "missing.toml", {"connection_file": "missing.toml"}), (ValueError, "tls", {"tls": False, "connection_file": "a"}),
                (TypeError, "ca_file", {"ca_file": 3}), (conclave.DefiniteError, "missing.pem", {"ca_file": self.folder / "missing.pem"})):
            for api in conclave, conclave.aio:
                with self.subTest(options), self.assertRaisesRegex(kind, name):
                    api.Client(**{"endpoints": endpoint, **options})
        with unittest.mock.patch.dict(os.environ, CONCLAVE_TIMEOUT="soon"), self.assertRaisesRegex(ValueError, "CONCLAVE_TIMEOUT"):
            conclave.Client(endpoint)

    def test_durations_are_read_as_conclavectl_reads_them(self):
        for text, seconds in ("90", 90), ("1.5", 1.5), ("500ms", 0.5), ("1m30s", 90), ("2 Hours 1 min", 7260), ("0:01:30", 90), ("1-0:00", 86400):
            self.assertEqual(_settings.parse_duration(text, "it"), seconds, text)
        for text in "", "s", "-1", "1M", "1s1m", "5 parsecs", "inf":
            self.assertRaises(ValueError, _settings.parse_duration, text, "it")


class Generator(TestCase):
    def test_the_generated_files_are_up_to_date(self):
        ran = subprocess.run([sys.executable, TOOLS / "generate.py", "--check"], capture_output=True, text=True, timeout=TIMEOUT)
        self.assertEqual((ran.returncode, ran.stderr), (0, ""))

    def test_only_code_is_rewritten(self):
        source = ('from x import AsyncIterator, Awaitable, Iterator\nasync def f(g: Awaitable[list[int]]) -> AsyncGenerator[int, None]:\n'
                  '    attach()  # aio only\n    yield await g, "await it"  # async\n')
        self.assertEqual(twins.blocking_form(source), 'from x import Iterator\ndef f(g: list[int]) -> Generator[int, None, None]:\n'
                                                      '    yield g, "await it"  # async\n')

    def test_both_apis_export_the_same_names(self):
        self.assertEqual(sorted(conclave.__all__), sorted(conclave.aio.__all__))


if __name__ == "__main__":
    main()
