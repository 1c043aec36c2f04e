#!/usr/bin/env python3
"""python_test.py BIN_DIR: both Python clients keep a lock and a watch on three members through a killed leader."""
import asyncio

import conclave
import conclave.aio
from harness import TIMEOUT, Cluster, TestCase, main


class Python(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs))
        self.cluster.start()
        self.cluster.await_ready()

    def test_a_guard_admits_writes_only_while_its_lock_is_held(self):
        with conclave.Client(self.cluster.endpoints(), timeout=TIMEOUT) as client:
            with client.lock("reports", ttl=TIMEOUT) as held:
                guard = held.guard
                self.cluster.kill(self.cluster.await_leader())
                self.cluster.ctl("lock", "reports", "--try", "--", "true", code=3)
                client.put("report", "in time", guard=guard)
            with self.assertRaises(conclave.FencedError):
                client.put("report", "late", guard=guard)
        self.assertEqual(self.cluster.ctl("get", "report").stdout, "report\nin time\n")

    def test_an_asyncio_watch_continues(self):
        async def watched():
            async with conclave.aio.Client(self.cluster.endpoints(), timeout=TIMEOUT) as client, client.watch(conclave.prefix("k/")) as events:
                await client.put("k/before", "")
                self.cluster.kill(self.cluster.await_leader())
                await client.put("k/after", "")
                return [(await anext(events)).key for _ in range(2)]

        self.assertEqual(asyncio.run(watched()), [b"k/before", b"k/after"])


if __name__ == "__main__":
    main()
