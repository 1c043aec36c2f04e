#!/usr/bin/env python3
"""Reboot locks, services, views, barriers, counters and partitions through both clients."""
import asyncio
import datetime
import socket
import unittest.mock

import conclave
from conclave import InstanceState, RegistrationState
from harness import TIMEOUT, main
from two_clients import Asyncio, with_both_clients


@with_both_clients
class RebootLocks:
    async def test_a_slot_outlives_its_client_until_the_machine_has_rebooted(self, client):
        deadline = datetime.datetime(2001, 2, 3, tzinfo=datetime.timezone.utc)
        async with self.connect() as before:
            lock = before.reboot_lock("g", machine="m1", boot="1", host="one")
            self.assertIsNone(await lock.mine())
            slot = await lock.acquire("kernel", deadline=deadline)
            with self.assertRaisesRegex(conclave.InvalidArgumentError, "has not rebooted"):
                await lock.release()
        self.assertEqual((slot.machine, slot.boot, slot.host, slot.reason, slot.deadline, slot.has_rebooted), ("m1", "1", "one", "kernel", deadline, False))
        await client.put("k", "v", guard=slot)
        second = client.reboot_lock("g", machine="m2", boot="1")
        with self.assertRaises(conclave.DeadlineExceededError):
            await second.acquire(timeout=0)
        after = client.reboot_lock("g", machine="m1", boot="2")
        mine = await after.mine()
        self.assertEqual((mine.has_rebooted, mine.is_overdue, mine.guard), (True, True, slot.guard))
        await after.release()
        self.assertFalse((await second.acquire(deadline=3600)).is_overdue)

    async def test_an_operator_pauses_resizes_and_evicts(self, client):
        one, two = (client.reboot_lock("g", slots=2, machine=name, boot="1", host=name) for name in ("m1", "m2"))
        await one.acquire()
        await one.pause()
        waiting = self.start(two.acquire)

        async def waits():
            status = await one.status()
            return status.paused and [waiter.owner for waiter in status.waiters] == ["m2"]

        await self.until("m2 waits", waits)
        await one.resume()
        await self.result(waiting)
        await one.resize(1)
        status = await one.status()
        self.assertEqual((status.slots, status.paused, status.over_committed, [slot.machine for slot in status.holders]), (1, False, 1, ["m1", "m2"]))
        await one.evict("m2")
        await one.evict()
        await one.evict()
        self.assertEqual((await one.status()).holders, ())


