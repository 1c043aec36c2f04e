"""Runs tests that are written once, with async and await, against the asyncio client and the blocking one."""
import asyncio
import atexit
import concurrent.futures
import functools
import inspect
import os
import pathlib
import sys
import threading
import time

import conclave
import conclave.aio
from harness import TIMEOUT, Cluster, TestCase, wait_for

TOOLS = pathlib.Path(__file__).resolve().parents[3] / "clients/python/tools"
sys.path.append(str(TOOLS))
import twins  # noqa: E402

for variable in [name for name in os.environ if name.startswith("CONCLAVE_") and name != "CONCLAVE_LIBRARY"]:
    del os.environ[variable]


@functools.cache
def shared_cluster(programs):
    cluster = Cluster(programs, 1).__enter__()
    atexit.register(cluster.close)
    return cluster


class SharedMember(TestCase):
    """The tests of a script share one member, and each begins without keys."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = shared_cluster(cls.programs)
        cls.endpoints = cls.cluster.endpoints()

    def setUp(self):
        super().setUp()
        with conclave.Client(self.endpoints, timeout=TIMEOUT) as client:
            client.delete(conclave.Keys.all())

    def connect(self, endpoints=None, **options):
        return self.api.Client(endpoints or self.endpoints, **{"timeout": TIMEOUT, "session_ttl": 2 * TIMEOUT, **options})


class Blocking(SharedMember):
    api = conclave

    @staticmethod
    def wrap(test):
        @functools.wraps(test)
        def run(self):
            with self.connect() as client:
                test(self, client)
        return run

    def start(self, function, *arguments):
        future = concurrent.futures.Future()

        def run():
            try:
                future.set_result(function(*arguments))
            except Exception as error:
                future.set_exception(error)

        threading.Thread(target=run, daemon=True).start()
        return future

    def result(self, started):
        return started.result(TIMEOUT)

    def until(self, what, holds):
        wait_for(what, holds)


class Asyncio(SharedMember):
    api = conclave.aio

    @staticmethod
    def wrap(test):
        async def with_client(self):
            asyncio.get_running_loop().set_exception_handler(lambda _, context: unhandled.append(context))
            async with asyncio.timeout(2 * TIMEOUT), self.connect() as client:
                await test(self, client)

        def run(self):
            asyncio.run(with_client(self))
            self.assertEqual(unhandled, [])

        unhandled = []
        return run

    def start(self, function, *arguments):
        return asyncio.create_task(function(*arguments))

    async def result(self, started):
        return await started

    async def until(self, what, holds):
        deadline = time.monotonic() + TIMEOUT
        while not await conclave.aio._runtime.resolve(holds()):
            self.assertLess(time.monotonic(), deadline, what)
            await asyncio.sleep(0.005)


def with_both_clients(cases):
    """Adds a TestCase for each client to the module of `cases`, whose tests take an open client."""
    module = vars(sys.modules[cases.__module__])
    lines, first = inspect.getsourcelines(cases)
    scope = {}
    exec(compile("\n" * first + twins.blocking_form("".join(lines[1:])), module["__file__"], "exec"), module, scope)
    for base, form in (Asyncio, cases), (Blocking, scope[cases.__name__]):
        tests = {name: base.wrap(test) for name, test in vars(form).items() if name.startswith("test_")}
        module[base.__name__ + cases.__name__] = type(base.__name__ + cases.__name__, (form, base), tests)
    return cases
