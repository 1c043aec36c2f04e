#!/usr/bin/env python3
"""Locks, semaphores and elections through both clients, and what their loss does to a block."""
import asyncio
import contextlib
import datetime
import sys

import conclave
from harness import TIMEOUT, main
from two_clients import Asyncio, Blocking, with_both_clients

LOCKS = conclave.prefix("/conclave/lock/")


@with_both_clients
class Locks:
    async def has_waiters(self, lock, count):
        async def holds():
            return len((await lock.line()).waiters) == count
        await self.until(f"{count} waiters", holds)

    async def no_keys(self, client, keys=LOCKS):
        async def holds():
            return await client.count(keys) == 0
        await self.until("no key is left", holds)

    async def test_a_block_holds_the_lock_and_its_guard_ends_with_it(self, client):
        lock = client.lock("a", owner="ann", note="report", ttl=datetime.timedelta(seconds=60))
        async with lock as held:
            await client.put("k", "v", guard=held)
            self.assertTrue(held.is_held and 0 < held.certain_for <= 60)
            self.assertIsNone(await lock.try_acquire())
            with self.assertRaises(conclave.DeadlineExceededError):
                await lock.acquire(timeout=0)
            await self.has_waiters(lock, 0)
            (holder,) = (await lock.line()).holders
            self.assertEqual((holder.owner, holder.note, holder.token, holder.key), ("ann", "report", held.token, held.guard.key))
            self.assertLess(abs(datetime.datetime.now(datetime.timezone.utc) - holder.since), datetime.timedelta(hours=1))
        self.assertEqual((held.is_held, held.lost.is_set(), held.jeopardy.is_set(), held.certain_for), (False, False, False, 0))
        self.assertEqual(await client.count(LOCKS), 0)
        with self.assertRaises(conclave.FencedError):
            await client.put("k", "late", guard=held)
        with self.assertRaisesRegex(conclave.LockLostError, "already been given back"):
            held.check()

    async def test_an_exception_releases(self, client):
        with self.assertRaises(ZeroDivisionError):
            async with client.lock("a"):
                raise ZeroDivisionError
        self.assertEqual(await client.count(LOCKS), 0)

    async def test_the_lock_object_keeps_what_was_acquired_by_hand(self, client):
        lock = client.lock("a")
        await lock.acquire()
        self.assertIsNone(await client.lock("a").try_acquire())
        await self.result(self.start(lock.release))
        with self.assertRaisesRegex(RuntimeError, "already released"):
            await lock.release()
        held = await lock.try_acquire()
        await held.release()
        await held.release()
        async with lock:
            await lock.release()
            self.assertEqual(await client.count(LOCKS), 0)

    async def test_a_hold_that_nobody_refers_to_is_released_with_a_warning(self, client):
        with self.assertLogs("conclave", "WARNING") as logs:
            await client.lock("a").acquire()
            await self.no_keys(client)
        self.assertIn("lock 'a' is given up", "".join(logs.output))

    async def test_users_of_one_object_take_turns(self, client):
        lock = client.lock("a")

        async def count():
            for _ in range(5):
                async with lock as held:
                    await client.put("n", str(int((await client.get("n")).text) + 1), guard=held)

        await client.put("n", "0")
        for started in [self.start(count) for _ in range(4)]:
            await self.result(started)
        self.assertEqual((await client.get("n")).text, "20")

    async def test_a_block_that_ends_right_after_the_loss_is_no_success(self, client):
        async with self.connect() as operator:
            with self.assertRaisesRegex(conclave.LockLostError, "lock 'a' was lost"):
                async with client.lock("a") as held:
                    await operator.delete(held.guard.key)
            self.assertTrue(held.lost.is_set())
            held = await client.lock("a").acquire()
            await operator.revoke_lease(held.guard.lease)
            with self.assertRaises(conclave.LockLostError):
                await held.release()

    async def test_the_loss_is_an_event(self, client):
        held = await client.lock("a").acquire()
        waiting = self.start(held.lost.wait, TIMEOUT)
        await client.delete(held.guard.key)
        self.assertTrue(await self.result(waiting))
        with self.assertRaises(conclave.LockLostError):
            async with held:
                self.fail("the block began")

    async def test_closing_the_client_is_a_loss_and_ends_waits(self, client):
        other = self.connect()
        lock = other.lock("a")
        held = await lock.acquire()
        losing, waiting = self.start(held.lost.wait, TIMEOUT), self.start(lock.acquire)
        await self.has_waiters(lock, 1)
        await other.close()
        self.assertTrue(await self.result(losing))
        with self.assertRaises(conclave.ClosedError):
            await self.result(waiting)
        await self.no_keys(client)

    async def test_several_locks_at_once(self, client):
        names = [f"n{number}" for number in range(20)]
        async with client.multi_lock(names[:2]) as held:
            await client.put("k", "v", guard=held)
            self.assertEqual([guard.key.split(b"/")[3] for guard in held.guards], [b"n0", b"n1"])
            self.assertIsNone(await client.lock("n1").try_acquire())
        await self.no_keys(client)
        with self.assertRaises(conclave.LockLostError):
            async with client.multi_lock(names) as held:
                await client.delete(held.guards[-1].key)
        await self.no_keys(client)

    async def test_readers_share_and_a_writer_is_alone(self, client):
        lock = client.rw_lock("a")
        async with lock.read(), lock.read(timeout=TIMEOUT):
            self.assertEqual(len((await lock.line()).holders), 2)
            self.assertIsNone(await lock.write().try_acquire())
        await lock.write().acquire()
        self.assertIsNone(await lock.read().try_acquire())
        await lock.write().release()
        await self.no_keys(client, conclave.prefix("/conclave/rwlock/"))

    async def test_a_semaphore_counts_weights(self, client):
        light = client.semaphore("s", 3)
        async with client.semaphore("s", 3, weight=2), light:
            self.assertIsNone(await light.try_acquire())
            await light.resize(1)
            line = await light.line()
            self.assertEqual(([holder.weight for holder in line.holders], line.slots, line.held, line.over_committed), ([2, 1], 1, 3, 2))
            with self.assertRaises(conclave.HeldError):
                await light.remove()
        await light.remove()
        self.assertEqual(await client.count(conclave.prefix("/conclave/semaphore/")), 0)

    async def test_bad_arguments_are_named(self, client):
        for kind, text, make in [
            (TypeError, "name", lambda: client.lock(None)), (ValueError, "NUL", lambda: client.lock("a\0b")),
            (ValueError, "timeout", lambda: client.lock("a", timeout=-1)), (ValueError, "ttl", lambda: client.lock("a", ttl=0)),
            (TypeError, "names", lambda: client.multi_lock("ab")), (ValueError, "weight", lambda: client.semaphore("s", 1, weight=0)),
            (ValueError, "slots", lambda: client.semaphore("s", -1)), (ValueError, "name", lambda: client.lock("a//b")),
            (ValueError, "64", lambda: client.multi_lock([])), (TypeError, "value", lambda: client.election("e").campaign(1)),
        ]:
            with self.subTest(text), self.assertRaisesRegex(kind, text):
                await make().acquire()


