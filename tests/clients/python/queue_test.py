#!/usr/bin/env python3
"""Work queues through both clients."""
import asyncio

import conclave
from conclave import Delete, ItemState, NewItem, Put
from harness import TIMEOUT, main
from two_clients import Asyncio, with_both_clients


@with_both_clients
class Queues:
    async def attempts(self, queue, count=1):
        """The attempts of the ready items, once there are that many."""
        async def holds():
            return (await queue.counts()).ready == count
        await self.until(f"{count} ready items", holds)
        return [item.attempts async for item in queue.list()]

    async def assert_empty(self, queue):
        self.assertEqual(await queue.counts(), conclave.QueueCounts(0, 0, 0, 0, 0, None))

    async def test_items_come_by_priority_and_are_acknowledged_by_their_block(self, client):
        queue = client.queue("q", owner="ann")
        self.assertEqual(await queue.push("first", id="1", max_attempts=7), conclave.Pushed("1", True))
        self.assertEqual(await queue.push("again", id="1"), conclave.Pushed("1", False))
        await queue.push(b"\0\xff", priority=9)
        self.assertIsNotNone((await queue.counts()).first_pushed_at)
        seen = []
        async for item in queue.items(idle_timeout=0):
            async with item:
                await client.put("k", "v", guard=item)
                seen.append((item.body, item.priority, item.attempt, item.max_attempts, item.pushed_by))
        self.assertEqual(seen, [(b"\0\xff", 9, 1, 5, "ann"), (b"first", 0, 1, 7, "ann")])
        await self.assert_empty(queue)
        self.assertIsNone(await queue.try_take())
        with self.assertRaisesRegex(conclave.ItemLostError, "already been acknowledged"):
            await item.reject()

    async def test_a_condition_covers_the_acknowledgement_which_can_push(self, client):
        queue, following = client.queue("q"), client.queue("next")
        await queue.push("first")
        known = conclave.Push("next", "old", id="known")
        self.assertEqual((await client.txn(then=[known])).results, (conclave.Pushed("known", True),))
        item = await queue.take()
        with self.assertRaises(conclave.ConditionFailedError):
            await item.acknowledge(conclave.Compare.exists("absent"), Put("result", "1"), conclave.Push("next", "lost"))
        for again in item.acknowledge, lambda: queue.acknowledge_batch([item]):
            with self.assertRaises(conclave.ConditionFailedError):
                await again()
        self.assertEqual(await item.acknowledge(conclave.Compare.missing("absent"), known, conclave.Push("next", "new", id="new")),
                         [conclave.Pushed("known", False), conclave.Pushed("new", True)])
        self.assertIsNone(await client.get("result"))
        self.assertEqual((await following.counts()).ready, 2)
        await self.assert_empty(queue)

    async def test_operations_of_the_wrong_type_keep_the_item(self, client):
        queue = client.queue("q")
        await queue.push("first")
        with self.assertRaises(TypeError):
            async with await queue.take() as item:
                with self.assertRaises(TypeError):
                    await item.acknowledge("not an operation")
        counts = await queue.counts()
        self.assertEqual(counts.ready + counts.delayed, 1)
        self.assertEqual([item.attempts for state in ("ready", "delayed") async for item in queue.list(state)], [1])

    async def test_an_empty_try_is_no_guard(self, client):
        with self.assertRaisesRegex(TypeError, "guard is None"):
            await client.put("k", "v", guard=await client.queue("q").try_take())
        await client.put("k", "v", guard=conclave.UNGUARDED)

    async def test_an_exception_costs_an_attempt_until_the_item_is_dead(self, client):
        queue = client.queue("q")
        await queue.push("x", id="1", max_attempts=2)
        async for item in queue.items(idle_timeout=0):
            with self.assertRaises(ValueError):
                async with item:
                    raise ValueError("bad\0\udcff" + "é" * 100_000)
        self.assertEqual(item.attempt, 2)
        (dead,) = [entry async for entry in queue.list("dead")]
        self.assertEqual((dead.id, dead.state, dead.error[:23]), ("1", ItemState.DEAD, "ValueError: bad\\0\\udcff"))
        await queue.revive("1")
        self.assertEqual(await self.attempts(queue), [0])
        with self.assertRaises(conclave.KeyNotFoundError):
            await queue.discard("1")

    async def test_a_shutdown_costs_no_attempt(self, client):
        queue = client.queue("q")
        await queue.push("x")
        with self.assertRaises(SystemExit):
            async with await queue.take() as item:
                raise SystemExit(item.text)
        self.assertEqual(await self.attempts(queue), [0])
        await queue.take()
        self.assertEqual(await self.attempts(queue), [0])
        async with self.connect() as other:
            item = await other.queue("q").take()
            self.assertEqual(item.text, "x")
        self.assertEqual(await self.attempts(queue), [0])

    async def test_a_loop_that_does_not_acknowledge_loses_nothing(self, client):
        queue = client.queue("q")
        await queue.push("x", id="1", max_attempts=2)
        with self.assertLogs("conclave", "WARNING") as logs:
            items = aiter(queue)
            self.assertEqual([(await anext(items)).text for _ in range(2)], ["x", "x"])
        self.assertIn("item '1' of queue 'q' was not acknowledged", "".join(logs.output))

        async def is_dead():
            return (await queue.counts()).dead == 1

        await self.until("the item is dead", is_dead)
        await queue.discard("1")
        await self.assert_empty(queue)

    async def test_dropping_an_item_that_was_read_costs_an_attempt(self, client):
        queue = client.queue("q")
        await queue.push("x")
        with self.assertLogs("conclave", "WARNING"):
            self.assertEqual((await queue.take()).text, "x")
        self.assertEqual(await self.attempts(queue), [1])

    async def test_a_loop_may_pass_items_on(self, client):
        queue = client.queue("q")
        await queue.push_batch(["a", "b", "c"])

        async def work(item):
            async with item:
                return item.text

        items = [item async for item in queue.items(idle_timeout=0)]
        self.assertEqual([await self.result(self.start(work, item)) for item in items], ["a", "b", "c"])
        await self.assert_empty(queue)

    async def test_operations_happen_with_the_acknowledgement_or_not_at_all(self, client):
        queue = client.queue("q")
        await client.put("old", "v")
        await queue.push("x")
        with self.assertRaises(conclave.InvalidArgumentError):
            async with await queue.take() as item:
                with self.assertRaises(conclave.InvalidArgumentError):
                    await item.acknowledge(Put("twice", "1"), Put("twice", "2"))
                self.assertTrue(item.is_held)
        async with await queue.take(timeout=TIMEOUT) as item:
            await item.acknowledge(Put("new", "v"), Delete("old"))
        self.assertEqual([await client.count(key) for key in ("twice", "old", "new")], [0, 0, 1])
        await self.assert_empty(queue)

    async def test_a_lost_item_is_not_acknowledged(self, client):
        queue = client.queue("q")
        await queue.push("x")
        with self.assertRaisesRegex(conclave.ItemLostError, "will be handed out again"):
            async with await queue.take() as item:
                await client.delete(item.guard.key)
        item = await queue.take(hold_for=3600, timeout=TIMEOUT)
        self.assertEqual((item.attempt, item.certain_for > 0), (2, True))
        item.extend(0.001)
        self.assertTrue(await item.lost.wait(TIMEOUT))
        with self.assertRaises(conclave.ItemLostError):
            item.extend(60)
        with self.assertRaises(conclave.ItemLostError):
            await item.acknowledge()
        self.assertEqual(await self.attempts(queue), [2])

    async def test_batches(self, client):
        queue = client.queue("q")
        self.assertEqual(await queue.push_batch([]), 0)
        self.assertEqual(await queue.push_batch(NewItem(str(number), id=str(number % 70)) for number in range(72)), 70)
        self.assertEqual([item.id async for item in queue.list()], [str(number) for number in range(70)])
        items = await queue.take_batch(50)
        self.assertEqual([item.text for item in items], [str(number) for number in range(50)])
        await items[0].acknowledge()
        await queue.acknowledge_batch(items[:45])
        await queue.acknowledge_batch([])
        await client.delete(items[-1].guard.key)
        with self.assertRaisesRegex(conclave.ItemLostError, "1 of 5 items"):
            await queue.acknowledge_batch(items)
        await self.attempts(queue, 21)
        self.assertEqual((await queue.purge(dead=True), await queue.purge()), (0, 21))
        await self.assert_empty(queue)

    async def test_delays(self, client):
        queue = client.queue("q", retry_delay=3600)
        await queue.push_batch([NewItem("later", id="1", delay=3600), NewItem("fails", id="2"), NewItem("taken", id="3")])
        with self.assertRaises(ValueError):
            async with await queue.take():
                raise ValueError
        async with await queue.take():
            self.assertEqual([item.id async for item in queue.list(ItemState.DELAYED)], ["1", "2"])
            self.assertEqual([item.id async for item in queue.list("taken")], ["3"])

    async def test_another_client_settles_a_detached_item(self, client):
        queue = client.queue("q")
        await queue.push_batch(["a", "b", "c"])
        async with self.connect() as other:
            guards = [await item.detach(3600) for item in await other.queue("q").take_batch(3)]
        await queue.acknowledge(conclave.Guard.parse(str(guards[0])))
        await queue.reject(guards[1], "no route")
        await queue.release(guards[2])
        self.assertEqual(await self.attempts(queue, 2), [1, 0])
        with self.assertRaises(conclave.FencedError):
            await queue.acknowledge(guards[1])

    async def test_closing_the_client_ends_a_loop(self, client):
        async def work():
            async for item in client.queue("q"):
                self.fail(item)

        async def waits():
            return await client.count(conclave.prefix("/conclave/queue/q//line/")) == 1

        worker = self.start(work)
        await self.until("the worker waits", waits)
        await client.close()
        with self.assertRaises(conclave.ClosedError):
            await self.result(worker)

    async def test_bad_arguments_are_named_and_cost_nothing(self, client):
        queue = client.queue("q")
        await queue.push("x")
        async with await queue.take() as item:
            for kind, text, call in [
                (TypeError, "body", lambda: queue.push({})), (ValueError, "priority", lambda: queue.push("x", priority=-1)),
                (ValueError, "max_attempts", lambda: queue.push("x", max_attempts=0)), (ValueError, "id", lambda: queue.push("x", id="")),
                (TypeError, "items", lambda: queue.push_batch("abc")), (TypeError, "body", lambda: queue.push_batch(["a", 1])),
                (ValueError, "count", lambda: queue.take_batch(0)), (ValueError, "state", lambda: anext(queue.list("done"))),
                (ValueError, "delay", lambda: item.reject(delay=10**6)), (TypeError, "operations", lambda: item.acknowledge("k")),
                (ValueError, "queue", lambda: client.queue("other").acknowledge(item.guard)),
            ]:
                with self.subTest(text), self.assertRaisesRegex(kind, text):
                    await call()
            await item.acknowledge(Put("k", "in place of the bad operation"))
        await self.assert_empty(queue)


