#!/usr/bin/env python3
"""A thread that keeps the interpreter's lock for three TTLs costs nothing that the process holds."""
import asyncio
import contextlib
import ctypes
import threading
import time
import traceback

import conclave
import conclave.aio
from harness import TIMEOUT, main, wait_for
from scenario import Scenario

TTL = 2
# Keeps the watches, views and observers of the frozen process busy.
WRITER = """
import conclave, time
with conclave.Client() as client, client.election("busy", ttl=120).campaign() as leadership:
    for i in range(10000):
        client.put("busy/key", bytes(4096))
        leadership.proclaim(str(i))
        time.sleep(0.01)
"""


def freeze():
    """Unlike CDLL, PyDLL keeps the interpreter's lock during the call."""
    ctypes.PyDLL(None).sleep(3 * TTL)


class InterpreterLock(Scenario):
    async def scenario(self):
        with conclave.Client(self.endpoints, timeout=TIMEOUT) as blocking, contextlib.ExitStack() as stack:
            async with conclave.aio.Client(self.endpoints, timeout=TIMEOUT) as aio, contextlib.AsyncExitStack() as aio_stack:
                async def enter(context):
                    return await aio_stack.enter_async_context(context) if hasattr(context, "__aenter__") else stack.enter_context(context)

                held, watches = [], []
                blocking.queue("jobs").push_batch(["a", "b"])
                for form, client in ("blocking", blocking), ("asyncio", aio):
                    held.append(await enter(client.lock(form, ttl=TTL)))
                    held.append(await enter(client.election(form, ttl=TTL).campaign()))
                    await enter(client.register("web", id=form, ttl=TTL))
                    await enter(client.view("busy/"))
                    await enter(client.election("busy").observe())
                    blocking.put(f"leased/{form}", "", lease=(await enter(client.lease(TTL))).id)
                    watches.append(await enter(client.watch(conclave.prefix("busy/"), start_revision=1)))
                    self.clients.spawn(f"rival-{form}", [self.conclavectl, "lock", form, "--", "true"])
                    self.await_keys(f"/conclave/lock/{form}//", 2)
                held.append(await enter(blocking.queue("jobs", ttl=TTL).take()))
                held.append(await enter(await aio.queue("jobs", ttl=TTL).take()))
                self.python("writer", "-c", WRITER)
                wait_for("the writer writes", lambda: blocking.get("busy/key"))

                def created():
                    keys = (conclave.prefix("leased/"), conclave.prefix("/conclave/service/"))
                    return {kv.key: kv.create_revision for prefix in keys for kv in blocking.range(prefix)}

                before, version_before = created(), blocking.get("busy/key").version
                self.assertEqual(len(before), 4)

                # A timer of the event loop proves that no Python ran meanwhile.
                thread, longest_gap = threading.Thread(target=freeze), 0
                last = time.monotonic()
                thread.start()
                while True:
                    ended = not thread.is_alive()
                    await asyncio.sleep(0.01)
                    now = time.monotonic()
                    longest_gap, last = max(longest_gap, now - last), now
                    if ended:
                        break
                self.assertGreaterEqual(longest_gap, 3 * TTL - 0.1)

                for hold in held:
                    self.assertTrue(hold.is_held and not hold.lost.is_set(), hold)
                    blocking.put("still-held", "", guard=hold)
                self.assertEqual(created(), before)
                self.assertTrue(self.clients["rival-blocking"].runs() and self.clients["rival-asyncio"].runs())
                versions = list(range(1, blocking.get("busy/key").version + 1))
                self.assertGreater(versions[-1], version_before + 10)
                self.assertEqual([watches[0].next(TIMEOUT).kv.version for _ in versions], versions)
                self.assertEqual([(await watches[1].next(TIMEOUT)).kv.version for _ in versions], versions)

    def test_nothing_is_lost(self):
        # A stall of the machine can cost so short a lease. Renewals that need the interpreter's lock would fail every time.
        for attempts_left in 2, 1, 0:
            try:
                asyncio.run(self.scenario())
                break
            except (AssertionError, conclave.Error):
                if not attempts_left:
                    raise
                traceback.print_exc()
            self.clients.close()
            self.cluster.close()
            self.setUp()
        self.await_exit(self.clients["rival-blocking"])
        self.await_exit(self.clients["rival-asyncio"])


if __name__ == "__main__":
    main()
