"""worker.py ENDPOINTS ROUNDS: see languages_test.py."""
import os
import sys

import conclave

with conclave.Client(sys.argv[1], timeout=60) as client:
    queue = client.queue("work", ttl=120)
    for number in range(int(sys.argv[2])):
        with client.semaphore("slots", 2, ttl=120):
            os.write(1, b"in\n")
            with client.lock("counter", ttl=120) as held:
                client.put("count", str(int(client.get("count").value) + 1), guard=held)
            os.write(1, b"out\n")
        queue.push(f"python-{number}")
        with queue.take() as item:
            body = item.text
        os.write(1, f"done {body}\n".encode())