class Cancellation(Asyncio):
    attempts = Queues.attempts

    @Asyncio.wrap
    async def test_the_loss_of_an_item_cancels_its_block(self, client):
        queue = client.queue("q")
        await queue.push("x")
        with self.assertRaises(conclave.ItemLostError):
            async with await queue.take(hold_for=3600) as item:
                item.extend(0.001)
                await asyncio.Event().wait()
        self.assertEqual((asyncio.current_task().cancelling(), await self.attempts(queue)), (0, [1]))

    @Asyncio.wrap
    async def test_an_item_whose_acknowledgement_was_cancelled_is_in_doubt(self, client):
        queue = client.queue("q", ttl=600)
        await queue.push_batch(["a", "b"])
        for acknowledge in lambda item: item.acknowledge(), lambda item: queue.acknowledge_batch([item]):
            item = await queue.take()
            with self.assertRaises(TimeoutError):
                async with asyncio.timeout(0):
                    await acknowledge(item)
            with self.assertRaisesRegex(conclave.UnknownOutcomeError, "may have succeeded"):
                await acknowledge(item)
            self.assertRaisesRegex(conclave.ItemLostError, "may have succeeded", item.check)

    @Asyncio.wrap
    async def test_a_repeat_does_not_deny_a_call_whose_outcome_is_unknown(self, client):
        queue = client.queue("q", ttl=600)
        await queue.push_batch(["a", "b"])
        rejected, released = await queue.take(), await queue.take()
        self.cluster[0].pause()
        try:
            outcomes = await asyncio.gather(rejected.reject(timeout=0.2), released.release(timeout=0.2), return_exceptions=True)
        finally:
            self.cluster[0].resume()
        for outcome in outcomes:
            self.assertIsInstance(outcome, conclave.UnknownOutcomeError)
        with self.assertRaisesRegex(conclave.UnknownOutcomeError, "may have succeeded"):
            await rejected.reject()
        await released.release()
        with self.assertRaises(conclave.ItemLostError):
            await rejected.acknowledge()

    @Asyncio.wrap
    async def test_a_cancelled_block_or_wait_costs_no_attempt(self, client):
        queue = client.queue("q")
        await queue.push("x")
        with self.assertRaises(TimeoutError):
            async with asyncio.timeout(None) as timeout, await queue.take():
                timeout.reschedule(0)
                await asyncio.Event().wait()
        items = aiter(queue)
        for _ in range(10):
            with self.assertRaises(TimeoutError):
                async with asyncio.timeout(0):
                    await anext(items)
                    await asyncio.Event().wait()
        self.assertEqual((await anext(items)).attempt, 1)


if __name__ == "__main__":
    main()
