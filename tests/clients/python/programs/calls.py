"""One call of every kind, for cancel_calls.py. The blocking client runs this text without its `async` and `await`.

Each function gets the client and a name that few other calls use at the same time; its first letter stands for the process.
Another client holds all that is named `taken`.
"""
import conclave
from conclave import Compare, Put, prefix

TTL = 600  # longer than the test, so no expiry can hide a leak


async def put(client, name):
    await client.put(f"data/{name}", "x" * 200, previous=True)


async def get(client, name):
    await client.get(f"data/{name}")


async def read_range(client, name):
    await client.range(prefix("data/"))
    await client.count(prefix("data/"))


async def scan(client, name):
    async for _ in client.scan(prefix("data/")):
        pass


async def delete(client, name):
    await client.delete(f"data/{name}", previous=True)


async def txn(client, name):
    await client.txn(when=[Compare.exists(f"data/{name}")], then=[conclave.Get(prefix("data/"))], otherwise=[Put(f"data/{name}", "txn")])


async def update(client, name):
    await client.update(f"data/update-{name}", lambda kv: str(int(kv.value) + 1) if kv else "0")


async def lease(client, name):
    async with client.lease(TTL) as kept:
        await client.put(f"/conclave/leased/{kept.id}", "", lease=kept)
        await client.lease_info(kept)


async def watch(client, name):
    async with client.watch(f"data/watched-{name}") as events:
        await client.put(f"data/watched-{name}", "")
        await events.next()


async def cluster(client, name):
    await client.cluster.members()
    await client.cluster.status()


async def access(client, name):
    await client.access.rules()


async def lock(client, name):
    async with client.lock(name, ttl=TTL) as held:
        await client.get("data/guarded", guard=held)


async def try_lock(client, name):
    mutex = client.lock(name, ttl=TTL)
    if held := await mutex.try_acquire():
        await held.release()
    await mutex.line()


async def multi_lock(client, name):
    async with client.multi_lock([name, "second"], ttl=TTL):
        pass


async def read_lock(client, name):
    async with client.rw_lock(name, ttl=TTL).read():
        pass


async def write_lock(client, name):
    async with client.rw_lock(name, ttl=TTL).write():
        pass


async def semaphore(client, name):
    async with client.semaphore(name, 3, weight=2, ttl=TTL):
        pass


async def campaign(client, name):
    async with client.election(name, ttl=TTL).campaign("first") as leadership:
        await leadership.proclaim("second")


async def leader_loop(client, name):
    async def work(leadership):
        await client.get("data/guarded", guard=leadership)

    await client.election(name, ttl=TTL).run(work)


async def observe(client, name):
    election = client.election("taken")
    await election.leader()
    async with election.observe() as leaders:
        async for _ in leaders:
            break


async def take_and_release(client, name):
    item = await client.queue("kept", ttl=TTL).take()
    await item.release()


async def try_take(client, name):
    if item := await client.queue("kept", ttl=TTL).try_take():
        await item.release()


async def take_batch(client, name):
    for item in await client.queue("kept", ttl=TTL).take_batch(2):
        await item.release()


async def push_and_work(client, name):
    queue = client.queue(f"worked_{name[0]}", ttl=TTL)
    await queue.push("job", id=name, max_attempts=1000)
    async for item in queue:
        async with item:
            await client.get("data/guarded", guard=item)
        break


async def inspect_queue(client, name):
    await client.queue("kept").counts()
    async for _ in client.queue("kept").list():
        pass


async def register(client, name):
    async with client.register("web", "127.0.0.1", 80, ttl=TTL):
        pass


async def discover(client, name):
    async with client.discover("web") as found:
        await found.sync()
        found.pick()


async def view(client, name):
    async with client.view("data/") as cached:
        await cached.sync()
        cached.snapshot()


async def counter(client, name):
    await client.counter(name).add()


async def double_barrier(client, name):
    async with client.double_barrier(name, 1, ttl=TTL):
        pass


async def partitions(client, name):
    async with client.partitions(name, ["a", "b"], ttl=TTL) as group:
        async with await group.next():
            pass


async def reboot_status(client, name):
    await client.reboot_lock("taken", machine=name, boot="1").status()


async def endless_lock(client, name):
    async with client.lock("taken", ttl=TTL):
        pass


async def endless_semaphore(client, name):
    await client.semaphore("taken", 1, ttl=TTL).acquire()


async def endless_campaign(client, name):
    await client.election("taken", ttl=TTL).campaign().acquire()


async def endless_take(client, name):
    await client.queue("empty", ttl=TTL).take()


async def endless_item_block(client, name):
    async with await client.queue(f"hung_{name[0]}", ttl=TTL).take() as item:
        await item.lost.wait()


async def endless_watch(client, name):
    async for _ in client.watch("never"):
        pass


async def endless_barrier(client, name):
    await client.barrier("taken").wait()


async def endless_latch(client, name):
    await client.latch("taken", 1).wait()


async def endless_double_barrier(client, name):
    await client.double_barrier("never", 100, ttl=TTL).enter()


async def endless_reboot(client, name):
    await client.reboot_lock("taken", machine=name, boot="1", ttl=TTL).acquire()
