#!/usr/bin/env python3
"""Mistakes and accidents that would otherwise pass for success, or end in a silent wait."""
import logging
import shutil
import time
import warnings

import conclave
from harness import TIMEOUT, Cluster, main
from two_clients import Asyncio, with_both_clients

# A stall of the machine looks like an outage, which is not logged here.
logging.getLogger("conclave").addFilter(lambda record: "no member is reachable" not in record.getMessage())


@with_both_clients
class Mistakes:
    async def test_a_dropped_lease_is_logged(self, client):
        with self.assertLogs("conclave", "WARNING") as logs:
            lease = await client.lease(600)
            number = lease.id
            del lease
            await self.until("the warning", lambda: logs.output)
        self.assertIn(f"lease {number}, with its keys, is given up", logs.output[0])
        with self.assertNoLogs("conclave", "WARNING"):
            async with client.lease(600):
                pass
            await (await client.lease(600)).revoke()

    async def test_a_generator_is_not_taken_for_the_work_of_a_leader(self, client):
        def work(leadership):
            yield

        with self.assertRaisesRegex(TypeError, "generator"):
            await client.election("e").run(work)

    async def test_a_timestamp_is_not_taken_for_a_duration(self, client):
        with self.assertRaisesRegex(ValueError, "datetime"):
            await client.reboot_lock("g", machine="m", boot="b").acquire(deadline=time.time() + 60)

    async def test_iterators_end_when_the_cluster_is_replaced(self, client):
        async def follow(feed):
            async for _ in feed:
                pass

        with Cluster(self.programs, 1) as cluster:
            async with self.connect(cluster.endpoints()) as other, other.view("k") as view:
                registration = other.register("s", "10.0.0.1", 80)
                await registration.ready()
                readers = [self.start(follow, feed) for feed in (view.changes(), registration.states())]
                cluster.kill(0)
                shutil.rmtree(cluster[0].directory)
                cluster[0].flags = ["--cluster-token", "another"]
                cluster.start(0)
                for reader in readers:
                    with self.assertRaises(conclave.WrongClusterError):
                        await self.result(reader)


class ForgottenAwait(Asyncio):
    @Asyncio.wrap
    async def test_the_item_comes_back(self, client):
        queue = client.queue("q")
        await queue.push("x")
        for attempt, forget in enumerate([lambda item: item.acknowledge(conclave.Put("result", "1")), lambda item: item.reject("bad")], 1):
            with self.assertRaisesRegex(RuntimeError, "was not awaited"), warnings.catch_warnings(action="ignore"):
                async with await queue.take(timeout=TIMEOUT) as item:
                    self.assertEqual(item.attempt, attempt)
                    forget(item)
        async with await queue.take(timeout=TIMEOUT) as item:
            await item.acknowledge(conclave.Put("result", "2"))
        self.assertEqual((await client.get("result")).version, 1)


if __name__ == "__main__":
    main()
