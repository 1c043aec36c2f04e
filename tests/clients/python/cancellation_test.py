#!/usr/bin/env python3
"""10,000 calls of every kind, cancelled at random moments, leave no key, attempt, descriptor or memory behind. $CALLS sets another number."""
import json
import os
import re

import conclave
from harness import TIMEOUT, main, wait_for
from programs.cancel_calls import heap_bytes
from scenario import HERE, Scenario

CALLS = int(os.environ.get("CALLS", 10_000))
ITEMS = 40
# The records of semaphores, counters and latches, and the items that wait, are meant to stay.
PERMANENT = re.compile(r"/conclave/(semaphore|counter|latch)/\w+$|/conclave/queue/\w+//(item|ready)/")


class Cancellation(Scenario):
    def setUp(self):
        super().setUp()
        other = self.enterContext(conclave.Client(self.endpoints, timeout=TIMEOUT))
        self.enterContext(other.lock("taken", ttl=600))
        self.enterContext(other.semaphore("taken", 1, ttl=600))
        self.enterContext(other.election("taken", ttl=600).campaign())
        other.barrier("taken").close()
        other.reboot_lock("taken", machine="other", boot="1").acquire()
        for queue in "kept", "hung_a", "hung_b":
            other.queue(queue).push_batch([conclave.NewItem("job", max_attempts=1000)] * ITEMS)

    def transient_keys(self):
        return {key for key in self.stored("/conclave/") if not PERMANENT.match(key)}

    def check_report(self, program):
        wait_for("the calls end", lambda: program.check_runs() and '"growth"' in program.output() and program.output().endswith("\n"), 4 * TIMEOUT)
        # A stall of the machine looks like an outage.
        *warnings, report = (line for line in program.output().splitlines() if "no member is reachable" not in line)
        outcomes, growth = json.loads(report).values()
        print(program.name, growth, "cancelled:", sum(counts.get("cancelled", 0) for counts in outcomes.values()))
        # Ctrl-C between a call and its `with` block drops the result, which says so.
        self.assertEqual([warning for warning in warnings if program.name != "blocking" or "no longer refers to it" not in warning], [])
        for name, counts in outcomes.items():
            self.assertGreater(counts.get("cancelled", 0), 20, name)
            self.assertFalse(name.startswith("endless") and "completed" in counts, name)

        self.assertEqual((growth["descriptors"], growth["threads"], growth.get("tasks", 0)), (0, 0, 0))
        # Each of the 42 kinds is called about 240 times.
        self.assertLess(growth["python_blocks"], 200)
        self.assertLess(growth["heap_bytes"], 128 * 1024)
        # A lease of its own leaves a timer of about 500 bytes until its TTL has passed. The next test shows that this ends.
        self.assertLess(growth["own_lease_heap_bytes"], 1024 * 2 * CALLS / len(outcomes))

    def test_registrations_leave_no_memory_after_their_ttl(self):
        with conclave.Client(self.endpoints, timeout=TIMEOUT) as client:
            def register(times):
                for _ in range(times):
                    with client.register("web", ttl=2):
                        pass

            register(10)
            before = heap_bytes()
            register(300)
            wait_for("the memory is free", lambda: heap_bytes() - before < 300 * 200, details=lambda: heap_bytes() - before)

    def test_keyboard_interrupt_and_task_cancellation_leave_nothing(self):
        keys = self.transient_keys()
        programs = [self.python(form, HERE / "programs/cancel_calls.py", form, CALLS) for form in ("blocking", "asyncio")]
        for program in programs:
            self.check_report(program)
        wait_for("the keys of cancelled calls are gone", lambda: self.transient_keys() == keys, details=lambda: self.transient_keys() ^ keys)
        self.assertEqual([record.get("attempts", 0) for record in self.item_records("kept", "ready")], [0] * ITEMS)
        for queue in "worked_b", "hung_b":  # Ctrl-C never counts, unlike the repeated cancellation of a block in asyncio
            self.assertEqual([record for record in self.item_records(queue, "ready") if record.get("attempts")], [])
        for program in programs:
            program.check_runs()


if __name__ == "__main__":
    main()
