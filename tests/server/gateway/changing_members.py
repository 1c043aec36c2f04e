#!/usr/bin/env python3
"""A program on etcd's Go client while members end: in order, which no call may notice, and by being killed.

    changing_members.py CONCLAVED BUILD_DIRECTORY
"""
import subprocess
import sys

from client_programs import go_program
from harness import Cluster, wait_for

PATIENCE = 120


def await_progress(cluster: Cluster, member: int) -> None:
    """The program's writes arrive at a member."""
    def revision() -> int:
        try:
            return int(cluster.status(member)["header"].get("revision", 0))
        except OSError:
            return 0
    begin = wait_for("the member responds", revision, PATIENCE)
    wait_for("the program's writes", lambda: revision() >= begin + 20, PATIENCE)


def main(arguments: list[str]) -> int:
    command = go_program(arguments[1])
    with Cluster(arguments[0]) as cluster:
        endpoints = cluster.http_endpoints()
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
                        assert cluster[member].stop() == 0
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
