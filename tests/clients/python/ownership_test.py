#!/usr/bin/env python3
"""A hold or an item stays with its owner, on whichever thread or task that runs, and the leader loop outlasts outages."""
import asyncio
import contextlib
import logging
import pickle
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

import conclave
from harness import TIMEOUT, Cluster, main
from two_clients import Asyncio, Blocking, with_both_clients

logging.getLogger("conclave").addHandler(logging.NullHandler())


@with_both_clients
class Holds:
    async def test_a_generator_ends_its_own_hold(self, client: Any) -> None:
        class Wrapper:
            async def __aenter__(self) -> Any:
                return await lock.__aenter__()

            async def __aexit__(self, *error: object) -> None:
                await lock.__aexit__(*error)

        async def statement() -> AsyncIterator[Any]:
            async with lock as held:
                yield held

        async def wrapped() -> AsyncIterator[Any]:
            async with Wrapper() as held:
                yield held

        async def by_hand() -> AsyncIterator[Any]:
            yield await lock.acquire()
            await lock.release()

        async def step(generator: AsyncIterator[Any]) -> Any:
            return await anext(generator, None)

        for lock in client.semaphore("s", 9), client.rw_lock("r").read():
            for form in statement, wrapped, by_hand:
                with self.subTest(lock=lock, form=form.__name__):
                    generators = [form() for _ in range(3)]
                    holds = [await step(generator) for generator in generators]
                    await self.result(self.start(step, generators[1]))
                    self.assertEqual([held.is_held for held in holds], [True, False, True])
                    await step(generators[0])
                    self.assertEqual([held.is_held for held in holds], [False, False, True])
                    await step(generators[2])
                    self.assertFalse((await lock.line()).holders or any(held.lost.is_set() for held in holds))

    async def test_an_exit_stack_ends_its_own_hold(self, client: Any) -> None:
        slots, stacks = client.semaphore("s", 3), [contextlib.AsyncExitStack() for _ in range(3)]
        holds = [await stack.enter_async_context(slots) for stack in stacks]
        await stacks[1].aclose()
        self.assertEqual([held.is_held for held in holds], [True, False, True])

    async def test_a_holder_is_told_when_another_caller_releases_its_slot(self, client: Any) -> None:
        slots = client.semaphore("s", 2)
        holds = [await slots.acquire(), await slots.acquire()]
        await self.result(self.start(slots.release))
        self.assertEqual([(held.is_held, held.lost.is_set()) for held in holds], [(False, True), (True, False)])

    async def test_the_loss_of_a_stopping_part_is_reported(self, client: Any) -> None:
        group = client.partitions("p", ["a"])
        part = await group.next()
        lost, leaving = part.lost, self.start(group.leave)
        await part.stopping.wait(TIMEOUT)
        with self.assertLogs("conclave", "WARNING") as logs:
            await client.delete(part.guard.key)
            self.assertTrue(await lost.wait(TIMEOUT))
        self.assertIn("part 'a' of 'p' was lost", "".join(logs.output))
        await self.result(leaving)

    async def test_a_part_that_ends_with_its_group_is_lost(self, client: Any) -> None:
        async with client.partitions("p", ["a"]) as group:
            part = await group.next()
            lost = part.lost
        self.assertTrue(lost.is_set())


