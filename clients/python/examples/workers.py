#!/usr/bin/env python3
"""A pool of workers that run a command for each item of a queue, with the item on its standard input.

    workers.py --workers 4 mails -- sendmail -t

`conclavectl queue push mails BODY` adds an item. An item whose command fails is retried until its attempts are used up.
SIGTERM and Ctrl-C return the unfinished items, which costs them no attempt.
"""
import argparse
import asyncio
import contextlib
import shutil
import signal
import subprocess
import sys

import conclave
import conclave.aio


async def run(command: list[str], body: bytes) -> None:
    process = await asyncio.create_subprocess_exec(*command, stdin=subprocess.PIPE, start_new_session=True)
    try:
        await process.communicate(body)
    finally:
        if process.returncode is None:  # cancelled: the item is about to go to another worker
            with contextlib.suppress(ProcessLookupError):
                process.kill()
        code = await process.wait()
    if code != 0:
        raise subprocess.CalledProcessError(code, command[0])


async def work(queue: conclave.aio.Queue, command: list[str]) -> None:
    async for item in queue:
        try:
            async with item:
                await run(command, item.body)
        except (subprocess.CalledProcessError, conclave.Error) as error:
            print(f"item {item.id}, attempt {item.attempt}: {error}", file=sys.stderr)


async def run_pool(name: str, workers: int, command: list[str]) -> None:
    async with conclave.aio.Client() as client, asyncio.TaskGroup() as tasks:
        queue = client.queue(name)
        for _ in range(workers):
            tasks.create_task(work(queue, command))


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--workers", type=int, default=4)
    parser.add_argument("queue")
    parser.add_argument("command", nargs="+")
    arguments = parser.parse_args()
    if arguments.workers < 1:
        parser.error("--workers must be at least 1")
    if shutil.which(arguments.command[0]) is None:
        parser.error(f"{arguments.command[0]}: command not found")

    pool = asyncio.create_task(run_pool(arguments.queue, arguments.workers, arguments.command))
    for number in signal.SIGINT, signal.SIGTERM:
        asyncio.get_running_loop().add_signal_handler(number, pool.cancel)
    with contextlib.suppress(asyncio.CancelledError):
        await pool


if __name__ == "__main__":
    try:
        asyncio.run(main())
    except* conclave.Error as errors:
        print(f"workers.py: {errors.exceptions[0]}", file=sys.stderr)
        sys.exit(1)
