"""cancel_calls.py blocking|asyncio CALLS: cancels each of the calls in calls.py at a random moment, and measures what this process keeps.

It prints its measurements as JSON, and then keeps its client open until it is killed, so that closing cannot hide a leak.
"""
import asyncio
import collections
import ctypes
import gc
import json
import math
import os
import pathlib
import random
import re
import signal
import sys
import time
import types

import conclave
import conclave.aio

TASKS = 8
NAMES = 8
SESSION_TTL = 120  # outlasts a stall of the machine
OWN_LEASE = ("register", "partitions")
ENDLESS_SECONDS = 0.002
HORIZON_MAX_SECONDS = 0.01
WARM_UP = 0.1  # the share of the calls that fills caches and pools before the first measurement


class Mallinfo(ctypes.Structure):
    _fields_ = [(name, ctypes.c_size_t) for name in "arena ordblks smblks hblks hblkhd usmblks fsmblks uordblks fordblks keepcost".split()]


LIBC = ctypes.CDLL(None)
LIBC.mallinfo2.restype = Mallinfo


def heap_bytes():
    heap = LIBC.mallinfo2()
    return heap.uordblks + heap.hblkhd


def usage():
    gc.collect()
    return {"descriptors": len(os.listdir("/proc/self/fd")), "threads": len(os.listdir("/proc/self/task")),
            "python_blocks": sys.getallocatedblocks(), "heap_bytes": heap_bytes()}


class Plan:
    """Chooses calls, and moments that are spread over each call's duration on this machine."""

    def __init__(self, source, initial):
        self.initial = initial
        namespace = {}
        exec(compile(source, "calls.py", "exec"), namespace)
        self.calls = [call for call in namespace.values() if isinstance(call, types.FunctionType) and call.__globals__ is namespace]
        self.finite_calls = [call for call in self.calls if not call.__name__.startswith("endless")]
        self.random = random.Random(1)
        self.horizon = {call: ENDLESS_SECONDS for call in self.calls}
        self.outcomes = {call.__name__: collections.Counter() for call in self.calls}

    def phases(self, count):
        """A warm-up, the calls that share the client's lease, and those that have their own. The usage is measured after each."""
        own = [call for call in self.calls if call.__name__ in OWN_LEASE]
        shared = [call for call in self.calls if call not in own]
        share = math.ceil(count / len(self.calls))
        return [self.draw(self.calls, int(count * WARM_UP)), self.draw(shared, share * len(shared)), self.draw(own, share * len(own))]

    def draw(self, calls, count):
        for _ in range(count):
            call = self.random.choice(calls)
            yield call, f"{self.initial}{self.random.randrange(NAMES)}", max(1e-6, self.random.uniform(0, self.horizon[call]))

    def record(self, call, cancelled):
        """The horizon settles where one call in ten completes."""
        self.outcomes[call.__name__]["cancelled" if cancelled else "completed"] += 1
        if call in self.finite_calls:
            self.horizon[call] = min(HORIZON_MAX_SECONDS, self.horizon[call] * (1.03 if cancelled else 0.77))

    def report(self, before, between, after):
        growth = {name: after[name] - before[name] for name in before}
        growth.update(heap_bytes=between["heap_bytes"] - before["heap_bytes"], own_lease_heap_bytes=after["heap_bytes"] - between["heap_bytes"])
        print(json.dumps({"outcomes": self.outcomes, "growth": growth}))


class Interrupter:
    """Raises KeyboardInterrupt from the handler of a real signal, as Ctrl-C does."""

    def __init__(self):
        self.armed = False
        signal.signal(signal.SIGALRM, self.on_signal)
        sys.unraisablehook = self.on_unraisable

    def on_signal(self, _number, _frame):
        if self.armed:
            self.armed = False
            raise KeyboardInterrupt

    def on_unraisable(self, unraisable):
        if unraisable.exc_type is KeyboardInterrupt:  # Python drops an exception in a finaliser, and the user presses Ctrl-C again
            self.arm(ENDLESS_SECONDS)
        else:
            sys.__unraisablehook__(unraisable)

    def arm(self, delay):
        self.armed = True
        signal.setitimer(signal.ITIMER_REAL, delay)

    def interrupts(self, delay, call, *arguments):
        try:
            try:
                self.arm(delay)
                call(*arguments)
            finally:
                self.armed = False
        except KeyboardInterrupt:
            return True
        signal.setitimer(signal.ITIMER_REAL, 0)
        return False


def run_blocking(source, calls):
    plan, interrupter, usages = Plan(re.sub(r"\b(async|await) ", "", source), "b"), Interrupter(), []
    with conclave.Client(session_ttl=SESSION_TTL) as client:
        for draws in plan.phases(calls):
            for call, name, delay in draws:
                plan.record(call, interrupter.interrupts(delay, call, client, name))
            for call in plan.finite_calls:  # they still work, and late completions arrive meanwhile
                call(client, "b0")
            usages.append(usage())
        plan.report(*usages)
        time.sleep(600)


async def cancel_each(plan, client, draws):
    loop = asyncio.get_running_loop()
    for call, name, delay in draws:
        task = asyncio.create_task(call(client, name))
        timers = [loop.call_later(delay, task.cancel)]
        if plan.random.random() < 0.3:  # a second cancellation hits the clean-up of the first
            timers.append(loop.call_later(delay + plan.random.uniform(0, 0.001), task.cancel))
        await asyncio.wait([task])
        for timer in timers:
            timer.cancel()
        if not task.cancelled():
            task.result()
        plan.record(call, task.cancelled())


async def run_asyncio(source, calls):
    plan, usages = Plan(source, "a"), []
    async with conclave.aio.Client(session_ttl=SESSION_TTL) as client:
        for draws in plan.phases(calls):
            await asyncio.gather(*(cancel_each(plan, client, draws) for _ in range(TASKS)))
            for call in plan.finite_calls:  # they still work, and late completions arrive meanwhile
                await call(client, "a0")
            usages.append({**usage(), "tasks": len(asyncio.all_tasks())})
        plan.report(*usages)
        await asyncio.sleep(600)


def main(form, calls):
    source = pathlib.Path(__file__).with_name("calls.py").read_text(encoding="utf-8")
    if form == "asyncio":
        asyncio.run(run_asyncio(source, int(calls)))
    else:
        run_blocking(source, int(calls))


if __name__ == "__main__":
    main(*sys.argv[1:])