@with_both_clients
class Services:
    async def test_an_instance_is_found_during_its_block(self, client):
        async with client.discover("s") as found:
            changes = found.changes()
            self.assertEqual((await anext(changes), found.pick()), ([], None))
            async with client.register("s", "10.0.0.1", 80, id="a", weight=3, version="1", tags=["x", "ü"], meta={"zone": "z"}) as registration:
                expected = conclave.Instance("a", "10.0.0.1", 80, 3, "1", ("x", "ü"), {"zone": "z"}, InstanceState.UP)
                self.assertEqual((await anext(changes), found.pick(), registration.id), ([expected], expected, "a"))
                registration.update(port=81, weight=0)
                await registration.drain()
                await found.sync()
                (instance,) = found.instances()
                self.assertEqual((instance.port, instance.weight, instance.tags, instance.state, found.pick()), (81, 0, ("x", "ü"), "draining", None))
                await registration.resume()
                await found.sync()
                self.assertEqual(found.pick().id, "a")
                states = registration.states()
                self.assertEqual(await anext(states), RegistrationState.REGISTERED)
            self.assertEqual([state async for state in states], [RegistrationState.ENDED])
            await found.sync()
            self.assertEqual((found.instances(), found.error, found.age >= 0), ([], None, True))
        self.assertEqual([change async for change in changes], [])
        with self.assertRaises(conclave.ClosedError):
            found.pick()

    async def test_health_tags_and_weights(self, client):
        async with client.register("s", id="a", tags=["x"], weight=3, healthy=False) as late, client.register("s", id="b", tags=["x"]), \
                client.register("s", id="c"), client.discover("s", tag="x", by_weight=True) as found:
            self.assertEqual([instance.id for instance in found.instances()], ["b"])
            late.report_health(True)
            await late.ready()
            await found.sync()
            self.assertEqual(sorted(found.pick().id for _ in range(4)), ["a", "a", "a", "b"])

    async def test_a_change_converts_only_the_instance_that_changed(self, client):
        async with client.register("s", id="a"), client.register("s", id="c") as last, client.discover("s") as found:
            changes = found.changes()
            before = await anext(changes)
            async with client.register("s", id="b"):
                after = await anext(changes)
                self.assertEqual([instance.id for instance in after], ["a", "b", "c"])
                self.assertIs(after[0], before[0])
                self.assertIs(after[2], before[1])
                last.update(port=81)
                self.assertEqual([instance.port for instance in await anext(changes)], [0, 0, 81])
            self.assertEqual([instance.id for instance in await anext(changes)], ["a", "c"])

    async def test_a_replaced_instance_is_told(self, client):
        async with client.register("s", id="a") as first, client.register("s", id="a"):
            async for state in first.states():
                if state == RegistrationState.REPLACED:
                    break
            with self.assertRaises(conclave.AlreadyExistsError):
                await first.ready()

    async def test_bad_arguments_are_named(self, client):
        for kind, text, options in [(ValueError, "port", {"port": 65536}), (TypeError, "tags", {"tags": "web"}),
                                    (TypeError, "meta", {"meta": {"a": 1}}), (ValueError, "id", {"id": "a/b"})]:
            with self.subTest(text), self.assertRaisesRegex(kind, text):
                async with client.register("s", **options):
                    self.fail("registered")


@with_both_clients
class Views:
    async def test_a_view_mirrors_its_prefix_step_by_step(self, client):
        await client.put("p/a", "1")
        async with client.view("p/") as view:
            before, steps = view.snapshot(), view.changes()
            self.assertEqual((view["p/a"], "p/b" in view, view.get("p/b"), len(view), list(view)), (b"1", False, None, 1, [b"p/a"]))
            revision = (await client.txn(then=[conclave.Delete("p/a"), conclave.Put("p/b", "2"), conclave.Put("q", "3")])).revision
            self.assertGreaterEqual(await view.sync(), revision)
            self.assertEqual((before["p/a"].text, list(view.snapshot()), view.revision), ("1", [b"p/b"], revision))
            self.assertEqual((await anext(steps)).changes, (conclave.ViewChange(b"p/a", None, before["p/a"]),))
            self.assertEqual(await anext(steps), conclave.ViewStep(
                revision, (conclave.ViewChange(b"p/a", before["p/a"], None), conclave.ViewChange(b"p/b", None, view.get("p/b")))))
            with self.assertRaises(KeyError):
                view["p/a"]
            with self.assertRaisesRegex(ValueError, "outside the view"):
                view.get("b")

    async def test_a_slow_reader_gets_merged_steps(self, client):
        with unittest.mock.patch(f"{self.api.Feed.__module__}._BACKLOG_MAX", 2):
            async with client.view("p/") as view:
                slow, fast = view.changes(), view.changes()
                for key, value in ("p/a", "1"), ("p/gone", "1"), ("p/a", "2"), ("p/gone", None), ("p/b", "3"):
                    revision = (await (client.put(key, value) if value else client.delete(key))).revision
                    while (await anext(fast)).revision < revision:
                        pass
                copy = {}
                async for step in slow:
                    for change in step.changes:
                        self.assertEqual(copy.get(change.key), change.before)
                        copy[change.key] = change.after
                    if step.revision == revision:
                        break
                self.assertEqual({key: kv for key, kv in copy.items() if kv}, dict(view.snapshot()))

    async def test_nothing_is_read_before_the_first_listing(self, client):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            async with self.connect(f"127.0.0.1:{silent.getsockname()[1]}") as unconnected:
                view, found = unconnected.view("p/"), unconnected.discover("s")
                self.assertEqual((view.age, view.revision), (None, 0))
                for read in lambda: view.get("p/a"), lambda: len(view), view.snapshot, found.instances, found.pick:
                    with self.assertRaisesRegex(conclave.UnavailableError, "not been loaded"):
                        read()


