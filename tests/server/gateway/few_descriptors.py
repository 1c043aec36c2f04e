#!/usr/bin/env python3
"""Where a process may have few files open, HTTP connections, however many and however rude, starve neither the members nor the clients of the
binary protocol; and a member takes as many as it may.

    few_descriptors.py CONCLAVED
"""
import os
import resource
import socket
import sys

from harness import Cluster

SOFT, HARD = 100, 200
RUDE = 300  # connections to each member: more than it may have files open


def limit_descriptors():
    resource.setrlimit(resource.RLIMIT_NOFILE, (SOFT, HARD))


def main(arguments):
    cluster = Cluster(arguments[0])
    cluster.start_options["preexec_fn"] = limit_descriptors
    with cluster:
        for member in cluster.members:
            log = member.log()
            assert f"files and sockets limit={HARD} was={SOFT}" in log, log
        held = []
        for port in cluster.http_ports:
            for number in range(RUDE):
                one = socket.socket()
                one.setblocking(False)
                one.connect_ex(("127.0.0.1", port))
                held.append(one)
                if number % 2:
                    try:
                        one.send(b"POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Le")
                    except OSError:
                        pass  # it was turned away
        cluster.ctl("--timeout", "10s", "put", "a", "1")
        victim = next(i for i in range(3) if cluster.names[i] in cluster.ctl("status").stdout)
        cluster.kill(victim)
        cluster.start(victim)
        for number in range(20):
            cluster.ctl("--timeout", "10s", "put", f"k{number}", "1")
        # The one that was started anew has reached its peers: it answers what only a member with a leader can.
        cluster.ctl("get", "k19", endpoints=cluster[victim].endpoint)
        for pid in cluster.pids():
            assert len(os.listdir(f"/proc/{pid}/fd")) < HARD
        for one in held:
            one.close()
        cluster.await_ready()
        print(f"with {RUDE} connections to each of three members that may have {HARD} files open, puts and a member's return went on")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
