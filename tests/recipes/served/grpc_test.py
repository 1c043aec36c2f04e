#!/usr/bin/python3
"""The served recipes over gRPC, from generated Go code on the connection of etcd's client."""
import itertools
import os
import random
import subprocess

from harness import Cluster, TestCase, main, processes, resident, wait_for
from harness.golang import build_go_program

ROUNDS = int(os.environ.get("ROUNDS", "60"))


class Grpc(TestCase):
    def setUp(self):
        super().setUp()
        self.caller = build_go_program("tests/recipes/served/go", self.folder / "caller")
        self.cluster = self.own(Cluster(self.programs))
        self.cluster.start()
        self.cluster.await_ready()

    def start(self, command, **options):
        process = processes.start(command, **options)
        self.addCleanup(processes.kill_all, [process])
        return process

    def test_four_callers_share_a_semaphore_a_counter_and_a_queue_while_members_die(self):
        """In each round a worker prints "in" and "out" around its slot, counts one up, pushes an item, and prints "done" for one."""
        cluster, log = self.cluster, self.folder / "log"
        cluster.ctl("put", "count", "0")
        lease = cluster.call(0, "/v3/lease/grant", {"TTL": 600})["ID"]
        cluster.call(0, "/recipes/v1/semaphore/acquire", {"name": "slots", "slots": 2, "weight": 2, "lease": lease, "request_id": "gate"})
        with log.open("a") as output:
            workers = [self.start([self.caller, "work", cluster.http_endpoints(), ROUNDS], stdout=output) for _ in range(4)]
        wait_for("all wait", lambda: len(cluster.call(0, "/recipes/v1/semaphore/show", {"name": "slots"})["waiters"]) == 4)
        cluster.call(0, "/v3/lease/revoke", {"ID": lease})
        for done in range(0, 3 * ROUNDS, 30):
            wait_for("progress", lambda: log.read_text().count("done") >= done or any(worker.poll() for worker in workers), 120)
            victim = random.choice([cluster.await_leader(), random.randrange(3)])
            cluster.kill(victim)
            cluster.start(victim)
        self.assertEqual([worker.wait(120 + ROUNDS) for worker in workers], [0] * 4)
        lines = log.read_text().splitlines()
        self.assertEqual(max(itertools.accumulate({"in": 1, "out": -1}.get(line, 0) for line in lines)), 2)
        self.assertEqual(cluster.ctl("get", "count").stdout.split()[-1], str(4 * ROUNDS))
        self.assertCountEqual([line[5:] for line in lines if line.startswith("done")], [f"{worker.pid}-{n}" for worker in workers for n in range(ROUNDS)])
        self.assertFalse(any(cluster.call(0, "/recipes/v1/queue/count", {"name": "work"}).values()))

    def test_ten_thousand_waiting_callers_take_no_thread_and_under_200_mib(self):
        member = self.cluster[0]
        before, threads = resident(member.pid), len(os.listdir(f"/proc/{member.pid}/task"))
        crowd = self.start([self.caller, "crowd", self.cluster.http_endpoints().split(",")[0], 10_001], stdin=subprocess.PIPE)
        self.addCleanup(crowd.stdin.close)
        wait_for("all wait", lambda: crowd.poll() or self.cluster.ctl("get", "--prefix", "/conclave/lock/crowd/", "--count-only").stdout.split() == ["10001"], 120)
        self.cluster.ctl("lock", "crowd", "--wait", "1s", "--", "true", code=3)  # by its end all have begun their long wait
        cost = (resident(member.pid, peak=True) - before) >> 20
        self.assertEqual(len(self.cluster.call(0, "/recipes/v1/lock/show", {"name": "crowd"}, timeout=60)["waiters"]), 10_000)
        self.assertIsNone(crowd.poll())
        print(f"10,000 waiting callers: {cost} MiB")
        self.assertLess(cost, 200)
        self.assertLess(len(os.listdir(f"/proc/{member.pid}/task")), threads + 8)


if __name__ == "__main__":
    main()
