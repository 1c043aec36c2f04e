"""What a member takes for its keys: memory while it runs, memory and time while it starts again after kill -9. Prints one table.

One member with values of 256 bytes and keys of 24, under a bound for its memory. It is killed some seconds after the last put: what the last
checkpoint does not hold comes from the log. Processor time is given beside the time to start, because a busy machine changes it less.
"""
import argparse
import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import cap

MIB = 1 << 20
START_SECONDS = 300.0
SETTLE_SECONDS = 90.0
HOST = "127.0.0.1"


@dataclass
class Figures:
    keys: int
    filling: int = 0       # bytes: the most while the keys came
    running: int = 0       # after that, when nothing changed any more
    starting: int = 0      # the most until the first read was answered
    started: int = 0       # after the start, as `running`
    seconds: float = 0.0   # from the begin of the process to that read
    processor: float = 0.0  # seconds of it until then


def memory_of(pid: int, field: str) -> int:
    for line in pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii").splitlines():
        name, _, value = line.partition(":")
        if name == field:
            return int(value.split()[0]) * 1024
    raise OSError(f"process {pid} has no {field}")


def processor_seconds(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Member:
    def __init__(self, programs: pathlib.Path, directory: pathlib.Path, port: int, before: Callable[[], None]) -> None:
        self.port = port
        self.log = directory / "log"
        command = [str(programs / "conclaved"), "--data-dir", str(directory / "data"), "--listen-client", f"{HOST}:{port}",
                   "--listen-peer", f"{HOST}:{port + 1}", "--listen-http", f"{HOST}:{port + 2}", "--quota-bytes", "64GiB"]
        self.began = time.monotonic()
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, preexec_fn=before)

    def memory(self, field: str) -> int:
        return memory_of(self.process.pid, field)

    def wait_for_read(self) -> float:
        """Seconds from the begin of the process to the first answer to a linearizable read."""
        request = urllib.request.Request(f"http://{HOST}:{self.port + 2}/v3/kv/range", json.dumps({"key": "YQ=="}).encode())
        while time.monotonic() < self.began + START_SECONDS:
            if self.process.poll() is not None:
                raise SystemExit(f"the member ended:\n{self.log.read_text(errors='replace')[-2000:]}")
            with contextlib.suppress(OSError, urllib.error.URLError):
                with urllib.request.urlopen(request, timeout=START_SECONDS):
                    return time.monotonic() - self.began
            time.sleep(0.01)
        raise SystemExit(f"no answer within {START_SECONDS:.0f} s")

    def settled_memory(self) -> int:
        """When it has not changed by a hundredth for some seconds."""
        end = time.monotonic() + SETTLE_SECONDS
        last = self.memory("VmRSS")
        same_since = time.monotonic()
        while time.monotonic() < min(end, same_since + 5):
            time.sleep(0.5)
            now = self.memory("VmRSS")
            if abs(now - last) > last // 100:
                last, same_since = now, time.monotonic()
        return self.memory("VmRSS")

    def kill(self) -> None:
        if self.process.poll() is None:
            os.kill(self.process.pid, signal.SIGKILL)
        self.process.wait()


@contextlib.contextmanager
def running(programs: pathlib.Path, directory: pathlib.Path, port: int, before: Callable[[], None]) -> Iterator[Member]:
    member = Member(programs, directory, port, before)
    try:
        yield member
    finally:
        member.kill()


def fill(load: pathlib.Path, port: int, keys: int) -> None:
    command = [str(load), "fill", "--endpoints", f"{HOST}:{port}", "--keys", str(keys), "--value-size", "256"]
    ran = subprocess.run(command, capture_output=True, text=True, timeout=60 + keys / 2000, check=False)
    if ran.returncode != 0:
        raise SystemExit(f"conclave-bench: {ran.stderr}")


def measure(options: argparse.Namespace, keys: int) -> tuple[Figures, str]:
    figures = Figures(keys)
    limit = 512 * MIB + 2048 * keys
    with tempfile.TemporaryDirectory(prefix="conclave-memory-", dir=options.directory) as scratch, cap.capped(limit) as (before, bound):
        directory = pathlib.Path(scratch)
        with running(options.programs, directory, options.port, before) as member:
            member.wait_for_read()
            fill(options.load, options.port, keys)
            figures.filling = member.memory("VmHWM")
            figures.running = member.settled_memory()
        with running(options.programs, directory, options.port, before) as member:
            figures.seconds = member.wait_for_read()
            figures.processor = processor_seconds(member.process.pid)
            figures.starting = member.memory("VmHWM")
            figures.started = member.settled_memory()
    return figures, bound


def free_port_triple(port: int) -> bool:
    for each in range(port, port + 3):
        with socket.socket() as probe:
            if probe.connect_ex((HOST, each)) == 0:
                return False
    return True


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench memory", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--large", action="store_true", help="10,000,000 keys as well: some minutes, 5 GiB of memory and 20 GiB of disk")
    parser.add_argument("--keys", type=int, nargs="+", help="other numbers of keys")
    parser.add_argument("--directory", help="for the data; default: where temporary files go")
    parser.add_argument("--port", type=int, default=25400, help="the first of three")
    parser.add_argument("--programs", type=pathlib.Path, default=pathlib.Path("build/bin"), help="where conclaved is")
    parser.add_argument("--load", type=pathlib.Path, default=pathlib.Path("build/bin/conclave-bench"), help="the load program")
    options = parser.parse_args()
    if not free_port_triple(options.port):
        sys.exit(f"port {options.port} or one of the next two is in use: --port")
    bound = ""
    print("| keys | MiB while they come | MiB running | MiB while starting | MiB after it | seconds to start | of a processor |")
    print("|-----:|--------------------:|------------:|-------------------:|-------------:|-----------------:|---------------:|")
    for keys in options.keys or [100_000, 1_000_000] + [10_000_000] * options.large:
        figures, bound = measure(options, keys)
        print(f"| {keys:,} | {figures.filling // MIB:,} | {figures.running // MIB:,} | {figures.starting // MIB:,} "
              f"| {figures.started // MIB:,} | {figures.seconds:.1f} | {figures.processor:.1f} |", flush=True)
    print(f"\nMemory was bounded by: {bound}")


if __name__ == "__main__":
    main()
