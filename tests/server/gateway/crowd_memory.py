#!/usr/bin/env python3
"""What 10,000 watches on 100 connections and 1,000 idle connections of etcd's Go client cost a member in memory: less than an etcd.

    crowd_memory.py CONCLAVED BUILD_DIRECTORY
"""
import subprocess
import sys

from client_programs import go_program
from harness import Cluster, Etcd, resident


def growth(command: list[str], endpoint: str, pid: int) -> int:
    """Bytes that the crowd costs."""
    before = resident(pid)
    with subprocess.Popen([*command, endpoint, "crowd"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as crowd:
        assert crowd.stdout is not None
        assert crowd.stdout.readline() == "here\n", "the crowd did not come together"
        return resident(pid) - before


def main(arguments: list[str]) -> int:
    command = go_program(arguments[1])
    with Etcd() as etcd:
        of_etcd = growth(command, etcd.endpoints(), etcd[0].pid)
    with Cluster(arguments[0], members=1) as cluster:
        ours = growth(command, f"127.0.0.1:{cluster.http_ports[0]}", cluster[0].pid)
    print(f"conclave {ours / 2**20:.1f} MiB, etcd {of_etcd / 2**20:.1f} MiB")
    return 0 if ours < of_etcd else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
