#!/usr/bin/env python3
"""What 10,000 watches on 100 connections and 1,000 idle connections of etcd's Go client cost a member in memory: less than an etcd.

    crowd_memory.py CONCLAVED BUILD_DIRECTORY
"""
import pathlib
import re
import subprocess
import sys
import tempfile

import real_etcd
from client_programs import go_program
from cluster import Cluster


def resident_kib(pid: int) -> int:
    found = re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii"))
    assert found is not None
    return int(found[1])


def growth(command: list[str], endpoint: str, pid: int) -> int:
    """KiB that the crowd costs."""
    before = resident_kib(pid)
    with subprocess.Popen([*command, endpoint, "crowd"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as crowd:
        assert crowd.stdout is not None
        assert crowd.stdout.readline() == "here\n", "the crowd did not come together"
        return resident_kib(pid) - before


def main(arguments: list[str]) -> int:
    directory = pathlib.Path(arguments[1]) / "client_programs"
    directory.mkdir(parents=True, exist_ok=True)
    command = go_program(directory)
    if command is None or not real_etcd.installed():
        print("etcd or Go's client is not installed")
        return 0
    with tempfile.TemporaryDirectory(prefix="conclave-crowd-") as data, real_etcd.Etcd(data) as etcd:
        of_etcd = growth(command, etcd.endpoint, etcd.pid)
    with Cluster(arguments[0], members=1) as cluster:
        ours = growth(command, f"127.0.0.1:{cluster.http_ports[0]}", cluster.processes[0].pid)
    print(f"conclave {ours / 1024:.1f} MiB, etcd {of_etcd / 1024:.1f} MiB")
    return 0 if ours < of_etcd else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
