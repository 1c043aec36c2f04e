#!/usr/bin/env python3
"""A Python program and a C++ program share a lock, an election and a queue. conclavectl is the C++ program: it uses the C++ recipes."""
import conclave
from harness import TIMEOUT, main, wait_for
from scenario import Scenario

TTL = 120


class WithCpp(Scenario):
    def setUp(self):
        super().setUp()
        self.client = self.enterContext(conclave.Client(self.endpoints, timeout=TIMEOUT))

    def cpp(self, name, *words):
        return self.clients.spawn(name, [self.conclavectl, *words])

    def test_each_waits_for_the_lock_of_the_other(self):
        lock = self.client.lock("printer", ttl=TTL, owner="python", timeout=TIMEOUT)
        with lock as held:
            self.cluster.ctl("lock", "printer", "--try", "--", "true", code=3)
            self.assertIn("python", self.cluster.ctl("lock", "printer", "--show").stdout)
            other = self.cpp("holder", "lock", "printer", "--owner", "c++", "--ttl", f"{TTL}s")
            wait_for("the C++ program waits", lambda: [waiter.owner for waiter in lock.line().waiters] == ["c++"])
        holder, = lock.line().holders
        self.assertEqual(holder.owner, "c++")
        self.assertIsNone(lock.try_acquire())
        with self.assertRaises(conclave.FencedError):
            self.client.put("page", "late", guard=held)
        other.stop()
        with lock as again:
            self.assertLess(held.token, holder.token)
            self.assertLess(holder.token, again.token)

    def test_both_count_under_one_lock(self):
        self.client.put("count", "0")
        increment = '"$0" put count $(($("$0" get count --print-value-only) + 1))'
        loop = 'for i in $(seq 20); do "$0" lock count --ttl 120s -- sh -c "$1" "$0" || exit; done'
        other = self.clients.spawn("counter", ["sh", "-c", loop, self.conclavectl, increment])
        increments = []

        def increment_until_the_other_ends():
            with self.client.lock("count", ttl=TTL, timeout=TIMEOUT):
                increments.append(self.client.put("count", str(int(self.client.get("count").value) + 1)))
            return not other.runs()

        wait_for("the C++ program has counted", increment_until_the_other_ends)
        self.await_exit(other)
        self.assertEqual(self.stored("count"), {"count": str(20 + len(increments))})

    def test_the_leadership_passes_in_both_directions(self):
        election = self.client.election("billing", ttl=TTL)
        with election.campaign("python", timeout=TIMEOUT) as leadership:
            listener = self.cpp("listener", "elect", "billing", "--listen")
            self.await_output(listener, "python")
            other = self.cpp("candidate", "elect", "billing", "c++", "--ttl", f"{TTL}s")
            self.await_keys("/conclave/election/billing//", 2)
            leadership.proclaim("grüße")
            self.await_output(listener, "grüße")
        self.assertEqual(election.leader().text, "c++")
        with self.assertRaises(TimeoutError):
            election.campaign("too early", timeout=0.2).acquire()
        other.stop()
        with election.campaign("python again", timeout=TIMEOUT):
            self.await_output(listener, "python again")

    def test_items_and_their_attempts_pass_in_both_directions(self):
        queue = self.client.queue("mails", ttl=TTL)
        body = bytes(range(256))
        queue.push(body, id="from-python")
        self.assertEqual(self.cluster.ctl("queue", "pop", "mails", "--", "cat", text=False).stdout, body)

        self.cluster.ctl("queue", "push", "mails", "--id", "from-cpp", input=body, text=False)
        with self.assertRaises(ZeroDivisionError), queue.take(timeout=TIMEOUT) as item:
            self.assertEqual((item.id, item.body, item.attempt), ("from-cpp", body, 1))
            self.cluster.ctl("queue", "pop", "mails", "--try", code=3)
            raise ZeroDivisionError
        failed = self.cluster.ctl("queue", "pop", "mails", "--", "sh", "-c", 'echo "$CONCLAVE_ATTEMPT"; exit 7', code=None)
        self.assertEqual(failed.stdout, "2\n")
        with queue.take(timeout=TIMEOUT) as item:
            self.assertEqual((item.id, item.attempt), ("from-cpp", 3))
        self.assertEqual(self.stored("/conclave/queue/mails//item/"), {})


if __name__ == "__main__":
    main()