@with_both_clients
class Elections:
    async def test_observers_see_each_leader_and_proclamation(self, client):
        election = client.election("e", owner="ann")
        self.assertIsNone(await election.leader())
        async with election.observe() as leaders:
            self.assertIsNone(await leaders.next(TIMEOUT))
            with self.assertRaises(conclave.DeadlineExceededError):
                await leaders.next(0)
            async with election.campaign("one") as leadership:
                leader = await election.leader()
                self.assertEqual((leader.text, leader.owner, leader.token), ("one", "ann", leadership.token))
                await leadership.proclaim("two")
                await client.election("e").proclaim(leadership.guard, b"\xff")
            self.assertEqual([(await anext(leaders)).value for _ in range(3)], [b"one", b"two", b"\xff"])
            self.assertIsNone(await anext(leaders))
        self.assertEqual([leader async for leader in leaders], [])
        with self.assertRaises(conclave.FencedError):
            await leadership.proclaim("late")

    async def test_resigning_hands_over(self, client):
        first = await client.election("e").campaign("first").acquire()
        waiting = self.start(client.election("e").campaign("second").acquire)
        await first.resign()
        async with await self.result(waiting) as second:
            self.assertGreater(second.token, first.token)

    async def test_closing_the_client_ends_an_observation_with_an_error(self, client):
        leaders = client.election("e").observe()
        await anext(leaders)
        waiting = self.start(leaders.next)
        await client.close()
        with self.assertRaises(conclave.ClosedError):
            await self.result(waiting)

    async def test_the_leader_loop_works_again_after_each_loss(self, client):
        tokens = []

        async def work(leadership):
            tokens.append(leadership.token)
            if len(tokens) == 3:
                return "done"
            await client.delete(leadership.guard.key)
            if len(tokens) == 1:
                await leadership.lost.wait(TIMEOUT)
                return "stopped"
            await client.put("k", "v", guard=leadership)

        election = client.election("e")
        self.assertEqual(await election.run(work), "done")
        self.assertEqual(tokens, sorted(set(tokens)))
        self.assertIsNone(await election.leader())

    async def test_the_leader_loop_ends_with_an_error_that_is_not_its_loss(self, client):
        async def work(_):
            await client.put("k", "v", guard=conclave.Guard("other", 1))

        with self.assertRaises(conclave.FencedError):
            await client.election("e").run(work)
        self.assertIsNone(await client.election("e").leader())

    async def test_the_leader_loop_ends_when_its_work_resigns_or_fails(self, client):
        async def resign(leadership):
            self.assertGreater(leadership.certain_for, 0)
            await leadership.proclaim("two")
            self.assertEqual((await election.leader()).text, "two")
            await leadership.resign()
            return await election.leader(), leadership.lost.is_set()

        election = client.election("e", ttl=600)
        self.assertEqual(await election.run(resign, "one"), (None, False))
        with self.assertRaises(ZeroDivisionError):
            await election.run(lambda _: 1 / 0)
        self.assertIsNone(await election.leader())

    async def test_closing_the_client_ends_the_leader_loop_with_an_error(self, client):
        async def work(leadership):
            began.append(True)
            await leadership.lost.wait(TIMEOUT)

        began = []
        running = self.start(client.election("e").run, work)
        await self.until("the work has begun", lambda: began)
        await client.close()
        with self.assertRaises(conclave.ClosedError):
            await self.result(running)


