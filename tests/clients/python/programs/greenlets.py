"""greenlets.py gevent|eventlet: each step hangs if a wait of one greenlet stops the others."""
import importlib
import sys

green = importlib.import_module(sys.argv[1])
if sys.argv[1] == "gevent":
    importlib.import_module("gevent.monkey").patch_all()
else:
    green.monkey_patch()

import contextlib  # noqa: E402
import os  # noqa: E402
from concurrent.futures import ThreadPoolExecutor  # noqa: E402

import conclave  # noqa: E402

client, pool = conclave.Client(), ThreadPoolExecutor(20)  # its threads are greenlets
lock = client.lock("count", ttl=600)


def count(_: int) -> None:
    with lock as held:
        client.put("count", str(int(kv.value) + 1) if (kv := client.get("count")) else "1", guard=held)


client.delete("count")
with client.watch("count") as events:
    readers = [pool.submit(events.next) for _ in range(2)]
    list(pool.map(count, range(20)))
    assert {reader.result().value for reader in readers} == {b"1", b"2"}
assert client.election("e").run(lambda _: [kv.text for kv in client.scan("count")]) == ["20"]

held = lock.acquire()
with contextlib.suppress(green.Timeout), green.Timeout(0.01):
    lock.acquire()
    raise AssertionError("the lock has two holders")
if os.fork() == 0:
    os._exit(0 if not held.is_held and lock.try_acquire() is None else 1)
assert os.wait()[1] == 0
losing = pool.submit(held.lost.wait)
client.delete(held.guard.key)
assert losing.result()

kept = lock.acquire()  # until the interpreter's exit
with conclave.Client() as other:
    waiting = pool.submit(other.lock("count").acquire)
    while not lock.line().waiters:
        pass
assert isinstance(waiting.exception(), conclave.ClosedError)
pool.shutdown()
print("done")
