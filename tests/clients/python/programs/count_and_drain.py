"""count_and_drain.py blocking|asyncio: counts under a lock until the key `stop` exists, and meanwhile works on items until it gets `stop`."""
import asyncio
import concurrent.futures
import sys

import conclave
import conclave.aio

TTL = 120  # a loss would be a fault of the client, not of a busy machine


def count(client):
    increments = 0
    while not client.get("stop"):
        with client.lock("count", ttl=TTL) as held:
            client.put("count", str(int(client.get("count").value) + 1), guard=held)
        increments += 1
        if increments == 1:
            print("counting")
    return increments


def drain(client):
    for item in client.queue("work", ttl=TTL):
        with item:
            if item.text == "stop":
                return
            client.put(f"done/{item.text}", str(item.attempt), guard=item)


def run_blocking():
    with concurrent.futures.ThreadPoolExecutor() as pool, conclave.Client(session_ttl=TTL) as client:
        draining = pool.submit(drain, client)
        increments = count(client)
        draining.result()
    return increments


async def count_async(client):
    increments = 0
    while not await client.get("stop"):
        async with client.lock("count", ttl=TTL) as held:
            await client.put("count", str(int((await client.get("count")).value) + 1), guard=held)
        increments += 1
        if increments == 1:
            print("counting")
    return increments


async def drain_async(client):
    async for item in client.queue("work", ttl=TTL):
        async with item:
            if item.text == "stop":
                return
            await client.put(f"done/{item.text}", str(item.attempt), guard=item)


async def run_asyncio():
    async with conclave.aio.Client(session_ttl=TTL) as client:
        increments, _ = await asyncio.gather(count_async(client), drain_async(client))
    return increments


print(asyncio.run(run_asyncio()) if sys.argv[1] == "asyncio" else run_blocking())
