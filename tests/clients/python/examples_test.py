#!/usr/bin/env python3
"""The programs in clients/python/examples do what their descriptions say."""
import signal
import socket

from harness import TIMEOUT, main, wait_for
from scenario import TREE, Scenario, printed_lines

EXAMPLES = TREE / "clients/python/examples"


class Examples(Scenario):
    def reboot(self, machine, boot, *words):
        return self.python(machine, EXAMPLES / "reboot.py", "--machine", machine, "--boot", boot, *words)

    def test_machines_reboot_one_at_a_time(self):
        self.assertIn("a goes down", self.await_exit(self.reboot("a", "1", "start", "--", "echo", "a goes down")))
        second = self.reboot("b", "1", "start", "--", "echo", "b goes down")
        self.await_keys("/conclave/reboot/default//queue/", 1)
        self.assertIn("reboot.py: ", self.await_exit(self.reboot("a", "1", "finish"), 1))
        self.assertIn("finish", self.await_exit(self.reboot("a", "2", "start", "--", "echo", "again"), 1))
        self.assertEqual(printed_lines(second.output()), [])
        self.await_exit(self.reboot("a", "2", "finish"))
        self.assertIn("b goes down", self.await_exit(second))

    def test_a_reboot_command_that_fails_frees_the_slot(self):
        for command in "false", self.folder / "missing":
            self.assertIn(str(command), self.await_exit(self.reboot("a", "1", "start", "--", command), 1))
            self.assertEqual([key for key in self.stored("/conclave/reboot/default//") if "//history/" not in key], [])

    def test_a_machine_does_not_reboot_in_a_frozen_group(self):
        group = "/conclave/reboot/default"
        self.cluster.ctl("put", group, '{"slots": 1, "unhealthy_max": "0"}')
        self.cluster.ctl("put", f"{group}//known/dead", "{}")
        machine = self.reboot("a", "1", "start", "--", "echo", "a goes down")
        self.await_keys(f"{group}//frozen", 1)
        self.assertEqual(self.stored(f"{group}//slot/"), {})
        self.cluster.ctl("put", group, '{"slots": 1}')
        self.assertIn("a goes down", self.await_exit(machine))

    def test_instances_register_and_one_leads(self):
        first = self.python("first", EXAMPLES / "service.py", "clock")
        self.await_output(first, "leads")
        second = self.python("second", EXAMPLES / "service.py", "clock")
        self.await_keys("/conclave/election/clock//", 2)
        addresses = [printed_lines(service.output())[0].split()[0] for service in (first, second)]
        for address in addresses:
            self.assertIn(address, self.cluster.ctl("discover", "clock").stdout)
            host, port = address.split(":")
            with socket.create_connection((host, int(port)), TIMEOUT) as connection:
                self.assertRegex(connection.makefile().read(), r"\d\d:\d\d:\d\d")
        self.assertNotIn("leads", second.output())

        self.cluster.ctl("del", next(key for key, place in self.stored("/conclave/election/clock//").items() if addresses[0] in place))
        wait_for("the second instance ticks", lambda: self.stored("clock/") == {"clock/last-tick": addresses[1]})
        self.await_keys("/conclave/election/clock//", 2)
        self.assertEqual(second.stop(), 0)
        self.assertNotIn(addresses[1], self.cluster.ctl("discover", "clock").stdout)
        wait_for("the first instance ticks again", lambda: self.stored("clock/") == {"clock/last-tick": addresses[0]})
        self.assertEqual(first.stop(signal.SIGINT), 0)
        self.assertEqual(self.stored("/conclave/"), {})

    def test_workers_finish_retry_and_return_items(self):
        command = 'body=$(cat); case $body in bad) exit 1;; slow) echo began; exec sleep 600;; *) echo "did $body";; esac'
        self.cluster.ctl("queue", "push", "jobs", "--lines", "--attempts", "2", input="\n".join(["slow", "bad", *map(str, range(20))]))
        pool = self.python("pool", EXAMPLES / "workers.py", "--workers", "3", "jobs", "--", "sh", "-c", command)
        self.await_output(pool, "began")
        self.await_keys("/conclave/queue/jobs//item/", 2)
        self.await_keys("/conclave/queue/jobs//dead/", 1)
        self.assertEqual(pool.stop(), 0)
        self.assertCountEqual([line for line in pool.output().splitlines() if line.startswith("did")], [f"did {i}" for i in range(20)])
        self.assertEqual([record.get("attempts", 0) for record in self.item_records("jobs", "ready")], [0])
        self.assertEqual([record["attempts"] for record in self.item_records("jobs", "dead")], [2])


if __name__ == "__main__":
    main()
