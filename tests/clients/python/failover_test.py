#!/usr/bin/env python3
"""Eight processes, half of them asyncio, count under one lock and drain one queue while members are killed."""
from harness import main, wait_for
from scenario import HERE, Scenario

ITEMS_PER_KILL = 300
INCREMENTS_PER_STEP = 40


class Failover(Scenario):
    members = 3

    def count(self):
        return int(self.stored("count")["count"])

    def await_progress(self, workers):
        goal = self.count() + INCREMENTS_PER_STEP
        wait_for(f"the count reaches {goal}", lambda: all(worker.check_runs() for worker in workers) and self.count() >= goal)

    def test_the_count_is_exact_and_each_item_is_done_once(self):
        self.cluster.ctl("put", "count", "0")
        workers = [self.python(f"{form}-{i}", HERE / "programs/count_and_drain.py", form) for form in ("blocking", "asyncio") for i in range(4)]
        for worker in workers:
            self.await_output(worker, "counting")

        items = []
        for step, followers_ahead in enumerate((0, 1, 0)):
            victim = (self.cluster.await_leader() + followers_ahead) % self.members
            batch = [f"{step}-{i}" for i in range(ITEMS_PER_KILL)]
            self.cluster.ctl("queue", "push", "work", "--lines", input="\n".join(batch))
            items += batch
            self.cluster.kill(victim)
            self.await_progress(workers)
            self.cluster.start(victim)
            self.cluster.await_ready()

        self.cluster.ctl("queue", "push", "work", "--lines", input="stop\n" * len(workers))
        self.cluster.ctl("put", "stop", "")
        increments = [int(self.await_exit(worker).split()[-1]) for worker in workers]

        self.assertEqual(self.count(), sum(increments))
        self.assertEqual(self.stored("done/"), {f"done/{item}": "1" for item in items})
        self.assertEqual({int(kv["version"]) for kv in self.cluster.json("get", "done/", "--prefix")["kvs"]}, {1})
        self.await_keys("/conclave/", 0)


if __name__ == "__main__":
    main()
