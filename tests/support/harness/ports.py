"""Ports for the servers that tests start. conclave/test/ports.hpp uses the same lock files."""
import contextlib
import fcntl
import os
import pathlib
import random
import socket

LOWEST = 12000
USUAL_END = 32768


def _end_of_ports() -> int:
    """The kernel uses the ports from here on for outgoing connections."""
    with contextlib.suppress(OSError):
        first = int(pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").read_text(encoding="ascii").split()[0])
        if first > LOWEST:
            return min(first, USUAL_END)
    return USUAL_END


def _reserve(directory: pathlib.Path, port: int) -> bool:
    """The lock file stays open, so the lock lasts as long as this process."""
    lock = None
    try:
        lock = os.open(directory / str(port), os.O_RDONLY | os.O_CREAT, 0o666)  # the file may be another user's
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        with socket.socket() as probe:  # without SO_REUSEADDR, as some servers bind: closed connections still block those
            probe.bind(("127.0.0.1", port))
        return True
    except OSError:
        if lock is not None:
            os.close(lock)
        return False


def free_ports(count: int) -> list[int]:
    """Loopback ports that are not in use, and that no other test gets while this process lives."""
    directory = pathlib.Path("/tmp/conclave-test-ports")  # not below TMPDIR, which differs between tests
    with contextlib.suppress(FileExistsError):
        directory.mkdir()
        directory.chmod(0o777)
    end = _end_of_ports()
    first = random.randrange(LOWEST, end)
    found = []
    for port in (*range(first, end), *range(LOWEST, first)):
        if _reserve(directory, port):
            found.append(port)
            if len(found) == count:
                return found
    raise OSError("no port is free")