@with_both_clients
class Items:
    async def test_a_loop_may_read_an_item_and_keep_it(self, client: Any) -> None:
        queue = client.queue("q")
        await queue.push_batch(["a", "b"])
        items = [(item.text, item) async for item in queue.items(idle_timeout=0)]
        self.assertEqual([(text, item.is_held) for text, item in items], [("a", True), ("b", True)])
        self.assertRaisesRegex(TypeError, "item.body", pickle.dumps, items[0][1])
        with self.assertLogs("conclave", "WARNING") as logs:
            await client.close()
        self.assertIn("was not acknowledged", "".join(logs.output))

    async def test_a_dropped_item_waits_for_the_retry_delay(self, client: Any) -> None:
        async def is_delayed() -> bool:
            return [item.id async for item in queue.list("delayed")] == ["1"]

        queue = client.queue("q", retry_delay=3600)
        await queue.push("x", id="1")
        self.assertEqual([item.text async for item in queue.items(idle_timeout=0)], ["x"])
        await self.until("the item is delayed", is_delayed)

    async def test_an_idle_loop_warns_of_the_item_that_it_still_holds(self, client: Any) -> None:
        queue = client.queue("q")
        await queue.push("x")
        items = aiter(queue)
        first = await anext(items)
        with mock.patch(f"{type(items).__module__}._REMINDER_SECONDS", 0.01), self.assertLogs("conclave", "WARNING") as logs:
            waiting = self.start(items.__anext__)
            await self.until("the warning", lambda: "is still held" in "".join(logs.output))
        await first.reject()
        self.assertEqual((await self.result(waiting)).attempt, 2)


@with_both_clients
class LeaderLoop:
    async def test_a_term_that_ends_in_an_outage_is_followed_by_another(self, client: Any) -> None:
        async def writes(leadership: Any) -> None:
            await self.until("the outage", lambda: not cluster[0].runs())
            await other.put("tick", "1", guard=leadership, timeout=0.1)

        async def steps_down(leadership: Any) -> None:
            await leadership.jeopardy.wait()

        async def is_stopped(leadership: Any) -> None:
            await leadership.lost.wait()

        async def lead(first_term: Any) -> str:
            async def work(leadership: Any) -> Any:
                if first_term in began:
                    return "again"
                began.add(first_term)
                try:
                    await first_term(leadership)
                finally:
                    ended.add(first_term)

            options = {"stop_in_jeopardy": True} if first_term is is_stopped else {}
            return await other.election(first_term.__name__, ttl=4).run(work, **options)

        began, ended = set(), set()
        with Cluster(self.programs, 1) as cluster:
            async with self.connect(cluster.endpoints()) as other:
                loops = [self.start(lead, first_term) for first_term in (writes, steps_down, is_stopped)]
                await self.until("all lead", lambda: len(began) == 3)
                cluster.kill(0)
                await self.until("all terms have ended", lambda: len(ended) == 3)
                cluster.start(0)
                self.assertEqual([await self.result(loop) for loop in loops], ["again"] * 3)

    async def test_a_group_of_errors_ends_the_loop_unless_all_are_from_an_outage(self, client: Any) -> None:
        def work(_: object) -> None:
            raise groups.pop(0)

        groups = [ExceptionGroup("outage", [conclave.NotSentError(), conclave.FencedError()]), ExceptionGroup("bug", [conclave.NotSentError(), KeyError()])]
        with self.assertRaisesRegex(ExceptionGroup, "bug"):
            await client.election("e").run(work)


class Pools(Blocking):
    @Blocking.wrap
    def test_a_block_ends_on_a_thread_that_began_another(self, client: conclave.Client) -> None:
        def slot() -> Iterator[conclave.Hold]:
            with slots as held:
                yield held

        slots, a, b = client.semaphore("renders", 4), slot(), slot()
        with ThreadPoolExecutor(1) as one, ThreadPoolExecutor(1) as two:
            first, second = one.submit(next, a).result(), two.submit(next, b).result()
            two.submit(next, a, None).result()
        self.assertEqual((first.is_held, second.is_held), (False, True))


class Timeouts(Asyncio):
    @Asyncio.wrap
    async def test_an_item_that_always_times_out_ends_dead(self, client: conclave.aio.Client) -> None:
        async def handle(item: conclave.aio.Item) -> None:
            async with item:
                await asyncio.Event().wait()

        queue, attempts = client.queue("q"), []
        await queue.push("hangs", max_attempts=2)
        async for item in queue.items(idle_timeout=0):
            attempts.append(item.attempt)
            self.assertLess(len(attempts), 5)
            with self.assertRaises(TimeoutError):
                await asyncio.wait_for(handle(item), 0.01)
        self.assertEqual((attempts, (await queue.counts()).dead), ([1, 1, 2], 1))


if __name__ == "__main__":
    main()