class Cancellation(Asyncio):
    async def no_locks(self, client):
        async def holds():
            return await client.count(LOCKS) == 0
        await self.until("no key is left", holds)

    @Asyncio.wrap
    async def test_the_loss_cancels_the_block_and_leaves_the_task_uncancelled(self, client):
        for swallows in (), (asyncio.CancelledError,):
            with self.assertRaises(conclave.LockLostError):
                async with client.lock("a") as held:
                    with contextlib.suppress(*swallows):
                        await client.delete(held.guard.key)
                        await asyncio.Event().wait()
            self.assertEqual(asyncio.current_task().cancelling(), 0)

    @Asyncio.wrap
    async def test_the_loss_of_an_outer_lock_passes_through_inner_blocks(self, client):
        with self.assertRaisesRegex(conclave.LockLostError, "'outer'"):
            async with client.lock("outer") as held, asyncio.timeout(TIMEOUT), client.lock("inner"):
                await client.delete(held.guard.key)
                await asyncio.Event().wait()
        self.assertEqual((asyncio.current_task().cancelling(), await client.count(LOCKS)), (0, 0))

    @Asyncio.wrap
    async def test_a_cancellation_together_with_the_loss_stays_a_cancellation(self, client):
        async def hold():
            async with client.lock("a") as held:
                try:
                    await client.delete(held.guard.key)
                    await asyncio.Event().wait()
                except asyncio.CancelledError:
                    task.cancel()
                    await asyncio.Event().wait()

        task = asyncio.create_task(hold())
        await asyncio.wait([task])
        self.assertTrue(task.cancelled())

    @Asyncio.wrap
    async def test_a_cancellation_at_each_await_leaves_no_key(self, client):
        lock = client.lock("a")

        class CancelAt:
            """Cancels the task when its coroutine suspends for the given time."""

            def __init__(self, coroutine, number):
                self.coroutine, self.number = coroutine, number

            def __await__(self):
                steps = self.coroutine.__await__()
                advance, value = steps.send, None
                with contextlib.suppress(StopIteration):
                    while True:
                        future = advance(value)
                        self.number -= 1
                        if self.number == 0:
                            asyncio.current_task().cancel()
                        try:
                            advance, value = steps.send, (yield future)
                        except asyncio.CancelledError as error:
                            advance, value = steps.throw, error

        async def hold():
            async with lock:
                await asyncio.sleep(0)

        for number in range(1, 5):  # the wait, the block, the release, and one too many
            task = asyncio.ensure_future(CancelAt(hold(), number))
            await asyncio.wait([task])
            self.assertEqual(task.cancelled(), number < 4)
            await hold()
            await self.no_locks(client)


class Interruption(Blocking):
    @Blocking.wrap
    def test_ctrl_c_at_each_call_leaves_a_shared_lock_usable(self, client):
        lock, remaining = client.lock("a", timeout=TIMEOUT), 0

        def interrupt(frame, event, _):
            nonlocal remaining
            if event == "call" and "/conclave/" in frame.f_code.co_filename and frame.f_code.co_name != "<genexpr>":
                remaining -= 1
                if remaining == 0:
                    raise KeyboardInterrupt

        for number in range(1, 1000):
            remaining = number
            try:
                sys.setprofile(interrupt)
                with lock:
                    pass
                break
            except KeyboardInterrupt:
                pass
            finally:
                sys.setprofile(None)
        self.assertTrue(20 < number < 999 and remaining > 0)
        self.until("no key is left", lambda: client.count(LOCKS) == 0)

    @Blocking.wrap
    def test_the_leader_loop_refuses_a_coroutine_function(self, client):
        async def work(_):
            pass

        with self.assertRaisesRegex(TypeError, "conclave.aio"):
            client.election("e").run(work)


if __name__ == "__main__":
    main()
