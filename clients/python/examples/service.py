#!/usr/bin/env python3
"""A service whose instances all serve requests, while one of them also does the periodic work.

    service.py clock --host 10.0.0.7 --port 9000

`conclavectl discover clock` lists the instances, and `conclavectl elect clock --show` prints the leader.
"""
import argparse
import asyncio
import contextlib
import signal
import sys
import time

import conclave
import conclave.aio


async def respond(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.closing(writer):
        writer.write(f"{time.ctime()}\n".encode())


async def serve(name: str, host: str, port: int) -> None:
    async with conclave.aio.Client() as client, await asyncio.start_server(respond, host, port) as server:
        port = server.sockets[0].getsockname()[1]
        address = f"{host}:{port}"

        async def lead(leadership: conclave.aio.Leadership) -> None:
            """Ends with an outage or the loss of the leadership, and is called again when that is won again."""
            print(f"{address} leads", flush=True)
            while True:
                await client.put(f"{name}/last-tick", address, guard=leadership)
                await asyncio.sleep(1)

        async with client.register(name, host, port):
            print(f"{address} is registered", flush=True)
            await client.election(name).run(lead, address)


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name")
    parser.add_argument("--host", default="127.0.0.1")
    parser.add_argument("--port", type=int, default=0, help="default: a free port")
    arguments = parser.parse_args()

    service = asyncio.create_task(serve(arguments.name, arguments.host, arguments.port))
    for number in signal.SIGINT, signal.SIGTERM:
        asyncio.get_running_loop().add_signal_handler(number, service.cancel)
    with contextlib.suppress(asyncio.CancelledError):  # the service has resigned and deregistered
        await service


if __name__ == "__main__":
    try:
        asyncio.run(main())
    except (conclave.Error, OSError) as error:
        sys.exit(f"service.py: {error}")
