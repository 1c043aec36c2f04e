"""A web service whose requests each hold a slot of a shared semaphore."""
from collections.abc import AsyncIterator, Iterator

import conclave
import conclave.aio
from fastapi import Depends, FastAPI

app, client, async_client = FastAPI(), conclave.Client(), conclave.aio.Client()
slots, async_slots = client.semaphore("renders", 4, ttl=600), async_client.semaphore("renders", 4, ttl=600)


def slot() -> Iterator[conclave.Hold]:
    with slots as held:
        yield held


async def async_slot() -> AsyncIterator[conclave.aio.Hold]:
    async with async_slots as held:
        yield held


@app.get("/blocking")
def render(held: conclave.Hold = Depends(slot)) -> int:
    client.put("rendered", "yes", guard=held)
    return client.counter("requests").add()


@app.get("/asyncio")
async def async_render(held: conclave.aio.Hold = Depends(async_slot)) -> int:
    await async_client.put("rendered", "yes", guard=held)
    return await async_client.counter("requests").add()
