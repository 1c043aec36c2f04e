#!/usr/bin/env python3
"""A program on etcd's Go client while members end: in order, which no call may notice, and by being killed.

    changing_members.py CONCLAVED BUILD_DIRECTORY
"""
import pathlib
import subprocess
import sys
import time

from client_programs import go_program
from cluster import Cluster

PATIENCE = 120


def await_progress(cluster: Cluster, member: int) -> None:
    """The program's writes arrive at a member."""
    def revision() -> int:
        try:
            return int(cluster.status(member)["header"].get("revision", 0))
        except OSError:
            return 0
    until = time.monotonic() + PATIENCE
    begin = 0
    while begin == 0 or revision() < begin + 20:
        begin = begin or revision()
        assert time.monotonic() < until, "the program does not go on"
        time.sleep(0.02)


def main(arguments: list[str]) -> int:
    directory = pathlib.Path(arguments[1]) / "client_programs"
    directory.mkdir(parents=True, exist_ok=True)
    command = go_program(directory)
    if command is None:
        print("Go's client is not installed")
        return 0
    with Cluster(arguments[0]) as cluster:
        endpoints = ",".join(f"127.0.0.1:{port}" for port in cluster.http_ports)
        program = subprocess.Popen([*command, endpoints, "changing"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert program.stdin is not None and program.stdout is not None
        try:
            for how in ("strict", "lenient"):
                await_progress(cluster, 0)
                program.stdin.write(how + "\n")
                program.stdin.flush()
                assert program.stdout.readline().strip() == how, "the program has ended"
                for member in range(3):
                    if how == "strict":
                        cluster.processes[member].terminate()
                        assert cluster.processes[member].wait(PATIENCE) == 0
                    else:
                        cluster.kill(member)
                    await_progress(cluster, (member + 1) % 3)
                    cluster.start(member)
                    cluster.await_leader(PATIENCE)
                    await_progress(cluster, member)
            said, _ = program.communicate(timeout=PATIENCE)
            print(said.strip())
            return program.returncode
        finally:
            program.kill()
            program.wait()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