@with_both_clients
class Barriers:
    async def test_a_barrier_blocks_while_it_is_closed(self, client):
        barrier = client.barrier("b")
        await barrier.wait(timeout=0)
        await barrier.close()
        with self.assertRaises(conclave.DeadlineExceededError):
            await barrier.wait(timeout=0)
        waiting = self.start(barrier.wait)
        await client.barrier("b").open()
        await self.result(waiting)

    async def test_a_latch_opens_at_zero(self, client):
        latch = client.latch("l", 3)
        waiting = self.start(latch.wait)
        self.assertEqual((await latch.count_down(), await latch.count_down(5)), (2, 0))
        await self.result(waiting)
        await latch.reset(1)
        with self.assertRaises(conclave.DeadlineExceededError):
            await latch.wait(timeout=0)

    async def test_a_counter(self, client):
        counter = client.counter("c", initial=5)
        self.assertEqual((await counter.get(), await counter.add(), await counter.add(-10)), (5, 6, -4))
        await counter.set(2**63 - 1)
        for delta in 1, 2**63:
            with self.assertRaises(ValueError):
                await counter.add(delta)
        self.assertEqual(await counter.get(), 2**63 - 1)

    async def test_parties_begin_and_end_together(self, client):
        barrier, events = client.double_barrier("d", 3), []

        async def in_block():
            events.append("before")
            async with barrier:
                events.append("inside")
            events.append("after")

        parties = [self.start(in_block) for _ in range(2)]
        await barrier.enter()
        events.append("inside")
        await barrier.leave()
        for party in parties:
            await self.result(party)
        self.assertEqual(events, ["before"] * 2 + ["inside"] * 3 + ["after"] * 2)


@with_both_clients
class PartitionGroups:
    async def test_a_part_moves_to_a_new_member_after_its_block(self, client):
        async def work(part):
            async with part:
                await client.put(part.name, "v", guard=part)
                await part.stopping.wait(TIMEOUT)
            return part.name

        async with client.partitions("p", ["a", "b"]) as first:
            parts = {part.name: part for part in [await first.next(), await anext(first)]}
            workers = {name: self.start(work, part) for name, part in parts.items()}

            async def both_work():
                return await client.count("a") + await client.count("b") == 2

            await self.until("both blocks have begun", both_work)
            async with client.partitions("p", ["b", "a"]) as second:
                moved = await second.next(timeout=TIMEOUT)
                self.assertEqual(await self.result(workers.pop(moved.name)), moved.name)
                self.assertGreater(moved.token, parts[moved.name].token)
                self.assertEqual((parts[moved.name].is_held, parts[moved.name].lost.is_set()), (False, False))
        for name, worker in workers.items():
            self.assertEqual(await self.result(worker), name)
        self.assertEqual([part async for part in first], [])

    async def test_a_lost_part_is_an_error(self, client):
        async with client.partitions("p", ["a"]) as group:
            with self.assertRaises(conclave.PartLostError):
                async with await group.next() as part:
                    await client.delete(part.guard.key)
                    await part.stopping.wait(TIMEOUT)
            self.assertTrue(part.lost.is_set())


class Cancellation(Asyncio):
    @Asyncio.wrap
    async def test_a_block_that_begins_after_the_stop_is_cancelled_too(self, client):
        group = client.partitions("p", ["a"])
        part = await group.next()
        leaving = asyncio.create_task(group.leave())
        await part.stopping.wait()
        async with part:
            await asyncio.Event().wait()
        await leaving
        self.assertEqual(asyncio.current_task().cancelling(), 0)


if __name__ == "__main__":
    main()
