"""pools.py threads|tasks|processes|forked_workers: squares the numbers in the queue of that name."""
import asyncio
import multiprocessing
import sys
from concurrent.futures import ThreadPoolExecutor

import conclave
import conclave.aio

NAME = sys.argv[1]
queue = conclave.Client().queue(NAME, ttl=600)


def square(text: str) -> conclave.Put:
    return conclave.Put(f"{NAME}/{text}", str(int(text) ** 2))


def handle(item: conclave.Item, text: str) -> None:
    with item:
        item.acknowledge(square(text))


def drain(_worker: int) -> None:
    for item in queue.items(idle_timeout=0):
        handle(item, item.text)


def threads() -> None:
    with ThreadPoolExecutor(2) as pool:
        for future in [pool.submit(handle, item, item.text) for item in queue.items(idle_timeout=0)]:
            future.result()


def processes() -> None:
    with multiprocessing.get_context("fork").Pool(2) as pool:
        for result in [pool.apply_async(square, [item.text], callback=item.acknowledge) for item in queue.items(idle_timeout=0)]:
            result.get()


def forked_workers() -> None:
    with multiprocessing.get_context("fork").Pool(2) as pool:
        pool.map(drain, range(2))


async def tasks() -> None:
    async def handle(item: conclave.aio.Item, text: str) -> None:
        async with item:
            await item.acknowledge(square(text))

    items = conclave.aio.Client().queue(NAME, ttl=600).items(idle_timeout=0)
    await asyncio.gather(*[asyncio.create_task(handle(item, item.text)) async for item in items])


if NAME == "tasks":
    asyncio.run(tasks())
else:
    {"threads": threads, "processes": processes, "forked_workers": forked_workers}[NAME]()
